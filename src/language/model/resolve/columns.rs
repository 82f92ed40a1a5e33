//! Named columns: given `table job(id -> owner, state);`, the atom `job(J, state: ready)` stands
//! for `job(J, _, ready)`.
//!
//! A column that is left out matches anything in a body, but has no value in a head or a fact, so
//! these must give all columns. The exception is the head that updates a table.

use dedalus::diagnostic::typos::nearest;
use dedalus::diagnostic::{Diagnostic, codes};
use itertools::Itertools;
use std::collections::BTreeMap;
use syntax::ast::{
    Argument, Atom, AwaitingTimer, Declaration, Expr, ExprKind, HintLiteral, Item, ItemKind,
    Literal, LiteralKind, Name, Premise, Shorthand, TermKind, Time,
};

/// The columns of a table or a message.
pub(crate) struct DeclaredColumns {
    pub names: Vec<Name>,
    /// For a table, how many of them form its key.
    pub key_count: Option<usize>,
}

/// Returns the columns of each table and message, by the name of the relation.
pub(crate) fn declared_columns<'a>(
    items: impl IntoIterator<Item = &'a Item>,
) -> BTreeMap<String, DeclaredColumns> {
    let mut declared = BTreeMap::new();
    for item in items {
        let (relation, names, key_count) = match &item.kind {
            ItemKind::Declaration(Declaration::Table(table)) => {
                (&table.name, [&table.keys[..], &table.columns].concat(), Some(table.keys.len()))
            }
            ItemKind::Declaration(Declaration::Message(name, columns)) => {
                (name, columns.clone(), None)
            }
            _ => continue,
        };
        declared.insert(relation.text.clone(), DeclaredColumns { names, key_count });
    }
    declared
}

type Placed = Result<(), Box<Diagnostic>>;

/// Which columns an atom has to give.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Required {
    None,
    /// All those of the key, and no others.
    Key,
    All,
}

/// The result of [`declared_columns`].
pub(super) struct Placer(pub BTreeMap<String, DeclaredColumns>);

impl Placer {
    /// Moves each named argument to the position of its column, except in updates of tables.
    pub(super) fn item(&self, item: &mut Item) -> Placed {
        match &mut item.kind {
            ItemKind::Fact(fact) => self.atom(&mut fact.atom, Required::All),
            ItemKind::Rule(rule) => {
                self.head(&mut rule.head, rule.shorthand.as_ref())?;
                self.literals(&mut rule.body)
            }
            ItemKind::Declaration(
                Declaration::Lemma(body) | Declaration::Premise(Premise::Never(body)),
            ) => self.literals(body),
            ItemKind::Declaration(
                Declaration::Hint(body)
                | Declaration::FinalHint(body)
                | Declaration::Rank(_, _, body),
            ) => self.hint(body),
            ItemKind::Declaration(Declaration::Key(atoms)) => {
                atoms.iter_mut().try_for_each(|atom| self.atom(atom, Required::None))
            }
            ItemKind::Declaration(Declaration::Seal(sealed, condition)) => {
                self.atom(sealed, Required::None)?;
                self.atom(condition, Required::None)
            }
            ItemKind::Declaration(Declaration::AwaitingTimer(awaiting)) => {
                let AwaitingTimer { timer, request, condition } = &mut **awaiting;
                let mut atoms = [timer, request].into_iter().chain(condition);
                atoms.try_for_each(|atom| self.atom(atom, Required::None))
            }
            // The resolver rejects the atoms of all other declarations.
            ItemKind::Declaration(_) | ItemKind::Include(_) => Ok(()),
        }
    }

    fn head(&self, head: &mut Atom, shorthand: Option<&Shorthand>) -> Placed {
        let is_table = self.0.get(&head.name.text).is_some_and(|it| it.key_count.is_some());
        let is_initial = matches!(head.time, Some((Time::At(_), _)));
        match shorthand {
            Some(Shorthand::Delete) if is_table => self.atom(head, Required::Key),
            // `delete retry(id: I)` cancels all timers that match.
            Some(Shorthand::Delete) => self.atom(head, Required::None),
            None if is_table && !is_initial => self.arguments(head),
            _ => self.atom(head, Required::All),
        }
    }

    fn hint(&self, body: &mut [HintLiteral]) -> Placed {
        body.iter_mut().try_for_each(|literal| match literal {
            HintLiteral::Simple(_, literal, _) => self.literals(std::slice::from_mut(literal)),
            HintLiteral::Not(body) => self.hint(body),
            HintLiteral::Forall(left, right) => self.hint(left).and_then(|()| self.hint(right)),
        })
    }

    fn literals(&self, body: &mut [Literal]) -> Placed {
        body.iter_mut().try_for_each(|literal| match &mut literal.kind {
            LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => {
                self.atom(atom, Required::None)
            }
            LiteralKind::Comparison(left, _, right)
            | LiteralKind::Member(left, right)
            | LiteralKind::NonMember(left, right) => {
                self.expr(left).and_then(|()| self.expr(right))
            }
            LiteralKind::Forall(left, right) => {
                self.literals(left).and_then(|()| self.literals(right))
            }
        })
    }

    /// Visits the comprehensions in an expression.
    fn expr(&self, expr: &mut Expr) -> Placed {
        match &mut expr.kind {
            ExprKind::Term(_) => Ok(()),
            ExprKind::Negate(operand) => self.expr(operand),
            ExprKind::Binary(_, left, right) => self.expr(left).and_then(|()| self.expr(right)),
            ExprKind::Apply(_, parts) => parts.iter_mut().try_for_each(|part| self.expr(part)),
            ExprKind::Comprehension(comprehension) => {
                self.expr(&mut comprehension.element)?;
                comprehension.value.iter_mut().try_for_each(|value| self.expr(value))?;
                self.literals(&mut comprehension.body)
            }
        }
    }

    /// Visits the comprehensions in the arguments of an atom.
    fn arguments(&self, atom: &mut Atom) -> Placed {
        let named = atom.named.iter_mut().map(|(_, argument)| argument);
        atom.arguments.iter_mut().chain(named).try_for_each(|argument| match argument {
            Argument::Expr(expr) => self.expr(expr),
            Argument::Aggregate(_) => Ok(()),
        })
    }

    fn atom(&self, atom: &mut Atom, required: Required) -> Placed {
        self.arguments(atom)?;
        if atom.named.is_empty() {
            return Ok(());
        }
        let declared = self.0.get(&atom.name.text).ok_or_else(|| undeclared(atom))?;
        let columns = match (required, declared.key_count) {
            (Required::Key, Some(count)) => &declared.names[..count],
            _ => &declared.names,
        };

        let mut placed = Vec::from_iter(std::mem::take(&mut atom.arguments).into_iter().map(Some));
        let in_order = placed.len();
        placed.resize(columns.len().max(in_order), None);
        for (name, argument) in std::mem::take(&mut atom.named) {
            let Some(index) = columns.iter().position(|column| column.text == name.text) else {
                return Err(unknown_column(atom, &name, columns, required).into());
            };
            if placed[index].replace(argument).is_some() {
                return Err(given_twice(atom, &name, index < in_order).into());
            }
        }

        if required != Required::None
            && let Some(index) = placed.iter().position(Option::is_none)
        {
            return Err(missing_column(atom, &columns[index]).into());
        }
        let wildcard = TermKind::Anonymous.argument(atom.name.span);
        atom.arguments = placed.into_iter().map(|it| it.unwrap_or(wildcard.clone())).collect();
        Ok(())
    }
}

fn undeclared(atom: &Atom) -> Diagnostic {
    let name = &atom.name;
    let column = &atom.named[0].0;
    let message = format!("`{column}:` names a column, but `{name}` is no table or message");
    Diagnostic::at(codes::WRONG_COLUMNS, column.span, message, "not declared").help(format!(
        "write the columns in order, or declare them: `table {name}(…);` or `message {name}(…);`"
    ))
}

fn unknown_column(atom: &Atom, name: &Name, columns: &[Name], required: Required) -> Diagnostic {
    let place = if required == Required::Key { "the key of " } else { "" };
    let message = format!("{place}`{}` has no column `{name}`", atom.name);
    let help = match nearest(&name.text, columns.iter().map(|column| column.text.as_str())) {
        Some(near) => format!("did you mean `{near}`?"),
        None if columns.is_empty() => "remove it, because there are no columns".to_string(),
        None => format!("the columns are {}", columns.iter().join(", ")),
    };
    Diagnostic::at(codes::WRONG_COLUMNS, name.span, message, "unknown").help(help)
}

fn given_twice(atom: &Atom, name: &Name, is_in_order: bool) -> Diagnostic {
    let message = format!("this atom gives the column `{name}` of `{}` twice", atom.name);
    let help = if is_in_order {
        "the arguments without names fill the first columns, so name them too"
    } else {
        "remove one of the values"
    };
    Diagnostic::at(codes::WRONG_COLUMNS, name.span, message, "the second value").help(help)
}

fn missing_column(atom: &Atom, column: &Name) -> Diagnostic {
    let message = format!("the column `{column}` of `{}` has no value", atom.name);
    Diagnostic::at(codes::WRONG_COLUMNS, atom.span, message, "incomplete")
        .help(format!("add `{column}: …`; only a body can leave out columns"))
}
