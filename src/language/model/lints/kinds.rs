//! Infers the kind of each column, and warns where kinds conflict (W0216).
//!
//! Each item of the program gives some [`constraints`], and [unification](dedalus::sorts) collects
//! the evidence for each sort of values. A sort with evidence for two kinds is a *conflict*. One
//! slip can cause many, far from its rule, so [`blame`] reports only the rule that explains them
//! best.
//!
//! The inference reads the rules as they were written, including lemmas and the rules that a
//! `const` turns off. It decides no verdict, so it can afford to guess.

mod blame;
mod constraints;

use crate::instance::Instance;
use crate::plain::Plain;
use crate::print;
use constraints::{Constraint, ConstraintWriter, Part};
use dedalus::program::Program;
use dedalus::program::{Constant, RelationId};
use dedalus::sorts::{SortFacts, Unifier};
use dedalus::source::Span;
use rustc_hash::FxHashMap;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};
use syntax::ast::{Argument, Fact, Item, ItemKind, TermKind};

/// How many facts are read of those with the same relation and the same kinds of argument.
const SAMPLE_FACTS: usize = 3;

/// What the values of a column are. Values of different kinds are never equal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ValueKind {
    /// Integers, which include the nodes of a network that numbers them.
    Integer,
    /// The names of nodes.
    Node,
    /// Symbols that are not used as nodes.
    Symbol,
    /// Tuples with this many fields.
    Tuple(usize),
    /// Sets or maps.
    Collection,
}

/// Prints the kind in the plural, such as "integers".
impl Display for ValueKind {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            ValueKind::Integer => f.write_str("integers"),
            ValueKind::Node => f.write_str("nodes"),
            ValueKind::Symbol => f.write_str("symbols"),
            ValueKind::Tuple(2) => f.write_str("pairs"),
            ValueKind::Tuple(fields) => write!(f, "tuples of {fields}"),
            ValueKind::Collection => f.write_str("sets or maps"),
        }
    }
}

/// The kinds of columns, by the name of the relation and the index of the argument. A column has no
/// entry if nothing is known about it, and several kinds after a conflict.
pub type ColumnKinds = BTreeMap<(String, usize), Vec<ValueKind>>;

/// Returns the syntax of a few facts of each form, because a program may have millions. Those that
/// a fact with a body has computed are left to its rule.
pub(crate) fn sample_facts(program: &Program, plain: &Plain, instance: &Instance) -> Vec<Item> {
    let is_node = |name: &Constant| {
        program.symbols.value(name).is_some_and(|it| program.node_of(it).is_some())
    };
    let form = |argument: &Argument| match argument.as_term().and_then(TermKind::constant) {
        Some(Constant::Int(_)) => 0,
        Some(name @ Constant::Symbol(_)) if is_node(name) => 1,
        Some(Constant::Symbol(_)) => 2,
        Some(Constant::Compound(..)) | None => 3,
    };

    let mut counts: FxHashMap<(RelationId, u64), usize> = FxHashMap::default();
    let mut samples = Vec::new();
    for fact in instance.facts.iter().filter(|fact| fact.is_sample) {
        let Some(relation) = plain.number(fact.atom.relation) else { continue };
        let forms = fact.atom.columns.iter().fold(0, |forms, it| forms << 2 | form(it));
        let count = counts.entry((relation, forms)).or_default();
        *count += 1;
        if *count <= SAMPLE_FACTS {
            let atom = print::atom(&fact.atom, plain.spelling, &plain.relations[relation].name);
            samples.push(Item::new(ItemKind::Fact(Fact { maybe: false, atom }), fact.source));
        }
    }
    samples
}

/// Infers the kinds of the columns from the written items and some facts.
pub(crate) fn column_kinds(program: &Program, written: &[Item], facts: &[Item]) -> ColumnKinds {
    let inference = KindInference::new(program, written, facts);
    let mut kinds = BTreeMap::new();
    for (&(relation, index), &slot) in &inference.writer.columns {
        let sort = inference.sorts.facts(slot);
        let mut found = Vec::from_iter(sort.kinds().into_iter().map(|it| it.kind));
        if found.is_empty() && !sort.0.is_empty() {
            found.push(ValueKind::Symbol);
        }
        if !found.is_empty() {
            kinds.insert((relation.to_string(), index), found);
        }
    }
    kinds
}

/// A place in the program that shows the kind of a sort.
#[derive(Debug, Clone, Copy)]
struct Evidence<'a> {
    kind: ValueKind,
    source: Source<'a>,
    span: Span,
}

/// How a place in the program shows a kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Source<'a> {
    /// It has a value of that kind.
    Value,
    /// It needs one, like the operand of `+` or the location of an atom.
    Use,
    /// It is an operand of `-`, which may be meant for sets.
    Subtraction,
    /// It is a tuple before `in`, which may be meant for the entries of a map.
    ElementPattern,
    /// It is a symbol such as `"1"`.
    QuotedInteger,
    /// It is the name of a role, which may be meant as the set of its nodes.
    RoleName,
    /// It is a symbol beside `<`, which may be meant as a `const`.
    OrderedSymbol,
    /// It names a node. That is also a symbol, so it fits among those too.
    NodeName,
    /// It is a symbol that may be a placeholder among values of another kind, like `vacant`.
    Placeholder(&'a str),
}

/// The evidence about a sort. Of several pieces that say the same, it keeps the first.
#[derive(Debug, Default)]
struct SortEvidence<'a>(Vec<Evidence<'a>>);

impl<'a> SortEvidence<'a> {
    fn add(&mut self, new: Evidence<'a>) {
        let is_placeholder = |it: &&Evidence<'_>| matches!(it.source, Source::Placeholder(_));
        let is_weak = |it: &Evidence<'_>| is_placeholder(&it) || it.source == Source::NodeName;
        let is_known = if is_weak(&new) {
            let has_enough =
                is_placeholder(&&new) && self.0.iter().filter(is_placeholder).count() > 1;
            has_enough || self.0.iter().any(|old| old.source == new.source)
        } else {
            self.0.iter().any(|old| !is_weak(old) && old.kind == new.kind)
        };
        if !is_known {
            self.0.push(new);
        }
    }

    /// Whether a symbol stands among values of another kind.
    fn has_placeholder(&self) -> bool {
        self.0.iter().any(|it| matches!(it.source, Source::Placeholder(_)))
            && self.0.iter().any(|it| it.kind != ValueKind::Symbol)
    }

    /// Returns one piece of evidence for each kind that the sort has.
    fn kinds(&self) -> Vec<Evidence<'a>> {
        let (placeholders, mut kinds): (Vec<_>, Vec<_>) =
            self.0.iter().partition(|it| matches!(it.source, Source::Placeholder(_)));
        let has = |kinds: &[Evidence<'_>], kind| {
            kinds.iter().any(|it| it.kind == kind && it.source != Source::NodeName)
        };

        // One symbol can be a placeholder, but not two.
        if placeholders.len() > 1 && !has(&kinds, ValueKind::Symbol) {
            kinds.push(placeholders[1]);
        }
        if has(&kinds, ValueKind::Node) || has(&kinds, ValueKind::Symbol) {
            kinds.retain(|it| it.source != Source::NodeName);
        }
        kinds
    }
}

impl SortFacts for SortEvidence<'_> {
    fn absorb(&mut self, other: Self) {
        other.0.into_iter().for_each(|evidence| self.add(evidence));
    }
}

type Sorts<'a> = Unifier<Part, SortEvidence<'a>>;

/// The constraints of a program, and their solution.
pub(super) struct KindInference<'a> {
    writer: ConstraintWriter<'a>,
    /// The rules, lemmas, assumptions and sample facts, with their constraints.
    items: Vec<(&'a Item, Vec<Constraint<'a>>)>,
    sorts: Sorts<'a>,
}

impl<'a> KindInference<'a> {
    pub(super) fn new(program: &'a Program, written: &'a [Item], facts: &'a [Item]) -> Self {
        let (mut writer, items) = ConstraintWriter::new(program, written, facts);
        let items = Vec::from_iter(items.into_iter().map(|item| (item, writer.item(item))));
        let sorts = solve(writer.slot_count, items.iter().flat_map(|(_, list)| list));
        KindInference { writer, items, sorts }
    }

    /// Returns the positions of the comparisons such as `S <= T` whose sides are sets or maps.
    pub(super) fn ordered_collections(&self) -> BTreeSet<Span> {
        let is_collection = |slot| {
            matches!(
                self.sorts.facts(slot).kinds()[..],
                [Evidence { kind: ValueKind::Collection, .. }]
            )
        };
        let ordered = self.writer.orderings.iter().filter(|(slot, _)| is_collection(*slot));
        ordered.map(|&(_, span)| span).collect()
    }
}

fn solve<'a: 'c, 'c>(
    slot_count: usize,
    constraints: impl IntoIterator<Item = &'c Constraint<'a>>,
) -> Sorts<'a> {
    let mut sorts = Sorts::with_slots(slot_count);
    constraints.into_iter().for_each(|constraint| constraint.apply(&mut sorts));
    sorts
}
