//! How a problem is decided: which methods take part, and when to stop. Commands differ only in this and in their goals.

use crate::instance::{Detail, Options};
use crate::methods::{Technique, proof, run_axioms, sampling, short_search, theorem};

/// When to stop, unless a limit is reached first. A greater value stops later.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Until {
    /// Some goal fails, or all goals are decided.
    Refuted,
    /// Some property is violated, or all goals are decided. After a divergence, the implicit keys of tables may stay open.
    Violated,
    /// All goals are decided.
    AllDecided,
    /// All goals are decided, and all contested facts are known.
    AllContested,
}

/// The methods that take turns beside the exhaustive search, and when to stop.
#[derive(Debug, Clone, Copy)]
pub struct Plan {
    /// The methods, in the order in which they take their turns.
    pub methods: &'static [Technique],
    /// When to stop.
    pub until: Until,
    /// Whether to look for a proof for all instances, although a search has shown that this instance is confluent.
    pub generalizes: bool,
    /// Whether a proof must pass [`logic::runs::audit`] before it counts.
    pub cross_examines: bool,
    /// The options of the exhaustive search.
    pub search: Options,
}

const RUNS: &[Technique] = &[sampling::METHOD];
const THEOREM_AND_RUNS: &[Technique] = &[theorem::METHOD, sampling::METHOD];

impl Plan {
    /// The plan of `check`.
    pub const CHECK: Plan = Plan {
        methods: &[theorem::METHOD, sampling::METHOD, proof::METHOD, run_axioms::METHOD],
        until: Until::Violated,
        generalizes: true,
        cross_examines: true,
        search: Options::DEFAULT,
    };

    /// The plan of `explore`, which lists all ultimate models.
    pub const EXPLORE: Plan = Plan {
        methods: RUNS,
        until: Until::AllContested,
        generalizes: false,
        cross_examines: true,
        search: Options { detail: Detail::Models, ..Options::DEFAULT },
    };

    /// The plan of `prove`.
    pub const PROVE: Plan = Plan {
        methods: &[theorem::METHOD, short_search::METHOD, proof::METHOD, run_axioms::FIRST, sampling::METHOD],
        until: Until::Refuted,
        ..Plan::CHECK
    };

    /// The last resort of `prove`, after it has found no counterexample.
    pub const GUESS: Plan = Plan { methods: &[run_axioms::LAST], ..Plan::PROVE };

    /// Does not call the solver, and trusts theorems without examining them. This is for questions that check many programs.
    #[must_use]
    pub fn without_proofs(self) -> Plan {
        let has_theorem = self.methods.iter().any(|method| method.name == theorem::METHOD.name);
        Plan { methods: if has_theorem { THEOREM_AND_RUNS } else { RUNS }, cross_examines: false, ..self }
    }

    /// Uses neither theorems nor proofs (`--no-theorems`).
    #[must_use]
    pub const fn without_theorems(self) -> Plan {
        Plan { methods: RUNS, ..self }
    }

    /// Stops at another time.
    #[must_use]
    pub const fn until(self, until: Until) -> Plan {
        Plan { until, ..self }
    }

    /// Searches with other options. A plan that lists all ultimate models still does.
    #[must_use]
    pub const fn searching(self, options: Options) -> Plan {
        let detail = if self.search.every_model() { Detail::Models } else { options.detail };
        Plan { search: Options { detail, ..options }, ..self }
    }
}
