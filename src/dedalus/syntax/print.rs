//! Prints syntax trees in the canonical layout (`watershed fmt`).
//!
//! Each item has its own line and ends with `;`. The printer writes `:-`, `notin` and `==`. A rule
//! that is wider than [`WIDTH`] columns, or has comments in its body, has one literal per line.
//! Comments keep their order and position. Several empty lines become one.
//!
//! Parsing the printed text gives the same tree, except for spans. Printing that tree gives the
//! same text.

use super::ast::{
    Aggregate, Argument, Assumption, Ast, Atom, BinaryOperator, Clause, Comment, Comparator,
    Declaration, Expr, ExprKind, Function, Item, ItemKind, Lattice, Literal, LiteralKind, Member,
    MergeType, Name, Premise, Rule, Shorthand, Spacing, Table, Term, TermKind, Time,
};
use crate::value::{Constant, in_quotes};
use std::fmt::{self, Display, Formatter, Write as _};

/// Maximum width of a rule on one line, in columns. A wider rule has one literal per line.
pub const WIDTH: usize = 100;

const INDENT: &str = "    ";

/// Prints a tree. The text is empty or ends with a line break.
pub fn print(ast: &Ast) -> String {
    let mut page = Page { text: String::new() };
    for item in &ast.items {
        page.item(item);
    }
    page.comments(&ast.closing_comments, "", Spacing::NewLine);
    if !page.text.is_empty() {
        page.text.push('\n');
    }
    page.text
}

/// The text so far. The line break after a line is written only when more text follows.
struct Page {
    text: String,
}

fn hinted(
    (aspect, literal, stamp): &(super::aspect::Aspect, Literal, [Option<Term>; 2]),
) -> String {
    let text = match &literal.kind {
        LiteralKind::Negative(atom) => format!("notin {}{atom}", aspect.prefix()),
        other => format!("{}{other}", aspect.prefix()),
    };
    let written = ["from", "at"]
        .into_iter()
        .zip(stamp)
        .filter_map(|(word, term)| Some((word, term.as_ref()?)));
    written.fold(text, |text, (word, term)| format!("{text} {word} {term}"))
}

impl Page {
    fn line(&mut self, spacing: Spacing, indent: &str) {
        if !self.text.is_empty() {
            self.text.push_str(if spacing == Spacing::AfterEmptyLine { "\n\n" } else { "\n" });
        }
        self.text.push_str(indent);
    }

    /// Writes consecutive comments. `closest` is the smallest allowed distance between the first
    /// comment and the text before it.
    fn comments(&mut self, comments: &[Comment], indent: &str, closest: Spacing) {
        let mut closest = closest;
        for comment in comments {
            match (comment.spacing, closest) {
                (Spacing::SameLine, Spacing::SameLine) => self.text.push(' '),
                (Spacing::SameLine, spacing) | (spacing, _) => self.line(spacing, indent),
            }
            self.text.push_str(&comment.text);
            closest = if comment.ends_line() { Spacing::NewLine } else { Spacing::SameLine };
        }
    }

    fn item(&mut self, item: &Item) {
        self.comments(&item.leading, "", Spacing::NewLine);
        self.line(if item.spaced { Spacing::AfterEmptyLine } else { Spacing::NewLine }, "");
        match &item.kind {
            ItemKind::Include(file) => {
                let _ = write!(self.text, "include {};", in_quotes(&file.value));
            }
            ItemKind::Declaration(declaration) => {
                let _ = write!(self.text, "{declaration};");
            }
            ItemKind::Fact(fact) => {
                let _ =
                    write!(self.text, "{}{};", if fact.maybe { "maybe " } else { "" }, fact.atom);
            }
            ItemKind::Rule(rule) => self.rule(rule),
        }
        self.comments(&item.trailing, "", Spacing::SameLine);
    }

    fn rule(&mut self, rule: &Rule) {
        let commented =
            !rule.closing_comments.is_empty() || rule.body.iter().any(|l| !l.leading.is_empty());
        let line = if commented { String::new() } else { format!("{rule};") };
        if !commented && (line.chars().count() <= WIDTH || rule.body.is_empty()) {
            self.text.push_str(&line);
            return;
        }
        let _ = write!(self.text, "{} :-", RuleHead(rule));
        for (i, literal) in rule.body.iter().enumerate() {
            if i > 0 {
                self.text.push(',');
            }
            self.comments(&literal.leading, INDENT, Spacing::SameLine);
            self.line(Spacing::NewLine, INDENT);
            let _ = write!(self.text, "{literal}");
        }
        self.comments(&rule.closing_comments, INDENT, Spacing::SameLine);
        if rule.closing_comments.last().is_some_and(Comment::ends_line) {
            self.line(Spacing::NewLine, INDENT);
        }
        self.text.push(';');
    }
}

fn separated<T: Display>(
    f: &mut Formatter<'_>,
    elements: impl IntoIterator<Item = T>,
) -> fmt::Result {
    for (i, element) in elements.into_iter().enumerate() {
        write!(f, "{}{element}", if i > 0 { ", " } else { "" })?;
    }
    Ok(())
}

/// Writes the word of a declaration, and its list.
fn declared<T: Display>(f: &mut Formatter<'_>, word: &str, elements: &[T]) -> fmt::Result {
    write!(f, "{word} ")?;
    separated(f, elements)
}

impl Display for Name {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Prints the declaration without its end mark.
impl Display for Declaration {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Declaration::Nodes(nodes) => declared(f, "nodes", nodes),
            Declaration::Roles(members) => declared(f, "nodes", members),
            Declaration::Output(names) => declared(f, "output", names),
            Declaration::Event(names) => declared(f, "event", names),
            Declaration::Choice(names) => declared(f, "choice", names),
            Declaration::Durable(names) => declared(f, "durable", names),
            Declaration::Timer(names) => declared(f, "timer", names),
            Declaration::Timely(_) => f.write_str("timely"),
            Declaration::History(names) => declared(f, "history", names),
            Declaration::Serial(nodes) => {
                f.write_str(if nodes.is_empty() { "serial" } else { "serial " })?;
                separated(f, nodes)
            }
            Declaration::Fifo(names) => {
                f.write_str(if names.is_empty() { "fifo" } else { "fifo " })?;
                separated(f, names)
            }
            Declaration::Drift(steps) => write!(f, "drift {steps}"),
            Declaration::Property(kind, names) => declared(f, kind.name(), names),
            Declaration::Converge(names, role) => {
                declared(f, "converge", names)?;
                role.as_ref().map_or(Ok(()), |role| write!(f, " among {role}"))
            }
            Declaration::Assume(assumptions) => declared(f, "assume", assumptions),
            Declaration::Input(relations) => {
                f.write_str("input ")?;
                for (i, (relation, columns)) in relations.iter().enumerate() {
                    write!(f, "{}{relation}(", if i > 0 { ", " } else { "" })?;
                    separated(f, columns)?;
                    f.write_str(")")?;
                }
                Ok(())
            }
            Declaration::Premise(Premise::Never(body)) => declared(f, "assume never", &kinds(body)),
            Declaration::Premise(Premise::Shared(names)) => declared(f, "assume shared", names),
            Declaration::Premise(Premise::Once(names)) => declared(f, "assume once", names),
            Declaration::Premise(Premise::Ring(name)) => write!(f, "assume ring {name}"),
            Declaration::Premise(Premise::Nodes(nodes)) => declared(f, "assume nodes", nodes),
            Declaration::Lemma(body) => declared(f, "lemma never", &kinds(body)),
            Declaration::Hint(body) => {
                declared(f, "lemma never", &Vec::from_iter(body.iter().map(hinted)))
            }
            Declaration::Key(atoms) => declared(f, "key", atoms),
            Declaration::Seal(left, right) => write!(f, "seal {left} :- {right}"),
            Declaration::Const(list) => {
                f.write_str("const ")?;
                separated(f, list.iter().map(|(name, value)| format!("{name} = {value}")))
            }
            Declaration::Keep(names) => declared(f, "keep", names),
            Declaration::Message(name, columns) => {
                write!(f, "message {name}(")?;
                separated(f, columns)?;
                f.write_str(")")
            }
            Declaration::Table(table) => table.fmt(f),
            Declaration::Order(name, chains) => {
                let chain = |chain: &Vec<Term>| {
                    chain.iter().map(Term::to_string).collect::<Vec<_>>().join(" < ")
                };
                write!(f, "lattice {name} = ")?;
                separated(f, chains.iter().map(chain))
            }
            Declaration::Record(name, fields) => {
                write!(f, "lattice {name} = (")?;
                separated(f, fields.iter().map(|(field, merge)| typed(field, merge)))?;
                f.write_str(")")
            }
            Declaration::Clause(clause) => clause.fmt(f),
            Declaration::Lattice(Lattice { name, keys, column, merge }) => {
                write!(f, "lattice {name}(")?;
                keys.iter().try_for_each(|key| write!(f, "{key}, "))?;
                write!(f, "{column}: {merge})")
            }
        }
    }
}

fn kinds(body: &[Literal]) -> Vec<&LiteralKind> {
    body.iter().map(|literal| &literal.kind).collect()
}

impl Display for Member {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Member::Node(node) => node.fmt(f),
            Member::Role(name, size) => write!(f, "{name}[{size}]"),
        }
    }
}

impl Display for Table {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "table {}(", self.name)?;
        separated(f, &self.keys)?;
        if !self.columns.is_empty() {
            f.write_str(" -> ")?;
            separated(f, &self.columns)?;
        }
        f.write_str(")")
    }
}

/// Returns a parameter or a field with its type.
fn typed(parameter: &impl Display, merge: &Option<MergeType>) -> String {
    merge.as_ref().map_or_else(|| parameter.to_string(), |merge| format!("{parameter}: {merge}"))
}

/// Prints the clause without its end mark.
impl Display for Clause {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}(", self.kind.name(), self.name)?;
        separated(
            f,
            self.parameters
                .iter()
                .zip(&self.types)
                .map(|(parameter, merge)| typed(parameter, merge)),
        )?;
        write!(f, "{} = {}", typed(&")", &self.result), self.value[0])?;
        if !self.conditions.is_empty() {
            f.write_str(" :- ")?;
            separated(f, &self.conditions)?;
        }
        Ok(())
    }
}

impl Display for MergeType {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.name.fmt(f)?;
        if !self.arguments.is_empty() {
            f.write_str("<")?;
            separated(f, &self.arguments)?;
            f.write_str(">")?;
        }
        Ok(())
    }
}

impl Display for Assumption {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.left, self.comparator, self.right)
    }
}

/// Prints the rule on one line, without comments and end mark.
impl Display for Rule {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", RuleHead(self), if self.body.is_empty() { "" } else { " :- " })?;
        separated(f, &self.body)
    }
}

/// Prints the head of a rule, with its shorthand.
struct RuleHead<'a>(&'a Rule);

impl Display for RuleHead<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let head = &self.0.head;
        match &self.0.shorthand {
            None => write!(f, "{head}"),
            Some(Shorthand::Maybe) => write!(f, "maybe {head}"),
            Some(Shorthand::Once) => write!(f, "once {head}"),
            Some(Shorthand::Delete) => write!(f, "delete {head}"),
            Some(Shorthand::Must) => write!(f, "must {head}"),
            Some(Shorthand::May(None)) => write!(f, "may {head}"),
            Some(Shorthand::May(Some(limit))) => write!(f, "may {limit} {head}"),
            Some(Shorthand::Change(changes)) => atom(f, head, changes),
        }
    }
}

fn atom(f: &mut Formatter<'_>, atom: &Atom, changes: &[(Name, Argument)]) -> fmt::Result {
    write!(f, "{}{}(", if atom.exact { "exact " } else { "" }, atom.name)?;
    let location = atom.location.iter().map(|location| format!("#{location}"));
    let arguments = atom.arguments.iter().map(Argument::to_string);
    let changes = changes.iter().map(|(column, argument)| format!("{column}: {argument}"));
    separated(f, location.chain(arguments).chain(changes))?;
    f.write_str(")")?;
    match &atom.time {
        Some((time, _)) => time.fmt(f),
        None => Ok(()),
    }
}

/// Prints the literal without comments.
impl Display for Literal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.kind.fmt(f)
    }
}

impl Display for LiteralKind {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            LiteralKind::Positive(atom) => atom.fmt(f),
            LiteralKind::Negative(atom) => write!(f, "notin {atom}"),
            LiteralKind::Comparison(left, comparator, right) => {
                write!(f, "{left} {comparator} {right}")
            }
            LiteralKind::Member(pattern, all) => write!(f, "{pattern} in {all}"),
            LiteralKind::Forall(left, right) => {
                f.write_str("forall (")?;
                separated(f, left)?;
                declared(f, " =>", right)?;
                f.write_str(")")
            }
        }
    }
}

impl Display for Comparator {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Comparator::Eq => "==",
            Comparator::Ne => "!=",
            Comparator::Lt => "<",
            Comparator::Le => "<=",
            Comparator::Gt => ">",
            Comparator::Ge => ">=",
        })
    }
}

impl Display for Atom {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        atom(f, self, &[])
    }
}

/// Prints the suffix with its `@`.
impl Display for Time {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Time::Next => f.write_str("@next"),
            Time::Async => f.write_str("@async"),
            Time::At(step) => write!(f, "@{step}"),
            Time::Named(name) | Time::Variable(name) => write!(f, "@{name}"),
        }
    }
}

impl Display for Argument {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Argument::Expr(expr) => expr.fmt(f),
            Argument::Aggregate(aggregate) => aggregate.fmt(f),
        }
    }
}

impl Display for Aggregate {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}<{}", self.function.name(), self.variable)?;
        if !self.keys.is_empty() {
            f.write_str("; ")?;
            separated(f, &self.keys)?;
        }
        f.write_str(">")
    }
}

impl Display for Term {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.kind.fmt(f)
    }
}

impl Display for TermKind {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            TermKind::Variable(name) => f.write_str(name),
            TermKind::Anonymous => f.write_str("_"),
            TermKind::Constant(constant) => constant.fmt(f),
            TermKind::Unknown(name) => write!(f, "?{name}"),
        }
    }
}

impl Display for BinaryOperator {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            BinaryOperator::Add => "+",
            BinaryOperator::Subtract => "-",
            BinaryOperator::Multiply => "*",
            BinaryOperator::Divide => "/",
            BinaryOperator::Remainder => "%",
        })
    }
}

/// How tightly an expression binds: 0 for joins, 1 for sums, 4 for terms.
fn tightness(kind: &ExprKind) -> u8 {
    match kind {
        ExprKind::Binary(BinaryOperator::Add | BinaryOperator::Subtract, ..) => 1,
        ExprKind::Binary(..) => 2,
        ExprKind::Negate(_) => 3,
        ExprKind::Apply(Function::Join, _) => 0,
        ExprKind::Term(_) | ExprKind::Apply(..) => 4,
    }
}

/// Prints the expression with the parentheses that are needed.
impl Display for Expr {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let operand = |f: &mut Formatter<'_>, expr: &Expr, bare: bool| {
            if bare { write!(f, "{expr}") } else { write!(f, "({expr})") }
        };
        match &self.kind {
            ExprKind::Term(term) => term.fmt(f),
            ExprKind::Negate(inner) => {
                // A minus sign directly before digits would be read as part of the number.
                let digits = matches!(&inner.kind, ExprKind::Term(term) if term.constant().and_then(Constant::integer) >= Some(0));
                f.write_str("-")?;
                operand(f, inner, tightness(&inner.kind) >= 3 && !digits)
            }
            ExprKind::Binary(operator, left, right) => {
                let own = tightness(&self.kind);
                operand(f, left, tightness(&left.kind) >= own)?;
                write!(f, " {operator} ")?;
                operand(f, right, tightness(&right.kind) > own)
            }
            ExprKind::Apply(Function::Join, parts) => {
                operand(f, &parts[0], true)?;
                f.write_str(" | ")?;
                operand(f, &parts[1], tightness(&parts[1].kind) > 0)
            }
            ExprKind::Apply(function, parts) => {
                let (open, close) = match function {
                    Function::Named(name) => (format!("{name}("), ")"),
                    Function::Tuple => ("(".to_string(), ")"),
                    Function::Set | Function::Map | Function::Join => ("{".to_string(), "}"),
                };
                f.write_str(&open)?;
                match function {
                    Function::Map => separated(
                        f,
                        parts.chunks(2).map(|entry| format!("{}: {}", entry[0], entry[1])),
                    )?,
                    _ => separated(f, parts)?,
                }
                f.write_str(close)
            }
        }
    }
}
