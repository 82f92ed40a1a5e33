//! Resolves *hints*: the lemmas that have a keyword such as `kept` or `earlier` before an atom
//! (semantics §1, *Lemmas*).
//!
//! An example is `lemma never kept token(#N), flying pass(#M);`. Unlike other lemmas, a hint is not
//! a property that searches test. It becomes a [`Cube`], a conjunction of literals, which only the
//! prover reads.

use crate::diagnostic::{Diagnostic, codes};
use crate::program::cube::{Aspect, Cube, Operand, RelationAspect};
use crate::program::rule::BinaryOperator;
use crate::program::{Program, RelationId, RelationKind, RuleKind, Spelling, Value};
use crate::source::Span;
use crate::syntax::ast::{
    Ast, Atom, Declaration, Expr, ExprKind, ItemKind, Literal, LiteralKind, Term, TermKind,
};
use crate::syntax::expand::as_term;

/// Why a hint cannot be read.
struct HintError {
    span: Span,
    help: String,
}

fn reject<T>(span: Span, help: impl Into<String>) -> Result<T, HintError> {
    Err(HintError { span, help: help.into() })
}

/// The terms after `from` and `at`: the sender of a message, and the step in which it was sent.
type Stamp = [Option<Term>; 2];

/// Fills in the hints of [`Program::premises`].
pub fn read(program: &mut Program, trees: &[Ast], diagnostics: &mut Vec<Diagnostic>) {
    for item in trees.iter().flat_map(|tree| &tree.items) {
        let ItemKind::Declaration(Declaration::Hint(body)) = &item.kind else { continue };
        let is_about_states =
            body.iter().any(|(aspect, ..)| !matches!(aspect, Aspect::Plain | Aspect::Earlier));
        let reader = HintReader { program, is_about_states, variables: Vec::new() };
        match reader.cube(body) {
            Ok(cube) => program.premises.hints.push((cube, item.span)),
            Err(HintError { span, help }) => {
                let message = "the prover cannot read this lemma";
                diagnostics
                    .push(Diagnostic::at(codes::WRONG_HINT, span, message, "here").help(help));
            }
        }
    }
}

struct HintReader<'r> {
    program: &'r Program,
    /// Whether the hint describes one state of the system, as opposed to a whole run.
    is_about_states: bool,
    /// The variables by number. A variable that is local to a negated atom is replaced by `_`
    /// afterward, so that later literals cannot find it by name.
    variables: Vec<&'r TermKind>,
}

impl<'r> HintReader<'r> {
    fn cube(mut self, body: &'r [(Aspect, Literal, Stamp)]) -> Result<Cube, HintError> {
        // The positive atoms come first, so that the variables they bind get the lowest numbers.
        let mut cube = Cube::default();
        for (aspect, literal, stamp) in body {
            let LiteralKind::Positive(atom) = &literal.kind else { continue };
            let (read, row) = self.atom(*aspect, atom, stamp)?;
            if *aspect == Aspect::Earlier && !starts_with_plain_atom_at(&cube, row.first()) {
                let help = "start the lemma with a plain atom of the same node, to whose step \
                            `earlier` refers";
                return reject(literal.span, help);
            }
            cube.present.push((read, row));
        }

        let bound_count = self.variables.len();
        for (aspect, literal, stamp) in body {
            match &literal.kind {
                LiteralKind::Positive(_) => {}
                LiteralKind::Negative(atom) if self.is_about_states => {
                    cube.absent.push(self.atom(*aspect, atom, stamp)?)
                }
                LiteralKind::Comparison(left, comparator, right) => {
                    let left = self.comparison_side(left, bound_count)?;
                    let right = self.comparison_side(right, bound_count)?;
                    cube.tests.push((*comparator, left, right));
                }
                _ => {
                    let help = "move this literal into a rule, and read the head of that rule";
                    return reject(literal.span, help);
                }
            }
            // The unbound variables of a negated atom are local to it.
            self.variables[bound_count..].fill(&TermKind::Anonymous);
        }
        Ok(cube)
    }

    /// Returns what an atom reads, which is its relation under a keyword (`aspect`), and its row:
    /// location, columns and stamp.
    fn atom(
        &mut self,
        aspect: Aspect,
        atom: &'r Atom,
        stamp: &'r Stamp,
    ) -> Result<(RelationAspect, Vec<Operand>), HintError> {
        let relation = self.relation(atom)?;
        self.check_aspect(aspect, relation, atom.span)?;
        self.check_arity(atom, relation)?;

        // An argument that is more than a variable or a constant becomes `None`.
        let location = atom.location.iter().map(|location| Some(&location.kind));
        let mut terms: Vec<Option<&TermKind>> =
            location.chain(atom.arguments.iter().map(as_term)).collect();
        if matches!(aspect, Aspect::Flying | Aspect::Sent) && self.program.is_message(relation) {
            for part in stamp {
                terms.push(Some(part.as_ref().map_or(&TermKind::Anonymous, |term| &term.kind)));
            }
        } else if stamp.iter().any(Option::is_some) {
            return reject(
                atom.span,
                "`from` and `at` are for messages that are `flying` or `sent`",
            );
        }

        let row: Option<Vec<Operand>> =
            terms.into_iter().map(|term| self.term_operand(term?)).collect();
        match row {
            Some(row) if atom.time.is_none() => Ok(((aspect, relation.index()), row)),
            _ => reject(atom.span, "use only variables and constants, and no `@`"),
        }
    }

    /// Finds the relation of an atom, which must belong to the nodes or be history.
    fn relation(&self, atom: &Atom) -> Result<RelationId, HintError> {
        let name = &atom.name.text;
        let relation = self.program.relation_named(name);
        if let Some(id) = relation
            && (self.program.is_history(id) || !self.program.relation(id).observer)
        {
            return Ok(id);
        }

        let help = if relation.is_some() || name == "between" {
            format!("only a lemma without keywords such as `kept` can read `{name}`")
        } else {
            format!("no node has a relation `{name}`; check its spelling")
        };
        reject(atom.name.span, help)
    }

    /// Checks that the keyword before an atom suits its relation.
    fn check_aspect(&self, aspect: Aspect, id: RelationId, span: Span) -> Result<(), HintError> {
        let program = self.program;
        let is_permanent = program.static_relations()[id] || program.is_history(id);
        let is_sent = program
            .rules
            .iter()
            .any(|rule| rule.head.relation == id && rule.kind == RuleKind::Async);
        let (is_suitable, help) = match aspect {
            Aspect::Plain if self.is_about_states => {
                (is_permanent, "write `kept`, `flying` or `happened` before it")
            }
            Aspect::Plain | Aspect::Earlier => (
                !is_permanent && !self.is_about_states,
                "with `earlier`, use only plain atoms of relations that change",
            ),
            Aspect::Kept | Aspect::Latest => {
                (!is_permanent, "history and static relations need no keyword")
            }
            Aspect::Flying => (is_sent, "`flying` is for messages and timers"),
            Aspect::Sent => (is_sent && !program.is_timer(id), "`sent` is for messages"),
            Aspect::Happened => {
                (program.relation(id).kind == RelationKind::Event, "`happened` is for input events")
            }
        };
        if is_suitable { Ok(()) } else { reject(span, help) }
    }

    /// Checks that an atom has all columns, and a location exactly if its relation has one.
    fn check_arity(&self, atom: &Atom, id: RelationId) -> Result<(), HintError> {
        let arity = self.program.relation(id).arity;
        let is_located = !self.program.environment.unlocated.contains(&id);
        let needs_hash = is_located && self.program.spelling == Spelling::Hash;
        let has_location_column = is_located && self.program.spelling == Spelling::FirstColumn;
        let arguments = if has_location_column { arity + 1 } else { arity };
        if atom.arguments.len() == arguments && atom.location.is_some() == needs_hash {
            return Ok(());
        }
        let name = &atom.name.text;
        let help =
            format!("write the {arity} column(s) of `{name}`, after its location if it has one");
        reject(atom.span, help)
    }

    /// Reads a side of a comparison, which may use only the first `bound_count` variables.
    fn comparison_side(
        &mut self,
        expr: &'r Expr,
        bound_count: usize,
    ) -> Result<Operand, HintError> {
        if let Some(operand) = self.expr_operand(expr)
            && operand.variable().is_none_or(|variable| variable < bound_count)
        {
            return Ok(operand);
        }
        let help = "write a constant, `X`, `X + 1` or `X % 2`, for a variable of a positive atom";
        reject(expr.span, help)
    }

    fn term_operand(&mut self, term: &'r TermKind) -> Option<Operand> {
        if matches!(term, TermKind::Constant(_) | TermKind::Unknown(_)) {
            return self.program.symbols.value(term.constant()?).map(Operand::Constant);
        }
        if *term != TermKind::Anonymous
            && let Some(number) = self.variables.iter().position(|known| *known == term)
        {
            return Some(Operand::Variable(number));
        }
        self.variables.push(term);
        Some(Operand::Variable(self.variables.len() - 1))
    }

    fn expr_operand(&mut self, expr: &'r Expr) -> Option<Operand> {
        match &expr.kind {
            ExprKind::Term(term) => self.term_operand(term),
            ExprKind::Binary(operator, left, right) => {
                let Operand::Variable(variable) = self.expr_operand(left)? else { return None };
                let Operand::Constant(Value::Int(number)) = self.expr_operand(right)? else {
                    return None;
                };
                match operator {
                    BinaryOperator::Add => Some(Operand::Plus(variable, number)),
                    BinaryOperator::Remainder if number > 0 => {
                        Some(Operand::Remainder(variable, number))
                    }
                    _ => None,
                }
            }
            _ => None,
        }
    }
}

fn starts_with_plain_atom_at(cube: &Cube, node: Option<&Operand>) -> bool {
    let Some(((aspect, _), row)) = cube.present.first() else { return false };
    *aspect == Aspect::Plain && row.first() == node
}
