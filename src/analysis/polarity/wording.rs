//! Describes the reasons why relations may not settle.

use crate::polarity::{Cause, Spoiler};
use dedalus::program::Program;

impl Spoiler {
    /// Describes the problem with the rule in one sentence without a full stop.
    pub fn message(&self, program: &Program) -> String {
        let name = program.source_name(self.relation);
        match self.cause {
            Cause::Latch => format!(
                "`{name}` is kept forever, and message order may decide whether the body of \
                 this rule is ever true"
            ),
            Cause::Unkept
                if program.environment.inputs.iter().any(|rule| rule.offer == self.relation) =>
            {
                format!("the environment decides when `{name}` happens")
            }
            Cause::Unkept => {
                format!("`{name}` may be sent forever and is not kept, so it comes and goes")
            }
            Cause::Cycle => {
                format!(
                    "`{name}` is computed from the previous state, which may depend on \
                     message order"
                )
            }
            Cause::Counter => {
                format!(
                    "this rule may create unboundedly many values, so what depends on \
                     `{name}` may never stabilize"
                )
            }
        }
    }
}
