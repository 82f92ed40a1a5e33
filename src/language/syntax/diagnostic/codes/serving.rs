//! Codes `20xx`: the web page of `serve`.
//!
//! The [parent module](super) explains how to add one.

codes! {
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
