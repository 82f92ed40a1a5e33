//! Translates the items of a program into constraints on the kinds of their values.

use super::{Evidence, Sorts, Source, ValueKind};
use crate::resolve::columns::{DeclaredColumns, declared_columns};
use dedalus::aggregate::AggregateBehavior;
use dedalus::diagnostic::codes;
use dedalus::program::{Program, Spelling};
use dedalus::source::Span;
use dedalus::value::{CompoundShape, Constant};
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;
use syntax::allow::is_allowed;
use syntax::ast::{
    Aggregate, Argument, Atom, BinaryOperator, Declaration, Expr, ExprKind, Function, HintLiteral,
    Item, ItemKind, Literal, LiteralKind, Name, Shorthand, TermKind, Time,
};
use syntax::unknowns::is_stand_in;
use syntax::visit::read::{self, Visitor};

/// The symbols that stand for "no value" among values of any kind.
const NO_VALUE: [&str; 3] = ["none", "nil", "null"];

/// A column, a variable, or the value of an expression.
pub(super) type Slot = usize;

/// The name of a relation, and the index of an argument.
pub(super) type Column<'a> = (&'a str, usize);

/// A place inside a tuple, a set or a map.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Field {
        arity: usize,
        index: usize,
    },
    /// An element of a set, or a key of a map.
    Member,
    MapValue,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Constraint<'a> {
    /// The slot has a kind.
    Is(Slot, Evidence<'a>),
    /// The values of two slots meet at a term, which may be in a column.
    Same(Slot, Slot, Span, Option<Column<'a>>),
    /// The last slot is a part of the values in the first, which the term has.
    Inside(Slot, Part, Slot, Span),
}

impl<'a> Constraint<'a> {
    pub(super) fn apply(&self, sorts: &mut Sorts<'a>) {
        match *self {
            Constraint::Is(slot, evidence) => sorts.facts_mut(slot).add(evidence),
            Constraint::Same(left, right, ..) => drop(sorts.unify(left, right)),
            Constraint::Inside(whole, part, inner, _) => {
                let known = sorts.part_or(whole, part, inner);
                sorts.unify(known, inner);
            }
        }
    }

    pub(super) fn slot(&self) -> Slot {
        let (Constraint::Is(slot, _) | Constraint::Same(slot, ..) | Constraint::Inside(slot, ..)) =
            *self;
        slot
    }

    pub(super) fn span(&self) -> Span {
        let (Constraint::Is(_, Evidence { span, .. })
        | Constraint::Same(_, _, span, _)
        | Constraint::Inside(.., span)) = *self;
        span
    }
}

/// Allocates slots, and collects the constraints of one item at a time.
pub(super) struct ConstraintWriter<'a> {
    pub slot_count: usize,
    pub columns: BTreeMap<Column<'a>, Slot>,
    pub declared: BTreeMap<String, DeclaredColumns>,
    /// The comparisons with `<`, `<=`, `>` or `>=`, with the slot of their sides.
    pub orderings: Vec<(Slot, Span)>,
    pub spelling: Spelling,
    /// An atom, given by its position, and two of its arguments that are read in each other's
    /// place.
    pub swap: Option<(Span, [usize; 2])>,

    /// `None` if some nodes are integers and others are symbols.
    node_kind: Option<ValueKind>,
    node_names: FxHashSet<&'a str>,
    roles: FxHashSet<&'a str>,
    /// The symbols that are values in their own right, and so no placeholders.
    data: FxHashSet<&'a str>,
    /// The tables and messages whose declarations allow any mixture.
    mixed: FxHashSet<&'a str>,

    variables: FxHashMap<&'a str, Slot>,
    constraints: Vec<Constraint<'a>>,
}

impl<'a> ConstraintWriter<'a> {
    /// Also returns the items that the inference should read, with the facts first.
    pub(super) fn new(
        program: &'a Program,
        written: &'a [Item],
        facts: &'a [Item],
    ) -> (Self, Vec<&'a Item>) {
        let symbols = program.nodes.iter().filter_map(|node| node.symbol());
        let node_names = FxHashSet::from_iter(symbols.map(|it| program.symbols.name(it)));
        let node_kind = match node_names.len() {
            0 if program.nodes.is_empty() => None,
            0 => Some(ValueKind::Integer),
            count if count == program.nodes.len() => Some(ValueKind::Node),
            _ => None,
        };

        let (allowed, checked): (Vec<_>, Vec<_>) =
            written.iter().partition(|item| is_allowed(item, codes::MIXED_KINDS));
        let mixed = allowed.iter().filter_map(|item| match &item.kind {
            ItemKind::Declaration(Declaration::Table(table)) => Some(table.name.text.as_str()),
            ItemKind::Declaration(Declaration::Message(name, _)) => Some(name.text.as_str()),
            _ => None,
        });

        let mut writer = ConstraintWriter {
            slot_count: 0,
            columns: BTreeMap::new(),
            declared: declared_columns(written),
            orderings: Vec::new(),
            spelling: program.spelling,
            swap: None,
            node_kind,
            node_names,
            roles: program.premises.roles.iter().map(|&it| &*program.relation(it).name).collect(),
            data: FxHashSet::default(),
            mixed: mixed.collect(),
            variables: FxHashMap::default(),
            constraints: Vec::new(),
        };
        let items = [Vec::from_iter(facts), checked].concat();
        writer.data = writer.find_data(items.iter().copied().chain(allowed));
        (writer, items)
    }

    /// Returns the symbols that are written to a column which gets nothing but written symbols.
    fn find_data(&self, items: impl Iterator<Item = &'a Item>) -> FxHashSet<&'a str> {
        let mut written: BTreeMap<Column<'a>, Vec<Option<&'a str>>> = BTreeMap::new();
        for item in items {
            let head = match &item.kind {
                ItemKind::Fact(fact) => &fact.atom,
                ItemKind::Rule(rule) if rule.shorthand != Some(Shorthand::Delete) => &rule.head,
                _ => continue,
            };
            // An update only looks up its key.
            let is_update = !head.named.is_empty() && matches!(head.time, Some((Time::Next, _)));
            let unwritten = if is_update { head.arguments.len() } else { 0 };
            for (column, argument) in self.cells(head).into_iter().skip(unwritten) {
                let symbol = argument.as_term().and_then(TermKind::symbol);
                let symbol = symbol.filter(|it| !self.node_names.contains(it) && !is_stand_in(it));
                written.entry(column).or_default().push(symbol);
            }
        }
        let of_symbols = written.into_values().filter_map(Option::<Vec<&str>>::from_iter);
        of_symbols.flatten().collect()
    }

    /// Returns the arguments of an atom with their columns.
    fn cells(&self, atom: &'a Atom) -> Vec<(Column<'a>, &'a Argument)> {
        let relation = atom.name.text.as_str();
        let index_of = |name: &Name| {
            self.declared.get(relation)?.names.iter().position(|it| it.text == name.text)
        };
        let mut in_order = Vec::from_iter(&atom.arguments);
        if let Some((span, [left, right])) = self.swap
            && span == atom.span
        {
            in_order.swap(left, right);
        }
        let named = atom.named.iter().filter_map(|(name, it)| Some((index_of(name)?, it)));
        let cells = in_order.into_iter().enumerate().chain(named);
        cells.map(|(index, argument)| ((relation, index), argument)).collect()
    }

    pub(super) fn item(&mut self, item: &'a Item) -> Vec<Constraint<'a>> {
        self.variables.clear();
        match &item.kind {
            ItemKind::Fact(fact) => self.atom(&fact.atom),
            ItemKind::Rule(rule) => {
                self.literals(&rule.body);
                self.atom(&rule.head);
            }
            ItemKind::Declaration(
                Declaration::Hint(body)
                | Declaration::FinalHint(body)
                | Declaration::Rank(_, _, body),
            ) => {
                self.hint(body);
            }
            _ => self.literals(item.body()),
        }
        std::mem::take(&mut self.constraints)
    }

    /// Reads something whose new variables are local to it.
    fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> T) -> T {
        let outer = self.variables.clone();
        let result = read(self);
        self.variables = outer;
        result
    }

    fn hint(&mut self, body: &'a [HintLiteral]) {
        self.literals(body.iter().filter_map(|literal| match literal {
            HintLiteral::Simple(_, literal, _) => Some(&**literal),
            HintLiteral::Not(_) | HintLiteral::Forall(..) => None,
        }));
        for literal in body {
            match literal {
                HintLiteral::Simple(..) => {}
                HintLiteral::Not(inner) => self.nested(|writer| writer.hint(inner)),
                HintLiteral::Forall(left, right) => self.nested(|writer| {
                    writer.hint(left);
                    writer.hint(right);
                }),
            }
        }
    }

    /// Reads the literals that bind variables first, so that nested ones find them.
    fn literals(&mut self, body: impl IntoIterator<Item = &'a Literal>) {
        let mut body = Vec::from_iter(body);
        body.sort_by_key(|literal| match literal.kind {
            LiteralKind::Positive(_) => 0,
            LiteralKind::Comparison(..) | LiteralKind::Member(..) => 1,
            LiteralKind::Negative(_) | LiteralKind::NonMember(..) | LiteralKind::Forall(..) => 2,
        });

        for Literal { kind, span, .. } in body {
            match kind {
                LiteralKind::Positive(atom) => self.atom(atom),
                LiteralKind::Negative(atom) => self.nested(|writer| writer.atom(atom)),
                // A test of a `const`, such as `bug == none`, says nothing about columns.
                LiteralKind::Comparison(left, _, right)
                    if is_constant(left) && is_constant(right) => {}
                LiteralKind::Comparison(left, comparator, right) => {
                    let slot = self.common([left, right], *span);
                    if comparator.is_ordering() {
                        self.orderings.push((slot, *span));
                        self.forbid_placeholders([left.span, right.span]);
                    }
                }
                LiteralKind::Member(element, set) | LiteralKind::NonMember(element, set) => {
                    self.membership(element, set, *span);
                }
                LiteralKind::Forall(left, right) => self.nested(|writer| {
                    writer.literals(left);
                    writer.literals(right);
                }),
            }
        }
    }

    /// Counts a symbol on either side of `<` as a value, since no one orders a placeholder.
    fn forbid_placeholders(&mut self, sides: [Span; 2]) {
        for constraint in &mut self.constraints {
            if let Constraint::Is(_, evidence) = constraint
                && matches!(evidence.source, Source::Placeholder(_))
                && sides.contains(&evidence.span)
            {
                evidence.source = Source::OrderedSymbol;
            }
        }
    }

    fn membership(&mut self, element: &'a Expr, collection: &'a Expr, span: Span) {
        if is_constant(element) && is_constant(collection) {
            return;
        }
        let whole = self.operand(collection, ValueKind::Collection, Source::Use);
        let member = self.expr(element);
        if let ExprKind::Apply(Function::Tuple, _) = element.kind {
            for constraint in &mut self.constraints {
                if let Constraint::Is(slot, evidence) = constraint
                    && *slot == member
                {
                    evidence.source = Source::ElementPattern;
                }
            }
        }
        self.constraints.push(Constraint::Inside(whole, Part::Member, member, span));
    }

    fn atom(&mut self, atom: &'a Atom) {
        if let Some(location) = &atom.location
            && let TermKind::Variable(name) = &location.kind
        {
            let slot = self.variable(name);
            self.require_node(slot, location.span);
        }

        let relation = atom.name.text.as_str();
        let lists_nodes = self.roles.contains(relation)
            || (self.spelling == Spelling::Hash && atom.is_built_in_node());
        for (column, argument) in self.cells(atom) {
            let (slot, span) = match argument {
                Argument::Expr(expr) => (self.expr(expr), expr.span),
                Argument::Aggregate(aggregate) => (self.aggregate(aggregate), aggregate.span),
            };
            if lists_nodes {
                self.require_node(slot, span);
            }
            if !self.mixed.contains(relation) {
                let unused = self.new_slot();
                let of_column = *self.columns.entry(column).or_insert(unused);
                self.constraints.push(Constraint::Same(of_column, slot, span, Some(column)));
            }
        }
    }

    fn aggregate(&mut self, aggregate: &'a Aggregate) -> Slot {
        let span = aggregate.span;
        let fields = Vec::from_iter(aggregate.variables.iter().map(|it| self.variable(&it.text)));
        match (aggregate.function.behavior(), &fields[..]) {
            (AggregateBehavior::Count, _) => self.value(ValueKind::Integer, span),
            (AggregateBehavior::Arithmetic, _) => {
                self.require(fields[0], ValueKind::Integer, Source::Use, span);
                self.value(ValueKind::Integer, span)
            }
            (AggregateBehavior::Best(_), &[variable]) => variable,
            (AggregateBehavior::Best(_), _) => self.compound(CompoundShape::Tuple, &fields, span),
        }
    }

    fn expr(&mut self, expr: &'a Expr) -> Slot {
        let span = expr.span;
        match &expr.kind {
            ExprKind::Term(TermKind::Variable(name)) => self.variable(name),
            ExprKind::Term(TermKind::Constant(constant)) => self.constant(constant, span),
            ExprKind::Term(TermKind::Anonymous | TermKind::Unknown(_)) => self.new_slot(),
            ExprKind::Term(TermKind::OwnNode) => match self.node_kind {
                Some(kind) => self.value(kind, span),
                None => self.new_slot(),
            },
            ExprKind::Negate(operand) => {
                self.operand(operand, ValueKind::Integer, Source::Use);
                self.value(ValueKind::Integer, span)
            }
            ExprKind::Binary(operator, left, right) => {
                let is_minus = *operator == BinaryOperator::Subtract;
                let source = if is_minus { Source::Subtraction } else { Source::Use };
                self.operand(left, ValueKind::Integer, source);
                self.operand(right, ValueKind::Integer, source);
                self.value(ValueKind::Integer, span)
            }
            ExprKind::Apply(function, operands) => self.application(function, operands, span),
            ExprKind::Comprehension(comprehension) => self.nested(|writer| {
                writer.literals(&comprehension.body);
                let parts = Vec::from_iter(comprehension.exprs().map(|it| writer.expr(it)));
                let shape = if parts.len() == 1 { CompoundShape::Set } else { CompoundShape::Map };
                writer.compound(shape, &parts, span)
            }),
        }
    }

    fn application(&mut self, function: &'a Function, operands: &'a [Expr], span: Span) -> Slot {
        let is_symbol =
            |it: &Expr| matches!(&it.kind, ExprKind::Term(term) if term.symbol().is_some());
        let shape = match function {
            Function::Tuple => CompoundShape::Tuple,
            Function::Set => CompoundShape::Set,
            Function::Map => CompoundShape::Map,
            Function::Join => return self.common(operands, span),
            Function::Intersection | Function::Difference => {
                return self.call("difference", operands, span);
            }
            Function::Range => {
                let ends =
                    operands.iter().map(|end| self.operand(end, ValueKind::Integer, Source::Use));
                let ends = Vec::from_iter(ends);
                return self.compound(CompoundShape::Set, &ends, span);
            }
            Function::Named(name) => return self.call(&name.text, operands, span),
        };

        let parts = Vec::from_iter(operands.iter().map(|operand| self.expr(operand)));
        // Tuples with a tag, like `(write, K, V)`, are variants, whose fields differ by design.
        if shape == CompoundShape::Tuple && is_symbol(&operands[0]) {
            return self.new_slot();
        }
        self.compound(shape, &parts, span)
    }

    fn call(&mut self, function: &str, operands: &'a [Expr], span: Span) -> Slot {
        let mut collection = |operand| self.operand(operand, ValueKind::Collection, Source::Use);
        match (function, operands) {
            ("size" | "sum", [operand]) => {
                collection(operand);
                self.value(ValueKind::Integer, span)
            }
            ("subsets", [set]) => {
                let subset = collection(set);
                self.compound(CompoundShape::Set, &[subset], span)
            }
            ("difference", [left, right]) => {
                let (left, right) = (collection(left), collection(right));
                self.constraints.push(Constraint::Same(left, right, span, None));
                left
            }
            ("at", [map, key]) => {
                let map = collection(map);
                let (key, value) = (self.expr(key), self.new_slot());
                self.constraints.push(Constraint::Inside(map, Part::Member, key, span));
                self.constraints.push(Constraint::Inside(map, Part::MapValue, value, span));
                value
            }
            ("min" | "max", _) => self.common(operands, span),
            // Any other function may accept and return anything.
            _ => {
                for operand in operands {
                    self.expr(operand);
                }
                self.new_slot()
            }
        }
    }

    fn constant(&mut self, constant: &'a Constant, span: Span) -> Slot {
        let name = match constant {
            Constant::Int(_) => return self.value(ValueKind::Integer, span),
            Constant::Compound(..) => return self.new_slot(),
            Constant::Symbol(name) => name.as_str(),
        };

        let slot = self.new_slot();
        let (kind, source) = if NO_VALUE.contains(&name) || is_stand_in(name) {
            return slot;
        } else if self.node_names.contains(name) {
            let Some(kind) = self.node_kind else { return slot };
            (kind, Source::NodeName)
        } else if name.parse::<i64>().is_ok() {
            (ValueKind::Symbol, Source::QuotedInteger)
        } else if self.roles.contains(name) {
            (ValueKind::Symbol, Source::RoleName)
        } else if self.data.contains(name) {
            (ValueKind::Symbol, Source::Value)
        } else {
            (ValueKind::Symbol, Source::Placeholder(name))
        };
        self.require(slot, kind, source, span);
        slot
    }

    /// Returns the slot of a tuple, set or map with these parts. `{}` has no kind, because it is
    /// also the least value of `max` and `min`.
    fn compound(&mut self, shape: CompoundShape, parts: &[Slot], span: Span) -> Slot {
        let arity = parts.len();
        let whole = match shape {
            _ if arity == 0 => self.new_slot(),
            CompoundShape::Tuple => self.value(ValueKind::Tuple(arity), span),
            CompoundShape::Set | CompoundShape::Map => self.value(ValueKind::Collection, span),
        };
        for (index, &inner) in parts.iter().enumerate() {
            let part = match shape {
                CompoundShape::Tuple => Part::Field { arity, index },
                CompoundShape::Map if index % 2 == 1 => Part::MapValue,
                CompoundShape::Set | CompoundShape::Map => Part::Member,
            };
            self.constraints.push(Constraint::Inside(whole, part, inner, span));
        }
        whole
    }

    /// Returns the slot of some expressions that are compared or joined.
    fn common(&mut self, operands: impl IntoIterator<Item = &'a Expr>, span: Span) -> Slot {
        let common = self.new_slot();
        for operand in operands {
            let slot = self.expr(operand);
            self.constraints.push(Constraint::Same(common, slot, span, None));
        }
        common
    }

    fn operand(&mut self, expr: &'a Expr, kind: ValueKind, source: Source<'a>) -> Slot {
        let slot = self.expr(expr);
        self.require(slot, kind, source, expr.span);
        slot
    }

    fn value(&mut self, kind: ValueKind, span: Span) -> Slot {
        let slot = self.new_slot();
        self.require(slot, kind, Source::Value, span);
        slot
    }

    fn require_node(&mut self, slot: Slot, span: Span) {
        if let Some(kind) = self.node_kind {
            self.require(slot, kind, Source::Use, span);
        }
    }

    fn require(&mut self, slot: Slot, kind: ValueKind, source: Source<'a>, span: Span) {
        self.constraints.push(Constraint::Is(slot, Evidence { kind, source, span }));
    }

    fn variable(&mut self, name: &'a str) -> Slot {
        if let Some(&slot) = self.variables.get(name) {
            return slot;
        }
        let slot = self.new_slot();
        self.variables.insert(name, slot);
        slot
    }

    fn new_slot(&mut self) -> Slot {
        self.slot_count += 1;
        self.slot_count - 1
    }
}

/// Whether an expression has neither variables nor `self` nor atoms.
fn is_constant(expr: &Expr) -> bool {
    let mut is_constant = true;
    let mut visitor = Visitor(|part: read::Part<'_>| match part {
        read::Part::Term(term, _) => is_constant &= term.is_constant(),
        read::Part::Relation(_) => is_constant = false,
        _ => {}
    });
    visitor.expr(expr);
    is_constant
}
