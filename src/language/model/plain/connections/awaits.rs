//! Suspends a timer while an answer to its request is coming.
//!
//! The addressee of a request sends a *receipt* behind its answers. The asker counts the requests
//! without one, on the connections that it still reads. A set would not do, because the receipt for
//! one request would release an equal, later one.
//!
//! The written rules then only say whether the timer is *running*. It is set for the engines while
//! it is running, and no request holds it up.

use super::Writer;
use super::lifecycle::Lifecycle;
use super::messages::Wire;
use crate::tree::build::{Builder, numbered, variable};
use crate::tree::names::FreshNames;
use crate::tree::visit::Visit;
use crate::tree::{Action, Atom, Clause, ItemKind, Literal, Location, Tree, atoms_mut};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::plant_bug;
use dedalus::program::{ConnectionPart, RelationId, RuleOrigin};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeMap;
use syntax::aggregate::AggregateFunction;
use syntax::aspect::Aspect;
use syntax::ast::{
    self, Aggregate, Argument, AwaitingTimer, Comparator, Declaration, Expr, ExprKind, Name,
    TermKind,
};

/// The helpers of a timer, which have its columns.
#[derive(Clone, Copy)]
struct Suspension {
    running: RelationId,
    held: RelationId,
}

/// A declaration whose names fit the program.
struct Checked {
    timer: Atom,
    wire: Wire,
    /// The columns of the request.
    request: Vec<Argument>,
    /// The location of the request, if it has one.
    addressee: Option<TermKind>,
    condition: Option<Atom>,
}

/// Adds the rules for some declarations, and returns their timers.
pub(super) fn write(
    writer: &mut Writer<'_>,
    lifecycle: &Lifecycle,
    wires: &[Wire],
    declarations: &[(AwaitingTimer, Span)],
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<RelationId> {
    let checked = declarations
        .iter()
        .filter_map(|(declared, span)| Some((check(writer, wires, declared, diagnostics)?, *span)));
    let mut timers = BTreeMap::new();
    for (declared, span) in checked.collect_vec() {
        writer.build = Builder(span);
        let timer = declared.timer.relation;
        let suspension = *timers.entry(timer).or_insert_with(|| write_suspension(writer, timer));
        let arity = 3 + declared.wire.arity;
        let receipt = writer.helper(ConnectionPart::Receipt, declared.wire.message, "done", arity);
        write_asker(writer, lifecycle, &declared, receipt, suspension);
        write_addressee(writer, lifecycle, &declared, receipt);
    }
    timers.into_keys().collect()
}

/// Returns the error for a declaration in a program without connections.
pub(super) fn without_connection(declared: &AwaitingTimer) -> Diagnostic {
    let request = &declared.request;
    let message = format!("no rule sends `{}` on a connection", request.name);
    Diagnostic::at(codes::WRONG_REQUEST, request.span, message, "expected a request")
        .help("name a message whose sender and addressee are declared, as in `connection a, b;`")
}

fn check(
    writer: &Writer<'_>,
    wires: &[Wire],
    declared: &AwaitingTimer,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Checked> {
    let AwaitingTimer { timer, request, condition } = declared;
    // Real code has no rules from which to learn what a request is.
    if writer.context.options.is_driven {
        return None;
    }
    // `timer` reports an unknown name.
    writer.tree.relations.named(&timer.name.text)?;
    let resolved_timer = resolve(writer, timer, diagnostics)?;
    let resolved_request = resolve(writer, request, diagnostics)?;
    let resolved_condition = match condition {
        Some(condition) => Some(resolve(writer, condition, diagnostics)?),
        None => None,
    };
    let Some(&wire) = wires.iter().find(|wire| wire.message == resolved_request.relation) else {
        diagnostics.push(without_connection(declared));
        return None;
    };

    let addressee = request.location.as_ref().map(|location| location.kind.clone());
    let mut bound = resolved_request.variables();
    bound.extend(addressee.as_ref().and_then(TermKind::variable).map(str::to_string));
    let name = &timer.name;
    let relation = resolved_timer.relation;
    let derives = |it: &&Clause| {
        it.head.relation == relation && !matches!(it.action, Action::Send | Action::Cancel)
    };

    let (span, message, help) = if writer.tree.relations.merges(wire.message) {
        let message = format!("the request `{}` has a column that merges", request.name);
        (request.span, message, "await a message without such a column")
    } else if let Some(at) =
        [timer].into_iter().chain(condition).find_map(|it| it.location.as_ref())
    {
        let message = "only the request can have a location".to_string();
        (at.span, message, "the timer is at the asker, and `while` is read at the addressee")
    } else if let Some(free) = resolved_timer.variables().difference(&bound).next() {
        let message = format!("the request does not have the variable `{free}`");
        (timer.span, message, "write `_` if the timer waits whatever this column is")
    } else if let Some(clause) = writer.tree.clauses().find(derives) {
        let message = format!("this rule derives `{name}`, which awaits an answer");
        (clause.head.span, message, "set the timer with `@async`, and derive another relation")
    } else if let Some(span) = writer.tree.relations[relation].given.position() {
        // The rules would take such a fact for the firing of the timer.
        let message = format!("`{name}` awaits an answer, so it cannot be given as a fact");
        (span, message, "set the timer with `@async`, and give a fact of another relation")
    } else if let Some(span) = in_duration(writer, name) {
        let message = format!("`{name}` awaits an answer, so it has no duration");
        (span, message, "remove `awaits` or the `<`")
    } else {
        let request = resolved_request.columns;
        let condition = resolved_condition;
        return Some(Checked { timer: resolved_timer, wire, request, addressee, condition });
    };
    diagnostics.push(Diagnostic::at(codes::WRONG_REQUEST, span, message, "not allowed").help(help));
    None
}

/// Resolves an atom of a declaration, without its location.
fn resolve(
    writer: &Writer<'_>,
    atom: &ast::Atom,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Atom> {
    let relations = &writer.tree.relations;
    let relation = relations.find(&atom.name, "awaits", diagnostics)?;
    let arity = relations[relation].arity;
    let are_terms = atom.arguments.iter().all(|argument| argument.as_term().is_some());
    if atom.arguments.len() != arity || !are_terms || atom.time.is_some() || atom.exact {
        let message = format!("expected `{}` with {arity} column(s), and nothing else", atom.name);
        let error = Diagnostic::at(codes::WRONG_REQUEST, atom.span, message, "does not fit");
        diagnostics.push(error.help("write a variable, a constant or `_` for each column"));
        return None;
    }
    Some(Atom { columns: atom.arguments.clone(), ..Builder(atom.span).atom(relation, &[]) })
}

/// Returns where a timer is compared with another by `<`.
fn in_duration(writer: &Writer<'_>, timer: &Name) -> Option<Span> {
    writer.tree.declarations().find_map(|declaration| {
        let Declaration::Timer(chains) = declaration else { return None };
        let mut compared = chains.iter().filter(|chain| chain.len() > 1).flatten();
        compared.find(|name| name.text == timer.text).map(|name| name.span)
    })
}

/// Redirects the rules that set a timer, and adds those that keep it running.
fn write_suspension(writer: &mut Writer<'_>, timer: RelationId) -> Suspension {
    let arity = writer.tree.relations[timer].arity;
    let set = writer.helper(ConnectionPart::TimerSet, timer, "set", arity);
    let kept = writer.helper(ConnectionPart::TimerKept, timer, "kept", arity);
    let [running, held] = ["running", "held"]
        .map(|suffix| writer.helper(ConnectionPart::Other, timer, suffix, arity));

    let mut cancellations = Vec::new();
    let mut elsewhere = Vec::new();
    for clause in writer.tree.clauses_mut().filter(|clause| clause.head.relation == timer) {
        if clause.action == Action::Cancel {
            cancellations.push(clause.clone());
        } else {
            elsewhere.extend(restrict_to_own_node(clause));
            clause.action = Action::Derive;
            clause.head.relation = set;
        }
    }
    writer.tree.append(writer.build.0, elsewhere.into_iter().map(ItemKind::Clause));

    redirect_lemmas(writer.tree, timer, kept);

    let row = numbered("X", arity);
    let [fires, is_held, is_kept, is_running, is_set] =
        [timer, held, kept, running, set].map(|id| writer.build.atom(id, &row));
    let mut stays = vec![is_running.clone().holds()];
    for cancellation in cancellations {
        stays.push(write_cancelled(writer, cancellation, &row).absent());
    }
    writer.derive(is_running.clone(), [is_set.holds()]);
    writer.derive(is_running.clone(), [is_kept.clone().holds(), fires.clone().absent()]);
    writer.store(is_kept, stays);
    writer.send(fires.clone(), [is_running.holds(), is_held.clone().absent()]);
    writer.rule(Action::Cancel, fires, [is_held.holds()]);

    let name = &writer.tree.relations[timer].name;
    let is_durable = writer.tree.declarations().any(
        |it| matches!(it, Declaration::Durable(names) if names.iter().any(|it| it.text == *name)),
    );
    if is_durable {
        writer.make_durable(kept);
    }
    Suspension { running, held }
}

/// If the head of a rule names a node that its body does not, lets the rule apply only there.
/// Returns a copy for all other nodes, at which setting the timer remains a runtime error.
fn restrict_to_own_node(clause: &mut Clause) -> Option<Clause> {
    let owner = clause.head.location.term()?.clone();
    if clause.atoms().iter().any(|it| it.location.is_same_node(&clause.head.location)) {
        return None;
    }
    let build = Builder(clause.head.span);
    let mut copy = Clause { origin: RuleOrigin::default(), ..clause.clone() };
    copy.body.push(build.compare(&owner, Comparator::Ne, &TermKind::OwnNode));
    clause.body.push(build.compare(&owner, Comparator::Eq, &TermKind::OwnNode));
    clause.head.location = Location::Omitted;
    Some(copy)
}

/// Lets `flying` in lemmas and ranks say that a timer is set, whether or not it waits.
fn redirect_lemmas(tree: &mut Tree, timer: RelationId, kept: RelationId) {
    let bodies = tree.items.iter_mut().filter_map(|item| match &mut item.kind {
        ItemKind::Hint(_, body) | ItemKind::Rank(_, _, body) => Some(body),
        _ => None,
    });
    for atom in bodies.flat_map(|body| atoms_mut(body)) {
        if atom.relation == timer && atom.aspect == Aspect::Flying {
            atom.aspect = Aspect::Kept;
            atom.relation = kept;
        }
    }
}

/// Copies a `delete` rule to one that derives the columns that it names. Returns the atom that says
/// that it cancels the timer with this `row`.
fn write_cancelled(writer: &mut Writer<'_>, mut clause: Clause, row: &[TermKind]) -> Atom {
    let is_named = |column: &Argument| column.as_term() != Some(&TermKind::Anonymous);
    let named = clause.head.columns.iter().positions(is_named);
    let named = Vec::from_iter(named.filter_map(|column| row.get(column).cloned()));
    let cancelled =
        writer.helper(ConnectionPart::Other, clause.head.relation, "cancelled", named.len());

    clause.head.columns.retain(is_named);
    clause.head.relation = cancelled;
    let copy = Clause { action: Action::Derive, origin: RuleOrigin::default(), ..clause };
    writer.tree.append(writer.build.0, [ItemKind::Clause(copy)]);
    writer.build.atom(cancelled, &named)
}

/// Adds the rules that count the open requests, and hold up the timer.
fn write_asker(
    writer: &mut Writer<'_>,
    lifecycle: &Lifecycle,
    declared: &Checked,
    receipt: RelationId,
    Suspension { running, held }: Suspension,
) {
    let Wire { message, arity, outbox, .. } = declared.wire;
    let term = writer.helper(ConnectionPart::Other, message, "term", 4 + arity);
    let [open, stored] = ["open", "pending"]
        .map(|suffix| writer.helper(ConnectionPart::Other, message, suffix, 3 + arity));
    let row = numbered("X", arity);
    let [a_term, is_open, is_stored, is_settled] =
        [term, open, stored, receipt].map(|id| writer.about_connection(id).and(&row));
    let count = [variable("N")];

    // The terms of the sum are a new request, the earlier ones, and a receipt.
    let asks = writer.atom(outbox, &["P"]).and(&row).holds();
    let writes = writer.about_connection(lifecycle.writes).holds();
    writer.derive(a_term.clone().and(&[0.into(), 1.into()]), [asks, writes]);
    let earlier = is_stored.clone().and(&count);
    writer.derive(a_term.clone().and(&[1.into()]).and(&count), [earlier.clone().holds()]);
    writer.derive(
        with_negated_count(a_term.clone().and(&[2.into()])),
        [is_settled.and(&count).holds()],
    );

    let mut body = vec![a_term.and(&[variable("K"), variable("N")]).holds()];
    let is_read = lifecycle.reasons_not_to_read(writer).map(Atom::absent);
    plant_bug!(
        writer.mutation(),
        "waits while deaf",
        is_read = [2, 2, 2, 3].map(|it| is_read[it].clone())
    );
    body.extend(is_read);
    writer.derive(with_sum(is_open.clone()), body);
    writer.store(earlier, [is_open.and(&count).holds(), is_positive(writer, &count[0])]);

    let mut names = FreshNames::of_variables(declared.variables());
    let mut timer = declared.timer.clone();
    name_anonymous(&mut timer.columns, &mut names);
    let count = names.variable("N");
    let peer = declared.addressee.clone().unwrap_or(TermKind::Anonymous);
    let mut request = writer.build.atom(open, &[peer, TermKind::Anonymous]);
    request.columns.extend_from_slice(&declared.request);
    let body = [
        Atom { relation: running, ..timer.clone() }.holds(),
        request.and(std::slice::from_ref(&count)).holds(),
        is_positive(writer, &count),
    ];
    writer.derive(Atom { relation: held, ..timer }, body);
}

/// Adds the rules that send receipts.
fn write_addressee(
    writer: &mut Writer<'_>,
    lifecycle: &Lifecycle,
    declared: &Checked,
    receipt: RelationId,
) {
    let Wire { message, arity, wire, .. } = declared.wire;
    let row = numbered("X", arity);
    let settles = writer.to_peer(receipt).and(&row);
    let reads = writer.about_connection(lifecycle.reads).holds();
    let handles = [writer.about_connection(wire).and(&row).holds(), reads];
    let condition = declared.condition.as_ref();
    plant_bug!(writer.mutation(), "ignores while", condition = None);
    let Some(condition) = condition else { return writer.send(settles.and(&[1.into()]), handles) };

    let debt = writer.helper(ConnectionPart::Other, message, "debt", 4 + arity);
    let owes = writer.helper(ConnectionPart::Other, message, "owed", 3 + arity);
    let busy = writer.helper(ConnectionPart::Other, message, "busy", 2 + arity);
    let [a_debt, is_owed, is_busy] =
        [debt, owes, busy].map(|id| writer.about_connection(id).and(&row));
    let count = [variable("N")];
    let was_owed = is_owed.clone().and(&count).holds();
    let stays_open = writer.about_connection(lifecycle.closes).absent();

    // The terms of the sum are a new request, and the earlier ones that are still unanswered.
    writer.derive(a_debt.clone().and(&[0.into(), 1.into()]), handles);
    let remains = [was_owed.clone(), is_busy.clone().holds(), stays_open.clone()];
    writer.derive(a_debt.clone().and(&[1.into()]).and(&count), remains);
    writer.store(with_sum(is_owed), [a_debt.and(&[variable("K"), variable("N")]).holds()]);
    writer.send(settles.and(&count), [was_owed, is_busy.absent(), stays_open]);

    let mut names = FreshNames::of_variables(declared.variables());
    let mut matching = writer.build.atom(busy, &[names.variable("P"), names.variable("E")]);
    matching.columns.extend_from_slice(&declared.request);
    name_anonymous(&mut matching.columns, &mut names);
    let owed = Atom { relation: owes, ..matching.clone() }.and(&[TermKind::Anonymous]);
    let mut body = vec![owed.holds(), condition.clone().holds()];
    if let Some(addressee @ TermKind::Variable(_)) = &declared.addressee {
        body.push(writer.build.compare(addressee, Comparator::Eq, &TermKind::OwnNode));
    }
    writer.derive(matching, body);
}

impl Checked {
    fn variables(&self) -> std::collections::BTreeSet<String> {
        let mut names = &self.request.variables() | &self.condition.variables();
        names.extend(self.addressee.as_ref().and_then(TermKind::variable).map(str::to_string));
        names
    }
}

/// Replaces each `_` by a new variable.
fn name_anonymous(columns: &mut [Argument], names: &mut FreshNames) {
    for column in columns.iter_mut().filter(|it| it.as_term() == Some(&TermKind::Anonymous)) {
        *column = names.variable("Any").argument(column.span());
    }
}

fn is_positive(writer: &Writer<'_>, count: &TermKind) -> Literal {
    writer.build.compare(count, Comparator::Gt, &0.into())
}

/// Returns the head with the further column `-N`.
fn with_negated_count(mut head: Atom) -> Atom {
    let span = head.span;
    let kind = ExprKind::Negate(Box::new(variable("N").expr(span)));
    head.columns.push(Argument::Expr(Expr { kind, span }));
    head
}

/// Returns the head with the further column `sum<N; K>`.
fn with_sum(mut head: Atom) -> Atom {
    let span = head.span;
    let [variables, keys] = ["N", "K"].map(|text| vec![Name { text: text.to_string(), span }]);
    let sum = Aggregate { function: AggregateFunction::Sum, variables, keys, span };
    head.columns.push(Argument::Aggregate(Box::new(sum)));
    head
}
