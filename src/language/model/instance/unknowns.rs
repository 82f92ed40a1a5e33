//! Finds the unknown inputs of a program, and reports those in places where none are allowed.

use super::{Fact, Instance};
use crate::print;
use crate::resolve::ConstDefinitions;
use crate::tree::visit::Visit;
use crate::tree::{ItemKind, Location, Tree};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{Argument, Assumption, Declaration, Expr, ExprKind, TermKind, Time};
use syntax::unknowns::{Unknowns, Valuation};
use syntax::visit::read::Part;

pub(crate) fn collect(
    tree: &Tree,
    instance: &Instance,
    definitions: &ConstDefinitions,
    errors: &mut Vec<Diagnostic>,
) -> Unknowns {
    let mut collector = Collector {
        tree,
        definitions,
        unknowns: Unknowns::default(),
        names: BTreeSet::new(),
        errors,
    };
    for fact in &instance.facts {
        collector.add_fact(fact);
    }

    // Assumptions come second, because they can mention the constants of later facts.
    for item in &tree.items {
        match &item.kind {
            ItemKind::Declaration(Declaration::Assume(assumptions)) => {
                assumptions.iter().for_each(|assumption| collector.add_assumption(assumption));
            }
            ItemKind::FactRule(rule) => collector.reject_unknowns(&rule.body, "a rule"),
            ItemKind::Clause(clause) => collector.reject_unknowns(clause, "a rule"),
            kind => collector.reject_unknowns(kind, "a declaration"),
        }
    }
    collector.unknowns
}

/// Returns the valuation in which every fact is present, and each constant has a symbol of its own.
pub(crate) fn stand_ins(tree: &Tree, instance: &Instance, unknowns: &Unknowns) -> Valuation {
    let mut valuation =
        Valuation { constants: BTreeMap::new(), is_present: vec![true; unknowns.facts.len()] };
    if unknowns.constants.is_empty() {
        return valuation;
    }

    let mut taken = BTreeSet::new();
    let mut take = |part: Part<'_>| {
        if let Part::Term(TermKind::Constant(constant), _) = part {
            constant.each_symbol(&mut |symbol| taken.extend([symbol.to_string()]));
        }
    };
    tree.items.iter().for_each(|item| item.kind.read(&mut take));
    instance.read(&mut take);

    for (name, _) in &unknowns.constants {
        let mut symbol = format!("?{name}");
        while taken.contains(&symbol) {
            symbol.insert(0, '?');
        }
        valuation.constants.insert(name.clone(), symbol.into());
    }
    valuation
}

struct Collector<'c> {
    tree: &'c Tree,
    definitions: &'c ConstDefinitions,
    unknowns: Unknowns,
    /// The names in `unknowns.constants`, for fast lookup.
    names: BTreeSet<String>,
    errors: &'c mut Vec<Diagnostic>,
}

impl Collector<'_> {
    fn add_fact(&mut self, fact: &Fact) {
        let atom = &fact.atom;
        if !fact.maybe && unknowns_in(atom).is_empty() {
            return;
        }

        // A proof takes the roles from one valuation, so they must be the same in all.
        let name = &self.tree.relations[atom.relation].name;
        if fact.declares_node || self.definitions.roles.iter().any(|role| role.name.text == *name) {
            let message = format!("`{name}` describes the network, so it cannot be unknown");
            let error =
                Diagnostic::at(codes::MISPLACED_UNKNOWN, atom.span, message, "must be given");
            self.errors.push(error.help("give the unknown fact to another relation"));
        }
        // Lowering reports any other suffix.
        if fact.maybe && matches!(atom.time, None | Some((Time::At(_), _))) {
            self.unknowns.facts.push(print::atom(atom, self.tree.spelling, name));
        }

        let mut arguments = Vec::from_iter(&atom.columns);
        match &atom.location {
            Location::Named(term) if matches!(term.kind, TermKind::Unknown(_)) => {
                self.report(term.span, "the location of a fact is unknown", "not a node");
            }
            Location::Computed(argument) => arguments.push(argument),
            Location::Named(_) | Location::Omitted => {}
        }
        for argument in arguments {
            self.add_argument(argument);
        }
    }

    fn add_argument(&mut self, argument: &Argument) {
        if let Some(TermKind::Unknown(name)) = argument.as_term() {
            if self.names.insert(name.clone()) {
                self.unknowns.constants.push((name.clone(), argument.span()));
            }
        } else if !unknowns_in(argument).is_empty() {
            self.report(
                argument.span(),
                "a fact computes with an unknown constant",
                "not a constant",
            );
        }
    }

    /// Reports each unknown constant in a `place` that cannot have any.
    fn reject_unknowns(&mut self, part: &impl Visit, place: &str) {
        for span in unknowns_in(part) {
            self.report(span, &format!("an unknown constant in {place}"), "not a constant");
        }
    }

    fn add_assumption(&mut self, assumption: &Assumption) {
        let Assumption { left, right, .. } = assumption;
        self.check_operand(left);
        self.check_operand(right);
        if unknowns_in(left).is_empty() && unknowns_in(right).is_empty() {
            let message = "an assumption without an unknown constant";
            self.report(left.span.to(right.span), message, "nothing unknown");
        }
        self.unknowns.assumptions.push(assumption.clone());
    }

    /// Checks that an expression in an assumption is arithmetic over values and the unknown
    /// constants of facts.
    fn check_operand(&mut self, expr: &Expr) {
        match &expr.kind {
            ExprKind::Term(term) if term.is_constant() => {}
            ExprKind::Term(TermKind::Unknown(name)) if self.names.contains(name) => {}
            ExprKind::Term(TermKind::Unknown(name)) => {
                let message = format!("an assumption about `?{name}`, which is in no fact");
                self.report(expr.span, &message, "not in a fact");
            }
            ExprKind::Term(_) => {
                self.report(expr.span, "an assumption about a variable", "not a constant");
            }
            ExprKind::Negate(inner) => self.check_operand(inner),
            ExprKind::Apply(..) | ExprKind::Comprehension(_) => {
                self.report(
                    expr.span,
                    "an assumption about a tuple, a set or a map",
                    "not an integer or a symbol",
                );
            }
            ExprKind::Binary(_, left, right) => {
                self.check_operand(left);
                self.check_operand(right);
            }
        }
    }

    fn report(&mut self, span: Span, message: &str, label: &str) {
        let help = "make each unknown a whole column of a fact, such as `limit(?v);`, which rules \
                    read as `limit(V)`, and restrict it with `assume ?v > 0;`";
        let error = Diagnostic::at(codes::MISPLACED_UNKNOWN, span, message, label);
        let error = error.help(help);
        // Shorthands repeat terms.
        if !self.errors.contains(&error) {
            self.errors.push(error);
        }
    }
}

/// Returns the positions of the unknown constants.
fn unknowns_in(part: &impl Visit) -> Vec<Span> {
    let mut spans = Vec::new();
    part.read(&mut |part| {
        if let Part::Term(TermKind::Unknown(_), span) = part {
            spans.push(span);
        }
    });
    spans
}
