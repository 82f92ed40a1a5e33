//! Looks for violations of `never` with a greedy search ([`engine::directed`]), which reaches states that are too far
//! away for the exhaustive search. If it finds none, this proves nothing.

use super::{Method, Request, Technique, Turn};
use crate::knowledge::{Knowledge, Status};
use crate::problem::Goals;
use crate::simplify::relevant::relevant;
use dedalus::schedule::Schedule;
use engine::directed::{reach, supports};
use semantics::violation::check_violation;

/// The method.
pub const METHOD: Technique = Technique {
    name: "directed search",
    supports,
    covers_all_instances: false,
    create: || Box::new(Directed { batches: 0 }),
};

/// The maximum number of states in the first search. Each batch allows half as many more.
const FIRST_STATES: usize = 1 << 11;

struct Directed {
    /// The number of batches of the latest search. A search repeats all shorter ones.
    batches: usize,
}

fn open_nevers(request: &Request<'_>) -> Goals {
    let is_never = |&index: &usize| !request.problem.program.properties[index].kind.is_eventual();
    Goals { outcome: false, properties: request.open_goals().properties.into_iter().filter(is_never).collect() }
}

impl Method for Directed {
    fn is_due(&self, request: &Request<'_>) -> bool {
        // A violation does not end a search for all models, so it matters only after a limit.
        let waits = request.plan.search.every_model && !matches!(request.turn, Turn::Last(_));
        request.turn.batches() > self.batches && !waits && open_nevers(request).count() > 0
    }

    fn advance(&mut self, request: &Request<'_>) -> Knowledge {
        self.batches = request.turn.batches();
        let max_states = (1..self.batches).fold(FIRST_STATES, |states, _| states + states / 2);
        let (goals, budget) = (open_nevers(request), request.budget);
        let narrowed = goals.program(&request.problem.program);
        let part = relevant(&narrowed);
        let program = part.as_ref().unwrap_or(&narrowed);
        let search = |property: &dedalus::program::Property| {
            let is_real = |schedule: &Schedule| check_violation(program, schedule, property, budget).is_ok();
            reach(program, property.relation, max_states, &is_real, budget).map_or(Status::Open, Status::Fails)
        };
        let found = Knowledge { properties: program.properties.iter().map(search).collect(), ..Knowledge::default() };
        goals.widen(&request.problem.program, found)
    }
}
