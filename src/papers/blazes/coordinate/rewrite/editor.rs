//! Edits the user's own rules: adds guards to them, and turns async rules into rules that fill an
//! *outbox*, a local relation from which generated rules send the messages.

use super::once::{OnceRules, send_directly};
use dedalus::program::{Destination, Program, RuleId, RuleKind, Spelling};
use itertools::Itertools;
use questions::rewrite::NOWHERE;
use questions::rewrite::names::UsedNames;
use std::collections::BTreeMap;
use syntax::ast::{
    Argument, Atom, Comparator, Expr, ExprKind, Item, ItemKind, Literal, LiteralKind, Name, Rule,
    Term, TermKind,
};

/// A positive atom to add to the body of a rule. It is at the location of the body.
#[derive(Debug, Clone)]
pub(super) struct SealGuard {
    /// The name of the relation.
    pub relation: String,
    /// The columns, without the location.
    pub columns: Vec<Expr>,
}

/// Changes the rules of one program.
#[derive(Debug)]
pub(super) struct RuleEditor<'p> {
    program: &'p Program,
    names: &'p UsedNames,
    /// See [`Draft::rule_ids`](questions::rewrite::Draft::rule_ids).
    rule_ids: Vec<Option<RuleId>>,
}

impl<'p> RuleEditor<'p> {
    /// Prepares changes to the draft of a program. `names` are the names that it uses.
    pub(super) fn new(
        program: &'p Program,
        names: &'p UsedNames,
        rule_ids: Vec<Option<RuleId>>,
    ) -> Self {
        RuleEditor { program, names, rule_ids }
    }

    /// Iterates over the operational rules of the draft. Only this editor may have removed any.
    pub(super) fn rules<'i>(
        &self,
        items: &'i mut [Item],
    ) -> impl Iterator<Item = (RuleId, &'i mut Rule)> {
        let rules = items.iter_mut().filter_map(|item| match &mut item.kind {
            ItemKind::Rule(rule) => Some(&mut **rule),
            _ => None,
        });
        self.rule_ids.iter().zip_eq(rules).filter_map(|(&id, rule)| Some((id?, rule)))
    }

    /// Replaces the three rules of a `once` by one async rule, which counts as the sending one.
    pub(super) fn remove_memory(&mut self, once: OnceRules, items: &mut Vec<Item>) {
        let mut rules = BTreeMap::from_iter(self.rules(items));
        let sending = rules[&once.sending].clone();
        let body = rules.get_mut(&once.body).expect("a draft has each rule");
        let message = self.program.rules[once.sending].head.relation;
        send_directly(body, &sending, self.program.relation(message).arity);

        let is_removed = |id: &Option<RuleId>| [Some(once.memory), Some(once.sending)].contains(id);
        let mut ids = self.rule_ids.iter();
        items.retain(|item| {
            !matches!(item.kind, ItemKind::Rule(_)) || !ids.next().is_some_and(is_removed)
        });
        self.rule_ids.retain(|id| !is_removed(id));
        for id in self.rule_ids.iter_mut().filter(|id| **id == Some(once.body)) {
            *id = Some(once.sending);
        }
    }

    /// Appends the guards to the body of a rule.
    pub(super) fn add_guards(&self, rule: &mut Rule, guards: &[SealGuard]) {
        let location_column = match self.program.spelling {
            Spelling::Hash => None,
            Spelling::FirstColumn => Some(self.ensure_named_location(rule).expr(NOWHERE)),
        };
        for guard in guards {
            let columns = location_column.iter().chain(&guard.columns);
            let arguments = columns.cloned().map(Argument::Expr).collect();
            rule.body.push(literal(LiteralKind::Positive(atom(&guard.relation, None, arguments))));
        }
    }

    /// Turns an async rule into a deductive rule at the sender. For example,
    /// `p(#N, X)@async :- q(#L, N, X)` becomes `outbox(#L, N, X) :- q(#L, N, X), everyone(#L, N)`.
    pub(super) fn redirect_to_outbox(&self, id: RuleId, rule: &mut Rule, outbox: &str) {
        assert_eq!(self.program.rules[id].kind, RuleKind::Async);
        let here = self.ensure_named_location(rule);

        let mut addressee = self.addressee(id, &rule.head, &here);
        // Bind a computed addressee to a variable, which the head and `everyone` then share.
        if !matches!(addressee.kind, ExprKind::Term(_)) {
            let variable = self.fresh_variable("There").expr(NOWHERE);
            let binding = LiteralKind::Comparison(variable.clone(), Comparator::Eq, addressee);
            rule.body.push(literal(binding));
            addressee = variable;
        }
        // `everyone` keeps messages out of the outbox if their addressee is not a node. A message
        // to the sender itself needs no such check.
        let is_remote = addressee.kind != ExprKind::Term(here.clone());
        if is_remote {
            rule.body.push(self.everyone_literal(&here, addressee.clone()));
        }

        let mut columns = vec![Argument::Expr(addressee)];
        columns.extend_from_slice(match self.program.spelling {
            Spelling::Hash => &rule.head.arguments,
            Spelling::FirstColumn => &rule.head.arguments[1..],
        });
        rule.head = self.located_atom(outbox, &here, columns);

        // Only a message to the sender itself needs a name for it.
        if is_remote && here == self.fresh_variable("Here") {
            let body = rule.body.iter_mut().flat_map(Literal::atoms_mut);
            for atom in body.chain([&mut rule.head]) {
                atom.location.take_if(|location| location.kind == here);
            }
        }
    }

    /// Returns where an async rule sends its head. For a broadcast, this is a fresh variable.
    fn addressee(&self, id: RuleId, head: &Atom, here: &TermKind) -> Expr {
        if let Destination::Everywhere = self.program.rules[id].head.destination {
            return self.fresh_variable("There").expr(NOWHERE);
        }
        match self.program.spelling {
            Spelling::Hash => match &head.location {
                Some(term) => term.kind.clone().expr(term.span),
                None => here.clone().expr(NOWHERE),
            },
            Spelling::FirstColumn => match head.arguments.first() {
                Some(Argument::Expr(addressee)) => addressee.clone(),
                _ => unreachable!("internal error: a head without a location"),
            },
        }
    }

    /// Returns `everyone(#here, node)`.
    fn everyone_literal(&self, here: &TermKind, node: Expr) -> Literal {
        let everyone = self.names.fresh("everyone");
        let atom = self.located_atom(&everyone, here, vec![Argument::Expr(node)]);
        literal(LiteralKind::Positive(atom))
    }

    fn located_atom(&self, relation: &str, here: &TermKind, mut columns: Vec<Argument>) -> Atom {
        match self.program.spelling {
            Spelling::Hash => {
                atom(relation, Some(Term { kind: here.clone(), span: NOWHERE }), columns)
            }
            Spelling::FirstColumn => {
                columns.insert(0, here.clone().argument(NOWHERE));
                atom(relation, None, columns)
            }
        }
    }

    fn fresh_variable(&self, name: &str) -> TermKind {
        TermKind::Variable(self.names.fresh(name))
    }

    /// Returns the location of the body. If the rule omits it or writes `_`, it gets a variable.
    fn ensure_named_location(&self, rule: &mut Rule) -> TermKind {
        let here = self.fresh_variable("Here");

        let mut first_location = None;
        for location in rule.body.iter_mut().filter_map(|literal| self.written_location(literal)) {
            if *location == TermKind::Anonymous {
                *location = here.clone();
            }
            first_location.get_or_insert_with(|| location.clone());
        }
        if let Some(location) = first_location {
            return location;
        }

        // Only a positive atom can bind the new variable, and the built-in `node` has no location.
        for literal in &mut rule.body {
            if let LiteralKind::Positive(atom) = &mut literal.kind
                && !atom.is_built_in_node()
            {
                atom.location = Some(Term { kind: here.clone(), span: NOWHERE });
                return here;
            }
        }
        // The body has no such atom, so add one that holds at every node.
        rule.body.insert(0, self.everyone_literal(&here, TermKind::Anonymous.expr(NOWHERE)));
        here
    }

    fn written_location<'l>(&self, literal: &'l mut Literal) -> Option<&'l mut TermKind> {
        let (LiteralKind::Positive(atom) | LiteralKind::Negative(atom)) = &mut literal.kind else {
            return None;
        };
        match self.program.spelling {
            Spelling::Hash => atom.location.as_mut().map(|term| &mut term.kind),
            Spelling::FirstColumn => match atom.arguments.first_mut() {
                Some(Argument::Expr(Expr { kind: ExprKind::Term(kind), .. })) => Some(kind),
                _ => None,
            },
        }
    }
}

fn atom(relation: &str, location: Option<Term>, arguments: Vec<Argument>) -> Atom {
    let name = Name { text: relation.to_string(), span: NOWHERE };
    Atom { location, ..Atom::plain(name, arguments, NOWHERE) }
}

fn literal(kind: LiteralKind) -> Literal {
    Literal { kind, span: NOWHERE, leading: Vec::new() }
}
