//! The codes that only commands report: among `06xx`, pictures (`16xx`) and `serve` (`20xx`).
//!
//! [`dedalus::diagnostic::codes`] explains how to add one.

dedalus::define_codes! {
    pub(super) const ENTRIES;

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

    CHECKPOINT_REFUSED = "E0630", "a checkpoint from which a search cannot resume",
        "A search resumes from the file after `--checkpoint` only if the \
         file is unaltered and was written by the same build\n\
         of watershed for the same program, with the same options apart from limits, \
         threads and output format. Otherwise\n\
         use another file, or delete this one to start over. \
         A search that is shared among workers or processes is not saved.\n\n\
         wrong: watershed check --checkpoint other.ckpt program.ded\n\
         right: watershed check --checkpoint program.ckpt program.ded";

    CHECKPOINT_NOT_WRITTEN = "W0630", "a checkpoint that cannot be written",
        "The search continues and its answer is the same, \
         but it is not saved. The directory after `--checkpoint`\n\
         does not exist, watershed has no permission to write there, or the disk is full.\n\n\
         wrong: watershed check --checkpoint no/such/directory/c program.ded\n\
         right: watershed check --checkpoint program.ckpt program.ded";

    NO_SUCH_RUN = "E1601", "a run that does not exist",
        "`--format itf` writes one run, and `--run` selects it. \
         Runs are counted in the order of the report: first\n\
         the runs that violate an invariant, then the two runs with different outcomes.\n\n\
         wrong: watershed check --format itf --run 3 marriage.ded\n\
         right: watershed check --format itf --run 2 marriage.ded";

    NOTHING_TO_DRAW = "W1602", "an answer without a run to draw",
        "`--format svg` and `itf` draw the runs of an answer. \
         The answer for a confluent program has no\n\
         run, and an inconclusive answer may have none. \
         The verdict is printed on standard error, and the exit\n\
         code is that of the verdict.\n\n\
         nothing: watershed check --format svg reachability.ded\n\
         a run:   watershed run --format svg reachability.ded",
        remark;

    CANNOT_SERVE = "E2001", "a port that `serve` cannot use",
        "Another program uses the port, or only the administrator may use it. \
         With `--port 0`, the system chooses a\n\
         free port.\n\n\
         wrong: watershed serve --port 1\n\
         right: watershed serve --port 0";

    BAD_REQUEST = "E2002", "an invalid request to `serve`",
        "The page has sent something that `serve` does not accept. \
         A link may be damaged, or may have an option that\n\
         only the command line can give. A request can have at most 4 MiB, \
         and a run at most 800 steps.\n\n\
         wrong: a link with the option `witness`\n\
         right: watershed check program.ded --witness runs.json";
}
