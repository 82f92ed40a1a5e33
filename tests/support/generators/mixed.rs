//! Generates the programs that the test checks.
//!
//! A program grows by blocks. Each block adds a relation, and its deductive rules read earlier
//! relations. So the program is stratified.

mod comprehensions;
mod environment;
mod fairness;
mod network_wide;
mod orders;
mod own_node;
mod questions;
mod recovery;
mod shorthands;
mod snapshots;

use crate::oracles::mixed::program::{
    Atom, Comparison, Faults, Given, HERE, LAST_EVENT, Literal, NODE, Node, Program, Property,
    Relation, RelationId, Rule, RuleKind, Storage, Term, VARIABLES,
};
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};
use std::collections::BTreeMap;

const X: Term = Term::Variable(1);
const Y: Term = Term::Variable(2);
/// A second node: an addressee, or a node that an observer reads.
const THERE: Term = Term::Variable(3);
/// The value of a column that merges.
const MERGED: Term = Term::Variable(4);

/// Names of variables that an expansion of shorthands might also use.
const HOSTILE: [&str; 12] = ["C1", "C2", "C3", "X1", "X2", "L1", "L2", "A", "B", "K", "V", "W"];

/// A feature that a program can be asked to have.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Feature {
    Timers,
    Timely,
    History,
    May,
    Must,
    Reachable,
    Omissions,
    Crashes,
    Restarts,
    Duplications,
    Snapshots,
    Helpers,
    Forall,
    Maybe,
    Converge,
    /// Serial nodes that restart, with rules that notice what arrives right after that.
    Recovery,
    Causal,
    Durations,
    /// A declaration `fifo … by`.
    Sorted,
    /// `self`.
    OwnNode,
    Comprehensions,
}

impl Feature {
    /// The features that are drawn at random. [`Feature::Recovery`] is a variant of restarts.
    pub const ALL: [Feature; 15] = {
        use Feature::*;
        [
            Timers,
            Timely,
            History,
            May,
            Must,
            Reachable,
            Omissions,
            Crashes,
            Restarts,
            Duplications,
            Snapshots,
            Helpers,
            Forall,
            Maybe,
            Converge,
        ]
    };

    /// Further features. They are drawn from a random stream of their own, so that the seeds
    /// without them keep their programs, for which quotas and deliberate bugs are tuned.
    pub const EXTRA: [Feature; 5] = [
        Feature::OwnNode,
        Feature::Comprehensions,
        Feature::Causal,
        Feature::Durations,
        Feature::Sorted,
    ];
}

/// Features with another one that affects them in a special way. Programs often have both.
const PARTNERS: [(Feature, Feature); 23] = [
    (Feature::OwnNode, Feature::Forall),
    (Feature::OwnNode, Feature::Maybe),
    (Feature::Comprehensions, Feature::Forall),
    (Feature::Comprehensions, Feature::Snapshots),
    (Feature::Comprehensions, Feature::History),
    (Feature::Causal, Feature::Omissions),
    (Feature::Causal, Feature::Duplications),
    (Feature::Sorted, Feature::Duplications),
    (Feature::Durations, Feature::Crashes),
    (Feature::Durations, Feature::Restarts),
    (Feature::Durations, Feature::Timely),
    (Feature::Forall, Feature::Snapshots),
    (Feature::Forall, Feature::History),
    (Feature::Converge, Feature::Crashes),
    (Feature::Snapshots, Feature::Restarts),
    (Feature::Snapshots, Feature::Crashes),
    (Feature::Timers, Feature::Restarts),
    (Feature::Timely, Feature::Omissions),
    (Feature::History, Feature::Crashes),
    (Feature::May, Feature::Restarts),
    (Feature::Recovery, Feature::Timers),
    (Feature::Recovery, Feature::May),
    (Feature::Recovery, Feature::Must),
];

/// Returns the feature that `WATERSHED_FOCUS` names, if that variable is set.
pub fn focus() -> Option<Feature> {
    let name = std::env::var("WATERSHED_FOCUS").ok()?;
    let is_named = |feature: &Feature| format!("{feature:?}").eq_ignore_ascii_case(&name);
    let mut all = Feature::ALL.into_iter().chain([Feature::Recovery]).chain(Feature::EXTRA);
    Some(all.find(is_named).expect("a feature"))
}

/// Returns the program of a seed. It has the feature in focus and few others, or without a focus
/// any features.
pub fn program(seed: u64, focus: Option<Feature>) -> Program {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    rng.set_stream(focus.map_or(0, |focus| focus as u64 + 1));
    let mut features = Vec::from_iter(focus);
    while features.is_empty() || rng.random_ratio(if focus.is_some() { 45 } else { 55 }, 100) {
        features.extend(Feature::ALL.choose(&mut rng));
    }
    let mut extra_rng = ChaCha8Rng::seed_from_u64(seed);
    extra_rng.set_stream(u64::MAX);
    for feature in Feature::EXTRA {
        if extra_rng.random_ratio(8, 100) {
            features.push(feature);
        }
    }
    for (feature, partner) in PARTNERS {
        if features.contains(&feature) && !features.contains(&partner) && rng.random_ratio(20, 100)
        {
            features.push(partner);
        }
    }
    if features.contains(&Feature::Recovery) {
        features.push(Feature::Restarts);
    } else if features.contains(&Feature::Restarts) && seed % 4 == 3 {
        features.push(Feature::Recovery);
    }
    let mut generator = Generator {
        rng,
        features,
        program: Program::default(),
        readable: Vec::new(),
        global: Vec::new(),
        durability: BTreeMap::new(),
    };
    let percent_with_three = if generator.has(Feature::Causal) { 75 } else { 20 };
    generator.program.nodes = if generator.chance(percent_with_three) { 3 } else { 2 };
    for (name, columns) in [("node", 1), ("restarted", 0), ("crashed", 0)] {
        generator.program.relations.push(Relation {
            name: name.to_string(),
            columns,
            ..Relation::default()
        });
    }
    generator.add_protocol();
    generator.add_questions();
    generator.program.resolve_helpers();
    if generator.has(Feature::Forall) {
        generator.add_foralls();
    }
    if generator.has(Feature::Comprehensions) {
        generator.add_comprehensions();
    }
    if generator.has(Feature::Converge) {
        generator.add_convergence();
    }
    generator.add_restrictions();
    generator.add_orders();
    generator.add_faults();
    if generator.has(Feature::Maybe) && prover::HAS_SOLVER {
        generator.add_maybe_with_body();
    } else {
        generator.add_unknowns();
    }
    if generator.has(Feature::OwnNode) {
        generator.add_own_node();
    }
    generator.choose_spelling();
    generator.program
}

fn atom(relation: RelationId, terms: Vec<Term>) -> Atom {
    Atom { relation, location: HERE, terms }
}

/// A relation of integers that later rules can read.
#[derive(Clone, Copy)]
struct Readable {
    relation: RelationId,
    /// Whether its facts hold only in a step that gets an event, a message or a timer.
    transient: bool,
}

struct Generator {
    rng: ChaCha8Rng,
    /// The features of the program. A fault occurs as often as its limit says.
    features: Vec<Feature>,
    program: Program,
    readable: Vec<Readable>,
    /// The relations of integers that have no location.
    global: Vec<RelationId>,
    /// Whether a relation is durable, if that is not left to chance.
    durability: BTreeMap<RelationId, bool>,
}

impl Generator {
    fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.rng.random_ratio(percent, 100)
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items.choose(&mut self.rng).expect("an item").clone()
    }

    fn node(&mut self) -> Node {
        self.rng.random_range(0..self.program.nodes)
    }

    fn constant(&mut self) -> Term {
        Term::Integer(self.rng.random_range(1..=2))
    }

    /// Adds a relation. No name is a part of another name.
    fn relation(&mut self, prefix: &str, columns: usize) -> RelationId {
        let id = self.program.relations.len();
        self.program.relations.push(Relation {
            name: format!("{prefix}{id:02}"),
            columns,
            ..Relation::default()
        });
        id
    }

    fn rule(&mut self, kind: RuleKind, head: Atom, body: Vec<Literal>) {
        self.program.rules.push(Rule { kind, head, body });
    }

    fn fact(&mut self, relation: RelationId, node: Node, terms: Vec<Term>, step: Option<u8>) {
        self.program.facts.push(Given {
            atom: Atom { relation, location: Term::Node(node), terms },
            step,
            maybe: false,
        });
    }

    /// Picks a relation to read. Later relations are more likely, so that most rules matter.
    fn source(&mut self, transient: bool) -> RelationId {
        let fitting: Vec<_> = self
            .readable
            .iter()
            .filter(|readable| readable.transient || !transient)
            .copied()
            .collect();
        let back = (1..fitting.len()).take_while(|_| self.chance(35)).count();
        fitting[fitting.len() - 1 - back].relation
    }

    /// Returns an atom that has the term in one column.
    fn reading(&mut self, relation: RelationId, term: Term) -> Atom {
        let mut terms = vec![Term::Anonymous; self.program.relations[relation].columns];
        let column = self.rng.random_range(0..terms.len());
        terms[column] = term;
        atom(relation, terms)
    }

    /// Returns a body that binds `X`.
    fn body(&mut self, transient: bool) -> Vec<Literal> {
        let (first, second) = (self.source(transient), self.source(false));
        let mut body = vec![Literal::Positive(self.reading(first, X))];
        let comparison = self.pick(&[Comparison::Different, Comparison::Less, Comparison::AtLeast]);
        let constant = self.constant();
        match self.rng.random_range(0..14) {
            0 => body.push(Literal::Compare(X, comparison, constant)),
            1 => body.extend([
                Literal::Positive(self.reading(second, Y)),
                Literal::Compare(X, comparison, Y),
            ]),
            2 => body.push(Literal::Positive(self.reading(second, constant))),
            3 => body.push(Literal::Negated(self.reading(second, constant))),
            4 if first != second => body.push(Literal::Negated(self.reading(second, X))),
            _ => {}
        }
        body
    }

    /// Returns the arguments of a head. Each is `X` or a constant.
    fn terms(&mut self, columns: usize) -> Vec<Term> {
        (0..columns)
            .map(
                |_| {
                    if self.chance(if columns == 1 { 85 } else { 55 }) {
                        X
                    } else {
                        self.constant()
                    }
                },
            )
            .collect()
    }

    /// Adds the operational rules. Timers and inputs multiply the states, so programs with them
    /// have fewer messages.
    fn add_protocol(&mut self) {
        let has_timers = [Feature::Timers, Feature::Timely, Feature::Durations]
            .iter()
            .any(|&feature| self.has(feature));
        let is_small = has_timers || self.has(Feature::May) || self.has(Feature::Must);
        let has_relays = self.has(Feature::Causal) || self.has(Feature::Durations);
        let wants_one_value =
            (is_small || has_relays || self.has(Feature::Maybe)) && !self.has(Feature::Sorted);
        let values = if wants_one_value && self.chance(65) { 1 } else { 2 };
        self.add_events(values);
        if self.has(Feature::Restarts) && self.chance(35) {
            self.add_recovery();
        }
        if self.has(Feature::May) {
            self.add_may();
        }
        let has_rounds = is_small && self.chance(if self.has(Feature::Timely) { 55 } else { 15 });
        if has_rounds {
            self.add_rounds(has_timers);
        } else if has_relays {
            self.add_relays();
        } else {
            let is_early = has_timers && self.chance(50);
            if is_early {
                self.add_timer();
            }
            if self.has(Feature::Converge) && self.chance(80) {
                self.add_broadcast();
            } else if self.has(Feature::History) {
                // Some history rules need a message of integers.
                self.add_message(1);
            } else if self.has(Feature::OwnNode) && self.chance(40) {
                self.add_signed_message();
            } else if self.has(Feature::Comprehensions) && self.chance(40) {
                self.add_whole_set_message();
            } else {
                self.add_message(1);
            }
            if !is_small && self.chance(25) {
                self.add_message(1);
            }
            if has_timers && (!is_early || self.chance(20)) {
                self.add_timer();
            }
        }
        if has_timers && !has_rounds && self.chance(12) {
            self.add_brief_timer();
        }
        if has_relays || self.has(Feature::Sorted) {
            self.add_overtaking();
        }
        self.add_fairness();
        for _ in 0..self.rng.random_range(1..=2) {
            self.add_state();
        }
        if !has_rounds && self.chance(if is_small { 25 } else { 40 }) {
            self.add_message(0);
            self.add_state();
        }
        // A node that never rests lets timers fire in a busy system.
        if self.chance(if self.has(Feature::Timely) { 25 } else { 10 }) {
            self.add_blinker();
        }
        if self.has(Feature::Snapshots) || self.has(Feature::Helpers) {
            for _ in 0..self.rng.random_range(1..=2) {
                self.add_fleeting();
            }
        }
        if self.has(Feature::Recovery) && self.chance(80) {
            self.add_race_with_recovery();
        }
        self.add_feedback();
    }

    fn add_events(&mut self, values: i64) {
        let go = self.relation("go", 1);
        let is_static = self.chance(12);
        let has_twin = self.program.nodes == 3 && values == 1 && self.chance(50);
        for value in 1..=values {
            let node = if has_twin || self.chance(70) { 0 } else { self.node() };
            let step = if value == 2 && self.chance(35) { LAST_EVENT } else { 1 };
            self.fact(go, node, vec![Term::Integer(value)], (!is_static).then_some(step));
        }
        if has_twin {
            self.fact(go, 2, vec![Term::Integer(1)], (!is_static).then_some(1));
        }
        self.readable.push(Readable { relation: go, transient: !is_static });
    }

    /// Returns the address of a message, which is mostly the node `to`. Adds the literal that binds
    /// the address.
    fn address(&mut self, to: Node, body: &mut Vec<Literal>) -> Term {
        let pair = |first, second| Term::Pair(Box::new((first, second)));
        let (stored, pattern) = match self.rng.random_range(0..20) {
            0 => return HERE,
            1 => {
                body.push(Literal::Positive(atom(NODE, vec![THERE])));
                return THERE;
            }
            2 | 3 => (Term::Node(to), THERE),
            4 | 5 => (pair(Term::Node(to), Term::Integer(1)), pair(THERE, Term::Anonymous)),
            _ => return Term::Node(to),
        };
        let route = self.relation("route", 1);
        for node in 0..self.program.nodes {
            self.fact(route, node, vec![stored.clone()], None);
        }
        body.push(Literal::Positive(atom(route, vec![pattern])));
        THERE
    }

    /// Adds a rule that does not send in every step.
    fn add_sender(&mut self, relation: RelationId, to: Node, terms: Vec<Term>) {
        let once = self.chance(45) || !self.readable.iter().any(|readable| readable.transient);
        let mut body = self.body(!once);
        let location = self.address(to, &mut body);
        self.rule(
            if once { RuleKind::Once } else { RuleKind::Async },
            Atom { relation, location, terms },
            body,
        );
    }

    fn add_message(&mut self, to: Node) {
        let columns = if self.chance(20) { 2 } else { 1 };
        let relation = self.relation("m", columns);
        for _ in 0..if self.chance(12) { 2 } else { 1 } {
            let terms = self.terms(columns);
            self.add_sender(relation, to, terms);
        }
        let kept = self.chance(25);
        self.program.relations[relation].kept = kept;
        self.readable.push(Readable { relation, transient: !kept });
    }

    fn add_state(&mut self) {
        let relation = match self.rng.random_range(0..16) {
            _ if self.has(Feature::Duplications) && self.chance(40) => self.add_repetition(),
            14 | 15 => self.add_repetition(),
            0 | 1 => self.add_store(1),
            2 => self.add_keyed(),
            3 => self.add_sealed(),
            4..=6 => self.add_first_wins(),
            7 | 8 => self.add_last_wins(),
            9..=11 => self.add_table(),
            _ => self.add_lattice(),
        };
        self.readable.push(Readable { relation, transient: false });
    }

    fn add_store(&mut self, columns: usize) -> RelationId {
        let store = self.relation("store", columns);
        self.program.relations[store].kept = true;
        let (kind, terms, body) = (
            self.pick(&[RuleKind::Deductive, RuleKind::Next]),
            self.terms(columns),
            self.body(false),
        );
        self.rule(kind, atom(store, terms), body);
        if self.chance(20) {
            let (node, terms) = (self.node(), (0..columns).map(|_| self.constant()).collect());
            self.fact(store, node, terms, Some(1));
        }
        store
    }

    fn add_keyed(&mut self) -> RelationId {
        let store = self.add_store(2);
        self.program.relations[store].property = Some(Property::Key(self.rng.random_range(0..2)));
        store
    }

    fn add_sealed(&mut self) -> RelationId {
        let (seal, store) = (self.add_store(1), self.add_store(2));
        self.program.relations[store].property =
            Some(Property::Seal(seal, self.pick(&[None, None, Some(1), Some(2)])));
        store
    }

    fn add_first_wins(&mut self) -> RelationId {
        let first = self.relation("first", 1);
        self.program.relations[first].kept = true;
        let mut body = self.body(false);
        body.push(Literal::Negated(atom(first, vec![Term::Anonymous])));
        self.rule(RuleKind::Next, atom(first, vec![X]), body);
        first
    }

    fn add_last_wins(&mut self) -> RelationId {
        let (last, source) = (self.relation("last", 1), self.source(false));
        let (write, any_write) = (self.reading(source, X), self.reading(source, Term::Anonymous));
        let row = atom(last, vec![X]);
        self.rule(RuleKind::Next, row.clone(), vec![Literal::Positive(write)]);
        self.rule(
            RuleKind::Next,
            row.clone(),
            vec![Literal::Positive(row), Literal::Negated(any_write)],
        );
        last
    }

    /// Adds a relation for the facts that hold in two different steps.
    fn add_repetition(&mut self) -> RelationId {
        let (seen, again) = (self.relation("seen", 1), self.relation("again", 1));
        let mut body = self.body(self.readable.iter().any(|readable| readable.transient));
        self.rule(RuleKind::Next, atom(seen, vec![X]), body.clone());
        body.push(Literal::Positive(atom(seen, vec![X])));
        self.rule(RuleKind::Deductive, atom(again, vec![X]), body);
        self.program.relations[seen].kept = true;
        self.program.relations[again].kept = true;
        self.readable.push(Readable { relation: seen, transient: false });
        again
    }

    fn add_table(&mut self) -> RelationId {
        let columns = self.rng.random_range(2..=3);
        let table = self.relation("t", columns);
        self.program.relations[table].storage = Storage::Table;
        self.program.relations[table].property = Some(Property::Key(0));
        let has_row = self.chance(70);
        if has_row {
            self.fact(table, 1, vec![Term::Integer(1); columns], Some(1));
        }
        for index in 0..self.rng.random_range(1..=3) {
            let change = RuleKind::Change(self.rng.random_range(1..columns));
            let kind = self.pick(&[RuleKind::Replace, change, change, RuleKind::Delete]);
            let (kind, columns) = match kind {
                RuleKind::Delete if has_row || index > 0 => (kind, 1),
                RuleKind::Change(_) if has_row || index > 0 => (kind, 2),
                _ => (RuleKind::Replace, columns),
            };
            let (terms, body) = (self.terms(columns), self.body(false));
            self.rule(kind, atom(table, terms), body);
        }
        table
    }

    /// Adds a relation that merges, and returns a plain relation that reads it.
    fn add_lattice(&mut self) -> RelationId {
        let (cell, is_set) = (self.relation("cell", 1), self.chance(50));
        self.program.relations[cell].storage = if is_set { Storage::Set } else { Storage::Max };
        self.program.relations[cell].kept = self.chance(80);
        let contribution = vec![if is_set { Term::Singleton(Box::new(X)) } else { X }];
        let is_sent = self.chance(30) && self.readable.iter().any(|readable| readable.transient);
        let body = self.body(is_sent);
        if is_sent {
            let location = Term::Node(self.node());
            self.rule(
                RuleKind::Async,
                Atom { relation: cell, location, terms: contribution },
                body,
            );
        } else {
            let kind = self.pick(&[RuleKind::Deductive, RuleKind::Next]);
            self.rule(kind, atom(cell, contribution), body);
        }
        let whole = atom(cell, vec![MERGED]);
        let measure = if is_set { Term::Size(Box::new(MERGED)) } else { MERGED };
        let (term, body) = match self.rng.random_range(0..3) {
            0 if is_set => (X, vec![Literal::Positive(whole), Literal::Element(X, MERGED)]),
            0 | 1 => (measure, vec![Literal::Exact(whole)]),
            _ => {
                let threshold = Literal::Compare(measure, Comparison::AtLeast, Term::Integer(2));
                (self.constant(), vec![Literal::Positive(whole), threshold])
            }
        };
        let view = self.relation("view", 1);
        self.program.relations[view].kept = self.chance(40);
        self.rule(RuleKind::Deductive, atom(view, vec![term]), body);
        view
    }

    /// Adds a relation whose facts hold in every second step.
    fn add_blinker(&mut self) {
        let relation = self.relation("blink", 1);
        let mut body = self.body(false);
        body.push(Literal::Negated(atom(relation, vec![X])));
        self.rule(RuleKind::Next, atom(relation, vec![X]), body);
        self.readable.push(Readable { relation, transient: false });
    }

    fn add_restrictions(&mut self) {
        self.program.timely = self.has(Feature::Timely);
        let percent = if self.has(Feature::Duplications) { 60 } else { 35 };
        if self.has(Feature::Recovery) || self.chance(percent) {
            self.program.serial =
                if self.chance(60) { (0..self.program.nodes).collect() } else { vec![1] };
        }
        if self.chance(35) {
            let is_sent = |&id: &usize| {
                let kinds = [RuleKind::Async, RuleKind::Once];
                !self.program.is_timer(id)
                    && kinds.iter().any(|&kind| self.program.has_rule(kind, id))
            };
            let sent: Vec<RelationId> = (0..self.program.relations.len()).filter(is_sent).collect();
            self.program.connections = match self.rng.random_range(0..4) {
                0 => sent.into_iter().map(|relation| vec![relation]).collect(),
                1 => vec![sent.into_iter().take(self.rng.random_range(1..=2)).collect()],
                _ => vec![Vec::new()],
            };
        }
        if self.chance(15) {
            self.program.drift = Some(self.rng.random_range(1..=2));
        }
    }

    fn add_faults(&mut self) {
        let limit =
            |fault| self.features.iter().filter(|&&feature| feature == fault).take(2).count() as u8;
        let faults = Faults {
            disconnects: 0,
            omissions: limit(Feature::Omissions),
            crashes: limit(Feature::Crashes),
            restarts: limit(Feature::Restarts),
            duplications: limit(Feature::Duplications),
        };
        self.program.faults = faults;
        if faults != Faults::default() && self.chance(35) {
            self.program.faulty = Some(if self.chance(35) { 0 } else { self.node() });
        }
        let percent = self.pick(&[50, 85]);
        for id in 0..self.program.relations.len() {
            let percent = if self.program.is_timer(id) { 50 } else { percent };
            self.program.relations[id].durable =
                faults.restarts > 0 && self.program.is_derived(id) && self.chance(percent);
        }
        for (&id, &is_durable) in &self.durability {
            self.program.relations[id].durable = is_durable;
        }
    }

    fn add_unknowns(&mut self) {
        if !prover::HAS_SOLVER || self.program.facts.len() < 2 || !self.chance(20) {
            return;
        }
        if self.program.facts[0].atom.relation != self.program.facts[1].atom.relation {
            return;
        }
        let (constant, maybe) =
            self.pick(&[(true, false), (true, false), (false, true), (false, true), (true, true)]);
        let (first, second) = self.pick(&[(0, 1), (1, 0)]);
        self.program.facts[first].maybe = maybe;
        if constant {
            self.program.facts[second].atom.terms = vec![Term::Unknown];
            self.program.least = self.pick(&[None, None, Some(1), Some(2)]);
            // A nested body can order `?v` against a count. That is an error for a symbol, which
            // the enumeration does not try.
            self.program.excludes_symbols =
                self.has(Feature::Forall) || self.has(Feature::Comprehensions);
        }
        if self.chance(20) {
            self.program.valuation = Some(self.pick(&self.program.valuations()));
        }
    }

    fn choose_spelling(&mut self) {
        let mut variables = if self.chance(60) {
            HOSTILE.to_vec()
        } else {
            vec!["Me", "This", "That", "Peer", "Value", "Node", "N", "Each", "Some", "Any", "Other"]
        };
        variables.shuffle(&mut self.rng);
        variables.truncate(VARIABLES);
        self.program.spelling.variables = variables;
        self.program.spelling.constants = self.chance(30);
        self.program.spelling.by_option = self.chance(40);
    }
}

/// Returns the text of the program of a seed with the current [`focus`], and its limits on faults.
pub fn text_and_faults(seed: u64) -> (String, model::FaultOptions) {
    let program = program(seed, focus());
    let Faults { omissions, crashes, restarts, duplications, .. } = program.faults;
    let [omissions, crashes, restarts, duplications] =
        [omissions, crashes, restarts, duplications].map(u32::from);
    (
        program.text(),
        model::FaultOptions { omissions, crashes, restarts, duplications, ..Default::default() },
    )
}
