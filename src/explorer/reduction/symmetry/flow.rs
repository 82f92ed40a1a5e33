//! Finds the classes whose symbols can reach an operation that distinguishes them.
//!
//! For the location and each column of each relation, a fixpoint computes which classes can occur
//! in which parts of its values. It starts with the facts of the program, and applies all rules
//! without regard to time, negation and comparisons. A variable can contain only what all its
//! positive atoms can. So the result covers each binding in each step and snapshot of each run.
//! Constants contribute nothing, because no rule names a member of a class.
//!
//! Once an operation reads a class in a way that distinguishes its members, the class is lost. So
//! the result of such an operation need not be followed: it contains only lost classes and named
//! symbols.

use super::{Difference, pairs};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::mutation::is_planted;
use dedalus::program::rule::Behavior;
use dedalus::program::{
    Comparator, Condition, Destination, Expr, HeadTerm, NegatedTerm, Pattern, Program, RelationId,
    Rule, Term, Value,
};
use dedalus::source::Span;
use dedalus::value::Shape;
use rustc_hash::FxHashMap;
use search::sorting::InsertAll;
use std::collections::BTreeSet;

/// A set of classes, with a bit for each.
type Classes = u64;

/// The maximum number of classes to follow.
pub const MAX_CLASSES: usize = Classes::BITS as usize;

/// The numbers of the parts of a value: the elements of a set or keys of a map, the values of a
/// map, and the first field of a tuple.
const MEMBERS: usize = 0;
const VALUES: usize = 1;
const FIELDS: usize = 2;

/// The maximum number of parts and of levels that are kept apart.
const MAX_PARTS: usize = 10;
const MAX_DEPTH: usize = 3;

/// Which classes can occur in which parts of a value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Contents {
    /// The classes that can be the value itself, or occur anywhere in it.
    anywhere: Classes,
    /// What else its parts can contain.
    parts: Vec<Contents>,
}

impl Contents {
    fn of(anywhere: Classes) -> Contents {
        Contents { anywhere, parts: Vec::new() }
    }

    fn all(&self) -> Classes {
        self.parts.iter().fold(self.anywhere, |all, part| all | part.all())
    }

    fn part(&self, number: usize) -> Contents {
        let mut part = self.parts.get(number).cloned().unwrap_or_default();
        part.anywhere |= self.anywhere;
        part
    }

    /// Adds `other`, and keeps `depth` levels apart. Returns whether anything was new.
    fn add(&mut self, other: &Contents, depth: usize) -> bool {
        let mut is_new = other.anywhere & !self.anywhere != 0;
        self.anywhere |= other.anywhere;
        for (number, part) in other.parts.iter().enumerate() {
            is_new |= self.add_part(number, part, depth);
        }
        is_new
    }

    fn add_part(&mut self, number: usize, part: &Contents, depth: usize) -> bool {
        if depth == 0 || number >= MAX_PARTS {
            return self.add(&Contents::of(part.all()), 0);
        }
        self.parts.resize(self.parts.len().max(number + 1), Contents::default());
        self.parts[number].add(part, depth - 1)
    }

    /// Returns the contents of a tuple, a set or a map with these parts.
    fn compound(shape: Shape, parts: impl IntoIterator<Item = Contents>) -> Contents {
        let mut whole = Contents::default();
        for (at, part) in parts.into_iter().enumerate() {
            let number = match shape {
                Shape::Tuple => FIELDS + at,
                Shape::Map if at % 2 == 1 => VALUES,
                Shape::Set | Shape::Map => MEMBERS,
            };
            whole.add_part(number, &part, MAX_DEPTH);
        }
        whole
    }

    /// Returns what a value can contain that both describe.
    fn common(&self, other: &Contents) -> Contents {
        let numbers = 0..self.parts.len().max(other.parts.len());
        let parts = numbers.map(|number| self.part(number).common(&other.part(number))).collect();
        Contents { anywhere: self.anywhere & other.anywhere, parts }
    }

    /// Returns the classes whose members a type distinguishes when it merges such values.
    fn merged_by(&self, lattice: &Lattice) -> Classes {
        match lattice {
            // These compare values only for equality, with each other or with named symbols.
            Lattice::Set | Lattice::Bool(_) | Lattice::Order(_) => 0,
            Lattice::Map(values) => self.part(VALUES).merged_by(values),
            Lattice::Record(fields) => (FIELDS..)
                .zip(fields)
                .fold(0, |all, (number, field)| all | self.part(number).merged_by(field)),
            Lattice::Max | Lattice::Min | Lattice::Dom(_) | Lattice::Own(_) => self.all(),
        }
    }
}

struct Flow {
    overlooked: Option<Difference>,
    /// The classes of nodes.
    nodes: Contents,
    /// For each relation, the contents of its location and then of its columns.
    columns: Vec<Vec<Contents>>,
    /// For each class, the first operation that was found to distinguish its members.
    uses: Vec<Option<(Difference, Span)>>,
}

/// Returns for each class an operation that can distinguish its members, if there is one. There
/// must be at most [`MAX_CLASSES`] classes, and no rule may name their members.
pub fn first_uses(
    program: &Program,
    classes: &[Vec<Value>],
    overlooked: Option<Difference>,
) -> Vec<Option<(Difference, Span)>> {
    let members = classes
        .iter()
        .enumerate()
        .flat_map(|(at, class)| class.iter().map(move |&member| (member, 1 << at)));
    let class_of: FxHashMap<Value, Classes> = members.collect();
    let nodes = Contents::of(
        program.nodes.iter().filter_map(|node| class_of.get(node)).fold(0, |all, one| all | one),
    );
    let columns = (0..).map(RelationId).zip(&program.relations).map(|(id, relation)| {
        let is_given = program.is_built_in(id) || relation.observer && relation.is_edb();
        vec![if is_given { nodes.clone() } else { Contents::default() }; relation.arity + 1]
    });
    let mut flow =
        Flow { overlooked, columns: columns.collect(), nodes, uses: vec![None; classes.len()] };
    for given in &program.facts {
        let values = std::iter::once(program.node_value(given.node))
            .chain(given.fact.values.iter().copied());
        flow.add_row(given.fact.relation, values.map(|value| contents_of(value, &class_of)));
    }
    let rules: Vec<&Rule> = program.rules.iter().chain(&program.observers).collect();
    let mut readers = vec![Vec::new(); program.relations.len()];
    for (index, rule) in rules.iter().enumerate() {
        for atom in &rule.positive {
            readers[atom.relation.0 as usize].push(index);
        }
    }
    let mut open: BTreeSet<usize> = (0..rules.len()).insert_all();
    while !open.is_empty() {
        for index in std::mem::take(&mut open) {
            if flow.apply(rules[index], index >= program.rules.len()) {
                open.extend(&readers[rules[index].head.relation.0 as usize]);
            }
        }
    }
    for (index, relation) in program.relations.iter().enumerate() {
        if let (Some(lattice), Some(last)) = (&relation.lattice, flow.columns[index].last()) {
            flow.distinguish(last.merged_by(lattice), Difference::Merged, relation.span);
        }
    }
    flow.uses
}

fn contents_of(value: Value, class_of: &FxHashMap<Value, Classes>) -> Contents {
    match value.compound() {
        None => Contents::of(class_of.get(&value).copied().unwrap_or(0)),
        Some(whole) => Contents::compound(
            whole.shape(),
            whole.parts().iter().map(|&part| contents_of(part, class_of)),
        ),
    }
}

impl Flow {
    fn distinguish(&mut self, classes: Classes, difference: Difference, span: Span) {
        for (at, first) in self.uses.iter_mut().enumerate() {
            if classes >> at & 1 == 1 && !is_planted(self.overlooked, difference) {
                first.get_or_insert((difference, span));
            }
        }
    }

    /// Adds the contents of a location and its columns to a relation. Returns whether anything was
    /// new.
    fn add_row(&mut self, relation: RelationId, row: impl IntoIterator<Item = Contents>) -> bool {
        let columns = &mut self.columns[relation.0 as usize];
        row.into_iter()
            .enumerate()
            .fold(false, |is_new, (at, new)| columns[at].add(&new, MAX_DEPTH) | is_new)
    }

    /// Adds what a rule derives. Returns whether anything was new. The atoms of an observer rule
    /// start with a location.
    fn apply(&mut self, rule: &Rule, is_observer: bool) -> bool {
        let mut variables = vec![Contents::of(Classes::MAX); rule.variables.len()];
        let mut here = self.nodes.clone();
        for atom in &rule.positive {
            let columns = &self.columns[atom.relation.0 as usize];
            if !is_observer {
                here = here.common(&columns[0]);
            }
            for (term, column) in atom.terms.iter().zip(&columns[usize::from(!is_observer)..]) {
                if let Term::Variable(variable) = term {
                    variables[variable.0 as usize] = variables[variable.0 as usize].common(column);
                }
            }
        }
        match rule.location {
            Some(Term::Variable(variable)) => {
                here = here.common(&variables[variable.0 as usize]);
                variables[variable.0 as usize] = here.clone();
            }
            Some(Term::Constant(_)) => here = Contents::default(),
            Some(Term::Anonymous) | None => {}
        }
        self.read_conditions(rule, &mut variables);
        for term in rule.negative.iter().flat_map(|atom| &atom.terms) {
            if let NegatedTerm::Expr(expr) = term {
                self.evaluate(expr, &variables, rule.span);
            }
        }
        let location = match &rule.head.destination {
            Destination::Here => here,
            Destination::At(expr) => self.evaluate(expr, &variables, rule.span).common(&self.nodes),
            Destination::Everywhere => self.nodes.clone(),
        };
        let mut row = if is_observer { Vec::new() } else { vec![location] };
        for term in &rule.head.terms {
            row.push(match term {
                HeadTerm::Expr(expr) => self.evaluate(expr, &variables, rule.span),
                HeadTerm::Aggregate(aggregate) => {
                    let selected = match aggregate.function.behavior() {
                        Behavior::Best(_) => variables[aggregate.variable.0 as usize].all(),
                        Behavior::Count | Behavior::Arithmetic => 0,
                    };
                    self.distinguish(selected, Difference::Selected, rule.span);
                    Contents::default()
                }
            });
        }
        self.add_row(rule.head.relation, row)
    }

    fn read_conditions(&mut self, rule: &Rule, variables: &mut [Contents]) {
        for condition in &rule.conditions {
            match condition {
                Condition::Compare { comparator, left, right, span, .. } => {
                    let read = self.evaluate(left, variables, *span).all()
                        | self.evaluate(right, variables, *span).all();
                    let orders = !matches!(comparator, Comparator::Eq | Comparator::Ne);
                    if read != 0 && orders && !pairs::orders_only_to_pair(rule) {
                        self.distinguish(read, Difference::Compared, *span);
                    }
                }
                Condition::Bind { variable, value, span } => {
                    variables[variable.0 as usize] = self.evaluate(value, variables, *span);
                }
                Condition::Member { pattern, value, each, span } => {
                    let whole = self.evaluate(value, variables, *span);
                    self.bind(
                        pattern,
                        if *each { whole.part(MEMBERS) } else { whole },
                        variables,
                        *span,
                    );
                }
            }
        }
    }

    fn bind(
        &mut self,
        pattern: &Pattern,
        contents: Contents,
        variables: &mut [Contents],
        span: Span,
    ) {
        match pattern {
            Pattern::Any => {}
            Pattern::Bind(variable) => variables[variable.0 as usize] = contents,
            Pattern::Equal(expr) => drop(self.evaluate(expr, variables, span)),
            Pattern::Tuple(fields) => {
                for (at, field) in (FIELDS..).zip(fields) {
                    self.bind(field, contents.part(at), variables, span);
                }
            }
        }
    }

    fn evaluate(&mut self, expr: &Expr, variables: &[Contents], span: Span) -> Contents {
        match expr {
            Expr::Variable(variable) => return variables[variable.0 as usize].clone(),
            Expr::Apply(function, parts) => {
                let arguments =
                    parts.iter().map(|part| self.evaluate(part, variables, span)).collect();
                return self.call(function, arguments, span);
            }
            Expr::Constant(_) => {}
            Expr::Negate(operand) => drop(self.evaluate(operand, variables, span)),
            Expr::Binary(_, left, right) => {
                drop([left, right].map(|side| self.evaluate(side, variables, span)))
            }
        }
        Contents::default()
    }

    fn call(&mut self, function: &Function, arguments: Vec<Contents>, span: Span) -> Contents {
        let mut any = Contents::default();
        for argument in &arguments {
            any.add(argument, MAX_DEPTH);
        }
        match function {
            Function::Tuple => Contents::compound(Shape::Tuple, arguments),
            Function::Set => Contents::compound(Shape::Set, arguments),
            Function::Map => Contents::compound(Shape::Map, arguments),
            Function::Size | Function::Sum => Contents::default(),
            Function::Entries => {
                let entry = Contents::compound(Shape::Tuple, [any.part(MEMBERS), any.part(VALUES)]);
                Contents::compound(Shape::Set, [entry])
            }
            Function::Values => Contents::of(any.part(VALUES).all()),
            Function::Above(lattice) | Function::Join(lattice) => {
                self.distinguish(any.merged_by(lattice), Difference::Merged, span);
                if matches!(function, Function::Join(_)) { any } else { Contents::default() }
            }
            Function::Min
            | Function::Max
            | Function::Merge
            | Function::Versions(_)
            | Function::Own(_) => {
                self.distinguish(any.all(), Difference::Applied, span);
                Contents::default()
            }
        }
    }
}
