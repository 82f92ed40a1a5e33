//! Refuses a run that depends on two things happening in one step.
//!
//! A fact with `@step` comes in that step, even if the node has other such facts or unfinished
//! work. Real code gets one request after the other, and finishes each. So we let the model do the
//! same, and compare the effects.

use super::failure::Abort;
use super::script::{Outgoing, Scripter, Trigger, outgoing, timers_after};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Fact, Program};
use itertools::Itertools as _;
use semantics::facts::FactSet;
use semantics::simulate::StepRecord;

impl Scripter<'_> {
    /// Fails unless the step that follows `before` has the same effects if its node
    /// first finishes its work, and then handles each trigger by itself.
    pub(crate) fn require_separable(
        &self,
        before: StepRecord,
        triggers: &[Trigger],
    ) -> Result<(), Abort> {
        let program = &self.model.program;
        let inputs = Vec::from_iter(triggers.iter().filter_map(arriving_fact).cloned());
        if inputs.is_empty() {
            return Ok(());
        }

        let (node, step) = (before.node, before.step + 1);
        let unfinished = self.further_work(&before);
        let together = self.after_handlers(vec![before.clone()], [&inputs[..]]);
        let apart = self.after_handlers([vec![before], unfinished].concat(), inputs.chunks(1));
        self.budget.check().map_err(Abort::Limit)?;
        if let (Some(together), Some(apart)) = (together, apart)
            && have_same_effects(program, &together, &apart)
        {
            return Ok(());
        }

        let first = format!("`{}@{step}`", program.show_fact(node, &inputs[0]));
        let message = match inputs.get(1) {
            Some(second) => {
                let second = program.show_fact(node, second);
                format!("this run needs a batch: {first} and `{second}` come in one step")
            }
            None => format!("this run needs {first} to come in the middle of a handler"),
        };
        let help = "real code handles one input after the other, so write them with `may`";
        Err(Diagnostic::new(codes::UNDRIVABLE, message).help(help).into())
    }

    /// Appends a handler for each batch of events. Returns `None` if a rule fails.
    fn after_handlers<'f>(
        &self,
        mut steps: Vec<StepRecord>,
        batches: impl IntoIterator<Item = &'f [Fact]>,
    ) -> Option<Vec<StepRecord>> {
        for events in batches {
            steps.push(self.step_after(steps.last()?, events)?);
            steps.extend(self.further_work(steps.last()?));
        }
        Some(steps)
    }
}

fn arriving_fact(trigger: &Trigger) -> Option<&Fact> {
    match trigger {
        Trigger::Start | Trigger::Restart => None,
        Trigger::Offer(fact) | Trigger::Event(fact) | Trigger::Timer(fact) => Some(fact),
        Trigger::Message(delivered) => Some(&delivered.fact),
    }
}

fn have_same_effects(program: &Program, together: &[StepRecord], apart: &[StepRecord]) -> bool {
    let is_written_event = |&&Fact { relation, .. }: &&Fact| {
        program.is_event(relation) && !program.is_helper(relation) && !program.is_hidden(relation)
    };
    let events = |steps: &[StepRecord]| {
        let facts = steps.iter().flat_map(|step| &step.derived);
        FactSet::from_iter(program.join_cells(facts.filter(is_written_event)))
    };
    let state = |steps: &[StepRecord]| {
        steps.last().map(|step| (step.carried.clone(), timers_after(program, step)))
    };
    events(together) == events(apart)
        && state(together) == state(apart)
        && send_alike(program, together, apart)
}

/// Whether both send the same messages, and `apart` keeps each order that `together` prescribes.
fn send_alike(program: &Program, together: &[StepRecord], apart: &[StepRecord]) -> bool {
    let [together, apart] = [together, apart].map(|steps| {
        let mut messages = outgoing(program, steps, &[]);
        messages.sort_by(|a, b| a.message.cmp(&b.message));
        messages
    });
    let is_same = |(a, b): (&Outgoing, &Outgoing)| a.message == b.message;
    let loses_order = |(i, j): (usize, usize)| {
        together[i].must_precede(&together[j], program)
            && !apart[i].must_precede(&apart[j], program)
    };
    together.len() == apart.len()
        && together.iter().zip(&apart).all(is_same)
        && !(0..together.len()).cartesian_product(0..apart.len()).any(loses_order)
}
