//! Decides the outcome by a theorem about the form of the rules ([`analysis::theorem`]).

use crate::datalog_model;
use crate::knowledge::{ErrorFree, Evidence, Reason, Status};
use crate::plan::{Clock, Job, Kind, Method, Report, Request, Resources};
use crate::problem::Inputs;
use analysis::Theorem;
use analysis::faultless::is_faultless;
use dedalus::program::Program;
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use witness::run::{End, Policy, run};

pub const THEOREM: Kind = Kind {
    name: "theorem",
    method: Method::Theorem,
    supports: analysis::theorem::supports,
    create: |_| Box::new(ByForm { is_tried: false }),
};

struct ByForm {
    is_tried: bool,
}

impl Job<'_> for ByForm {
    fn is_ready(&mut self, request: &Request<'_, '_>) -> bool {
        let problem = request.problem;
        let open = request.open_goals();
        // Properties need a search anyway. A small one also finds the outcome, so the theorem waits
        // until it is needed.
        let waits = request.clock == Clock::default()
            && !problem.goals.properties.is_empty()
            && problem.inputs == Inputs::Given;
        // If a rule may fail, the theorem applies only after a search has shown that none does.
        problem.analysis.theorem.is_some()
            && (open.outcome && !waits && !self.is_tried || request.generalizes())
    }

    fn advance(&mut self, request: &Request<'_, '_>, _: &mut Resources<'_>) -> Report {
        self.is_tried = true;
        let found =
            request.problem.analysis.theorem.and_then(|theorem| consequences(theorem, request));
        Report::new(found.unwrap_or_default(), 0)
    }
}

/// Returns what follows from a theorem that makes all instances confluent. Returns `None` if a rule
/// may fail. Then a search finds the run in which it does.
pub(super) fn consequences(theorem: Theorem, request: &Request<'_, '_>) -> Option<Evidence> {
    let program = &*request.problem.program;
    let budget = request.budget;
    let holds =
        Evidence { outcome: Status::Holds(Reason::Theorem(theorem)), ..Evidence::default() };
    match request.problem.inputs {
        Inputs::Any => return Some(holds),
        Inputs::Unknown => return is_faultless(program).then_some(holds),
        Inputs::Given if request.known.outcome.holds() => return Some(holds),
        Inputs::Given => {}
    }
    // The verdict does not depend on the model. The answer contains the model if it can be computed
    // within the budget.
    let model = match datalog_model::ultimate_model(program, budget) {
        Some(Err(EvalError::RuntimeError { .. })) => return None,
        // A rule may fail beyond the limit.
        Some(Err(_)) if !is_faultless(program) => return None,
        Some(model) => model.ok(),
        // Outside Dedalus⁺, a rule may fail under some schedules only. The theorem does not cover
        // that.
        None if !is_faultless(program) => return None,
        None => match one_run(program, budget) {
            // A value exceeds a limit or a rule fails, and the search reports that.
            Some(End::Stopped(Bound::Integer | Bound::Value) | End::RuntimeError(..)) => {
                return None;
            }
            Some(End::Closed(lasso)) => Some(lasso.ultimate_model(program)),
            _ => None,
        },
    };
    // The Datalog model leaves out the hidden rules, which nodes evaluate for observers.
    let may_fail =
        program.rules.iter().any(|rule| rule.can_err && program.is_hidden(rule.head.relation));
    let holds =
        Evidence { error_free: if may_fail { ErrorFree::None } else { ErrorFree::Nodes }, ..holds };
    let Some(model) = model else { return Some(holds) };
    let certain = Some(model.iter().cloned().collect());
    Some(Evidence { certain, models: vec![model], models_found: 1, models_complete: true, ..holds })
}

/// Simulates one fair run, and returns how it ends. If the program is confluent, all runs have the
/// ultimate model of this one. Returns `None` for large programs.
fn one_run(program: &Program, budget: &Budget) -> Option<End> {
    const MAX_ROUNDS: usize = 200;
    const MAX_FACTS: usize = 2_000;
    if program.facts.len() > MAX_FACTS || program.rules.len() > MAX_FACTS {
        return None;
    }
    let max_transitions = budget.max_transitions.min(MAX_ROUNDS * program.nodes.len().max(1));
    let short =
        Budget { max_transitions, max_facts: budget.max_facts.min(MAX_FACTS), ..budget.clone() };
    Some(run(program, Policy::Fifo, &short).end)
}
