//! Codes `06` and `07` about files that a command must not read or write, and about empty
//! schedules.

use super::{Code, Entry};

table! {
    INCLUDE_REFUSED = "E0612", "an include that is not allowed",
        "A program may include regular files below the directory of its first file, and `.ded` files below the\n\
         current directory, so that an untrusted program cannot read your other files. For a symbolic link, its\n\
         target counts. `--include DIR` also allows the files below another directory. A ready-made property, such\n\
         as `watershed/linearizable`, can be included by every program that writes its locations with `#`.\n\n\
         wrong: watershed check one.ded                    with include \"../lib/rules.ded\"; in it\n\
         right: watershed check one.ded --include ../lib";
    OUTPUT_IN_USE = "E0613", "an output that would overwrite a file in use",
        "A command writes only to the files that its options name. Such a file must not be one that the command\n\
         reads, or one that another option writes.\n\n\
         wrong: watershed check program.ded --witness program.ded\n\
         right: watershed check program.ded --witness runs.json";
    EMPTY_SCHEDULE = "E0712", "a schedule without steps",
        "There is nothing to replay. The file after `--schedule` may be empty because the command that should have\n\
         written it failed.\n\n\
         wrong: watershed replay marriage.ded --schedule ''\n\
         right: watershed replay marriage.ded --schedule 'n1 ; n1'";
    DENIED = "E0615", "a warning that `--deny` turns into a failure",
        "With `--deny warnings` or `--deny CODE`, a command still prints its answer, but a warning makes its exit code 2.\n\n\
         wrong: watershed check --deny warnings p.ded   where p.ded gets W0707\n\
         right: the same, after fixing the rule or writing `// allow: W0707` above it";
    EDITOR_LIMIT = "E0614", "a program that the language server cannot analyze within its limits",
        "`watershed lsp` reads and analyzes each program in a process of its own, with limits on time and memory. If\n\
         the process ends without a result, the editor shows no other errors until the text changes.\n\n\
         wrong: watershed lsp --timeout 0.1\n\
         right: watershed lsp --timeout 60 --max-memory 4GiB";
}
