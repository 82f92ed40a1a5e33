//! Resolves the lemmas that have a word such as `kept` or `earlier` before an atom.

use crate::diagnostic::{Diagnostic, codes};
use crate::program::cube::{Aspect, Cube, Operand, Table};
use crate::program::rule::BinaryOperator;
use crate::program::{Kind, Program, RuleKind, Spelling, Value};
use crate::source::Span;
use crate::syntax::ast::{
    Ast, Atom, Declaration, Expr, ExprKind, ItemKind, Literal, LiteralKind, Term, TermKind,
};
use crate::syntax::expand::term;

/// The position of a mistake, and its fix.
type Resolved<T> = Result<T, (Span, String)>;

/// Fills in the hints of [`Program::premises`].
pub fn read(program: &mut Program, trees: &[Ast], diagnostics: &mut Vec<Diagnostic>) {
    for item in trees.iter().flat_map(|tree| &tree.items) {
        let ItemKind::Declaration(Declaration::Hint(body)) = &item.kind else { continue };
        let is_about_states = body.iter().any(|(aspect, ..)| *aspect > Aspect::Earlier);
        match (Reader { program, is_about_states, variables: Vec::new() }).cube(body) {
            Ok(cube) => program.premises.hints.push((cube, item.span)),
            Err((span, fix)) => diagnostics.push(
                Diagnostic::at(
                    codes::WRONG_HINT,
                    span,
                    "the prover cannot read this lemma",
                    "here",
                )
                .help(fix),
            ),
        }
    }
}

fn require(is_met: bool, span: Span, fix: impl Into<String>) -> Resolved<()> {
    if is_met { Ok(()) } else { Err((span, fix.into())) }
}

struct Reader<'r> {
    program: &'r Program,
    is_about_states: bool,
    /// The variables by number. Those that no other literal may use are anonymous.
    variables: Vec<&'r TermKind>,
}

impl<'r> Reader<'r> {
    fn cube(mut self, body: &'r [(Aspect, Literal, [Option<Term>; 2])]) -> Resolved<Cube> {
        let mut cube = Cube::default();
        for (aspect, literal, stamp) in body {
            let LiteralKind::Positive(atom) = &literal.kind else { continue };
            let (table, row) = self.atom(*aspect, atom, stamp)?;
            let is_beside = |((aspect, _), first): &(Table, Vec<_>)| {
                *aspect == Aspect::Plain && first.first() == row.first()
            };
            let fix = "start the lemma with a plain atom of the same node, to whose step `earlier` refers";
            require(
                *aspect != Aspect::Earlier || cube.present.first().is_some_and(is_beside),
                literal.span,
                fix,
            )?;
            cube.present.push((table, row));
        }
        let bound = self.variables.len();
        for (aspect, Literal { kind, span, .. }, stamp) in body {
            match kind {
                LiteralKind::Positive(_) => {}
                LiteralKind::Negative(atom) if self.is_about_states => {
                    cube.absent.push(self.atom(*aspect, atom, stamp)?)
                }
                LiteralKind::Comparison(left, comparator, right) => {
                    let mut side = |expr: &'r Expr| {
                        let operand = self
                            .side(expr)
                            .filter(|side| side.variable().is_none_or(|at| at < bound));
                        let fix = "write a constant, `X`, `X + 1` or `X % 2`, for a variable of a positive atom";
                        operand.ok_or((expr.span, fix.to_string()))
                    };
                    cube.tests.push((*comparator, side(left)?, side(right)?));
                }
                _ => require(
                    false,
                    *span,
                    "move this literal into a rule, and read the head of that rule",
                )?,
            }
            self.variables[bound..].fill(&TermKind::Anonymous);
        }
        Ok(cube)
    }

    fn atom(
        &mut self,
        aspect: Aspect,
        atom: &'r Atom,
        stamp: &'r [Option<Term>; 2],
    ) -> Resolved<(Table, Vec<Operand>)> {
        let program = self.program;
        let name = &atom.name.text;
        let id = program.relation_named(name).filter(|&id| {
            (program.is_history(id) || !program.relation(id).observer)
                && !program.relation(id).builtin
        });
        let fix = match name == "between" || program.relation_named(name).is_some() {
            true => format!("only a lemma without keywords such as `kept` can read `{name}`"),
            false => format!("no node has a relation `{name}`; check its spelling"),
        };
        let id = id.ok_or((atom.name.span, fix))?;
        let is_static = program.static_relations()[id.0 as usize] || program.is_history(id);
        let is_sent = program
            .rules
            .iter()
            .any(|rule| rule.head.relation == id && rule.kind == RuleKind::Async);
        let (fits, fix) = match aspect {
            Aspect::Plain if self.is_about_states => {
                (is_static, "write `kept`, `flying` or `happened` before it")
            }
            Aspect::Plain | Aspect::Earlier => (
                !is_static && !self.is_about_states,
                "with `earlier`, use only plain atoms of relations that change",
            ),
            Aspect::Kept | Aspect::Latest => {
                (!is_static, "history and static relations need no keyword")
            }
            Aspect::Flying => (is_sent, "`flying` is for messages and timers"),
            Aspect::Sent => (is_sent && !program.is_timer(id), "`sent` is for messages"),
            Aspect::Happened => {
                (program.relation(id).kind == Kind::Event, "`happened` is for input events")
            }
        };
        require(fits, atom.span, fix)?;
        let location = atom.location.iter().map(|location| Some(&location.kind));
        let mut terms: Vec<Option<&TermKind>> =
            location.chain(atom.arguments.iter().map(term)).collect();
        let arity = program.relation(id).arity;
        let is_located = !program.environment.unlocated.contains(&id);
        let is_complete = terms.len() == arity + usize::from(is_located)
            && atom.location.is_some() == (is_located && program.spelling == Spelling::Hash);
        require(
            is_complete,
            atom.span,
            format!("write the {arity} column(s) of `{name}`, after its location if it has one"),
        )?;
        if matches!(aspect, Aspect::Flying | Aspect::Sent) && program.is_message(id) {
            terms.extend(
                stamp.iter().map(|term| {
                    Some(term.as_ref().map_or(&TermKind::Anonymous, |term| &term.kind))
                }),
            );
        } else {
            require(
                *stamp == [None, None],
                atom.span,
                "`from` and `at` are for messages that are `flying` or `sent`",
            )?;
        }
        let row: Option<Vec<Operand>> = terms.into_iter().map(|term| self.operand(term?)).collect();
        let row = row
            .filter(|_| atom.time.is_none())
            .ok_or((atom.span, "use only variables and constants, and no `@`".to_string()))?;
        Ok(((aspect, id.0 as usize), row))
    }

    fn operand(&mut self, term: &'r TermKind) -> Option<Operand> {
        if matches!(term, TermKind::Constant(_) | TermKind::Unknown(_)) {
            return self.program.symbols.value(term.constant()?).map(Operand::Constant);
        }
        let known =
            self.variables.iter().position(|known| *known == term && *term != TermKind::Anonymous);
        self.variables.extend(known.is_none().then_some(term));
        Some(Operand::Variable(known.unwrap_or(self.variables.len() - 1)))
    }

    fn side(&mut self, expr: &'r Expr) -> Option<Operand> {
        use Operand::{Constant, Variable};
        match &expr.kind {
            ExprKind::Term(term) => self.operand(term),
            ExprKind::Binary(operator, left, right) => {
                match (operator, self.side(left)?, self.side(right)?) {
                    (BinaryOperator::Add, Variable(at), Constant(Value::Int(offset))) => {
                        Some(Operand::Plus(at, offset))
                    }
                    (BinaryOperator::Remainder, Variable(at), Constant(Value::Int(by @ 1..))) => {
                        Some(Operand::Remainder(at, by))
                    }
                    _ => None,
                }
            }
            _ => None,
        }
    }
}
