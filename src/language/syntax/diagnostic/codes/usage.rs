//! Codes `06xx`: options, files, checkpoints, and searches on several machines.
//!
//! The [parent module](super) explains how to add one.

codes! {
    CANNOT_READ = "E0601", "a file that cannot be read",
        "The file does not exist, or watershed has no permission to read it. \
         `-` reads standard input.\n\n\
         wrong: watershed check programm.ded\n\
         right: watershed check program.ded";

    IS_DIRECTORY = "E0602", "a directory instead of a file",
        "A program is read from files, not from a directory. \
         Several files make up one program.\n\n\
         wrong: watershed check programs\n\
         right: watershed check programs/rules.ded programs/facts.ded";

    NOT_UTF8 = "E0603", "a file that is not text",
        "Files are text in UTF-8, or in UTF-16 with a byte order mark. \
         Convert those that have another encoding.\n\n\
         wrong: a file in ISO 8859-1 with the byte 0xE9\n\
         right: the same after `iconv -f ISO8859-1 -t UTF-8`";

    FILE_TOO_LARGE = "E0604", "a file larger than 1 GiB",
        "A file can have at most 1 GiB (1073741824 bytes). \
         Split larger sets of facts into several files.\n\n\
         wrong: watershed check everything.ded\n\
         right: watershed check rules.ded facts1.ded facts2.ded";

    INCLUDE_NOT_FOUND = "E0605", "an included file that does not exist",
        "The name of an included file is relative to the directory \
         of the file that includes it, or else to the\n\
         directory of the first file of the program.\n\n\
         wrong: include \"lib/delivery.ded\";   \
         where delivery.ded is in the directory of this file\n\
         right: include \"delivery.ded\";";

    USAGE = "E0606", "an invalid command line",
        "The message says what was expected. `watershed help` lists the commands, \
         and `watershed help check` lists\n\
         the options of `check`.\n\n\
         wrong: watershed check --max-state 100 program.ded\n\
         right: watershed check --max-states 100 program.ded";

    MALFORMED_LIMIT = "E0607", "an invalid number or size",
        "The message says what was expected. Write numbers in decimal digits. \
         A size can have a unit: K, M, G and\n\
         T are powers of 1000, and KiB, MiB, GiB and TiB are powers of 1024. \
         Without a unit, a size is in bytes.\n\
         `--timeout` takes seconds, with a decimal point if needed.\n\n\
         wrong: watershed check --max-memory plenty program.ded\n\
         right: watershed check --max-memory 3GiB program.ded";

    CANNOT_WRITE = "E0608", "a file that cannot be written",
        "The directory does not exist, watershed has no permission to write there, \
         or the disk is full. A file is\n\
         written under another name first and then renamed, \
         so an old file with this name is unchanged.\n\n\
         wrong: watershed check --witness no/such/directory/w.json program.ded\n\
         right: watershed check --witness w.json program.ded";

    MALFORMED_EXPECTATION = "E0609", "an invalid expectation in a comment",
        "`// expect:` goes at the start of a line, \
         and is followed by one of: `class C`, `confluent`,\n\
         `diffluent FACT, …`, `holds`, `holds PROPERTY, …`, \
         `violated PROPERTY, …`, `vacuous`, `inconclusive`,\n\
         `inconclusive bound:B`, `error`, `error CODE, …`, `states N`, `transitions N`.\n\
         `proved` and `refuted` are about `prove` instead of `check`.\n\
         `// expect[--restarts 1 --faulty a]: …` is about the \
         program with these options of `check`: those for\n\
         faults, `--const`, `--network`, `--delivery` and `--drift`. \
         `// expect[fifo]: …` is short for `--network fifo`.\n\
         `// expect[faults EOT/EFF/CRASHES]: …` is about faults. \
         It accepts `certified`, `vacuous`,\n\
         `counterexample` and `counterexample N`, where N is the number of faults.\n\
         `// error[CODE]: text` and `// warning[CODE]: text` expect a diagnostic.\n\n\
         wrong: // expect: deadlock\n\
         right: // expect: diffluent runaway(#n1)";

    NOTHING_EXPECTED = "E0610", "a test without expectations",
        "`watershed test` compares answers with the expectations in the programs. \
         None of these files has an\n\
         expectation: there is no line `// expect: …` and no comment `// error[CODE]`.\n\n\
         wrong: p(#a);\n\
         right: // expect: confluent\n\
         p(#a);";

    UNKNOWN_CODE = "E0611", "an unknown error code",
        "A code is a letter and four digits. The letter is `E` for errors, \
         `W` for warnings and `N` for notes.\n\
         `watershed explain` lists all codes.\n\n\
         wrong: watershed explain E9999\n\
         right: watershed explain E0203";

    INCLUDE_REFUSED = "E0612", "an include that is not allowed",
        "A program may include regular files below the directory of its first file, \
         so that an untrusted program\n\
         cannot read your other files. A `.ded` file may also be below \
         the current directory, in the parent of the\n\
         first file's directory, or in a directory beside it. \
         For a symbolic link, its target counts.\n\
         `--include DIR` also allows the files below another directory. \
         A ready-made property, such as\n\
         `watershed/linearizable`, can be included by every \
         program that writes its locations with `#`.\n\n\
         wrong: watershed check one.ded                       \
         with include \"../../lib/rules.ded\"; in it\n\
         right: watershed check one.ded --include ../../lib";

    OUTPUT_IN_USE = "E0613", "an output that would overwrite a file in use",
        "A command writes only to the files that its options name. \
         Such a file must not be one that the command\n\
         reads, or one that another option writes.\n\n\
         wrong: watershed check program.ded --witness program.ded\n\
         right: watershed check program.ded --witness runs.json";

    EDITOR_LIMIT = "E0614", "a program that the language server cannot analyze within its limits",
        "`watershed lsp` reads and analyzes each program in a process of its own, \
         with limits on time and memory. If\n\
         the process ends without a result, \
         the editor shows no other errors until the text changes.\n\n\
         wrong: watershed lsp --timeout 0.1\n\
         right: watershed lsp --timeout 60 --max-memory 4GiB";

    DENIED = "E0615", "a warning that `--deny` turns into a failure",
        "With `--deny warnings` or `--deny CODE`, a command still prints its answer, \
         but a warning makes its exit code 2.\n\n\
         wrong: watershed check --deny warnings p.ded   where p.ded gets W0707\n\
         right: the same, after fixing the rule or writing `// allow: W0707` above it";

    MALFORMED_CLUSTER = "E0620", "invalid options for a distributed search",
        "The processes that share a search are numbered from 0. \
         Start all of them with the same `--processes` and\n\
         `--workers`. `--hostfile` names a file with one address, \
         `machine:port`, on each line, in the order of\n\
         the processes. Without it, the addresses are `localhost:2101`, \
         `localhost:2102` and so on.\n\n\
         wrong: watershed check --processes 2 --rank 2 program.ded\n\
         right: watershed check --processes 2 --rank 1 program.ded";

    NOT_CONNECTED = "E0621", "processes that cannot connect",
        "Each process listens at its own address and connects to the \
         processes before it. Either an address is in\n\
         use or cannot be reached, or another process was not started in time, \
         or the processes were started with\n\
         different programs, options or versions of watershed. \
         All processes need the same files and options,\n\
         except `--rank` and limits.\n\n\
         wrong: watershed check --processes 2 --rank 0 one.ded   and   … --rank 1 other.ded\n\
         right: watershed check --processes 2 --rank 0 one.ded   and   … --rank 1 one.ded";

    PROCESS_ZERO_LOST = "E0622", "a lost connection to process 0",
        "Process 0 prints the answer, and the other processes work for it. \
         Process 0 ended early, or the\n\
         connection broke, so this process has nothing left to do. \
         If process 0 is still running, it continues\n\
         alone.\n\n\
         wrong: process 0 is killed while process 1 works for it\n\
         right: start all processes again";

    CHECKPOINT_REFUSED = "E0630", "a checkpoint from which a search cannot resume",
        "A search resumes from the file after `--checkpoint` only if the \
         file is unaltered and was written by the same build\n\
         of watershed for the same program, with the same options apart from limits, \
         threads and output format. Otherwise\n\
         use another file, or delete this one to start over. \
         A search that is shared among workers or processes is not saved.\n\n\
         wrong: watershed check --checkpoint other.ckpt program.ded\n\
         right: watershed check --checkpoint program.ckpt program.ded";

    NO_SUCH_PROPERTY = "E0640", "`--property` names no property of the program",
        "`--property` selects properties by the name of their relation, \
         or by their whole declaration, such as\n\
         `never two` or `key log`. The program has no property with this name.\n\n\
         wrong: watershed check --property tow p.ded   where p.ded has `never two;`\n\
         right: watershed check --property two p.ded";

    PROCESSES_LOST = "W0620", "other processes were lost during the search",
        "A process ended, or a connection broke. \
         The states of that process exist nowhere else, so the search\n\
         ends with `bound:process`. A verdict that was already known is still printed.\n\n\
         wrong: process 1 is killed during the search\n\
         right: all processes run until process 0 has answered";

    NOT_DISTRIBUTED = "W0621", "a search that cannot be distributed",
        "Only the optimized searches store their states in other processes. \
         The reference search runs in process 0\n\
         alone. It is used with `--no-reduction`, for fair runs with `drift`, \
         and if copies of resent messages have\n\
         to be counted. The answer is the same as in one process.\n\n\
         wrong: watershed check --processes 2 --no-reduction program.ded\n\
         right: watershed check --processes 2 program.ded";

    CHECKPOINT_NOT_WRITTEN = "W0630", "a checkpoint that cannot be written",
        "The search continues and its answer is the same, \
         but it is not saved. The directory after `--checkpoint`\n\
         does not exist, watershed has no permission to write there, or the disk is full.\n\n\
         wrong: watershed check --checkpoint no/such/directory/c program.ded\n\
         right: watershed check --checkpoint program.ckpt program.ded";
}
