//! Drops kept facts that no rule can use again, such as the votes for an earlier ballot.
//!
//! This is dead-variable reduction (Bozga, Fernandez and Ghirvu, SAS 1999), for single facts. It is
//! a guess, which the simplified program checks by itself.
//!
//! **Example.** These rules read `vote` only for the current ballot:
//!
//! ```text
//! tally(B, count<R>) :- vote(R, B);
//! won() :- ballot(B), tally(B, N), N > 1;
//! ```
//!
//! We call `B` the *key* of a vote, and `ballot(B)` its *guard*. Then `keep vote` becomes:
//!
//! ```text
//! live(B) :- ballot(B);
//! vote(R, B)@next :- vote(R, B), live(B);
//! expired(B)@next :- vote(_, B), notin live(B);
//! keep expired;
//! revived(1 / 0) :- expired(B), live(B);
//! ```
//!
//! **Why the answer is the same.** The kept relation is *keyed*, and so are the views that pass on
//! its key, such as `tally`. Each rule reads keyed relations for a single key, and either derives
//! such a view, or has a guard that is not keyed. So by induction over the steps of a run and the
//! strata, both programs have the same facts, except for keyed ones with an expired key. These
//! affect nothing else unless their key is live, and then the simplified program has a runtime
//! error. They cannot raise an error themselves, since the views have none, and since a rule joins
//! its guard before it evaluates anything. A restart clears `expired` only along with the facts.
//!
//! So a complete search without an error covers all runs. Its counterexamples need a replay, and if
//! one fails, the search starts over on the original program.

use classifier::faultless::are_faultless;
use dedalus::plant_bug;
use dedalus::program::rule::BinaryOperator;
use dedalus::program::{
    Atom, Expr, Feature, HeadTerm, NegatedAtom, NegatedTerm, Program, Relation, RelationId, Rule,
    RuleKind, Term, Value, VariableId,
};
use dedalus::source::Span;
use explorer::reduction::{ReductionBug, Reductions};
use itertools::Itertools;
use semantics::mechanism::Mechanism;
use std::collections::BTreeMap;
use stepper::eval::seminaive::deductive_components;

pub(crate) const NAME: &str = "expired facts";

/// Each kept column takes a pass over the rules, so larger programs are left as they are.
const MAX_RULES: usize = 1 << 10;

/// Returns whether the argument above covers programs with a feature.
pub(super) fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // Both programs take the same steps, and send the same messages.
        Serial | Fifo | SortedSends | Causal | Durations | Drift | Timers | Inputs | Must => true,
        Omissions | Crashes | Restarts | Duplications | SeenCrashes => true,
        LocalNever | GlobalNever | Reachable | History | Lattices => true,
        // Only the safety search uses this.
        Outcome | Choice | Finally | Timely => false,
    }
}

/// Returns the program in which kept facts expire, if any can. It has further relations.
pub(crate) fn with_expiring_facts(program: &Program, reductions: Reductions) -> Option<Program> {
    let is_enabled = reductions.uses(Mechanism::ExpiredFacts) && program.is_supported_by(supports);
    if !is_enabled || program.rules.len() > MAX_RULES {
        return None;
    }

    let mut simplified = None;
    let persistence = program.rules.iter().filter(|rule| rule.is_exact_persistence());
    for kept in persistence.map(|rule| rule.head.relation).unique() {
        let current = simplified.as_ref().unwrap_or(program);
        let mut columns = 0..program.relation(kept).arity;
        let mutation = reductions.mutation;
        let expiry = columns.find_map(|column| Expiry::find(current, kept, column, mutation));
        simplified = expiry.map(|expiry| expiry.apply()).or(simplified);
    }
    simplified
}

/// An atom that says for which keys its rule can fire.
struct Guard<'p> {
    rule: &'p Rule,
    atom: &'p Atom,
    key: VariableId,
}

/// How the facts of one kept relation are read.
struct Expiry<'p> {
    program: &'p Program,
    kept: RelationId,
    /// The keyed relations, each with the column of its key.
    keyed: BTreeMap<RelationId, usize>,
    guards: Vec<Guard<'p>>,
    mutation: Option<ReductionBug>,
}

impl<'p> Expiry<'p> {
    /// Returns `None` unless this column of a kept relation is a key with guards.
    fn find(
        program: &'p Program,
        kept: RelationId,
        column: usize,
        mutation: Option<ReductionBug>,
    ) -> Option<Self> {
        let keyed = BTreeMap::from([(kept, column)]);
        let mut expiry = Expiry { program, kept, keyed, guards: Vec::new(), mutation };

        // The last pass finds no new view, and so has seen all keyed atoms of each rule.
        let mut views = Vec::new();
        let mut known = 0;
        while known < expiry.keyed.len() {
            known = expiry.keyed.len();
            views = expiry.classify_readers()?;
        }
        plant_bug!(mutation, ReductionBug::ExpiryHidesErrors, views = Vec::new());

        let is_sound = expiry.keyed.keys().all(|&relation| expiry.may_be_keyed(relation))
            && !expiry.guards.is_empty()
            && !computes_recursively(program, &views)
            && are_faultless(program, views);
        if is_sound { Some(expiry) } else { None }
    }

    /// Finds the guards of the rules that read keyed relations, and returns the rules without one,
    /// whose heads become keyed. Returns `None` if some rule fits neither way.
    fn classify_readers(&mut self) -> Option<Vec<&'p Rule>> {
        self.guards.clear();
        let mut views = Vec::new();
        for rule in &self.program.rules {
            if self.is_keeping(rule) || !rule.reads().any(|read| self.keyed.contains_key(&read)) {
                continue;
            }
            let key = self.key_of(rule)?;
            if let Some(atom) = rule.positive.iter().find(|atom| self.is_guard(atom, key)) {
                self.guards.push(Guard { rule, atom, key });
                continue;
            }

            let column = rule.head.column_of(key)?;
            let key_column = *self.keyed.entry(rule.head.relation).or_insert(column);
            let is_view = rule.kind == RuleKind::Deductive;
            plant_bug!(self.mutation, ReductionBug::ExpirySent, is_view = true);
            if !is_view || column != key_column {
                return None;
            }
            views.push(rule);
        }
        Some(views)
    }

    fn is_keeping(&self, rule: &Rule) -> bool {
        rule.head.relation == self.kept && rule.is_exact_persistence()
    }

    /// Returns the variable that all keyed atoms of a rule have as their key, if there is one.
    fn key_of(&self, rule: &Rule) -> Option<VariableId> {
        let mut keys = Vec::new();
        for atom in &rule.positive {
            let Some(&column) = self.keyed.get(&atom.relation) else { continue };
            let Term::Variable(key) = atom.terms.get(column)? else { return None };
            keys.push(*key);
        }
        for atom in &rule.negative {
            let Some(&column) = self.keyed.get(&atom.relation) else { continue };
            let NegatedTerm::Expr(Expr::Variable(key)) = atom.terms.get(column)? else {
                return None;
            };
            keys.push(*key);
        }
        plant_bug!(self.mutation, ReductionBug::ExpiryJoined, return keys.first().copied());
        keys.into_iter().all_equal_value().ok()
    }

    /// Any atom with the key would be sound if it is not keyed. But only stored facts that get
    /// replaced are likely to leave a key behind for good.
    fn is_guard(&self, atom: &Atom, key: VariableId) -> bool {
        let rules = || self.program.operational_rules_for(atom.relation);
        atom.terms.contains(&Term::Variable(key))
            && !self.keyed.contains_key(&atom.relation)
            && !self.program.merges(atom.relation)
            && rules().any(|rule| rule.kind == RuleKind::Inductive)
            && !rules().any(Rule::is_exact_persistence)
    }

    /// Returns whether no property sees a keyed relation, and merging its facts neither fails nor
    /// changes their keys.
    fn may_be_keyed(&self, id: RelationId) -> bool {
        let Program { properties, observers, .. } = self.program;
        let is_observed = properties.iter().any(|property| property.relation == id)
            || observers.iter().flat_map(Rule::reads).contains(&id);
        plant_bug!(self.mutation, ReductionBug::ExpiryObserved, is_observed = false);

        let Relation { lattice, arity, .. } = self.program.relation(id);
        let is_key_last = self.keyed[&id] + 1 == *arity;
        !is_observed && lattice.as_ref().is_none_or(|lattice| lattice.is_proved() && !is_key_last)
    }

    /// Returns the program with the rules of the example above.
    fn apply(&self) -> Program {
        let mut program = self.program.clone();
        let Relation { ref name, arity, span, .. } = *self.program.relation(self.kept);
        // Each gets a new highest stratum, so its rules see all that the step derives.
        let [live, expired, revived] = ["live", "expired", "revived"]
            .map(|role| program.add_relation(Relation::derived(format!("{role} {name}"), 1, span)));
        let is_durable = program.is_durable(self.kept);
        plant_bug!(self.mutation, ReductionBug::ExpiryVolatile, is_durable = false);
        if is_durable {
            program.durable.push(expired);
        }

        program.rules.retain(|rule| !self.is_keeping(rule));
        for rule in program.rules.iter_mut().filter(|rule| rule.head.relation == self.kept) {
            // A late vote is not even stored for one step, so that its message can be dead.
            if rule.kind == RuleKind::Inductive
                && !rule.can_err
                && let HeadTerm::Expr(Expr::Variable(key)) = rule.head.terms[self.keyed[&self.kept]]
            {
                rule.negative.push(negated(expired, key, span));
            }
        }
        for &Guard { rule, atom: guard, key } in &self.guards {
            let derivation = join(RuleKind::Deductive, &atom(live, &[key], span), &[guard], 0);
            let variables = rule.variables.clone();
            program.rules.push(Rule { location: rule.location, variables, ..derivation });
        }

        let columns = Vec::from_iter(VariableId::range(arity));
        let key = columns[self.keyed[&self.kept]];
        let fact = atom(self.kept, &columns, span);
        let [is_live, is_expired, is_revived] =
            [live, expired, revived].map(|id| atom(id, &[key], span));
        program.rules.push(join(RuleKind::Inductive, &fact, &[&fact, &is_live], arity));
        program.rules.push(join(RuleKind::Inductive, &is_expired, &[&is_expired], arity));

        let mut expiring = join(RuleKind::Inductive, &is_expired, &[&fact], arity);
        expiring.negative.push(negated(live, key, span));
        program.rules.push(expiring);

        plant_bug!(self.mutation, ReductionBug::ExpiryUnchecked, return program);
        let mut check = join(RuleKind::Deductive, &is_revived, &[&is_expired, &is_live], arity);
        let [one, zero] = [1, 0].map(|number| Box::new(Expr::Constant(Value::Int(number))));
        check.head.terms = vec![HeadTerm::Expr(Expr::Binary(BinaryOperator::Divide, one, zero))];
        program.rules.push(Rule { can_err: true, ..check });
        program
    }
}

/// Returns whether some view computes values from its own, which only a dropped fact might stop.
fn computes_recursively(program: &Program, views: &[&Rule]) -> bool {
    let component = deductive_components(program, &program.rules);
    let mut computing = views.iter().filter(|rule| rule.can_err);
    computing.any(|rule| rule.reads().any(|read| component[read] == component[rule.head.relation]))
}

fn negated(relation: RelationId, key: VariableId, span: Span) -> NegatedAtom {
    let terms = vec![NegatedTerm::Expr(Expr::Variable(key))];
    NegatedAtom { relation, terms, time: None, span }
}

fn atom(relation: RelationId, variables: &[VariableId], span: Span) -> Atom {
    Atom::new(relation, variables.iter().copied().map(Term::Variable), span)
}

/// Returns the rule `head :- body`. The head must have only variables.
fn join(kind: RuleKind, head: &Atom, body: &[&Atom], variable_count: usize) -> Rule {
    let Atom { relation, span, .. } = *head;
    let terms = head.terms.iter().map(|&term| match term {
        Term::Variable(variable) => HeadTerm::Expr(Expr::Variable(variable)),
        _ => unreachable!("internal error: a generated head without a variable"),
    });
    Rule {
        kind,
        positive: body.iter().copied().cloned().collect(),
        variables: (0..variable_count).map(|index| format!("X{index}")).collect(),
        ..Rule::without_body(relation, terms.collect(), span)
    }
}
