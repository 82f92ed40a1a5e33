//! Evaluates the facts of the program text, and places them at the nodes of the network.

use super::body::misplaced;
use super::constants::Constants;
use super::integers::{IntegerColumns, symbol_in_fact};
use super::relations::{Drafts, FactDraft, LocationTerm, entangled, step_zero, unknown_step};
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Fact, InitialFact, NodeId, Relation, Spelling, Value, When, WrittenFact};
use crate::source::Span;
use crate::syntax::ast::{Argument, Ast, Time};

/// The parts of the program that facts are checked against.
pub struct Instance<'p> {
    /// The nodes, sorted.
    pub nodes: &'p [Value],
    pub relations: &'p [Relation],
    pub integers: &'p IntegerColumns,
    /// How locations are written.
    pub spelling: Spelling,
    /// Whether a fact outside the network is a warning instead of an error.
    pub in_rounds: bool,
}

/// Returns all facts, sorted and without duplicates. A fact without location holds at every node.
/// Also returns the facts of derived relations as they are written.
pub fn facts(
    drafts: &Drafts<'_>,
    instance: &Instance<'_>,
    constants: &Constants<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) -> (Vec<InitialFact>, Vec<WrittenFact>) {
    let (mut facts, mut written) = (Vec::with_capacity(drafts.facts.len()), Vec::new());
    for draft in &drafts.facts {
        let found = diagnostics.len();
        let when = when(draft, drafts, instance, diagnostics);
        let location = location(draft, constants, diagnostics);
        let values = values(draft, instance, constants, diagnostics);
        let (Some(when), Some(location), Some(mut values)) = (when, location, values) else {
            continue;
        };
        let lattice = &instance.relations[draft.atom.relation.0 as usize].lattice;
        if let (Some(lattice), Some(last)) = (lattice, values.last_mut()) {
            match lattice.admit(*last) {
                Ok(Some(value)) => *last = value,
                Ok(None) => {
                    diagnostics.push(super::lattices::nothing(draft.atom.span));
                    continue;
                }
                Err(_) => {
                    diagnostics.push(super::lattices::other_type(lattice, draft.atom.span));
                    continue;
                }
            }
        }
        if !draft.sound || drafts.entry(draft.atom.relation).builtin {
            continue;
        }
        let fact = Fact { relation: draft.atom.relation, values };
        if !instance.relations[fact.relation.0 as usize].is_edb() {
            let node = if let Location::At(node) = location { Some(node) } else { None };
            written.push(WrittenFact { node, when, fact: fact.clone(), span: draft.atom.span });
        }
        match location {
            Location::Everywhere => {
                facts.extend((0..instance.nodes.len()).map(|node| InitialFact {
                    node: NodeId(node as u32),
                    when,
                    fact: fact.clone(),
                    span: draft.atom.span,
                }))
            }
            Location::At(value) => match instance.nodes.binary_search(&value) {
                Ok(node) => {
                    facts.push(InitialFact {
                        node: NodeId(node as u32),
                        when,
                        fact,
                        span: draft.atom.span,
                    });
                }
                Err(_) if diagnostics.len() == found => {
                    diagnostics.push(outside(draft, value, instance, constants))
                }
                Err(_) => {}
            },
        }
    }
    facts.sort_unstable();
    facts.dedup_by(|later, first| {
        (later.node, later.when, &later.fact) == (first.node, first.when, &first.fact)
    });
    (facts, written)
}

/// Returns the position of the first fact of a derived relation that had a body.
pub fn computed(trees: &[Ast], drafts: &Drafts<'_>, relations: &[Relation]) -> Option<Span> {
    let is_derived =
        |name: &str| drafts.named(name).is_some_and(|id| !relations[id.0 as usize].is_edb());
    trees
        .iter()
        .flat_map(|tree| &tree.computed)
        .map(|rule| &rule.head.name)
        .find(|name| is_derived(&name.text))
        .map(|name| name.span)
}

enum Location {
    Everywhere,
    At(Value),
}

fn when(
    draft: &FactDraft<'_>,
    drafts: &Drafts<'_>,
    instance: &Instance<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<When> {
    let relation = draft.atom.relation;
    let Some((time, at)) = draft.atom.time else { return Some(When::Always) };
    if drafts.entry(relation).builtin {
        diagnostics.push(
            Diagnostic::at(
                codes::BUILT_IN_RELATION,
                at,
                "a `node` fact is given at a numbered step",
                "true in every step",
            )
            .help("the network does not change: write `node(n);`"),
        );
        return None;
    }
    match time {
        Time::At(0) => diagnostics.push(step_zero(at)),
        Time::At(_) if instance.relations[relation.0 as usize].normalised => return Some(When::Always),
        Time::At(step) => return Some(When::Step(*step)),
        Time::Next | Time::Async => diagnostics.push(
            Diagnostic::at(codes::SUFFIX_ON_FACT, at, "a fact cannot have `@next` or `@async`", "only for rules").help(
                "a fact without suffix is true in every step, and a fact with `@1` only in the first step of its node",
            ),
        ),
        Time::Named(name) => diagnostics.push(unknown_step(name, at)),
        Time::Variable(name) => diagnostics.push(entangled(name, at)),
    }
    None
}

fn location(
    draft: &FactDraft<'_>,
    constants: &Constants<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Location> {
    let name = match draft.atom.place {
        LocationTerm::Unwritten => return Some(Location::Everywhere),
        LocationTerm::Constant(value) => return Some(Location::At(value)),
        LocationTerm::Computed(argument) => {
            return value(argument, constants, diagnostics).map(Location::At);
        }
        LocationTerm::Variable(name) => name,
        LocationTerm::Anonymous => "_",
    };
    diagnostics.push(
        Diagnostic::at(
            codes::VARIABLE_IN_FACT,
            draft.atom.place_span,
            format!("the location of a fact is the variable `{name}`"),
            "not a constant",
        )
        .help("name a node; in a program with `#`, a fact without location is true at every node"),
    );
    None
}

fn values(
    draft: &FactDraft<'_>,
    instance: &Instance<'_>,
    constants: &Constants<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Box<[Value]>> {
    let relation = draft.atom.relation;
    let mut values = Vec::with_capacity(draft.atom.columns.len());
    let mut well = true;
    for (column, argument) in draft.atom.columns.iter().enumerate() {
        let Some(value) = value(argument, constants, diagnostics) else {
            well = false;
            continue;
        };
        if let (None, Argument::Expr(expr), Some(place)) =
            (value.integer(), argument, instance.integers.place(relation, column))
        {
            let name = &instance.relations[relation.0 as usize].name;
            diagnostics.push(symbol_in_fact(
                &constants.symbols.show(value),
                name,
                expr.span,
                place,
            ));
        }
        values.push(value);
    }
    well.then(|| values.into_boxed_slice())
}

fn value(
    argument: &Argument,
    constants: &Constants<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Value> {
    match argument {
        Argument::Expr(expr) => {
            constants.evaluate(expr).map_err(|diagnostic| diagnostics.push(*diagnostic)).ok()
        }
        Argument::Aggregate(aggregate) => {
            diagnostics.push(misplaced(aggregate.span));
            None
        }
    }
}

fn outside(
    draft: &FactDraft<'_>,
    value: Value,
    instance: &Instance<'_>,
    constants: &Constants<'_>,
) -> Diagnostic {
    let name = super::location::show(LocationTerm::Constant(value), &constants.symbols);
    let message = format!("a fact is at {name}, which is not in the network");
    if instance.in_rounds {
        return Diagnostic::at(
            codes::FACT_OUTSIDE_IGNORED,
            draft.atom.place_span,
            message,
            "ignored",
        );
    }
    let diagnostic =
        Diagnostic::at(codes::FACT_OUTSIDE, draft.atom.place_span, message, "no such node");
    match instance.spelling {
        Spelling::FirstColumn => diagnostic.help(super::location::FIRST_COLUMN),
        Spelling::Hash => {
            diagnostic.help("add it to the `nodes` declaration or to `--nodes`, or remove the fact")
        }
    }
}
