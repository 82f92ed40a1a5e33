//! Codes `01xx`: text and syntax.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    UNEXPECTED_CHARACTER = "E0101", "an invalid character",
        "The language has no token that starts with this character. \
         Write symbols with such characters in quotes,\n\
         and separate the literals of a body by commas.\n\n\
         wrong: p($a) :- q(X) & r(X);\n\
         right: p(\"$a\") :- q(X), r(X);";

    UNEXPECTED_TOKEN = "E0102", "a syntax error",
        "The parser expected something else here. \
         The message says what it expected and what it found. The rest of\n\
         this item is skipped, but the items after it are still checked.\n\n\
         wrong: p(X, ) :- q(X);\n\
         right: p(X) :- q(X);";

    UNTERMINATED_STRING = "E0103", "an unterminated string",
        "A string ends with `\"` on the line on which it starts. \
         Write a line break inside a string as `\\n`, and\n\
         a quote as `\\\"`.\n\n\
         wrong: p(\"abc);\n\
         right: p(\"abc\");";

    UNTERMINATED_COMMENT = "E0104", "an unterminated comment",
        "A comment that starts with `/*` ends at the first `*/`. Comments do not nest.\n\n\
         wrong: /* note      p(a);\n\
         right: /* note */   p(a);";

    BAD_ESCAPE = "E0105", "an invalid escape in a string",
        "In a string, `\\` starts an escape: `\\\"`, `\\\\`, \
         `\\n`, `\\t`, or `\\u{…}` with the number of a\n\
         Unicode character in one to six hexadecimal digits. Write a backslash as `\\\\`.\n\n\
         wrong: path(\"C:\\data\");\n\
         right: path(\"C:\\\\data\");";

    MALFORMED_NUMBER = "E0106", "a number that contains letters",
        "A number has only digits, and a name starts with a letter or `_`. \
         Write a symbol that starts with a digit\n\
         in quotes.\n\n\
         wrong: p(1a);\n\
         right: p(\"1a\");";

    INTEGER_TOO_LARGE = "E0107", "an integer out of range",
        "Integers go from -9223372036854775808 to 9223372036854775807. \
         If no rule computes with a longer number,\n\
         write it as a symbol.\n\n\
         wrong: id(9223372036854775808);\n\
         right: id(\"9223372036854775808\");";

    NESTING_TOO_DEEP = "E0108", "an expression that is nested too deeply",
        "Parentheses, minus signs and operations can be nested at \
         most 256 levels deep. A sum of many terms has\n\
         one level for each term. Name parts of the expression with equations.\n\n\
         wrong: p(A1 + A2 + … + A300) :- q(A1, …);\n\
         right: p(X + Y) :- q(A1, …), X == A1 + … + A150, Y == A151 + … + A300;";

    ATOM_WITHOUT_PARENTHESES = "E0109", "an atom without parentheses",
        "An atom always has parentheses, even if its relation has no columns. \
         Only declarations name relations\n\
         without parentheses.\n\n\
         wrong: done :- ready;\n\
         right: done() :- ready();";

    MISSING_END = "E0110", "a missing `;` at the end of an item",
        "Each include, declaration, fact and rule ends with `;` or `.`.\n\n\
         wrong: p(a)  q(b);\n\
         right: p(a); q(b);";

    MISSING_COMMA = "E0111", "a missing comma between two literals",
        "Separate the literals of a body by `,`.\n\n\
         wrong: p(X) :- q(X) r(X);\n\
         right: p(X) :- q(X), r(X);";

    EMPTY_BODY = "E0112", "an arrow without a body",
        "The text ends after an arrow. A rule has at least one literal after the arrow. \
         A fact needs no arrow and\n\
         ends with `;`.\n\n\
         wrong: p(a) :-\n\
         right: p(a);";

    BAD_SUFFIX = "E0113", "an unknown suffix after `@`",
        "After `@`, write `next` or `async` (in the head of a rule) \
         or a number (the local step of a fact).\n\n\
         wrong: p(X)@later :- q(X);\n\
         right: p(X)@async :- q(X);";

    MISPLACED_LOCATION = "E0114", "a `#` that is not before the first argument",
        "`#` marks the location of an atom. An atom has only one location, \
         which is its first argument.\n\n\
         wrong: m(X, #S) :- q(X, S);\n\
         right: m(#S, X) :- q(X, S);";

    NEGATED_NO_ATOM = "E0115", "a negation of something other than an atom",
        "`notin`, `not`, `!` and `¬` negate atoms and `X in S`. \
         To negate a comparison, use the opposite comparison.\n\n\
         wrong: p(X) :- q(X, Y), not X == Y;\n\
         right: p(X) :- q(X, Y), X != Y;";

    MALFORMED_AGGREGATE = "E0116", "an invalid aggregate",
        "An aggregate is a function, such as `count` or `max`, \
         with a variable or a tuple of them in angle brackets. After a `;`, it can\n\
         have more variables that tell tuples apart. To aggregate an expression, \
         first name its value in the body.\n\n\
         wrong: total(sum<X + 1>) :- q(X);\n\
         right: total(sum<Y>) :- q(X), Y == X + 1;";

    NOT_A_CONSTANT = "E0117", "a variable where a constant is needed",
        "The nodes of a network, the nodes of a schedule and the \
         columns of delivered facts are integers or\n\
         symbols. A name that starts with an upper-case letter or \
         `_` is a variable. To use such a name as a\n\
         symbol, write it in quotes.\n\n\
         wrong: nodes N1, n2;\n\
         right: nodes \"N1\", n2;";

    TOO_MANY_MISTAKES = "E0118", "too many errors in one file",
        "The file has more than 1000 errors, which often means that \
         it is not a program. Only the first 1000 are\n\
         listed.\n\n\
         wrong: watershed check picture.png\n\
         right: watershed check program.ded";
}
