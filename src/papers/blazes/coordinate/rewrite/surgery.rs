//! Changes rules that a person wrote. Adds guards to them, and turns async rules into rules that
//! derive what is to be sent.

use dedalus::program::{Destination, Program, RuleId, RuleKind, Spelling};
use dedalus::source::{FileId, Span};
use dedalus::syntax::ast::{
    Argument, Atom, Comparator, Expr, ExprKind, Literal, LiteralKind, Name, Rule, Term, TermKind,
};
use std::collections::BTreeMap;
use watershed::rewrite::names::Names;

/// The position of generated syntax. Nobody sees it, because the syntax is printed and the text is
/// parsed again.
const NOWHERE: Span = Span { file: FileId(0), start: 0, end: 0 };

/// A positive atom to add to the body of a rule. It is at the location of the body.
#[derive(Debug, Clone)]
pub struct Guard {
    /// The name of the relation.
    pub relation: String,
    /// The columns, without the location.
    pub columns: Vec<Expr>,
}

/// Changes the rules of one program.
#[derive(Debug)]
pub struct Surgery<'p> {
    program: &'p Program,
    names: &'p Names,
    by_head: BTreeMap<Span, RuleId>,
}

impl<'p> Surgery<'p> {
    /// Prepares changes to a program that was resolved from syntax trees. `names` are the names
    /// that it uses.
    pub fn new(program: &'p Program, names: &'p Names) -> Self {
        let by_head = (0..)
            .map(RuleId)
            .zip(program.visible_rules())
            .map(|(id, rule)| (rule.head.span, id))
            .collect();
        Surgery { program, names, by_head }
    }

    /// Returns the operational rule that belongs to a rule of the syntax tree. Returns `None` for
    /// observer rules, repeated rules, and rules that normalization removed.
    pub fn rule(&self, rule: &Rule) -> Option<RuleId> {
        self.by_head.get(&rule.head.span).copied()
    }

    /// Returns the rule with the guards added to its body.
    pub fn guarded(&self, rule: &Rule, guards: &[Guard]) -> Rule {
        let mut rule = rule.clone();
        if guards.is_empty() {
            return rule;
        }
        let here = match self.program.spelling {
            Spelling::Hash => None,
            Spelling::FirstColumn => Some(self.location(&mut rule)),
        };
        for guard in guards {
            let columns = here
                .iter()
                .cloned()
                .chain(guard.columns.iter().cloned())
                .map(Argument::Expr)
                .collect();
            rule.body.push(literal(LiteralKind::Positive(atom(&guard.relation, None, columns))));
        }
        rule
    }

    /// Turns an async rule into a deductive rule. At the sender, it derives
    /// `to_send(addressee, columns…)` for the addressees that are in the relation `everyone`.
    pub fn sending(&self, id: RuleId, rule: &Rule, to_send: &str) -> Rule {
        debug_assert_eq!(self.program.rules[id.0 as usize].kind, RuleKind::Async);
        let mut rule = rule.clone();
        let here = self.location(&mut rule);
        let (to, columns) =
            match (&self.program.rules[id.0 as usize].head.destination, self.program.spelling) {
                (Destination::Everywhere, Spelling::Hash) => {
                    (self.variable("There"), rule.head.arguments.clone())
                }
                (Destination::Everywhere, Spelling::FirstColumn) => {
                    (self.variable("There"), rule.head.arguments[1..].to_vec())
                }
                (_, Spelling::Hash) => {
                    let to = match &rule.head.location {
                        Some(term) => {
                            Expr { kind: ExprKind::Term(term.kind.clone()), span: term.span }
                        }
                        None => here.clone(),
                    };
                    (to, rule.head.arguments.clone())
                }
                (_, Spelling::FirstColumn) => match rule.head.arguments.split_first() {
                    Some((Argument::Expr(to), columns)) => (to.clone(), columns.to_vec()),
                    _ => unreachable!("internal error: a head without a location"),
                },
            };
        let simple = matches!(to.kind, ExprKind::Term(_));
        let addressee = if simple { to.clone() } else { self.variable("There") };
        if !simple {
            rule.body.push(literal(LiteralKind::Comparison(addressee.clone(), Comparator::Eq, to)));
        }
        // A sender is a node of the network, so a message to itself needs no check.
        if addressee.kind != here.kind {
            let known = self.at(
                &self.names.fresh("everyone"),
                &here,
                vec![Argument::Expr(addressee.clone())],
            );
            rule.body.push(literal(LiteralKind::Positive(known)));
        }
        let columns: Vec<Argument> =
            std::iter::once(Argument::Expr(addressee)).chain(columns).collect();
        // The position of the head identifies the rule, which may still have to get its guards.
        rule.head = Atom { span: rule.head.span, ..self.at(to_send, &here, columns) };
        rule
    }

    fn at(&self, relation: &str, here: &Expr, columns: Vec<Argument>) -> Atom {
        match (self.program.spelling, &here.kind) {
            (Spelling::Hash, ExprKind::Term(kind)) => {
                atom(relation, Some(Term { kind: kind.clone(), span: NOWHERE }), columns)
            }
            _ => {
                let columns =
                    std::iter::once(Argument::Expr(here.clone())).chain(columns).collect();
                atom(relation, None, columns)
            }
        }
    }

    fn variable(&self, wish: &str) -> Expr {
        Expr { kind: ExprKind::Term(TermKind::Variable(self.names.fresh(wish))), span: NOWHERE }
    }

    /// Returns the location of the body. If the rule does not name its location, this adds a name.
    fn location(&self, rule: &mut Rule) -> Expr {
        let here = self.variable("Here");
        let ExprKind::Term(name) = here.kind.clone() else {
            unreachable!("internal error: a variable is a term")
        };
        let mut found: Option<TermKind> = None;
        for literal in &mut rule.body {
            let (LiteralKind::Positive(atom) | LiteralKind::Negative(atom)) = &mut literal.kind
            else {
                continue;
            };
            let written = match self.program.spelling {
                Spelling::Hash => atom.location.as_mut().map(|term| &mut term.kind),
                Spelling::FirstColumn => match atom.arguments.first_mut() {
                    Some(Argument::Expr(Expr { kind: ExprKind::Term(kind), .. })) => Some(kind),
                    _ => None,
                },
            };
            let Some(kind) = written else { continue };
            if *kind == TermKind::Anonymous {
                *kind = name.clone();
            }
            found.get_or_insert_with(|| kind.clone());
        }
        if let Some(kind) = found {
            return Expr { kind: ExprKind::Term(kind), span: NOWHERE };
        }
        let positive = rule.body.iter_mut().find_map(|literal| match &mut literal.kind {
            LiteralKind::Positive(atom) => Some(atom),
            _ => None,
        });
        match positive {
            Some(atom) => atom.location = Some(Term { kind: name, span: NOWHERE }),
            None => {
                let anyone = Expr { kind: ExprKind::Term(TermKind::Anonymous), span: NOWHERE };
                let everyone = self.names.fresh("everyone");
                let located = self.at(&everyone, &here, vec![Argument::Expr(anyone)]);
                rule.body.insert(0, literal(LiteralKind::Positive(located)));
            }
        }
        here
    }
}

fn atom(relation: &str, location: Option<Term>, arguments: Vec<Argument>) -> Atom {
    let name = Name { text: relation.to_string(), span: NOWHERE };
    Atom { exact: false, name, location, arguments, time: None, span: NOWHERE }
}

fn literal(kind: LiteralKind) -> Literal {
    Literal { kind, span: NOWHERE, leading: Vec::new() }
}
