//! Lets a rule with `T in Low..High` fire for values that no query has put into the range yet.
//!
//! The forward axiom of such a rule waits for the atom `T in Low..High`, which nothing derives. So
//! we add variants of its clause: one that compares `T` with the ends, and one for each end.
//!
//! Each is sound because it follows from the clause and `ranges-have-no-gaps`: its body has the
//! condition `Low <= T <= High` in place of the atom. For an end, this says that the range is not
//! empty.

use super::SymbolicRun;
use crate::translate::{ClauseLiteral, NormalClause};
use dedalus::function::Function;
use dedalus::plant_bug;
use smt::terms::{SmtTerm, TermHead};

/// The literal `element in low..high`.
struct RangeLiteral<'c> {
    element: &'c SmtTerm,
    low: &'c SmtTerm,
    high: &'c SmtTerm,
}

impl SymbolicRun<'_> {
    /// Returns the variants of a clause that reads ranges, each with a name.
    pub(super) fn range_variants(
        &self,
        clause: &NormalClause,
    ) -> Vec<(&'static str, NormalClause)> {
        let mut compared = clause.clone();
        let (mut lows, mut highs) = (Vec::new(), Vec::new());
        for (literal, replaced) in clause.body.iter().zip(&mut compared.body) {
            let Some(RangeLiteral { element, low, high }) = self.as_range(literal) else {
                continue;
            };
            let ends =
                [low.clone().at_most(element.clone()), element.clone().at_most(high.clone())];
            plant_bug!(self.setting.omitted, "not empty", ends = [true; 2].map(SmtTerm::truth));
            *replaced = ClauseLiteral::Test(SmtTerm::all(ends));
            lows.push((element.clone(), low.clone()));
            highs.push((element.clone(), high.clone()));
        }
        if lows.is_empty() {
            return Vec::new();
        }
        vec![
            ("low", instance_of(&compared, &lows)),
            ("high", instance_of(&compared, &highs)),
            ("between", compared),
        ]
    }

    fn as_range<'c>(&self, literal: &'c ClauseLiteral) -> Option<RangeLiteral<'c>> {
        let ClauseLiteral::Match { pattern, .. } = literal else { return None };
        let (TermHead::Function(relation), [element, set]) = (pattern.head(), pattern.parts())
        else {
            return None;
        };
        let (TermHead::Function(function), [low, high]) = (set.head(), set.parts()) else {
            return None;
        };
        let (known, _) = super::set_terms::find(self.rules, function)?;
        let is_range = relation.name.starts_with("in/") && *known == Function::Range;
        (is_range && element.is_variable()).then_some(RangeLiteral { element, low, high })
    }
}

/// Substitutes terms for some variables throughout a clause.
fn instance_of(clause: &NormalClause, substitution: &[(SmtTerm, SmtTerm)]) -> NormalClause {
    let mut instance = clause.clone();
    let NormalClause { head, location, body, .. } = &mut instance;
    let in_body = body.iter_mut().flat_map(ClauseLiteral::terms_mut);
    for term in in_body.chain(&mut head.arguments).chain(location) {
        *term = term.replacing(substitution);
    }
    instance
}
