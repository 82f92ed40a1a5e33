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
//! | 06 | `usage.rs` | options and files |
//! | 07 | `runs.rs` | schedules, witnesses, and what a search reveals about a program |
//! | 08 | `runtime.rs` | runtime errors |
//! | 09 | `faults.rs` | fault injection |
//! | 12 | `unknowns.rs` | unknown inputs |
//! | 17 | `lattices.rs` | lattices |
//! | 18 | `shorthands.rs` | keys, seals, tables and other shorthands |
//! | 21 | `environment.rs` | timers, inputs, history, observers and roles |
//! | 22 | `premises.rs` | assumptions and lemmas |
//!
//! The papers' tools, `conform`, `drive` and the library define their codes themselves, so that a
//! new message there rebuilds nothing here. The library [`register`]s them.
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
//!    literal. Write `unsure:` and `sure:` if the first example may be intended. An error that
//!    replaces a warning names it after its own code, as in `"E0210" | "W0201"`. A warning that
//!    cannot change what an answer means ends with `, remark`.
//! 2. Report it with [`Diagnostic::at`](super::Diagnostic::at) and `codes::DECLARED_TWICE`. If a
//!    program with an error still has a meaning, add that error to [`SLIPS`].
//! 3. Test it. For the subjects 02 to 05 and 18, and for syntax errors, this crate's tests already
//!    check that the first example gets the code and the second does not. Other codes need a test
//!    of their own.
//! 4. Regenerate the list of codes in `docs/reference.md` from [`table`], with
//!    `WATERSHED_BLESS=1 cargo test --test system the_book_lists`.
//!
//! A new subject also needs a `mod`, a `pub use`, and a line in [`SUBJECTS`].

use super::Severity;
use serde::{Deserialize, Deserializer, Serialize};
use std::sync::OnceLock;

/// Defines a constant for each entry, and lists the entries in `ENTRIES`.
#[macro_export]
macro_rules! define_codes {
    ($visibility:vis const ENTRIES; $(
        $name:ident = $code:literal $(| $retired:literal)*, $title:literal, $text:literal
        $(, $kind:ident)?;
    )*) => {
        $(
            #[doc = $title]
            pub const $name: $crate::diagnostic::Code = $crate::diagnostic::Code($code);
        )*

        /// The codes of this module.
        $visibility const ENTRIES: &[$crate::diagnostic::codes::CodeEntry] = &[$(
            $crate::diagnostic::codes::CodeEntry {
                code: $name,
                retired: &[$($retired),*],
                title: $title,
                explanation: $text,
                is_remark: !stringify!($($kind)?).is_empty(),
            }
        ),*];
    };
}

mod environment;
mod faults;
mod lattices;
mod locations;
mod names;
mod network;
mod premises;
mod rules;
mod runs;
mod runtime;
mod shorthands;
mod syntax;
mod unknowns;
mod usage;

pub use environment::*;
pub use faults::*;
pub use lattices::*;
pub use locations::*;
pub use names::*;
pub use network::*;
pub use premises::*;
pub use rules::*;
pub use runs::*;
pub use runtime::*;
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
    /// only. This holds for all but [remarks](CodeEntry::is_remark).
    pub fn is_essential(self) -> bool {
        !entry(self.0).is_some_and(|entry| entry.is_remark)
    }

    /// Returns whether this is a *slip*: an error in a program that has a meaning, although hardly
    /// the one that it seems to have.
    pub fn is_slip(self) -> bool {
        SLIPS.contains(&self)
    }

    /// Returns the warning whose place this error took.
    pub fn former_warning(self) -> Option<Code> {
        entry(self.0)?.retired.first().map(|&name| Code(name))
    }

    /// Returns whether `// allow:` with this code silences another. A warning also stands for the
    /// error that took over some or all of its cases.
    pub fn covers(self, other: Code) -> bool {
        let Some(entry) = entry(other.0) else { return self == other };
        entry.code == self || entry.retired.contains(&self.0)
    }

    /// Returns the title and the explanation, or `None` if the code is not in the table.
    pub fn explanation(self) -> Option<(&'static str, &'static str)> {
        let entry = entry(self.0)?;
        Some((entry.title, entry.explanation))
    }
}

/// Finds the code with this name. The case of the letter does not matter: `E0203` and `e0203` are
/// the same. The name of a [retired](CodeEntry::retired) warning stands for its successor.
pub fn lookup(text: &str) -> Option<Code> {
    entry(text).map(|entry| entry.code)
}

/// Like [`lookup`], but finds only the codes that `// allow:` and `--deny` accept. These are the
/// warnings, a tautology, and the errors that replace a warning, whose programs have a meaning that
/// the author may intend.
pub fn lint(text: &str) -> Option<Code> {
    let entry = entry(text)?;
    let is_lint = entry.code.severity() == Severity::Warning
        || !entry.retired.is_empty()
        || entry.code == TAUTOLOGY;
    is_lint.then_some(entry.code)
}

fn entry(text: &str) -> Option<&'static CodeEntry> {
    let is_named = |name: &&str| name.eq_ignore_ascii_case(text);
    let current = table().find(|entry| is_named(&entry.code.0));
    current.or_else(|| table().find(|entry| entry.retired.iter().any(is_named)))
}

/// The [slips](Code::is_slip). They do not stop lowering, and `model` decides at its end which of
/// them count.
pub const SLIPS: &[Code] = &[
    NEVER_DERIVED,
    SUM_OF_DISTINCT_VALUES,
    COUNTS_ITSELF,
    ORDERS_SETS,
    MISSPELLED_SYMBOL,
    MISSPELLED_HEAD,
    MISSPELLED_VARIABLE,
    NEGATED_LOCATION,
    GOAL_AT_ONE_NODE,
    NOTHING_LEAVES,
    NO_RULES,
    TAUTOLOGY,
    UNDECLARED_NODE,
    NODE_NOT_DECLARED,
    STATIC_STATE,
    MISSPELLED_NODE,
    SWAPPED_ADDRESS,
    ERASED_EVIDENCE,
    IDLE_SWITCH_VALUE,
];

/// A code with what `watershed explain` says about it.
#[derive(Debug, Clone, Copy)]
pub struct CodeEntry {
    /// The code.
    pub code: Code,
    /// The warnings whose place it took. Their names stay valid wherever a user can write a code.
    /// Such a warning has an entry of its own only if it remains for the doubtful cases.
    pub retired: &'static [&'static str],
    /// What the diagnostic is about, in a few words.
    pub title: &'static str,
    /// The explanation, which ends with two examples.
    pub explanation: &'static str,
    /// Whether this is a warning that cannot change what an answer means, because it is about its
    /// cost, its presentation or the style of the program. `--quiet` hides only these.
    pub is_remark: bool,
}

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
    unknowns::ENTRIES,
    lattices::ENTRIES,
    shorthands::ENTRIES,
    environment::ENTRIES,
    premises::ENTRIES,
];

/// The codes that the crates above this one define.
static REGISTERED: OnceLock<&[&[CodeEntry]]> = OnceLock::new();

/// Adds the codes of other crates to the [`table`]. Only the first call has an effect.
pub fn register(subjects: &'static [&'static [CodeEntry]]) {
    REGISTERED.get_or_init(|| subjects);
}

/// Iterates over all codes, grouped by subject.
pub fn table() -> impl Iterator<Item = &'static CodeEntry> {
    let registered = REGISTERED.get().copied().unwrap_or_default();
    SUBJECTS.iter().chain(registered).copied().flatten()
}
