//! Codes `06` and `07` about files that a command must not read or write, and about empty schedules.

use super::{Code, Entry};

table! {
    INCLUDE_REFUSED = "E0612", "an include that is not allowed",
        "A program may include only regular files below the directory of its first file, so that a program from\n\
         someone else cannot read your other files. `--include DIR` also allows the files below another directory.\n\n\
         wrong: watershed check tests/one.ded                    with include \"../lib/rules.ded\"; in it\n\
         right: watershed check tests/one.ded --include lib";
    OUTPUT_IN_USE = "E0613", "an output that would replace a file in use",
        "A command writes only to the files that its options name. Such a file must not be one that the command\n\
         reads, or one that another option writes.\n\n\
         wrong: watershed check program.ded --witness program.ded\n\
         right: watershed check program.ded --witness runs.json";
    EMPTY_SCHEDULE = "E0712", "a schedule without steps",
        "There is nothing to replay. The file after `--schedule` may be empty because the command that should have\n\
         written it failed.\n\n\
         wrong: watershed replay marriage.ded --schedule ''\n\
         right: watershed replay marriage.ded --schedule 'n1 ; n1'";
}
