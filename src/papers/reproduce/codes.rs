//! The diagnostic codes of `reproduce` (`15xx`).
//!
//! [`dedalus::diagnostic::codes`] explains how to add one.

dedalus::define_codes! {
    pub const ENTRIES;

    MALFORMED_ARTIFACT = "E1501", "an invalid `published.toml` or `authors.toml`",
        "A `published.toml` has `paper`, `read` (paper, abstract, draft, programs, \
         digest or third-party),\n\
         optionally a short `title`, and a `[[row]]` for each result.\n\
         A row has a `name`, and optionally `place`, \
         `claim`, `value` (a JSON pointer, by default\n\
         /verdict), `exit`, `note` and `slow`. The other keys of a row depend on its `kind`:\n\
         \x20 verdict (the default): published, command        \
         erratum: published, command, here, erratum\n\
         \x20 beside: published, command, here                 \
         own: command, here          not-yet: reason\n\
         \x20 differs: published, command, here, note\n\
         `source` names the document, for the file or for one row. \
         In `value`, `/*` maps over a list.\n\
         An erratum needs read = \"paper\", and counts as a draft error with read = \"draft\".\n\
         A row may have its own `read`. Its `program` is ours (the default), transcribed or\n\
         authors (the default in `authors.toml`), and `adjusted` says how it was fitted to the \
         result.\n\
         With prose = true, `published` is our translation of a statement, and is in no total.\n\
         The command of a row prints a JSON object and writes no file. \
         A `[[figure]]` has file, title and command.\n\
         Rows with the same `part_of`, such as the points of a figure, count as one result.\n\
         A `[[chart]]` has file, title, x, y and series = [{ name, \
         published = [[x, y]], rows = [[x, row]] }], and\n\
         optionally caption. Its curves must be comparable. `authors.toml` has rows for the\n\
         authors' own programs, and says where these are: programs = { repository, folder }.\n\n\
         wrong: name = \"marriage\"   kind = \"erratum\"   \
         published = \"confluent\"   command = [\"check\", \"m.ded\"]\n\
         right: the same with   here = \"diffluent\"   erratum = \"semantics, erratum 1: why\"";

    NO_ARTIFACTS = "E1502", "a directory without artifacts",
        "`reproduce` looks for folders with a `published.toml` in \
         `./paper-artifacts`, or in the directory after\n\
         `--artifacts`. If neither is there, \
         it uses the artifacts that were built into its executable.\n\n\
         wrong: cd /tmp; watershed reproduce\n\
         right: watershed reproduce --artifacts ~/watershed/paper-artifacts";

    UNKNOWN_ARTIFACT = "E1503", "an unknown artifact",
        "There is no folder with this name that has a `published.toml`. \
         `watershed reproduce --list` lists the\n\
         artifacts.\n\n\
         wrong: watershed reproduce dedalus\n\
         right: watershed reproduce dedalus-2010";

    NO_PICTURE = "E1504", "a figure that cannot be drawn",
        "The command of a `[[figure]]` must print an SVG picture on \
         standard output (`--format svg`), and the rows\n\
         of a `[[chart]]` must have numbers as their values. \
         The message names the figure and says what was found\n\
         instead.\n\n\
         wrong: command = [\"check\", \"--format\", \"json\", \"program.ded\"]\n\
         right: command = [\"check\", \"--format\", \"svg\", \"program.ded\"]";

    NO_PROGRAMS = "E1505", "a directory without the authors' programs",
        "`reproduce --programs DIR` runs programs that the authors \
         of a paper published. They are not part of\n\
         watershed. `DIR` must be a clone of their repository, which the message names.\n\n\
         wrong: watershed reproduce lineage-2015 --programs .\n\
         right: git clone https://github.com/palvaro/molly\n\
         \x20      watershed reproduce lineage-2015 --programs molly";

    ROW_REFUSED = "E1506", "a row whose command cannot be run",
        "The command of this row names a file that is missing or cannot be read, \
         or has invalid arguments.\n\
         That says nothing about the published result, so `reproduce` gives no verdict. \
         Commands run in the\n\
         folder of the artifact, or with `--programs` in that of the authors' programs.\n\n\
         wrong: command = [\"check\", \"paper-artifacts/mine/programs/cart.ded\"]\n\
         right: command = [\"check\", \"programs/cart.ded\"]";

    RESULTS_DIFFER = "W1501", "generated files that are out of date",
        "`results.md` and the pictures of an artifact are generated \
         from the answers of its commands. These files\n\
         are missing, or they differ from the answers found now, \
         because the tool or the artifact has changed.\n\
         `--write` updates them.\n\n\
         unsure: watershed reproduce lineage-2015\n\
         sure:   watershed reproduce lineage-2015 --write",
        remark;
}
