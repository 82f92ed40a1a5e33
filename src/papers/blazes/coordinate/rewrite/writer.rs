//! Writes generated rules in the spelling of the program to which they are added.
//!
//! Callers pass each rule as Dedalus text in which every atom has a location, such as
//! `sent(#L, N)@next :- to(#L, N)`. The writer turns this into `sent(N)@next :- to(N);`, or into
//! `sent(L, N)@next :- to(L, N);` if the program has its locations in the first column.
//!
//! A part of a rule that may be empty starts with its own comma. For example, `{xs}` in
//! `to(#L, N{xs})` stands for the columns of a message: `, X1, X2`, or nothing.
//!
//! `UsedNames::fresh` only avoids the names of the user's program, and reserves nothing. So every
//! call with the same argument names the same generated relation.

use super::seal::resends;
use dedalus::program::{NodeId, Program, Spelling};
use itertools::Itertools;
use questions::rewrite::names::UsedNames;
use questions::rewrite::wrap_as_comments;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use syntax::ast::{Declaration, Item};
use syntax::visit::read::{Part, parts};

/// Returns a variable for each column, such as `, X1, X2`.
pub(super) fn column_variables(arity: usize) -> String {
    (1..=arity).map(|column| format!(", X{column}")).collect()
}

/// The text that a rewrite appends to a program.
#[derive(Debug)]
pub(super) struct GeneratedText {
    /// Rules, facts, declarations and comments.
    pub text: String,
    /// The number of rules in the text.
    pub rule_count: usize,
}

/// Collects the text of generated rules.
#[derive(Debug)]
pub(super) struct CoordinationWriter<'p> {
    program: &'p Program,
    names: &'p UsedNames,
    text: String,
    rule_count: usize,
    /// The generated relations that are carried to the next step.
    stored: BTreeSet<String>,
    uses_first_node: bool,
    uses_everyone: bool,
}

impl<'p> CoordinationWriter<'p> {
    /// Creates an empty text for a program. `names` are the names that the program uses.
    pub(super) fn new(program: &'p Program, names: &'p UsedNames) -> Self {
        CoordinationWriter {
            program,
            names,
            text: String::new(),
            rule_count: 0,
            stored: BTreeSet::new(),
            uses_first_node: false,
            uses_everyone: false,
        }
    }

    /// Writes an empty line and a comment, and wraps the comment.
    pub(super) fn comment(&mut self, text: &str) {
        self.text.push('\n');
        for line in wrap_as_comments(text) {
            let _ = writeln!(self.text, "{}", line.text);
        }
    }

    /// Writes a rule, given without its semicolon. Every atom must start with a location variable,
    /// as in `p(#L, X)`, and only `forall` may have other parentheses.
    pub(super) fn rule(&mut self, rule: &str) {
        let (head_relation, _) = rule.split_once('(').expect("a generated rule has a head");
        if rule.contains(")@next") {
            self.record_stored(head_relation);
        }

        let spelled = match self.program.spelling {
            Spelling::Hash => omit_redundant_location(rule),
            Spelling::FirstColumn => rule.replace("(#", "("),
        };
        let _ = writeln!(self.text, "{spelled};");
        self.rule_count += 1;
    }

    /// Writes an async rule of a seal, which fires in every step if the seal [resends]. Otherwise
    /// the atom `sent` stops it, which holds in the step after `condition`.
    pub(super) fn send(&mut self, rule: &str, sent: &str, condition: &str) {
        if resends(self.program) {
            self.rule(rule);
        } else {
            self.rule(&format!("{rule}, notin {sent}"));
            self.rule(&format!("{sent}@next :- {condition}"));
        }
    }

    /// Persists the relation that stops a rule of [`Self::send`], if there is one.
    pub(super) fn persist_sent(&mut self, relation: &str, columns: &str) {
        if !resends(self.program) {
            self.persist(relation, columns);
        }
    }

    /// Says how often [`Self::send`] sends, for comments.
    pub(super) fn frequency(&self) -> &'static str {
        if resends(self.program) { "in every step" } else { "once" }
    }

    /// Writes a declaration.
    pub(super) fn declare(&mut self, declaration: &Declaration) {
        let _ = writeln!(self.text, "{declaration};");
    }

    /// Writes an assumption, such as `fixed start`, which the user's instance must satisfy. Without
    /// one, `prove` varies the facts that a rewrite adds, like those of any other input.
    pub(super) fn assume(&mut self, assumption: &str) {
        let _ = writeln!(self.text, "assume {assumption};");
    }

    /// Writes the exact persistence rule of a relation. `columns` is empty or starts with a comma.
    pub(super) fn persist(&mut self, relation: &str, columns: &str) {
        if self.program.spelling == Spelling::Hash {
            self.record_stored(relation);
            self.rule_count += 1;
            let _ = writeln!(self.text, "keep {relation};");
            return;
        }
        // The location variable is `L_`, because `columns` may contain `L`: with `, L, X1`, the
        // atom is `msg(#L_, L, X1)`.
        self.rule(&format!("{relation}(#L_{columns})@next :- {relation}(#L_{columns})"));
    }

    /// Records that a relation is carried to the next step, unless the user has written it.
    fn record_stored(&mut self, relation: &str) {
        if self.program.relation_named(relation).is_none_or(|id| self.program.is_helper(id)) {
            self.stored.insert(relation.to_string());
        }
    }

    /// Writes a fact that every node has. `suffix` is empty, or a step such as `@1`.
    pub(super) fn fact_everywhere(&mut self, relation: &str, columns: &[&str], suffix: &str) {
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
    pub(super) fn fact(&mut self, node: NodeId, relation: &str, columns: &[&str], suffix: &str) {
        let hash = self.location_prefix();
        let columns: String = columns.iter().map(|column| format!(", {column}")).collect();
        let node = self.program.show_node(node);
        let _ = writeln!(self.text, "{relation}({hash}{node}{columns}){suffix};");
    }

    /// Returns the name of the relation that contains all nodes, at every node. [`Self::finish`]
    /// then defines it.
    pub(super) fn everyone(&mut self) -> String {
        self.uses_everyone = true;
        self.names.fresh("everyone")
    }

    /// Returns the name of the relation that contains the smallest node. [`Self::finish`] then
    /// defines it.
    pub(super) fn first_node(&mut self) -> String {
        self.uses_first_node = true;
        self.names.fresh("first_node")
    }

    /// Returns the text. If it or the `changed` program uses `everyone` or `first_node`, the text
    /// starts with their definitions.
    pub(super) fn finish(mut self, changed: &[Item]) -> GeneratedText {
        // This is the same name that `Self::everyone` returns.
        let everyone = self.names.fresh("everyone");
        let mut needs_everyone = self.uses_everyone || self.uses_first_node;
        parts(changed, |part| {
            if matches!(part, Part::Relation(name) if *name == everyone) {
                needs_everyone = true;
            }
        });

        if self.program.faults.restarts > 0 && !self.stored.is_empty() {
            self.comment("The coordination survives a restart.");
            let _ = writeln!(self.text, "durable {};", self.stored.iter().join(", "));
        }

        // Put these definitions before the text that has been written so far.
        let coordination = std::mem::take(&mut self.text);
        if needs_everyone {
            self.define_everyone(&everyone);
        }
        if self.uses_first_node {
            self.define_first_node(&everyone);
        }
        self.text.push_str(&coordination);
        GeneratedText { text: self.text, rule_count: self.rule_count }
    }

    /// Returns whether the program can read the built-in relation `node`. If not, `everyone` has to
    /// be an input.
    pub(super) fn has_builtin_node(&self) -> bool {
        let relations = &self.program.relations;
        let shadows_builtin =
            relations.iter().any(|relation| !relation.builtin && relation.name == "node");
        self.program.spelling == Spelling::Hash && !shadows_builtin
    }

    fn define_everyone(&mut self, everyone: &str) {
        self.comment("The network, as every node knows it.");
        if self.has_builtin_node() {
            self.rule_count += 1;
            let _ = writeln!(self.text, "{everyone}(X) :- node(X);");
        } else {
            for node in self.program.node_ids() {
                let name = self.program.show_node(node);
                self.fact_everywhere(everyone, &[&name], "");
            }
            self.assume_complete(everyone);
        }
    }

    /// Rules out the instances in which a node would not wait for some sender. All nodes have the
    /// same list and are on it, unless it is empty, in which case no wait ever ends.
    fn assume_complete(&mut self, everyone: &str) {
        let hash = self.location_prefix();
        self.assume(&format!("shared {everyone}"));
        self.assume(&format!("never {everyone}({hash}N, _), notin {everyone}({hash}N, N)"));
    }

    fn location_prefix(&self) -> &'static str {
        match self.program.spelling {
            Spelling::Hash => "#",
            Spelling::FirstColumn => "",
        }
    }

    fn define_first_node(&mut self, everyone: &str) {
        let first = self.first_node();
        self.rule(&format!(
            "{first}(#L, X) :- {everyone}(#L, X), forall ({everyone}(#L, Y) => X <= Y)"
        ));
    }
}

/// Removes the location from a local rule, unless a column or a comparison uses its variable.
fn omit_redundant_location(rule: &str) -> String {
    if rule.contains(")@async") {
        return rule.to_string();
    }

    let (_, arguments) = rule.split_once("(#").expect("a generated head has a location");
    let (location, _) = arguments.split_once([',', ')']).expect("a generated head is closed");
    let shortened =
        rule.replace(&format!("(#{location}, "), "(").replace(&format!("(#{location})"), "()");

    if has_variable(&shortened, location) { rule.to_string() } else { shortened }
}

fn has_variable(rule: &str, variable: &str) -> bool {
    let is_punctuation = |c: char| !(c.is_ascii_alphanumeric() || c == '_');
    rule.split(' ').any(|word| {
        // In a word such as `P(count<X1;`, the relation may look like a variable.
        let without_relation = word.split_once('(').map_or(word, |(_, rest)| rest);
        without_relation.split(is_punctuation).any(|name| name == variable)
    })
}
