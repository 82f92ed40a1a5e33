//! The programs that the test checks, as plain data. Nothing here is shared with Watershed.

use std::collections::{BTreeMap, BTreeSet};

/// The index of a node in the network.
pub type Node = usize;

/// The index of a relation in [`Program::relations`].
pub type RelationId = usize;

/// The built-in relation `node`.
pub const NODE: RelationId = 0;

/// The built-in relation `restarted`.
pub const RESTARTED: RelationId = 1;

/// The built-in relation `crashed`.
pub const CRASHED: RelationId = 2;

/// Stands for the node of a fact that has no location.
pub const NOWHERE: Node = usize::MAX;

/// The last step that can have an event.
pub const LAST_EVENT: u8 = 2;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Value {
    Integer(i64),
    Node(Node),
    Pair(Box<(Value, Value)>),
    Set(BTreeSet<Value>),
    /// A map with at least one key. The empty map is the empty set.
    Map(BTreeMap<Value, Value>),
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Fact {
    pub relation: RelationId,
    pub node: Node,
    pub values: Vec<Value>,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Term {
    Variable(usize),
    Anonymous,
    Integer(i64),
    Node(Node),
    /// The unknown constant `?v`.
    Unknown,
    Pair(Box<(Term, Term)>),
    /// The set with one element.
    Singleton(Box<Term>),
    /// The number of elements of a set, or of keys of a map.
    Size(Box<Term>),
    /// The aggregate `count`. It is the only argument of a head without a location.
    Count(Box<Term>),
}

/// The location of a rule that applies at every node.
pub const HERE: Term = Term::Variable(0);

/// The number of different variables that a rule can have.
pub const VARIABLES: usize = 11;

/// Two further variables, which only get the values of comprehensions.
pub const COLLECTED: [usize; 2] = [VARIABLES, VARIABLES + 1];

/// The place of `self` in a binding, which comes after all variables.
pub const OWN_NODE: usize = VARIABLES + 2;

/// `self`.
pub const SELF: Term = Term::Variable(OWN_NODE);

#[derive(Debug, Clone)]
pub struct Atom {
    pub relation: RelationId,
    pub location: Term,
    pub terms: Vec<Term>,
}

#[derive(Debug, Clone, Copy)]
pub enum Comparison {
    Different,
    Less,
    AtLeast,
}

/// A literal of a body. It reads only variables that the literals before it bind.
#[derive(Debug, Clone)]
pub enum Literal {
    Positive(Atom),
    Exact(Atom),
    Negated(Atom),
    Compare(Term, Comparison, Term),
    Element(Term, Term),
    Forall(Vec<Literal>, Vec<Literal>),
    Collect(Comprehension),
    /// `at(map, key) == value`, with the terms in this order.
    Lookup(Term, Term, Term),
}

/// `S == {element for body}` or `S == {element: value for body}`.
#[derive(Debug, Clone)]
pub struct Comprehension {
    /// The variable `S`, which is one of [`COLLECTED`].
    pub variable: usize,
    pub element: Term,
    /// No two matches of the body give one key different values.
    pub value: Option<Term>,
    pub body: Vec<Literal>,
    /// Whether the text has no `S`, but the comprehension itself wherever `S` is used.
    pub is_inline: bool,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum RuleKind {
    Deductive,
    Next,
    Async,
    Once,
    /// Replaces or adds a row of a table.
    Replace,
    /// Changes the column with this index in a row of a table. The head has the key and the new
    /// value.
    Change(usize),
    /// Deletes a row of a table. The head has the key.
    Delete,
    /// Cancels timers. The head can have `_`.
    Cancel,
    /// Offers an input, at most this often.
    May(Option<u8>),
    History,
    Observer,
}

#[derive(Debug, Clone)]
pub struct Rule {
    pub kind: RuleKind,
    pub head: Atom,
    pub body: Vec<Literal>,
}

/// A fact of the text.
#[derive(Debug, Clone)]
pub struct Given {
    pub atom: Atom,
    /// The step of an event, or `None` for a static fact.
    pub step: Option<u8>,
    pub maybe: bool,
}

/// How the facts of a relation are stored.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub enum Storage {
    #[default]
    Plain,
    /// The first column is the key.
    Table,
    /// The only column merges with `max`.
    Max,
    /// The only column merges with `set`.
    Set,
    Timer,
    History,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Property {
    Never,
    Finally,
    FinallyNever,
    Reachable,
    /// `converge`, among the role if the program has one.
    Converge,
    /// The column with this index is a key.
    Key(usize),
    /// This relation seals the first column: all its values, or only the constant.
    Seal(RelationId, Option<i64>),
}

/// A relation and its declarations.
#[derive(Debug, Clone, Default)]
pub struct Relation {
    pub name: String,
    pub columns: usize,
    pub storage: Storage,
    pub kept: bool,
    pub durable: bool,
    /// Whether its `may` rules without a limit are `must` rules.
    pub must: bool,
    pub output: bool,
    pub choice: bool,
    /// Whether its atoms are written without `#`, while the other atoms in its rules have one.
    pub unmarked: bool,
    pub property: Option<Property>,
}

/// The maximum number of faults of each kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Faults {
    pub omissions: u8,
    pub crashes: u8,
    pub restarts: u8,
    pub duplications: u8,
    pub disconnects: u8,
}

/// The `connection` declarations of a program, all of whose nodes are serial.
#[derive(Debug, Clone)]
pub struct Links {
    pub pairs: Vec<[Node; 2]>,
    pub are_exclusive: bool,
    pub connected: RelationId,
    pub disconnected: RelationId,
    pub awaits: Option<Awaits>,
}

/// `timer t(X) awaits r(X) while c(X);`
#[derive(Debug, Clone, Copy)]
pub struct Awaits {
    pub timer: RelationId,
    pub request: RelationId,
    pub condition: Option<RelationId>,
}

/// Choices of the printer. They do not change the meaning of a program.
#[derive(Debug, Clone, Default)]
pub struct Spelling {
    pub variables: Vec<&'static str>,
    /// Whether `const` names the integer 1 and the node `n2`.
    pub constants: bool,
    /// Whether options give the restrictions, where an option can.
    pub by_option: bool,
}

/// A program with its options. A deductive or observer rule comes after all such rules for the
/// relations that it reads.
#[derive(Debug, Clone, Default)]
pub struct Program {
    pub nodes: usize,
    pub relations: Vec<Relation>,
    pub facts: Vec<Given>,
    pub rules: Vec<Rule>,
    /// A `maybe` with a body, and the step of its facts.
    pub maybe_rule: Option<(Rule, Option<u8>)>,
    /// Whether the first two nodes are declared as a role.
    pub has_role: bool,
    pub serial: Vec<Node>,
    /// A deliberate mistake of the enumeration: a serial node may receive something in its first
    /// step after a restart.
    pub skips_recovery: bool,
    /// The relations of each ordered connection. An empty list stands for all relations.
    pub connections: Vec<Vec<RelationId>>,
    /// The relations after `causal`. An empty list stands for all relations.
    pub causal: Option<Vec<RelationId>>,
    /// The relations of a declaration `fifo … by`, each with its column of that name. They are also
    /// among the `connections`, unless one of those has all relations.
    pub sorted: Vec<(RelationId, usize)>,
    pub links: Option<Links>,
    /// Timers from the shortest to the longest.
    pub timer_chains: Vec<Vec<RelationId>>,
    pub drift: Option<u8>,
    pub timely: bool,
    pub faults: Faults,
    pub faulty: Option<Node>,
    /// The least value that an assumption allows for `?v`.
    pub least: Option<i64>,
    /// Whether an assumption keeps `?v` from being a symbol.
    pub excludes_symbols: bool,
    /// The argument of `--valuation`.
    pub valuation: Option<Valuation>,
    pub spelling: Spelling,
}

/// Values for the unknown inputs. A program has at most one `?v` and one `maybe`.
#[derive(Debug, Clone, Copy)]
pub struct Valuation {
    pub value: i64,
    /// One bit for each fact of the `maybe`.
    pub present: u8,
}

impl Program {
    pub fn properties(&self) -> impl Iterator<Item = (RelationId, &Property)> {
        self.relations
            .iter()
            .enumerate()
            .filter_map(|(id, relation)| Some((id, relation.property.as_ref()?)))
    }

    pub fn has_rule(&self, kind: RuleKind, relation: RelationId) -> bool {
        self.rules.iter().any(|rule| rule.kind == kind && rule.head.relation == relation)
    }

    /// Returns whether operational rules derive the relation.
    pub fn is_derived(&self, relation: RelationId) -> bool {
        let is_operational =
            |rule: &&Rule| !matches!(rule.kind, RuleKind::Observer | RuleKind::History);
        self.rules.iter().filter(is_operational).any(|rule| rule.head.relation == relation)
    }

    /// Returns whether a rule of a kind that `wanted` accepts has the relation in its body.
    pub fn reads(&self, relation: RelationId, wanted: fn(RuleKind) -> bool) -> bool {
        self.rules
            .iter()
            .filter(|rule| wanted(rule.kind))
            .flat_map(Rule::atoms)
            .any(|atom| atom.relation == relation)
    }

    pub fn has_storage(&self, storage: Storage) -> bool {
        self.relations.iter().any(|relation| relation.storage == storage)
    }

    pub fn has_may(&self) -> bool {
        self.rules.iter().any(|rule| matches!(rule.kind, RuleKind::May(_)) && !self.is_must(rule))
    }

    pub fn is_must(&self, rule: &Rule) -> bool {
        rule.kind == RuleKind::May(None) && self.relations[rule.head.relation].must
    }

    pub fn is_timer(&self, relation: RelationId) -> bool {
        self.relations[relation].storage == Storage::Timer
    }

    pub fn is_causal(&self, relation: RelationId) -> bool {
        self.causal.as_ref().is_some_and(|listed| listed.is_empty() || listed.contains(&relation))
    }

    /// Returns whether the chains of timers lead from `short` to `long`.
    pub fn is_shorter(&self, short: RelationId, long: RelationId) -> bool {
        let mut pairs = self.timer_chains.iter().flat_map(|chain| chain.windows(2));
        pairs.any(|pair| pair[0] == short && (pair[1] == long || self.is_shorter(pair[1], long)))
    }

    /// Returns whether a step that sends both messages to one node queues `first` ahead.
    pub fn is_queued_before(&self, first: &Fact, second: &Fact) -> bool {
        let value = |fact: &Fact| {
            let (_, column) = self.sorted.iter().find(|(sorted, _)| *sorted == fact.relation)?;
            Some(fact.values[*column].clone())
        };
        value(first).zip(value(second)).is_some_and(|(first, second)| first < second)
    }

    pub fn declares_output(&self) -> bool {
        self.relations.iter().any(|relation| relation.output)
    }

    pub fn is_output(&self, relation: RelationId) -> bool {
        if self.declares_output() {
            self.relations[relation].output
        } else {
            self.is_derived(relation) && self.relations[relation].storage != Storage::Timer
        }
    }

    /// Semantics §3: a program asks for confluence if it has an `output`, or no `never`, `finally`
    /// or `reachable`.
    pub fn asks_confluence(&self) -> bool {
        self.declares_output()
            || self
                .properties()
                .all(|(_, property)| matches!(property, Property::Key(_) | Property::Seal(..)))
    }

    pub fn has_choice(&self) -> bool {
        self.relations.iter().any(|relation| relation.choice)
    }

    pub fn has_unknown_constant(&self) -> bool {
        self.facts.iter().any(|given| given.atom.terms.contains(&Term::Unknown))
    }

    pub fn maybe(&self) -> Option<&Given> {
        self.facts.iter().find(|given| given.maybe)
    }

    pub fn has_lattice(&self) -> bool {
        self.has_storage(Storage::Max) || self.has_storage(Storage::Set)
    }

    pub fn has_tuple(&self) -> bool {
        self.facts.iter().any(|given| matches!(given.atom.terms[..], [Term::Pair(_)]))
    }

    /// Returns valuations that stand for all valuations. Rules only compare values, and their
    /// constants are 1 and 2. So 0 stands for all smaller values, and 3 for all greater ones.
    pub fn valuations(&self) -> Vec<Valuation> {
        if let Some(valuation) = self.valuation {
            return vec![valuation];
        }
        let values = if self.has_unknown_constant() { self.least.unwrap_or(0)..=3 } else { 0..=0 };
        let facts = usize::from(self.maybe().is_some()) + self.possible_facts().len();
        values
            .flat_map(|value| (0..1 << facts).map(move |present| Valuation { value, present }))
            .collect()
    }
}
