//! What each command does not support, and why.
//!
//! A command refuses a program that uses a construct in its [`Unsupported`] list, because ignoring
//! the construct would change the answer. A test generates the table in `docs/interface.md` from
//! these lists, and runs each command with each [`Construct`].

use super::Program;
use super::environment::EnvironmentKeyword;
use crate::diagnostic::{Code, Diagnostic, codes};
use crate::source::Span;

/// A part of the language that some command does not support.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Construct {
    /// A word such as `timer`.
    Word(EnvironmentKeyword),
    /// `serial`, or `--delivery one`.
    Serial,
    /// A limit on `drift`.
    Drift,
}

impl Construct {
    /// Returns its name in a sentence.
    pub fn name(self) -> String {
        match self {
            Construct::Word(word) => format!("`{}`", word.name()),
            Construct::Serial => "`serial`".to_string(),
            Construct::Drift => "`drift`".to_string(),
        }
    }
}

/// What a command or an option does not support.
#[derive(Debug)]
pub struct Unsupported {
    /// The command or the option, as the subject of a sentence.
    pub subject: &'static str,
    /// Groups of constructs that it rejects, each with the code of the error and the reason.
    pub constructs: &'static [(&'static [Construct], Code, &'static str)],
    /// What to do instead.
    pub instead: &'static str,
}

impl Unsupported {
    /// Returns an error about the first unsupported construct that the program uses, if any.
    pub fn refusal(&self, program: &Program) -> Option<Diagnostic> {
        used_constructs(program)
            .into_iter()
            .find_map(|(construct, span)| self.error_for(construct, span))
    }

    /// Returns `None` if the construct is supported.
    fn error_for(&self, construct: Construct, span: Option<Span>) -> Option<Diagnostic> {
        let &(_, code, reason) =
            self.constructs.iter().find(|(group, ..)| group.contains(&construct))?;
        let message = format!("{} does not support {}", self.subject, construct.name());
        let error = match span {
            Some(span) => Diagnostic::at(code, span, message, "not supported here"),
            None => Diagnostic::new(code, message),
        };
        Some(error.help(reason).help(self.instead))
    }
}

/// Lists the constructs that a program uses, with their positions where those are known.
fn used_constructs(program: &Program) -> Vec<(Construct, Option<Span>)> {
    let mut constructs = Vec::new();
    for &(word, span) in &program.environment.words {
        constructs.push((Construct::Word(word), Some(span)));
    }
    if !program.delivery.serial.is_empty() {
        constructs.push((Construct::Serial, None));
    }
    if program.delivery.drift.is_some() {
        constructs.push((Construct::Drift, None));
    }
    constructs
}

/// `connection a, b;`
pub const CONNECTION: Construct = Construct::Word(EnvironmentKeyword::Connection);
/// `timer t() awaits m();`
pub const AWAITS: Construct = Construct::Word(EnvironmentKeyword::Awaits);
const TIMER: Construct = Construct::Word(EnvironmentKeyword::Timer);
const MAY: Construct = Construct::Word(EnvironmentKeyword::May);
const MUST: Construct = Construct::Word(EnvironmentKeyword::Must);
const HISTORY: Construct = Construct::Word(EnvironmentKeyword::History);
const REACHABLE: Construct = Construct::Word(EnvironmentKeyword::Reachable);
const RESTARTED: Construct = Construct::Word(EnvironmentKeyword::Restarted);
const CRASHED: Construct = Construct::Word(EnvironmentKeyword::Crashed);

/// All words that describe the environment of a protocol.
pub const WORDS: &[Construct] =
    &[CONNECTION, AWAITS, TIMER, MAY, MUST, HISTORY, REACHABLE, RESTARTED, CRASHED];

/// What `faults` rejects in synchronous rounds.
pub const ROUNDS: Unsupported = Unsupported {
    subject: "`faults` with `pre` and `post`",
    constructs: &[
        (
            &[Construct::Serial],
            codes::FAULT_PARAMETERS,
            "each round delivers all of the previous round's messages at once",
        ),
        (
            &[CONNECTION, AWAITS, TIMER, MAY, MUST, RESTARTED],
            codes::UNSUPPORTED_WORD,
            "synchronous runs differ only in message loss and crashes",
        ),
        (
            &[HISTORY, REACHABLE, CRASHED],
            codes::UNSUPPORTED_WORD,
            "a specification for rounds reads `r(X)@k` and `crash` instead, and has no `#`",
        ),
    ],
    instead: "write the specification as `finally` properties, for which `faults` needs no rounds",
};

/// What `coordinate` rejects.
pub const COORDINATE: Unsupported = Unsupported {
    subject: "`coordinate`",
    constructs: &[(
        &[CONNECTION, AWAITS],
        codes::UNSUPPORTED_WORD,
        "its plans choose the order of messages, which a connection has already decided",
    )],
    instead: "try `exclusive connection` or `durable` with `watershed faults`",
};

/// What `reclaim` rejects.
pub const RECLAIM: Unsupported = Unsupported {
    subject: "`reclaim`",
    constructs: &[(
        &[CONNECTION, AWAITS],
        codes::UNSUPPORTED_WORD,
        "its acknowledgments are made for a network that loses and repeats single messages",
    )],
    instead: "replace the declaration by `serial; fifo;`",
};

/// What `run --semantics stratified` rejects.
pub const STRATIFIED: Unsupported = Unsupported {
    subject: "`run --semantics stratified`",
    constructs: &[(
        &[CONNECTION, AWAITS, TIMER, MAY, MUST],
        codes::UNSUPPORTED_WORD,
        "the stratified model has no steps in which a timer could fire or an input could arrive",
    )],
    instead: "run the program without `--semantics`",
};
