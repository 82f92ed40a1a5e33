//! Writes a program with a plan as a single text, in which the user's rules and comments stay as
//! they are.
//!
//! The plan was checked with the options of the command, so those that replace declarations become
//! part of the text. Only the faults, which no declaration can give, must be passed again.

use super::DeclarationPlan;
use dedalus::program::guarantee::connections;
use dedalus::program::{DeliveryOrder, Program};
use dedalus::source::{FileId, SourceMap};
use dedalus::value::Constant;
use itertools::Itertools;
use model::ResolveOptions;
use model::{ConstDefinitions, Model};
use questions::Settings;
use std::collections::BTreeSet;
use syntax::ast::{Declaration, Expr, ItemKind, Name, TermKind};
use syntax::load::load;
use syntax::{parser, ready_made};

/// Returns the text of the program that `settings` name, with the declarations of a plan.
///
/// # Panics
/// Panics if that text has other guarantees than were checked, which is an internal error.
pub(crate) fn with_plan(settings: &Settings, program: &Program, plan: &DeclarationPlan) -> String {
    let mut checked = program.clone();
    if !plan.declarations.is_empty() {
        checked.set_guarantees(&plan.selection);
    }

    // Unlike `--compare`, an `output` is a declared goal, which can be an error (E0310). The option
    // must then stay an option.
    let mut text = write(settings, program, plan);
    if !is_faithful(&text, &checked) {
        let mut as_declared = settings.clone();
        let outputs = as_declared.options.outputs.take().unwrap_or_default().join(",");
        text = write(&as_declared, program, plan);
        assert!(
            is_faithful(&text, &checked),
            "internal error: the plan was not written as checked"
        );
        text += &format!("\n// Check this program with `--compare {outputs}`.\n");
    }
    text
}

/// Returns whether a text has the guarantees and the observer relations of a program.
fn is_faithful(text: &str, program: &Program) -> bool {
    let observers = |program: &Program| {
        let heads = program.observers.iter().map(|rule| rule.head.relation);
        let written = heads.filter(|&id| !program.is_helper(id));
        BTreeSet::from_iter(written.map(|id| program.relation(id).name.clone()))
    };
    let mut settings = Settings::from_text(text);
    settings.options.faults.crashes = program.faults.crashes;
    settings.options.is_generated = true;
    let Ok(subject) = settings.load() else {
        return false;
    };
    let written = &subject.model.program;
    written.guarantees() == program.guarantees() && observers(written) == observers(program)
}

fn write(settings: &Settings, program: &Program, plan: &DeclarationPlan) -> String {
    let loaded = load(&settings.inputs);
    let mut editor = SourceEditor {
        options: &settings.options,
        constants: Model::resolve(&loaded, &settings.options).definitions,
        defined: BTreeSet::new(),
        reconnected: reconnected_messages(plan),
    };

    let files = loaded.sources.files().filter(|(_, file)| !ready_made::is_ready_made(&file.name));
    let mut text = files.map(|(file, _)| editor.edit(&loaded.sources, file)).join("\n");
    append(&mut text, "From the command line.", &declarations_for(&settings.options, program));

    if !plan.declarations.is_empty() {
        // The expectations for `watershed test` describe the original program.
        let is_expectation = |line: &str| line.starts_with("// expect:") && !line.contains("*/");
        text = text.split_inclusive('\n').filter(|line| !is_expectation(line)).collect();
        let lines = Vec::from_iter(plan.declarations.iter().map(|line| line.text.clone()));
        append(&mut text, "Added by `watershed coordinate`.", &lines);
    }
    text
}

fn append(text: &mut String, comment: &str, lines: &[String]) {
    if !lines.is_empty() {
        *text = format!("{}\n\n// {comment}\n{}\n", text.trim_end(), lines.join("\n"));
    }
}

/// Returns the messages of the connections that a plan declares.
fn reconnected_messages(plan: &DeclarationPlan) -> BTreeSet<&str> {
    plan.declarations.iter().flat_map(|line| connections(&line.guarantees)).flatten().collect()
}

fn declarations_for(options: &ResolveOptions, program: &Program) -> Vec<String> {
    let mut lines = Vec::new();
    if options.nodes.is_some() {
        let nodes = program.node_names();
        lines.push(format!("nodes {};", nodes.join(", ")));
    }
    if let Some(outputs) = &options.outputs {
        lines.push(format!("output {};", outputs.join(", ")));
    }
    if let Some(order @ (DeliveryOrder::Fifo | DeliveryOrder::Causal)) = options.order {
        lines.push(format!("{};", order.name()));
    }
    if options.serial == Some(true) {
        lines.push("serial;".to_string());
    }
    if let Some(drift) = options.drift {
        lines.push(format!("drift {drift};"));
    }
    lines
}

/// Removes and changes the items that no longer apply.
struct SourceEditor<'a> {
    options: &'a ResolveOptions,
    constants: ConstDefinitions,
    /// The constants that the text defines so far.
    defined: BTreeSet<String>,
    /// A message can be on only one list after `fifo`, so the old lists with these must go.
    reconnected: BTreeSet<&'a str>,
}

impl SourceEditor<'_> {
    fn edit(&mut self, sources: &SourceMap, file: FileId) -> String {
        let original = sources.file(file).text.as_str();
        let (tree, _) = parser::parse(sources, file);

        let mut text = String::new();
        let mut copied = 0;
        for item in &tree.items {
            let Some(replacement) = self.replacement(&item.kind) else { continue };
            text.push_str(&original[copied..item.span.start as usize]);
            text.push_str(&replacement);
            copied = item.span.end as usize;

            let is_line_empty = text.is_empty() || text.ends_with('\n');
            if is_line_empty && original[copied..].starts_with('\n') {
                copied += 1;
            }
        }
        text + &original[copied..]
    }

    /// Returns the new text of an item, or `None` if it stays.
    fn replacement(&mut self, item: &ItemKind) -> Option<String> {
        let is_obsolete = match item {
            ItemKind::Declaration(Declaration::Const(pairs)) => return self.redefine(pairs),
            ItemKind::Declaration(outcomes @ Declaration::Outcomes(_))
                if self.options.outputs.is_some() =>
            {
                let mut stated = outcomes.clone();
                stated.drop_unstated_outputs();
                return Some(format!("{stated};"));
            }
            ItemKind::Declaration(declaration) => self.is_superseded(declaration),
            ItemKind::Include(name) => ready_made::text(&name.value).is_none(),
            ItemKind::Fact(_) | ItemKind::Rule(_) => false,
        };
        if is_obsolete { Some(String::new()) } else { None }
    }

    fn is_superseded(&self, declaration: &Declaration) -> bool {
        let options = self.options;
        match declaration {
            Declaration::Nodes(_) => options.nodes.is_some(),
            Declaration::Output(_) => options.outputs.is_some(),
            Declaration::Serial(_) => options.serial.is_some(),
            Declaration::Drift(_) => options.drift.is_some(),
            Declaration::Causal(_) => options.order.is_some(),
            Declaration::Fifo(_, Some(_)) => options.order == Some(DeliveryOrder::Any),
            Declaration::Fifo(names, None) => {
                let is_reconnected = |name: &Name| self.reconnected.contains(name.text.as_str());
                options.order.is_some() || names.iter().any(is_reconnected)
            }
            _ => false,
        }
    }

    /// Gives each constant one definition, with the value that counts.
    fn redefine(&mut self, pairs: &[(Name, Expr)]) -> Option<String> {
        let mut definitions = Vec::new();
        let mut has_changed = false;
        for (name, written) in pairs {
            let mut value = TermKind::Constant(Constant::Symbol(name.text.clone()));
            self.constants.replace_term(&mut value);

            let is_first = self.defined.insert(name.text.clone());
            has_changed |= !is_first || written.as_term() != Some(&value);
            if is_first {
                definitions.push(format!("{name} = {value}"));
            }
        }

        match (has_changed, definitions.is_empty()) {
            (false, _) => None,
            (true, true) => Some(String::new()),
            (true, false) => Some(format!("const {};", definitions.join(", "))),
        }
    }
}
