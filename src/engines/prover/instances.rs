//! Generates random *instances* of a program, which are networks with their input facts. Each
//! satisfies the program's assumptions, and is either its own instance with a few changes, or a new
//! one that usually has at most five nodes.
//!
//! They serve to look for counterexamples to a claim about all instances, to discard wrong guesses
//! of the prover, and to audit its proofs.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`inputs`] | the values that input facts may have, and random facts with them |
//! | [`generate`] | random, tiny and odd instances |
//! | [`directed`] | instances with the numbers that certain rules need |
//! | [`nearby`] | instances near another one, or near a model of the solver |
//! | [`repair`] | makes random inputs satisfy the assumptions |
//! | [`build`] | turns nodes and inputs into a program, and checks it |
//! | [`simplify`] | smaller and more natural versions of an instance that fails |
//! | [`suggestions`] | the assumptions that could rule out such an instance |
//! | [`trace`] | random runs of an instance |
#![expect(
    clippy::disallowed_fields,
    clippy::disallowed_methods,
    reason = "these modules vary and run single instances"
)]

mod build;
mod directed;
pub(crate) mod generate;
mod inputs;
mod nearby;
mod repair;
mod simplify;
mod suggestions;
pub(crate) mod trace;

pub use suggestions::CandidateAssumption;

use crate::translate::{ClausalProgram, SerialNodes, named_nodes, roles, serial_nodes, translate};
use dedalus::program::{Fact, Program, RelationId, Spelling, SymbolId, Symbols, Value, When};
use inputs::InputRelation;
use itertools::{Itertools as _, chain};
use std::collections::{BTreeMap, BTreeSet};
use suggestions::{Constraint, LOCATION, Position};

/// A network grows up to this size, unless the program needs more nodes.
const MAX_NODES: usize = 5;

/// The number of new symbols for values other than nodes.
const NEW_VALUES: usize = 2;

/// The program's own instance is not varied if it has more facts than this.
const MAX_FACTS: usize = 512;

/// A fact that an instance gives to a node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct InputFact {
    node: Value,
    when: When,
    fact: Fact,
}

impl InputFact {
    /// Iterates over its location and its columns.
    fn values(&self) -> impl Iterator<Item = Value> {
        std::iter::once(self.node).chain(self.fact.values.iter().copied())
    }

    fn value(&self, position: Position) -> Value {
        if position == LOCATION { self.node } else { self.fact.values[position - 1] }
    }

    fn values_at(&self, positions: &[Position]) -> Vec<Value> {
        positions.iter().map(|&position| self.value(position)).collect()
    }

    fn with_value(&self, position: Position, value: Value) -> InputFact {
        if position == LOCATION {
            return self.at_node(value);
        }
        let mut changed = self.clone();
        changed.fact.values[position - 1] = value;
        changed
    }

    /// Returns the same fact at another node.
    fn at_node(&self, node: Value) -> InputFact {
        InputFact { node, ..self.clone() }
    }
}

/// An instance of a program that satisfies its assumptions.
#[derive(Debug, Clone)]
pub struct GeneratedInstance {
    inputs: BTreeSet<InputFact>,
    /// The program with this instance. It has further symbols whose names are not meant for users,
    /// so print it with [`InstanceGenerator::text`].
    pub program: Program,
}

impl GeneratedInstance {
    fn nodes(&self) -> BTreeSet<Value> {
        self.program.nodes.iter().copied().collect()
    }

    /// Whether no node has more than a dozen facts of one relation, so that joins are cheap.
    fn is_small(&self) -> bool {
        let mut counts = BTreeMap::new();
        for input in &self.inputs {
            *counts.entry((input.node, input.fact.relation)).or_insert(0) += 1;
        }
        counts.values().all(|&count| count <= 12)
    }
}

/// A role, as `nodes replica[3];` declares it.
#[derive(Debug)]
struct NodeRole {
    relation: RelationId,
    members: BTreeSet<Value>,
}

fn roles_of(program: &Program) -> Vec<NodeRole> {
    roles(program).into_iter().map(|(relation, members)| NodeRole { relation, members }).collect()
}

/// Creates instances of a program. The same seed always gives the same instance.
///
/// ```
/// use prover::instances::InstanceGenerator;
///
/// let text = "nodes a, b; output heavy; weight(#a, 7); heavy() :- weight(W), W > 5;";
/// let program = model::program(text).expect("the program is valid");
/// let generator = InstanceGenerator::new(&program);
///
/// // Seed 0 gives the program's own instance.
/// let instance = generator.instance(0).unwrap();
/// assert_eq!(generator.text(&instance), "nodes a, b; weight(#a, 7);");
/// ```
#[derive(Debug)]
pub struct InstanceGenerator {
    /// The program, with further symbols for `new_nodes` and `new_values`.
    program: Program,
    rules: ClausalProgram,
    /// Whether the program had more than [`MAX_FACTS`] facts. Then `program` has none of them.
    is_large: bool,
    new_nodes: Vec<Value>,
    new_values: Vec<Value>,
    /// The input relations that some rule reads.
    relations: Vec<InputRelation>,
    roles: Vec<NodeRole>,
    serial: SerialNodes,
    /// The nodes that every instance has, with the same role as in the program, or with none.
    fixed_nodes: BTreeSet<Value>,
    /// What the instances satisfy beside the program's assumptions ([`Self::assume`]).
    assumed: Vec<CandidateAssumption>,
}

impl InstanceGenerator {
    /// Prepares the instances of a program.
    pub fn new(program: &Program) -> Self {
        InstanceGenerator::with_rules(program, &translate(program))
    }

    /// Like [`Self::new`], if the program is already translated.
    pub(crate) fn with_rules(program: &Program, rules: &ClausalProgram) -> Self {
        let (symbols, new_symbols) = with_new_symbols(&program.symbols, MAX_NODES + NEW_VALUES);
        let (new_nodes, new_values) = new_symbols.split_at(MAX_NODES);

        let roles = roles_of(program);
        let mut fixed_nodes = named_nodes(program);
        // A fact outside the network would be an error.
        fixed_nodes.extend(program.premises.facts.iter().filter_map(|written| written.node));
        if !roles.is_empty() {
            let has_role = |node: &Value| roles.iter().any(|role| role.members.contains(node));
            fixed_nodes.extend(program.nodes.iter().filter(|node| !has_role(node)));
        }

        let is_large = program.facts.len() > MAX_FACTS;
        let facts = if is_large { Vec::new() } else { program.facts.clone() };
        InstanceGenerator {
            program: Program { symbols, facts, ..program.clone() },
            rules: rules.clone(),
            is_large,
            new_nodes: new_nodes.to_vec(),
            new_values: new_values.to_vec(),
            relations: inputs::input_relations(program, rules, new_values),
            roles,
            serial: serial_nodes(program),
            fixed_nodes,
            assumed: Vec::new(),
        }
    }

    /// Returns whether the program has roles, which its instances must keep.
    fn has_roles(&self) -> bool {
        !self.roles.is_empty()
    }

    fn is_role_fact(&self, input: &InputFact) -> bool {
        self.roles.iter().any(|role| role.relation == input.fact.relation)
    }

    /// Returns an instance as `--instance` reads it, such as `nodes a, n1; put(#a, v1)@2;`.
    pub fn text(&self, instance: &GeneratedInstance) -> String {
        instance.text_with(&self.new_names(instance))
    }

    /// Lists the facts of an instance that breaks an assumption, without its network and its roles,
    /// as in `put(#a, v1)@2; no start`.
    pub fn summary(&self, instance: &GeneratedInstance, broken: &CandidateAssumption) -> String {
        let mut inputs = instance.inputs.clone();
        inputs.retain(|input| !self.is_role_fact(input));
        let mut texts = instance.show_facts(&inputs, &self.new_names(instance));

        let is_absent = inputs.iter().all(|input| input.fact.relation != broken.relation);
        if is_absent && matches!(broken.constraint, Constraint::Fixed(_)) {
            texts.push(format!("no {}", self.program.relation(broken.relation).name));
        }
        texts.join("; ")
    }

    /// Returns names for the symbols that the program does not have.
    fn new_names(&self, instance: &GeneratedInstance) -> BTreeMap<&Value, String> {
        let program = &instance.program;
        let mut new_names = BTreeMap::new();
        new_names.extend(self.new_nodes.iter().zip(unused_names(program, "n")));
        new_names.extend(self.new_values.iter().zip(unused_names(program, "v")));

        // Such an instance comes with `--const`, after which `serial replica` means `replica4` too.
        let is_sized = |role| program.premises.sizes.iter().any(|size| size.roles.contains(&role));
        for role in roles_of(program).into_iter().filter(|role| is_sized(role.relation)) {
            let new_members = self.new_nodes.iter().filter(|node| role.members.contains(node));
            let names = unused_names(program, &program.relation(role.relation).name);
            new_names.extend(new_members.zip(names));
        }
        new_names
    }
}

impl GeneratedInstance {
    /// Like [`InstanceGenerator::text`], with these names for some values. A trace of
    /// [`Self::program`] renames none.
    pub(crate) fn text_with(&self, new_names: &BTreeMap<&Value, String>) -> String {
        // `--instance` replaces the fixed inputs too, so the text lists them.
        let program = &self.program;
        let inputs = given_inputs(program, |id| program.is_edb(id));
        let nodes = program.nodes.iter().map(|node| self.show_value(node, new_names)).join(", ");
        let items = chain!([format!("nodes {nodes}")], self.show_facts(&inputs, new_names));
        items.map(|item| item + ";").join(" ")
    }

    fn show_value(&self, value: &Value, new_names: &BTreeMap<&Value, String>) -> String {
        new_names.get(value).cloned().unwrap_or_else(|| self.program.show_value(*value))
    }

    fn show_facts(
        &self,
        inputs: &BTreeSet<InputFact>,
        new_names: &BTreeMap<&Value, String>,
    ) -> Vec<String> {
        let program = &self.program;
        let show = |value: &Value| self.show_value(value, new_names);
        let is_hash = program.spelling == Spelling::Hash;

        let mut texts = Vec::new();
        for input in inputs {
            // In the hash spelling, a fact that all nodes have is written once, without a location.
            let is_everywhere = is_hash
                && program.nodes.len() > 1
                && program.nodes.iter().all(|&node| inputs.contains(&input.at_node(node)));
            if is_everywhere && input.node != program.nodes[0] {
                continue;
            }

            let mut columns: Vec<String> = input.fact.values.iter().map(show).collect();
            if !is_everywhere {
                let marker = if is_hash { "#" } else { "" };
                columns.insert(0, format!("{marker}{}", show(&input.node)));
            }
            let relation = program.relation(input.fact.relation);
            let step = match input.when {
                When::Step(step) => format!("@{step}"),
                // The program writes such a static fact with `@1`, and keeps it with a rule.
                When::Always if relation.normalised => "@1".to_string(),
                When::Always => String::new(),
            };
            texts.push(format!("{}({}){step}", relation.name, columns.join(", ")));
        }
        texts
    }
}

/// Returns the facts that a program gives to some of its relations.
fn given_inputs(program: &Program, is_wanted: impl Fn(RelationId) -> bool) -> BTreeSet<InputFact> {
    let mut inputs = BTreeSet::new();
    for given in program.facts.iter().filter(|given| is_wanted(given.fact.relation)) {
        let node = program.node_value(given.node);
        inputs.insert(InputFact { node, when: given.when, fact: given.fact.clone() });
    }
    inputs
}

/// For the stem `n`, iterates over those of `n1`, `n2`, … that a program does not use.
fn unused_names(program: &Program, stem: &str) -> impl Iterator<Item = String> {
    (1..)
        .map(move |number| format!("{stem}{number}"))
        .filter(|name| program.symbols.get(name).is_none() && !program.constants.contains_key(name))
}

/// Returns a table with `count` further symbols, and these symbols. Their names are sorted after
/// all others, so the old symbols keep their numbers.
fn with_new_symbols(symbols: &Symbols, count: usize) -> (Symbols, Vec<Value>) {
    let mut names: Vec<String> = (0..symbols.len() as u32)
        .map(|number| symbols.name(SymbolId(number)).to_string())
        .collect();
    let last = names.last().map_or("n", String::as_str);
    let new_names: Vec<String> = (0..count).map(|index| format!("{last}_{index}")).collect();
    names.extend_from_slice(&new_names);

    let extended = Symbols::new(names);
    let new = new_names.iter().filter_map(|name| extended.get(name)).map(Value::Symbol).collect();
    (extended, new)
}
