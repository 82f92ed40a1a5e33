//! The result of a successful query, and its script in SMT-LIB, which any solver can recheck.

use super::arena::{InternedHead, TermArena, TermRef};
use super::table::{AxiomInstance, InstanceTable};
use crate::ground::GroundSolver;
use crate::terms::{Axiom, AxiomSource, FunctionSymbol, SmtTerm, Sort, TermHead, binders};
use itertools::Itertools as _;
use rustc_hash::FxHashMap;
use semantics::budget::Budget;
use std::collections::BTreeSet;
use std::fmt::Write as _;

/// Instances of axioms that contradict each other.
#[derive(Debug)]
pub struct Refutation {
    axioms: Vec<Axiom>,
    arena: TermArena,
    instances: Vec<AxiomInstance>,
    is_trimmed: bool,
}

impl Refutation {
    pub(super) fn new(axioms: Vec<Axiom>, table: InstanceTable) -> Self {
        let InstanceTable { arena, mut instances, .. } = table;
        instances.retain(|instance| instance.is_selected);
        Refutation { axioms, arena, instances, is_trimmed: false }
    }

    /// Reduces the instances to an unsatisfiable core, if the solver finds one within `max_work`.
    /// Returns the work that this took. Only the first call has an effect.
    pub fn trim(&mut self, max_work: u64, budget: &Budget) -> u64 {
        if self.is_trimmed {
            return 0;
        }
        self.is_trimmed = true;

        let formulas: Vec<TermRef> =
            self.instances.iter().map(|instance| instance.formula).collect();
        let mut solver = GroundSolver::new();
        if let Some(core) = solver.unsat_core(&self.arena, &formulas, max_work, budget) {
            let instances = std::mem::take(&mut self.instances);
            for (instance, is_in_core) in instances.into_iter().zip(core) {
                if is_in_core {
                    self.instances.push(instance);
                }
            }
        }
        solver.work()
    }

    /// Iterates over the axioms that the refutation uses, without repetitions.
    pub fn used_axioms(&self) -> impl Iterator<Item = &Axiom> {
        let used: BTreeSet<usize> = self.instances.iter().map(|instance| instance.axiom).collect();
        used.into_iter().map(|axiom| &self.axioms[axiom])
    }

    /// Returns the sources of the axioms that the refutation uses.
    pub fn sources(&self) -> BTreeSet<AxiomSource> {
        self.instances.iter().map(|instance| self.axioms[instance.axiom].source).collect()
    }

    /// Iterates over the comments of the axioms that the refutation uses, with repetitions.
    pub fn comments(&self) -> impl Iterator<Item = &str> {
        self.instances.iter().map(|instance| self.axioms[instance.axiom].comment.as_str())
    }

    /// Returns a script in SMT-LIB without quantifiers, to which a solver answers `unsat`. It
    /// defines each axiom as a function of its variables, and each assertion applies one of them.
    pub fn script(&self) -> String {
        // The terms of the instances can contain functions that occur in none of the used axioms.
        let mut signature = Signature::default();
        for &term in self.instances.iter().flat_map(|instance| &instance.terms) {
            self.arena.visit_functions(term, &mut |function| signature.add_function(function));
        }
        let preamble = declare_and_define(signature, self.used_axioms());

        let mut abbreviations = Abbreviations::default();
        let mut assertions = String::new();
        for AxiomInstance { axiom, terms, .. } in &self.instances {
            let name = &self.axioms[*axiom].name;
            if terms.is_empty() {
                let _ = writeln!(assertions, "(assert {name})");
            } else {
                let arguments = abbreviations.abbreviate_all(&self.arena, terms);
                let _ = writeln!(assertions, "(assert ({name} {arguments}))");
            }
        }

        let term_definitions = abbreviations.definitions;
        let script = format!("{preamble}{term_definitions}{assertions}");
        format!("{}\n{script}(check-sat)\n", crate::terms::set_logic(&script))
    }
}

/// Names compound terms `$1`, `$2` and so on, so that a script spells out each of them only once.
#[derive(Default)]
struct Abbreviations {
    names: FxHashMap<TermRef, String>,
    /// A `define-fun` command for each name.
    definitions: String,
}

impl Abbreviations {
    /// Returns a name or a literal for each of some ground terms, separated by spaces.
    fn abbreviate_all(&mut self, arena: &TermArena, terms: &[TermRef]) -> String {
        terms.iter().map(|&term| self.abbreviate(arena, term)).join(" ")
    }

    fn abbreviate(&mut self, arena: &TermArena, term: TermRef) -> String {
        if let Some(name) = self.names.get(&term) {
            return name.clone();
        }

        let parts = arena.parts(term);
        let (head, sort) = match arena.head(term) {
            InternedHead::Integer(value) => return SmtTerm::integer(value).to_string(),
            InternedHead::Function(function) => {
                let function = arena.function(function);
                if parts.is_empty() {
                    return function.name.clone();
                }
                (function.name.as_str(), function.result.clone())
            }
            InternedHead::Operator(operator) => {
                // `Ask` has no name. Like `(and true x)`, it just means `x`.
                let name = operator.name().unwrap_or("and true");
                (name, SmtTerm::operation(operator, []).sort())
            }
            InternedHead::Slot(_) => unreachable!("internal error: an instance with a variable"),
        };

        let arguments = self.abbreviate_all(arena, parts);
        let name = format!("${}", self.names.len() + 1);
        let _ = writeln!(self.definitions, "(define-fun {name} () {sort} ({head} {arguments}))");
        self.names.insert(term, name.clone());
        name
    }
}

/// Returns SMT-LIB commands that declare the sorts and functions of some axioms, and define each
/// axiom as a function of its variables.
pub fn axiom_definitions(axioms: &[Axiom]) -> String {
    declare_and_define(Signature::default(), axioms.iter())
}

/// Like [`axiom_definitions`], but also declares what is in `signature`.
fn declare_and_define<'a>(
    mut signature: Signature,
    axioms: impl Iterator<Item = &'a Axiom>,
) -> String {
    let mut commands = String::new();
    for axiom in axioms {
        let variables = axiom.variables();
        let formula = axiom.premise.clone().implies(axiom.skolemized());
        signature.sorts.extend(variables.iter().map(SmtTerm::sort));
        signature.add_symbols_of(&formula);

        if !axiom.comment.is_empty() {
            let _ = writeln!(commands, "; {}", axiom.comment.replace(['\n', '\r'], " "));
        }
        let parameters = binders(&variables);
        let _ = writeln!(commands, "(define-fun {} {parameters} Bool {formula})", axiom.name);
    }
    signature.declarations() + &commands
}

/// The sorts and functions that a script uses.
#[derive(Default)]
struct Signature {
    sorts: BTreeSet<Sort>,
    functions: BTreeSet<FunctionSymbol>,
}

impl Signature {
    fn add_function(&mut self, function: &FunctionSymbol) {
        if self.functions.insert(function.clone()) {
            self.sorts.extend(function.parameters.iter().cloned());
            self.sorts.insert(function.result.clone());
        }
    }

    fn add_symbols_of(&mut self, formula: &SmtTerm) {
        formula.visit(&mut |term| {
            if let TermHead::Function(function) = term.head() {
                self.add_function(function);
            } else {
                self.sorts.insert(term.sort());
            }
        });
    }

    fn declarations(&self) -> String {
        let mut commands = String::new();
        for sort in &self.sorts {
            if let Sort::Named(name) = sort {
                let _ = writeln!(commands, "(declare-sort {name} 0)");
            }
        }
        for FunctionSymbol { name, parameters, result } in &self.functions {
            let parameters = parameters.iter().join(" ");
            let _ = writeln!(commands, "(declare-fun {name} ({parameters}) {result})");
        }
        commands
    }
}
