//! Lemmas about whole runs, and how to read a cube as one.

use crate::cubes::Aspect::{Earlier, Ever, Flying, Kept, Latest, Once, Plain, Sent, Sometime};
use crate::cubes::{self, Cube, CubeTerms, only_compares};
use crate::translate::{
    ClausalProgram, ClauseAtom, ClauseBody, ClauseLiteral, NormalClause, PredicateId, TimeDomain,
};
use itertools::Itertools as _;
use smt::terms::SmtTerm;

/// The statement that a body has no match in any run.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Lemma {
    /// The atom whose position in the run orders the violations, for an induction.
    pub subject: Option<ClauseAtom>,
    /// Atoms at the node of the subject that hold in its step or before.
    pub earlier: Vec<ClauseAtom>,
    /// The other literals. Their atoms mean "at some time".
    pub body: ClauseBody,
    /// Whether negated local atoms mean "not up to the subject" instead of "at no time". The body
    /// then has more matches, so the lemma says more.
    pub looks_back: bool,
    /// Set by [`Lemma::from_spreading`]. Such a lemma is about fair runs only.
    pub spreading: Option<Spreading>,
}

/// The statement that, in a fair run, a fact at one replica holds at each other one at some time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Spreading {
    /// The local predicate whose facts spread.
    pub predicate: PredicateId,
    /// The role of the replicas, or `None` for all nodes.
    pub among: Option<PredicateId>,
}

impl Lemma {
    /// Returns the lemma that forbids a body. The subject is its first positive atom that can
    /// change.
    pub(crate) fn new(rules: &ClausalProgram, mut body: ClauseBody) -> Lemma {
        let subject_index = body.iter().position(|literal| {
            matches!(literal, ClauseLiteral::Positive(_))
                && rules.time_of(literal) != TimeDomain::Static
        });
        let subject = match subject_index {
            Some(index) => body.remove(index).atom().cloned(),
            None => None,
        };
        Lemma { subject, earlier: Vec::new(), body, looks_back: false, spreading: None }
    }

    /// Returns `never replica(N), replica(M), r(#N, X), notin r(#M, X)`. Queries rely on the
    /// negation being last.
    pub(crate) fn from_spreading(rules: &ClausalProgram, spreading: Spreading) -> Lemma {
        let here = rules.generic_atom(spreading.predicate, "X_");
        let mut elsewhere = here.clone();
        elsewhere.arguments[0] = SmtTerm::variable("Other_", rules.node_sort());

        let mut body = Vec::new();
        for predicate in spreading.among.into_iter().chain([rules.node]) {
            for node in [here.location(), elsewhere.location()] {
                body.push(ClauseLiteral::Positive(ClauseAtom {
                    predicate,
                    arguments: vec![node.clone()],
                }));
            }
        }
        body.extend([ClauseLiteral::Positive(here), ClauseLiteral::Negative(elsewhere)]);
        Lemma { spreading: Some(spreading), ..Lemma::new(rules, body) }
    }
}

/// Returns the lemma for a cube about whole runs, if it is one that induction on the time of its
/// first atom can prove. The cube may come from a certificate, so it is not trusted.
pub(crate) fn lemma(cube: &Cube, rules: &ClausalProgram) -> Option<Lemma> {
    let &((first_aspect, _), _) = cube.present.first()?;
    if first_aspect != Plain || !is_positive(cube) || cube.is_about_states() {
        return None;
    }
    for (_, predicate) in cubes::tables(cube) {
        if !rules.predicates.get(predicate.index())?.has_first_step() {
            return None;
        }
    }

    let terms = CubeTerms::new(cube, rules, "G")?;
    let mut body = Vec::new();
    let mut earlier = Vec::new();
    for &((aspect, predicate), ref row) in &cube.present {
        let arguments = terms.row((aspect, predicate), row)?;
        let atom = ClauseAtom { predicate, arguments };
        if aspect == Earlier {
            earlier.push(atom);
        } else {
            body.push(ClauseLiteral::Positive(atom));
        }
    }
    body.extend(terms.conditions(cube)?);
    Some(Lemma { earlier, ..Lemma::new(rules, body) })
}

/// Whether a cube negates nothing but comparisons.
fn is_positive(cube: &Cube) -> bool {
    cube.absent.is_empty() && cube.unless.iter().all(only_compares)
}

/// Returns the lemma about runs that an invariant implies, if there is one.
///
/// If facts hold at different times, then some state has all of them in `ever`, and in `sent` if
/// they can only have arrived. A fact that only `@next` rules derive was `kept` before its step,
/// but it need not stay, so it can be combined only with static facts.
pub(crate) fn implied_lemma(invariant: &Cube, rules: &ClausalProgram) -> Option<Lemma> {
    let is_static = |predicate: PredicateId| rules[predicate].is_static();
    let changing_count =
        cubes::tables(invariant).filter(|&(_, predicate)| !is_static(predicate)).count();
    let occurrences = invariant.variables().into_iter().counts();

    let mut cube = invariant.clone();
    for ((aspect, predicate), row) in &mut cube.present {
        let declaration = &rules[*predicate];
        let has_only = |is_allowed: fn(&NormalClause) -> bool| {
            declaration.is_derived() && rules.clauses_of(*predicate).all(is_allowed)
        };
        let is_implied = match aspect {
            Plain | Ever => true,
            Sent => has_only(|clause| clause.is_async()),
            Kept if declaration.is_kept => true,
            Kept => {
                changing_count == 1
                    && has_only(|clause| clause.is_inductive() || clause.step == Some(1))
            }
            Earlier | Latest | Flying | Sometime | Once => false,
        };
        let stamp = row.split_off(declaration.sorts.len());
        let ignores_stamp =
            stamp.iter().all(|part| part.variable().is_some_and(|name| occurrences[&name] == 1));
        if !is_implied || !ignores_stamp {
            return None;
        }
        *aspect = Plain;
    }
    lemma(&cube, rules)
}
