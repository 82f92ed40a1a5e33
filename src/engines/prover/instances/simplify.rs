//! Changes an instance a little, in order to find out what makes it fail.
//!
//! A random instance breaks many [candidate assumptions](super::suggestions), most of them by
//! chance. So the caller moves on to a simpler instance as long as that fails too. What is still
//! broken then is what the failure needs, and if nothing is, it is probably a real bug.

use super::inputs::Domain;
use super::suggestions::{
    CandidateAssumption, Constraint, LOCATION, Position, at_each_node, facts_of,
};
use super::{GeneratedInstance, InputFact, InstanceGenerator};
use dedalus::program::{Fact, RelationId, RelationKind, Value, When};
use itertools::Itertools as _;
use std::cmp::Ordering;
use std::collections::BTreeSet;

/// The maximum number of [completions](InstanceGenerator::completions) of an instance.
const MAX_COMPLETIONS: usize = 8;

/// They are selected from at most this many.
const MAX_FILLINGS: usize = 256;

/// In an instance with more facts than this, large parts are removed first, and no value is
/// changed.
const MANY_FACTS: usize = 64;

/// Nodes and inputs that may not be a valid instance.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Draft {
    nodes: BTreeSet<Value>,
    inputs: BTreeSet<InputFact>,
}

impl Draft {
    fn of(instance: &GeneratedInstance) -> Draft {
        Draft { nodes: instance.nodes(), inputs: instance.inputs.clone() }
    }

    /// Counts the violations of each candidate that is no inclusion. The copies of a fact count
    /// once, so that giving it to all nodes makes nothing worse.
    fn violation_counts(&self, candidates: &[CandidateAssumption]) -> Vec<usize> {
        let count = |candidate: &CandidateAssumption| {
            let violations = candidate.violations(&self.nodes, &self.inputs);
            violations.iter().map(|input| &input.fact).unique().count()
        };
        candidates.iter().filter(|candidate| !candidate.is_inclusion()).map(count).collect()
    }

    /// Returns this draft with what `change` makes of each input.
    fn map(&self, change: impl Fn(&InputFact) -> Option<InputFact>) -> Draft {
        Draft { nodes: self.nodes.clone(), inputs: self.inputs.iter().filter_map(change).collect() }
    }

    /// Gives all nodes the facts of a relation.
    fn share(&mut self, relation: RelationId) {
        let copies = at_each_node(&facts_of(&self.inputs, relation), &self.nodes);
        self.inputs.extend(copies);
    }
}

impl InstanceGenerator {
    /// Iterates over the valid instances that are smaller, or that violate fewer of the
    /// `candidates`. None of them violates any candidate more often, apart from inclusions.
    pub fn simpler<'g>(
        &'g self,
        instance: &GeneratedInstance,
        candidates: &'g [CandidateAssumption],
    ) -> impl Iterator<Item = GeneratedInstance> + 'g {
        let draft = Draft::of(instance);
        let counts = draft.violation_counts(candidates);
        let compare = move |other: &Draft| {
            let others = other.violation_counts(candidates);
            let is_worse = others.iter().zip(&counts).any(|(other, count)| other > count);
            if is_worse { Ordering::Greater } else { others.cmp(&counts) }
        };

        let smaller = smaller_drafts(&draft).into_iter().filter({
            let compare = compare.clone();
            move |other| compare(other).is_le()
        });
        // There are many changes, so they are only made if no smaller instance has served.
        let changed = std::iter::once(draft).flat_map(|draft| self.changed(&draft, candidates));
        let better = changed.filter(move |other| compare(other).is_lt());
        smaller.chain(better).filter_map(|it| self.build(&it.nodes, it.inputs))
    }

    /// Returns drafts in which some violation of the candidates may be gone.
    fn changed(&self, draft: &Draft, candidates: &[CandidateAssumption]) -> BTreeSet<Draft> {
        let mut drafts = BTreeSet::new();
        for candidate in candidates.iter().filter(|candidate| !candidate.is_inclusion()) {
            let violations = candidate.violations(&draft.nodes, &draft.inputs);
            match candidate.constraint {
                _ if violations.is_empty() || draft.inputs.len() > MANY_FACTS => {}
                Constraint::Fixed(_) | Constraint::Shared => {
                    let mut repaired = self.with_nodes(draft, &candidate.hosts(), candidates);
                    let violations = candidate.violations(&repaired.nodes, &repaired.inputs);
                    repaired.inputs = &repaired.inputs ^ &violations;
                    drafts.insert(repaired);
                }
                _ => {
                    for input in facts_of(&draft.inputs, candidate.relation) {
                        drafts.extend(self.with_other_values(draft, &input));
                    }
                }
            }
        }
        drafts
    }

    /// Adds nodes of the program's own instance, with their roles and the shared facts.
    fn with_nodes(
        &self,
        draft: &Draft,
        added: &BTreeSet<Value>,
        candidates: &[CandidateAssumption],
    ) -> Draft {
        let mut larger = Draft { nodes: &draft.nodes | added, inputs: draft.inputs.clone() };
        let mut memberships = self.original_inputs();
        memberships.retain(|input| self.is_role_fact(input) && added.contains(&input.value(1)));
        larger.inputs.extend(at_each_node(&memberships, &larger.nodes));
        for relation in self.relations_shared_in(draft, candidates) {
            larger.share(relation);
        }
        larger
    }

    /// Returns the relations that all nodes must have in common, or that they have in a draft as
    /// they do in the program's own instance.
    fn relations_shared_in(
        &self,
        draft: &Draft,
        candidates: &[CandidateAssumption],
    ) -> BTreeSet<RelationId> {
        let is_shared = |candidate: &&CandidateAssumption| {
            candidate.constraint == Constraint::Shared
                && candidate.violations(&draft.nodes, &draft.inputs).is_empty()
        };
        let mut shared = self.shared_relations();
        shared.extend(candidates.iter().filter(is_shared).map(|candidate| candidate.relation));
        shared
    }

    /// Replaces one value of an input: there alone, in its copies at all nodes, or wherever it
    /// occurs, since a join may need it to stay equal to others.
    fn with_other_values(&self, draft: &Draft, input: &InputFact) -> Vec<Draft> {
        let mut drafts = Vec::new();
        for (position, class) in self.classes(input.fact.relation).into_iter().enumerate() {
            let old = input.value(position);
            for new in self.values_at(input.fact.relation, position, &draft.nodes) {
                let replace_if = |is_selected: bool, other: &InputFact| {
                    Some(if is_selected { other.with_value(position, new) } else { other.clone() })
                };
                drafts.push(draft.map(|other| replace_if(other == input, other)));
                drafts.push(draft.map(|other| replace_if(other.fact == input.fact, other)));

                drafts.push(draft.map(|other| {
                    let mut renamed = other.clone();
                    let classes = self.classes(other.fact.relation);
                    for position in classes.into_iter().positions(|other| other == class) {
                        if other.value(position) == old && !self.is_role_fact(other) {
                            renamed = renamed.with_value(position, new);
                        }
                    }
                    Some(renamed)
                }));
            }
        }
        drafts
    }

    /// Returns the values that random facts have at a position.
    fn values_at(&self, id: RelationId, position: Position, nodes: &BTreeSet<Value>) -> Vec<Value> {
        let domains = self.input_relation(id).map_or(&[][..], |relation| &relation.domains);
        match position.checked_sub(1).and_then(|column| domains.get(column)) {
            Some(Domain::Values(values)) => values.clone(),
            Some(Domain::Nodes) | None => nodes.iter().copied().collect(),
        }
    }

    /// Returns a few instances that also have the facts which an
    /// [inclusion](CandidateAssumption::is_inclusion) misses. They differ in the values that it
    /// leaves open, and violate as few of the `candidates` as possible.
    pub fn completions(
        &self,
        instance: &GeneratedInstance,
        inclusion: &CandidateAssumption,
        candidates: &[CandidateAssumption],
    ) -> Vec<GeneratedInstance> {
        let Constraint::Included { target, links } = &inclusion.constraint else {
            return Vec::new();
        };
        let draft = Draft::of(instance);
        let violations = inclusion.violations(&draft.nodes, &draft.inputs);
        let is_shared = self.relations_shared_in(&draft, candidates).contains(target);
        let relation = self.program.relation(*target);
        let when = if relation.kind == RelationKind::Event { When::Step(1) } else { When::Always };

        let choices = (0..=relation.arity).map(|position| {
            let mut values = self.values_at(*target, position, &draft.nodes);
            if links.iter().any(|&(_, there)| there == position) {
                values.truncate(1);
            }
            values
        });
        let mut drafts = BTreeSet::new();
        for values in choices.multi_cartesian_product().take(MAX_FILLINGS) {
            let fact = Fact { relation: *target, values: values[1..].into() };
            let filling = InputFact { node: values[LOCATION], when, fact };
            let mut completed = draft.clone();
            for violation in &violations {
                let copy =
                    |fact: InputFact, &(here, there)| fact.with_value(there, violation.value(here));
                completed.inputs.insert(links.iter().fold(filling.clone(), copy));
            }
            if is_shared {
                completed.share(*target);
            }
            drafts.insert(completed);
        }

        let valid = drafts.into_iter().filter_map(|it| self.build(&it.nodes, it.inputs));
        let total = |it: &GeneratedInstance| -> usize {
            Draft::of(it).violation_counts(candidates).into_iter().sum()
        };
        let mut best = valid.min_set_by_key(total);
        best.truncate(MAX_COMPLETIONS);
        best
    }
}

/// Returns the drafts that have one node or some facts less, or an event moved to the first step.
fn smaller_drafts(draft: &Draft) -> Vec<Draft> {
    let without = |is_removed: &dyn Fn(&InputFact) -> bool| {
        draft.map(|input| if is_removed(input) { None } else { Some(input.clone()) })
    };

    let mut drafts = Vec::new();
    for node in &draft.nodes {
        let mut smaller = without(&|input| input.values().contains(node));
        smaller.nodes.remove(node);
        drafts.push(smaller);
    }
    let facts = Vec::from_iter(draft.inputs.iter().map(|input| &input.fact).sorted().dedup());
    if draft.inputs.len() > MANY_FACTS {
        for parts in [2, 4, 8, 16] {
            for chunk in facts.chunks(facts.len().div_ceil(parts)) {
                drafts.push(without(&|input| chunk.binary_search(&&input.fact).is_ok()));
            }
        }
    }
    // A fact that all nodes must share can only go at all of them.
    for (fact, copies) in draft.inputs.iter().into_group_map_by(|it| &it.fact).into_iter().sorted()
    {
        drafts.push(without(&|input| input.fact == *fact));
        if copies.len() > 1 {
            drafts.extend(copies.into_iter().map(|copy| without(&|input| input == copy)));
        }
    }
    for event in draft.inputs.iter().filter(|input| matches!(input.when, When::Step(2..))) {
        let mut earlier = without(&|input| input == event);
        earlier.inputs.insert(InputFact { when: When::Step(1), ..event.clone() });
        drafts.push(earlier);
    }
    drafts
}
