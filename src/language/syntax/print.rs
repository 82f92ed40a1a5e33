//! Prints syntax trees in the canonical layout (`watershed fmt`).
//!
//! Each item has its own line and ends with `;`. The printer writes `:-`, `notin` and `==`. A rule
//! that is wider than [`WIDTH`] columns, or has comments in its body, has one literal per line.
//! Comments keep their order and position. Several empty lines become one.
//!
//! Parsing the printed text gives the same tree, except for spans. Printing that tree gives the
//! same text.

use super::aspect::Aspect;
use super::ast::{
    Aggregate, Argument, Assumption, Ast, Atom, BinaryOperator, Clause, Comment, Comparator,
    Connection, Declaration, ExpectedFacts, Expr, ExprKind, Function, HintLiteral, Item, ItemKind,
    Lattice, Literal, LiteralKind, MergeType, Name, NetworkMember, Premise, Rule, Shorthand,
    Spacing, Table, Term, TermKind, Time,
};
use crate::constant::{Constant, OWN_NODE, in_quotes};
use itertools::Itertools;
use std::fmt::{self, Display, Formatter, Write as _};

/// Maximum width of a rule on one line, in columns. A wider rule has one literal per line.
pub const WIDTH: usize = 100;

const INDENT: &str = "    ";

/// Prints a tree. The text is empty or ends with a line break.
pub fn print(ast: &Ast) -> String {
    let mut printer = Printer { text: String::new() };
    for item in &ast.items {
        printer.write_item(item);
    }
    printer.write_comments(&ast.closing_comments, "", Spacing::NewLine);
    if !printer.text.is_empty() {
        printer.text.push('\n');
    }
    printer.text
}

/// The text so far. The line break after a line is written only when more text follows.
struct Printer {
    text: String,
}

impl Printer {
    fn start_line(&mut self, spacing: Spacing, indent: &str) {
        if !self.text.is_empty() {
            self.text.push_str(if spacing == Spacing::AfterEmptyLine { "\n\n" } else { "\n" });
        }
        self.text.push_str(indent);
    }

    /// Writes consecutive comments. `min_spacing` says whether the first may stay on the current
    /// line.
    fn write_comments(&mut self, comments: &[Comment], indent: &str, mut min_spacing: Spacing) {
        for comment in comments {
            let spacing =
                if comment.spacing == Spacing::SameLine { min_spacing } else { comment.spacing };
            if spacing == Spacing::SameLine {
                self.text.push(' ');
            } else {
                self.start_line(spacing, indent);
            }
            self.text.push_str(&comment.text);
            min_spacing = if comment.ends_line() { Spacing::NewLine } else { Spacing::SameLine };
        }
    }

    fn write_item(&mut self, item: &Item) {
        self.write_comments(&item.leading, "", Spacing::NewLine);
        self.start_line(
            if item.follows_empty_line { Spacing::AfterEmptyLine } else { Spacing::NewLine },
            "",
        );
        match &item.kind {
            ItemKind::Include(file) => {
                let _ = write!(self.text, "include {};", in_quotes(&file.value));
            }
            ItemKind::Declaration(declaration) => self.write_declaration(declaration),
            ItemKind::Fact(fact) => {
                let prefix = if fact.maybe { "maybe " } else { "" };
                let _ = write!(self.text, "{prefix}{};", fact.atom);
            }
            ItemKind::Rule(rule) => self.write_rule(rule),
        }
        self.write_comments(&item.trailing, "", Spacing::SameLine);
    }

    /// Writes a declaration. A wide lemma gets one literal per line, like a rule.
    fn write_declaration(&mut self, declaration: &Declaration) {
        let line = format!("{declaration};");
        let is_wide = line.chars().count() > WIDTH;
        match declaration {
            Declaration::Lemma(body) if is_wide => self.write_wide_lemma("never", body),
            Declaration::Hint(body) if is_wide => self.write_wide_lemma("never", body),
            Declaration::FinalHint(body) if is_wide => self.write_wide_lemma("finally never", body),
            _ => self.text.push_str(&line),
        }
    }

    fn write_wide_lemma(&mut self, keywords: &str, body: &[impl Display]) {
        let lines = body.iter().map(|literal| format!("\n{INDENT}{literal}"));
        let _ = write!(self.text, "lemma {keywords}{};", lines.format(","));
    }

    fn write_rule(&mut self, rule: &Rule) {
        let has_comments = !rule.closing_comments.is_empty()
            || rule.body.iter().any(|literal| !literal.leading.is_empty());
        if !has_comments {
            let line = format!("{rule};");
            if line.chars().count() <= WIDTH || rule.body.is_empty() {
                self.text.push_str(&line);
                return;
            }
        }

        // Give each literal its own line.
        let _ = write!(self.text, "{} :-", RuleHead(rule));
        for (i, literal) in rule.body.iter().enumerate() {
            if i > 0 {
                self.text.push(',');
            }
            self.write_comments(&literal.leading, INDENT, Spacing::SameLine);
            self.start_line(Spacing::NewLine, INDENT);
            let _ = write!(self.text, "{literal}");
        }
        self.write_comments(&rule.closing_comments, INDENT, Spacing::SameLine);
        if rule.closing_comments.last().is_some_and(Comment::ends_line) {
            self.start_line(Spacing::NewLine, INDENT);
        }
        self.text.push(';');
    }
}

/// Separates the elements by commas. The result can be formatted only once.
fn commas(elements: impl IntoIterator<Item: Display>) -> impl Display {
    elements.into_iter().format(", ")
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
            Declaration::Nodes(nodes) => write!(f, "nodes {}", commas(nodes)),
            Declaration::Roles(members) => write!(f, "nodes {}", commas(members)),
            Declaration::Output(names) => write!(f, "output {}", commas(names)),
            Declaration::Outcomes(outputs) => {
                let texts = outputs.iter().map(|(name, expected)| match expected {
                    ExpectedFacts::Unstated => name.to_string(),
                    ExpectedFacts::Empty => format!("{name} = {{}}"),
                    ExpectedFacts::Of(relation) => format!("{name} = {relation}"),
                });
                write!(f, "output {}", commas(texts))
            }
            Declaration::Event(names) => write!(f, "event {}", commas(names)),
            Declaration::Choice(names) => write!(f, "choice {}", commas(names)),
            Declaration::Durable(names) => write!(f, "durable {}", commas(names)),
            Declaration::Timer(chains) => {
                write!(f, "timer {}", commas(chains.iter().map(|chain| chain.iter().format(" < "))))
            }
            Declaration::Timely(_) => f.write_str("timely"),
            Declaration::History(names) => write!(f, "history {}", commas(names)),
            Declaration::Serial(nodes) if nodes.is_empty() => f.write_str("serial"),
            Declaration::Serial(nodes) => write!(f, "serial {}", commas(nodes)),
            Declaration::Fifo(names, _) if names.is_empty() => f.write_str("fifo"),
            Declaration::Fifo(names, None) => write!(f, "fifo {}", commas(names)),
            Declaration::Fifo(names, Some(column)) => {
                write!(f, "fifo {} by {column}", commas(names))
            }
            Declaration::Causal(names) if names.is_empty() => f.write_str("causal"),
            Declaration::Causal(names) => write!(f, "causal {}", commas(names)),
            Declaration::Connection(Connection { ends, is_exclusive }) => {
                let keyword = if *is_exclusive { "exclusive connection" } else { "connection" };
                write!(f, "{keyword} {}", commas(ends))
            }
            Declaration::AwaitingTimer(awaiting) => {
                write!(f, "timer {} awaits {}", awaiting.timer, awaiting.request)?;
                awaiting.condition.iter().try_for_each(|atom| write!(f, " while {atom}"))
            }
            Declaration::Drift(steps) => write!(f, "drift {steps}"),
            Declaration::Property(kind, names) => write!(f, "{} {}", kind.name(), commas(names)),
            Declaration::Converge(names, None) => write!(f, "converge {}", commas(names)),
            Declaration::Converge(names, Some(role)) => {
                write!(f, "converge {} among {role}", commas(names))
            }
            Declaration::Assume(assumptions) => write!(f, "assume {}", commas(assumptions)),
            Declaration::Input(relations) => {
                let signatures = relations.iter().map(|(name, columns)| signature(name, columns));
                write!(f, "input {}", commas(signatures))
            }
            Declaration::Premise(Premise::Never(body)) => {
                write!(f, "assume never {}", commas(body))
            }
            Declaration::Premise(Premise::Shared(names)) => {
                write!(f, "assume shared {}", commas(names))
            }
            Declaration::Premise(Premise::Fixed(names)) => {
                write!(f, "assume fixed {}", commas(names))
            }
            Declaration::Premise(Premise::Once(names)) => {
                write!(f, "assume once {}", commas(names))
            }
            Declaration::Premise(Premise::Ring(name)) => write!(f, "assume ring {name}"),
            Declaration::Premise(Premise::Nodes(nodes)) => {
                write!(f, "assume nodes {}", commas(nodes))
            }
            Declaration::Lemma(body) => write!(f, "lemma never {}", commas(body)),
            Declaration::Hint(body) => write!(f, "lemma never {}", commas(body)),
            Declaration::FinalHint(body) => write!(f, "lemma finally never {}", commas(body)),
            Declaration::Rank(name, columns, body) => {
                write!(f, "rank {name}({}) :- {}", commas(columns), commas(body))
            }
            Declaration::Key(atoms) => write!(f, "key {}", commas(atoms)),
            Declaration::Seal(left, right) => write!(f, "seal {left} :- {right}"),
            Declaration::Const(list) => {
                let bindings = list.iter().map(|(name, value)| format!("{name} = {value}"));
                write!(f, "const {}", commas(bindings))
            }
            Declaration::Keep(names) => write!(f, "keep {}", commas(names)),
            Declaration::Message(name, columns) => {
                write!(f, "message {}", signature(name, columns))
            }
            Declaration::Table(table) => table.fmt(f),
            Declaration::Order(name, chains) => {
                let chains = chains.iter().map(|chain| chain.iter().join(" < "));
                write!(f, "lattice {name} = {}", commas(chains))
            }
            Declaration::Record(name, fields) => {
                let fields = fields.iter().map(|(field, merge)| with_type(field, merge));
                write!(f, "lattice {name} = ({})", commas(fields))
            }
            Declaration::Clause(clause) => clause.fmt(f),
            Declaration::Lattice(Lattice { name, keys, column, merge }) => {
                write!(f, "lattice {name}(")?;
                for key in keys {
                    write!(f, "{key}, ")?;
                }
                write!(f, "{column}: {merge})")
            }
        }
    }
}

impl Display for HintLiteral {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            HintLiteral::Simple(aspect, literal, stamp) => {
                f.write_str(&with_aspect(*aspect, literal, stamp))
            }
            HintLiteral::Not(body) => write!(f, "notin ({})", commas(body)),
            HintLiteral::Forall(left, right) => {
                write!(f, "forall ({} => {})", commas(left), commas(right))
            }
        }
    }
}

fn with_aspect(
    aspect: Aspect,
    literal: &Literal,
    [sender, send_time]: &[Option<Term>; 2],
) -> String {
    let mut text = match &literal.kind {
        LiteralKind::Negative(atom) => format!("notin {}{atom}", aspect.prefix()),
        _ => format!("{}{literal}", aspect.prefix()),
    };
    if let Some(sender) = sender {
        text.push_str(&format!(" from {sender}"));
    }
    if let Some(send_time) = send_time {
        text.push_str(&format!(" at {send_time}"));
    }
    text
}

/// Formats a relation with the names of its columns.
fn signature(relation: &Name, columns: &[Name]) -> String {
    format!("{relation}({})", commas(columns))
}

impl Display for NetworkMember {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            NetworkMember::Node(node) => node.fmt(f),
            NetworkMember::Role(name, size) => write!(f, "{name}[{size}]"),
        }
    }
}

impl Display for Table {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "table {}({}", self.name, commas(&self.keys))?;
        if !self.columns.is_empty() {
            let space = if self.keys.is_empty() { "" } else { " " };
            write!(f, "{space}-> {}", commas(&self.columns))?;
        }
        f.write_str(")")
    }
}

/// Returns a parameter or a field with its type.
fn with_type(parameter: &impl Display, merge: &Option<MergeType>) -> String {
    match merge {
        Some(merge) => format!("{parameter}: {merge}"),
        None => parameter.to_string(),
    }
}

/// Prints the clause without its end mark.
impl Display for Clause {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let parameters = std::iter::zip(&self.parameters, &self.types)
            .map(|(parameter, merge)| with_type(parameter, merge));
        write!(f, "{} {}({})", self.kind.name(), self.name, commas(parameters))?;
        if let Some(result) = &self.result {
            write!(f, ": {result}")?;
        }
        write!(f, " = {}", self.value[0])?;
        if !self.conditions.is_empty() {
            write!(f, " :- {}", commas(&self.conditions))?;
        }
        Ok(())
    }
}

impl Display for MergeType {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.name.fmt(f)?;
        if !self.arguments.is_empty() {
            write!(f, "<{}>", commas(&self.arguments))?;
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
        write!(f, "{}", RuleHead(self))?;
        if !self.body.is_empty() {
            write!(f, " :- {}", commas(&self.body))?;
        }
        Ok(())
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
            Some(Shorthand::Property(kind)) => write!(f, "{} {head}", kind.name()),
        }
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
            LiteralKind::Member(pattern, collection) => write!(f, "{pattern} in {collection}"),
            LiteralKind::NonMember(element, set) => write!(f, "notin {element} in {set}"),
            LiteralKind::Forall(left, right) => {
                write!(f, "forall ({} => {})", commas(left), commas(right))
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
        if self.exact {
            f.write_str("exact ")?;
        }
        let location = self.location.iter().map(|location| format!("#{location}"));
        let positional = self.arguments.iter().map(Argument::to_string);
        let named = self.named.iter().map(|(column, argument)| format!("{column}: {argument}"));
        write!(f, "{}({})", self.name, commas(location.chain(positional).chain(named)))?;
        match &self.time {
            Some((time, _)) => time.fmt(f),
            None => Ok(()),
        }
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
        match &self.variables[..] {
            [variable] => write!(f, "{}<{variable}", self.function.name())?,
            fields => write!(f, "{}<({})", self.function.name(), commas(fields))?,
        }
        if !self.keys.is_empty() {
            write!(f, "; {}", commas(&self.keys))?;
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
            TermKind::OwnNode => f.write_str(OWN_NODE),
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

/// How tightly an expression binds, from the loosest to the tightest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Precedence {
    Join,
    Intersection,
    Range,
    Sum,
    Product,
    Negation,
    Primary,
}

fn precedence(expr: &Expr) -> Precedence {
    match &expr.kind {
        ExprKind::Apply(Function::Join, _) => Precedence::Join,
        ExprKind::Apply(Function::Intersection, _) => Precedence::Intersection,
        ExprKind::Apply(Function::Range, _) => Precedence::Range,
        ExprKind::Apply(Function::Difference, _) => Precedence::Sum,
        ExprKind::Binary(BinaryOperator::Add | BinaryOperator::Subtract, ..) => Precedence::Sum,
        ExprKind::Binary(..) => Precedence::Product,
        ExprKind::Negate(_) => Precedence::Negation,
        ExprKind::Term(_) | ExprKind::Apply(..) | ExprKind::Comprehension(_) => Precedence::Primary,
    }
}

/// Prints the expression with the parentheses that are needed.
impl Display for Expr {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.kind {
            ExprKind::Term(term) => term.fmt(f),
            ExprKind::Negate(operand) => {
                // A minus sign directly before digits would be read as part of the number.
                if precedence(operand) < Precedence::Negation || is_unsigned_number(operand) {
                    write!(f, "-({operand})")
                } else {
                    write!(f, "-{operand}")
                }
            }
            ExprKind::Binary(operator, left, right) => {
                write_infix(f, left, operator, right, precedence(self))
            }
            ExprKind::Apply(function, operands) => match function {
                Function::Join => write_infix(f, &operands[0], "|", &operands[1], Precedence::Join),
                Function::Intersection => {
                    write_infix(f, &operands[0], "&", &operands[1], Precedence::Intersection)
                }
                Function::Difference if operands.iter().any(Expr::is_set_term) => {
                    write_infix(f, &operands[0], "-", &operands[1], Precedence::Sum)
                }
                // Desugaring has replaced the set term by a variable.
                Function::Difference => write!(f, "difference({})", commas(operands)),
                Function::Range => {
                    let ends = operands.iter().map(|end| {
                        let needs_parentheses = precedence(end) <= Precedence::Range;
                        if needs_parentheses { format!("({end})") } else { end.to_string() }
                    });
                    write!(f, "{}", ends.format(".."))
                }
                Function::Named(name) => write!(f, "{name}({})", commas(operands)),
                Function::Tuple => write!(f, "({})", commas(operands)),
                Function::Set => write!(f, "{{{}}}", commas(operands)),
                Function::Map => {
                    let entries =
                        operands.iter().tuples().map(|(key, value)| format!("{key}: {value}"));
                    write!(f, "{{{}}}", commas(entries))
                }
            },
            ExprKind::Comprehension(comprehension) => {
                let element = comprehension.exprs().format(": ");
                write!(f, "{{{element} for {}}}", commas(&comprehension.body))
            }
        }
    }
}

/// Writes a binary operation whose operator has the precedence `level`.
fn write_infix(
    f: &mut Formatter<'_>,
    left: &Expr,
    operator: impl Display,
    right: &Expr,
    level: Precedence,
) -> fmt::Result {
    if precedence(left) < level {
        write!(f, "({left})")?;
    } else {
        write!(f, "{left}")?;
    }
    write!(f, " {operator} ")?;
    // Operators associate to the left, so `A - (B - C)` needs its parentheses.
    if precedence(right) <= level { write!(f, "({right})") } else { write!(f, "{right}") }
}

fn is_unsigned_number(expr: &Expr) -> bool {
    let ExprKind::Term(term) = &expr.kind else { return false };
    term.constant().and_then(Constant::integer).is_some_and(|number| number >= 0)
}
