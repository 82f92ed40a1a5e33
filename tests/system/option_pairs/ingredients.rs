//! The declarations and options whose pairs the test checks, and the program to which it adds them.

/// Two messages race. Each restriction and each fault changes the outcomes, and `fifo` with
/// `serial` leaves one.
pub(super) const BASE: &str = "// expect: diffluent
nodes a, b;
put(#a, 1)@1;
put(#a, 2)@2;
m(#b, X)@async :- put(X);
got(X) :- m(X);
got(X)@next :- got(X);
first(X)@next :- m(X), notin first(_);
first(X)@next :- first(X);
";

/// What an ingredient may do to the answers.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Role {
    /// It changes the program or its runs, and so the answers.
    Meaning,
    /// It changes no answer, except to open. It shows in the output, or it writes a file.
    Visible,
    /// It changes no answer, except to open. The output can stay the same.
    Invisible,
}

/// A declaration or an option, with the rules for which it matters.
#[derive(Debug)]
pub(super) struct Ingredient {
    pub name: &'static str,
    pub role: Role,
    /// What it adds to the program.
    pub text: &'static str,
    /// Its option, with the value after `=`.
    pub option: Option<&'static str>,
    /// The names of the ingredients without which it changes nothing.
    pub context: &'static [&'static str],
    /// Whether it can hide what two other ingredients do together. For example, a limit ends the
    /// search, and most commands refuse unknown inputs.
    pub hides: bool,
}

const fn declaration(name: &'static str, text: &'static str) -> Ingredient {
    Ingredient { name, role: Role::Meaning, text, option: None, context: &[], hides: false }
}

const fn option(option: &'static str, role: Role) -> Ingredient {
    Ingredient { role, option: Some(option), ..declaration(option, "") }
}

impl Ingredient {
    const fn with(self, text: &'static str) -> Self {
        Self { text, ..self }
    }

    const fn after(self, context: &'static [&'static str]) -> Self {
        Self { context, ..self }
    }

    const fn hiding(self) -> Self {
        Self { hides: true, ..self }
    }

    /// Returns the option without its value.
    pub(super) fn flag(&self) -> Option<&'static str> {
        self.option?.split('=').next()
    }
}

/// With `drift 1`, the second message cannot arrive in the first step of `b`.
const EARLY: &str =
    "started()@next :- node(_); early()@next :- m(2), notin started(); early()@next :- early();";

/// A message arrives in two steps only if it is duplicated.
const TWICE: &str = "twice()@next :- m(X), first(X); twice()@next :- twice();";

pub(super) const INGREDIENTS: &[Ingredient] = &[
    declaration("output", "output got;"),
    declaration("never", "both() :- first(1), first(2); never both;"),
    declaration("finally", "done() :- got(1), got(2); finally done;"),
    declaration("finally never", "gap() :- got(2), notin got(1); finally never gap;"),
    declaration(
        "observer",
        "sent(X)@next :- put(X); ahead(#M) :- sent(#M, 2), first(#N, 2); never ahead;",
    ),
    declaration("choice", "choice first;"),
    declaration("serial", "serial b;"),
    declaration("fifo", "fifo m;"),
    declaration("drift", "drift 1;").after(&["early"]),
    declaration("early", EARLY),
    declaration("ping", "ping(#a)@async :- go(#b); go(#b)@1; keep ping;"),
    declaration("durable", "durable got, first;").after(&["--restarts=1"]),
    declaration("key", "owner(lock, X) :- first(X); key owner(Lock, _);"),
    declaration(
        "seal",
        "entry(2, X) :- got(X); entry(E, X)@next :- entry(E, X); seal entry(E, _) :- got(E);",
    ),
    declaration(
        "table",
        "table row(k -> v); row(x, X)@next :- m(X); delete row(x)@next :- m(1), row(x, 2);",
    ),
    declaration(
        "once",
        "once ack(#a)@async :- first(2); acked() :- ack(); acked()@next :- acked();",
    ),
    declaration("keep", "overtaken() :- m(1), first(2); keep overtaken;"),
    declaration("const", "const second = 2; swapped() :- first(second);"),
    declaration("lattice", "lattice best(V: max); best(X) :- first(X); top(X) :- exact best(X);"),
    declaration(
        "timer",
        "timer wake; wake()@async :- put(1); together() :- wake(), put(2); keep together;",
    )
    .hiding(),
    declaration("may", "may 1 extra(#b); more() :- extra(), notin got(1); keep more;").hiding(),
    declaration(
        "history",
        "history seen; seen(X) :- m(X); skipped() :- seen(2), notin seen(1); never skipped;",
    )
    .hiding(),
    declaration("reachable", "overtook() :- first(2); reachable overtook;").hiding(),
    declaration("crashed", "alone() :- crashed(#a), got(#b, 1); never alone;")
        .after(&["--crashes=1"])
        .hiding(),
    declaration("restarted", "again() :- restarted(); keep again;")
        .after(&["--restarts=1"])
        .hiding(),
    declaration("?v", "wanted(#b, ?v); hit() :- first(X), wanted(X); never hit;").hiding(),
    Ingredient { role: Role::Visible, ..declaration("maybe", "maybe unread(#a);").hiding() },
    option("--omissions=1", Role::Meaning),
    option("--crashes=1", Role::Meaning),
    option("--restarts=1", Role::Meaning),
    option("--duplications=1", Role::Meaning).with(TWICE),
    option("--faulty=b", Role::Meaning).after(&["--omissions=1"]),
    option("--network=fifo", Role::Meaning),
    option("--delivery=one", Role::Meaning),
    option("--drift=1", Role::Meaning).after(&["early"]),
    option("--instance=nodes a, b; put(#a, 2)@1; put(#b, 1)@2; put(#b, 3)@2;", Role::Meaning),
    option("--const=second=3", Role::Meaning).after(&["const"]),
    option("--nodes=a,b,c", Role::Meaning),
    option("--compare=first", Role::Meaning),
    option("--valuation=?v == 3", Role::Meaning).after(&["?v"]).hiding(),
    option("--all", Role::Invisible).after(&["never", "finally"]),
    option("--property=done", Role::Visible).after(&["never", "finally"]).hiding(),
    option("--why", Role::Visible),
    option("--witness=witness.json", Role::Visible),
    option("--no-reduction", Role::Visible),
    option(
        "--without=eager-steps,dead-messages,persistent-sets,independent-keys,staging,symmetry",
        Role::Visible,
    )
    .after(&["ping"]),
    option("--no-theorems", Role::Visible).after(&["output"]),
    option("--checkpoint=checkpoint", Role::Invisible),
    option(if cfg!(feature = "timely") { "--workers=2" } else { "--workers=1" }, Role::Invisible),
    option("--threads=2", Role::Invisible),
    option("--verbose", Role::Invisible).after(&["--format=text"]).hiding(),
    option("--format=text", Role::Visible).hiding(),
    option("--format=sarif", Role::Visible).hiding(),
    option("--format=html", Role::Visible).hiding(),
    option("--format=svg", Role::Visible).hiding(),
    option("--format=dot", Role::Visible).hiding(),
    option("--format=itf", Role::Visible).hiding(),
    option("--max-states=4", Role::Visible).hiding(),
    option("--max-transitions=9", Role::Visible).hiding(),
    option("--max-facts=3", Role::Visible).hiding(),
    option("--max-models=1", Role::Visible).hiding(),
];

/// The options of `check` that are no ingredients, each with the reason.
pub(super) const EXEMPT: &[(&str, &str)] = &[
    ("--disconnects", "it needs a `connection`, which rules out other options"),
    ("--timeout", "the answer would depend on the machine"),
    ("--max-memory", "the answer would depend on the machine"),
    ("--checkpoint-every", "the file would depend on the machine"),
    ("--max-cases", "it only counts searches, which tests/golden/check/unknowns/endless.out shows"),
    ("--include", "it only allows files"),
    ("--output-file", "it only redirects the answer"),
    ("--run", "it only selects a part of the answer"),
    ("--quiet", "it only selects a part of the answer"),
    ("--deny", "it only changes the exit code, which the cases in `answers` test"),
    ("--color", "it only colors the answer"),
    ("--help", "it reads no program"),
    ("--version", "it reads no program"),
    ("--processes", "`tests/system/cluster.rs` starts several processes"),
    ("--rank", "`tests/system/cluster.rs` starts several processes"),
    ("--hostfile", "`tests/system/cluster.rs` starts several processes"),
    ("--secret-file", "`tests/system/cluster.rs` starts several processes"),
];
