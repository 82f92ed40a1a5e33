//! Random instances of a program that satisfy its assumptions: its own one with a few changes, or
//! new ones with up to five nodes.
#![expect(
    clippy::disallowed_fields,
    clippy::disallowed_methods,
    reason = "this module varies one instance"
)]

mod directed;
mod exclude;
pub(crate) mod samples;
pub(crate) mod trace;

use crate::translate::rules::Rules;
use crate::translate::{roles, translate};
use dedalus::program::{
    Delivery, Destination, Expr, Fact, HeadTerm, InitialFact, Kind, NodeId, Premise, Program,
    RelationId, Rule, Symbols, Term, Value, When,
};
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use semantics::assumptions::{apply_to_inputs, is_excluded};
use std::collections::{BTreeMap, BTreeSet};

const MAX_NODES: usize = 5;

/// The number of new symbols for values.
const NEW_VALUES: usize = 2;

/// A larger instance of the program is not varied.
const MAX_FACTS: usize = 1 << 9;

/// An input fact with its node and its steps.
pub type Input = (Value, When, Fact);

/// An instance of a program.
#[derive(Debug, Clone)]
pub struct Instance {
    /// Its input facts.
    pub inputs: BTreeSet<Input>,
    /// The program with this instance. It has further symbols, and their names are not for users.
    pub program: Program,
}

impl Instance {
    /// Whether no node has more than a dozen facts of one relation, so that joins are cheap.
    fn is_small(&self) -> bool {
        let mut counts = BTreeMap::new();
        for (node, _, fact) in &self.inputs {
            *counts.entry((node, fact.relation)).or_insert(0) += 1;
        }
        counts.values().all(|&count| count <= 12)
    }
}

/// Creates instances of a program.
#[derive(Debug)]
pub struct Generator {
    /// The program with further symbols: first for nodes, then for values.
    program: Program,
    /// Whether the program has more than [`MAX_FACTS`] facts. Then `program` has none of them.
    is_large: bool,
    new: Vec<Value>,
    /// The input relations that some rule reads, with the values for each column. `None` stands for
    /// the nodes.
    relations: Vec<(RelationId, Vec<Option<Vec<Value>>>)>,
    roles: Vec<(RelationId, BTreeSet<Value>)>,
    rules: Rules,
    /// The nodes that each instance has.
    named: BTreeSet<Value>,
}

fn own_inputs(program: &Program) -> BTreeSet<Input> {
    let inputs =
        program.facts.iter().filter(|given| program.relation(given.fact.relation).is_edb());
    inputs.map(|given| (program.node_value(given.node), given.when, given.fact.clone())).collect()
}

impl Generator {
    /// Prepares the instances of a program.
    pub fn new(program: &Program) -> Self {
        Generator::with_rules(program, &translate(program))
    }

    /// Returns whether the instances of a program must keep its roles.
    pub fn has_roles(&self) -> bool {
        !self.roles.is_empty()
    }

    pub(crate) fn with_rules(program: &Program, rules: &Rules) -> Self {
        // New names follow all others, so the old symbols keep their numbers.
        let mut names: Vec<String> = (0..program.symbols.len())
            .map(|at| program.symbols.name(dedalus::program::SymbolId(at as u32)).to_string())
            .collect();
        let more: Vec<String> = (0..MAX_NODES + NEW_VALUES)
            .map(|at| format!("{}_{at}", names.last().map_or("n", String::as_str)))
            .collect();
        names.extend(more.clone());
        let symbols = Symbols::new(names);
        let new: Vec<Value> =
            more.iter().filter_map(|name| symbols.get(name)).map(Value::Symbol).collect();
        let class = |relation: RelationId, from_end: usize| {
            rules.predicates[relation.0 as usize].classes.iter().rev().nth(from_end).copied()
        };
        let mut values: BTreeMap<usize, BTreeSet<Value>> = BTreeMap::new();
        rules.constants.iter().for_each(|constant| {
            _ = values.entry(constant.class).or_default().insert(constant.value)
        });
        for Fact { relation, values: row } in
            program.facts.iter().take(MAX_FACTS).map(|given| &given.fact)
        {
            let classes = row
                .iter()
                .rev()
                .enumerate()
                .filter_map(|(from_end, value)| Some((class(*relation, from_end)?, *value)));
            classes.for_each(|(class, value)| _ = values.entry(class).or_default().insert(value));
        }
        let domain = |class: usize| {
            let mut known = values.get(&class).cloned().unwrap_or_default();
            if rules.numbers.contains(&class) || known.iter().any(|value| value.integer().is_some())
            {
                let greatest = known.iter().filter_map(|value| value.integer()).max().unwrap_or(2);
                known.extend([1, 2, greatest.saturating_add(1)].map(Value::Int));
            } else if !rules.compounds.contains_key(&class) {
                known.extend(&new[MAX_NODES..][..if known.len() < 2 { NEW_VALUES } else { 1 }]);
            }
            (class != rules.node_class).then(|| known.into_iter().collect())
        };
        let all =
            || program.rules.iter().chain(&program.observers).chain(&program.premises.initial);
        let is_read = |id: RelationId| {
            all().any(|rule| {
                rule.positive.iter().any(|atom| atom.relation == id)
                    || rule.negative.iter().any(|atom| atom.relation == id)
            })
        };
        let is_input = |&id: &RelationId| {
            program.relation(id).is_edb()
                && !program.is_built_in(id)
                && !program.relation(id).observer
                && is_read(id)
        };
        let columns = |id: RelationId| {
            (
                id,
                (0..program.relation(id).arity)
                    .rev()
                    .filter_map(|from_end| class(id, from_end))
                    .map(domain)
                    .collect(),
            )
        };
        let relations = (0..program.relations.len() as u32)
            .map(RelationId)
            .filter(is_input)
            .map(columns)
            .collect();
        let roles = roles(program);
        let mut named = named_nodes(program);
        named.extend(
            program.nodes.iter().filter(|node| {
                !roles.is_empty() && roles.iter().all(|role| !role.1.contains(node))
            }),
        );
        let is_large = program.facts.len() > MAX_FACTS;
        Generator {
            program: Program {
                symbols,
                facts: if is_large { Vec::new() } else { program.facts.clone() },
                ..program.clone()
            },
            is_large,
            new,
            relations,
            roles,
            named,
            rules: rules.clone(),
        }
    }

    /// Adds many inputs to an instance. With `has_outsider`, it also gets a node that has no role.
    pub(crate) fn enriched(
        &mut self,
        Instance { mut inputs, program }: Instance,
        has_outsider: bool,
        random: &mut ChaCha8Rng,
    ) -> Option<Instance> {
        let mut nodes: BTreeSet<Value> = program.nodes.into_iter().collect();
        // An integer comes before all names, so that guesses cannot rely on the order of the
        // program's own nodes.
        let new = if random.random_bool(0.5) { Value::Int(0) } else { self.new[MAX_NODES - 1] };
        let is_new = nodes.len() < MAX_NODES && nodes.insert(new);
        self.named.extend((is_new && has_outsider).then_some(new));
        inputs.extend(
            self.random_inputs(&nodes, random)
                .into_iter()
                .filter(|input| self.roles.iter().all(|role| role.0 != input.2.relation)),
        );
        let instance = self.repair(&nodes, inputs, random);
        self.named.remove(&new);
        instance
    }

    /// Returns an instance that satisfies the assumptions, unless this seed fails. Seed 0 gives the
    /// program's own instance.
    pub fn instance(&self, seed: u64) -> Option<Instance> {
        let (random, own) = (&mut ChaCha8Rng::seed_from_u64(seed), &self.program);
        let (mut nodes, mut inputs): (BTreeSet<Value>, _) =
            (own.nodes.iter().copied().collect(), own_inputs(own));
        if self.is_large && (seed == 0 || !seed.is_multiple_of(3)) {
            return None;
        } else if seed == 0 {
            return self.with(&nodes, inputs);
        }
        if seed.is_multiple_of(3) || nodes.is_empty() {
            nodes = self.network(random.random_range(1..=MAX_NODES.min(2 + seed as usize / 16)));
            inputs = self.random_inputs(&nodes, random);
        } else {
            if let Some(&model) = own
                .nodes
                .choose(random)
                .filter(|_| nodes.len() < MAX_NODES && random.random_bool(0.25))
            {
                // A new node is like an old one.
                let twin = |value: Value| if value == model { self.new[0] } else { value };
                nodes.insert(self.new[0]);
                for (node, when, fact) in inputs.clone() {
                    let image = Fact {
                        values: fact.values.iter().map(|&value| twin(value)).collect(),
                        ..fact
                    };
                    inputs.extend([(twin(node), when, fact), (twin(node), when, image)]);
                }
            }

            for _ in 0..random.random_range(1..=4) {
                match (
                    random.random_range(..10u8),
                    inputs.iter().nth(random.random_range(..=inputs.len())).cloned(),
                ) {
                    (0..2, Some(old)) => _ = inputs.remove(&old),
                    (2..7, Some(old)) => inputs.extend(self.similar_input(old, &nodes, random)),
                    _ => inputs.extend(
                        self.relations
                            .choose(random)
                            .and_then(|relation| self.random_input(relation, &nodes, random)),
                    ),
                }
            }
        }
        self.repair(&nodes, inputs, random)
    }

    /// Like [`Self::instance`], with only one or two nodes of each role. Its inputs are random, or
    /// some of the program's own.
    pub fn tiny(&self, seed: u64) -> Option<Instance> {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        let size = if seed.is_multiple_of(3) { 2 } else { 1 };
        let mut nodes = if self.roles.is_empty() { self.network(size) } else { self.named.clone() };
        for (_, members) in &self.roles {
            nodes.extend(members.iter().take(size));
        }

        let is_gone =
            |value: &Value| self.program.node_of(*value).is_some() && !nodes.contains(value);
        let mut inputs = own_inputs(&self.program);
        inputs.retain(|(node, _, fact)| !is_gone(node) && !fact.values.iter().any(is_gone));

        let is_role =
            |(_, _, fact): &Input| self.roles.iter().any(|(role, _)| *role == fact.relation);
        if seed.is_multiple_of(2) {
            inputs.retain(is_role);
            inputs.extend(
                self.random_inputs(&nodes, random).into_iter().filter(|input| !is_role(input)),
            );
        } else {
            inputs.retain(|input| is_role(input) || random.random_bool(0.75));
        }
        self.repair(&nodes, inputs, random)
    }

    /// Iterates over a few hundred small instances that satisfy the assumptions, perhaps with
    /// repetitions. The first ones are the program's own, and the smallest network without and with
    /// facts. Then random ones alternate with ones in which a fact has a value of an unexpected
    /// kind, such as a symbol or a set where the program has integers.
    pub fn varied(&self) -> impl Iterator<Item = Instance> {
        const TRIES: u64 = 128;
        let random = &mut ChaCha8Rng::seed_from_u64(0);
        let smallest = self.network(1);
        let inputs = self.random_inputs(&smallest, random);
        let first = [
            self.instance(0),
            self.repair(&smallest, BTreeSet::new(), random),
            self.repair(&smallest, inputs, random),
        ];
        let compounds = [
            Value::set(Vec::new()),
            Value::set(vec![Value::Int(1)]),
            Value::tuple(vec![Value::Int(1); 2]),
        ];
        let values: Vec<Value> =
            compounds.into_iter().flatten().chain([self.new[MAX_NODES], Value::Int(-1)]).collect();
        let mut oddities = Vec::new();
        for (index, (_, columns)) in self.relations.iter().enumerate() {
            oddities.extend(
                (0..columns.len())
                    .flat_map(|column| values.iter().map(move |&value| (index, column, value))),
            );
        }
        oddities.shuffle(random);
        let pair = move |seed: u64| {
            let odd = oddities
                .pop()
                .and_then(|(index, column, value)| self.odd_instance(seed, index, column, value));
            odd.into_iter().chain(self.instance(seed))
        };
        // The assumptions may allow hardly any instance but the program's own.
        let own = (0..TRIES).map_while(|_| self.instance(0).filter(Instance::is_small));
        first
            .into_iter()
            .flatten()
            .chain((1..TRIES).flat_map(pair))
            .filter(Instance::is_small)
            .chain(own)
    }

    /// Returns the program's own instance or a random one, with a value in one fact of the input
    /// relation with this index.
    fn odd_instance(
        &self,
        seed: u64,
        index: usize,
        column: usize,
        value: Value,
    ) -> Option<Instance> {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        let Instance { mut inputs, program } = self.own_or_random(seed)?;
        let nodes = program.nodes.into_iter().collect();
        let old = inputs.iter().find(|input| input.2.relation == self.relations[index].0).cloned();
        let mut input =
            old.or_else(|| self.random_input(&self.relations[index], &nodes, random))?;
        inputs.remove(&input);
        input.2.values[column] = value;
        inputs.insert(input);
        self.repair(&nodes, inputs, random)
    }

    /// Returns the program's own instance, or a random one if that is large or excluded.
    fn own_or_random(&self, seed: u64) -> Option<Instance> {
        self.instance(0).filter(Instance::is_small).or_else(|| self.instance(3 * seed))
    }

    /// Returns a network with this many nodes, or with more if the program needs them.
    fn network(&self, count: usize) -> BTreeSet<Value> {
        let others = self
            .program
            .nodes
            .iter()
            .chain(&self.new[..MAX_NODES])
            .filter(|node| !self.named.contains(node));
        self.named
            .iter()
            .chain(others)
            .copied()
            .take(count.max(self.roles.len() + self.named.len()))
            .collect()
    }

    fn random_inputs(&self, nodes: &BTreeSet<Value>, random: &mut ChaCha8Rng) -> BTreeSet<Input> {
        let mut inputs = BTreeSet::new();
        for relation in &self.relations {
            for _ in 0..random.random_range(0..=2 * nodes.len()) {
                inputs.extend(self.random_input(relation, nodes, random));
            }
        }
        inputs
    }

    fn random_input(
        &self,
        (relation, columns): &(RelationId, Vec<Option<Vec<Value>>>),
        nodes: &BTreeSet<Value>,
        random: &mut ChaCha8Rng,
    ) -> Option<Input> {
        let nodes: Vec<Value> = nodes.iter().copied().collect();
        let values = columns
            .iter()
            .map(|values| values.as_ref().unwrap_or(&nodes).choose(random).copied())
            .collect::<Option<_>>()?;
        let is_event = self.program.relation(*relation).kind == Kind::Event;
        let when =
            if is_event { When::Step(*[1, 1, 1, 2, 3].choose(random)?) } else { When::Always };
        Some((*nodes.choose(random)?, when, Fact { relation: *relation, values }))
    }

    /// Returns an input that differs from another one in a column, in its node, or in its step.
    fn similar_input(
        &self,
        mut old: Input,
        nodes: &BTreeSet<Value>,
        random: &mut ChaCha8Rng,
    ) -> Option<Input> {
        let new = self.random_input(
            self.relations.iter().find(|relation| relation.0 == old.2.relation)?,
            nodes,
            random,
        )?;
        match random.random_range(..=2 * old.2.values.len()) / 2 {
            column if column < old.2.values.len() => old.2.values[column] = new.2.values[column],
            _ if new.1 != old.1 => old.1 = new.1,
            _ => old.0 = new.0,
        }
        Some(old)
    }

    /// Gives each of these nodes exactly one role, unless the rules name it.
    fn assign_roles(&self, nodes: &[Value], inputs: &mut BTreeSet<Input>) {
        let unnamed =
            nodes.iter().filter(|node| !self.roles.is_empty() && !self.named.contains(node));
        for (at, &node) in unnamed.enumerate() {
            let keeps = |role: &&(RelationId, _)| {
                inputs.iter().any(|input| input.2 == single(role.0, node))
                    && self.program.node_of(node).is_some()
            };
            let kept = self.roles.iter().find(|role| keeps(role) && role.1.contains(&node));
            let role = kept.unwrap_or(&self.roles[at % self.roles.len()]).0;
            inputs.retain(|input| self.roles.iter().all(|other| input.2 != single(other.0, node)));
            inputs.insert((node, When::Always, single(role, node)));
        }
    }

    /// Changes inputs until they satisfy the assumptions.
    fn repair(
        &self,
        nodes: &BTreeSet<Value>,
        mut inputs: BTreeSet<Input>,
        random: &mut ChaCha8Rng,
    ) -> Option<Instance> {
        let assumptions = || self.program.premises.assumptions.iter().map(|(premise, _)| premise);
        let mut order: Vec<Value> = nodes.iter().copied().collect();
        order.shuffle(random);
        self.assign_roles(&order, &mut inputs);
        for premise in assumptions() {
            if let Premise::Ring(ring) = *premise {
                inputs.retain(|input| input.2.relation != ring);
                inputs.extend(
                    order
                        .iter()
                        .zip(order.iter().cycle().skip(1))
                        .map(|(&node, &next)| (node, When::Always, single(ring, next))),
                );
            }
        }
        let shared = assumptions().filter_map(|premise| {
            if let Premise::Shared(relation) = premise { Some(*relation) } else { None }
        });
        let shared: BTreeSet<RelationId> = shared
            .chain(self.roles.iter().map(|role| role.0))
            .chain(self.program.environment.anywhere.iter().map(|one| one.0))
            .collect();
        let copies = inputs
            .iter()
            .filter(|input| shared.contains(&input.2.relation))
            .flat_map(|input| order.iter().map(|&node| (node, input.1, input.2.clone())));
        inputs.extend(copies.collect::<Vec<_>>());
        // An event that happens once keeps its first step, and a key keeps its first fact.
        let mut seen = BTreeSet::new();
        inputs.retain(|(node, when, Fact { relation, values })| {
            let is_once = assumptions()
                .any(|premise| matches!(premise, Premise::Once(once) if once == relation));
            let keys =
                self.program.keys.iter().enumerate().filter(|(_, key)| key.relation == *relation);
            let mut named = keys.map(|(at, key)| {
                (Some((at, *when)), key.columns.iter().map(|&column| values[column]).collect())
            });
            named.all(|(key, row)| seen.insert((*node, *relation, key, row)))
                && (!is_once || seen.insert((*node, *relation, None, values.to_vec())))
        });
        for _ in 0..4 {
            let program = self.program_with(nodes, &inputs)?;
            let rules = assumptions().filter_map(|premise| {
                if let Premise::Never(rule) = premise { Some(rule) } else { None }
            });
            let matches: Vec<(&Rule, Fact)> = rules
                .flat_map(|rule| {
                    apply_to_inputs(&program, rule)
                        .unwrap_or_default()
                        .into_iter()
                        .map(move |fact| (&**rule, fact))
                })
                .collect();
            if matches.is_empty() {
                break;
            }
            for (rule, head) in matches {
                let is_in = |atom: &dedalus::program::Atom, input: &Input| {
                    is_match(rule, &head, atom, input, shared.contains(&atom.relation))
                };
                let atoms: Vec<_> = rule
                    .positive
                    .iter()
                    .filter(|atom| self.relations.iter().any(|input| input.0 == atom.relation))
                    .collect();
                if let Some(atom) = atoms.choose(random).filter(|_| {
                    atoms.iter().all(|atom| inputs.iter().any(|input| is_in(atom, input)))
                }) {
                    inputs.retain(|input| !is_in(atom, input));
                }
            }
        }
        self.with(nodes, inputs)
    }

    /// Returns the instance with these nodes and inputs, if it satisfies the assumptions.
    pub fn with(&self, nodes: &BTreeSet<Value>, inputs: BTreeSet<Input>) -> Option<Instance> {
        let program = self.program_with(nodes, &inputs)?;
        let found = roles(&program);
        let has_roles = found.len() == self.roles.len()
            && found.iter().zip(&self.roles).all(|((_, new), (_, old))| {
                self.named.iter().all(|node| new.contains(node) == old.contains(node))
            });
        let is_readable = dedalus::program::resolve::ambiguous(&program, &[]).is_empty();
        (has_roles && is_readable && !is_excluded(&program)).then_some(Instance { inputs, program })
    }

    fn program_with(&self, nodes: &BTreeSet<Value>, inputs: &BTreeSet<Input>) -> Option<Program> {
        let (own, delivery) = (&self.program, Delivery::default());
        (!nodes.is_empty() && self.named.is_subset(nodes)).then_some(())?;
        let mut program = Program {
            nodes: nodes.iter().copied().collect(),
            facts: Vec::new(),
            delivery,
            ..own.clone()
        };
        let mut facts = Vec::new();
        for (node, when, fact) in inputs {
            if let Some((lattice, &last)) =
                own.relation(fact.relation).lattice.as_ref().zip(fact.values.last())
            {
                (lattice.admit(last) == Ok(Some(last))).then_some(())?;
            }
            facts.push(InitialFact {
                node: program.node_of(*node)?,
                when: *when,
                fact: fact.clone(),
                span: own.relation(fact.relation).span,
            });
        }
        for written in &own.premises.facts {
            let at = program
                .node_ids()
                .filter(|&id| written.node.is_none_or(|node| node == program.node_value(id)));
            facts.extend(at.map(|node| InitialFact {
                node,
                when: written.when,
                fact: written.fact.clone(),
                span: written.span,
            }));
        }
        program.facts.clone_from(&facts);
        for rule in &own.premises.initial {
            for Fact { relation, values } in apply_to_inputs(&program, rule).ok()? {
                let (node, fact) =
                    (program.node_of(values[0])?, Fact { relation, values: values[1..].into() });
                facts.push(InitialFact { node, when: When::Step(1), fact, span: rule.span });
            }
        }
        facts.sort();
        let is_serial = |node: &Value| {
            own.node_of(*node)
                .map_or(own.node_ids().all(|id| own.is_serial(id)) && !own.nodes.is_empty(), |id| {
                    own.is_serial(id)
                })
        };
        let has_serial_role = |node: &Value| {
            roles(&program)
                .iter()
                .zip(&self.roles)
                .any(|(new, old)| new.1.contains(node) && old.1.iter().all(is_serial))
        };
        let serial = nodes.iter().map(|node| is_serial(node) || has_serial_role(node)).collect();
        (program.facts, program.delivery.serial, program.faults.nodes) = (facts, serial, None);
        Some(program)
    }

    /// Returns an instance as `--instance` reads it.
    pub fn text(&self, Instance { inputs, program }: &Instance) -> String {
        let is_free = |name: &String| {
            program.symbols.get(name).is_none() && !program.constant_names.contains(name)
        };
        let free =
            |letter: char| (1..).map(move |number| format!("{letter}{number}")).filter(is_free);
        let names: Vec<String> =
            free('n').take(MAX_NODES).chain(free('v').take(NEW_VALUES)).collect();
        let show = |value: &Value| {
            self.new
                .iter()
                .position(|new| new == value)
                .map_or_else(|| program.show_value(*value), |at| names[at].clone())
        };
        let mut text =
            format!("nodes {};", program.nodes.iter().map(show).collect::<Vec<_>>().join(", "));
        let is_hash = program.spelling == dedalus::program::Spelling::Hash;
        for (node, when, fact) in inputs {
            let is_everywhere = is_hash
                && program.nodes.len() > 1
                && program.nodes.iter().all(|&at| inputs.contains(&(at, *when, fact.clone())));
            let location = (!is_everywhere)
                .then(|| format!("{}{}", if is_hash { "#" } else { "" }, show(node)));
            let columns: Vec<String> =
                location.into_iter().chain(fact.values.iter().map(show)).collect();
            let step = match when {
                When::Step(step) => format!("@{step}"),
                When::Always if program.relation(fact.relation).normalised => "@1".to_string(),
                When::Always => String::new(),
            };
            if !is_everywhere || *node == program.nodes[0] {
                text.push_str(&format!(
                    " {}({}){step};",
                    program.relation(fact.relation).name,
                    columns.join(", ")
                ));
            }
        }
        text
    }

    /// Iterates over the instances that have one node or one fact less, or an earlier event. A fact
    /// that all nodes have may go at all of them.
    pub fn smaller<'g>(
        &'g self,
        Instance { inputs, program }: &'g Instance,
    ) -> impl Iterator<Item = Instance> + 'g {
        let all = || program.nodes.iter().copied();
        let without = move |nodes: BTreeSet<Value>, is_gone: &dyn Fn(&Input) -> bool| {
            self.with(&nodes, inputs.iter().filter(|input| !is_gone(input)).cloned().collect())
        };
        let fewer_nodes = all().filter_map(move |gone| {
            without(all().filter(|&node| node != gone).collect(), &|input| {
                input.0 == gone || input.2.values.contains(&gone)
            })
        });
        let fewer_facts = inputs.iter().filter_map(move |gone| {
            without(all().collect(), &|input| input == gone)
                .or_else(|| without(all().collect(), &|input| input.2 == gone.2))
        });
        let earlier = inputs.iter().filter(|late| matches!(late.1, When::Step(2..))).filter_map(
            move |late| {
                let moved = |input: &Input| {
                    if input == late {
                        (input.0, When::Step(1), input.2.clone())
                    } else {
                        input.clone()
                    }
                };
                self.with(&all().collect(), inputs.iter().map(moved).collect())
            },
        );
        fewer_nodes.chain(fewer_facts).chain(earlier)
    }
}

/// Returns the nodes that rules, facts of derived relations and declarations name.
fn named_nodes(program: &Program) -> BTreeSet<Value> {
    let mut named: BTreeSet<Value> =
        program.premises.facts.iter().filter_map(|written| written.node).collect();
    for rule in &program.rules {
        named.extend(if let Some(Term::Constant(node)) = rule.location {
            Some(node)
        } else {
            None
        });
        named.extend(if let Destination::At(Expr::Constant(node)) = rule.head.destination {
            Some(node)
        } else {
            None
        });
    }
    named.extend(
        program
            .premises
            .assumptions
            .iter()
            .filter_map(|one| if let Premise::Node(node) = one.0 { Some(node) } else { None }),
    );
    let serial: Vec<NodeId> = program.node_ids().filter(|&node| program.is_serial(node)).collect();
    named.extend(
        serial
            .iter()
            .filter(|_| serial.len() < program.nodes.len())
            .map(|&node| program.node_value(node)),
    );
    named.retain(|&node| program.node_of(node).is_some());
    named
}

/// Whether an input is what an atom of an assumption stands for in a match. `head` has the
/// variables of the match.
fn is_match(
    rule: &Rule,
    head: &Fact,
    atom: &dedalus::program::Atom,
    (node, _, fact): &Input,
    is_shared: bool,
) -> bool {
    let fits = |(term, value): (&Term, &Value)| match *term {
        Term::Constant(constant) => constant == *value,
        Term::Variable(variable) => {
            let is_it = |column: &HeadTerm| matches!(column, HeadTerm::Expr(expr) if expr.variables().eq([variable]));
            rule.head
                .terms
                .iter()
                .position(is_it)
                .is_none_or(|column| head.values[column] == *value)
        }
        Term::Anonymous => true,
    };
    fact.relation == atom.relation
        && atom
            .terms
            .iter()
            .zip(std::iter::once(node).chain(&fact.values))
            .skip(is_shared.into())
            .all(fits)
}

fn single(relation: RelationId, value: Value) -> Fact {
    Fact { relation, values: [value].into() }
}
