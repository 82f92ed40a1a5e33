//! The table of diagnostic codes, each with its explanation (`watershed explain CODE`).
//!
//! `E…` codes are errors, and `W…` codes are warnings. The first two digits name the subject:
//!
//! - `01` text and syntax, `02` names, columns and types, `03` locations, `04` safety, time and
//!   stratification
//! - `05` facts and network, `06` usage and files, `07` schedules and witnesses, `08` runtime
//!   errors
//! - `09` fault injection, `10` component graphs, `12` unknown inputs
//! - `14` coordination, `15` artifacts, `16` pictures, `17` lattices, `18` shorthands
//! - `19` logs, `20` the page in the browser, `21` timers, inputs, history and roles, `22`
//!   assumptions and lemmas

use super::Severity;
use serde::{Deserialize, Deserializer, Serialize};

/// A code of the table, such as `E0203`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Code(pub &'static str);

impl<'de> Deserialize<'de> for Code {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        lookup(&String::deserialize(deserializer)?)
            .ok_or_else(|| serde::de::Error::custom("no such code"))
    }
}

impl Code {
    /// Returns the severity, which follows from the first letter of the code.
    pub fn severity(self) -> Severity {
        if self.0.starts_with('E') { Severity::Error } else { Severity::Warning }
    }

    /// Returns whether a diagnostic with this code is printed even if the user asks for the verdict
    /// only.
    ///
    /// This is so for errors, and for diagnostics which suggest that the program is not the one
    /// that the author intended, or that work is lost.
    pub fn questions_answer(self) -> bool {
        let questioning = [
            NEVER_DERIVED,
            NEVER_UNDERIVABLE,
            OUTPUT_UNDERIVABLE,
            UNKNOWN_SYMBOL,
            UNREAD_HEAD,
            SINGLETON_VARIABLE,
            VACUOUS_GOAL,
            EMPTY_LOG,
            LOG_FIELD,
            SEES_ONE_NODE,
            QUOTED_INTEGER,
            COUNTS_ITSELF,
            HELPER_STAYS_LOCAL,
            HISTORY_IS_LATE,
            HIDDEN_BY_CRASH,
            NEGATED_EVERYWHERE,
            INPUT_NEEDS_ARRIVAL,
            NO_ZERO,
            NOTHING_LEAVES,
            REPLICAS_DIFFER,
            NO_RECEIVER,
            STATIC_STATE,
            RULE_OUTSIDE,
            NODE_UNKNOWN,
            SURPRISING_NODE,
            SEVERAL_NETWORKS,
            UNREAD_FACTS,
            EMPTY_OUTCOME,
            VACUOUS_PROPERTY,
            CANNOT_FAIL,
            ORDERS_SETS,
            LIMIT_ENDS_RUN,
            NO_TIMERS,
            NO_EFFECT,
            EMPTY_ROLE,
            UNDECLARED_TIMER,
            STAYS_BUSY,
            RACING_INPUT,
            NO_INITIAL_FACTS,
            PROOF_WITHDRAWN,
            PROCESSES_LOST,
            CHECKPOINT_NOT_WRITTEN,
        ];
        self.severity() == Severity::Error || questioning.contains(&self)
    }

    /// Returns the title and the explanation, or `None` if the code is not in the table.
    pub fn explanation(self) -> Option<(&'static str, &'static str)> {
        TABLE.iter().find(|entry| entry.0 == self.0).map(|entry| (entry.1, entry.2))
    }
}

macro_rules! table {
    ($($(#[$meta:meta])* $name:ident = $id:literal, $title:literal, $text:literal;)*) => {
        $(#[doc = $title] pub const $name: Code = Code($id);)*
        /// The codes of this module with their titles and explanations, in order.
        pub(super) const ENTRIES: &[Entry] = &[$(($id, $title, $text)),*];
    };
}

mod artifacts;
mod coordination;
mod environment;
mod faults;
mod files;
mod flow;
mod large_searches;
mod lattices;
mod lints;
mod logs;
mod pictures;
mod premises;
mod roles;
mod searching;
mod serving;
mod shorthands;
mod table;
mod unknowns;

pub use artifacts::*;
pub use coordination::*;
pub use environment::*;
pub use faults::*;
pub use files::*;
pub use flow::*;
pub use large_searches::*;
pub use lattices::*;
pub use lints::*;
pub use logs::*;
pub use pictures::*;
pub use premises::*;
pub use roles::*;
pub use searching::*;
pub use serving::*;
pub use shorthands::*;
pub use table::{Entry, TABLE};
pub use unknowns::*;

table! {
    UNEXPECTED_CHARACTER = "E0101", "an invalid character",
        "The language has no token that starts with this character. Write symbols with such characters in quotes,\n\
         and separate the literals of a body by commas.\n\n\
         wrong: p($a) :- q(X) & r(X);\n\
         right: p(\"$a\") :- q(X), r(X);";
    UNEXPECTED_TOKEN = "E0102", "a syntax error",
        "The parser expected something else here. The message says what it expected and what it found. The rest of\n\
         this item is skipped, but the items after it are still checked.\n\n\
         wrong: p(X, ) :- q(X);\n\
         right: p(X) :- q(X);";
    UNTERMINATED_STRING = "E0103", "an unterminated string",
        "A string ends with `\"` on the line on which it starts. Write a line break inside a string as `\\n`, and\n\
         a quote as `\\\"`.\n\n\
         wrong: p(\"abc);\n\
         right: p(\"abc\");";
    UNTERMINATED_COMMENT = "E0104", "an unterminated comment",
        "A comment that starts with `/*` ends at the first `*/`. Comments do not nest.\n\n\
         wrong: /* note      p(a);\n\
         right: /* note */   p(a);";
    BAD_ESCAPE = "E0105", "an invalid escape in a string",
        "In a string, `\\` starts an escape: `\\\"`, `\\\\`, `\\n`, `\\t`, or `\\u{…}` with the number of a\n\
         Unicode character in one to six hexadecimal digits. Write a backslash as `\\\\`.\n\n\
         wrong: path(\"C:\\data\");\n\
         right: path(\"C:\\\\data\");";
    MALFORMED_NUMBER = "E0106", "a number that contains letters",
        "A number has only digits, and a name starts with a letter or `_`. Write a symbol that starts with a digit\n\
         in quotes.\n\n\
         wrong: p(1a);\n\
         right: p(\"1a\");";
    INTEGER_TOO_LARGE = "E0107", "an integer out of range",
        "Integers go from -9223372036854775808 to 9223372036854775807. If no rule computes with a longer number,\n\
         write it as a symbol.\n\n\
         wrong: id(9223372036854775808);\n\
         right: id(\"9223372036854775808\");";
    NESTING_TOO_DEEP = "E0108", "an expression that is nested too deeply",
        "Parentheses, minus signs and operations can be nested at most 256 levels deep. A sum of many terms has\n\
         one level for each term. Name parts of the expression with equations.\n\n\
         wrong: p(A1 + A2 + … + A300) :- q(A1, …);\n\
         right: p(X + Y) :- q(A1, …), X == A1 + … + A150, Y == A151 + … + A300;";
    ATOM_WITHOUT_PARENTHESES = "E0109", "an atom without parentheses",
        "An atom always has parentheses, even if its relation has no columns. Only declarations name relations\n\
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
        "The text ends after an arrow. A rule has at least one literal after the arrow. A fact needs no arrow and\n\
         ends with `;`.\n\n\
         wrong: p(a) :-\n\
         right: p(a);";
    BAD_SUFFIX = "E0113", "an unknown suffix after `@`",
        "After `@`, write `next` or `async` (in the head of a rule) or a number (the local step of a fact).\n\n\
         wrong: p(X)@later :- q(X);\n\
         right: p(X)@async :- q(X);";
    MISPLACED_LOCATION = "E0114", "a `#` that is not before the first argument",
        "`#` marks the location of an atom. An atom has only one location, which is its first argument.\n\n\
         wrong: m(X, #S) :- q(X, S);\n\
         right: m(#S, X) :- q(X, S);";
    NEGATED_NO_ATOM = "E0115", "a negation of something other than an atom",
        "`notin`, `not`, `!` and `¬` negate atoms. To negate a comparison, use the opposite comparison.\n\n\
         wrong: p(X) :- q(X, Y), not X == Y;\n\
         right: p(X) :- q(X, Y), X != Y;";
    MALFORMED_AGGREGATE = "E0116", "an invalid aggregate",
        "An aggregate is a function, such as `count` or `max`, with a variable in angle brackets. After a `;`, it can\n\
         have more variables that tell tuples apart. To aggregate an expression, first name its value in the body.\n\n\
         wrong: total(sum<X + 1>) :- q(X);\n\
         right: total(sum<Y>) :- q(X), Y == X + 1;";
    NOT_A_CONSTANT = "E0117", "a variable where a constant is needed",
        "The nodes of a network, the nodes of a schedule and the columns of delivered facts are integers or\n\
         symbols. A name that starts with an upper-case letter or `_` is a variable. To use such a name as a\n\
         symbol, write it in quotes.\n\n\
         wrong: nodes N1, n2;\n\
         right: nodes \"N1\", n2;";
    TOO_MANY_MISTAKES = "E0118", "too many errors in one file",
        "The file has more than 1000 errors, which often means that it is not a program. Only the first 1000 are\n\
         listed.\n\n\
         wrong: watershed check picture.png\n\
         right: watershed check program.ded";
    NUMBER_OF_COLUMNS = "E0201", "a relation with different numbers of columns",
        "All atoms of a relation have the same number of columns. A location with `#` does not count as a column.\n\n\
         wrong:  link(#a, b)@1;   path(X, Y) :- link(X, Y);\n\
         right:  link(#a, b)@1;   path(Y) :- link(Y);";
    NO_LOCATION_COLUMN = "E0202", "an atom without a column for its location",
        "If no atom of a program has a `#`, the first column of every relation is its location, so every atom needs\n\
         at least one column. To use atoms without columns, mark the locations with `#`.\n\n\
         wrong:  alarm() :- smoke(R);\n\
         right:  alarm(N) :- smoke(N, R);";
    UNKNOWN_RELATION = "E0203", "a declaration of a relation that does not exist",
        "`output`, `event`, `never` and `--compare` name relations. Each of these relations must occur in a fact,\n\
         in a rule or in an `input` declaration.\n\n\
         wrong:  output pth;    path(#X, Y) :- link(#X, Y);\n\
         right:  output path;   path(#X, Y) :- link(#X, Y);";
    DERIVED_INPUT = "E0204", "`event` or `input` for a derived relation",
        "`event r;` and `input r(…);` declare that the facts of `r` are inputs (an EDB relation), but a rule with a\n\
         body derives this relation.\n\n\
         wrong:  event ack;       ack(#X, M) :- got(#X, M);\n\
         right:  event got;       ack(#X, M) :- got(#X, M);";
    ARITHMETIC_ON_SYMBOL = "E0205", "arithmetic on a symbol",
        "Only integers can be added, subtracted, multiplied, divided or negated.\n\n\
         wrong:  next(#X, N + one) :- at(#X, N);\n\
         right:  next(#X, N + 1) :- at(#X, N);";
    MISPLACED_AGGREGATE = "E0206", "an aggregate outside the head of a rule",
        "Aggregates, such as `count<X>` and `max<X>`, can occur only in the head of a rule.\n\n\
         wrong:  full(#N) :- votes(#N, count<V>), quorum(#N, Q);\n\
         right:  tally(#N, count<V>) :- votes(#N, V);   full(#N) :- tally(#N, C), quorum(#N, Q), C >= Q;";
    BUILT_IN_RELATION = "E0207", "a rule or an event for the built-in `node/1`",
        "In a program with `#`, `node(N)` without a location is true for every node N, at every node and in every\n\
         step. Rules cannot derive it, and it has no events. A `node` relation with a location, or with another\n\
         number of columns, is an ordinary relation.\n\n\
         wrong:  node(X) :- joined(#N, X);\n\
         right:  member(X) :- joined(#N, X);";
    ANONYMOUS_VALUE = "E0208", "`_` where a value is needed",
        "`_` matches any value, so it can only be a whole argument of a body atom. Heads, comparisons and\n\
         arithmetic need a value.\n\n\
         wrong:  pair(#N, X, _) :- left(#N, X);\n\
         right:  pair(#N, X, Y) :- left(#N, X), right(#N, Y);";
    LOCATED_NODE = "E0209", "a location on the built-in `node/1`",
        "`node(P)` is true for every node P, at every node, so it has no location. `node(#N, P)` is another\n\
         relation, which nothing derives here.\n\n\
         wrong:  heard(#P, X)@async :- news(#N, X), node(#N, P);\n\
         right:  heard(#P, X)@async :- news(#N, X), node(P);";
    BODY_ACROSS_NODES = "E0301", "a rule body at more than one node",
        "A node knows only its own facts, so all atoms in the body of a rule are at one location, including\n\
         negated atoms. A rule that reads several nodes may only observe: no `@next` or `@async` rule may depend\n\
         on what it derives, directly or indirectly.\n\n\
         wrong:  agreed(#X, V)@next :- chose(#X, V), chose(#Y, V);\n\
         right:  heard(#Y, V)@async :- chose(#X, V), peer(#X, Y);\n\
         \x20       agreed(#X, V)@next :- chose(#X, V), heard(#X, V);";
    HEAD_ELSEWHERE = "E0302", "a head at another node without `@async`",
        "Only a message can make a fact true at another node. Without `@async`, the head of a rule is at the\n\
         location of the body.\n\n\
         wrong:  told(#Y, M) :- knows(#X, M), peer(#X, Y);      seen(#Y, M)@next :- told(#Y, M);\n\
         right:  told(#Y, M)@async :- knows(#X, M), peer(#X, Y);";
    COMPUTED_LOCATION = "E0303", "a body atom at a computed location",
        "The location of a body atom is a variable or a constant, not an expression.\n\n\
         wrong:  p(N, X) :- q(N, X), r(N + 1, X);\n\
         right:  ask(N + 1, N, X)@async :- q(N, X);";
    HEAD_WITHOUT_LOCATION = "E0304", "a head without a location",
        "Without `@async`, the head of a rule is at the location of the body. The body must also bind the receiver\n\
         of a message. There is one exception: if the body does not bind the `#N` of an `@async` head, the message\n\
         goes to every node.\n\n\
         wrong:  known(#Y, M) :- got(#X, M);\n\
         right:  known(#X, M) :- got(#X, M);";
    MIXED_RELATION = "E0305", "an observer relation that a node keeps or sends",
        "A rule that reads several nodes describes global snapshots. No node can keep or send the facts that such\n\
         a rule derives.\n\n\
         wrong:  never both;   both(#X) :- up(#X), up(#Y), X != Y;   both(#X)@next :- reset(#X);\n\
         right:  never both;   both(#X) :- up(#X), up(#Y), X != Y;   was_reset(#X)@next :- reset(#X);";
    OPERATIONAL_CRASH = "E0306", "an operational rule that reads `crash`",
        "`crash(Observer, Node, Time)` says which nodes the fault injector stops. Because nodes cannot know this,\n\
         only observer rules may read it, not the operational rules, which run at a node. The same holds for\n\
         `crashed` and for history.\n\n\
         wrong:  suspect(N, M)@next :- peer(N, M), crash(N, M, T);\n\
         right:  post(N, M) :- log(N, M), notin crash(N, N, _);";
    OBSERVED_OUTPUT = "E0307", "an output that observer rules derive",
        "An output or a choice is a relation of a single node, whereas history, and a rule that reads several nodes,\n\
         describe the whole network. Properties can read such a relation, but outcomes cannot be compared by it.\n\n\
         wrong:  never differ;   output differ;   differ(#X) :- val(#X, A), val(#Y, B), A != B;\n\
         right:  never differ;   output val;      differ(#X) :- val(#X, A), val(#Y, B), A != B;";
    UNSAFE_VARIABLE = "E0401", "an unbound variable",
        "Each variable in a head, in a comparison or in a negated atom must be bound: it is also an argument of a\n\
         positive body atom, or equal to an expression over such variables. A variable that occurs only in one\n\
         negated atom needs no binding.\n\n\
         wrong:  pair(#N, X, Y) :- left(#N, X), Y > X;\n\
         right:  pair(#N, X, Y) :- left(#N, X), right(#N, Y), Y > X;";
    ENTANGLEMENT = "E0402", "time bound to a variable",
        "`p(A, N)@async :- q(A)@N` would give the program the number of the step in which `q` is true. This is\n\
         called entanglement, and watershed verifies only programs without it. If you need a clock, count the\n\
         steps in a relation.\n\n\
         wrong:  stamped(#X, A, N) :- q(#X, A)@N;\n\
         right:  clock(#X, N + 1)@next :- clock(#X, N);     stamped(#X, A, N) :- q(#X, A), clock(#X, N);";
    NOT_STRATIFIABLE = "E0403", "recursion through negation or aggregation",
        "Within one step, a relation must not depend on its own absence, and must not aggregate over itself,\n\
         because it would have no stratified model. Rules with `@next` or `@async` take effect later and do not\n\
         count.\n\n\
         wrong:  win(#G, X) :- move(#G, X, Y), notin win(#G, Y);\n\
         right:  win(#G, X)@next :- move(#G, X, Y), notin win(#G, Y);";
    RULE_AT_A_STEP = "E0404", "a rule whose head has a numbered step",
        "Only facts can be given at a numbered step. The head of a rule has no suffix (same step), `@next` (next\n\
         step) or `@async` (some later step). Only a fact with `@1` can have a body, of static relations.\n\n\
         wrong:  start(#X)@3 :- node_up(#X);\n\
         right:  tick(#x)@3;      start(#X) :- tick(#X), node_up(#X);";
    ROUND_IN_BODY = "E0405", "a rule that reads a numbered step",
        "`r(X)@3` in a body means the facts of round 3. The rules for `pre` and `post` can read them, as can all\n\
         rules under synchronous rounds. Nodes in an asynchronous network do not share rounds, so `never` and\n\
         `finally` properties cannot depend on them.\n\n\
         wrong:  late(#X)@next :- log(#X, M), notin bcast(#X, M)@1;\n\
         right:  first(#X, M)@next :- bcast(#X, M);   first(#X, M)@next :- first(#X, M);\n\
         \x20       late(#X)@next :- log(#X, M), notin first(#X, M);";
    VARIABLE_IN_FACT = "E0501", "a variable in a fact",
        "A fact has only constants. Names that start with an upper-case letter or `_` are variables.\n\n\
         wrong:  parent(#a, Tom, ann);\n\
         right:  parent(#a, tom, ann);     parent(#a, \"Tom\", ann);";
    NO_SUCH_STEP = "E0502", "a step before the first one",
        "Local steps are numbered from 1.\n\n\
         wrong:  start(#a)@0;\n\
         right:  start(#a)@1;";
    SUFFIX_ON_FACT = "E0503", "a fact with the suffix of a rule",
        "A fact is true in every step. With `@k`, it is true only in local step k of its node.\n\n\
         wrong:  token(#a)@next;\n\
         right:  token(#a)@1;";
    CONSTANT_WITHOUT_VALUE = "E0504", "an undefined constant expression",
        "The expressions in facts are evaluated when the program is read. They must not divide by zero and must\n\
         not exceed 64 bits.\n\n\
         wrong:  limit(#a, 10 / 0);\n\
         right:  limit(#a, 10 / 2);";
    FACT_OUTSIDE = "E0505", "a fact at a node outside the network",
        "A fact at a node outside the network would never be true. The network is given by `--nodes`, or else by\n\
         the `nodes` declaration, or else (with `#`) by the `node(n)` facts. If there is none of these, it\n\
         consists of all locations of facts and all addresses of messages.\n\n\
         wrong:  nodes a, b;     start(#c)@1;\n\
         right:  nodes a, b, c;  start(#c)@1;";
    NOT_A_NODE_NAME = "E0506", "an invalid name after `--nodes`",
        "Separate the names by commas. Each name is an integer or a symbol. Quotes are needed only around a symbol\n\
         that consists of digits, or that contains a comma or a quote.\n\n\
         wrong:  watershed check program.ded --nodes a,,b\n\
         right:  watershed check program.ded --nodes a,b";
    NO_NODES = "E0507", "a run in a network without nodes",
        "A run needs at least one node. The network is given by `--nodes`, or else by the `nodes` declaration, or\n\
         else (with `#`) by the `node(n)` facts, or else by the locations of facts. Here, all of these are empty.\n\
         Rules alone can still be classified.\n\n\
         wrong:  watershed run rules.ded\n\
         right:  watershed run rules.ded facts.ded";
    ENDLESS_NETWORK = "E0508", "a network that cannot be inferred",
        "Without a declaration, the network contains every address to which a message can be sent. Here, a rule\n\
         computes addresses, and there may be infinitely many of them.\n\n\
         wrong:  hop(#M, M)@async :- hop(#N, N), M == N + 1;      hop(#1, 1)@1;\n\
         right:  nodes 1, 2, 3;      hop(#M, M)@async :- hop(#N, N), M == N + 1;      hop(#1, 1)@1;";
    CANNOT_READ = "E0601", "a file that cannot be read",
        "The file does not exist, or watershed has no permission to read it. `-` reads standard input.\n\n\
         wrong: watershed check programm.ded\n\
         right: watershed check program.ded";
    IS_DIRECTORY = "E0602", "a directory instead of a file",
        "A program is read from files, not from a directory. Several files make up one program.\n\n\
         wrong: watershed check programs\n\
         right: watershed check programs/rules.ded programs/facts.ded";
    NOT_UTF8 = "E0603", "a file that is not text",
        "Programs are text in UTF-8. Convert files that have another encoding.\n\n\
         wrong: a file in ISO 8859-1 with the byte 0xE9\n\
         right: the same after `iconv -f ISO8859-1 -t UTF-8`";
    FILE_TOO_LARGE = "E0604", "a file larger than 1 GiB",
        "A file can have at most 1 GiB (1073741824 bytes). Split larger sets of facts into several files.\n\n\
         wrong: watershed check everything.ded\n\
         right: watershed check rules.ded facts1.ded facts2.ded";
    INCLUDE_NOT_FOUND = "E0605", "an included file that does not exist",
        "The name of an included file is relative to the directory of the file that includes it, or else to the\n\
         directory of the first file of the program.\n\n\
         wrong: include \"lib/delivery.ded\";   where delivery.ded is in the directory of this file\n\
         right: include \"delivery.ded\";";
    USAGE = "E0606", "an invalid command line",
        "The message says what was expected. `watershed help` lists the commands, and `watershed help check` lists\n\
         the options of `check`.\n\n\
         wrong: watershed check --max-state 100 program.ded\n\
         right: watershed check --max-states 100 program.ded";
    MALFORMED_LIMIT = "E0607", "an invalid number or size",
        "The message says what was expected. Write numbers in decimal digits. A size can have a unit: K, M, G and\n\
         T are powers of 1000, and KiB, MiB, GiB and TiB are powers of 1024. Without a unit, a size is in bytes.\n\
         `--timeout` takes seconds, with a decimal point if needed.\n\n\
         wrong: watershed check --max-memory plenty program.ded\n\
         right: watershed check --max-memory 3GiB program.ded";
    CANNOT_WRITE = "E0608", "a file that cannot be written",
        "The directory does not exist, watershed has no permission to write there, or the disk is full. A file is\n\
         written under another name first and then renamed, so an old file with this name is unchanged.\n\n\
         wrong: watershed check --witness no/such/directory/w.json program.ded\n\
         right: watershed check --witness w.json program.ded";
    MALFORMED_EXPECTATION = "E0609", "an invalid expectation in a comment",
        "`// expect:` goes at the start of a line, and is followed by one of: `class C`, `confluent`,\n\
         `diffluent FACT, …`, `holds`, `holds PROPERTY, …`, `violated PROPERTY, …`, `inconclusive`,\n\
         `inconclusive bound:B`, `error`, `error CODE, …`, `states N`, `transitions N`.\n\
         `// expect[--restarts 1 --faulty a]: …` is about the program with these options of `check`: those for\n\
         faults, `--network`, `--delivery` and `--drift`. `// expect[fifo]: …` is short for `--network fifo`.\n\
         `// expect[faults EOT/EFF/CRASHES]: …` is about faults. It accepts `certified`, `vacuous`,\n\
         `counterexample` and `counterexample N`, where N is the number of faults.\n\n\
         wrong: // expect: deadlock\n\
         right: // expect: diffluent runaway(#n1)";
    NOTHING_EXPECTED = "E0610", "a test without expectations",
        "`watershed test` compares answers with the expectations in the programs. None of these files has an\n\
         expectation: there is no line `// expect: …` and no comment `// error[CODE]`.\n\n\
         wrong: p(#a);\n\
         right: // expect: confluent\n\
         p(#a);";
    UNKNOWN_CODE = "E0611", "an unknown error code",
        "A code is a letter and four digits. The letter is `E` for errors, `W` for warnings and `N` for notes.\n\
         `watershed explain` lists all codes.\n\n\
         wrong: watershed explain E9999\n\
         right: watershed explain E0203";
    UNKNOWN_NODE_IN_SCHEDULE = "E0701", "a schedule with a node outside the network",
        "Each step of a schedule names a node of the network. The network is the one that the program declares, or\n\
         the one after `--nodes`. To replay a schedule that was made with `--nodes`, use the same `--nodes`.\n\n\
         wrong: n3 ; n1   where the program says nodes n1, n2;\n\
         right: n2 ; n1";
    UNKNOWN_FACT_IN_SCHEDULE = "E0702", "a schedule with a fact that the program cannot have",
        "A delivered fact belongs to a relation of the program and has the right number of columns. Its symbols\n\
         occur in the program, because no rule creates new symbols.\n\n\
         wrong: n1 ; s{m(#s, a, b)}   where m has one column and a location\n\
         right: n1 ; s{m(#s, a)}";
    DELIVERY_ELSEWHERE = "E0703", "a step that delivers a message for another node",
        "The messages in braces are delivered to the node before the braces, so they have that location. In a\n\
         program with `#`, you can leave out their location.\n\n\
         wrong: n1 ; s{m(#n1, a)}\n\
         right: n1 ; s{m(#s, a)}";
    NO_FACT_IN_SCHEDULE = "E0704", "an invalid fact in a schedule",
        "The arguments of a fact are constants, not variables, expressions or aggregates, and a fact has no `@`.\n\
         Write its location as the program does: `m(#s, a)` if the program marks locations with `#`, and `m(s, a)`\n\
         otherwise.\n\n\
         wrong: n1 ; s{m(#s, X)}\n\
         right: n1 ; s{m(#s, a)}";
    WITNESS_NO_JSON = "E0705", "an invalid witness file",
        "A witness file is a JSON object with `witness` (`fact`, and `schedules` with `holds`, `stem` and `loop`)\n\
         or `invariants` (`name`, `holds`, `schedule`). A step is an object with `node` and `deliver`. All other\n\
         fields are only for readers.\n\n\
         wrong: {\"node\": \"s\", \"deliver\": \"m(#s, a)\"}\n\
         right: {\"node\": \"s\", \"deliver\": [\"m(#s, a)\"]}";
    IMPOSSIBLE_DELIVERY = "E0706", "a schedule that delivers a message that is not in flight",
        "A message is in flight from the step that sends it until it is delivered. It can be delivered only once,\n\
         and only in a later step than the one that sends it. If you edited the schedule, an earlier step may no\n\
         longer send this message.\n\n\
         wrong: s{m(#s, a)} ; n1   where n1 sends m(#s, a) in its first step\n\
         right: n1 ; s{m(#s, a)}";
    SCHEDULE_LEADS_TO_FAULT = "E0707", "a step of a schedule that fails",
        "The local step divides by zero, does arithmetic on a symbol, compares the order of an integer and a\n\
         symbol, computes an integer beyond 64 bits, derives more facts than `--max-facts` allows, or was stopped.\n\n\
         wrong: s{m(#s, 0)}   where q(8 / N) :- m(N);\n\
         right: s{m(#s, 2)}";
    NO_FAIR_RUN = "E0708", "a schedule that is not a fair run",
        "In a fair run, every node keeps taking steps, and every message is eventually delivered. The loop of a\n\
         schedule is repeated forever, so it must meet these conditions:\n\
         \x20 - It starts after the last event of every node.\n\
         \x20 - At its end, each node has the same state as at its start, and at least the same messages are in \
         flight.\n\
         \x20 - Every node takes a step in it.\n\
         \x20 - Every message that is in flight at its end is delivered in it.\n\
         With `--network fifo`, each channel must hold the same messages at the end as at the start, or the same\n\
         set of messages more often.\n\n\
         wrong: n1 loop: s   where n1 has sent m(#s, a)\n\
         right: n1 ; s{m(#s, a)} loop: n1 ; s";
    CLAIM_NOT_REPRODUCED = "E0709", "a schedule that does not prove its claim",
        "The schedule is possible, but the claim about it is wrong. A fact may become permanently true although\n\
         the claim says that it does not, or the run may not violate the property. Or the runs refute nothing that\n\
         the program asks: they have too many faults, differ in no output, or make different choices.\n\n\
         wrong: {\"fact\": \"seen(#s, a)\", …, \"holds\": false, …}   where the loop keeps seen(#s, a)\n\
         right: {\"fact\": \"seen(#s, a)\", …, \"holds\": true, …}";
    OVERTAKING_DELIVERY = "E0710", "a delivery out of order",
        "With `--network fifo`, messages from one node to another arrive in the order in which they were sent. A\n\
         message is delivered together with, or after, all messages that its sender sent to the same node in\n\
         earlier steps. Messages that are sent in one step have no order.\n\n\
         wrong: n1 ; n1 ; s{m(#s, b)}   where n1 sends m(#s, a) in its first step and m(#s, b) in its second\n\
         right: n1 ; n1 ; s{m(#s, a), m(#s, b)}";
    SENDER_NOT_NAMED = "E0711", "a delivery without its sender",
        "With `--network fifo`, copies of a fact from different senders are different messages. If a step delivers\n\
         some of them but not all, name the sender after `from`. You can leave it out if only one node has sent\n\
         the fact.\n\n\
         wrong: n1 ; n2 ; s{m(#s, a)}   where both nodes send m(#s, a)\n\
         right: n1 ; n2 ; s{m(#s, a) from n1}";
    OUTSIDE_DEDALUS_S = "E0720", "a program without a stratified model",
        "Only programs in DedalusS have a stratified model. In such a program, no fact is given at a single step,\n\
         every relation that is sent is also persisted, and no cycle of rules, including `@next` and `@async`\n\
         rules, goes through a negation or an aggregate. The message names what breaks one of these conditions.\n\n\
         wrong: m(#N, X)@async :- e(N, X); r(X) :- e(X), notin m(X);\n\
         right: m(#N, X)@async :- e(N, X); m(X)@next :- m(X); r(X) :- e(X), notin m(X);";
    DIVISION_BY_ZERO = "E0801", "a division by zero",
        "In a reachable step, a rule divides by zero, or computes a remainder by zero. The report names the rule\n\
         and a shortest run that leads there. Positive atoms are evaluated first, and then comparisons from left\n\
         to right, so a comparison before the division prevents the error.\n\n\
         wrong: share(S / N) :- total(S), members(N);\n\
         right: share(Q) :- total(S), members(N), N != 0, Q == S / N;";
    ARITHMETIC_MEETS_SYMBOL = "E0802", "arithmetic on a symbol in a run",
        "In a reachable step, a rule computes with a value that is not an integer. The report names the rule and a\n\
         shortest run that leads there.\n\n\
         wrong: next(N + 1) :- at(N);   at(#a, start);\n\
         right: next(N + 1) :- at(N);   at(#a, 0);";
    ORDERING_MEETS_SYMBOL = "E0803", "an order comparison of an integer and a symbol in a run",
        "In a reachable step, a rule compares an integer and a symbol with `<`, `<=`, `>` or `>=`, in a column\n\
         that otherwise holds integers. The report names the rule and a shortest run that leads there.\n\n\
         wrong: late(X, T - 3) :- at(X, T), T > 3;   at(#a, x, never);   at(#a, y, 5);\n\
         right: late(X, T - 3) :- at(X, T), T > 3;   at(#a, x, 0);       at(#a, y, 5);";
    NEVER_DERIVED = "W0201", "a relation that is always empty",
        "A rule reads this relation, but no rule derives it and no fact gives it. Its name may be misspelled, or\n\
         its facts may be in a file that is missing on the command line. If its facts are inputs, declare it with\n\
         `input r(…);` or `event r;`.\n\n\
         wrong:  path(#X, Y) :- lnik(#X, Y);     link(#a, b);\n\
         right:  path(#X, Y) :- link(#X, Y);     link(#a, b);";
    SYMBOL_AMONG_INTEGERS = "W0202", "a symbol in a column that holds integers",
        "A rule does arithmetic on this column, sums it, or writes the result of arithmetic to it. With the\n\
         symbol, that rule fails with an error.\n\n\
         wrong:  at(#a, three);     next(#X, N + 1) :- at(#X, N);\n\
         right:  at(#a, 3);         next(#X, N + 1) :- at(#X, N);";
    SUM_OF_DISTINCT_VALUES = "W0203", "a sum that counts equal values once",
        "`sum<X>` adds the distinct values of X in its group, so the sum of two deposits of 5 is 5. Add a key\n\
         after `;` to count equal amounts separately.\n\n\
         wrong:  balance(#B, A, sum<X>) :- deposit(#B, Id, A, X);\n\
         right:  balance(#B, A, sum<X; Id>) :- deposit(#B, Id, A, X);";
    NEVER_UNDERIVABLE = "W0204", "a `never` relation that nothing derives",
        "No rule and no fact can make this relation true, so the invariant always holds.\n\n\
         wrong:  never two;   calm(#N) :- up(#N), notin two(#N);    up(#n);\n\
         right:  never two;   two(#N) :- leader(#N, A), leader(#N, B), A != B;     leader(#n, a)@1;";
    OUTPUT_UNDERIVABLE = "W0205", "an output that nothing can derive",
        "Every rule for this output depends, directly or indirectly, on the output itself. Without a base case the\n\
         output is always empty, so any verdict about it is vacuous.\n\n\
         wrong:  output token;   token(#N)@next :- has(#N);   has(#N) :- token(#N);   up(#a);\n\
         right:  output token;   token(#N)@next :- has(#N);   has(#N) :- token(#N);   token(#a)@1;";
    EVERY_NODE = "W0301", "a message to every node",
        "If the body does not bind the location of an `@async` head, the message goes to every node of the\n\
         network. If you intend that, start the name of the variable with `_`. Otherwise, the name may be\n\
         misspelled.\n\n\
         unsure: told(#N, M)@async :- knows(#X, M), peer(#X, Y);\n\
         sure:   told(#Y, M)@async :- knows(#X, M), peer(#X, Y);      told(#_All, M)@async :- knows(#X, M);";
    SYNCHRONOUS_RULE = "W0303", "a rule that works only with synchronous rounds",
        "The rule reads several nodes, or the facts of a numbered round. With synchronous rounds, all nodes step\n\
         together, so the rule has a meaning. In an asynchronous network it has none, and the other commands\n\
         reject it.\n\n\
         unsure: agreed(X, V)@next :- chose(X, V), chose(Y, V), X != Y;\n\
         sure:   heard(Y, V)@async :- chose(X, V), peer(X, Y);   agreed(X, V)@next :- chose(X, V), heard(X, V);";
    SUFFIX_IN_BODY = "W0401", "`@next` or `@async` on a body atom",
        "The suffix says when the head of a rule is true. After a body atom, it is ignored.\n\n\
         wrong:  told(#Y, M)@async :- knows(#X, M)@async, peer(#X, Y);\n\
         right:  told(#Y, M)@async :- knows(#X, M), peer(#X, Y);";
    EMPTY_NETWORK = "W0501", "a network without nodes",
        "Nothing says which nodes there are, so the program cannot run. Questions about all instances can still be\n\
         answered.\n\n\
         wrong:  seen(X) :- m(#S, X);\n\
         right:  nodes s;     seen(X) :- m(#S, X);";
    DECLARED_TWICE = "W0502", "a node declared twice",
        "The second declaration has no effect.\n\n\
         wrong:  nodes a, b, a;\n\
         right:  nodes a, b;";
    NODE_NOT_DECLARED = "W0503", "a `node` fact for a node that is not declared",
        "If there is a `nodes` declaration, it defines the network, and `node(n)` facts add nothing to it.\n\n\
         wrong:  nodes a;      node(a);   node(b);   up(#a);\n\
         right:  nodes a, b;   up(#a);";
    FACT_OUTSIDE_IGNORED = "W0504", "a fact at a node outside the network is ignored",
        "With synchronous rounds, `--nodes` often selects a part of the network. Facts at other nodes have no\n\
         effect.\n\n\
         unsure: nodes a, b;     start(#c)@1;\n\
         sure:   nodes a, b;     start(#b)@1;";
    RULE_OUTSIDE = "W0505", "a rule that names a node outside the network",
        "Messages to a node outside the declared network are lost, and a rule at such a node never fires. The\n\
         message names the rule, and the fact that contains the address.\n\n\
         wrong:  nodes c;        m(#srv, X)@async :- go(#c, X);   go(#c, 1)@1;\n\
         right:  nodes c, srv;   m(#srv, X)@async :- go(#c, X);   go(#c, 1)@1;";
    NODE_UNKNOWN = "W0506", "a node whose name may be misspelled",
        "The program has no node with this name, but it has a node whose name differs in a letter or two. If the\n\
         name is right, the network now has this node, without facts of its own.\n\n\
         unsure: watershed check program.ded --nodes alice,bbo\n\
         sure:   watershed check program.ded --nodes alice,bob";
    SURPRISING_NODE = "W0507", "a first column that is probably not a location",
        "If no atom of a program has a `#`, the first column of every relation is its location, and every constant\n\
         there is a node. Here, this adds a node that is probably not intended.\n\n\
         wrong:  node(a);   node(b);   limit(1);\n\
         right:  nodes a, b;   limit(#a, 1);";
}

/// Finds the code with this name. The case of the letter does not matter: `E0203` and `e0203` are
/// the same.
pub fn lookup(text: &str) -> Option<Code> {
    TABLE.iter().find(|entry| entry.0.eq_ignore_ascii_case(text)).map(|entry| Code(entry.0))
}

/// Like [`lookup`], but finds only the codes of warnings.
pub fn warning(text: &str) -> Option<Code> {
    lookup(text).filter(|code| code.severity() == Severity::Warning)
}
