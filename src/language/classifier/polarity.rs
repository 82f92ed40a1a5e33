//! Temporal polarity: a type system for relations, and a theorem that follows from it.
//!
//! The theorem is our own. It extends the CALM theorem for Dedalus⁺ ([`crate::theorem`]) to
//! programs with events, and with negation that timing cannot affect in the end:
//!
//! ```text
//! start(#a)@1;  task(#b);
//! done(#b)@async :- start(#a);
//! done()@next :- done();
//! waiting() :- task(), notin done();
//! ```
//!
//! In every fair run, `a` sends `done` and `b` keeps it, so `done` is *up*. Negation turns this
//! around: `waiting` is *down*, and disappears in every fair run. Timing decides only when, so the
//! program is confluent. If `b` also had `gave_up() :- task(), notin done();` and persisted that,
//! it would remember whether the message missed its first step. Such a rule is a *latch*, and
//! `gave_up` gets no flag.
//!
//! # Flags
//!
//! Each relation has four flags. They are the greatest fixpoint of the conditions below, so a
//! relation has every flag that all its rules allow. The flags make statements about all instances
//! in which no rule fails with a runtime error. They apply to each fact f of the relation and each
//! node x. D(x, t) is the set of facts that hold at local step t of x.
//!
//! - **up** (grow-only): in every fair run, once f holds at x, it holds at all later steps. And f
//!   holds at some step in every fair run or in none.
//! - **down** (shrink-only): in every fair run, once f does not hold at x, it never holds again.
//!   And f is absent from some step on in every fair run or in none.
//! - **timed**: whether f is in D(x, t) depends only on x and t, and is the same in every run. It
//!   may change infinitely often.
//! - **occurs**: f holds at x at some step in every fair run or in none.
//!
//! A positive literal has the flags of its relation. A negated literal is up if the relation is
//! down, down if it is up, and timed if it is timed. A literal that is both up and down is
//! *constant*: it has the same truth value at all steps of all runs.
//!
//! # Bodies
//!
//! A body is up, down or timed if all its literals are. It *occurs* if it is up or timed. It also
//! occurs if exactly one of its literals is not constant, and this is a positive atom whose
//! relation occurs.
//!
//! A rule that a constant switches off derives nothing, so the program has the same runs without
//! it. Its body counts as constant, and the conditions on relations below ignore it.
//!
//! The fact that a rule derives has the flags of the body. A rule with an aggregate is an
//! exception: the fact has all flags if the body is constant, and otherwise at most timed and
//! occurs.
//!
//! A negated literal `notin g` of a rule with head f can be *late*. Consider any run, any binding
//! of the rule's variables, and any fact that matches g. The literal is late if f has always held
//! at its node before this fact holds, or in the same step ([`late`]). The fact that the rule
//! derives also occurs if the body occurs without its late literals. So a message that is sent
//! until it is acknowledged occurs, although acknowledgements may arrive at any time.
//!
//! A column of counts or maximum values over a body that is up only grows, and over a body that is
//! down it only shrinks. So `∃N: r(Ḡ, N), N >= k` is up or down, respectively, if N occurs nowhere
//! else. The same is true for `r(Ḡ, _)`, and for minimum values with `<=`
//! ([`crate::polarity::thresholds`]). `N < k` is neither up nor down, because an empty group has no
//! row.
//!
//! # Relations
//!
//! Static EDB relations have all flags. Event relations are timed and occur. For any other relation
//! r, let R be all rules with head r except the exact persistence `r(X̄)@next :- r(X̄)`. If r has
//! this persistence rule, it is *guarded*.
//!
//! - r occurs if all rules of R do.
//! - r is up if it is guarded and all rules of R occur. It is also up if it has no facts `@k`, R
//!   has no async rule, and all rules of R are up.
//! - r is timed if R has no async rule and all rules of R are timed.
//! - r is down if it is not guarded, has no facts `@k` except `@1`, and all rules of R are down. In
//!   addition, either all these rules must be deductive, or all must be narrowing persistences
//!   `r(X̄)@next :- r(X̄), …`.
//!
//! If a rule of a guarded relation does not occur, it is a **latch**: it remembers something that
//! the order of deliveries may decide.
//!
//! # Lemma: the flags are correct
//!
//! *Timed* follows by induction on t and, within a step, on the strata, because no message is
//! involved.
//!
//! *Up and down within a run* follow by induction on t and on the derivation of f in D(x, t), or of
//! f in D(x, t+1) for down.
//!
//! - Let r be up and not guarded, and let f be in D(x, t). If f is a static fact, it holds at every
//!   step. If a deductive rule derives f, its body holds at t+1, too. If an inductive rule derives
//!   f, its body held at t−1 and therefore also at t.
//! - Let r be down, and let f be in D(x, t+1). Then f is static, or its body also held at t. A
//!   narrowing persistence needs f itself at t. Facts `@1` come before all others.
//!
//! *Up, down and occurs across runs.* Let r₁ and r₂ be fair runs. Two statements follow by
//! induction along r₁, over its steps in order and over the strata of each step:
//!
//! 1. If f is in D(x, t) of r₁ and its relation is up or occurs, then f is in D of x at some step
//!    of r₂.
//! 2. If f is not in D(x, t) of r₁ and its relation is down, then f is not in D of x from some step
//!    of r₂ on.
//!
//! Proof of (1). There is a reason why f holds in r₁. If the program gives f, it does so in r₂. If
//! a persistence rule derives f, then f held before. Otherwise, an instance of a rule whose body
//! occurs held at some node y:
//!
//! - If the body is timed, it holds at the same step of y in r₂.
//! - If the body is up, its atoms eventually hold in r₂ and stay. Now consider the facts that match
//!   a negated atom, whose relation is down. Finitely many of them are in D(y, 1) of r₂, and these
//!   eventually disappear. The others never hold. So the body holds from some step on.
//! - Otherwise, the only literal that is not constant holds at some step of y in r₂. The constant
//!   literals have the same value there as in r₁.
//!
//! So r₂ derives f at that step or the next, or sends it. In the last case the message is
//! delivered, because r₂ is fair.
//!
//! If only the body without its late literals occurs, then the rest of the body holds at some step
//! of y in r₂. If the late literals hold there too, r₂ derives f as above. Otherwise, some g holds
//! there. The literal is late in r₂, so f has held in r₂ already. This needs the same binding in
//! both runs. A threshold only promises some N, but then N occurs nowhere else in the rule, not
//! even in a late literal.
//!
//! Proof of (2). The program gives f in neither run.
//!
//! - Let the rules of R be deductive. Take a step far enough into r₂. By then, everything that has
//!   become true or false in r₁ by (x, t) has also become so in r₂. This refers to lower strata,
//!   and to the finitely many facts that matter. Assume that this step has facts of the current
//!   stratum that it should not have. Take one of them that is derived in the fewest rounds. The
//!   atoms of the body that derives it also hold in D(x, t) of r₁. No fact matches a negated atom
//!   in r₁ either, because otherwise that fact would also hold in r₂. So r₁ derives the fact, which
//!   is a contradiction.
//! - Let the rules of R be narrowing persistences. If t = 1, then f is not a fact `@1`, so it never
//!   holds. If t > 1, there are two cases. If f is not in D(x, t−1) of r₁, then by induction it is
//!   absent from some step of r₂ on. Otherwise, the rest of each body for f fails at t−1 in r₁, and
//!   so from some step of r₂ on. After the next step, f is no longer persisted. ∎
//!
//! # Settled relations
//!
//! A relation is *settled* if, from some step on at each node, its facts are a function of the step
//! number. This function must be the same in all fair runs. The following relations are settled,
//! provided that they have finitely many facts in each run:
//!
//! 1. Relations that are up, down or timed.
//! 2. Relations that *end*: they hold at finitely many steps only ([`crate::recurrence`]).
//! 3. Relations whose recurrent rules are deductive or inductive and read only settled relations.
//!    Negation and aggregation are allowed. But no cycle of relations of this third kind may
//!    contain an inductive rule.
//!
//! The third kind is settled for this reason. Consider the steps after the last change of all
//! relations that are up, down or end. There, deductive rules compute a function of the carried
//! facts and of t. The carried facts were derived a bounded number of steps ago.
//!
//! # Theorem (temporal polarity)
//!
//! Assume that no local step is infinite, and that each output relation meets one of these
//! conditions:
//!
//! - It is up, down or timed, or it ends.
//! - It is settled and does not depend on a counter ([`crate::infinite`]).
//!
//! Then every instance in which no rule fails with a runtime error is confluent.
//!
//! Proof: a fact that is up is permanently true iff it ever holds. A fact that is down is
//! permanently true iff it never disappears. The other cases follow from the definition of settled
//! relations.
//!
//! The condition on counters is necessary. Consider a counter `s(N+1)@next :- s(N)` that is sent to
//! another node, and the lag `s(N), notin r(N)` there: it never settles. The theorem also applies
//! to ordered channels, because their runs are fair runs.
//!
//! # Columns that merge
//!
//! If the last column of a relation merges, the flags speak of each cell x (the merged value for
//! one key) and each value c instead of each fact: f stands for c ⊑ x (lattices §5). The relation
//! *occurs* if there is a set C of values that is the same in all fair runs. In each run, x must
//! always be a join of members of C, and each member must be ⊑ x at some step.
//!
//! `exact r(…)` has all flags if r has all of them. Otherwise, it is timed if r is, and has no
//! other flag. A body that occurs only because one of its literals is not constant must read this
//! literal *distributively* ([`distributive`]).
//!
//! The lemma and the theorem hold for these programs, too. Replace each value by all values below
//! it. A positive rule then is a positive rule over plain facts, because rules read values
//! monotonically. So what the lemma says about up, down and timed needs no new argument. Two points
//! remain:
//!
//! - Let a relation be persisted, and let all its rules occur. At some step of r₁, the value of x
//!   is a join of finitely many members of C. In r₂, each of them comes at some step, and is kept.
//!   So from some step on, x is above their join.
//! - Let a rule read r distributively, with the set C for r, and let h(c) be what the rule derives
//!   for the value c. Then h(⊔ cᵢ) = ⊔ h(cᵢ). So the set of all h(c) has this property for the
//!   head, no matter which messages arrive together.
//!
//! "Finitely many facts" becomes "finitely many changes of cells": a cell that grows forever has no
//! ultimate value. So the theorem does not apply to a program with a column that merges and a
//! counter.
//!
//! # Granted properties
//!
//! `flow` judges a component under the assumption that its inputs have certain flags, and passes
//! these as [`Granted`].
//!
//! # Related work
//!
//! Monotonicity types for Datalog also use polarities that negation reverses. Dedalus⁺ is the
//! special case in which all relations that are negated or aggregated are EDB.

mod bodies;
pub mod distributive;
mod fixpoint;
mod granted;
mod late;
mod settled;
mod thresholds;
mod wording;

pub use granted::Granted;
pub use settled::{ObstacleCause, Settling, SettlingObstacle};

use crate::dependency::Dependencies;
use crate::infinite::{Counter, CounterExtent};
use crate::recurrence::Recurrence;
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::{Expr, Program, RelationId, RuleId};

/// The flags of a relation, a literal or a rule. The module documentation defines them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Hash)]
pub struct PolarityFlags {
    /// Grow-only: a fact that holds once holds at all later steps.
    pub up: bool,
    /// Shrink-only: a fact that is absent once is absent at all later steps.
    pub down: bool,
    /// The step number alone determines whether a fact holds.
    pub timed: bool,
    /// A fact holds at some step in every fair run or in none.
    pub occurs: bool,
}

impl PolarityFlags {
    /// All flags.
    pub const ALL: PolarityFlags =
        PolarityFlags { up: true, down: true, timed: true, occurs: true };

    /// Returns the flags that both have.
    pub fn and(self, other: PolarityFlags) -> PolarityFlags {
        PolarityFlags {
            up: self.up && other.up,
            down: self.down && other.down,
            timed: self.timed && other.timed,
            occurs: self.occurs && other.occurs,
        }
    }

    /// Returns the flags that at least one has.
    pub fn or(self, other: PolarityFlags) -> PolarityFlags {
        PolarityFlags {
            up: self.up || other.up,
            down: self.down || other.down,
            timed: self.timed || other.timed,
            occurs: self.occurs || other.occurs,
        }
    }

    /// Returns whether the facts never change.
    pub fn is_constant(self) -> bool {
        self.up && self.down
    }

    /// Returns the names of the flags that are set, in order.
    pub fn names(self) -> Vec<&'static str> {
        let all =
            [(self.up, "up"), (self.down, "down"), (self.timed, "timed"), (self.occurs, "occurs")];
        all.into_iter().filter(|(holds, _)| *holds).map(|(_, name)| name).collect()
    }
}

/// A deliberate bug in the type system, which tests must detect. No command uses it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum PolarityBug {
    /// Latches are ignored.
    Latches,
    /// A message relation is timed if the bodies of its rules are.
    Arrivals,
    /// Message relations that are not persisted are up if the bodies of their rules are.
    Unkept,
    /// A negated literal has the flags of its relation.
    Negation,
    /// A body occurs if all its atoms do, even if several are not constant.
    Meetings,
    /// A relation with event facts can be up.
    Events,
    /// A relation with any inductive rules is down if their bodies are.
    Delays,
    /// Every comparison with a growing column is up.
    Thresholds,
    /// A rule with an aggregate has the flags of its body.
    Aggregates,
    /// A relation on a cycle through inductive rules settles if the relations that it reads do.
    Cycles,
    /// Relations that depend on counters can settle.
    Counters,
    /// Messages that are sent forever settle.
    Endless,
    /// A relation with a narrowing persistence is down even if other rules derive new facts.
    Narrowing,
    /// All negated literals are late.
    Late,
    /// `exact` is ignored.
    Exactness,
    /// Every rule reads merged values distributively.
    Distribution,
}

impl PolarityBug {
    /// All deliberate bugs.
    pub const ALL: [PolarityBug; 16] = [
        PolarityBug::Latches,
        PolarityBug::Arrivals,
        PolarityBug::Unkept,
        PolarityBug::Negation,
        PolarityBug::Meetings,
        PolarityBug::Events,
        PolarityBug::Delays,
        PolarityBug::Thresholds,
        PolarityBug::Aggregates,
        PolarityBug::Cycles,
        PolarityBug::Counters,
        PolarityBug::Endless,
        PolarityBug::Narrowing,
        PolarityBug::Late,
        PolarityBug::Exactness,
        PolarityBug::Distribution,
    ];
}

/// Whether a value that merges may grow forever, so that it has no ultimate value, or whether the
/// program declares a join or a function whose laws are not proved.
fn has_unsupported_merging(program: &Program, counters: &[Counter]) -> bool {
    let is_unproved_function = |part: &Expr| match part {
        Expr::Apply(Function::UserDefined(declared), _) => {
            declared.definition.monotonicity.is_some() && declared.definition.proved.get().is_none()
        }
        _ => false,
    };
    let mut expressions =
        program.rules.iter().flat_map(|rule| rule.exprs()).flat_map(Expr::subexpressions);
    let lattices: Vec<&Lattice> = program.lattices().collect();

    let may_grow_forever = !counters.is_empty() && !lattices.is_empty();
    let has_unproved_join = lattices.iter().any(|lattice| !lattice.is_proved());
    may_grow_forever || has_unproved_join || expressions.any(is_unproved_function)
}

/// The flags of every relation, and which relations settle.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Polarity {
    flags: Vec<PolarityFlags>,
    derived: Vec<PolarityFlags>,
    settling: Vec<Settling>,
    has_infinite_step: bool,
    has_unsupported_merging: bool,
}

impl Polarity {
    /// Computes the flags and the settled relations of a program. The time is linear in its size,
    /// except that a rule is checked again for each flag that a relation in its body loses.
    pub fn of(
        program: &Program,
        dependencies: &Dependencies,
        recurrence: &Recurrence,
        counters: &[Counter],
    ) -> Self {
        Self::infer(program, dependencies, recurrence, counters, &Granted::nothing(program), None)
    }

    /// Like [`Polarity::of`], but assumes the `granted` flags without checking them.
    pub fn granted(
        program: &Program,
        dependencies: &Dependencies,
        recurrence: &Recurrence,
        counters: &[Counter],
        granted: &Granted,
    ) -> Self {
        Self::infer(program, dependencies, recurrence, counters, granted, None)
    }

    /// Like [`Polarity::of`], with a deliberate bug. Only for tests.
    #[cfg(feature = "testing")]
    pub fn mutated(
        program: &Program,
        dependencies: &Dependencies,
        recurrence: &Recurrence,
        counters: &[Counter],
        mutation: Option<PolarityBug>,
    ) -> Self {
        Self::infer(
            program,
            dependencies,
            recurrence,
            counters,
            &Granted::nothing(program),
            mutation,
        )
    }

    fn infer(
        program: &Program,
        dependencies: &Dependencies,
        recurrence: &Recurrence,
        counters: &[Counter],
        granted: &Granted,
        mutation: Option<PolarityBug>,
    ) -> Self {
        let inferred = fixpoint::infer_flags(program, dependencies, granted, mutation);
        let settling =
            settled::settling(program, dependencies, recurrence, counters, &inferred, mutation);
        let has_infinite_step =
            counters.iter().any(|counter| counter.extent == CounterExtent::OneStep);
        Polarity {
            flags: inferred.relations,
            derived: inferred.derived,
            settling,
            has_infinite_step,
            has_unsupported_merging: has_unsupported_merging(program, counters),
        }
    }

    /// Returns the flags of a relation.
    pub fn flags(&self, relation: RelationId) -> PolarityFlags {
        self.flags[relation]
    }

    /// Returns the flags of the facts that a rule derives.
    pub fn derived(&self, rule: RuleId) -> PolarityFlags {
        self.derived[rule]
    }

    /// Returns whether a relation settles, and the reason if it does not.
    pub fn standing(&self, relation: RelationId) -> &Settling {
        &self.settling[relation]
    }

    /// Returns whether the flags are correct: each local step is finite, and the lemma covers the
    /// columns that merge.
    ///
    /// The lemma does not cover synchronous rounds. So the result is false if rules join across
    /// nodes or name a round.
    pub fn is_valid(&self, program: &Program) -> bool {
        let names_no_round = program.rules.iter().all(|rule| !rule.names_round());
        !self.has_infinite_step
            && !self.has_unsupported_merging
            && program.synchronous.is_empty()
            && names_no_round
    }

    /// Returns whether the theorem applies: the flags are correct, and all output relations settle.
    pub fn is_confluent(&self, program: &Program) -> bool {
        self.is_valid(program)
            && program.outputs.iter().all(|&output| self.standing(output).settles())
    }
}
