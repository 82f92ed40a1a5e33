//! The *laws* that catch-up gives to the solver, and their vocabulary for time.
//!
//! A *moment* is an integer, and belongs to one of two runs. Step i of the first run is the moment
//! 4i, and that of the second is 4i + 2. The odd moment after a step belongs to the same run. So
//! the solver orders the steps of a run without any axiom about clocks. At a negative moment, no
//! step has been taken yet.

use crate::axioms::{integer_variable, now};
use crate::encoding::{equal, parameters};
use crate::translate::{ClausalProgram, ClauseBody, ClauseLiteral, nullary};
use smt::terms::{AxiomSource, SmtTerm, Sort};

/// The name of the function that tells the run of a moment.
pub(crate) const IN_FIRST_RUN: &str = "in-first-run";

/// Marks the comment of an axiom as a reason for the user.
pub(crate) const REASON_PREFIX: &str = "since ";

/// Makes the solver try an instance of a law, like a [trigger](smt::terms::Trigger).
#[derive(Clone)]
pub(super) enum Cue {
    True(ClauseLiteral),
    False(ClauseLiteral),
    /// The atom is true, and the violation depends on it.
    Needed(ClauseLiteral),
    /// The solver gets any formula with the atom, whose arguments must be all variables of the law.
    Mentioned(ClauseLiteral),
    Term(SmtTerm),
}

/// The statement that each match of a premise extends to a match of one of several cases.
#[derive(Clone)]
pub(crate) struct Law {
    pub name: String,
    pub(super) source: AxiomSource,
    /// Empty, or [`REASON_PREFIX`] and what to tell the user if a proof needs the law.
    pub(super) comment: String,
    /// Variables that range over all values although the premise lacks them.
    pub(super) variables: Vec<SmtTerm>,
    pub premise: ClauseBody,
    pub cases: Vec<ClauseBody>,
    /// Alternative lists of cues. Without any, the atoms of the premise are the cues. Like the
    /// remaining fields, they do not affect what the law means.
    pub(super) cues: Vec<Vec<Cue>>,
    pub(super) cost: u8,
    /// See [`smt::terms::Axiom::is_lazy`].
    pub(super) is_lazy: bool,
    /// Whether the solver goes on to ask for the causes of the atoms in the cases.
    pub(super) asks_for_causes: bool,
}

impl Law {
    /// Starts a law without cases, which so far says that the premise has no match.
    pub(super) fn given(premise: impl IntoIterator<Item = ClauseLiteral>) -> Law {
        Law {
            name: String::new(),
            comment: String::new(),
            source: AxiomSource::Runs,
            premise: premise.into_iter().collect(),
            variables: Vec::new(),
            cases: Vec::new(),
            cues: Vec::new(),
            cost: 0,
            is_lazy: false,
            asks_for_causes: true,
        }
    }

    /// Returns the law that a body has a match.
    pub(super) fn fact(body: impl IntoIterator<Item = ClauseLiteral>) -> Law {
        Law::given([]).case(body)
    }

    pub(super) fn case(mut self, body: impl IntoIterator<Item = ClauseLiteral>) -> Law {
        self.cases.push(body.into_iter().collect());
        self
    }

    /// Makes an atom the only case, which the solver learns only if it matters.
    pub(super) fn derives(self, atom: ClauseLiteral) -> Law {
        Law { is_lazy: true, ..self.case([atom]).without_causes() }
    }

    pub(super) fn on(mut self, cues: impl IntoIterator<Item = Cue>) -> Law {
        self.cues.push(cues.into_iter().collect());
        self
    }

    /// Makes the first atom of the premise the only cue, if the violation depends on it.
    pub(super) fn on_demand(self) -> Law {
        let subject = self.premise[0].clone();
        self.on([Cue::Needed(subject)])
    }

    /// Restricts the law to the step S, in place of the first of [`moments`].
    pub(super) fn now(mut self) -> Law {
        let [t] = moments();
        for literal in self.cases.iter_mut().flatten().chain(&mut self.premise) {
            *literal = moved(literal, &t, &current());
        }
        self
    }

    pub(super) fn without_causes(self) -> Law {
        Law { asks_for_causes: false, ..self }
    }

    pub(super) fn explained(self, reason: &str) -> Law {
        Law { comment: format!("{REASON_PREFIX}{reason}"), ..self }
    }

    pub(super) fn for_all(self, variables: &[SmtTerm]) -> Law {
        Law { variables: variables.to_vec(), ..self }
    }

    pub(super) fn costing(self, cost: u8) -> Law {
        Law { cost, ..self }
    }
}

/// Names laws `{prefix}.0`, `{prefix}.1` and so on, and gives them a source.
pub(super) fn numbered(
    prefix: &str,
    source: AxiomSource,
    laws: impl IntoIterator<Item = Law>,
) -> Vec<Law> {
    let rename = |(index, law)| Law { name: format!("{prefix}.{index}"), source, ..law };
    laws.into_iter().enumerate().map(rename).collect()
}

/// Returns variables for moments. The first is the parameter of the encoding.
pub(crate) fn moments<const N: usize>() -> [SmtTerm; N] {
    std::array::from_fn(|index| match index {
        0 => parameters(&[Sort::Int]).remove(0),
        _ => integer_variable(&format!("Moment{index}_")),
    })
}

/// Returns the step S, in which a claim first fails.
pub(crate) fn current() -> SmtTerm {
    now()
}

/// Returns the node that takes the step S.
pub(super) fn actor(rules: &ClausalProgram) -> SmtTerm {
    nullary("actor", rules.node_sort())
}

pub(super) fn run_of(moment: &SmtTerm) -> SmtTerm {
    SmtTerm::apply(IN_FIRST_RUN, vec![moment.clone()], Sort::Bool)
}

pub(super) fn in_first_run(moment: &SmtTerm) -> ClauseLiteral {
    ClauseLiteral::Test(run_of(moment))
}

pub(super) fn same_run(left: &SmtTerm, right: &SmtTerm) -> ClauseLiteral {
    equal(&run_of(left), &run_of(right))
}

/// Returns the literal that two moments belong to one run, and come in this order.
pub(super) fn before(earlier: &SmtTerm, later: &SmtTerm) -> ClauseLiteral {
    let are_ordered = earlier.clone().less(later.clone());
    ClauseLiteral::Test(SmtTerm::all([run_of(earlier).equals(run_of(later)), are_ordered]))
}

/// Like [`before`], but they may be equal.
pub(super) fn up_to(earlier: &SmtTerm, later: &SmtTerm) -> ClauseLiteral {
    let are_ordered = earlier.clone().at_most(later.clone());
    ClauseLiteral::Test(SmtTerm::all([run_of(earlier).equals(run_of(later)), are_ordered]))
}

/// Returns the literal that a moment belongs to the second run, and lies beyond the horizon.
pub(super) fn is_late(moment: &SmtTerm) -> ClauseLiteral {
    let horizon = nullary("horizon", Sort::Int);
    ClauseLiteral::Test(SmtTerm::all([run_of(moment).negated(), horizon.at_most(moment.clone())]))
}

/// Returns the constant that stands for a variable in the violation of a claim.
pub(super) fn constant_for(variable: &SmtTerm) -> SmtTerm {
    nullary(format!("some!{variable}"), variable.sort())
}

/// Replaces a moment in a literal by another.
pub(super) fn moved(literal: &ClauseLiteral, from: &SmtTerm, to: &SmtTerm) -> ClauseLiteral {
    let mut literal = literal.clone();
    for term in literal.terms_mut() {
        *term = term.replacing(&[(from.clone(), to.clone())]);
    }
    literal
}
