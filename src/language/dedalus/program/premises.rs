//! What a program says about all its instances: assumptions, roles, and the facts that each
//! instance has (semantics §1).

use super::cube::{Cube, NODE, RESTARTED, RankRule};
use super::role_size::RoleSize;
use super::{
    Destination, Expr, Fact, HeadTerm, Program, RelationId, RelationKind, Rule, RuleKind, Term,
    Value, When,
};
use crate::source::Span;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// An `assume` declaration. Answers about all instances leave out those that violate it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Premise {
    /// The body of this observer rule has no match among the inputs. An atom of an event relation
    /// means "in some step".
    Never(Box<Rule>),
    /// All nodes have the same facts of this static input.
    Shared(RelationId),
    /// No fact of this event relation holds in two steps.
    Once(RelationId),
    /// This static input gives each node one successor, and leads through all nodes.
    Ring(RelationId),
    /// The network has this node.
    Node(Value),
}

impl Premise {
    /// Returns the relations whose facts decide whether the assumption is true.
    pub fn reads(&self) -> Vec<RelationId> {
        match self {
            Premise::Never(rule) => rule.reads().collect(),
            Premise::Shared(relation) | Premise::Once(relation) | Premise::Ring(relation) => {
                vec![*relation]
            }
            Premise::Node(_) => Vec::new(),
        }
    }
}

/// A fact as the program writes it, which does not depend on the network.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct WrittenFact {
    /// The node at which it holds. `None` if it holds at every node.
    pub node: Option<Value>,
    /// The steps at which it holds.
    pub when: When,
    /// The relation and the columns.
    pub fact: Fact,
    /// If its columns read the [size of a role](RoleSize::view): the rule that computes them. Then
    /// `fact` has their values for the program's own network only.
    pub rule: Option<Box<Rule>>,
    /// The position of the atom.
    pub span: Span,
}

impl WrittenFact {
    /// Returns the fact as a deductive rule, at one node or at all. Its body reads only sizes.
    pub fn as_rule(&self) -> Rule {
        if let Some(rule) = &self.rule {
            return Rule::clone(rule);
        }
        let columns = self.fact.values.iter().map(|&value| HeadTerm::Expr(Expr::Constant(value)));
        Rule {
            location: self.node.map(Term::Constant),
            ..Rule::without_body(self.fact.relation, columns.collect(), self.span)
        }
    }
}

/// A lemma that only proofs read, or a part of one. A lemma has several parts if it reads messages
/// on connections.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Hint {
    /// The literals that it forbids.
    pub cube: Cube,
    /// Where it forbids them.
    pub kind: HintKind,
    /// The number of the lemma, among those that are hints. Its parts are adjacent.
    pub lemma: usize,
    /// The position of the declaration.
    pub span: Span,
}

/// What a [`Hint`] is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum HintKind {
    /// Whole runs, because it has `earlier`.
    Runs,
    /// All reachable states.
    States,
    /// The states of a fair run from some point on, because it has `finally`.
    Rest,
}

/// What proofs and generated instances need beside the rules.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Premises {
    /// The `assume` declarations, in source order. A declaration with several names has an entry
    /// for each.
    pub assumptions: Vec<(Premise, Span)>,
    /// The relation of each role, such as `replica` for `nodes replica[3];`.
    pub roles: Vec<RelationId>,
    /// The roles that no `serial` covers as a whole. Further members could receive batches of
    /// messages, even if `serial` names each member that the role has now.
    pub batching_roles: Vec<RelationId>,
    /// The constants that size roles, if anything else reads them.
    pub sizes: Vec<RoleSize>,
    /// If those have [views](RoleSize::view): the views of the constants that are computed from
    /// them.
    pub computed_sizes: Vec<RelationId>,
    /// The inputs that proofs do not vary, because of `assume fixed` or a fact with a body.
    pub fixed: Vec<RelationId>,
    /// The facts of derived relations and fixed inputs that have a body, such as
    /// `term(#R, 0)@1 :- replica(R);`, as observer rules.
    pub initial: Vec<Rule>,
    /// The other facts of these relations.
    pub facts: Vec<WrittenFact>,
    /// The facts of free inputs without columns, for which `prove` may suggest `assume fixed`.
    pub fixable: Vec<WrittenFact>,
    /// The event relations to which the program also gives a static fact. An instance may then give
    /// such a relation both static facts and events.
    pub lasting: Vec<RelationId>,
    /// Pairs of a helper and the relation whose facts it accumulates. A lemma reads the helper,
    /// because its atoms mean "in some step so far".
    pub seen: Vec<(RelationId, RelationId)>,
    /// The observer relation `between` of the first ring, if a lemma reads it.
    pub between: Option<RelationId>,
    /// The lemmas with a word such as `kept` or `earlier`, in source order. Only proofs read them,
    /// so they are not among the properties.
    pub hints: Vec<Hint>,
    /// The lemmas about whole runs that are no properties, because they have `notin` and nodes can
    /// crash.
    pub untested_lemmas: Vec<Span>,
    /// The other lemmas that can be written with `ever` before each atom that changes, with the
    /// relations of their properties. If no atom changes, the cube need not be equivalent.
    pub restated_lemmas: Vec<(RelationId, Cube)>,
    /// The `rank` declarations.
    pub ranks: Vec<RankRule>,
    /// The names of the [constants](Program::constants) that rules or assumptions use, and that do
    /// not vary with the instance.
    pub constants: Vec<String>,
    /// The relations in the bodies of rules that were removed, because a constant switches them off
    /// and their heads are inputs without them.
    pub read_when_switched_on: Vec<RelationId>,
    /// The options that leave out runs or outputs, as in `--network fifo`. Unlike declarations,
    /// they are not in the program's text, so a yes has to name them.
    pub narrowing_options: Vec<String>,
    /// The values that the unknown inputs were given, if the text of the program has any.
    pub valuation: Option<AppliedValuation>,
}

/// The choice of values for unknown inputs (`?v` and `maybe`) that produced this program.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct AppliedValuation {
    /// Its text, as `--valuation` reads it.
    pub text: String,
    /// Whether the valuation decides facts of a derived relation. Unlike input facts, such facts
    /// stay the same in all instances.
    pub fixes_derived_facts: bool,
}

impl Premises {
    /// Returns the number of lemmas that the hints stand for.
    pub fn hinted_lemmas(&self) -> usize {
        self.hints.last().map_or(0, |hint| hint.lemma + 1)
    }

    /// Returns the number of lemmas that no search tests.
    pub fn unsearched_lemmas(&self) -> usize {
        self.hinted_lemmas() + self.untested_lemmas.len()
    }

    /// Returns the relations that assumptions, facts with a body, and cubes read.
    pub fn reads(&self) -> Vec<RelationId> {
        let mut relations = self.read_by_rules();
        let ranks = self.ranks.iter().map(|rule| &rule.body);
        let restated = self.restated_lemmas.iter().map(|(_, cube)| cube);
        for cube in self.hints.iter().map(|hint| &hint.cube).chain(restated).chain(ranks) {
            for &((_aspect, relation), _) in cube.atoms() {
                if !matches!(relation, NODE | RESTARTED) {
                    relations.push(RelationId(relation.0));
                }
            }
        }
        relations
    }

    /// Like [`Self::reads`], without the cubes.
    fn read_by_rules(&self) -> Vec<RelationId> {
        let mut relations = Vec::new();
        for (premise, _) in &self.assumptions {
            if let Premise::Never(rule) = premise {
                relations.extend(rule.reads());
            }
        }
        relations.extend(self.initial.iter().flat_map(Rule::reads));
        relations
    }
}

impl Program {
    /// Returns whether a proof covers any facts of a relation that the assumptions allow.
    pub fn is_free_input(&self, id: RelationId) -> bool {
        let relation = self.relation(id);
        relation.is_edb()
            && !relation.observer
            && !self.is_built_in(id)
            && !self.premises.fixed.contains(&id)
    }

    /// Returns the observer relations on which no property, assumption or rule of a node depends.
    /// Unless a hint or a rank reads them, most of them are errors.
    pub fn spare_observers(&self) -> BTreeSet<RelationId> {
        let properties = self.property_relations();
        let in_rounds = ["pre", "post"].into_iter().filter_map(|name| self.relation_named(name));
        let in_rules = self.rules.iter().flat_map(Rule::reads).chain(self.premises.read_by_rules());
        let is_needed = self.cone_of_influence(properties.chain(in_rounds).chain(in_rules));
        let heads = self.observers.iter().map(|rule| rule.head.relation);
        heads.filter(|&id| !is_needed[id]).collect()
    }

    /// Returns the rule with which a lemma remembers facts that a node can forget, if there is one.
    ///
    /// That memory is part of the node's state, so a waiting loop that adds to it would not return
    /// to its start. The lemma would thus change which runs are `timely` (semantics §2).
    pub fn memory_for_lemma(&self) -> Option<&Rule> {
        let is_static = self.static_relations();
        let is_kept = |id: RelationId| {
            is_static[id] || self.rules_deriving(id).any(Rule::is_exact_persistence)
        };
        let mut forgetful = self.premises.seen.iter().filter(|&&(_, read)| !is_kept(read));
        forgetful.find_map(|&(helper, _)| self.rules_deriving(helper).next())
    }

    /// Marks the relations that nodes keep, send or take as inputs, and all that these depend on.
    /// No property, lemma or output adds to them.
    pub fn protocol_relations(&self) -> Vec<bool> {
        let acting = self.temporal_rules();
        let heads = acting.map(|rule| rule.head.relation);
        self.cone_of_influence(heads.filter(|&id| !self.checks_declaration(id)))
    }

    /// Returns the constants at which the protocol runs a rule, to which it sends, or that have one
    /// of its facts in every instance. They need not be in the network.
    pub fn nodes_named_by_protocol(&self) -> BTreeSet<Value> {
        let is_protocol = self.protocol_relations();
        let facts = self.premises.facts.iter().filter(|given| is_protocol[given.fact.relation]);
        let mut named: BTreeSet<Value> = facts.filter_map(|given| given.node).collect();
        for rule in self.premises.initial.iter().filter(|rule| is_protocol[rule.head.relation]) {
            if let HeadTerm::Expr(Expr::Constant(node)) = rule.head.terms[0] {
                named.insert(node);
            }
        }

        for rule in self.rules.iter().filter(|rule| is_protocol[rule.head.relation]) {
            if let Some(Term::Constant(node)) = rule.location {
                named.insert(node);
            }
            if let Destination::At(Expr::Constant(node)) = rule.head.destination {
                named.insert(node);
            }
        }
        named
    }

    /// Iterates over the facts that do not depend on the choice of an instance, each as its
    /// relation and its steps. These are the facts of derived relations, and one static fact for
    /// each relation in [`Premises::lasting`]. Fixed inputs count as any other input here.
    ///
    /// An argument about every network must read this instead of [`Program::facts`], which lists
    /// the facts of one network. For example, a fact without a location is not in that list if the
    /// file declares no nodes.
    pub fn given_in_any_instance(&self) -> impl Iterator<Item = (RelationId, When)> {
        let written = self.premises.facts.iter().map(|given| (given.fact.relation, given.when));
        let computed = self.premises.initial.iter().map(|rule| (rule.head.relation, When::Step(1)));
        let lasting = self.premises.lasting.iter().map(|&relation| (relation, When::Always));
        let derived = written.chain(computed).filter(|&(id, _)| !self.is_edb(id));
        derived.chain(lasting)
    }

    /// Returns whether a relation occurs in [`Self::given_in_any_instance`].
    pub fn is_given_in_any_instance(&self, id: RelationId) -> bool {
        self.given_in_any_instance().any(|(relation, _)| relation == id)
    }

    /// Returns for each relation whether it has the same facts in all steps, because it is a static
    /// input, or because deductive rules derive it from such relations.
    pub fn static_relations(&self) -> Vec<bool> {
        self.static_among(self.rules.iter(), |id| !self.is_observer(id))
    }

    /// Like [`Self::static_relations`], but also marks the *static views* of the network. These are
    /// the observer relations that have the same facts in all snapshots which show every node.
    pub fn static_relations_and_views(&self) -> Vec<bool> {
        let derived = BTreeSet::from_iter(self.observers.iter().map(|rule| rule.head.relation));
        let is_view = |id| derived.contains(&id) && Some(id) != self.premises.between;
        self.static_among(self.rules_and_observers(), |id| !self.is_observer(id) || is_view(id))
    }

    /// Marks the relations that proofs treat as static: all those of nodes, and the static views on
    /// which a lemma, a rank or a stated outcome depends.
    pub fn static_in_proofs(&self) -> Vec<bool> {
        let expected = self.outcomes.iter().filter_map(|outcome| outcome.expected);
        let is_read = self.cone_of_influence(self.premises.reads().into_iter().chain(expected));
        let mut is_static = self.static_relations_and_views();
        for (id, relation) in RelationId::enumerate(&self.relations) {
            if relation.observer && !is_read[id] {
                is_static[id] = false;
            }
        }
        is_static
    }

    /// Marks the candidates that are static, given all rules that derive them.
    fn static_among<'r>(
        &self,
        rules: impl Iterator<Item = &'r Rule> + Clone,
        is_candidate: impl Fn(RelationId) -> bool,
    ) -> Vec<bool> {
        let mut is_static: Vec<bool> = RelationId::enumerate(&self.relations)
            .map(|(id, relation)| relation.kind != RelationKind::Event && is_candidate(id))
            .collect();
        for (relation, when) in self.given_in_any_instance() {
            if when != When::Always {
                is_static[relation] = false;
            }
        }
        // No node can compute these on its own.
        for rule in &self.synchronous {
            is_static[rule.head.relation] = false;
        }

        // Compute the greatest fixpoint, by removing the head of each rule whose result can vary.
        loop {
            let mut is_changed = false;
            for rule in rules.clone() {
                let can_vary = rule.kind != RuleKind::Deductive
                    || rule.reads().any(|relation| !is_static[relation])
                    || rule.names_round();
                if can_vary && is_static[rule.head.relation] {
                    is_static[rule.head.relation] = false;
                    is_changed = true;
                }
            }
            if !is_changed {
                return is_static;
            }
        }
    }
}
