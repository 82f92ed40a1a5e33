//! Checks whether a plan also works on all small instances of the program.

use crate::coordinate::aim::{Aim, NoModel, stratified};
use crate::coordinate::rewrite::{Channels, Plan};
use crate::coordinate::trial::{Failure, Subject, attempt};
use search::explore::Progress;
use semantics::budget::Budget;
use std::ops::ControlFlow;
use verify::instance;
use verify::instances;
use verify::instances::{Bounds, NotSearched, Searched};
use verify::read::bare::Bare;

/// The small instances on which a plan must also work.
#[derive(Debug, Clone, Copy)]
pub struct Small<'a> {
    /// The program without its network and its facts.
    pub bare: &'a Bare,
    /// The maximum size of the instances.
    pub bounds: Bounds,
}

/// Applies the plan to each small instance, and checks the result. If the stratified model is intended, each instance
/// must lead to its own stratified model. Otherwise, each instance must have a single outcome.
///
/// # Errors
/// Returns the reason if the plan fails on an instance, or is not known to work on all of them.
pub(super) fn on_all(
    subject: Subject<'_>,
    small: Small<'_>,
    plan: &Plan,
    aim: &Aim,
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Searched, Failure> {
    let mut searched = Searched { bounds: small.bounds, instances: 0, erring: 0, excluded: 0 };
    let mut failure = None;
    let cut = instances::each(subject.program, small.bare, small.bounds, budget, &mut |text| {
        let (read, trees) = small.bare.trees_with(text);
        let (program, analysis) = verify::family::readable(&read, text);
        if semantics::assumptions::is_excluded(program) {
            searched.excluded += 1;
            return ControlFlow::Continue(());
        }
        searched.instances += 1;
        let channels = Channels::of(program, &analysis.dependencies);
        assert!(
            channels.points.len() == subject.channels.points.len(),
            "internal error: an instance changes what there is to coordinate: {text}"
        );
        let aim = match aim {
            Aim::OneOf(..) => Aim::OneOf(Vec::new(), false),
            Aim::Stratified(_) => match stratified(program, &trees, budget) {
                Ok(model) => Aim::Stratified(model),
                // A rule fails on this instance.
                Err(NoModel::Undefined) => {
                    searched.erring += 1;
                    return ControlFlow::Continue(());
                }
                Err(NoModel::Limit(bound)) => {
                    failure = Some(Failure::Elsewhere(Box::new(Failure::Open(bound)), text.to_string()));
                    return ControlFlow::Break(());
                }
            },
        };
        let here = Subject { program, trees: &trees, channels: &channels, wanted: &[] };
        match attempt(here, plan, &aim, budget, options, watch).failure {
            None => ControlFlow::Continue(()),
            Some(Failure::Fault) => {
                searched.erring += 1;
                ControlFlow::Continue(())
            }
            Some(found) => {
                failure = Some(Failure::Elsewhere(Box::new(found), text.to_string()));
                ControlFlow::Break(())
            }
        }
    });
    match (failure, cut) {
        (Some(failure), _) => Err(failure),
        (None, Ok(Some(bound))) => Err(Failure::Open(bound)),
        (None, Ok(None)) => Ok(searched),
        (None, Err(why)) => Err(Failure::NotSearched(why)),
    }
}

/// Checks whether the small instances of a program can be searched.
///
/// # Errors
/// Returns the reason if they cannot.
pub fn searchable(program: &dedalus::program::Program, small: Small<'_>, budget: &Budget) -> Result<(), NotSearched> {
    instances::each(program, small.bare, small.bounds, budget, &mut |_| ControlFlow::Break(())).map(|_| ())
}
