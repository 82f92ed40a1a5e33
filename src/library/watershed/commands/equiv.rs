//! `equiv`: whether two programs have the same outcomes for the same inputs.

use super::{Answered, Command, reject_settings};
use crate::session::{Budget, Session};
use questions::Settings;
use questions::equiv::question::EquivRequirement;
use questions::equiv::{self, EquivCase};
use questions::json::EquivObject;
use syntax::load::SourceInput;

/// Compares the outcomes of a program with those of another. Properties are ignored.
#[derive(Debug, Clone)]
pub struct Equiv {
    /// The other program, whose limits do not count.
    pub other: Settings,
    /// Whether to ask only that each outcome of the first program is one of the other.
    pub refines: bool,
}

impl Command for Equiv {
    type Details = EquivObject;

    fn name(&self) -> &'static str {
        "equiv"
    }

    fn run(self, settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        let sides = [&settings, &self.other];
        for Settings { options, properties, .. } in sides {
            let has_crashes = options.faults.crashes > 0;
            reject_settings(
                "equiv",
                &[("crashes", has_crashes), ("property", !properties.is_empty())],
            )?;
        }
        let [first, second] = equiv::load(sides)?;
        let subjects = [session.accept(first)?, session.accept(second)?];

        let requirement =
            if self.refines { EquivRequirement::Refines } else { EquivRequirement::Same };
        let watch = &mut |progress| session.search_progress(progress);
        let mut case = EquivCase::decide(&settings, subjects, requirement, budget, watch)?;
        // All texts have the same name.
        if !matches!(settings.inputs.first(), Some(SourceInput::Text { .. })) {
            case.files = sides.map(Settings::names);
        }
        Ok(session.conclude(&case))
    }
}
