//! Finds out which values the columns of small instances need, and which values can be exchanged.
//!
//! **Classes.** Columns form a *class* if rules join, compare or compute with their values. Values
//! meet only within a class, so each class has its own values. Locations are a class, too.
//!
//! **Values that can be exchanged.** Consider a class whose values no rule orders or computes with.
//! Take its values that neither a rule nor a remaining fact names. Rules use such values only in
//! joins, `==` and `!=`. A permutation of them preserves the results of all of these. So it maps
//! the runs of an instance, step by step, to the runs of its image, and both instances have the
//! same verdict. The same is true of nodes that are not named.
//!
//! **Tuples, sets and maps.** Their parts have a class of their own. If values are ordered, their
//! parts are ordered, too.

use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::{Behavior, Comparator, Pattern};
use dedalus::program::{
    Condition, Constant, Destination, Expr, HeadTerm, NegatedTerm, Premise, Program, RelationId,
    Rule, Term, Value, VariableId,
};
use petgraph::unionfind::UnionFind;
use std::collections::BTreeSet;

/// The class of locations.
pub const LOCATION: usize = 0;

/// The properties of a class.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Class {
    /// If rules use its values as tuples, sets or maps: a place for everything in them.
    parts: Option<usize>,
    /// Whether rules order its values or compute with them. Then its values cannot be exchanged.
    pub ordered: bool,
    /// Whether rules compute with its values.
    pub integer: bool,
    /// The values that rules and remaining facts name.
    pub constants: BTreeSet<Constant>,
}

/// The classes of the columns of a program.
#[derive(Debug, Clone)]
pub struct Columns {
    /// For each relation, the number of its first column.
    first: Vec<usize>,
    places: UnionFind<usize>,
    /// The class of each place that represents its set.
    classes: Vec<Class>,
}

impl Columns {
    /// Finds the classes. Reads the operational rules, the assumptions, and the facts of derived
    /// relations.
    pub fn of(program: &Program) -> Self {
        let mut columns = Columns {
            first: Vec::new(),
            places: UnionFind::new(1),
            classes: vec![Class::default()],
        };
        for relation in &program.relations {
            columns.first.push(columns.classes.len());
            for _ in 0..relation.arity {
                columns.new_place();
            }
        }
        Reader { columns: &mut columns, program }.read_program();
        for rule in &program.environment.cancellations {
            for (own, &column) in rule.columns.iter().enumerate() {
                columns.join(columns.place(rule.helper, own), columns.place(rule.timer, column));
            }
        }
        for (premise, _) in &program.premises.assumptions {
            match premise {
                // It may allow an instance but not its image. Joining its columns instead would
                // take values away from them.
                Premise::Never(_) => {
                    (0..columns.classes.len()).for_each(|place| columns.mark(place, false))
                }
                Premise::Ring(_) | Premise::Shared(_) | Premise::Once(_) | Premise::Node(_) => {}
            }
        }
        columns.order_parts();
        columns
    }

    /// Marks the parts of ordered values as ordered, because the order of values depends on their
    /// parts.
    fn order_parts(&mut self) {
        let is_ordered =
            |&root: &usize| self.places.find(root) == root && self.classes[root].ordered;
        let mut open: Vec<usize> = (0..self.classes.len()).filter(is_ordered).collect();
        while let Some(root) = open.pop() {
            let Some(parts) = self.classes[root].parts.map(|parts| self.places.find(parts)) else {
                continue;
            };
            if !std::mem::replace(&mut self.classes[parts].ordered, true) {
                open.push(parts);
            }
        }
    }

    fn place(&self, relation: RelationId, column: usize) -> usize {
        self.first[relation.0 as usize] + column
    }

    /// Returns the number and the properties of a column's class.
    pub fn class(&self, relation: RelationId, column: usize) -> (usize, &Class) {
        let root = self.places.find(self.place(relation, column));
        (root, &self.classes[root])
    }

    /// Whether a column has only integers and symbols.
    pub fn is_plain(&self, relation: RelationId, column: usize) -> bool {
        self.class(relation, column).1.parts.is_none()
    }

    /// Returns the number and the properties of the class of locations.
    pub fn location(&self) -> (usize, &Class) {
        let root = self.places.find(LOCATION);
        (root, &self.classes[root])
    }

    /// Returns all values that rules and remaining facts name.
    pub fn constants(&self) -> impl Iterator<Item = &Constant> {
        self.classes.iter().flat_map(|class| &class.constants)
    }

    fn join(&mut self, a: usize, b: usize) {
        let mut open = vec![(a, b)];
        while let Some((a, b)) = open.pop() {
            let a = self.places.find(a);
            let b = self.places.find(b);
            if !self.places.union(a, b) {
                continue;
            }
            let root = self.places.find(a);
            let joined = std::mem::take(&mut self.classes[if root == a { b } else { a }]);
            let class = &mut self.classes[root];
            class.ordered |= joined.ordered;
            class.integer |= joined.integer;
            class.constants.extend(joined.constants);
            open.extend(class.parts.zip(joined.parts));
            class.parts = class.parts.or(joined.parts);
        }
    }

    /// The place for everything in the tuples, sets and maps of a place.
    fn parts(&mut self, place: usize) -> usize {
        let root = self.places.find(place);
        if let Some(parts) = self.classes[root].parts {
            return parts;
        }
        let parts = self.new_place();
        self.classes[root].parts = Some(parts);
        parts
    }

    fn name(&mut self, place: usize, name: Constant) {
        let mut open = vec![(place, name)];
        while let Some((place, name)) = open.pop() {
            if let Constant::Compound(_, parts) = &name {
                let inside = self.parts(place);
                open.extend(parts.iter().map(|part| (inside, part.clone())));
            }
            let root = self.places.find(place);
            self.classes[root].constants.insert(name);
        }
    }

    fn mark(&mut self, place: usize, integer: bool) {
        let root = self.places.find(place);
        self.classes[root].ordered = true;
        self.classes[root].integer |= integer;
    }

    fn new_place(&mut self) -> usize {
        self.classes.push(Class::default());
        self.places.new_set()
    }
}

/// Collects the classes of a program.
struct Reader<'a> {
    columns: &'a mut Columns,
    program: &'a Program,
}

impl Reader<'_> {
    fn read_program(&mut self) {
        let program = self.program;
        for (index, relation) in (0..).zip(&program.relations) {
            if relation.builtin {
                self.columns.join(LOCATION, self.place(RelationId(index), 0));
            }
            if let Some(lattice) = &relation.lattice {
                self.merge(self.place(RelationId(index), relation.arity - 1), lattice);
            }
        }
        for given in
            program.facts.iter().filter(|given| !program.relation(given.fact.relation).is_edb())
        {
            for (column, &value) in given.fact.values.iter().enumerate() {
                self.name(self.place(given.fact.relation, column), value);
            }
        }
        for rule in &program.rules {
            self.read(rule);
        }
    }

    fn place(&self, relation: RelationId, column: usize) -> usize {
        self.columns.place(relation, column)
    }

    fn name(&mut self, place: usize, value: Value) {
        self.columns.name(place, self.program.constant(value));
    }

    fn read(&mut self, rule: &Rule) {
        // Each variable gets a number, which is joined with the columns in which it occurs.
        let variables: Vec<usize> =
            rule.variables.iter().map(|_| self.columns.new_place()).collect();
        let of = |variable: VariableId| variables[variable.0 as usize];
        match rule.location {
            Some(Term::Variable(variable)) => self.columns.join(LOCATION, of(variable)),
            Some(Term::Constant(value)) => self.name(LOCATION, value),
            _ => {}
        }
        for atom in &rule.positive {
            for (column, term) in atom.terms.iter().enumerate() {
                let place = self.place(atom.relation, column);
                match *term {
                    Term::Variable(variable) => self.columns.join(place, of(variable)),
                    Term::Constant(value) => self.name(place, value),
                    Term::Anonymous => {}
                }
            }
        }
        for atom in &rule.negative {
            // An existential variable that occurs twice in its atom joins the columns.
            let mut existential: Vec<(u32, usize)> = Vec::new();
            for (column, term) in atom.terms.iter().enumerate() {
                let place = self.place(atom.relation, column);
                match term {
                    NegatedTerm::Expr(expr) => self.meet(place, expr, &variables),
                    NegatedTerm::Existential(number) => {
                        if let Some(&(_, other)) =
                            existential.iter().find(|(known, _)| known == number)
                        {
                            self.columns.join(place, other);
                        }
                        existential.push((*number, place));
                    }
                }
            }
        }
        for condition in &rule.conditions {
            match condition {
                Condition::Compare { comparator, left, right, .. } => {
                    let place = self.columns.new_place();
                    self.meet(place, left, &variables);
                    self.meet(place, right, &variables);
                    if !matches!(comparator, Comparator::Eq | Comparator::Ne) {
                        self.columns.mark(place, false);
                    }
                }
                Condition::Member { pattern, value, each, .. } => {
                    let whole = self.columns.new_place();
                    self.meet(whole, value, &variables);
                    let matched = if *each { self.columns.parts(whole) } else { whole };
                    self.matches(matched, pattern, &variables);
                }
                Condition::Bind { variable, value, .. } => {
                    self.meet(of(*variable), value, &variables)
                }
            }
        }
        self.read_head(rule, &variables);
    }

    fn read_head(&mut self, rule: &Rule, variables: &[usize]) {
        if let Destination::At(expr) = &rule.head.destination {
            self.meet(LOCATION, expr, variables);
        }
        for (column, term) in rule.head.terms.iter().enumerate() {
            let place = self.place(rule.head.relation, column);
            match term {
                HeadTerm::Expr(expr) => self.meet(place, expr, variables),
                HeadTerm::Aggregate(aggregate) => match aggregate.function.behavior() {
                    Behavior::Count => self.columns.mark(place, true),
                    behavior @ (Behavior::Arithmetic | Behavior::Best(_)) => {
                        self.columns.join(place, variables[aggregate.variable.0 as usize]);
                        self.columns.mark(place, matches!(behavior, Behavior::Arithmetic));
                    }
                },
            }
        }
    }

    /// Records that the values of an expression meet those of a column.
    fn meet(&mut self, place: usize, expr: &Expr, variables: &[usize]) {
        match expr {
            Expr::Constant(value) => self.name(place, *value),
            Expr::Variable(variable) => self.columns.join(place, variables[variable.0 as usize]),
            Expr::Apply(function, arguments) => self.apply(place, function, arguments, variables),
            Expr::Negate(inner) => {
                self.columns.mark(place, true);
                self.meet(place, inner, variables);
            }
            Expr::Binary(_, left, right) => {
                self.columns.mark(place, true);
                self.meet(place, left, variables);
                self.meet(place, right, variables);
            }
        }
    }

    /// The values of a function meet those of a place.
    ///
    /// A class has one place for all parts of its values. So a function that returns parts of its
    /// arguments, or wraps them, needs no more than the rules below.
    fn apply(
        &mut self,
        place: usize,
        function: &Function,
        arguments: &[Expr],
        variables: &[usize],
    ) {
        let given = self.columns.new_place();
        for argument in arguments {
            self.meet(given, argument, variables);
        }
        match function {
            Function::Tuple | Function::Set | Function::Map => {
                let parts = self.columns.parts(place);
                self.columns.join(parts, given);
            }
            Function::Size => self.columns.mark(place, true),
            Function::Sum => {
                let parts = self.columns.parts(given);
                self.columns.mark(parts, true);
                self.columns.mark(place, true);
            }
            Function::Min | Function::Max => {
                self.columns.join(place, given);
                self.columns.mark(place, false);
            }
            Function::Entries => {
                let pairs = self.columns.parts(place);
                let parts = self.columns.parts(pairs);
                let whole = self.columns.parts(given);
                self.columns.join(parts, whole);
            }
            Function::Above(lattice) => {
                self.merge(given, lattice);
                self.columns.mark(place, true);
            }
            Function::Join(lattice) => {
                self.columns.join(place, given);
                self.merge(place, lattice);
            }
            Function::Versions(_) | Function::Values => {
                // A version is a part, and its values may be parts or parts of parts.
                let parts = self.columns.parts(given);
                let elements = self.columns.parts(place);
                let inner = self.columns.parts(parts);
                self.columns.join(place, parts);
                self.columns.join(elements, parts);
                self.columns.join(elements, inner);
            }
            // A declared function can compare, take apart and combine its arguments in any way.
            Function::Merge | Function::Own(_) => {
                self.columns.join(place, given);
                self.columns.mark(place, false);
            }
        }
    }

    /// The values of a place merge.
    fn merge(&mut self, place: usize, lattice: &Lattice) {
        match lattice {
            Lattice::Max | Lattice::Min | Lattice::Own(_) => self.columns.mark(place, false),
            Lattice::Bool(only) => self.name(place, *only),
            Lattice::Order(order) => {
                order.meaning.elements().iter().for_each(|&element| self.name(place, element))
            }
            Lattice::Set => _ = self.columns.parts(place),
            Lattice::Map(values) => {
                let parts = self.columns.parts(place);
                self.merge(parts, values);
            }
            Lattice::Dom(types) => {
                let parts = self.columns.parts(place);
                self.merge(parts, &types.0);
                self.merge(parts, &types.1);
            }
            Lattice::Record(fields) => {
                let parts = self.columns.parts(place);
                for field in fields {
                    self.merge(parts, field);
                }
            }
        }
    }

    fn matches(&mut self, place: usize, pattern: &Pattern, variables: &[usize]) {
        match pattern {
            Pattern::Any => {}
            Pattern::Bind(variable) => self.columns.join(place, variables[variable.0 as usize]),
            Pattern::Equal(expr) => self.meet(place, expr, variables),
            Pattern::Tuple(fields) => {
                let parts = self.columns.parts(place);
                for field in fields {
                    self.matches(parts, field, variables);
                }
            }
        }
    }
}
