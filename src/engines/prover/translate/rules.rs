//! A program as the axioms read it: predicates with sorts, and clauses whose bodies are
//! conjunctions of literals. [`super::translate`] creates it.
//!
//! We say *relation* and *rule* for the Dedalus program, and *predicate* and *clause* for its
//! translation. The first predicates are the relations, with the same indices. They are followed by
//! *helpers* for aggregates, for lattice columns, and for atoms with `_`.
//!
//! There are two ways to tell time. Each node numbers its own *steps* from 1, and the *position* of
//! a step is its place among the steps of all nodes in a run.

pub(crate) use super::structure::PredicateStructure;

use super::joins::JoinLeaf;
use super::sorts::{ClassIndex, InnerClasses, ValuePart};
use super::untranslated::UntranslatedItem;
use dedalus::function::Function;
use dedalus::graph::reachable;
use dedalus::program::cube::{Aspect, Cube, RankRule, RelationAspect};
use dedalus::program::{Hint, HintKind, RelationId, RuleKind, Value};
use dedalus::source::Span;
use smt::terms::{SmtTerm, Sort};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Index;

pub(crate) use dedalus::program::cube::{PredicateId, predicate_of};

/// Converts columns of a relation to those of its predicate, and adds the location, which is the
/// predicate's column 0. So `[0, 2]` becomes `[0, 1, 3]`.
pub(crate) fn with_location(columns: &[usize]) -> Vec<usize> {
    std::iter::once(0).chain(columns.iter().map(|column| column + 1)).collect()
}

/// The class of the positions at which messages are sent.
pub(crate) const STAMP: ClassIndex = usize::MAX;

/// The kind of time with which the facts of a predicate vary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TimeDomain {
    /// They never change. In a clause for such a predicate, other atoms mean "at some time".
    Static,
    /// The step of the node in the first column.
    Local,
    /// The position in the run. In a clause for such a predicate, local atoms are about a snapshot
    /// ([`crate::axioms::snapshots`]).
    Global,
}

/// How an aggregate combines the members of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AggregateKind {
    Least,
    Greatest,
    Count,
    Sum,
    /// The set of the members.
    Collection,
    /// Their join in a lattice, which is identified by the first relation that uses it.
    Join(PredicateId),
}

/// Where the facts of a predicate come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PredicateKind {
    /// They are exactly those that its local clauses derive, that it keeps, and that arrive.
    Derived,
    /// They are some of those that its clauses derive.
    Subset,
    /// An instance gives them.
    Input,
    /// Nothing is known about them.
    Arbitrary,
    /// There is one for each group of facts of another predicate, the *members*. The last column is
    /// the result. The others are the key of the group, with which its members also begin.
    Aggregate(AggregateKind, PredicateId),
    /// The predicate is the function of `theories/runs.smt2` with this name.
    BuiltIn(&'static str),
}

/// What the `@async` clauses of a predicate do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ArrivalKind {
    /// They send a message.
    Message,
    /// They set a timer.
    Timer,
    /// They come from a `may` or `must` rule, and offer an input that the node can take.
    Offer,
}

/// A `delete` rule of a timer.
#[derive(Debug, Clone)]
pub(crate) struct TimerCancellation {
    /// The predicate that the rule derives.
    pub head: PredicateId,
    /// For each column of `head`, the column of the timer that it must match.
    pub columns: Vec<usize>,
}

/// A set of predicates, in the order of their numbers.
pub(crate) type PredicateSet = BTreeSet<PredicateId>;

/// A relation of the program, or a helper.
#[derive(Debug, Clone)]
pub(crate) struct Predicate {
    /// A symbol of SMT-LIB that no other predicate has.
    pub name: String,
    /// The relation by which users know it. Helpers have none.
    pub relation: Option<RelationId>,
    /// The [class](super::sorts) of each column.
    pub classes: Vec<ClassIndex>,
    /// The sort of each column.
    pub sorts: Vec<Sort>,
    pub time: TimeDomain,
    /// Whether the first column is the node that has the fact. Facts that all nodes share have no
    /// location.
    pub is_located: bool,
    pub kind: PredicateKind,
    /// `None` if it has no `@async` clauses.
    pub arrival: Option<ArrivalKind>,
    /// For an offered input: the helper with the whole body of its rule, which says when the node
    /// may take the input. The body must hold in the step that the node would take instead, from
    /// the same state, if it received nothing (its *idle step*).
    pub enabled: Option<PredicateId>,
    /// For a timer: its `delete` rules.
    pub cancellations: Vec<TimerCancellation>,
    /// Whether its facts stay forever, as with `keep` and `history`. No clause says so, because
    /// special axioms do.
    pub is_kept: bool,
    /// Whether it has facts in finitely many steps only. This is about *when* facts hold, whereas
    /// `is_endless` is about *how many* there are: a static input has neither flag.
    pub ends: bool,
    /// Whether it is a [fixed input](dedalus::program::Premises::fixed), whose clauses are facts.
    pub is_fixed: bool,
    /// Whether a run may have infinitely many different facts of it, as with a counter.
    pub is_endless: bool,
    /// Whether its only clause leaves out columns of another predicate.
    pub is_projection: bool,
    /// Whether its facts are the values that a lattice relation merges. One message can have
    /// several such facts.
    pub is_part: bool,
    /// Whether snapshots read it like an event relation.
    pub is_event: bool,
}

impl Predicate {
    pub(crate) fn is_static(&self) -> bool {
        self.time == TimeDomain::Static
    }

    pub(crate) fn is_local(&self) -> bool {
        self.time == TimeDomain::Local
    }

    pub(crate) fn is_input(&self) -> bool {
        self.kind == PredicateKind::Input
    }

    pub(crate) fn is_derived(&self) -> bool {
        self.kind == PredicateKind::Derived
    }

    pub(crate) fn is_message(&self) -> bool {
        self.arrival == Some(ArrivalKind::Message)
    }

    pub(crate) fn is_offer(&self) -> bool {
        self.arrival == Some(ArrivalKind::Offer)
    }

    /// Whether a fact that ever holds does so for a first time, as an induction needs. This fails
    /// for observers other than history. Positions range over all integers, including the
    /// infinitely many before the run, and an observer such as `none() :- notin p(#a)` needs no
    /// step to become true. So it can hold at all of these positions, none of which is the first.
    pub(crate) fn has_first_step(&self) -> bool {
        self.time != TimeDomain::Global || self.is_kept
    }

    /// If this is an aggregate, returns the predicate that it aggregates.
    pub(crate) fn members(&self) -> Option<PredicateId> {
        if let PredicateKind::Aggregate(_, members) = self.kind { Some(members) } else { None }
    }

    /// Whether an [encoding of steps](crate::encoding) has added it, which gives no
    /// classes to its columns.
    pub(crate) fn is_encoded(&self) -> bool {
        self.classes.len() < self.sorts.len()
    }

    pub(crate) fn is_message_or_timer(&self) -> bool {
        matches!(self.arrival, Some(ArrivalKind::Message | ArrivalKind::Timer))
    }
}

/// A predicate with a term for each column, including the location but not the time.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClauseAtom {
    pub predicate: PredicateId,
    pub arguments: Vec<SmtTerm>,
}

impl ClauseAtom {
    /// Returns the node that has the fact. The predicate must be located.
    pub(crate) fn location(&self) -> &SmtTerm {
        &self.arguments[0]
    }
}

/// A conjunct of a body.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ClauseLiteral {
    Positive(ClauseAtom),
    /// A negated atom, all of whose variables occur in other literals.
    Negative(ClauseAtom),
    /// A formula that binds no variables, such as a comparison.
    Test(SmtTerm),
    /// A formula that takes a tuple or a set apart. `pattern` is the subterm that binds variables,
    /// such as the tuple in `P == (X, Y)`.
    Match {
        formula: SmtTerm,
        pattern: SmtTerm,
    },
}

/// A conjunction of literals.
pub(crate) type ClauseBody = Vec<ClauseLiteral>;

impl std::ops::Not for ClauseLiteral {
    type Output = ClauseLiteral;

    fn not(self) -> ClauseLiteral {
        match self {
            ClauseLiteral::Positive(atom) => ClauseLiteral::Negative(atom),
            ClauseLiteral::Negative(atom) => ClauseLiteral::Positive(atom),
            ClauseLiteral::Test(formula) | ClauseLiteral::Match { formula, .. } => {
                ClauseLiteral::Test(formula.negated())
            }
        }
    }
}

impl ClauseLiteral {
    /// Returns its atom, whether or not that is negated.
    pub(crate) fn atom(&self) -> Option<&ClauseAtom> {
        if let ClauseLiteral::Positive(atom) | ClauseLiteral::Negative(atom) = self {
            Some(atom)
        } else {
            None
        }
    }

    pub(crate) fn positive_atom(&self) -> Option<&ClauseAtom> {
        if let ClauseLiteral::Positive(atom) = self { Some(atom) } else { None }
    }

    /// Returns the predicate of its atom, whether or not that is negated.
    pub(crate) fn predicate(&self) -> Option<PredicateId> {
        self.atom().map(|atom| atom.predicate)
    }

    pub(crate) fn terms(&self) -> Vec<&SmtTerm> {
        match self {
            ClauseLiteral::Positive(atom) | ClauseLiteral::Negative(atom) => {
                atom.arguments.iter().collect()
            }
            ClauseLiteral::Test(formula) => vec![formula],
            ClauseLiteral::Match { formula, pattern } => vec![formula, pattern],
        }
    }

    pub(crate) fn terms_mut(&mut self) -> Vec<&mut SmtTerm> {
        match self {
            ClauseLiteral::Positive(atom) | ClauseLiteral::Negative(atom) => {
                atom.arguments.iter_mut().collect()
            }
            ClauseLiteral::Test(formula) => vec![formula],
            ClauseLiteral::Match { formula, pattern } => vec![formula, pattern],
        }
    }
}

/// A rule without aggregates or wildcards, which logic programming calls a normal clause.
#[derive(Debug, Clone)]
pub(crate) struct NormalClause {
    pub head: ClauseAtom,
    pub kind: RuleKind,
    /// The node that evaluates the body, or `None` for observers and shared predicates. A clause
    /// with such a node and a global head derives history.
    pub location: Option<SmtTerm>,
    /// The only step in which the clause applies, as for a fact with `@1`.
    pub step: Option<u64>,
    pub body: ClauseBody,
    /// The rule or the fact that it comes from.
    pub span: Option<Span>,
}

impl NormalClause {
    /// Creates a deductive clause that applies in every step, and has no span.
    pub(super) fn deductive(
        head: ClauseAtom,
        node: Option<SmtTerm>,
        body: ClauseBody,
    ) -> NormalClause {
        NormalClause {
            head,
            kind: RuleKind::Deductive,
            location: node,
            step: None,
            body,
            span: None,
        }
    }

    pub(crate) fn is_async(&self) -> bool {
        self.kind == RuleKind::Async
    }

    pub(crate) fn is_inductive(&self) -> bool {
        self.kind == RuleKind::Inductive
    }

    pub(crate) fn is_deductive(&self) -> bool {
        self.kind == RuleKind::Deductive
    }

    /// Iterates over the atoms of the body.
    pub(crate) fn atoms(&self) -> impl Iterator<Item = &ClauseAtom> {
        self.body.iter().filter_map(ClauseLiteral::atom)
    }

    /// Iterates over the positive atoms of the body.
    pub(crate) fn positive_atoms(&self) -> impl Iterator<Item = &ClauseAtom> {
        self.body.iter().filter_map(ClauseLiteral::positive_atom)
    }

    pub(super) fn is_deductive_in_every_step(&self) -> bool {
        self.is_deductive() && self.step.is_none()
    }

    /// Iterates over the predicates of the body, including the negated ones.
    pub(crate) fn body_predicates(&self) -> impl Iterator<Item = PredicateId> {
        self.body.iter().filter_map(ClauseLiteral::predicate)
    }

    /// Whether the body has a positive atom of one of these predicates.
    pub(crate) fn needs_any(&self, predicates: &PredicateSet) -> bool {
        self.positive_atoms().any(|atom| predicates.contains(&atom.predicate))
    }
}

/// An assumption that a proof can use.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum ProofAssumption {
    /// The entry with this index in [`dedalus::program::Premises::assumptions`].
    Declared(usize),
    /// The key of an input, by its index in [`dedalus::program::Program::keys`].
    Key(usize),
    /// Each role has at least one member, and every node knows the members of every role. No node
    /// has two roles. The nodes that the program names outside of roles exist, and have no role.
    /// Roles that share a [size](dedalus::program::Premises::sizes) have equally many members.
    Roles,
    /// Each node has a role, or is one of those that the program declares by name.
    NoOtherNodes,
    /// The network has these nodes, which the program names.
    Nodes(Vec<Value>),
    /// No node has this name. Rules use it as a value, and the network of the program has no such
    /// node.
    NoNode(Value),
    /// These roles and nodes receive one message at a time. If both lists are empty, all nodes do.
    Serial(Vec<RelationId>, Vec<Value>),
    /// Messages arrive in order, on the same connections as in the program.
    Fifo,
    /// The same messages as in the program arrive in causal order.
    Causal,
    /// Only these roles and nodes restart, or lose or duplicate what they send (`--faulty`).
    Faulty(Vec<RelationId>, Vec<Value>),
    /// The `may` rule with this index in [`dedalus::program::Environment::inputs`] is applied at
    /// most as often as it says.
    InputLimit(usize),
    /// The `may` rule with this index is applied finitely often, so it could have any other limit.
    FiniteInputs(usize),
    /// The values up to which a cursor rises are integers. This has the name of its table, quoted.
    IntegerBounds(String),
}

/// What an assumption says, in terms of predicates.
#[derive(Debug, Clone)]
pub(crate) enum Statement {
    /// The body has no match. Its atoms mean "at some time".
    Never(ClauseBody),
    /// All nodes have the same facts of the predicate, so it needs no location.
    Shared(PredicateId),
    /// Each fact of the predicate holds in at most one step.
    Once(PredicateId),
    /// The predicate gives each node its successor in a ring of all nodes.
    Ring(PredicateId),
    /// Facts of the predicate in one step are equal if they agree in these columns.
    Key(PredicateId, Vec<usize>),
    /// The body has a match.
    Exists(ClauseBody),
    /// The members of these roles, and these further nodes, receive one message at a time.
    Serial { roles: Vec<PredicateId>, nodes: Vec<SmtTerm> },
    /// All nodes receive one message at a time.
    AllSerial,
    /// Messages arrive in order.
    Fifo,
    /// Messages arrive in causal order.
    Causal,
    /// Only the members of these roles, and these further nodes, have faults.
    Faulty { roles: Vec<PredicateId>, nodes: Vec<SmtTerm> },
    /// A run takes at most one of the inputs that this predicate offers.
    OneInput(PredicateId),
}

/// A constant that the program uses in some class of columns, with the term that stands for it.
#[derive(Debug, Clone)]
pub(crate) struct ClauseConstant {
    pub class: ClassIndex,
    pub value: Value,
    pub term: SmtTerm,
}

/// One of [`Function::Map`], [`Function::Entries`] and [`Function::ToMap`].
#[derive(Debug, Clone)]
pub(crate) struct MapFunction {
    /// Its index in [`ClausalProgram::functions`].
    pub index: usize,
    /// The class of the pairs of a key and its value.
    pub pairs: ClassIndex,
}

/// A function that builds sets from sets or integers, or [`Function::Contains`].
#[derive(Debug, Clone)]
pub(crate) struct SetFunction {
    /// Its index in [`ClausalProgram::functions`].
    pub index: usize,
    /// The class of the elements. For [`Function::Subsets`], they are those of its argument.
    pub elements: ClassIndex,
}

/// The translation of a program.
#[derive(Debug, Clone, Default)]
pub(crate) struct ClausalProgram {
    pub predicates: Vec<Predicate>,
    pub clauses: Vec<NormalClause>,
    /// Each assumption with what it says. One assumption can have several entries.
    pub assumptions: Vec<(ProofAssumption, Statement)>,
    /// For each lemma, the relation of its property and the body that it forbids.
    pub lemmas: Vec<(RelationId, ClauseBody)>,
    /// Each of [`dedalus::program::Premises::hints`], with predicates. A *hint* is a lemma that
    /// only proofs read, and its *cube* is the conjunction of literals that it forbids.
    pub hints: Vec<Hint>,
    /// The lemmas about runs that have an equivalent cube with `ever`, by their properties.
    pub restated_lemmas: BTreeMap<RelationId, Cube>,
    /// The lemmas that read only static relations, by their properties, each with a cube that
    /// resembles it. No proof takes the two for equivalent. The property has a clause of its own.
    pub static_lemmas: BTreeMap<RelationId, Cube>,
    pub ranks: Vec<RankRule>,
    /// Maps projections to their history predicates (see [`Self::add_histories`]).
    pub histories: BTreeMap<PredicateId, PredicateId>,
    pub constants: Vec<ClauseConstant>,
    /// For each expression such as `X % 3`, the class of `X` and the positive divisor.
    pub divisors: Vec<(ClassIndex, i64)>,
    /// Whether a rule adds or subtracts counts, so that proofs need the sizes of unions.
    pub combines_counts: bool,
    pub node_class: ClassIndex,
    /// `None` until the sorts are inferred.
    pub node_sort: Option<Sort>,
    /// The sort of each class that occurs in a column, or inside of one.
    pub class_sorts: BTreeMap<ClassIndex, Sort>,
    /// The classes that contain numbers.
    pub numbers: BTreeSet<ClassIndex>,
    /// The classes that contain tuples or sets, each with the classes inside these.
    pub compounds: BTreeMap<ClassIndex, InnerClasses>,
    /// The built-in predicate that holds for the nodes of the network.
    pub node: PredicateId,
    /// The built-in predicate that holds in every step of a node.
    pub step: PredicateId,
    /// If nodes can restart: the arbitrary predicate that holds in the last step before a restart.
    pub restarts: Option<PredicateId>,
    /// If nodes can restart: the predicate that holds in the first step after a restart.
    pub restarted: Option<PredicateId>,
    /// The uninterpreted functions, which the solver knows as `function!0`, `function!1`, etc.
    pub functions: Vec<Function>,
    /// Those of them that build maps or take them apart.
    pub map_functions: Vec<MapFunction>,
    /// Those of them that work on sets.
    pub set_functions: Vec<SetFunction>,
    pub join_leaves: Vec<JoinLeaf>,
    /// The items of the program that are left out.
    pub untranslated: Vec<UntranslatedItem>,
}

/// Escapes a text of the program for use in a name for the solver. Different texts give different
/// results, and these contain only letters, digits, `_` and `%`.
pub(crate) fn escaped(text: &str) -> String {
    let escape = |c: char| {
        if c.is_ascii_alphanumeric() || c == '_' {
            c.to_string()
        } else {
            format!("%{:x}%", c as u32)
        }
    };
    text.chars().map(escape).collect()
}

impl Index<PredicateId> for ClausalProgram {
    type Output = Predicate;

    fn index(&self, predicate: PredicateId) -> &Predicate {
        &self.predicates[predicate]
    }
}

impl ClausalProgram {
    /// Iterates over the cubes of the hints of one kind.
    pub(crate) fn hints_of(&self, kind: HintKind) -> impl Iterator<Item = &Cube> {
        self.hints.iter().filter(move |hint| hint.kind == kind).map(|hint| &hint.cube)
    }

    pub(crate) fn predicate_ids(&self) -> impl Iterator<Item = PredicateId> + use<> {
        PredicateId::range(self.predicates.len())
    }

    /// Iterates over the predicates with their declarations.
    pub(crate) fn declarations(&self) -> impl Iterator<Item = (PredicateId, &Predicate)> {
        PredicateId::enumerate(&self.predicates)
    }

    /// Iterates over the predicates whose declarations pass a test.
    pub(crate) fn predicates_where(
        &self,
        test: impl Fn(&Predicate) -> bool,
    ) -> impl Iterator<Item = PredicateId> {
        self.predicate_ids().filter(move |&id| test(&self[id]))
    }

    pub(crate) fn node_sort(&self) -> Sort {
        self.node_sort.clone().unwrap_or(Sort::Int)
    }

    /// Returns the predicate in the heads of the clauses for a relation. That is its own, except
    /// for a lattice relation, whose clauses derive its *parts*, the values that it then merges.
    pub(crate) fn head_predicate(&self, relation: PredicateId) -> PredicateId {
        self[relation].members().unwrap_or(relation)
    }

    /// Iterates over the clauses with this predicate in their head.
    pub(crate) fn clauses_of(&self, predicate: PredicateId) -> impl Iterator<Item = &NormalClause> {
        self.clauses.iter().filter(move |clause| clause.head.predicate == predicate)
    }

    pub(crate) fn has_only_deductive_clauses(&self, predicate: PredicateId) -> bool {
        self.clauses_of(predicate).all(NormalClause::is_deductive)
    }

    /// Returns the kind of time with which a literal varies. One without an atom is static.
    pub(crate) fn time_of(&self, literal: &ClauseLiteral) -> TimeDomain {
        literal.predicate().map_or(TimeDomain::Static, |predicate| self[predicate].time)
    }

    /// Iterates over the literals of all clauses, lemmas and assumptions.
    pub(super) fn literals_mut(&mut self) -> impl Iterator<Item = &mut ClauseLiteral> {
        let clauses = self.clauses.iter_mut().map(|clause| &mut clause.body);
        let lemmas = self.lemmas.iter_mut().map(|(_, body)| body);
        let assumptions =
            self.assumptions.iter_mut().filter_map(|(_, statement)| match statement {
                Statement::Never(body) | Statement::Exists(body) => Some(body),
                _ => None,
            });
        clauses.chain(lemmas).chain(assumptions).flatten()
    }

    /// Returns the class and the sort of a place inside the values of a class, if rules use it.
    pub(crate) fn inner_column(
        &self,
        class: ClassIndex,
        part: ValuePart,
    ) -> Option<(ClassIndex, Sort)> {
        let inner = *self.compounds.get(&class)?.get(&part)?;
        Some((inner, self.class_sorts[&inner].clone()))
    }

    /// Returns some classes, and those inside their values at any depth.
    pub(crate) fn with_inner_classes(
        &self,
        classes: impl IntoIterator<Item = ClassIndex>,
    ) -> BTreeSet<ClassIndex> {
        let inner = |class| self.compounds.get(&class).into_iter().flat_map(BTreeMap::values);
        reachable(classes, |class| inner(class).copied())
    }

    /// If a predicate has the parts of a lattice relation, returns that relation's predicate.
    pub(crate) fn merged_from(&self, parts: PredicateId) -> Option<PredicateId> {
        if !self[parts].is_part {
            return None;
        }
        self.predicates_where(|merged| merged.members() == Some(parts)).next()
    }

    /// Whether a node may have facts of a predicate between two steps, or before its first one.
    pub(crate) fn has_state(&self, predicate: PredicateId) -> bool {
        let stores_facts = |clause: &NormalClause| clause.is_inductive() || clause.step == Some(1);
        self[predicate].is_kept || self.clauses_of(predicate).any(stores_facts)
    }

    /// Whether a predicate [has state](Self::has_state), or is a lattice relation whose parts do.
    pub(crate) fn is_stored(&self, predicate: PredicateId) -> bool {
        let parts = self.head_predicate(predicate);
        self.has_state(if self[parts].is_part { parts } else { predicate })
    }

    /// Returns the class and the sort of each column of a predicate under an aspect, such as `kept`
    /// or `flying`. Messages that are in flight or were sent have two extra columns: the sender,
    /// and the position at which it sent them.
    pub(crate) fn columns(&self, (aspect, predicate): RelationAspect) -> Vec<(ClassIndex, Sort)> {
        let Predicate { classes, sorts, arrival, .. } = &self[predicate];
        let mut columns: Vec<_> = classes.iter().copied().zip(sorts.iter().cloned()).collect();
        if matches!(aspect, Aspect::Flying | Aspect::Sent) && *arrival == Some(ArrivalKind::Message)
        {
            columns.extend([(self.node_class, self.node_sort()), (STAMP, Sort::Int)]);
        }
        columns
    }

    /// Returns `roots` and all predicates that they depend on, given that those in `empty` have no
    /// facts. With `follows_arrivals`, this includes what decides whether something is sent,
    /// canceled or offered.
    pub(super) fn dependencies(
        &self,
        roots: impl IntoIterator<Item = PredicateId>,
        empty: &PredicateSet,
        follows_arrivals: bool,
    ) -> PredicateSet {
        let mut worklist = Vec::from_iter(roots);
        let mut reached = BTreeSet::new();
        while let Some(index) = worklist.pop() {
            if empty.contains(&index) || reached.contains(&index) {
                continue;
            }
            reached.insert(index);

            for clause in self.clauses_of(index) {
                let can_fire = !clause.needs_any(empty);
                let is_followed = follows_arrivals || !clause.is_async();
                if can_fire && is_followed {
                    worklist.extend(clause.body_predicates());
                }
            }
            let predicate = &self[index];
            if follows_arrivals {
                worklist.extend(predicate.cancellations.iter().map(|rule| rule.head));
                worklist.extend(predicate.enabled);
            }
            worklist.extend(predicate.members());
        }
        reached
    }

    /// Whether a predicate counts, sums or collects facts that change, as a quorum of votes does.
    pub(crate) fn is_counting(&self, predicate: PredicateId) -> bool {
        let predicate = &self[predicate];
        let PredicateKind::Aggregate(function, _) = predicate.kind else { return false };
        predicate.time != TimeDomain::Static
            && matches!(
                function,
                AggregateKind::Count | AggregateKind::Sum | AggregateKind::Collection
            )
    }

    /// Whether each clause of a predicate reads at most one atom that changes, and does not negate
    /// it, as in `log(V) :- commit(V)`.
    pub(crate) fn is_copy(&self, predicate: PredicateId) -> bool {
        self.clauses_of(predicate).all(|clause| {
            let changes = |literal: &&ClauseLiteral| self.time_of(literal) != TimeDomain::Static;
            let changing: Vec<&ClauseLiteral> = clause.body.iter().filter(changes).collect();
            matches!(changing[..], [] | [ClauseLiteral::Positive(_)])
        })
    }

    /// Whether proofs may assume that some messages arrive in the order of their stamps.
    pub(crate) fn has_fifo(&self) -> bool {
        self.assumptions.iter().any(|(assumption, _)| *assumption == ProofAssumption::Fifo)
    }

    /// Returns the only literal of a clause that is not static, if that is a positive atom.
    pub(crate) fn sole_trigger<'c>(&self, clause: &'c NormalClause) -> Option<&'c ClauseAtom> {
        let mut changing =
            clause.body.iter().filter(|literal| self.time_of(literal) != TimeDomain::Static);
        match (changing.next(), changing.next(), clause.step) {
            (Some(only), None, None) => only.positive_atom(),
            _ => None,
        }
    }

    /// Adds a predicate. If its name is taken, a number is appended. Any part of the name that
    /// comes from the program must be [`escaped`].
    pub(crate) fn add_predicate(
        &mut self,
        name: &str,
        time: TimeDomain,
        is_located: bool,
        kind: PredicateKind,
        (classes, sorts): (Vec<ClassIndex>, Vec<Sort>),
    ) -> PredicateId {
        let index = self.predicates.len();
        let is_taken = self.predicates.iter().any(|predicate| predicate.name == name);
        self.predicates.push(Predicate {
            name: if is_taken { format!("{name}~{index}") } else { name.to_string() },
            relation: None,
            classes,
            sorts,
            time,
            is_located,
            kind,
            arrival: None,
            enabled: None,
            cancellations: Vec::new(),
            is_kept: false,
            ends: false,
            is_fixed: false,
            is_endless: false,
            is_projection: false,
            is_part: false,
            is_event: false,
        });
        PredicateId::new(index)
    }

    /// Returns an atom whose arguments are the variables `{prefix}0`, `{prefix}1`, and so on.
    pub(crate) fn generic_atom(&self, predicate: PredicateId, prefix: &str) -> ClauseAtom {
        let sorts = self[predicate].sorts.iter().enumerate();
        let variables = sorts
            .map(|(column, sort)| SmtTerm::variable(format!("{prefix}{column}"), sort.clone()));
        ClauseAtom { predicate, arguments: variables.collect() }
    }
}
