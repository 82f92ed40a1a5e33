//! Checks a verdict against the one that we would give to the model itself.
//!
//! A property speaks of the model's steps, but we see a real node only between its handlers. So we
//! also [play back](super::playback) what the model would reply. If these replies give a wrong idea
//! of the model in some run, the property is *excused* for that run, and the answer says so.

use super::adapter::Adapter;
use super::execution::{Checks, Driver, Execution};
use super::failure::{Abort, FailureKind};
use super::knowledge::Obstacle;
use super::playback::Playback;
use super::script::{Script, Scripter, without_timely};
use super::timing::is_view;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Property, RelationId};
use std::collections::BTreeSet;

impl<A: Adapter> Driver<'_, A> {
    /// Resets the real system with a seed, and takes it through a script.
    ///
    /// If a violated property has to be excused, the run is repeated without it.
    pub(super) fn execute(&mut self, script: &Script, seed: u64) -> Result<Execution, Abort> {
        let mut excused = Vec::new();
        loop {
            let execution = self.observe(script, seed, &excused)?;
            let Some(FailureKind::Violation(property)) = execution.failure_kind() else {
                self.require_fair_comparison(script, &execution)?;
                return Ok(execution);
            };
            let run = if property.kind.is_eventual() {
                script
            } else {
                &self.scripter.prefix(script, execution.handlers)?
            };
            // An adapter may report a transient relation as if it were an event.
            let mut transient = self.transient_sources(property, script);
            transient.retain(|relation| self.scope.reports.relations.contains(relation));
            if transient.is_empty() && !self.would_blame_model(property, run)? {
                return Ok(execution);
            }
            excused.push(property);
        }
    }

    /// Returns the views and the sources of history that a property reads, although this run has
    /// them only within handlers.
    fn transient_sources(&self, property: Property, run: &Script) -> BTreeSet<RelationId> {
        let program = self.program();
        let knowledge = self.scope.knowledge(program);
        let reads_history = knowledge.reads_history(property.relation);
        let mut sources = &knowledge.sources(property.relation) & &run.transient(program);
        sources.retain(|&read| reads_history || is_view(program, read));
        sources
    }

    /// Whether the model's own replies violate a property in a run, although the model does not.
    fn would_blame_model(&self, property: Property, run: &Script) -> Result<bool, Abort> {
        let is_blamed = self.shows_in_replies(property, run)?
            && !run.violates(self.program(), &property, self.scripter.budget);
        self.scripter.budget.check().map_err(Abort::Limit)?;
        Ok(is_blamed)
    }

    /// Fails if a difference comes from a view that we derive wrongly even from the model's own
    /// replies.
    fn require_fair_comparison(&self, script: &Script, real: &Execution) -> Result<(), Abort> {
        let subject = match real.failure_kind() {
            Some(FailureKind::State(view) | FailureKind::FinalState(view))
                if !self.scope.reports.relations.contains(&view) =>
            {
                format!("`{}`", self.program().source_name(view))
            }
            Some(FailureKind::Value | FailureKind::FinalValue) => "a view".to_string(),
            _ => return Ok(()),
        };
        let mut checks = self.checks.clone();
        checks.properties.retain(|property| !real.excused.contains(property));
        let own = self.play_back(script, checks)?;
        if own.failure_kind() != real.failure_kind() || own.handlers != real.handlers {
            return Ok(());
        }
        let message = format!("cannot derive {subject}, because {}", Obstacle::StateInHandler);
        Err(Diagnostic::new(codes::NOTHING_COMPARED, message)
            .help("let the adapter report it")
            .into())
    }

    /// Returns whether it means nothing that the real system has passed a run. That is so if the
    /// property needs a transient relation, or if the model's own replies would hide its violation.
    pub(crate) fn hides_violation(&self, property: Property, run: &Script) -> Result<bool, Abort> {
        let program = self.program();
        let sees_only_rest = property.kind.is_eventual()
            && run.ends_at_rest()
            && program.history_rules().next().is_none();
        if sees_only_rest || (program.is_implicit_key(&property) && !self.checks.are_selected) {
            return Ok(false);
        }

        let sees_every_step = self.scope.knowledge(program).sees_every_step(property);
        if sees_every_step && !self.transient_sources(property, run).is_empty() {
            return Ok(true);
        }

        let program = without_timely(program);
        let mut simulation = self.scripter.simulator.start(&program, self.scripter.budget);
        Ok(run.violates_in(&mut simulation, &property) && !self.shows_in_replies(property, run)?)
    }

    /// Returns whether the model's own replies violate a property in a run.
    pub(crate) fn shows_in_replies(&self, property: Property, run: &Script) -> Result<bool, Abort> {
        let alone = Checks { properties: vec![property], ..Checks::default() };
        Ok(self.play_back(run, alone)?.failure_kind() == Some(FailureKind::Violation(property)))
    }

    /// Returns what we would see of a system that behaves exactly like the model.
    pub(crate) fn play_back(&self, script: &Script, checks: Checks) -> Result<Execution, Abort> {
        let reports = &self.scope.reports;
        let scripter = Scripter::new(self.scripter.model, self.scripter.budget);
        let mut playback = Playback::new(&scripter, script, &reports.relations);
        let mut driver = Driver::new(scripter, &mut playback, checks, reports.clone());
        driver.is_playback = true;
        driver.observe(script, 0, &[])
    }
}
