//! A program with unknown inputs, and the programs that result from values for them.
//!
//! A program is *open* if it has an unknown constant, as in `price(#a, ?v);`, or a fact that may be
//! absent, as in `maybe sold(#a);`. A *valuation* chooses a value for each such constant and says
//! which of these facts are given (semantics §1, *Symbolic inputs*).

use crate::read::bare::{input_declarations, lasting_names};
use crate::read::{LOCATION_MARKER, ReadResult};
use analysis::{Analysis, analyze};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::premises::AppliedValuation;
use dedalus::program::{Program, Spelling, resolve};
use dedalus::source::SourceMap;
use dedalus::syntax::ast::{Item, ItemKind, TermKind};
use dedalus::syntax::expand::ConstDefinitions;
use dedalus::syntax::load::LoadedSources;
use dedalus::syntax::parser;
use dedalus::syntax::unknowns::{Unknowns, Valuation};
use dedalus::syntax::visit::change::Visitor;
use dedalus::syntax::visit::read;

/// A program with unknown inputs.
#[derive(Debug, Clone)]
pub struct OpenProgram {
    /// The syntax trees, which still have the unknown inputs.
    pub(super) loaded: LoadedSources,
    pub(super) options: resolve::ResolveOptions,
    /// The unknown inputs.
    pub unknowns: Unknowns,
    /// A valuation with a new symbol for each unknown constant, in which all facts are given.
    pub stand_ins: Valuation,
    /// The program with this valuation.
    pub program: Program,
    /// The analysis of this program. Results that depend on facts do not apply to other valuations.
    pub analysis: Analysis,
}

impl OpenProgram {
    /// Returns the program with the values of a valuation. Its network and the kinds of its
    /// relations are the same as if all facts were given.
    pub fn with_valuation(&self, valuation: &Valuation) -> ReadResult {
        let mut sources = self.loaded.sources.clone();
        let mut trees = valuation.apply(&self.loaded.trees);
        let declarations = self.declarations_for_absent_facts();
        if !declarations.is_empty() {
            let file = sources.add("<valuation>", declarations);
            let (tree, _) = parser::parse(&sources, file);
            trees.push(tree);
        }

        let nodes = self.program.nodes.iter().map(|&node| self.program.show_value(node)).collect();
        let lasting = lasting_names(&self.program);
        let options =
            resolve::ResolveOptions { nodes: Some(nodes), lasting, ..self.options.clone() };
        let (program, mut diagnostics) = resolve::resolve(&sources, &trees, &options);
        // Warnings about the program were reported when it was read.
        diagnostics.retain(Diagnostic::is_error);
        let Some(mut program) = program else { return ReadResult::failed(sources, diagnostics) };

        program.premises.valuation = Some(AppliedValuation {
            text: self.unknowns.show(valuation),
            fixes_derived_facts: self.derived_relation_with_unknowns().is_some(),
        });
        let analysis = analyze(&program);
        ReadResult { sources, program: Some((program, analysis)), diagnostics, open: None }
    }

    /// Returns the name of a derived relation that has an unknown fact, or a fact with an unknown
    /// constant.
    pub fn derived_relation_with_unknowns(&self) -> Option<&str> {
        for item in self.loaded.trees.iter().flat_map(|tree| &tree.items) {
            let ItemKind::Fact(fact) = &item.kind else { continue };
            if !fact.maybe && !has_unknown_constant(item) {
                continue;
            }

            let name = fact.atom.name.text.as_str();
            let relation = self.program.relation_named(name);
            let is_input = relation.is_some_and(|id| self.program.relation(id).is_edb());
            if !is_input {
                return Some(name);
            }
        }
        None
    }

    /// Returns source text for what would be lost with the `maybe` facts that a valuation leaves
    /// out: that their relations exist, which of them are events, and that locations have a `#`.
    fn declarations_for_absent_facts(&self) -> String {
        let maybe_facts = &self.unknowns.facts;
        if maybe_facts.is_empty() {
            return String::new();
        }

        let has_maybe_fact = |name: &str| maybe_facts.iter().any(|fact| fact.name.text == name);
        let mut text = input_declarations(&self.program, has_maybe_fact);
        if self.program.spelling == Spelling::Hash
            && maybe_facts.iter().any(|fact| fact.location.is_some())
            && let Some(&node) = self.program.nodes.first()
        {
            let node = self.program.show_value(node);
            text.push_str(&format!("{LOCATION_MARKER}(#{node});"));
        }
        text
    }

    /// Reads the text of a valuation. It can use the `const` declarations of the program.
    ///
    /// # Errors
    /// Returns a diagnostic that says what is wrong with the text.
    pub fn parse_valuation(&self, text: &str) -> Result<Valuation, Vec<Diagnostic>> {
        let mut sources = SourceMap::new();
        let file = sources.add("<valuation>", text.to_string());
        let (mut literals, diagnostics) = parser::parse_body(&sources, file);
        if let Some(first) = diagnostics.first() {
            return Err(bad_valuation(&first.message));
        }

        let definitions = ConstDefinitions::of(&self.loaded.trees);
        for literal in &mut literals {
            Visitor(|part| definitions.replace(part)).literal(literal);
        }

        let valuation =
            self.unknowns.read_valuation(&literals).map_err(|reason| bad_valuation(&reason))?;
        if let Some(assumption) = self.unknowns.violated_assumption(&valuation) {
            let reason = format!("these values do not satisfy the assumption `{assumption}`");
            return Err(bad_valuation(&reason));
        }
        Ok(valuation)
    }
}

fn bad_valuation(reason: &str) -> Vec<Diagnostic> {
    vec![Diagnostic::new(codes::BAD_VALUATION, format!("`--valuation`: {reason}"))]
}

fn has_unknown_constant(item: &Item) -> bool {
    let mut has_unknown = false;
    read::parts([item], |part| {
        if let read::Part::Term(TermKind::Unknown(_), _) = part {
            has_unknown = true;
        }
    });
    has_unknown
}
