//! Codes `06xx`: options and files.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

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

    NO_SUCH_PROPERTY = "E0640", "`--property` names no property of the program",
        "`--property` selects properties by the name of their relation, \
         or by their whole declaration, such as\n\
         `never two` or `key log`. The program has no property with this name.\n\n\
         wrong: watershed check --property tow p.ded   where p.ded has `never two;`\n\
         right: watershed check --property two p.ded";
}
