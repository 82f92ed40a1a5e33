//! `output joined = expected;` forbids, from some point on, a fact that only one of the two
//! relations has at a running node (semantics §3, *Stated outcomes*):
//!
//! ```text
//! output joined;
//! finally never outcome 1;
//! joined_now(X) :- joined(X);
//! outcome 1(#N, EXTRA, X) :- joined_now(#N, X), notin expected(#N, X);
//! outcome 1(#N, MISSING, X) :- expected(#N, X), running(#N), notin joined_now(#N, X);
//! ```
//!
//! No plain program means quite the same, because snapshots treat this property specially. They
//! show `joined_now` as the latest step had it, and they let `expected` read crashed nodes.

use super::Generator;
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{Declaration, ExpectedFacts, HelperKind, ItemKind, Name};
use crate::syntax::expand::converge::with_leading_commas;
use crate::syntax::expand::{generated_item, not_declared, numbered_variables, parse_generated};

/// Marks a difference as a fact that only the output has.
pub const EXTRA: i64 = 0;

/// Marks a difference as a fact that the output lacks.
pub const MISSING: i64 = 1;

/// The names in an `output r = e;`, and those of its generated relations.
pub(crate) struct ExpandedOutcome {
    pub output: Name,
    /// `None` for `{}`.
    pub expected: Option<Name>,
    /// The generated head, such as `outcome 1`.
    pub head: String,
    /// The copy of the output.
    pub current: String,
    /// The relation that holds at every running node.
    pub running: String,
}

impl Generator<'_> {
    /// Declares the outputs, and adds the rules for those with a stated outcome.
    pub(super) fn add_outputs(
        &mut self,
        outputs: &[(Name, ExpectedFacts)],
        is_unlocated: &dyn Fn(&str) -> bool,
        span: Span,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let names = outputs.iter().map(|(name, _)| name.clone()).collect();
        let declaration = ItemKind::Declaration(Declaration::Output(names));
        self.output.tree.items.push(generated_item(declaration, span));

        for (output, facts) in outputs {
            // The resolver reports an unknown output.
            let Some(arity) = self.relations.arity(&output.text) else { continue };
            if *facts == ExpectedFacts::Unstated {
                continue;
            }

            let expected = facts.relation();
            let mut earlier = self.output.outcomes.iter();
            if let Some(first) = earlier.find(|known| known.output.text == output.text) {
                let text = |name: &Name| name.text.clone();
                if first.expected.as_ref().map(text) != expected.map(text) {
                    diagnostics.push(second_outcome(output, first));
                }
                continue;
            }

            match expected.and_then(|name| self.mismatch(output, name, is_unlocated)) {
                Some(error) => diagnostics.push(error),
                None => self.add_outcome(output, expected, arity),
            }
        }
    }

    /// Returns an error unless `expected` has the same columns as `output`.
    fn mismatch(
        &self,
        output: &Name,
        expected: &Name,
        is_unlocated: &dyn Fn(&str) -> bool,
    ) -> Option<Diagnostic> {
        let Some(arity) = self.relations.arity(&expected.text) else {
            return Some(not_declared("output", expected));
        };
        let (message, help) = if Some(arity) != self.relations.arity(&output.text) {
            (
                format!("`{output}` and `{expected}` have different numbers of columns"),
                format!("define a view with the columns of `{output}`, and name that instead"),
            )
        } else if is_unlocated(&expected.text) {
            (
                format!("`{expected}` does not say at which node `{output}` has its facts"),
                format!("name that node in the heads of its rules: `{expected}(#N, …) :- …;`"),
            )
        } else {
            return None;
        };
        let label = format!("cannot be compared with `{output}`");
        Some(Diagnostic::at(codes::WRONG_OUTCOME, expected.span, message, label).help(help))
    }

    fn add_outcome(&mut self, output: &Name, expected: Option<&Name>, arity: usize) {
        let span = output.span;
        let items = &mut self.output.tree.items;
        let running = self.relations.running_relation(span, items);
        let current = self.relations.helper(HelperKind::Property, &output.text, "now");
        let row = numbered_variables("X", arity).join(", ");
        let exact = self.relations.exact_prefix(&output.text);
        items
            .extend(parse_generated(&format!("{current}({row}) :- {exact}{output}({row});"), span));

        let outcome = ExpandedOutcome {
            output: output.clone(),
            expected: expected.cloned(),
            head: format!("outcome {}", self.output.outcomes.len() + 1),
            current,
            running,
        };
        for item in parse_generated(&self.difference_rules(&outcome, arity), span) {
            let ItemKind::Rule(mut rule) = item.kind else { continue };
            rule.head.name.text.clone_from(&outcome.head);
            self.add_rule(rule.head, rule.body, span);
        }
        self.output.outcomes.push(outcome);
    }

    /// Returns the rules for the differences, with a placeholder for the name of their head.
    fn difference_rules(&self, outcome: &ExpandedOutcome, arity: usize) -> String {
        let ExpandedOutcome { current, running, .. } = outcome;
        let node = format!("{}N", self.relations.location_mark());
        let data_columns = arity.saturating_sub(usize::from(self.relations.first_column));
        let columns = numbered_variables("X", data_columns);
        let row = with_leading_commas(&columns);

        let extra = format!("head({node}, {EXTRA}{row}) :- {current}({node}{row})");
        let Some(expected) = &outcome.expected else { return format!("{extra};") };
        let exact = self.relations.exact_prefix(&expected.text);
        let missing = format!(
            "head({node}, {MISSING}{row}) :- {exact}{expected}({node}{row}), {running}({node}), \
                 notin {current}({node}{row});"
        );

        // A negated atom allows only `_` in a column that merges.
        if self.relations.merges(&expected.text)
            && let Some((value, key)) = columns.split_last()
        {
            let key = with_leading_commas(key);
            format!(
                "{extra}, notin {expected}({node}{key}, _); \
                 {extra}, exact {expected}({node}{key}, Y), {value} != Y; {missing}"
            )
        } else {
            format!("{extra}, notin {expected}({node}{row}); {missing}")
        }
    }
}

fn second_outcome(output: &Name, first: &ExpandedOutcome) -> Diagnostic {
    let message = format!("`{output}` has two stated outcomes");
    Diagnostic::at(codes::WRONG_OUTCOME, output.span, message, "the second")
        .with_label(first.output.span, "the first")
        .help("remove one of them")
}
