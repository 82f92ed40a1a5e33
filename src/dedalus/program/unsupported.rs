//! What each command does not support, and why.
//!
//! A command refuses a program that uses something in its [`Gap`]. It never ignores it. The table
//! in `docs/interface.md` is written from [`ALL`], and a test runs each command with each
//! [`Construct`].

use super::Program;
use super::environment::Word;
use crate::diagnostic::{Diagnostic, codes};

/// A part of the language that some command does not support.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Construct {
    /// A word such as `timer`.
    Word(Word),
    /// Columns that merge, tuples, sets and maps.
    Compounds,
    /// `serial`, or `--delivery one`.
    Serial,
}

impl Construct {
    /// Returns its name in a sentence.
    pub fn name(self) -> String {
        match self {
            Construct::Word(word) => format!("`{}`", word.name()),
            Construct::Compounds => "lattice columns, tuples, sets and maps".to_string(),
            Construct::Serial => "`serial`".to_string(),
        }
    }

    /// Returns the code of the error.
    pub fn code(self) -> codes::Code {
        match self {
            Construct::Word(_) => codes::UNSUPPORTED_WORD,
            Construct::Compounds => codes::NO_LATTICES,
            Construct::Serial => codes::FAULT_PARAMETERS,
        }
    }
}

/// What a command or an option does not support.
#[derive(Debug)]
pub struct Gap {
    /// The command or the option, as the subject of a sentence.
    pub subject: &'static str,
    /// What it lacks, each with the reason.
    pub lacks: &'static [(&'static [Construct], &'static str)],
    /// What to do instead.
    pub instead: &'static str,
}

impl Gap {
    /// Returns the error for the first construct of the program that is in this gap.
    pub fn refusal(&self, program: &Program) -> Option<Diagnostic> {
        let words = program
            .environment
            .words
            .iter()
            .map(|&(word, span)| (Construct::Word(word), Some(span)));
        let compound = program.first_compound().map(|span| (Construct::Compounds, Some(span)));
        let serial = (!program.delivery.serial.is_empty()).then_some((Construct::Serial, None));
        compound.into_iter().chain(words).chain(serial).find_map(|(construct, span)| {
            let (_, reason) =
                self.lacks.iter().find(|(lacking, _)| lacking.contains(&construct))?;
            let message = format!("{} does not support {}", self.subject, construct.name());
            let finding = match span {
                Some(span) => Diagnostic::at(construct.code(), span, message, "not supported here"),
                None => Diagnostic::new(construct.code(), message),
            };
            Some(finding.help(*reason).help(self.instead))
        })
    }
}

const TIMER: Construct = Construct::Word(Word::Timer);
const MAY: Construct = Construct::Word(Word::May);
const MUST: Construct = Construct::Word(Word::Must);
const HISTORY: Construct = Construct::Word(Word::History);
const REACHABLE: Construct = Construct::Word(Word::Reachable);
const RESTARTED: Construct = Construct::Word(Word::Restarted);
const CRASHED: Construct = Construct::Word(Word::Crashed);
const WORDS: &[Construct] = &[TIMER, MAY, MUST, HISTORY, REACHABLE, RESTARTED, CRASHED];

/// `faults` in synchronous rounds.
pub const ROUNDS: Gap = Gap {
    subject: "`faults`",
    lacks: &[
        (&[Construct::Serial], "each round delivers all of the previous round's messages at once"),
        (
            &[TIMER, MAY, MUST, RESTARTED],
            "synchronous runs differ only in message loss and crashes",
        ),
        (
            &[HISTORY, REACHABLE, CRASHED],
            "a specification for rounds reads `r(X)@k` and `crash` instead",
        ),
    ],
    instead: "`check --omissions 1` supports it: write the specification as `finally` properties",
};

/// `coordinate`.
pub const COORDINATE: Gap = Gap {
    subject: "`coordinate`",
    lacks: &[
        (&[MAY], "a plan is judged by one outcome, but each sequence of inputs has its own"),
        (&[MUST], "a plan cannot tell when a node has taken the last of these steps"),
    ],
    instead: "write the inputs as events, such as `put(#a, 1)@1;`",
};

/// `reclaim`.
pub const RECLAIM: Gap = Gap {
    subject: "`reclaim`",
    lacks: &[(
        WORDS,
        "its result is checked with `equiv`, which compares outcomes for fixed inputs",
    )],
    instead: "reclaim the rules of the store in a file of their own, and include the result",
};

/// `equiv`.
pub const EQUIV: Gap = Gap {
    subject: "`equiv`",
    lacks: &[
        (
            &[TIMER, MAY, MUST],
            "the timers and inputs of one program have no counterpart in the runs of the other",
        ),
        (
            &[HISTORY, REACHABLE, RESTARTED, CRASHED],
            "it compares the outcomes of runs without faults, not properties",
        ),
    ],
    instead: "`explore` lists the outcomes of each program",
};

/// `flow`, for a graph that is derived from a program.
pub const FLOW: Gap = Gap {
    subject: "`flow`",
    lacks: &[(
        WORDS,
        "the labels of Blazes describe streams of messages, without timers, faults or properties",
    )],
    instead: "annotate the components in the YAML file, or use `check`",
};

/// `run --semantics stratified`.
pub const STRATIFIED: Gap = Gap {
    subject: "`run --semantics stratified`",
    lacks: &[(
        &[TIMER, MAY, MUST],
        "the stratified model has no steps in which a timer could fire or an input could arrive",
    )],
    instead: "run the program without `--semantics`",
};

/// A search for all values of unknown inputs.
pub const UNKNOWN_INPUTS: Gap = Gap {
    subject: "a search with unknown inputs",
    lacks: &[(&[Construct::Compounds], "the solver has only integers and symbols")],
    instead: "give values with `--valuation`",
};

/// A search for all values of unknown constants.
pub const UNKNOWN_CONSTANTS: Gap = Gap {
    subject: "a search with unknown constants",
    lacks: &[(
        &[TIMER, MAY, MUST, HISTORY, RESTARTED, CRASHED],
        "the cases of a constant are derived from plain rules only",
    )],
    instead: "give values with `--valuation`, or use `maybe`",
};

/// All gaps. The other commands support every construct.
pub const ALL: &[&Gap] = &[
    &ROUNDS,
    &COORDINATE,
    &RECLAIM,
    &EQUIV,
    &FLOW,
    &STRATIFIED,
    &UNKNOWN_INPUTS,
    &UNKNOWN_CONSTANTS,
];
