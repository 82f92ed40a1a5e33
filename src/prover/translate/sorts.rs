//! Finds the sorts of columns. Columns that exchange or compare values form a *class*.
//!
//! **Soundness** does not depend on the classes: each sort can be read as the set of all values.
//! For the sort `Int`, symbols, tuples and sets are read as integers beyond all standard ones, in
//! their order. Such a model of arithmetic satisfies the same formulas as the integers. Arithmetic
//! on these values is a runtime error, which no run that counts has.

use crate::smt::terms::{Function, Head, Sort, Term};
use petgraph::unionfind::UnionFind;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The class of nodes.
pub const NODES: usize = 0;

/// Sets in sets get the sorts of their elements up to this depth.
const MAX_DEPTH: usize = 4;

/// The classes of the fields of tuples, by their number and index. The key (0, 0) is for the
/// elements of sets.
pub type Fields = BTreeMap<(usize, usize), usize>;

#[derive(Debug, Clone, Default)]
struct Class {
    is_ordered: bool,
    is_number: bool,
    parts: Fields,
}

/// The classes so far. Until they are complete, the sort of a term is the number of its class.
#[derive(Debug)]
pub struct Classes {
    sets: UnionFind<usize>,
    /// For the representative of each set, its least member. That is the root, so that [`NODES`]
    /// stays one.
    least: Vec<usize>,
    /// The properties of each root.
    classes: Vec<Class>,
}

impl Classes {
    pub fn new() -> Self {
        Classes { sets: UnionFind::new(1), least: vec![NODES], classes: vec![Class::default()] }
    }

    pub fn fresh(&mut self) -> usize {
        self.least.push(self.classes.len());
        self.classes.push(Class::default());
        self.sets.new_set()
    }

    pub fn root(&self, class: usize) -> usize {
        self.least[self.sets.find(class)]
    }

    pub fn unite(&mut self, one: usize, other: usize) {
        let mut open = vec![(one, other)];
        while let Some((one, other)) = open.pop() {
            let (root, child) =
                (self.root(one).min(self.root(other)), self.root(one).max(self.root(other)));
            if self.sets.union(root, child) {
                self.least[self.sets.find(root)] = root;
                let old = std::mem::take(&mut self.classes[child]);
                let class = &mut self.classes[root];
                class.is_ordered |= old.is_ordered;
                class.is_number |= old.is_number;
                open.extend(
                    old.parts
                        .into_iter()
                        .map(|(key, part)| (*class.parts.entry(key).or_insert(part), part)),
                );
            }
        }
    }

    /// Notes that rules order the values of a class, or that it has numbers.
    pub fn order(&mut self, class: usize, is_number: bool) {
        let root = self.root(class);
        self.classes[root].is_ordered = true;
        self.classes[root].is_number |= is_number;
    }

    /// Orders the fields of ordered tuples, once the classes are complete.
    pub fn order_fields(&mut self) {
        let mut open: Vec<usize> =
            (0..self.classes.len()).filter(|&class| self.classes[class].is_ordered).collect();
        while let Some(class) = open.pop() {
            self.classes[class].is_ordered = true;
            let fields =
                self.classes[class].parts.range((1, 0)..).map(|(_, &field)| self.root(field));
            open.extend(fields.filter(|&field| !self.classes[field].is_ordered));
        }
    }

    /// Returns the class of a field in tuples with this many.
    pub fn field(&mut self, class: usize, fields: usize, index: usize) -> usize {
        let (root, fresh) = (self.root(class), self.fresh());
        *self.classes[root].parts.entry((fields, index)).or_insert(fresh)
    }

    pub fn elements(&mut self, class: usize) -> usize {
        self.field(class, 0, 0)
    }

    pub fn is_number(&self, class: usize) -> bool {
        self.classes[self.root(class)].is_number
    }

    /// Returns the classes inside the values of a class, if it has tuples or sets.
    pub fn fields(&self, class: usize) -> Option<Fields> {
        let parts = &self.classes[self.root(class)].parts;
        (!parts.is_empty())
            .then(|| parts.iter().map(|(&key, &part)| (key, self.root(part))).collect())
    }

    /// Returns what stands for the sort of a class.
    pub fn pending(class: usize) -> Sort {
        Sort::Named(class.to_string().into())
    }

    /// Returns the class for which a sort stands.
    pub fn of(sort: &Sort) -> Option<usize> {
        if let Sort::Named(name) = sort { name.parse().ok() } else { None }
    }

    pub fn sort(&self, class: usize) -> Sort {
        self.nested_sort(class, 0)
    }

    fn nested_sort(&self, class: usize, depth: usize) -> Sort {
        let root = self.root(class);
        match self.classes[root].parts.get(&(0, 0)) {
            _ if self.classes[root].is_ordered => Sort::Int,
            _ if root == NODES => Sort::Named("Node".into()),
            Some(&elements) if depth < MAX_DEPTH => {
                set_of(&[self.nested_sort(elements, depth + 1)])
            }
            _ => Sort::Named(format!("Value{root}").into()),
        }
    }

    /// Returns a term with its final sorts.
    pub fn with_final_sorts(&self, term: &Term) -> Term {
        let sort =
            |sort: &Sort| Classes::of(sort).map_or_else(|| sort.clone(), |class| self.sort(class));
        let parts: Vec<Term> =
            term.parts().iter().map(|part| self.with_final_sorts(part)).collect();
        match term.head() {
            Head::Variable(name, pending) => Term::variable(name, sort(pending)),
            Head::Function(function) => overloaded(&function.name, parts, sort(&function.result)),
            head => Term::new(head.clone(), parts),
        }
    }
}

/// Returns the sort of the sets of such tuples.
pub fn set_of(elements: &[Sort]) -> Sort {
    Sort::Named(
        elements.iter().fold("Set".to_string(), |name, sort| format!("{name}-{sort}")).into(),
    )
}

/// Applies a function of values. There is one for each list of sorts, and its name ends with them.
pub fn overloaded(name: &str, arguments: Vec<Term>, result: Sort) -> Term {
    let parameters: Vec<Sort> = arguments.iter().map(Term::sort).collect();
    let sorts = parameters.iter().chain([&result]).filter(|sort| **sort != Sort::Bool);
    let name = sorts.fold(name.to_string(), |name, sort| format!("{name}/{sort}"));
    Term::new(Head::Function(Rc::new(Function { name, parameters, result })), arguments)
}
