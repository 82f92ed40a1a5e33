//! Resolves the lattice types and functions that the program declares (lattices §6).
//!
//! Their clauses can refer to each other, so this takes two phases: [`UserTypes::collect`] creates
//! all types and functions with empty bodies, and [`UserTypes::define`] fills these in. A clause
//! such as `function half(N) = N / 2 :- N > 0;` is resolved like the rule
//! `result(N / 2) :- parameters(N), N > 0;`.

use super::body::{self, RuleContext};
use super::constants::Constants;
use super::lattices::{check_clause, keeps_promise};
use super::names;
use super::sizes::{self, Callee, CalleeBody, MAX_TYPE_PARTS};
use crate::plain::Plain;
use crate::plain::location::BodyLocation;
use crate::plain::observers::RuleRole;
use crate::tree::build::Builder;
use crate::tree::{self, Action, RelationEntry};
use dedalus::diagnostic::{Diagnostic, any_fatal, codes};
use dedalus::function::{Callable, Declared, Function, Monotonicity, UserFunction};
use dedalus::lattice::{FiniteLattice, Lattice, NotALattice, UserLattice};
use dedalus::program::clauses::FunctionClauses;
use dedalus::program::laws;
use dedalus::program::{RelationId, Rule, Symbols, Value};
use itertools::Itertools;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use syntax::ast::{
    Argument, BUILT_IN_FUNCTIONS, Clause, ClauseKind, Declaration, Literal, LiteralKind, MergeType,
    Name, Term,
};

/// The declared types and functions.
#[derive(Default)]
pub(super) struct UserTypes<'a> {
    /// The declarations of types.
    declared: BTreeMap<&'a str, &'a Declaration>,
    /// The types whose resolution has begun.
    types: BTreeMap<&'a str, TypeState>,
    /// The number of types whose fields are being read.
    depth: usize,
    /// The functions by name.
    pub functions: BTreeMap<String, Function>,
    /// The clauses of each join and function.
    clauses: BTreeMap<Callee<'a>, Vec<&'a Clause>>,
    /// The resolved clauses, which are shared with the type or function that calls them.
    bodies: BTreeMap<Callee<'a>, Arc<FunctionClauses>>,
}

enum TypeState {
    InProgress,
    Resolved(Lattice),
    /// Its declaration has an error, or uses such a type.
    Failed,
}

impl<'a> UserTypes<'a> {
    /// Finds all declared types and functions.
    pub(super) fn collect(
        plain: &'a Plain,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        let mut types = UserTypes::default();
        for declaration in plain.declarations() {
            types.register(declaration, diagnostics);
        }

        for name in types.declared.keys().copied().collect_vec() {
            types.declared_type(name, constants, diagnostics);
        }

        for (callee, clauses) in types.clauses.clone() {
            let first = clauses[0];
            match callee {
                Callee::Function(name) => {
                    types.declare_function(name, first, constants, diagnostics);
                    for later in &clauses[1..] {
                        diagnostics.extend(signature_mismatch(first, later));
                    }
                }
                Callee::Join(name) => {
                    if !matches!(types.declared.get(name), Some(Declaration::Record(..))) {
                        diagnostics.push(join_without_type(first));
                    }
                }
            }
        }
        types
    }

    /// Files the declaration of a type or a clause under its name.
    fn register(&mut self, declaration: &'a Declaration, diagnostics: &mut Vec<Diagnostic>) {
        match declaration {
            Declaration::Order(name, _) | Declaration::Record(name, _) => {
                let error = |message, label| {
                    Diagnostic::at(codes::UNKNOWN_LATTICE, name.span, message, label)
                };
                if Lattice::NAMES.contains(&name.text.as_str()) {
                    let message = format!("`{name}` is a built-in type");
                    diagnostics
                        .push(error(message, "expected a new name").help("rename your type"));
                }
                let earlier = self.declared.insert(&name.text, declaration);
                if earlier.is_some() {
                    let message = format!("the type `{}` is declared twice", name.text);
                    diagnostics.push(error(message, "declared again"));
                }
            }
            Declaration::Clause(clause) => {
                diagnostics.extend(redefines_built_in(clause));
                let callee = match clause.kind {
                    ClauseKind::Join => Callee::Join(&clause.name.text),
                    _ => Callee::Function(&clause.name.text),
                };
                self.clauses.entry(callee).or_default().push(clause);
                self.bodies.entry(callee).or_default();
            }
            _ => {}
        }
    }

    /// Returns for each relation the lattice of its last column, if it has one.
    pub(super) fn column_lattices(
        &mut self,
        plain: &Plain,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Vec<Option<Lattice>> {
        let lattice_of = |entry: &RelationEntry| {
            let (written_type, _) = entry.merge.as_ref()?;
            match self.lattice(written_type, constants, diagnostics) {
                Ok(lattice) => return Some(lattice),
                Err(_) if self.is_reported(written_type) => {}
                Err(error) => diagnostics.push(*error),
            }
            None
        };
        plain.relations.entries().iter().map(lattice_of).collect()
    }

    /// Returns the type that a declaration names.
    ///
    /// # Errors
    /// Returns a diagnostic if there is no such type.
    fn lattice(
        &mut self,
        written_type: &MergeType,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Lattice, Box<Diagnostic>> {
        let truth = constants.symbols.get("true").map(Value::Symbol);
        names::lattice(written_type, truth, &mut |name| {
            let (&name, _) = self.declared.get_key_value(name)?;
            self.declared_type(name, constants, diagnostics)
        })
    }

    /// Returns whether a type depends on a declaration with an error, which is already reported.
    fn is_reported(&self, written_type: &MergeType) -> bool {
        matches!(self.types.get(written_type.name.text.as_str()), Some(TypeState::Failed))
            || written_type.arguments.iter().any(|argument| self.is_reported(argument))
    }

    /// Returns a declared type, which is resolved on first use, or `None` if it has an error.
    fn declared_type(
        &mut self,
        name: &'a str,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<Lattice> {
        match self.types.get(name) {
            Some(TypeState::Resolved(lattice)) => return Some(lattice.clone()),
            // A type that is still in progress contains itself.
            Some(TypeState::InProgress | TypeState::Failed) => return None,
            None => {}
        }
        self.types.insert(name, TypeState::InProgress);

        let declaration = *self.declared.get(name)?;
        self.depth += 1;
        let resolved = match declaration {
            Declaration::Order(name, chains) => order_type(name, chains, constants),
            Declaration::Record(name, fields) => {
                self.record_type(name, fields, constants, diagnostics)
            }
            _ => unreachable!("internal error: a type that is neither an order nor a record"),
        };
        self.depth -= 1;

        match resolved {
            Ok(lattice) => {
                self.types.insert(name, TypeState::Resolved(lattice.clone()));
                Some(lattice)
            }
            Err(error) => {
                if !self.has_reported_field(declaration) {
                    diagnostics.push(*error);
                }
                self.types.insert(name, TypeState::Failed);
                None
            }
        }
    }

    fn has_reported_field(&self, declaration: &Declaration) -> bool {
        let Declaration::Record(_, fields) = declaration else { return false };
        fields.iter().flat_map(|(_, written)| written).any(|written| self.is_reported(written))
    }

    /// Resolves a tuple type, which merges by its declared `join`, or else field by field.
    fn record_type(
        &mut self,
        name: &'a Name,
        fields: &'a [(Name, Option<MergeType>)],
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Lattice, Box<Diagnostic>> {
        // Each level of nesting adds a part, so stop before a long chain overflows the stack.
        if self.depth > MAX_TYPE_PARTS {
            return Err(sizes::large_type(name).into());
        }
        let mut field_types = Vec::with_capacity(fields.len());
        for (_, written) in fields {
            field_types.push(match written {
                Some(written) => Some(self.lattice(written, constants, diagnostics)?),
                None => None,
            });
        }

        let lattice = if let Some(join) = self.bodies.get(&Callee::Join(&name.text)) {
            let definition = UserLattice {
                fields: field_types,
                join: join.clone() as Arc<dyn Callable>,
                proved: OnceLock::new(),
                samples: Mutex::default(),
            };
            Lattice::UserDefined(declared(&name.text, definition))
        } else if let Some((field, _)) = fields.iter().find(|(_, written)| written.is_none()) {
            return Err(untyped_field(name, field).into());
        } else {
            Lattice::Record(field_types.into_iter().flatten().collect())
        };

        if sizes::type_parts(&lattice) > MAX_TYPE_PARTS {
            return Err(sizes::large_type(name).into());
        }
        Ok(lattice)
    }

    /// Creates a function with the signature of its `first` clause.
    fn declare_function(
        &mut self,
        name: &'a str,
        first: &'a Clause,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let mut resolve_type = |written: &Option<MergeType>| {
            let written = written.as_ref().filter(|written| !self.is_reported(written))?;
            match self.lattice(written, constants, diagnostics) {
                Ok(lattice) => Some(lattice),
                Err(error) => {
                    diagnostics.push(*error);
                    None
                }
            }
        };

        let definition = UserFunction {
            parameters: first.types.iter().map(&mut resolve_type).collect(),
            result: resolve_type(&first.result),
            monotonicity: match first.kind {
                ClauseKind::Monotone => Some(Monotonicity::Monotone),
                ClauseKind::Morphism => Some(Monotonicity::Morphism),
                ClauseKind::Function | ClauseKind::Join => None,
            },
            body: self.bodies[&Callee::Function(name)].clone() as Arc<dyn Callable>,
            proved: OnceLock::new(),
            samples: Mutex::default(),
        };
        self.functions.insert(name.to_string(), Function::UserDefined(declared(name, definition)));
    }

    /// Resolves all clauses, and checks the laws of joins and functions.
    pub(super) fn define(&self, context: &RuleContext<'_, 'a>, diagnostics: &mut Vec<Diagnostic>) {
        let mut problems = Vec::new();
        let mut callees = sizes::Callees::new();
        for (&callee, clauses) in &self.clauses {
            if let Some(rules) = self.resolve_clauses(callee, context, &mut problems) {
                let rules = self.bodies[&callee].written.get_or_init(|| rules);
                callees.insert(callee, CalleeBody { span: clauses[0].name.span, clauses: rules });
            }
        }
        problems.extend(sizes::check_calls(&callees));

        // Testing the laws runs the clauses, which is safe only if they are valid and terminate.
        let has_failed_type = self.types.values().any(|state| matches!(state, TypeState::Failed));
        let can_run = !any_fatal(&problems) && !has_failed_type;
        diagnostics.extend(problems);
        if can_run {
            self.check_joins(&callees, &context.constants.symbols, diagnostics);
            self.check_functions(&callees, &context.constants.symbols, diagnostics);
        }
    }

    /// Returns the valid clauses of a join or function, or `None` if its signature is unknown.
    fn resolve_clauses(
        &self,
        callee: Callee<'a>,
        context: &RuleContext<'_, 'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<Vec<Rule>> {
        let (parameters, result) = match callee {
            Callee::Join(name) => {
                let TypeState::Resolved(lattice) = self.types.get(name)? else { return None };
                (vec![Some(lattice.clone()); 2], Some(lattice))
            }
            Callee::Function(name) => {
                let Function::UserDefined(function) = self.functions.get(name)? else {
                    return None;
                };
                (function.definition.parameters.clone(), function.definition.result.as_ref())
            }
        };

        let mut rules = Vec::new();
        for clause in &self.clauses[&callee] {
            let span = clause.name.span;
            if clause.parameters.len() != parameters.len() {
                let message = format!("`{}` needs {} parameters", callee.name(), parameters.len());
                diagnostics.push(Diagnostic::at(
                    codes::UNKNOWN_LATTICE,
                    span,
                    message,
                    "wrong arity",
                ));
                continue;
            }
            let as_rule = clause_as_rule(clause, diagnostics);
            let location = BodyLocation::unwritten(span);
            if let Some(mut rule) =
                body::resolve_rule(context, &as_rule, &location, RuleRole::Operational, diagnostics)
            {
                check_clause(&mut rule, &parameters, result, diagnostics);
                rules.push(rule);
            }
        }
        Some(rules)
    }

    fn check_joins(
        &self,
        callees: &sizes::Callees<'_>,
        symbols: &Symbols,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        for (name, state) in &self.types {
            if let TypeState::Resolved(Lattice::UserDefined(join)) = state {
                let span = callees[&Callee::Join(name)].span;
                diagnostics.push(laws::test_join(join, symbols, span));
            }
        }
    }

    /// Proves that functions keep their *promise* to be `monotone` or a `morphism` where that is
    /// easy, and tests every promise on small values, proved or not.
    fn check_functions(
        &self,
        callees: &sizes::Callees<'_>,
        symbols: &Symbols,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let mut functions = Vec::new();
        for function in self.functions.values() {
            if let Function::UserDefined(function) = function {
                functions.push(function);
            }
        }

        // A function can be proved only after its callees, so repeat until no proof succeeds.
        let is_newly_provable = |function: &Declared<UserFunction>| {
            let [only_clause] = callees[&Callee::Function(&function.name)].clauses else {
                return false;
            };
            function.definition.proved.get().is_none()
                && keeps_promise(only_clause, &function.definition)
        };
        while let Some(function) = functions.iter().find(|function| is_newly_provable(function)) {
            function.definition.proved.get_or_init(|| ());
        }

        for function in functions {
            let span = callees[&Callee::Function(&function.name)].span;
            let Some(diagnostic) = laws::test_function(function, symbols, span) else { continue };
            // A proved function needs no warning that it was only tested.
            if diagnostic.is_fatal() || function.definition.proved.get().is_none() {
                diagnostics.push(diagnostic);
            }
        }
    }
}

/// Resolves a finite lattice such as `lattice phase = idle < voting < done;`.
fn order_type(
    name: &Name,
    chains: &[Vec<Term>],
    constants: &Constants<'_>,
) -> Result<Lattice, Box<Diagnostic>> {
    let mut elements = Vec::new();
    let mut edges = Vec::new();
    for chain in chains {
        let values = chain.iter().filter_map(|term| constants.value(&term.kind)).collect_vec();
        edges.extend(values.windows(2).map(|pair| (pair[0], pair[1])));
        elements.extend(values);
    }
    match FiniteLattice::new(elements, &edges) {
        Ok(order) => Ok(Lattice::Finite(declared(&name.text, order))),
        Err(problem) => Err(invalid_order(name, &problem, constants)),
    }
}

/// Returns an error if a function has the name of a built-in one, which shorthands rely on.
fn redefines_built_in(clause: &Clause) -> Option<Diagnostic> {
    let name = &clause.name;
    if clause.kind == ClauseKind::Join || !BUILT_IN_FUNCTIONS.contains(&name.text.as_str()) {
        return None;
    }
    let message = format!("`{name}` is a built-in function");
    let error = Diagnostic::at(codes::UNKNOWN_LATTICE, name.span, message, "expected a new name");
    Some(error.help("rename your function"))
}

fn declared<T>(name: &str, definition: T) -> Declared<T> {
    Declared { name: name.into(), definition: definition.into() }
}

/// Reads a clause as a rule that derives the result from an atom with the parameters.
fn clause_as_rule(clause: &Clause, diagnostics: &mut Vec<Diagnostic>) -> tree::Clause {
    let build = Builder(clause.name.span);
    // The relation is a placeholder, since a clause reads and derives none.
    let atom = |columns: &[Argument]| tree::Atom {
        columns: columns.to_vec(),
        ..build.atom(RelationId(0), &[])
    };

    let mut body = vec![atom(&clause.parameters).holds()];
    for &Literal { ref kind, span, .. } in &clause.conditions {
        if let LiteralKind::Comparison(left, comparator, right) = kind {
            let kind = tree::LiteralKind::Comparison(left.clone(), *comparator, right.clone());
            body.push(tree::Literal { kind, span });
        } else {
            let message = "the condition of a clause must be a comparison";
            diagnostics.push(Diagnostic::at(
                codes::UNKNOWN_LATTICE,
                span,
                message,
                "not a comparison",
            ));
        }
    }
    build.clause(Action::Derive, atom(&clause.value), body)
}

fn invalid_order(name: &Name, problem: &NotALattice, constants: &Constants<'_>) -> Box<Diagnostic> {
    let show = |value: &Value| constants.symbols.show(*value);
    let listed = |values: &[Value], separator| values.iter().map(show).join(separator);
    let (message, label) = match problem {
        NotALattice::Cycle(cycle) => {
            (format!("{}: {}", name.text, listed(cycle, " < ")), "not a partial order")
        }
        NotALattice::NoJoin(a, b, above) => {
            let found = match &above[..] {
                [] => "have none".to_string(),
                above => format!("have {}, none of them below the others", listed(above, " and ")),
            };
            let message = format!(
                "{}: {} and {} need one least upper bound, but {found}",
                name.text,
                show(a),
                show(b)
            );
            (message, "not a lattice")
        }
    };
    Box::new(Diagnostic::at(codes::LAW_VIOLATED, name.span, message, label))
}

/// Returns an error if a later clause of a function has a promise or a type that its first clause
/// lacks, because only the first one declares these.
fn signature_mismatch(first: &Clause, later: &Clause) -> Option<Diagnostic> {
    let text = |written_type: &Option<MergeType>| written_type.as_ref().map(MergeType::to_string);
    let mut types = first.types.iter().zip(&later.types).chain([(&first.result, &later.result)]);
    let has_other_type =
        types.any(|(declared, written)| written.is_some() && text(written) != text(declared));
    let has_other_promise = later.kind != ClauseKind::Function && later.kind != first.kind;
    if !has_other_type && !has_other_promise {
        return None;
    }

    let message = format!("the clauses of `{}` have different signatures", later.name);
    let diagnostic = Diagnostic::at(
        codes::MALFORMED_LATTICE,
        later.name.span,
        message,
        "differs from the first clause",
    );
    Some(
        diagnostic
            .with_label(first.name.span, "the first clause")
            .help("write the same keyword and types in each clause"),
    )
}

fn join_without_type(clause: &Clause) -> Diagnostic {
    let name = &clause.name.text;
    let message = format!("`join` names `{name}`, but the program has no such tuple type");
    Diagnostic::at(codes::MISSING_JOIN, clause.name.span, message, "no such type")
        .help(format!("declare it: `lattice {name} = (Time, Values: set);`"))
}

fn untyped_field(record: &Name, field: &Name) -> Diagnostic {
    let message = format!("the field `{}` of `{}` has no lattice type", field.text, record.text);
    Diagnostic::at(codes::MISSING_JOIN, field.span, message, "has no type")
        .help(format!("give each field a type, or write `join {}(…) = …;`", record.text))
}
