//! Describes the reasons why relations may not settle.

use crate::polarity::{ObstacleCause, SettlingObstacle};
use dedalus::program::Program;

impl SettlingObstacle {
    /// Describes the problem with the rule in one sentence without a full stop.
    pub fn message(&self, program: &Program) -> String {
        let name = program.source_name(self.relation);
        match self.cause {
            ObstacleCause::Latch => format!(
                "`{name}` is kept forever, and message order may decide whether the body of \
                 this rule is ever true"
            ),
            ObstacleCause::Unkept
                if program.environment.inputs.iter().any(|rule| rule.offer == self.relation) =>
            {
                format!("the environment decides when `{name}` happens")
            }
            ObstacleCause::Unkept if !program.is_message(self.relation) => {
                format!("the timer `{name}` may fire again and again")
            }
            ObstacleCause::Unkept => {
                format!("`{name}` has no `keep`, so it may come and go if it is resent")
            }
            ObstacleCause::Cycle => {
                format!(
                    "`{name}` is computed from the previous state, which may depend on \
                     message order"
                )
            }
            ObstacleCause::Counter => {
                format!(
                    "this rule may create unboundedly many values, so what depends on \
                     `{name}` may never stabilize"
                )
            }
        }
    }
}
