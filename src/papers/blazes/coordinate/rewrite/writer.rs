//! Writes generated rules in the spelling of the program to which they are added.

use dedalus::program::{Program, Spelling};
use dedalus::source::{FileId, Span};
use dedalus::syntax::ast::{Ast, Declaration, Item, ItemKind};
use dedalus::syntax::print::print;
use dedalus::syntax::visit::read::{Part, parts};
use std::cell::Cell;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use watershed::rewrite::comments;
use watershed::rewrite::names::Names;

/// An atom or a comparison of a generated rule. An atom always has a location here. The text omits
/// the location if it is not needed.
#[derive(Debug, Clone)]
pub struct GeneratedLiteral {
    relation: String,
    location: String,
    columns: Vec<String>,
    negated: bool,
    /// Whether the atom reads the final value of a column that merges.
    exact: bool,
    /// Whether this is a comparison. Then `relation` has its text.
    comparison: bool,
}

/// Creates a positive atom at a location.
pub fn at(location: &str, relation: &str, columns: &[&str]) -> GeneratedLiteral {
    GeneratedLiteral {
        relation: relation.to_string(),
        location: location.to_string(),
        columns: columns.iter().map(|column| column.to_string()).collect(),
        negated: false,
        exact: false,
        comparison: false,
    }
}

/// Creates a negated atom at a location.
pub fn no(location: &str, relation: &str, columns: &[&str]) -> GeneratedLiteral {
    GeneratedLiteral { negated: true, ..at(location, relation, columns) }
}

/// Creates an atom that reads the final value of a column that merges.
pub fn exactly(location: &str, relation: &str, columns: &[&str]) -> GeneratedLiteral {
    GeneratedLiteral { exact: true, ..at(location, relation, columns) }
}

/// Creates a comparison from its text.
pub fn holds(comparison: String) -> GeneratedLiteral {
    GeneratedLiteral { comparison: true, ..at("", &comparison, &[]) }
}

/// When the head of a generated rule holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Suffix {
    /// In the same step.
    Now,
    /// In the next step.
    Next,
    /// When the message arrives.
    Async,
}

/// Collects the text of generated rules.
#[derive(Debug)]
pub struct Writer<'p> {
    program: &'p Program,
    names: &'p Names,
    text: String,
    rules: usize,
    /// The generated relations that are carried to the next step.
    stored: BTreeSet<String>,
    reads_order_of_nodes: bool,
    reads_network: Cell<bool>,
}

impl<'p> Writer<'p> {
    /// Creates an empty text for a program. `names` are the names that the program uses.
    pub fn new(program: &'p Program, names: &'p Names) -> Self {
        Writer {
            program,
            names,
            text: String::new(),
            rules: 0,
            stored: BTreeSet::new(),
            reads_order_of_nodes: false,
            reads_network: Cell::new(false),
        }
    }

    /// Returns `wish`, followed by underscores if the program uses this name.
    pub fn name(&self, wish: &str) -> String {
        self.names.fresh(wish)
    }

    /// Writes an empty line and a comment, and wraps the comment.
    pub fn comment(&mut self, text: &str) {
        self.text.push('\n');
        for line in comments(text) {
            let _ = writeln!(self.text, "{}", line.text);
        }
    }

    /// Writes a rule.
    pub fn rule(&mut self, head: GeneratedLiteral, suffix: Suffix, body: &[GeneratedLiteral]) {
        self.rules += 1;
        if suffix == Suffix::Next && self.program.relation_named(&head.relation).is_none() {
            self.stored.insert(head.relation.clone());
        }
        let suffix_text = match suffix {
            Suffix::Now => "",
            Suffix::Next => "@next",
            Suffix::Async => "@async",
        };
        let silent = self.may_leave_out(&head, suffix, body);
        let body: Vec<String> = body.iter().map(|said| self.said(said, silent)).collect();
        let head = self.said(&head, silent);
        let _ = writeln!(self.text, "{head}{suffix_text} :- {};", body.join(", "));
    }

    /// Writes a declaration.
    pub fn declare(&mut self, declaration: Declaration) {
        let span = Span::new(FileId(0), 0, 0);
        let kind = ItemKind::Declaration(declaration);
        let item = Item { kind, span, leading: Vec::new(), trailing: Vec::new(), spaced: false };
        self.text.push_str(&print(&Ast { items: vec![item], ..Ast::default() }));
    }

    /// Writes the exact persistence rule of a relation.
    pub fn keep(&mut self, relation: &str, columns: &[&str]) {
        self.rule(at("L_", relation, columns), Suffix::Next, &[at("L_", relation, columns)]);
    }

    /// Writes a fact that every node has. `suffix` is empty, or a step such as `@1`.
    pub fn fact_everywhere(&mut self, relation: &str, columns: &[&str], suffix: &str) {
        match self.program.spelling {
            Spelling::Hash => {
                let _ = writeln!(self.text, "{relation}({}){suffix};", columns.join(", "));
            }
            Spelling::FirstColumn => {
                for node in self.program.node_ids() {
                    self.fact(node, relation, columns, suffix);
                }
            }
        }
    }

    /// Writes a fact of one node. `suffix` is empty, or a step such as `@1`.
    pub fn fact(
        &mut self,
        node: dedalus::program::NodeId,
        relation: &str,
        columns: &[&str],
        suffix: &str,
    ) {
        let mark = self.mark();
        let columns: String = columns.iter().map(|column| format!(", {column}")).collect();
        let node = self.program.show_node(node);
        let _ = writeln!(self.text, "{relation}({mark}{node}{columns}){suffix};");
    }

    /// Returns whether a rule can omit its location. This requires that all atoms have the same
    /// location, and that no column uses it.
    fn may_leave_out(
        &self,
        head: &GeneratedLiteral,
        suffix: Suffix,
        body: &[GeneratedLiteral],
    ) -> bool {
        let is_variable = |name: &str| name.starts_with(|c: char| c.is_ascii_uppercase());
        let word = |text: &str| {
            text.split(|c: char| !(c.is_ascii_alphanumeric() || c == '_'))
                .any(|word| word == head.location)
        };
        let mentions = |said: &GeneratedLiteral| {
            said.columns.iter().any(|column| word(column))
                || (said.comparison && word(&said.relation))
        };
        self.program.spelling == Spelling::Hash
            && suffix != Suffix::Async
            && is_variable(&head.location)
            && body.iter().all(|said| said.comparison || said.location == head.location)
            && !mentions(head)
            && !body.iter().any(mentions)
    }

    fn mark(&self) -> &'static str {
        match self.program.spelling {
            Spelling::Hash => "#",
            Spelling::FirstColumn => "",
        }
    }

    fn said(&self, said: &GeneratedLiteral, silent: bool) -> String {
        if said.comparison {
            return said.relation.clone();
        }
        let location =
            if silent { Vec::new() } else { vec![format!("{}{}", self.mark(), said.location)] };
        let columns: Vec<String> =
            location.into_iter().chain(said.columns.iter().cloned()).collect();
        let not = match (said.negated, said.exact) {
            (true, _) => "notin ",
            (_, true) => "exact ",
            _ => "",
        };
        format!("{not}{}({})", said.relation, columns.join(", "))
    }

    /// Returns the name of the relation that contains all nodes, at every node.
    pub fn everyone(&self) -> String {
        self.reads_network.set(true);
        self.name("everyone")
    }

    /// Returns the names of the relations that walk through all nodes in the order `<`.
    pub fn walk(&mut self) -> Walk {
        self.reads_order_of_nodes = true;
        Walk {
            first: self.name("first_node"),
            following: self.name("following_node"),
            last: self.name("last_node"),
        }
    }

    /// Returns the text and the number of its rules. If they or the `changed` program use the
    /// network or the order of its nodes, the text starts with the rules that define them.
    pub fn finish(mut self, changed: &Ast) -> (String, usize) {
        let everyone = self.name("everyone");
        parts(&changed.items, |part| {
            if matches!(part, Part::Relation(name) if *name == everyone) {
                self.reads_network.set(true);
            }
        });

        if self.program.faults.restarts > 0 && !self.stored.is_empty() {
            self.comment("The coordination survives a restart.");
            let _ = writeln!(
                self.text,
                "durable {};",
                Vec::from_iter(self.stored.iter().map(String::as_str)).join(", ")
            );
        }
        let written = std::mem::take(&mut self.text);
        if !self.reads_network.get() && !self.reads_order_of_nodes {
            return (written, self.rules);
        }
        let has_builtin = self
            .program
            .relations
            .iter()
            .all(|relation| relation.builtin || relation.name != "node");
        self.comment("The network, as every node knows it.");
        match self.program.spelling {
            Spelling::Hash if has_builtin => {
                self.rules += 1;
                let _ = writeln!(self.text, "{everyone}(X) :- node(X);");
            }
            _ => {
                for node in self.program.node_ids() {
                    let name = self.program.show_node(node);
                    self.fact_everywhere(&everyone, &[&name], "");
                }
            }
        }
        if self.reads_order_of_nodes {
            let Walk { first, following, last } = self.walk();
            let [lesser, greater, between] =
                ["lesser_node", "greater_node", "between_nodes"].map(|wish| self.name(wish));
            self.comment("The order of the nodes. A check \"for all nodes\" walks from the first to the last.");
            let (x, y) = (at("L", &everyone, &["X"]), at("L", &everyone, &["Y"]));
            let less = holds("X < Y".to_string());
            self.rule(
                at("L", &greater, &["X"]),
                Suffix::Now,
                &[x.clone(), y.clone(), less.clone()],
            );
            self.rule(at("L", &lesser, &["Y"]), Suffix::Now, &[x.clone(), y.clone(), less.clone()]);
            let z = at("L", &everyone, &["Z"]);
            let more = holds("Y < Z".to_string());
            let three = [x.clone(), y.clone(), z, less.clone(), more];
            self.rule(at("L", &between, &["X", "Z"]), Suffix::Now, &three);
            self.rule(at("L", &first, &["X"]), Suffix::Now, &[x.clone(), no("L", &lesser, &["X"])]);
            self.rule(at("L", &last, &["X"]), Suffix::Now, &[x.clone(), no("L", &greater, &["X"])]);
            let adjacent = [x, y, less, no("L", &between, &["X", "Y"])];
            self.rule(at("L", &following, &["X", "Y"]), Suffix::Now, &adjacent);
        }
        let text = format!("{}{written}", self.text);
        (text, self.rules)
    }
}

/// The names of the relations that walk through all nodes.
#[derive(Debug)]
pub struct Walk {
    /// The relation that contains the smallest node.
    pub first: String,
    /// The relation that contains each node with the next one.
    pub following: String,
    /// The relation that contains the greatest node.
    pub last: String,
}
