//! Resolves *hints*: the lemmas that have `finally`, a group such as `notin (…)`, or a keyword such
//! as `kept` before an atom (semantics §1, *Lemmas*).
//!
//! An example is `lemma never kept token(#N), flying pass(#M);`. Unlike other lemmas, a hint is not
//! a property that searches test. It becomes a [`Cube`], a conjunction of literals, which only the
//! prover reads.

mod connections;

use super::role_sizes::VariedSizes;
use crate::plain::Plain;
use crate::tree::{Atom, ItemKind, Literal, LiteralKind, Location, atoms, positive_atoms};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::lattice::Lattice;
use dedalus::program::cube::{
    Aspect, Cube, Destructor, NODE, Operand, PredicateId, RESTARTED, RankRule, predicate_of,
};
use dedalus::program::{
    Comparator, Hint, HintKind, Program, Relation, RelationId, Rule, RuleKind, Value, Visibility,
};
use dedalus::source::Span;
use std::collections::BTreeMap;
use syntax::ast::{Argument, BinaryOperator, Expr, ExprKind, Function, Name, Term, TermKind};

/// Why a hint cannot be read.
struct HintError {
    span: Span,
    help: String,
}

fn reject<T>(span: Span, help: impl Into<String>) -> Result<T, HintError> {
    Err(HintError { span, help: help.into() })
}

/// Fills in the hints, ranks and restated lemmas of [`Program::premises`].
pub(super) fn read(
    program: &mut Program,
    plain: &Plain,
    sizes: VariedSizes<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut lemmas = plain.premises.lemmas.iter();
    for item in &plain.items {
        let (keyword, result) = match &item.kind {
            ItemKind::Hint(kind, body) => {
                ("lemma", add_hint(program, plain, sizes, body, *kind, item.source))
            }
            ItemKind::Rank(name, columns, body) => {
                let result = connections::cases(program, body).and_then(|cases| {
                    let add = |case| add_rank(program, plain, sizes, name, columns, case);
                    cases.iter().map(Vec::as_slice).try_for_each(add)
                });
                ("rank", result)
            }
            ItemKind::Lemma(body) => {
                let head = lemmas.next().expect("each lemma has a rule").head;
                let is_tested = program.properties.iter().any(|property| property.relation == head);
                if is_tested && let Some(cube) = restate(program, plain, sizes, body) {
                    program.premises.restated_lemmas.push((head, cube));
                }
                continue;
            }
            _ => continue,
        };

        if let Err(HintError { span, help }) = result {
            let message = format!("the prover cannot read this {keyword}");
            diagnostics.push(Diagnostic::at(codes::WRONG_HINT, span, message, "here").help(help));
        }
    }
}

fn add_hint(
    program: &mut Program,
    plain: &Plain,
    sizes: VariedSizes<'_>,
    body: &[Literal],
    kind: HintKind,
    span: Span,
) -> Result<(), HintError> {
    let lemma = program.premises.hinted_lemmas();
    let mut hints = Vec::new();
    for case in connections::cases(program, body)? {
        let cube = HintReader { kind, ..HintReader::new(program, plain, sizes) }.cube(&case)?;
        let has_negation = !cube.absent.is_empty() || !cube.unless.is_empty();
        if has_negation && kind == HintKind::Runs {
            let help = "with `earlier`, move negations and comparisons of tuples into rules";
            return reject(span, help);
        }
        hints.push(Hint { cube, kind, lemma, span });
    }

    for cube in connections::bypasses(program, body) {
        if program.premises.hints.iter().all(|hint| hint.cube != cube) {
            program.premises.hints.push(Hint { cube, kind: HintKind::States, lemma, span });
        }
    }
    program.premises.hints.extend(hints);
    Ok(())
}

fn add_rank(
    program: &mut Program,
    plain: &Plain,
    sizes: VariedSizes<'_>,
    name: &Name,
    head: &[Term],
    body: &[Literal],
) -> Result<(), HintError> {
    let mut reader = HintReader::new(program, plain, sizes);
    let body = reader.cube(body)?;
    let mut columns = Vec::new();
    for term in head {
        let Some(variable) = reader.number_of(&term.kind) else {
            return reject(term.span, "write a variable that a positive atom binds");
        };
        columns.push(variable);
    }

    let ranks = &mut program.premises.ranks;
    if ranks.iter().any(|rule| rule.name == name.text && rule.columns.len() != columns.len()) {
        return reject(name.span, "give all rules of a rank the same number of columns");
    }
    ranks.push(RankRule { name: name.text.clone(), columns, body });
    Ok(())
}

/// Restates a lemma without keywords as a cube, if possible.
fn restate(
    program: &Program,
    plain: &Plain,
    sizes: VariedSizes<'_>,
    body: &[Literal],
) -> Option<Cube> {
    let reader = HintReader::new(program, plain, sizes);
    let is_static = |atom: &&Atom| reader.is_static.get(atom.relation.index()) == Some(&true);
    let literals = if atoms(body).iter().all(is_static) {
        with_locations(program, body)
    } else {
        with_ever(&reader, body)?
    };
    HintReader::new(program, plain, sizes).cube(&literals).ok()
}

/// Returns the literals of a lemma about runs as an equivalent one about states, if it has only
/// comparisons, and positive atoms of history and of the relations of nodes.
fn with_ever(reader: &HintReader<'_>, body: &[Literal]) -> Option<Vec<Literal>> {
    let program = reader.program;
    let mut literals = body.to_vec();
    for literal in &mut literals {
        let atom = match &mut literal.kind {
            LiteralKind::Positive(atom) => atom,
            LiteralKind::Comparison(..) | LiteralKind::Member(..) | LiteralKind::NonMember(..) => {
                continue;
            }
            LiteralKind::Negative(_) | LiteralKind::Forall(..) | LiteralKind::Comprehension(_) => {
                return None;
            }
        };

        let id = atom.relation;
        let relation = program.relations.get(id.index()).filter(|relation| !relation.builtin)?;
        let lacks_location = is_located(program, id) && !atom.location.is_written();
        let is_view = relation.observer && !program.is_history(id);
        if lacks_location || is_view || relation.lattice.is_some() {
            return None;
        }
        if !reader.is_permanent(id) {
            atom.aspect = Aspect::Ever;
        }
    }
    Some(literals)
}

/// Returns the literals of a lemma about static relations, with the locations that a hint needs.
///
/// The result may mean something slightly different, for example at a location that is no node. So
/// the prover proves it for its own sake, and needs a further query to derive the lemma from it.
fn with_locations(program: &Program, body: &[Literal]) -> Vec<Literal> {
    let mut literals = body.to_vec();
    for atom in literals.iter_mut().filter_map(Literal::atom_mut) {
        let takes_location =
            !program.relation(atom.relation).builtin && is_located(program, atom.relation);
        if takes_location
            && !atom.location.is_written()
            && let Some(location) = only_location(body)
        {
            atom.location = location.clone();
        }
    }
    literals
}

/// Returns the location of the atoms without `#`, if all others have that location, and a positive
/// atom binds it.
fn only_location(body: &[Literal]) -> Option<&Location> {
    let location = &positive_atoms(body).find(|atom| atom.location.is_written())?.location;
    let mut written = atoms(body).into_iter().filter(|atom| atom.location.is_written());
    written.all(|other| other.location.is_same_node(location)).then_some(location)
}

fn is_located(program: &Program, id: RelationId) -> bool {
    !program.is_unlocated(id)
}

/// Refuses a term such as `{a, b}` or `1..3` after `in`.
fn refuse_built_set(set: &Expr) -> Result<(), HintError> {
    let help = "a lemma cannot build a set, so compare instead: `X != a, X != b` says that `X` is \
        not in `{a, b}`, and `notin (X != a, X != b)` that it is";
    if set.is_set_term() { reject(set.span, help) } else { Ok(()) }
}

struct HintReader<'r> {
    program: &'r Program,
    plain: &'r Plain,
    kind: HintKind,
    /// For each relation, whether it is static, at a node or as a view of the network.
    is_static: Vec<bool>,
    /// The variables by number. A variable that is local to a negation is replaced by `_`
    /// afterward, so that later literals cannot find it by name.
    variables: Vec<&'r TermKind>,
    /// The types of the variables that have the value of a lattice.
    lattices: BTreeMap<usize, &'r Lattice>,
    sizes: VariedSizes<'r>,
    /// The variable that stands for each size so far, by its view.
    size_variables: BTreeMap<RelationId, Operand>,
}

impl<'r> HintReader<'r> {
    fn new(program: &'r Program, plain: &'r Plain, sizes: VariedSizes<'r>) -> Self {
        HintReader {
            program,
            plain,
            kind: HintKind::States,
            is_static: program.static_relations_and_views(),
            variables: Vec::new(),
            lattices: BTreeMap::new(),
            sizes,
            size_variables: BTreeMap::new(),
        }
    }

    fn is_permanent(&self, id: RelationId) -> bool {
        self.is_static[id] || self.program.is_history(id)
    }

    /// Reads a whole body. Its sizes are read at any node, since all have the same.
    fn cube(&mut self, body: &'r [Literal]) -> Result<Cube, HintError> {
        let mut cube = self.conjunction(body)?;
        for (view, size) in std::mem::take(&mut self.size_variables) {
            let row = vec![self.fresh_variable(), size];
            cube.present.push(((Aspect::Plain, predicate_of(view)), row));
        }
        Ok(cube)
    }

    /// Reads the positive atoms, then the conditions, and then the negations, so that each finds
    /// the variables that it needs.
    fn conjunction(&mut self, body: &'r [Literal]) -> Result<Cube, HintError> {
        let mut cube = Cube::default();
        for atom in positive_atoms(body) {
            self.add_atom(&mut cube, atom)?;
        }
        for literal in body {
            self.add_condition(&mut cube, literal)?;
        }
        self.infer_lattices(&cube);
        for literal in body {
            let bound_count = self.variables.len();
            if let Some(negated) = self.negated_part(literal)? {
                cube.conjoin(negated.negated());
            }
            self.variables[bound_count..].fill(&TermKind::Anonymous);
        }
        Ok(cube)
    }

    /// If a literal says that some cube has no match, returns that cube.
    fn negated_part(&mut self, literal: &'r Literal) -> Result<Option<Cube>, HintError> {
        let mut cube = Cube::default();
        match &literal.kind {
            LiteralKind::Negative(atom) => self.add_atom(&mut cube, atom)?,
            LiteralKind::NonMember(element, set) => {
                refuse_built_set(set)?;
                // The lookup of `at(M, K)` would be negated too, unlike in a rule.
                self.require_bound(set)?;
                self.require_bound(element)?;
                let set = self.whole(&mut cube, set)?;
                self.destructure(&mut cube, Destructor::Member, set, [element])?;
            }
            LiteralKind::Forall(left, right) => {
                cube = self.conjunction(left)?;
                if !right.is_empty() {
                    cube.conjoin(self.conjunction(right)?.negated());
                }
            }
            _ => return Ok(None),
        }
        Ok(Some(cube))
    }

    /// Checks that an operand of `notin X in S` is a value that needs no further match.
    fn require_bound(&self, element: &Expr) -> Result<(), HintError> {
        match &element.kind {
            ExprKind::Term(term) if term.is_constant() => Ok(()),
            ExprKind::Term(term @ TermKind::Variable(_)) if self.variables.contains(&term) => {
                Ok(())
            }
            ExprKind::Apply(Function::Tuple, fields) => {
                fields.iter().try_for_each(|field| self.require_bound(field))
            }
            _ => reject(element.span, "write a constant, or a variable that another literal binds"),
        }
    }

    /// Adds a positive atom, whose row has its location, its columns and its stamp.
    fn add_atom(&mut self, cube: &mut Cube, atom: &'r Atom) -> Result<(), HintError> {
        if atom.time.is_some() {
            return reject(atom.span, "remove the `@`, because a lemma cannot name a step");
        }

        let mut row = Vec::new();
        let mut arguments = Vec::from_iter(&atom.columns);
        match &atom.location {
            Location::Omitted => {}
            Location::Named(location) => row.push(self.term(&location.kind, location.span)?),
            Location::Computed(argument) => arguments.insert(0, argument),
        }
        for argument in arguments {
            let Argument::Expr(expr) = argument else {
                return reject(atom.span, "compute the aggregate in a rule");
            };
            row.push(self.pattern(cube, expr)?);
        }

        let aspect = atom.aspect;
        let has_stamp = atom.stamp.is_some();
        if let Some(built_in) = self.built_in(atom)
            && row.len() == 1
            && !has_stamp
        {
            cube.present.push(((aspect, built_in), row));
            return Ok(());
        }

        let relation = self.relation(atom)?;
        let omits_kept = self.kind == HintKind::Rest && !self.is_permanent(relation);
        let aspect = if aspect == Aspect::Plain && omits_kept {
            self.refuse_if_transient(relation, atom.span)?;
            Aspect::Kept
        } else {
            aspect
        };
        self.check_aspect(aspect, relation, atom.span)?;
        self.check_location(atom)?;
        if let (Some(lattice), Some(&Operand::Variable(value))) =
            (&self.program.relation(relation).lattice, row.last())
        {
            self.lattices.insert(value, lattice);
        }
        if is_located(self.program, relation) && !atom.location.is_written() {
            row.insert(0, self.fresh_variable());
        }
        if aspect == Aspect::Earlier && !starts_with_plain_atom_at(cube, row.first()) {
            let help = "start the lemma with a plain atom of the same node, to whose step \
                `earlier` refers, and do not negate `earlier`";
            return reject(atom.span, help);
        }

        if matches!(aspect, Aspect::Flying | Aspect::Sent) && self.program.is_message(relation) {
            for part in atom.stamp.as_deref().unwrap_or(&[None, None]) {
                row.push(match part {
                    Some(term) => self.term(&term.kind, term.span)?,
                    None => self.fresh_variable(),
                });
            }
        } else if has_stamp {
            return reject(
                atom.span,
                "`from` and `at` are for messages that are `flying` or `sent`",
            );
        }
        cube.present.push(((aspect, predicate_of(relation)), row));
        Ok(())
    }

    /// Recognizes the built-in relations, which the program need not have.
    fn built_in(&self, atom: &Atom) -> Option<PredicateId> {
        let entry = self.plain.entry(atom.relation);
        let is_own = atom.relation.index() < self.program.relations.len() && !entry.builtin;
        match (atom.aspect, entry.name.as_str()) {
            (Aspect::Plain, "node") if !is_own => Some(NODE),
            (Aspect::Kept, "restarted") if !is_own => Some(RESTARTED),
            _ => None,
        }
    }

    /// Checks that `kept` says all there is to say about a relation at rest, which is so unless
    /// an arrival can change it for a single step.
    fn refuse_if_transient(&self, id: RelationId, span: Span) -> Result<(), HintError> {
        let program = self.program;
        let is_kept = program.rules_deriving(id).any(Rule::is_exact_persistence);
        if is_kept || program.visibility()[id] == Visibility::After {
            return Ok(());
        }
        reject(span, "this can hold for a single step, so write `flying` or `kept` before it")
    }

    /// Finds the relation of an atom, which must belong to the nodes or be permanent.
    fn relation(&self, atom: &Atom) -> Result<RelationId, HintError> {
        let name = &self.plain.entry(atom.relation).name;
        let relation = self.program.relation_named(name).filter(|&id| id == atom.relation);
        if let Some(id) = relation
            && (self.is_permanent(id) || !self.program.is_observer(id))
        {
            return Ok(id);
        }

        let help = if name == "between" {
            format!("only a lemma without keywords such as `kept` can read `{name}`")
        } else if relation.is_some() {
            format!(
                "`{name}` reads several nodes and can change, so write out its body here, or use a \
                 lemma without keywords such as `kept`; an aggregate must stay on one node"
            )
        } else {
            format!("no node has a relation `{name}`; check its spelling")
        };
        reject(atom.name_span, help)
    }

    /// Checks that the keyword before an atom suits its relation.
    fn check_aspect(&self, aspect: Aspect, id: RelationId, span: Span) -> Result<(), HintError> {
        let program = self.program;
        let is_permanent = self.is_permanent(id);
        let is_about_runs = self.kind == HintKind::Runs;
        let is_sent = program
            .rules
            .iter()
            .any(|rule| rule.head.relation == id && rule.kind == RuleKind::Async);
        let (is_suitable, help) = match aspect {
            Aspect::Plain if !is_about_runs => {
                (is_permanent, "write `kept`, `flying` or `ever` before it")
            }
            Aspect::Plain | Aspect::Earlier => (
                !is_permanent && is_about_runs,
                "with `earlier`, use only plain atoms of relations that change",
            ),
            Aspect::Kept | Aspect::Latest | Aspect::Ever | Aspect::Sometime => {
                (!is_permanent, "history and static relations need no keyword")
            }
            Aspect::Flying => (is_sent, "`flying` is for messages and timers"),
            Aspect::Sent => (is_sent && !program.is_timer(id), "`sent` is for messages"),
            // Expansion has replaced all valid uses.
            Aspect::Once => (
                false,
                "`once` is for a message with a `once` rule: write its receiver and its columns, \
                 and after them at most `from` and its sender",
            ),
        };
        if is_suitable { Ok(()) } else { reject(span, help) }
    }

    /// Checks that an atom has a location exactly if its relation has one. A role is the same at
    /// all nodes, so it needs none.
    fn check_location(&self, atom: &Atom) -> Result<(), HintError> {
        let is_role = self.program.premises.roles.contains(&atom.relation);
        if is_role || atom.location.is_written() == is_located(self.program, atom.relation) {
            return Ok(());
        }

        let Relation { name, arity, .. } = self.program.relation(atom.relation);
        let help =
            format!("write the {arity} column(s) of `{name}`, after its location if it has one");
        reject(atom.span, help)
    }

    /// Adds a comparison or a literal with `in`. Other literals are skipped.
    fn add_condition(&mut self, cube: &mut Cube, literal: &'r Literal) -> Result<(), HintError> {
        match &literal.kind {
            LiteralKind::Member(element, set) => {
                refuse_built_set(set)?;
                let set = self.whole(cube, set)?;
                self.destructure(cube, Destructor::Member, set, [element])
            }
            LiteralKind::Comparison(left, comparator, right) => {
                self.add_comparison(cube, left, *comparator, right)
            }
            LiteralKind::Positive(_)
            | LiteralKind::Negative(_)
            | LiteralKind::NonMember(..)
            | LiteralKind::Forall(..) => Ok(()),
            LiteralKind::Comprehension(_) => {
                reject(literal.span, "move the comprehension into a rule")
            }
        }
    }

    fn add_comparison(
        &mut self,
        cube: &mut Cube,
        left: &'r Expr,
        comparator: Comparator,
        right: &'r Expr,
    ) -> Result<(), HintError> {
        if let (Some(left), Some(right)) = (tuple_fields(left), tuple_fields(right))
            && left.len() == right.len()
        {
            let mut pairs = Vec::new();
            for (left, right) in left.iter().zip(right) {
                pairs.push((self.value(cube, left)?, self.value(cube, right)?));
            }
            cube.conjoin(lexicographic(comparator, &pairs));
            return Ok(());
        }

        // An equation can take a map or a tuple apart, and so bind variables.
        if comparator == Comparator::Eq {
            for (side, opposite) in [(left, right), (right, left)] {
                if let Some([map, key]) = lookup_arguments(side)
                    && matches!(opposite.kind, ExprKind::Term(_))
                {
                    let map = self.whole(cube, map)?;
                    return self.destructure(cube, Destructor::Entry, map, [key, opposite]);
                }
                if let Some(fields) = tuple_fields(side) {
                    let tuple = self.whole(cube, opposite)?;
                    return self.destructure(cube, Destructor::Fields, tuple, fields);
                }
            }
        }

        let test = (comparator, self.value(cube, left)?, self.value(cube, right)?);
        self.infer_lattices(cube);
        let mut types = [test.1, test.2].into_iter().filter_map(|side| self.lattice_of(side));
        if comparator.is_ordering() && types.any(|lattice| !lattice.is_total()) {
            let help = "this lattice is only partly ordered, so compare its members, entries or \
                fields, or move the comparison into a rule";
            return reject(left.span, help);
        }
        cube.tests.push(test);
        Ok(())
    }

    fn lattice_of(&self, operand: Operand) -> Option<&'r Lattice> {
        self.lattices.get(&operand.variable()?).copied()
    }

    /// Passes the types of maps and records on to the parts that a cube takes from them.
    fn infer_lattices(&mut self, cube: &Cube) {
        for (destructor, row) in &cube.patterns {
            let types = match (destructor, self.lattice_of(row[0])) {
                (Destructor::Entry, Some(Lattice::Map(values))) => vec![None, Some(&**values)],
                (Destructor::Entry, Some(Lattice::Dom(pair))) => vec![None, Some(&pair.1)],
                (Destructor::Fields, Some(Lattice::Record(fields))) => {
                    fields.iter().map(Some).collect()
                }
                (Destructor::Fields, Some(Lattice::UserDefined(declared))) => {
                    declared.definition.fields.iter().map(Option::as_ref).collect()
                }
                _ => continue,
            };
            for (part, lattice) in row[1..].iter().zip(types) {
                self.lattices.extend(part.variable().zip(lattice));
            }
        }
    }

    /// Adds that the parts of `whole` match some patterns.
    fn destructure(
        &mut self,
        cube: &mut Cube,
        destructor: Destructor,
        whole: Operand,
        parts: impl IntoIterator<Item = &'r Expr>,
    ) -> Result<(), HintError> {
        let before_inner_patterns = cube.patterns.len();
        let mut row = vec![whole];
        for part in parts {
            row.push(self.pattern(cube, part)?);
        }
        cube.patterns.insert(before_inner_patterns, (destructor, row));
        Ok(())
    }

    /// Reads a column of an atom or a part of a value, which may bind variables.
    fn pattern(&mut self, cube: &mut Cube, expr: &'r Expr) -> Result<Operand, HintError> {
        if let ExprKind::Term(term) = &expr.kind {
            return self.term(term, expr.span);
        }
        let variable = self.fresh_variable();
        if let Some(fields) = tuple_fields(expr) {
            self.destructure(cube, Destructor::Fields, variable, fields)?;
        } else {
            let value = self.value(cube, expr)?;
            cube.tests.push((Comparator::Eq, variable, value));
        }
        Ok(variable)
    }

    /// Reads a value that is to be taken apart.
    fn whole(&mut self, cube: &mut Cube, expr: &'r Expr) -> Result<Operand, HintError> {
        match self.value(cube, expr)? {
            variable @ Operand::Variable(_) => Ok(variable),
            _ => reject(expr.span, "write a variable that has a tuple, a set or a map"),
        }
    }

    /// Reads an expression whose variables are bound.
    fn value(&mut self, cube: &mut Cube, expr: &'r Expr) -> Result<Operand, HintError> {
        if let Some([map, key]) = lookup_arguments(expr) {
            let value = self.fresh_variable();
            let row = vec![self.whole(cube, map)?, self.pattern(cube, key)?, value];
            cube.patterns.push((Destructor::Entry, row));
            return Ok(value);
        }

        let operand = match &expr.kind {
            ExprKind::Term(term @ TermKind::Constant(_)) => Some(self.term(term, expr.span)?),
            ExprKind::Term(term) => match self.number_of(term) {
                Some(number) => Some(Operand::Variable(number)),
                None => {
                    return reject(
                        expr.span,
                        format!("`{term}` is unbound; bind it with a positive atom"),
                    );
                }
            },
            ExprKind::Binary(operator, left, right) => {
                let reads_size = self.sizes.within(expr.span).next().is_some();
                arithmetic(*operator, self.value(cube, left)?, self.value(cube, right)?, reads_size)
            }
            _ => None,
        };
        let help = "write a constant, `X`, `X + 1`, `X % 2` or `at(M, K)`, with variables that a \
            positive atom or an earlier pattern binds; compute anything else in a rule";
        operand.map_or_else(|| reject(expr.span, help), Ok)
    }

    fn term(&mut self, term: &'r TermKind, span: Span) -> Result<Operand, HintError> {
        if let Some(view) = self.sizes.view(term, span) {
            if self.kind == HintKind::Runs {
                return reject(span, "with `earlier`, a lemma cannot read a static relation");
            }
            let size = self.size_variables.remove(&view).unwrap_or_else(|| self.fresh_variable());
            self.size_variables.insert(view, size);
            return Ok(size);
        }
        if matches!(term, TermKind::Constant(_) | TermKind::Unknown(_)) {
            return match term.constant().and_then(|constant| self.program.symbols.value(constant)) {
                Some(value) => Ok(Operand::Constant(value)),
                None => reject(span, "use only variables and known constants"),
            };
        }
        if let Some(number) = self.number_of(term) {
            return Ok(Operand::Variable(number));
        }
        self.variables.push(term);
        Ok(Operand::Variable(self.variables.len() - 1))
    }

    fn fresh_variable(&mut self) -> Operand {
        self.variables.push(&TermKind::Anonymous);
        Operand::Variable(self.variables.len() - 1)
    }

    /// Finds a variable that is in scope.
    fn number_of(&self, term: &TermKind) -> Option<usize> {
        self.variables.iter().position(|&known| known == term && *known != TermKind::Anonymous)
    }
}

fn tuple_fields(expr: &Expr) -> Option<&[Expr]> {
    if let ExprKind::Apply(Function::Tuple, fields) = &expr.kind { Some(fields) } else { None }
}

/// Returns the arguments of a call of `at`.
fn lookup_arguments(expr: &Expr) -> Option<&[Expr]> {
    match &expr.kind {
        ExprKind::Apply(Function::Named(name), arguments) if name.text == "at" => Some(arguments),
        _ => None,
    }
}

/// If the operands read a size, this also accepts `1 + n` and `n + 1 - 2`, which are valid with its
/// value.
fn arithmetic(
    operator: BinaryOperator,
    left: Operand,
    right: Operand,
    reads_size: bool,
) -> Option<Operand> {
    let is_swapped = reads_size && operator == BinaryOperator::Add && left.variable().is_none();
    let (left, right) = if is_swapped { (right, left) } else { (left, right) };
    let Operand::Constant(Value::Int(number)) = right else { return None };
    let offset = match (operator, left) {
        (BinaryOperator::Add, _) => number,
        (BinaryOperator::Subtract, _) => number.checked_neg()?,
        (BinaryOperator::Remainder, Operand::Variable(variable)) if number > 0 => {
            return Some(Operand::Remainder(variable, number));
        }
        _ => return None,
    };
    match left {
        Operand::Variable(variable) => Some(Operand::Plus(variable, offset)),
        Operand::Constant(value) => {
            Some(Operand::Constant(Value::Int(value.integer()?.checked_add(offset)?)))
        }
        Operand::Plus(variable, earlier) if reads_size => {
            Some(Operand::Plus(variable, earlier.checked_add(offset)?))
        }
        Operand::Plus(..) | Operand::Remainder(..) => None,
    }
}

/// Compares two tuples, given the pairs of their fields. For example, `(A, B) <= (C, D)` becomes
/// `notin (A > C), notin (A == C, B > D)`.
fn lexicographic(comparator: Comparator, pairs: &[(Operand, Operand)]) -> Cube {
    let equal_prefix = |length: usize| {
        let tests = pairs[..length].iter().map(|&(left, right)| (Comparator::Eq, left, right));
        Cube { tests: tests.collect(), ..Cube::default() }
    };
    let wrong_way = match comparator {
        Comparator::Eq => return equal_prefix(pairs.len()),
        Comparator::Ne => return equal_prefix(pairs.len()).negated(),
        Comparator::Lt | Comparator::Le => Comparator::Gt,
        Comparator::Gt | Comparator::Ge => Comparator::Lt,
    };

    let mut cube = Cube::default();
    for (field, &(left, right)) in pairs.iter().enumerate() {
        let mut first_difference = equal_prefix(field);
        first_difference.tests.push((wrong_way, left, right));
        cube.unless.push(first_difference);
    }
    if matches!(comparator, Comparator::Lt | Comparator::Gt) {
        cube.unless.push(equal_prefix(pairs.len()));
    }
    cube
}

fn starts_with_plain_atom_at(cube: &Cube, node: Option<&Operand>) -> bool {
    let Some(((aspect, _), row)) = cube.present.first() else { return false };
    *aspect == Aspect::Plain && row.first() == node
}
