//! Types and functions that the program declares (lattices §6).
//!
//! A type gets its name first, and its join later: clauses can use other types and functions. A
//! clause is resolved like a rule whose only atom has the parameters.

use super::body::{self, Context};
use super::constants::Constants;
use super::lattices::{check_clause, keeps_promise};
use super::laws::Laws;
use super::location::BodyLocation;
use super::names;
use super::observers::Role;
use super::relations::{Draft, Literal, Located, LocationTerm};
use super::sizes::{self, MAX_TYPE_PARTS};
use crate::diagnostic::{Diagnostic, codes};
use crate::function::{Call, Declared, Function, OwnFunction, Role as Promise};
use crate::lattice::{Lattice, NoOrder, Order, OwnLattice};
use crate::program::clauses::Clauses;
use crate::program::{RelationId, RuleKind, Value};
use crate::source::{FileId, Span};
use crate::syntax::ast::{
    Ast, Clause, ClauseKind, Declaration, ItemKind, LiteralKind, MergeType, Name, Term,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock};

/// The declared types and functions.
#[derive(Default)]
pub struct UserTypes<'a> {
    declared: BTreeMap<&'a str, &'a Declaration>,
    types: BTreeMap<&'a str, Option<Lattice>>,
    /// The types whose declaration has an error, or uses such a type.
    failed: BTreeSet<&'a str>,
    /// The number of types whose fields are being read.
    depth: usize,
    /// The functions by name.
    pub functions: BTreeMap<String, Function>,
    /// The clauses of each join and function.
    clauses: BTreeMap<(bool, &'a str), Vec<&'a Clause>>,
    bodies: BTreeMap<(bool, &'a str), Arc<Clauses>>,
}

impl<'a> UserTypes<'a> {
    /// Finds all declared types and functions.
    pub fn collect(
        trees: &'a [Ast],
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        let mut own = UserTypes::default();
        for item in trees.iter().flat_map(|tree| &tree.items) {
            let ItemKind::Declaration(declaration) = &item.kind else { continue };
            match declaration {
                Declaration::Order(name, _) | Declaration::Record(name, _) => {
                    if Lattice::NAMES.contains(&name.text.as_str()) {
                        let message = format!("`{name}` is a built-in type");
                        let finding = Diagnostic::at(
                            codes::UNKNOWN_LATTICE,
                            name.span,
                            message,
                            "expected a new name",
                        );
                        diagnostics.push(finding.help("rename your type"));
                    }
                    let before = own.declared.insert(&name.text, declaration);
                    if before.is_some() {
                        let message = format!("the type `{}` is declared twice", name.text);
                        let finding = Diagnostic::at(
                            codes::UNKNOWN_LATTICE,
                            name.span,
                            message,
                            "declared again",
                        );
                        diagnostics.push(finding);
                    }
                }
                Declaration::Clause(clause) => {
                    let key = (clause.kind == ClauseKind::Join, clause.name.text.as_str());
                    own.clauses.entry(key).or_default().push(clause);
                }
                _ => {}
            }
        }
        own.bodies = own.clauses.keys().map(|key| (*key, Arc::default())).collect();
        for name in own.declared.keys().copied().collect::<Vec<_>>() {
            own.named(name, constants, diagnostics);
        }
        for (&(is_join, name), clauses) in &own.clauses.clone() {
            if !is_join {
                own.function(name, clauses[0], constants, diagnostics);
                diagnostics.extend(
                    clauses[1..].iter().filter_map(|later| other_signature(clauses[0], later)),
                );
            } else if !matches!(own.declared.get(name), Some(Declaration::Record(..))) {
                let message =
                    format!("`join` names `{name}`, but the program has no such tuple type");
                let finding = Diagnostic::at(
                    codes::MISSING_JOIN,
                    clauses[0].name.span,
                    message,
                    "no such type",
                );
                diagnostics.push(
                    finding.help(format!("declare it: `lattice {name} = (Time, Values: set);`")),
                );
            }
        }
        own
    }

    /// Returns the type that a declaration names.
    ///
    /// # Errors
    /// Returns a diagnostic if there is no such type.
    pub fn lattice(
        &mut self,
        merge: &MergeType,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Lattice, Box<Diagnostic>> {
        let truth = constants.symbols.get("true").map(Value::Symbol);
        names::lattice(merge, truth, &mut |name| {
            let name = *self.declared.get_key_value(name)?.0;
            self.named(name, constants, diagnostics)
        })
    }

    /// Returns whether a type depends on a declaration with an error, which is already reported.
    pub fn is_reported(&self, merge: &MergeType) -> bool {
        self.failed.contains(merge.name.text.as_str())
            || merge.arguments.iter().any(|argument| self.is_reported(argument))
    }

    /// Returns a declared type. It is `None` if its declaration has an error.
    fn named(
        &mut self,
        name: &'a str,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<Lattice> {
        if let Some(known) = self.types.get(name) {
            return known.clone();
        }
        // While its fields are read, the type has no meaning yet.
        self.types.insert(name, None);
        let declaration = *self.declared.get(name)?;
        self.depth += 1;
        let made = match declaration {
            Declaration::Order(written, chains) => {
                let of = |chain: &Vec<Term>| {
                    chain.iter().filter_map(|term| constants.value(&term.kind)).collect()
                };
                let chains: Vec<Vec<Value>> = chains.iter().map(of).collect();
                let pairs =
                    chains.iter().flat_map(|chain| chain.windows(2)).map(|pair| (pair[0], pair[1]));
                let order = Order::new(chains.concat(), &pairs.collect::<Vec<_>>());
                order
                    .map(|order| Lattice::Order(declared(name, order)))
                    .map_err(|wrong| no_order(written, &wrong, constants))
            }
            Declaration::Record(written, _) if self.depth > MAX_TYPE_PARTS => {
                Err(sizes::large_type(written).into())
            }
            Declaration::Record(written, fields) => {
                match self.record(written, fields, constants, diagnostics) {
                    Ok(made) if sizes::type_parts(&made) > MAX_TYPE_PARTS => {
                        Err(sizes::large_type(written).into())
                    }
                    made => made,
                }
            }
            _ => unreachable!("internal error: a type that is neither an order nor a record"),
        };
        self.depth -= 1;
        let made = made.map_err(|diagnostic| {
            let follows = matches!(declaration, Declaration::Record(_, fields)
                if fields.iter().flat_map(|(_, merge)| merge).any(|merge| self.is_reported(merge)));
            diagnostics.extend((!follows).then_some(*diagnostic));
            self.failed.insert(name);
        });
        let made = made.ok();
        self.types.insert(name, made.clone());
        made
    }

    fn record(
        &mut self,
        name: &'a Name,
        fields: &'a [(Name, Option<MergeType>)],
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Lattice, Box<Diagnostic>> {
        let mut types = Vec::with_capacity(fields.len());
        for (_, merge) in fields {
            let lattice = merge
                .as_ref()
                .map(|merge| self.lattice(merge, constants, diagnostics))
                .transpose()?;
            types.push(lattice);
        }
        if let Some(join) = self.bodies.get(&(true, name.text.as_str())) {
            let meaning = OwnLattice {
                fields: types,
                join: join.clone() as Arc<dyn Call>,
                proved: OnceLock::new(),
                met: Mutex::default(),
            };
            return Ok(Lattice::Own(declared(&name.text, meaning)));
        }
        match types.iter().position(Option::is_none) {
            None => Ok(Lattice::Record(types.into_iter().flatten().collect())),
            Some(at) => {
                let message = format!(
                    "the field `{}` of `{}` has no lattice type",
                    fields[at].0.text, name.text
                );
                let finding =
                    Diagnostic::at(codes::MISSING_JOIN, fields[at].0.span, message, "has no type");
                let help = format!("give each field a type, or write `join {}(…) = …;`", name.text);
                Err(Box::new(finding.help(help)))
            }
        }
    }

    fn function(
        &mut self,
        name: &'a str,
        first: &'a Clause,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let mut of = |merge: &Option<MergeType>| {
            let merge = merge.as_ref().filter(|merge| !self.is_reported(merge))?;
            self.lattice(merge, constants, diagnostics)
                .map_err(|diagnostic| diagnostics.push(*diagnostic))
                .ok()
        };
        let meaning = OwnFunction {
            parameters: first.types.iter().map(&mut of).collect(),
            result: of(&first.result),
            role: match first.kind {
                ClauseKind::Monotone => Some(Promise::Monotone),
                ClauseKind::Morphism => Some(Promise::Morphism),
                ClauseKind::Function | ClauseKind::Join => None,
            },
            body: self.bodies[&(false, name)].clone() as Arc<dyn Call>,
            proved: OnceLock::new(),
            met: Mutex::default(),
        };
        self.functions.insert(name.to_string(), Function::Own(declared(name, meaning)));
    }

    /// Returns the joins and functions whose clauses are resolved.
    fn callees(&self) -> sizes::Callees<'_> {
        let bodies = self.bodies.iter();
        bodies
            .filter_map(|(key, body)| {
                Some((*key, (self.clauses[key][0].name.span, &body.0.get()?[..])))
            })
            .collect()
    }

    /// Resolves all clauses, and checks that joins and functions keep their promises.
    pub fn define(&self, context: &Context<'_, 'a>, diagnostics: &mut Vec<Diagnostic>) {
        let before = diagnostics.len();
        for (key @ (is_join, name), clauses) in &self.clauses {
            let (parameters, result) = if *is_join {
                let Some(Some(lattice)) = self.types.get(name) else { continue };
                (vec![Some(lattice.clone()); 2], Some(lattice.clone()))
            } else {
                let Some(Function::Own(own)) = self.functions.get(*name) else { continue };
                (own.meaning.parameters.clone(), own.meaning.result.clone())
            };
            let mut rules = Vec::with_capacity(clauses.len());
            for clause in clauses {
                if clause.parameters.len() != parameters.len() {
                    let message = format!("`{name}` needs {} parameters", parameters.len());
                    diagnostics.push(Diagnostic::at(
                        codes::UNKNOWN_LATTICE,
                        clause.name.span,
                        message,
                        "wrong arity",
                    ));
                    continue;
                }
                let draft = draft(clause, diagnostics);
                let Some(mut rule) =
                    body::rule(context, &draft, &NOWHERE, Role::Operational, diagnostics)
                else {
                    continue;
                };
                check_clause(&mut rule, &parameters, result.as_ref(), diagnostics);
                rules.push(rule);
            }
            let _ = self.bodies[key].0.set(rules);
        }
        diagnostics.extend(sizes::check_calls(&self.callees()));
        if diagnostics.len() == before && self.failed.is_empty() {
            let laws = Laws::new(context.constants);
            for (name, lattice) in &self.types {
                if let (Some(Lattice::Own(own)), Some(clauses)) =
                    (lattice, self.clauses.get(&(true, *name)))
                {
                    diagnostics.extend(laws.of_join(own, clauses[0].name.span));
                }
            }
            let functions: Vec<(&Declared<OwnFunction>, &Clause)> = (self.functions.iter())
                .filter_map(|(name, function)| {
                    match (function, self.clauses.get(&(false, name.as_str()))) {
                        (Function::Own(own), Some(clauses)) => Some((own, clauses[0])),
                        _ => None,
                    }
                })
                .collect();
            // A function can be proved after the functions that it calls.
            let is_proved = |own: &Declared<OwnFunction>| own.meaning.proved.get().is_some();
            let keeps = |own: &Declared<OwnFunction>| {
                let clauses = self.bodies[&(false, &*own.name)].0.get();
                matches!(clauses.map_or(&[][..], Vec::as_slice), [only] if keeps_promise(only, &own.meaning))
            };
            while let Some((own, _)) =
                functions.iter().find(|(own, _)| !is_proved(own) && keeps(own))
            {
                let _ = own.meaning.proved.set(());
            }
            for (own, clause) in functions {
                let finding = laws.of_function(own, clause.name.span);
                diagnostics.extend(finding.filter(|finding| finding.is_error() || !is_proved(own)));
            }
        }
    }
}

/// The location of a clause, which has none.
const NOWHERE: BodyLocation<'static> = BodyLocation {
    own: LocationTerm::Unwritten,
    own_span: Span { file: FileId(0), start: 0, end: 0 },
    own_literal: None,
    across: None,
};

fn declared<T>(name: &str, meaning: T) -> Declared<T> {
    Declared { name: name.into(), meaning: meaning.into() }
}

/// Reads a clause as a rule that derives the result from an atom with the parameters.
fn draft<'a>(clause: &'a Clause, diagnostics: &mut Vec<Diagnostic>) -> Draft<'a> {
    let span = clause.name.span;
    let located = |columns| Located {
        relation: RelationId(0),
        place: LocationTerm::Unwritten,
        place_span: span,
        columns,
        time: None,
        exact: false,
        span,
    };
    let mut body = vec![Literal::Positive(located(&clause.parameters[..]))];
    for condition in &clause.conditions {
        match &condition.kind {
            LiteralKind::Comparison(left, comparator, right) => {
                body.push(Literal::Comparison(left, *comparator, right, condition.span));
            }
            _ => {
                let message = "the condition of a clause must be a comparison";
                diagnostics.push(Diagnostic::at(
                    codes::UNKNOWN_LATTICE,
                    condition.span,
                    message,
                    "not a comparison",
                ));
            }
        }
    }
    Draft { kind: RuleKind::Deductive, head: located(&clause.value[..]), body, span, sound: true }
}

fn no_order(name: &Name, wrong: &NoOrder, constants: &Constants<'_>) -> Box<Diagnostic> {
    let show = |value: &Value| constants.symbols.show(*value);
    let listed =
        |values: &[Value], separator| values.iter().map(show).collect::<Vec<_>>().join(separator);
    let (message, label) = match wrong {
        NoOrder::Cycle(cycle) => {
            (format!("{}: {}", name.text, listed(cycle, " < ")), "not a partial order")
        }
        NoOrder::Bounds(a, b, above) => {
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
fn other_signature(first: &Clause, later: &Clause) -> Option<Diagnostic> {
    let text = |merge: &Option<MergeType>| merge.as_ref().map(MergeType::to_string);
    let mut types = first.types.iter().zip(&later.types).chain([(&first.result, &later.result)]);
    let has_other_type =
        types.any(|(declared, written)| written.is_some() && text(written) != text(declared));
    let has_other_promise = later.kind != ClauseKind::Function && later.kind != first.kind;
    if !has_other_type && !has_other_promise {
        return None;
    }

    let message = format!("the clauses of `{}` have different signatures", later.name);
    let finding = Diagnostic::at(
        codes::MALFORMED_LATTICE,
        later.name.span,
        message,
        "differs from the first clause",
    );
    Some(
        finding
            .with(first.name.span, "the first clause")
            .help("write the same keyword and types in each clause"),
    )
}
