//! The diagnostic codes, each with the explanation that `watershed explain CODE` prints.
//!
//! `E…` codes are errors, and `W…` codes are warnings. The first two digits name the subject, and
//! each subject has a file in `codes/`:
//!
//! | Digits | File | Subject |
//! |---|---|---|
//! | 01 | `syntax.rs` | text and syntax |
//! | 02 | `names.rs` | names, columns and types |
//! | 03 | `locations.rs` | locations |
//! | 04 | `rules.rs` | unbound variables, time and stratification |
//! | 05 | `network.rs` | facts and the network |
//! | 06 | `usage.rs` | options, files, checkpoints, and searches on several machines |
//! | 07 | `runs.rs` | schedules, witnesses, and what a search reveals about a program |
//! | 08 | `runtime.rs` | runtime errors |
//! | 09 | `faults.rs` | fault injection |
//! | 10 | `flow.rs` | the component graphs of `flow` |
//! | 12 | `unknowns.rs` | unknown inputs |
//! | 14 | `coordination.rs` | coordination |
//! | 15 | `artifacts.rs` | the published results that `reproduce` checks |
//! | 16 | `pictures.rs` | pictures and traces of runs |
//! | 17 | `lattices.rs` | lattices |
//! | 18 | `shorthands.rs` | keys, seals, tables and other shorthands |
//! | 19 | `logs.rs` | real systems: logs and adapters |
//! | 20 | `serving.rs` | the web page of `serve` |
//! | 21 | `environment.rs` | timers, inputs, history, observers and roles |
//! | 22 | `premises.rs` | assumptions and lemmas |
//!
//! # Adding a code
//!
//! 1. Add an entry with the next free number to the file of its subject. It has the name of a
//!    constant, the code, a title, and an explanation that ends with two examples:
//!
//!    ```text
//!    DECLARED_TWICE = "W0502", "a node declared twice",
//!        "The second declaration has no effect.\n\n\
//!         wrong:  nodes a, b, a;\n\
//!         right:  nodes a, b;";
//!    ```
//!
//!    Only `\n` starts a new line of output, whereas a `\` at the end of a line just continues the
//!    literal. Write `unsure:` and `sure:` if the first example may be intended.
//! 2. Report it with [`Diagnostic::at`](super::Diagnostic::at) and `codes::DECLARED_TWICE`. If a
//!    warning must be printed even with a bare verdict, add it to [`ESSENTIAL_WARNINGS`].
//! 3. Test it. For the subjects 02 to 05 and 18, and for syntax errors, this crate's tests already
//!    check that the first example gets the code and the second does not. Other codes need a test
//!    of their own.
//! 4. Regenerate the list of codes in `docs/reference.md` from [`TABLE`], with
//!    `WATERSHED_BLESS=1 cargo test --test system the_book_lists`.
//!
//! A new subject also needs a `mod`, a `pub use`, and a line in [`SUBJECTS`].

use super::Severity;
use serde::{Deserialize, Deserializer, Serialize};

/// Defines a constant for each entry, and lists the entries in `ENTRIES`.
macro_rules! codes {
    ($($name:ident = $code:literal, $title:literal, $explanation:literal;)*) => {
        $(
            #[doc = $title]
            pub const $name: super::Code = super::Code($code);
        )*

        pub(super) const ENTRIES: &[super::CodeEntry] = &[$(($code, $title, $explanation)),*];
    };
}

mod artifacts;
mod coordination;
mod environment;
mod faults;
mod flow;
mod lattices;
mod locations;
mod logs;
mod names;
mod network;
mod pictures;
mod premises;
mod rules;
mod runs;
mod runtime;
mod serving;
mod shorthands;
mod syntax;
mod unknowns;
mod usage;

pub use artifacts::*;
pub use coordination::*;
pub use environment::*;
pub use faults::*;
pub use flow::*;
pub use lattices::*;
pub use locations::*;
pub use logs::*;
pub use names::*;
pub use network::*;
pub use pictures::*;
pub use premises::*;
pub use rules::*;
pub use runs::*;
pub use runtime::*;
pub use serving::*;
pub use shorthands::*;
pub use syntax::*;
pub use unknowns::*;
pub use usage::*;

/// The code of a diagnostic, such as `E0203`.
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
    /// only. This holds for all errors, and for the [`ESSENTIAL_WARNINGS`].
    pub fn is_essential(self) -> bool {
        self.severity() == Severity::Error || ESSENTIAL_WARNINGS.contains(&self)
    }

    /// Returns the title and the explanation, or `None` if the code is not in the table.
    pub fn explanation(self) -> Option<(&'static str, &'static str)> {
        let &(_, title, explanation) = TABLE.iter().find(|(code, ..)| *code == self.0)?;
        Some((title, explanation))
    }
}

/// Finds the code with this name. The case of the letter does not matter: `E0203` and `e0203` are
/// the same.
pub fn lookup(text: &str) -> Option<Code> {
    let &(code, ..) = TABLE.iter().find(|(code, ..)| code.eq_ignore_ascii_case(text))?;
    Some(Code(code))
}

/// Like [`lookup`], but finds only the codes of warnings.
pub fn warning(text: &str) -> Option<Code> {
    lookup(text).filter(|code| code.severity() == Severity::Warning)
}

/// The warnings which suggest that the verdict is about a different program than the author
/// intended, or that work was lost.
const ESSENTIAL_WARNINGS: &[Code] = &[
    NEVER_DERIVED,
    UNKNOWN_SYMBOL,
    UNREAD_HEAD,
    SINGLETON_VARIABLE,
    MIXED_KINDS,
    NAMED_AFTER_OTHER_COLUMN,
    UNKNOWN_SWITCH_VALUE,
    VACUOUS_GOAL,
    EMPTY_LOG,
    UNREPEATABLE,
    LOG_FIELD,
    SEES_ONE_NODE,
    COUNTS_ITSELF,
    HISTORY_IS_LATE,
    HIDDEN_BY_CRASH,
    HIDDEN_BY_RESTART,
    SHARED_UNKNOWN,
    NEGATED_EVERYWHERE,
    NOTHING_LEAVES,
    REPLICAS_DIFFER,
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
    IDLE_ASSUMPTION,
    IDLE_NODES,
    UNCHECKED_DIVISION,
    TAKES_NO_INPUT,
    PROCESSES_LOST,
    CHECKPOINT_NOT_WRITTEN,
];

/// A code, its title and its explanation.
pub type CodeEntry = (&'static str, &'static str, &'static str);

const SUBJECTS: &[&[CodeEntry]] = &[
    syntax::ENTRIES,
    names::ENTRIES,
    locations::ENTRIES,
    rules::ENTRIES,
    network::ENTRIES,
    usage::ENTRIES,
    runs::ENTRIES,
    runtime::ENTRIES,
    faults::ENTRIES,
    flow::ENTRIES,
    unknowns::ENTRIES,
    coordination::ENTRIES,
    artifacts::ENTRIES,
    pictures::ENTRIES,
    lattices::ENTRIES,
    shorthands::ENTRIES,
    logs::ENTRIES,
    serving::ENTRIES,
    environment::ENTRIES,
    premises::ENTRIES,
];

/// All codes, grouped by subject.
pub const TABLE: &[CodeEntry] = &{
    // This is `SUBJECTS.concat()`, but a constant can use neither that nor `for`.
    let mut table = [("", "", ""); count_entries(SUBJECTS)];
    let mut filled = 0;
    let mut subject = 0;
    while subject < SUBJECTS.len() {
        let mut entry = 0;
        while entry < SUBJECTS[subject].len() {
            table[filled] = SUBJECTS[subject][entry];
            filled += 1;
            entry += 1;
        }
        subject += 1;
    }
    table
};

const fn count_entries(subjects: &[&[CodeEntry]]) -> usize {
    match subjects {
        [] => 0,
        [first, rest @ ..] => first.len() + count_entries(rest),
    }
}
