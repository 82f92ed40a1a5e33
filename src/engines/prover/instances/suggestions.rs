//! The assumptions that `prove` may suggest, because a counterexample often has inputs that the
//! author never intended, such as two records at one offset.
//!
//! Any failure can be excluded by some assumption, so a long list of kinds would excuse real bugs.
//! We offer only those that authors usually take for granted ([`Constraint`]), and only if the
//! program's own instance satisfies them. No verdict depends on this module.

use super::inputs::classes_from_end;
use super::{GeneratedInstance, InputFact, InstanceGenerator};
use crate::translate::ClassIndex;
use dedalus::program::{Fact, Program, RelationId, RelationKind, Spelling, Value, When};
use itertools::Itertools as _;
use std::collections::{BTreeMap, BTreeSet};

/// Inclusions between two inputs are made of at most this many pairs of positions.
const MAX_LINKS: usize = 6;

/// Counts the values of a fact: its location is 0, and its first column is 1.
pub(super) type Position = usize;

pub(super) const LOCATION: Position = 0;
const FIRST_COLUMN: Position = 1;

/// An assumption about one input relation, which the program's own instance satisfies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CandidateAssumption {
    pub(super) relation: RelationId,
    pub(super) constraint: Constraint,
}

/// What an assumption says about the facts of its relation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Constraint {
    /// The event happens in these steps, at these nodes or, with `None`, at each. This is only for
    /// events without columns, because fixing data would leave nothing to prove.
    Fixed(BTreeSet<(Option<Value>, When)>),
    /// All nodes have the same facts.
    Shared,
    /// A position has one of these nodes or symbols.
    OneOf(Position, BTreeSet<Value>),
    /// A position has a member of this role.
    HasRole(Position, RelationId),
    /// This many leading columns determine the others.
    Key(usize),
    /// Only one node has facts with a given first column, or without columns, the fact at all.
    OneNode,
    /// A position has no integer below this one.
    AtLeast(Position, i64),
    /// Some values of each fact occur together in another input. Each link has a position here,
    /// and the position there.
    Included { target: RelationId, links: Vec<(Position, Position)> },
}

/// The order in which assumptions are preferred, the most innocent first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    /// It only says how the protocol starts.
    Start,
    /// It only says where the facts are.
    Layout,
    Uniqueness,
    Domain,
    Inclusion,
}

impl CandidateAssumption {
    fn priority(&self) -> Priority {
        use Constraint::*;
        match self.constraint {
            Fixed(_) => Priority::Start,
            Shared | OneOf(LOCATION, _) | HasRole(LOCATION, _) => Priority::Layout,
            Key(_) | OneNode => Priority::Uniqueness,
            OneOf(..) | HasRole(..) | AtLeast(..) => Priority::Domain,
            Included { .. } => Priority::Inclusion,
        }
    }

    /// Whether it asks for facts of another input. A small file satisfies many of these by chance,
    /// so one is only to blame if its [completions](InstanceGenerator::completions) do not fail.
    pub fn is_inclusion(&self) -> bool {
        self.priority() == Priority::Inclusion
    }

    /// Whether it makes another assumption redundant, as a key does a longer one.
    pub fn implies(&self, other: &CandidateAssumption) -> bool {
        use Constraint::*;
        let is_stronger = match (&self.constraint, &other.constraint) {
            (Key(width), Key(other_width)) => width <= other_width,
            (AtLeast(position, bound), AtLeast(other_position, other_bound)) => {
                position == other_position && bound >= other_bound
            }
            (Included { target, links }, Included { target: other_target, links: other_links }) => {
                target == other_target && other_links.iter().all(|link| links.contains(link))
            }
            _ => false,
        };
        self.relation == other.relation && is_stronger
    }

    /// Whether an instance satisfies it.
    pub fn holds_in(&self, instance: &GeneratedInstance) -> bool {
        self.violations(&instance.nodes(), &instance.inputs).is_empty()
    }

    /// Returns the facts that would have to go, or to be added, for it to hold.
    pub(super) fn violations(
        &self,
        nodes: &BTreeSet<Value>,
        inputs: &BTreeSet<InputFact>,
    ) -> BTreeSet<InputFact> {
        let facts = facts_of(inputs, self.relation);
        let those = |is_wrong: &mut dyn FnMut(&InputFact) -> bool| {
            facts.iter().filter(|fact| is_wrong(fact)).cloned().collect()
        };

        match &self.constraint {
            Constraint::Fixed(events) => &facts ^ &self.fixed_facts(events, nodes),
            Constraint::Shared => &at_each_node(&facts, nodes) - &facts,
            Constraint::OneOf(position, values) => {
                those(&mut |fact| !values.contains(&fact.value(*position)))
            }
            Constraint::HasRole(position, role) => {
                let members = projection(inputs, *role, &[FIRST_COLUMN]);
                those(&mut |fact| !members.contains(&vec![fact.value(*position)]))
            }
            Constraint::Key(width) => {
                let mut keys = BTreeSet::new();
                those(&mut |it| !keys.insert((it.node, it.when, it.fact.values[..*width].to_vec())))
            }
            Constraint::OneNode => {
                let mut hosts = BTreeMap::new();
                those(&mut |it| {
                    *hosts.entry(it.fact.values.first().copied()).or_insert(it.node) != it.node
                })
            }
            Constraint::AtLeast(position, bound) => {
                those(&mut |it| it.value(*position).integer().is_some_and(|value| value < *bound))
            }
            Constraint::Included { target, links } => {
                let (here, there): (Vec<Position>, Vec<Position>) = links.iter().copied().unzip();
                let rows = projection(inputs, *target, &there);
                those(&mut |fact| !rows.contains(&fact.values_at(&here)))
            }
        }
    }

    fn fixed_facts(
        &self,
        events: &BTreeSet<(Option<Value>, When)>,
        nodes: &BTreeSet<Value>,
    ) -> BTreeSet<InputFact> {
        let mut facts = BTreeSet::new();
        for &(location, when) in events {
            let hosts = location.map_or_else(|| nodes.clone(), |node| [node].into());
            let fact = Fact { relation: self.relation, values: [].into() };
            facts.extend(hosts.into_iter().map(|node| InputFact {
                node,
                when,
                fact: fact.clone(),
            }));
        }
        facts
    }

    /// Returns the nodes that it requires.
    pub(super) fn hosts(&self) -> BTreeSet<Value> {
        let Constraint::Fixed(events) = &self.constraint else { return BTreeSet::new() };
        events.iter().filter_map(|&(location, _)| location).collect()
    }

    /// Returns its declaration, with the semicolon.
    pub fn declaration(&self, program: &Program) -> String {
        let name = &program.relation(self.relation).name;
        let atom = |variables: &[(Position, &str)]| show_atom(program, self.relation, variables);
        let body = match &self.constraint {
            Constraint::Fixed(_) => return format!("assume fixed {name};"),
            Constraint::Shared => return format!("assume shared {name};"),
            Constraint::Key(width) => return show_key(program, self.relation, *width),
            Constraint::OneOf(position, values) => {
                let variable = variable_at(*position);
                let differs = |&value| format!("{variable} != {}", program.show_value(value));
                let tests = values.iter().map(differs).join(", ");
                format!("{}, {tests}", atom(&[(*position, variable)]))
            }
            Constraint::HasRole(position, role) => {
                let variable = variable_at(*position);
                let role = &program.relation(*role).name;
                let location = if program.spelling == Spelling::Hash { "" } else { "_, " };
                format!("{}, notin {role}({location}{variable})", atom(&[(*position, variable)]))
            }
            Constraint::OneNode => {
                let [first, second] =
                    ["N", "M"].map(|node| atom(&[(LOCATION, node), (FIRST_COLUMN, "X")]));
                format!("{first}, {second}, N != M")
            }
            Constraint::AtLeast(position, bound) => {
                format!("{}, X < {bound}", atom(&[(*position, "X")]))
            }
            Constraint::Included { target, links } => {
                let variable = |here| variable_of_link(links, here);
                let here = Vec::from_iter(links.iter().map(|&(here, _)| (here, variable(here))));
                let there =
                    Vec::from_iter(links.iter().map(|&(here, there)| (there, variable(here))));
                format!("{}, notin {}", atom(&here), show_atom(program, *target, &there))
            }
        };
        format!("assume never {body};")
    }
}

fn variable_at(position: Position) -> &'static str {
    if position == LOCATION { "N" } else { "X" }
}

/// Names the value at a position that one of some links starts from.
fn variable_of_link(links: &[(Position, Position)], position: Position) -> &'static str {
    let first_column = links.iter().map(|&(here, _)| here).find(|&here| here != LOCATION);
    if position == LOCATION || first_column == Some(position) { variable_at(position) } else { "Y" }
}

/// Returns an atom with its location, which has `_` except for some variables.
fn show_atom(program: &Program, relation: RelationId, variables: &[(Position, &str)]) -> String {
    let relation = program.relation(relation);
    let term = |position| {
        let variable = variables.iter().find(|&&(other, _)| other == position);
        variable.map_or("_", |&(_, name)| name)
    };
    let marker = if program.spelling == Spelling::Hash { "#" } else { "" };
    format!("{}({marker}{})", relation.name, (0..=relation.arity).map(term).join(", "))
}

fn show_key(program: &Program, relation: RelationId, width: usize) -> String {
    let relation = program.relation(relation);
    let term = |column: usize| match (column < width, width) {
        (false, _) => "_".to_string(),
        (true, 1) => "K".to_string(),
        (true, _) => format!("K{}", column + 1),
    };
    let location = if program.spelling == Spelling::Hash { "" } else { "N, " };
    format!("key {}({location}{});", relation.name, (0..relation.arity).map(term).join(", "))
}

pub(super) fn facts_of(inputs: &BTreeSet<InputFact>, relation: RelationId) -> BTreeSet<InputFact> {
    inputs.iter().filter(|input| input.fact.relation == relation).cloned().collect()
}

/// Returns the values that the facts of a relation have at some positions.
fn projection(
    inputs: &BTreeSet<InputFact>,
    relation: RelationId,
    positions: &[Position],
) -> BTreeSet<Vec<Value>> {
    let facts = inputs.iter().filter(|input| input.fact.relation == relation);
    facts.map(|fact| fact.values_at(positions)).collect()
}

/// Returns a copy of each fact for each node.
pub(super) fn at_each_node(
    facts: &BTreeSet<InputFact>,
    nodes: &BTreeSet<Value>,
) -> BTreeSet<InputFact> {
    facts.iter().cartesian_product(nodes).map(|(fact, &node)| fact.at_node(node)).collect()
}

impl InstanceGenerator {
    /// Returns the assumptions that could be suggested, with the preferred ones first. Of those
    /// that imply each other, the weakest comes first.
    pub fn candidate_assumptions(&self) -> Vec<CandidateAssumption> {
        let nodes = BTreeSet::from_iter(self.program.nodes.iter().copied());
        let inputs = self.original_inputs();
        let mut relations = Vec::from_iter(self.relations.iter().map(|relation| relation.id));
        relations.retain(|&id| self.roles.iter().all(|role| role.relation != id));
        relations.retain(|&id| !facts_of(&inputs, id).is_empty());

        let mut candidates = Vec::new();
        for &relation in &relations {
            let facts = facts_of(&inputs, relation);
            let mut constraints = self.layouts(relation, &facts);
            // The facts of a lattice merge, so the other kinds would not mean what they say.
            if !self.program.merges(relation) {
                constraints.extend(self.keys(relation, &facts));
                constraints.extend(self.domains(relation, &facts));
                for &target in relations.iter().filter(|&&target| target != relation) {
                    constraints.extend(self.inclusions(relation, target, &inputs));
                }
            }
            let candidate = |constraint| CandidateAssumption { relation, constraint };
            candidates.extend(constraints.into_iter().map(candidate));
        }
        candidates.retain(|candidate| candidate.violations(&nodes, &inputs).is_empty());
        candidates.sort_by_key(CandidateAssumption::priority);
        candidates
    }

    /// Proposes where the facts of a relation are, given those of the program's own instance.
    fn layouts(&self, id: RelationId, facts: &BTreeSet<InputFact>) -> Vec<Constraint> {
        let relation = self.program.relation(id);
        let is_event = relation.kind == RelationKind::Event;
        // Unknown facts cannot be fixed.
        if is_event && relation.arity == 0 && self.program.premises.valuation.is_none() {
            let written = self.program.premises.fixable.iter().filter(|it| it.fact.relation == id);
            return vec![Constraint::Fixed(written.map(|it| (it.node, it.when)).collect())];
        }
        if is_event && relation.lattice.is_some() {
            return Vec::new();
        }

        let hosts = BTreeSet::from_iter(facts.iter().map(|fact| fact.node));
        // A single node shares everything, which says nothing about the author's intent.
        if hosts.len() > 1 && hosts.len() == self.program.nodes.len() && !is_event {
            return vec![Constraint::Shared];
        }
        let has_role = |node: &Value| self.roles.iter().any(|role| role.members.contains(node));
        if hosts.is_subset(&self.fixed_nodes) && !hosts.iter().any(has_role) {
            return vec![Constraint::OneOf(LOCATION, hosts)];
        }
        self.roles.iter().map(|role| Constraint::HasRole(LOCATION, role.relation)).collect()
    }

    /// Proposes what is unique. A single fact is unique in every way, so the file must have
    /// several that could have broken the rule.
    fn keys(&self, id: RelationId, facts: &BTreeSet<InputFact>) -> Vec<Constraint> {
        let relation = self.program.relation(id);
        let is_at_several_nodes = !facts.iter().map(|fact| fact.node).all_equal();

        let mut constraints = Vec::new();
        if facts.len() > 1 {
            constraints.extend((1..relation.arity).rev().map(Constraint::Key));
        }
        if relation.arity == 1 && is_at_several_nodes {
            constraints.push(Constraint::Key(0));
        }
        // A flag such as `leader(#a)` picks one of several nodes.
        let is_flag = relation.arity == 0 && relation.kind == RelationKind::Static;
        if is_at_several_nodes || (is_flag && self.program.nodes.len() > 1) {
            constraints.push(Constraint::OneNode);
        }
        constraints
    }

    /// Proposes which values each column has.
    fn domains(&self, id: RelationId, facts: &BTreeSet<InputFact>) -> Vec<Constraint> {
        let mut constraints = Vec::new();
        for (position, class) in self.classes(id).into_iter().enumerate().skip(1) {
            if class == self.rules.node_class {
                let roles = self.roles.iter().map(|role| role.relation);
                constraints.extend(roles.map(|role| Constraint::HasRole(position, role)));
            } else if facts.iter().all(|fact| fact.value(position).integer().is_some()) {
                constraints.extend([0, 1].map(|bound| Constraint::AtLeast(position, bound)));
            } else {
                let constants = self.rules.constants.iter().filter(|it| it.class == class);
                let symbols = constants.map(|it| it.value).filter(|it| it.symbol().is_some());
                constraints.push(Constraint::OneOf(position, symbols.collect()));
            }
        }
        constraints
    }

    /// Proposes which values of a relation also occur in `target`, alone or in pairs, and at any
    /// node or at the same one.
    fn inclusions(
        &self,
        id: RelationId,
        target: RelationId,
        inputs: &BTreeSet<InputFact>,
    ) -> Vec<Constraint> {
        if self.program.merges(target) {
            return Vec::new();
        }
        let (classes, target_classes) = (self.classes(id), self.classes(target));
        let is_link = |&(here, there): &(Position, Position)| {
            classes[here] == target_classes[there]
                && projection(inputs, id, &[here]).is_subset(&projection(inputs, target, &[there]))
        };
        let positions =
            (LOCATION..classes.len()).cartesian_product(FIRST_COLUMN..target_classes.len());
        let possible = Vec::from_iter(positions.filter(is_link).take(MAX_LINKS));

        let mut constraints = Vec::new();
        for links in (1..=2).flat_map(|count| possible.iter().copied().combinations(count)) {
            if links.iter().map(|&(_, there)| there).all_unique() {
                let at_same_node = [&[(LOCATION, LOCATION)], &links[..]].concat();
                let inclusion = |links| Constraint::Included { target, links };
                constraints.extend([links, at_same_node].map(inclusion));
            }
        }
        constraints
    }

    /// Returns the class of each [`Position`] of an input.
    pub(super) fn classes(&self, id: RelationId) -> Vec<ClassIndex> {
        let columns = classes_from_end(&self.rules, id).take(self.program.relation(id).arity);
        let mut classes = Vec::from_iter(columns.chain([self.rules.node_class]));
        classes.reverse();
        classes
    }

    /// Generates only such instances from now on as satisfy an assumption.
    pub fn assume(&mut self, assumption: CandidateAssumption) {
        self.fixed_nodes.extend(assumption.hosts());
        self.assumed.push(assumption);
    }
}
