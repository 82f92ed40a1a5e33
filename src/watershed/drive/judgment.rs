//! Decides whether the replies in a run are enough to judge a property.
//!
//! A property speaks of the model's steps, but we see a real node only between its handlers. So we
//! also [play back](super::playback) what the model itself would report. Wherever these reports
//! give a wrong idea of the model, the property is *excused* for that run, and the answer says so.

use super::adapter::Adapter;
use super::execution::{Checks, Driver, Execution};
use super::failure::{Abort, FailureKind};
use super::playback::Playback;
use super::script::{Script, Scripter, without_timely};
use super::timing::is_view;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Property;

/// Why a property is excused in a run.
pub const MISJUDGED: &str = "it depends on a state within a handler, which no reply shows";

impl<A: Adapter> Driver<'_, A> {
    /// Resets the real system with a seed, and takes it through a script.
    ///
    /// If a property turns out to be misjudged, the run is repeated without it.
    pub fn execute(&mut self, script: &Script, seed: u64) -> Result<Execution, Abort> {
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
            let is_doubtful = self.mistimes_events(property, script, &execution)
                || self.reads_artifact(property, &execution)
                || self.may_lack_history(property)
                || self.is_misjudged(property, run)?;
            if !is_doubtful {
                return Ok(execution);
            }
            excused.push(property);
        }
    }

    /// Whether a property would see something that the real node has reported at the wrong moment:
    /// an event with an outdated state, or a fact of one step as if it lasted.
    fn mistimes_events(&self, property: Property, script: &Script, real: &Execution) -> bool {
        let program = self.program();
        let reported = self.scope.reported_sources(program, property.relation);
        let is_outdated =
            !reported.is_disjoint(&real.late_events) && !reported.is_subset(&self.scope.immediate);
        let transient = &reported & &script.transient(program);
        is_outdated
            || transient
                .into_iter()
                .any(|brief| is_view(program, brief) || self.scope.reads_history(program, property))
    }

    /// Whether a property has seen, along with an event, a view that the real node may never have
    /// had.
    fn reads_artifact(&self, property: Property, real: &Execution) -> bool {
        let program = self.program();
        let sources = self.scope.sources(program, property.relation);
        sources.iter().any(|&read| program.is_event(read)) && !sources.is_disjoint(&real.artifacts)
    }

    /// Whether a property could be violated just because its history has missed a state.
    fn may_lack_history(&self, property: Property) -> bool {
        let program = self.program();
        let sources = self.scope.nonmonotonic_sources(program, property);
        sources
            .into_iter()
            .any(|read| program.is_history(read) && self.scope.has_unseen_states(program, read))
    }

    /// Whether a property needs a view that is empty whenever a node replies.
    fn needs_transient_view(&self, property: Property, script: &Script) -> bool {
        let program = self.program();
        let views = &self.scope.sources(program, property.relation) - &self.scope.reported;
        self.scope.sees_every_step(program, property)
            && !views.is_disjoint(&script.transient(program))
    }

    /// Returns the properties for which it means nothing that the real system has passed a run. For
    /// those that are `claimed`, the caller checks that their violation would be visible.
    pub fn unjudged(
        &self,
        script: &Script,
        real: &Execution,
        claimed: &[Property],
    ) -> Result<Vec<Property>, Abort> {
        let hidden = self.hidden_violations(script)?;
        let mut properties =
            Vec::from_iter(self.scope.watched.iter().map(|watched| watched.property));
        properties.retain(|&property| {
            let is_hidden =
                hidden.contains(&property) || self.needs_transient_view(property, script);
            (is_hidden && !claimed.contains(&property))
                || self.mistimes_events(property, script, real)
        });
        Ok(properties)
    }

    /// Fails if a difference comes from a view that we derive wrongly even from the model's own
    /// reports.
    fn require_fair_comparison(&self, script: &Script, real: &Execution) -> Result<(), Abort> {
        let subject = match real.failure_kind() {
            Some(FailureKind::State(view) | FailureKind::FinalState(view))
                if !self.scope.reported.contains(&view) =>
            {
                format!("`{}`", self.program().source_name(view))
            }
            Some(FailureKind::Value | FailureKind::FinalValue) => "a view".to_string(),
            _ => return Ok(()),
        };
        let own = self.play_back(script, self.checks.clone(), &real.excused)?;
        if own.failure_kind() != real.failure_kind() || own.handlers != real.handlers {
            return Ok(());
        }
        let message = format!("cannot derive {subject}, because {MISJUDGED}");
        Err(Diagnostic::new(codes::NOTHING_COMPARED, message)
            .help("let the adapter report it")
            .into())
    }

    /// Whether the model's own reports violate a property in a run, although the model does not, or
    /// perhaps for another reason.
    fn is_misjudged(&self, property: Property, run: &Script) -> Result<bool, Abort> {
        let is_misjudged = self.shows_in_reports(property, run)?
            && (!run.violates(self.program(), &property, self.scripter.budget)
                || (self.scope.reads_earlier_state(self.program(), property)
                    && run.blurs_events(self.program(), property))
                || self.distorts_history(property, run)?);
        self.scripter.budget.check().map_err(Abort::Limit)?;
        Ok(is_misjudged)
    }

    /// Whether the model's own reports give a property other history than the model does, in a way
    /// that could violate it.
    fn distorts_history(&self, property: Property, run: &Script) -> Result<bool, Abort> {
        let alone = Checks { properties: vec![property], ..Checks::default() };
        let in_reports = self.play_back(run, alone, &[property])?.history;
        let in_model = run.history(self.program(), self.scripter.budget);
        let negated = self.scope.nonmonotonic_sources(self.program(), property);
        let lacks_fact =
            in_model.difference(&in_reports).any(|fact| negated.contains(&fact.relation));
        Ok(lacks_fact || !in_reports.is_subset(&in_model))
    }

    /// Returns the properties that the model violates in a run, although its own reports would not
    /// show it.
    fn hidden_violations(&self, script: &Script) -> Result<Vec<Property>, Abort> {
        let program = without_timely(self.program());
        let mut simulation = self.scripter.simulator.start(&program, self.scripter.budget);
        let mut hidden = Vec::new();
        for property in self.scope.watched.iter().map(|watched| watched.property) {
            let sees_only_rest = property.kind.is_eventual()
                && script.ends_at_rest()
                && program.history_rules().next().is_none();
            let may_hide = !sees_only_rest
                && (self.checks.are_selected || !program.is_implicit_key(&property));
            if may_hide
                && script.violates_in(&mut simulation, &property)
                && !self.shows_in_reports(property, script)?
            {
                hidden.push(property);
            }
        }
        Ok(hidden)
    }

    /// Returns whether the model's own reports violate a property in a run.
    pub fn shows_in_reports(&self, property: Property, run: &Script) -> Result<bool, Abort> {
        let alone = Checks { properties: vec![property], ..Checks::default() };
        Ok(self.play_back(run, alone, &[])?.failure_kind()
            == Some(FailureKind::Violation(property)))
    }

    /// Returns what we would see of a system that behaves exactly like the model.
    pub fn play_back(
        &self,
        script: &Script,
        checks: Checks,
        excused: &[Property],
    ) -> Result<Execution, Abort> {
        let scripter = Scripter::new(self.scripter.model, self.scripter.budget);
        let mut playback = Playback::new(&scripter, script, &self.scope.reported);
        let mut driver = Driver::new(scripter, &mut playback, checks);
        driver.is_playback = true;
        driver.observe(script, 0, excused)
    }
}
