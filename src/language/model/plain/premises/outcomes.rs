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

use super::{Encoder, Reading};
use crate::resolve::not_declared;
use crate::tree::ItemKind;
use crate::tree::build::{Builder, numbered, variable, ways_to_lack};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::outcome::{EXTRA, MISSING};
use dedalus::program::{CheckPart, HelperKind, RelationId, StatedOutcome};
use dedalus::source::Span;
use syntax::ast::{Declaration, ExpectedFacts, Name};

impl Encoder<'_> {
    /// Declares the outputs of the item at `source`, and adds the rules for their stated outcomes.
    pub(super) fn add_outputs(
        &mut self,
        outputs: &[(Name, ExpectedFacts)],
        source: Span,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let names = outputs.iter().map(|(name, _)| name.clone()).collect();
        self.tree.append(source, [ItemKind::Declaration(Declaration::Output(names))]);

        for (name, facts) in outputs {
            // An unknown output is reported later.
            let Some(output) = self.tree.relations.named(&name.text) else { continue };
            if *facts == ExpectedFacts::Unstated {
                continue;
            }

            let expected_name = facts.relation();
            let mut earlier = self.rules.outcomes.iter();
            if let Some((_, first, first_expected)) = earlier.find(|it| it.0.output == output) {
                let text = |name: &Name| name.text.clone();
                if first_expected.as_ref().map(text) != expected_name.map(text) {
                    diagnostics.push(second_outcome(name, first));
                }
                continue;
            }

            match expected_name.map(|it| self.expected_relation(output, it)).transpose() {
                Ok(expected) => {
                    let outcome = self.add_outcome(output, expected, Builder(name.span), source);
                    self.rules.outcomes.push((outcome, name.clone(), expected_name.cloned()));
                }
                Err(error) => diagnostics.push(*error),
            }
        }
    }

    /// Finds the relation after `=`, which must have the same columns as the output.
    fn expected_relation(
        &self,
        output: RelationId,
        name: &Name,
    ) -> Result<RelationId, Box<Diagnostic>> {
        let relations = &self.tree.relations;
        let expected = relations.named(&name.text).ok_or_else(|| not_declared("output", name))?;
        let has_same_arity = relations[expected].arity == relations[output].arity;

        let output = &relations[output].name;
        let (message, help) = if !has_same_arity {
            (
                format!("`{output}` and `{name}` have different numbers of columns"),
                format!("define a view with the columns of `{output}`, and name that instead"),
            )
        } else if (self.readings)(expected) == Reading::Unlocated {
            (
                format!("`{name}` does not say at which node `{output}` has its facts"),
                format!("name that node in the heads of its rules: `{name}(#N, …) :- …;`"),
            )
        } else {
            return Ok(expected);
        };
        let label = format!("cannot be compared with `{output}`");
        Err(Diagnostic::at(codes::WRONG_OUTCOME, name.span, message, label).help(help).into())
    }

    fn add_outcome(
        &mut self,
        output: RelationId,
        expected: Option<RelationId>,
        build: Builder,
        source: Span,
    ) -> StatedOutcome {
        let row = numbered("X", self.tree.relations[output].arity);
        let name = format!("outcome {}", self.rules.outcomes.len() + 1);
        let differences = self.add_head(name, 1 + row.len(), build.0);

        let relations = &mut self.tree.relations;
        let mut items = Vec::new();
        let running = *self.running.get_or_insert_with(|| {
            let (running, rule) = build.running(relations);
            items.push(rule);
            running
        });
        let current =
            relations.add_helper(HelperKind::Check(CheckPart::Memory), output, "now", row.len());
        let holds = build.atom(output, &row).settled(relations).holds();
        items.push(build.derive(build.atom(current, &row), [holds]));

        let node = variable("N");
        let head =
            |mark: i64| build.atom(differences, &[&[mark.into()], &row[..]].concat()).at(&node);
        let has = build.atom(current, &row).at(&node);
        if let Some(expected) = expected {
            let should_have = build.atom(expected, &row).at(&node);
            for absence in ways_to_lack(should_have.clone(), relations) {
                items
                    .push(build.derive(head(EXTRA), [vec![has.clone().holds()], absence].concat()));
            }
            let is_running = build.atom(running, &[]).at(&node).holds();
            let lacks = [should_have.settled(relations).holds(), is_running, has.absent()];
            items.push(build.derive(head(MISSING), lacks));
        } else {
            items.push(build.derive(head(EXTRA), [has.holds()]));
        }

        self.tree.append(source, items);
        StatedOutcome { output, expected, differences, current, running }
    }
}

fn second_outcome(output: &Name, first: &Name) -> Diagnostic {
    let message = format!("`{output}` has two stated outcomes");
    Diagnostic::at(codes::WRONG_OUTCOME, output.span, message, "the second")
        .with_label(first.span, "the first")
        .help("remove one of them")
}
