//! Evaluates the facts of an instance, and places them at the nodes of the network.

use super::body::misplaced_aggregate;
use super::constants::Constants;
use crate::ResolveOptions;
use crate::instance::{self, Instance};
use crate::plain::Plain;
use crate::plain::location::FIRST_COLUMN_HELP;
use crate::resolve::clauses::{entangled, step_zero, unknown_step};
use crate::tree::{Atom, ItemKind, Location};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    Fact, InitialFact, Program, Relation, RelationId, Spelling, Value, When, WrittenFact,
};
use dedalus::source::Span;
use syntax::ast::{Argument, TermKind, Time};

/// The facts of an instance, and what gives them their values.
pub(crate) struct FactReader<'f> {
    pub plain: &'f Plain,
    pub instance: &'f Instance,
    pub constants: &'f Constants<'f>,
}

/// A valid fact, and the atom that it comes from.
pub(super) type EvaluatedFact<'f> = (WrittenFact, &'f Atom);

impl<'f> FactReader<'f> {
    /// Iterates over the facts of the relations that the program has.
    pub(crate) fn with_relations(&self) -> impl Iterator<Item = (RelationId, &'f instance::Fact)> {
        let facts = self.instance.facts.iter();
        facts.filter_map(|fact| Some((self.plain.number(fact.atom.relation)?, fact)))
    }

    /// Returns the node of a fact, or `None` if it holds at every node or its location is invalid.
    pub(crate) fn node(&self, atom: &Atom) -> Option<Value> {
        match &atom.location {
            Location::Computed(argument) => self.constants.argument_value(argument),
            location => self.constants.value(location.term()?),
        }
    }

    /// Evaluates the facts, and adds those to the premises that proofs take as they are written.
    pub(super) fn evaluate(
        &self,
        program: &mut Program,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Vec<EvaluatedFact<'f>> {
        let mut evaluated = Vec::with_capacity(self.instance.facts.len());
        for (id, fact) in self.with_relations() {
            let relation = &program.relations[id];
            let Some(written) = self.evaluate_atom(&fact.atom, id, relation, diagnostics) else {
                continue;
            };
            // Facts of the built-in `node` only declare the network.
            if !fact.is_valid || relation.builtin {
                continue;
            }

            if relation.is_edb() && !self.plain.relations[id].given.are_fixed() {
                if relation.arity == 0 {
                    program.premises.fixable.push(written.clone());
                }
            } else if !fact.is_computed {
                program.premises.facts.push(written.clone());
            }
            evaluated.push((written, &fact.atom));
        }
        evaluated
    }

    /// Fills in [`Program::facts`], where a fact without a location has a copy for each node.
    pub(super) fn place(
        &self,
        program: &mut Program,
        evaluated: Vec<EvaluatedFact<'_>>,
        options: &ResolveOptions,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        for fact in self.instance.facts.iter().filter(|fact| fact.maybe) {
            let message = "a `maybe` fact is not supported here";
            diagnostics.push(Diagnostic::at(
                codes::VALUES_NEEDED,
                fact.source,
                message,
                "may be absent",
            ));
        }

        let mut facts = Vec::with_capacity(evaluated.len());
        for (WrittenFact { node, when, fact, span, .. }, atom) in evaluated {
            let fact_at = |node, fact| InitialFact { node, when, fact, span };
            let Some(name) = node else {
                facts.extend(program.node_ids().map(|node| fact_at(node, fact.clone())));
                continue;
            };
            match program.node_of(name) {
                Some(node) => facts.push(fact_at(node, fact)),
                None => diagnostics.push(outside_network(program, atom, name, options)),
            }
        }

        facts.sort_unstable();
        facts.dedup_by(|later, first| {
            (later.node, later.when, &later.fact) == (first.node, first.when, &first.fact)
        });
        program.facts = facts;
    }

    /// Evaluates a fact, or reports why that fails. The methods for its parts do the same.
    fn evaluate_atom(
        &self,
        atom: &Atom,
        id: RelationId,
        relation: &Relation,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<WrittenFact> {
        // All parts are evaluated first, so that one error does not hide the next.
        let span = atom.span;
        let when = when(atom, relation, diagnostics);
        let node = self.location(atom, diagnostics);
        let values = Vec::from_iter(atom.columns.iter().map(|it| self.value(it, diagnostics)));
        let mut values: Box<[Value]> = values.into_iter().collect::<Option<_>>()?;
        let (when, node) = when.zip(node)?;

        if let Some(lattice) = &relation.lattice
            && let Some(last) = values.last_mut()
        {
            match lattice.normalize(*last) {
                Ok(Some(value)) => *last = value,
                // The value is the bottom of the lattice, such as `{}`, which is stored as no fact.
                Ok(None) => {
                    diagnostics.push(super::lattices::empty_value(span));
                    return None;
                }
                Err(_) => {
                    diagnostics.push(super::lattices::type_mismatch(lattice, span));
                    return None;
                }
            }
        }
        Some(WrittenFact { node, when, fact: Fact { relation: id, values }, rule: None, span })
    }

    /// Returns [`WrittenFact::node`], or `None` after an error.
    fn location(&self, atom: &Atom, diagnostics: &mut Vec<Diagnostic>) -> Option<Option<Value>> {
        if let Location::Computed(argument) = &atom.location {
            return self.value(argument, diagnostics).map(Some);
        }
        let Some(term) = atom.location.term() else { return Some(None) };
        if let Some(node) = self.constants.value(term) {
            return Some(Some(node));
        }
        // `unknowns::collect` has reported this.
        if matches!(term, TermKind::Unknown(_)) {
            return None;
        }

        let message = format!("the location of a fact is the variable `{term}`");
        let help =
            "name a node; in a program with `#`, a fact without location is true at every node";
        let error = Diagnostic::at(
            codes::VARIABLE_IN_FACT,
            atom.location_span(),
            message,
            "not a constant",
        );
        diagnostics.push(error.help(help));
        None
    }

    fn value(&self, argument: &Argument, diagnostics: &mut Vec<Diagnostic>) -> Option<Value> {
        match argument {
            Argument::Expr(expr) => match self.constants.evaluate(expr) {
                Ok(value) => return Some(value),
                Err(error) => diagnostics.push(*error),
            },
            Argument::Aggregate(aggregate) => diagnostics.push(misplaced_aggregate(aggregate.span)),
        }
        None
    }
}

fn when(atom: &Atom, relation: &Relation, diagnostics: &mut Vec<Diagnostic>) -> Option<When> {
    let Some((ref time, span)) = atom.time else { return Some(When::Always) };

    if relation.builtin {
        let message = "a `node` fact is given at a numbered step";
        let error = Diagnostic::at(codes::BUILT_IN_RELATION, span, message, "true in every step");
        diagnostics.push(error.help("the network does not change: write `node(n);`"));
        return None;
    }

    let error = match time {
        Time::At(0) => step_zero(span),
        // The relation only persists its `@1` facts, so normalization has made it static.
        Time::At(_) if relation.normalised => return Some(When::Always),
        Time::At(step) => return Some(When::Step(*step)),
        Time::Named(name) => unknown_step(name, span),
        Time::Variable(name) => entangled(name, span),
        Time::Next | Time::Async => {
            let message = "a fact cannot have `@next` or `@async`";
            let help = "a fact without suffix is true in every step, and a fact with `@1` \
                            only in the first step of its node";
            Diagnostic::at(codes::SUFFIX_ON_FACT, span, message, "only for rules").help(help)
        }
    };
    diagnostics.push(error);
    None
}

fn outside_network(
    program: &Program,
    atom: &Atom,
    node: Value,
    options: &ResolveOptions,
) -> Diagnostic {
    let span = atom.location_span();
    let message =
        format!("a fact is at `{}`, which is not in the network", program.show_value(node));
    if options.synchronous {
        return Diagnostic::at(codes::FACT_OUTSIDE_IGNORED, span, message, "ignored");
    }

    let help = match program.spelling {
        Spelling::FirstColumn => FIRST_COLUMN_HELP,
        Spelling::Hash => "add it to the `nodes` declaration or to `--nodes`, or remove the fact",
    };
    Diagnostic::at(codes::FACT_OUTSIDE, span, message, "no such node").help(help)
}

/// Returns the position of the first fact with a body, such as `term(#R, 0)@1 :- replica(R);`,
/// that belongs to a derived relation.
pub(super) fn first_computed(plain: &Plain, relations: &[Relation]) -> Option<Span> {
    plain.items.iter().find_map(|item| match &item.kind {
        ItemKind::FactRule(rule) if !rule.maybe && !relations[rule.head.relation].is_edb() => {
            Some(rule.head.name_span)
        }
        _ => None,
    })
}
