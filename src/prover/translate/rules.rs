//! A program as the axioms read it: predicates with sorts, and clauses whose bodies are
//! conjunctions of literals.
//!
//! [`super`] creates it. Aggregates, columns that merge, and negated atoms with `_` get predicates
//! of their own. The first predicates are the relations of the program, with the same numbers.

use crate::obstacle::Untranslated;
use crate::smt::terms::{Sort, Term};
use dedalus::function::Function;
use dedalus::program::cube::{Aspect, Cube, Table};
use dedalus::program::{RelationId, RuleKind, Value};
use dedalus::source::Span;
use petgraph::algo::tarjan_scc;
use petgraph::graphmap::DiGraphMap;
use std::collections::{BTreeMap, BTreeSet};

/// The class of the positions at which messages are sent.
pub const STAMP: usize = usize::MAX;

/// What the facts of a predicate depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Time {
    /// Nothing. In a clause for such a predicate, other atoms mean "at some time".
    Static,
    /// The step of the node in the first column.
    Local,
    /// The position in the run. In a clause for such a predicate, local atoms are about a snapshot
    /// ([`crate::axioms::snapshots`]).
    Global,
}

/// What a predicate makes of the elements of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Summary {
    Least,
    Greatest,
    Count,
    Sum,
    /// The set of them.
    Collection,
    /// Their join in the lattice of the relation with this number.
    Join(usize),
}

/// Where the facts of a predicate come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    Derived,
    /// They are some of those that its clauses derive.
    Subset,
    /// An instance gives them.
    Input,
    /// Nothing is known about them.
    Arbitrary,
    /// One fact for each group of the predicate with this number. The last column is the result,
    /// and the others are the key.
    Aggregate(Summary, usize),
    /// The function of `theories/runs.smt2` with this name.
    BuiltIn(&'static str),
}

/// What the `@async` clauses of a predicate do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Arrival {
    Message,
    Timer,
    /// They offer an input.
    Offer,
}

#[derive(Debug, Clone)]
pub struct Predicate {
    /// A symbol of SMT-LIB that no other predicate has.
    pub name: String,
    /// The relation that answers name for it. Helpers have none.
    pub relation: Option<RelationId>,
    /// For each column, the number of its class of values, and its sort.
    pub classes: Vec<usize>,
    pub sorts: Vec<Sort>,
    pub time: Time,
    /// Whether the first column is a node that has the fact. Facts that all nodes share have no
    /// location.
    pub is_located: bool,
    pub role: Role,
    pub arrival: Option<Arrival>,
    /// For an input: the predicate with the whole body of its `may` rule, which must hold in the
    /// idle step.
    pub enabled: Option<usize>,
    /// For a timer: the predicates of its `delete` rules, each with the columns that it names.
    pub cancellations: Vec<(usize, Vec<usize>)>,
    /// Whether its facts stay forever, although no clause says so.
    pub is_kept: bool,
    /// Whether it has facts in finitely many steps only.
    pub ends: bool,
    /// Whether a run may have infinitely many different facts of it.
    pub is_endless: bool,
    /// Whether its only clause leaves out columns of another predicate.
    pub is_projection: bool,
    /// Whether it has what is merged into a relation. One message can have several such facts.
    pub is_part: bool,
    /// Whether snapshots read it like an event relation.
    pub is_event: bool,
}

impl Predicate {
    /// Whether a fact that ever holds does so for a first time, as an induction needs. Observers
    /// also have facts at the positions before the run, of which there is no first.
    pub fn has_first_step(&self) -> bool {
        self.time != Time::Global || self.is_kept
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Atom {
    pub predicate: usize,
    pub arguments: Vec<Term>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Literal {
    Positive(Atom),
    /// All its variables occur in other literals.
    Negative(Atom),
    Test(Term),
    /// A formula that takes a tuple or a set apart, with the term in it that binds variables.
    Match(Term, Term),
}

impl std::ops::Not for Literal {
    type Output = Literal;

    fn not(self) -> Literal {
        match self {
            Literal::Positive(atom) => Literal::Negative(atom),
            Literal::Negative(atom) => Literal::Positive(atom),
            Literal::Test(formula) | Literal::Match(formula, _) => Literal::Test(formula.negated()),
        }
    }
}

impl Literal {
    pub fn atom(&self) -> Option<&Atom> {
        if let Literal::Positive(atom) | Literal::Negative(atom) = self { Some(atom) } else { None }
    }

    pub fn terms_mut(&mut self) -> Vec<&mut Term> {
        match self {
            Literal::Positive(atom) | Literal::Negative(atom) => {
                atom.arguments.iter_mut().collect()
            }
            Literal::Test(formula) => vec![formula],
            Literal::Match(formula, pattern) => vec![formula, pattern],
        }
    }
}

#[derive(Debug, Clone)]
pub struct Clause {
    pub head: Atom,
    pub kind: RuleKind,
    /// The node that evaluates the body. Observers have none. A clause with a place and a global
    /// head derives history.
    pub place: Option<Term>,
    /// The only step in which the clause applies.
    pub step: Option<u64>,
    pub body: Vec<Literal>,
    /// The rule or the fact that it comes from.
    pub span: Option<Span>,
}

impl Clause {
    /// Whether it has a positive atom of one of these predicates.
    pub fn needs(&self, predicates: &BTreeSet<usize>) -> bool {
        self.body
            .iter()
            .any(|literal| matches!(literal, Literal::Positive(atom) if predicates.contains(&atom.predicate)))
    }
}

/// An assumption that a proof can use.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Assumption {
    /// The entry with this index in [`dedalus::program::Premises::assumptions`].
    Declared(usize),
    /// The key of an input, by its index in [`dedalus::program::Program::keys`].
    Key(usize),
    /// Each role has at least one node, and all nodes know them. No node has two roles. The other
    /// nodes of the program exist, and have none.
    Roles,
    /// No node has this name. Rules use it as a value, and the network of the program has no such
    /// node.
    NoNode(Value),
    /// These roles and nodes receive one message at a time. If there are none, all nodes do.
    Serial(Vec<RelationId>, Vec<Value>),
    /// Messages arrive in order, on the same connections as in the program.
    Fifo,
    /// The `may` rule with this index in [`dedalus::program::Environment::inputs`] is applied at
    /// most as often as it says.
    InputLimit(usize),
    /// That rule is applied finitely often, so it could have any other limit.
    FiniteInputs(usize),
}

/// What an assumption says.
#[derive(Debug, Clone)]
pub enum Statement {
    /// The body has no match. Its atoms mean "at some time".
    Never(Vec<Literal>),
    /// The predicate has no location, because all nodes have the same facts.
    Shared(usize),
    Once(usize),
    Ring(usize),
    /// Facts of the predicate in one step are equal if they agree in these columns.
    Key(usize, Vec<usize>),
    /// The body has a match.
    Some(Vec<Literal>),
    /// The nodes that receive one message at a time: all, or those of these predicates and these
    /// constants.
    Serial(Option<(Vec<usize>, Vec<Term>)>),
    Fifo,
    /// A run takes at most one of the inputs that this predicate offers.
    OneInput(usize),
}

/// A constant that a clause names.
#[derive(Debug, Clone)]
pub struct Constant {
    pub class: usize,
    pub value: Value,
    pub term: Term,
}

#[derive(Debug, Clone, Default)]
pub struct Rules {
    pub predicates: Vec<Predicate>,
    pub clauses: Vec<Clause>,
    pub assumptions: Vec<(Assumption, Statement)>,
    /// The body of each lemma, by the relation of its property.
    pub lemmas: Vec<(RelationId, Vec<Literal>)>,
    /// The cubes of [`dedalus::program::Premises::hints`].
    pub hints: Vec<Cube>,
    /// For the projection behind an atom such as `notin r(#_)`, the history of the facts that it
    /// has had in any step.
    pub histories: BTreeMap<usize, usize>,
    /// The predicates of `choice` declarations, if runs are compared.
    pub choices: Vec<usize>,
    pub constants: Vec<Constant>,
    /// The classes whose values some rule divides with a remainder, each with the divisor.
    pub divisors: Vec<(usize, i64)>,
    /// The class of nodes, and their sort.
    pub node_class: usize,
    pub node_sort: Option<Sort>,
    /// The classes whose values are numbers, and those that have tuples or sets, with the classes
    /// inside these.
    pub numbers: BTreeSet<usize>,
    pub compounds: BTreeMap<usize, super::sorts::Fields>,
    /// The predicates for `node` and `step`.
    pub node: usize,
    pub step: usize,
    /// The arbitrary predicate that holds in the steps after which a node restarts.
    pub restarts: Option<usize>,
    /// The predicate that holds in the steps after those.
    pub restarted: Option<usize>,
    /// The functions that the solver knows only as `function!0`, `function!1`, and so on.
    pub functions: Vec<Function>,
    /// The items of the program that are left out.
    pub untranslated: Vec<Untranslated>,
}

/// Returns a text of the program as part of a name for the solver. Different texts give different
/// results, and these contain only letters, digits, `_` and `%`.
pub fn escaped(text: &str) -> String {
    let escape = |c: char| {
        if c.is_ascii_alphanumeric() || c == '_' {
            c.to_string()
        } else {
            format!("%{:x}%", c as u32)
        }
    };
    text.chars().map(escape).collect()
}

/// A predicate, one that it reads, the kind of the clause, and whether it reads it positively.
type Edge = (usize, usize, RuleKind, bool);

impl Rules {
    pub fn node_sort(&self) -> Sort {
        self.node_sort.clone().unwrap_or(Sort::Int)
    }

    /// Returns the predicate that clauses derive for a relation: that of its parts if it merges,
    /// and otherwise its own.
    pub fn written(&self, relation: usize) -> usize {
        if let Role::Aggregate(_, parts) = self.predicates[relation].role {
            parts
        } else {
            relation
        }
    }

    pub fn clauses_of(&self, predicate: usize) -> impl Iterator<Item = &Clause> {
        self.clauses.iter().filter(move |clause| clause.head.predicate == predicate)
    }

    /// Whether a node may have facts of a predicate between two steps, or before its first one.
    pub fn has_state(&self, predicate: usize) -> bool {
        let is_carried =
            |clause: &Clause| clause.kind == RuleKind::Inductive || clause.step == Some(1);
        self.predicates[predicate].is_kept || self.clauses_of(predicate).any(is_carried)
    }

    /// Returns the class and the sort of each column of a table.
    pub fn columns(&self, (aspect, predicate): Table) -> Vec<(usize, Sort)> {
        let own = &self.predicates[predicate];
        let has_stamp = matches!(aspect, Aspect::Flying | Aspect::Sent)
            && own.arrival == Some(Arrival::Message);
        let stamp = [(self.node_class, self.node_sort()), (STAMP, Sort::Int)]
            .into_iter()
            .filter(|_| has_stamp);
        own.classes.iter().copied().zip(own.sorts.iter().cloned()).chain(stamp).collect()
    }

    /// Returns some predicates and all that they depend on if those in `empty` have no facts. With
    /// `follows_arrivals`, this includes what decides whether something is sent, cancelled or
    /// offered.
    pub fn needed(
        &self,
        wanted: impl IntoIterator<Item = usize>,
        empty: &BTreeSet<usize>,
        follows_arrivals: bool,
    ) -> BTreeSet<usize> {
        let (mut open, mut needed) = (Vec::from_iter(wanted), BTreeSet::new());
        while let Some(at) = open.pop() {
            if empty.contains(&at) || !needed.insert(at) {
                continue;
            }
            let own = &self.predicates[at];
            let applies = |clause: &&Clause| {
                !clause.needs(empty) && (follows_arrivals || clause.kind != RuleKind::Async)
            };
            open.extend(
                self.clauses_of(at)
                    .filter(applies)
                    .flat_map(|clause| &clause.body)
                    .filter_map(|literal| Some(literal.atom()?.predicate)),
            );
            open.extend(
                own.cancellations
                    .iter()
                    .map(|(helper, _)| *helper)
                    .chain(own.enabled)
                    .filter(|_| follows_arrivals),
            );
            if let Role::Aggregate(_, members) = own.role {
                open.push(members);
            }
        }
        needed
    }

    /// Whether a predicate counts or collects facts that change.
    pub fn counts(&self, predicate: usize) -> bool {
        let own = &self.predicates[predicate];
        own.time != Time::Static
            && matches!(
                own.role,
                Role::Aggregate(Summary::Count | Summary::Sum | Summary::Collection, _)
            )
    }

    /// Whether each clause of a predicate reads only one atom that changes, and does not negate it.
    pub fn is_copy(&self, predicate: usize) -> bool {
        let changes = |literal: &&Literal| {
            literal.atom().is_some_and(|atom| self.predicates[atom.predicate].time != Time::Static)
        };
        self.clauses_of(predicate).all(|clause| {
            matches!(
                clause.body.iter().filter(changes).collect::<Vec<_>>()[..],
                [] | [Literal::Positive(_)]
            )
        })
    }

    /// Adds a predicate. Its name gets a number if it is taken. Whatever comes from the program
    /// must be [`escaped`].
    pub fn add(
        &mut self,
        name: &str,
        time: Time,
        is_located: bool,
        role: Role,
        columns: (Vec<usize>, Vec<Sort>),
    ) -> usize {
        let is_taken = self.predicates.iter().any(|other| other.name == name);
        self.predicates.push(Predicate {
            name: if is_taken {
                format!("{name}~{}", self.predicates.len())
            } else {
                name.to_string()
            },
            relation: None,
            classes: columns.0,
            sorts: columns.1,
            time,
            is_located,
            role,
            arrival: None,
            enabled: None,
            cancellations: Vec::new(),
            is_kept: false,
            ends: false,
            is_endless: false,
            is_projection: false,
            is_part: false,
            is_event: false,
        });
        self.predicates.len() - 1
    }

    /// Returns an atom whose arguments are the variables `{letter}0`, `{letter}1`, and so on.
    pub fn general(&self, predicate: usize, letter: &str) -> Atom {
        let sorts = self.predicates[predicate].sorts.iter().enumerate();
        Atom {
            predicate,
            arguments: sorts
                .map(|(at, sort)| Term::variable(format!("{letter}{at}"), sort.clone()))
                .collect(),
        }
    }

    /// Gives the deductive clauses of each kept predicate a helper of their own, if some body can
    /// become false again. Often such a body holds again in late steps, and that is a claim about
    /// one run.
    pub fn separate_latches(&mut self) {
        let structure = Structure::of(self);
        for at in 0..self.predicates.len() {
            let own = self.predicates[at].clone();
            let is_latched = |clause: &Clause| {
                clause.head.predicate == at
                    && clause.kind == RuleKind::Deductive
                    && clause.step.is_none()
            };
            let can_fall = |literal: &Literal| match literal {
                Literal::Positive(atom) => structure.grows.get(atom.predicate) == Some(&false),
                literal => literal.atom().is_some(),
            };
            let changes = |literal: &&Literal| {
                literal
                    .atom()
                    .is_some_and(|atom| self.predicates[atom.predicate].time == Time::Local)
            };
            let is_event = |literal: &Literal| matches!(literal, Literal::Positive(atom) if self.predicates[atom.predicate].ends || self.predicates[atom.predicate].arrival.is_some());
            let body = || {
                self.clauses
                    .iter()
                    .filter(|clause| is_latched(clause))
                    .flat_map(|clause| &clause.body)
                    .filter(changes)
            };
            if own.is_kept
                && own.time == Time::Local
                && body().any(can_fall)
                && !body().any(is_event)
            {
                let helper = self.add(
                    &format!("{}.now", own.name),
                    Time::Local,
                    true,
                    Role::Derived,
                    (own.classes, own.sorts),
                );
                self.predicates[helper].is_endless = own.is_endless;
                self.clauses
                    .iter_mut()
                    .filter(|clause| is_latched(clause))
                    .for_each(|clause| clause.head.predicate = helper);
                let (head, body) =
                    (self.general(at, "X_"), vec![Literal::Positive(self.general(helper, "X_"))]);
                self.clauses.push(Clause {
                    place: Some(head.arguments[0].clone()),
                    head,
                    kind: RuleKind::Deductive,
                    step: None,
                    body,
                    span: None,
                });
            }
        }
    }

    /// Fills in [`Self::histories`].
    pub fn add_histories(&mut self) {
        for mut clause in self.clauses.clone() {
            let own = self.predicates[clause.head.predicate].clone();
            let [Literal::Positive(atom)] = &clause.body[..] else { continue };
            if own.is_projection
                && own.time != Time::Local
                && self.predicates[atom.predicate].time == Time::Local
            {
                let history = self.add(
                    &format!("{}.ever", own.name),
                    Time::Global,
                    false,
                    Role::Derived,
                    (own.classes, own.sorts),
                );
                self.predicates[history].is_kept = true;
                self.histories
                    .insert(std::mem::replace(&mut clause.head.predicate, history), history);
                self.clauses.push(Clause { place: atom.arguments.first().cloned(), ..clause });
            }
        }
    }

    /// Returns, for each predicate, the least number of messages by which it reaches one of some
    /// others.
    pub fn distances(&self, targets: Vec<usize>) -> Vec<usize> {
        let (edges, mut distances) =
            (self.edges(), vec![self.predicates.len(); self.predicates.len()]);
        targets.into_iter().for_each(|target| distances[target] = 0);
        let via = |distances: &[usize], &(head, _, kind, _): &Edge| {
            distances[head] + usize::from(kind == RuleKind::Async)
        };
        while let Some(edge) = edges.iter().find(|edge| via(&distances, edge) < distances[edge.1]) {
            distances[edge.1] = via(&distances, edge);
        }
        distances
    }

    fn edges(&self) -> Vec<Edge> {
        let mut edges = Vec::new();
        for clause in &self.clauses {
            let edge = |literal: &Literal| {
                Some((literal.atom()?.predicate, matches!(literal, Literal::Positive(_))))
            };
            edges.extend(
                clause
                    .body
                    .iter()
                    .filter_map(edge)
                    .map(|(read, sign)| (clause.head.predicate, read, clause.kind, sign)),
            );
        }
        for (number, predicate) in self.predicates.iter().enumerate() {
            if let Role::Aggregate(_, members) = predicate.role {
                edges.push((number, members, RuleKind::Deductive, false));
            }
            edges.extend(
                predicate
                    .cancellations
                    .iter()
                    .map(|&(helper, _)| (number, helper, RuleKind::Async, false)),
            );
        }
        edges
    }
}

/// How the predicates depend on each other.
#[derive(Debug, Clone)]
pub struct Structure {
    /// For each predicate, those that it reads.
    reads: Vec<BTreeSet<usize>>,
    /// The strongly connected components. Each reads only itself and earlier ones.
    pub components: Vec<Vec<usize>>,
    /// For each predicate, the index of its component, and a number for its component among
    /// deductive clauses.
    pub component: Vec<usize>,
    pub within_step: Vec<usize>,
    /// Whether it depends on itself within a step.
    pub is_recursive: Vec<bool>,
    /// Whether its facts stay forever.
    pub grows: Vec<bool>,
    /// Whether a node carries its facts from step to step, and can lose them.
    pub is_carried: Vec<bool>,
    /// Whether it has the same facts at the same steps in all runs.
    pub is_common: Vec<bool>,
    /// Whether each run has finitely many different facts of it.
    pub is_finite: Vec<bool>,
    /// Whether a step has all its facts that the idle step from the same state has.
    pub is_monotonic: Vec<bool>,
}

impl Structure {
    pub fn of(rules: &Rules) -> Self {
        let (edges, count) = (rules.edges(), rules.predicates.len());
        let components = |kinds: &[RuleKind]| {
            let mut graph = DiGraphMap::<usize, ()>::new();
            (0..count).for_each(|predicate| _ = graph.add_node(predicate));
            edges
                .iter()
                .filter(|edge| kinds.contains(&edge.2))
                .for_each(|edge| _ = graph.add_edge(edge.0, edge.1, ()));
            let (mut all, mut numbers) = (tarjan_scc(&graph), vec![0; count]);
            all.iter_mut().for_each(|members| members.sort_unstable());
            all.iter().enumerate().for_each(|(number, members)| {
                members.iter().for_each(|&one| numbers[one] = number)
            });
            (all, numbers)
        };
        // The greatest set of predicates that meet a condition, and whose edges meet another one.
        let closed = |is_candidate: &dyn Fn(usize) -> bool,
                      is_allowed: &dyn Fn(&[bool], Edge) -> bool| {
            let mut members: Vec<bool> = (0..count).map(is_candidate).collect();
            while let Some(edge) =
                edges.iter().find(|&&edge| members[edge.0] && !is_allowed(&members, edge))
            {
                members[edge.0] = false;
            }
            members
        };
        let (predicates, is_static) =
            (&rules.predicates, |at: usize| rules.predicates[at].time == Time::Static);
        let is_plain = |at: usize| {
            let is_lasting =
                |clause: &Clause| clause.kind == RuleKind::Deductive && clause.step.is_none();
            predicates[at].role == Role::Derived
                && predicates[at].time == Time::Local
                && rules.clauses_of(at).all(is_lasting)
        };
        let grows = closed(&|at| predicates[at].is_kept || is_plain(at), &|grows,
                                                                           (
            head,
            read,
            _,
            is_positive,
        )| {
            predicates[head].is_kept || is_static(read) || is_positive && grows[read]
        });
        let is_given = |at: usize| {
            is_static(at)
                || predicates[at].role != Role::Arbitrary && predicates[at].arrival.is_none()
        };
        let is_common =
            closed(&|at| is_given(at) && predicates[at].time != Time::Global, &|common, edge| {
                common[edge.1]
            });
        let (local, (all, component)) =
            (components(&[RuleKind::Deductive, RuleKind::Inductive]).1, components(&KINDS));
        let mut is_carried = vec![false; count];
        for &(head, read, kind, is_positive) in &edges {
            is_carried[head] |= kind == RuleKind::Inductive
                && is_positive
                && local[head] == local[read]
                && !grows[head];
        }
        let mut reads = vec![BTreeSet::new(); count];
        for &(head, read, ..) in &edges {
            is_carried[head] |= predicates[head].is_projection
                && predicates[head].time == Time::Local
                && is_carried[read];
            reads[head].insert(read);
        }
        // The analysis of counters does not read history rules, which can count too.
        let is_bounded =
            |at: usize| !predicates[at].is_endless && predicates[at].time != Time::Global;
        let is_finite = closed(&is_bounded, &|finite, edge| finite[edge.1]);
        let within_step = components(&[RuleKind::Deductive]).1;
        let mut is_recursive = vec![false; count];
        for &(head, read, kind, _) in &edges {
            is_recursive[head] |=
                kind == RuleKind::Deductive && within_step[head] == within_step[read];
        }
        let ignores_arrivals = closed(&is_given, &|ignores, (_, read, kind, _)| {
            kind != RuleKind::Deductive || ignores[read]
        });
        let is_known = |at: usize| predicates[at].role != Role::Arbitrary;
        let is_monotonic = closed(&is_known, &|monotonic, (_, read, kind, is_positive)| {
            kind != RuleKind::Deductive || ignores_arrivals[read] || is_positive && monotonic[read]
        });
        Structure {
            reads,
            components: all,
            component,
            within_step,
            is_recursive,
            grows,
            is_carried,
            is_common,
            is_finite,
            is_monotonic,
        }
    }

    /// Returns some predicates, and all that they depend on.
    pub fn cone(&self, predicates: impl IntoIterator<Item = usize>) -> BTreeSet<usize> {
        self.cone_avoiding(predicates, &BTreeSet::new())
    }

    /// Like [`Self::cone`], without some predicates and without what is read only through them.
    pub fn cone_avoiding(
        &self,
        predicates: impl IntoIterator<Item = usize>,
        avoided: &BTreeSet<usize>,
    ) -> BTreeSet<usize> {
        let (mut open, mut cone): (Vec<usize>, _) =
            (predicates.into_iter().collect(), BTreeSet::new());
        while let Some(predicate) = open.pop() {
            if !avoided.contains(&predicate) && cone.insert(predicate) {
                open.extend(&self.reads[predicate]);
            }
        }
        cone
    }

    pub fn reads(&self, predicate: usize) -> &BTreeSet<usize> {
        &self.reads[predicate]
    }
}

const KINDS: [RuleKind; 3] = [RuleKind::Deductive, RuleKind::Inductive, RuleKind::Async];
