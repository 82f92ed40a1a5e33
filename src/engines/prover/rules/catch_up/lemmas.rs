//! States lemmas for each of the two runs. One about states holds at every moment, and the atoms of
//! one about runs may hold in any steps of the same run.

use super::law::{self, Law, moments, same_run, up_to};
use super::steps::{Stage, StepTheory};
use crate::axioms::integer_variable;
use crate::claims::{ClaimId, Ledger, Lemma, ProofClaim};
use crate::cubes::Aspect::{Earlier, Ever, Flying, Kept, Latest, Once, Plain, Sent, Sometime};
use crate::cubes::{self, Cube, CubeTerms, RelationAspect};
use crate::encoding::{anywhere, equal};
use crate::translate::{ArrivalKind, ClauseAtom, ClauseLiteral, PredicateId};
use dedalus::plant_bug;
use itertools::Itertools as _;
use smt::terms::{AxiomSource, SmtTerm};
use std::collections::BTreeMap;

/// The cost of applying a lemma that brings in further facts.
const IMPLICATION_COST: u8 = 4;
/// The cost of deriving all facts of a step, so that lemmas can apply to them.
const EXPLORATION_COST: u8 = 40;

impl StepTheory<'_> {
    /// Makes the solver look at the states before and after each step.
    pub(crate) fn laws_of_moments(&self) -> Vec<Law> {
        let [t, u] = moments();
        let after = t.clone().plus(1);
        let is_step = self.step(&t, &anywhere(self.rules));
        let general = [
            Law::given([is_step.clone()]).derives(self.moment(&t)),
            Law::given([self.moment(&t)]).derives(self.is_explored(&t)).costing(EXPLORATION_COST),
            Law::given([is_step])
                .case([self.moment(&after), same_run(&t, &after)])
                .costing(IMPLICATION_COST),
        ];

        let mut laws = law::numbered("moments", AxiomSource::Runs, general);
        for predicate in self.all_described() {
            if self.declaration(predicate).is_kept {
                continue;
            }
            let row = self.row(predicate);
            let is_next =
                [self.at(Stage::Next, predicate, &t, &row), self.moment(&u), equal(&u, &after)];
            let law = Law::given(is_next).derives(self.at(Stage::Stored, predicate, &u, &row));
            laws.extend(self.about("after", predicate.id(), vec![law]));
        }
        laws
    }

    /// Returns nothing unless the claim is a lemma that the theory can express.
    pub(super) fn lemma_laws(&mut self, ledger: &Ledger<'_>, claim: ClaimId) -> Vec<Law> {
        match &ledger[claim].claim {
            ProofClaim::Never(lemma) if lemma.spreading.is_none() => {
                Vec::from_iter(self.run_law(lemma))
            }
            ProofClaim::Invariant(cube) => Vec::from_iter(self.state_law(claim, cube)),
            _ => Vec::new(),
        }
    }

    fn run_law(&self, lemma: &Lemma) -> Option<Law> {
        let [t] = moments();
        let holds = |atom: &ClauseAtom, step: &SmtTerm| {
            Some(self.at(Stage::Holds, self.described(atom.predicate)?, step, &atom.arguments))
        };
        let mut steps = (0..).map(|index| integer_variable(&format!("Step{index}_")));

        let mut law = Law::given([holds(lemma.subject.as_ref()?, &t)?]);
        for (atom, step) in lemma.earlier.iter().zip(&mut steps) {
            law.premise.extend([holds(atom, &step)?, up_to(&step, &t)]);
        }
        for (literal, step) in lemma.body.iter().zip(steps) {
            let Some(has_fact) = literal.atom().and_then(|atom| holds(atom, &step)) else {
                law.premise.push(literal.clone());
                continue;
            };

            let in_same_run = same_run(&step, &t);
            plant_bug!(self.omitted, "lemma of one run", in_same_run = equal(&t, &t));
            if literal.positive_atom().is_some() {
                law.premise.extend([has_fact, in_same_run]);
            } else {
                law = law.case([has_fact, in_same_run]).costing(IMPLICATION_COST);
            }
        }
        Some(law)
    }

    fn state_law(&mut self, claim: ClaimId, cube: &Cube) -> Option<Law> {
        let copies = cubes::tables(cube).map(|table| Some((table, self.copy_of_table(table)?)));
        let copies: BTreeMap<_, _> = copies.collect::<Option<_>>()?;
        let terms = CubeTerms::new(cube, self.rules, "G")?;
        let body =
            terms.encode(&mut self.encoding, &helper_prefix(claim), &|table| Some(copies[&table]));

        let [t] = moments();
        let is_implication =
            body.iter().any(|literal| matches!(literal, ClauseLiteral::Negative(_)));
        let law = Law::given(body.into_iter().chain([self.moment(&t)]));
        Some(law.costing(if is_implication { IMPLICATION_COST } else { 0 }))
    }

    /// Says that no step has a fact which one of some invariants forbids by itself, given the
    /// static facts. This is only for [showing a failure](super::failure).
    pub(super) fn laws_of_guesses(&mut self, guesses: &[Cube]) -> Vec<Law> {
        let mut laws = Vec::new();
        for (index, cube) in guesses.iter().enumerate() {
            laws.extend(self.law_of_guess(&format!("guess!{index}"), cube));
        }
        law::numbered("guesses", AxiomSource::Runs, laws)
    }

    fn law_of_guess(&mut self, prefix: &str, cube: &Cube) -> Option<Law> {
        let is_changing = |&(_, predicate): &RelationAspect| !self.encoding.is_static(predicate);
        let changing = cubes::tables(cube).filter(is_changing).exactly_one().ok()?;
        if cube.present.iter().all(|&(table, _)| table != changing) {
            return None;
        }
        // The theory does not say which timers are set, but only such a one can arrive.
        let (aspect, predicate) = changing;
        let copy = match self.rules[predicate].arrival {
            Some(ArrivalKind::Timer) if aspect == Flying => self.copy(Stage::Arrived, predicate)?,
            _ => self.copy_of_table(changing)?,
        };

        let copy_of = |table: RelationAspect| Some(if table == changing { copy } else { table.1 });
        let terms = CubeTerms::new(cube, self.rules, "G")?;
        Some(Law::given(terms.encode(&mut self.encoding, prefix, &copy_of)))
    }

    /// Returns the copy that means the same as a table of the transition system, if there is one.
    fn copy_of_table(&self, (aspect, predicate): RelationAspect) -> Option<PredicateId> {
        let declaration = &self.rules[predicate];
        let is_merged = self.rules.is_stored(predicate) && !self.rules.has_state(predicate);
        let stage = match aspect {
            Plain if self.encoding.is_static(predicate) => return Some(predicate),
            _ if is_merged => return None,
            Kept if self.rules.has_state(predicate) => Stage::Stored,
            Kept => Stage::Idle,
            Ever if declaration.is_kept => Stage::Stored,
            Ever => Stage::Ever,
            Sent => return Some(self.stamped.get(&predicate)?.sent),
            Flying => return Some(self.stamped.get(&predicate)?.flying),
            Plain | Earlier | Latest | Sometime | Once => {
                return None;
            }
        };
        self.copy(stage, predicate)
    }
}

/// Returns the start of the names of the helpers for the negations in a lemma.
fn helper_prefix(claim: ClaimId) -> String {
    format!("lemma!{claim}")
}
