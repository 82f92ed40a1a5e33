//! A program with unknown inputs, and the programs that result from values for them.
//!
//! A program is *open* if it has an unknown constant, as in `price(#a, ?v);`, or a fact that may be
//! absent, as in `maybe sold(#a);`. A *valuation* chooses a value for each such constant and says
//! which of these facts are given (semantics §1, *Symbolic inputs*).

use crate::read::bare::{input_declarations, lasting_names};
use crate::read::computed_facts::{FactBody, deferred_bodies};
use crate::read::{LOCATION_MARKER, ReadResult, analyze_all_sizes, copy_proved_laws};
use analysis::Analysis;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::premises::AppliedValuation;
use dedalus::program::{Constant, Program, Spelling, resolve};
use dedalus::source::SourceMap;
use dedalus::syntax::ast::{Ast, Item, ItemKind, Rule, TermKind};
use dedalus::syntax::expand::ConstDefinitions;
use dedalus::syntax::load::LoadedSources;
use dedalus::syntax::parser;
use dedalus::syntax::unknowns::{Unknowns, Valuation};
use dedalus::syntax::visit::change::Visitor;
use dedalus::syntax::visit::read;
use path_conditions::domain::Domain;
use std::collections::BTreeSet;

/// A program with unknown inputs.
#[derive(Debug, Clone)]
pub struct OpenProgram {
    /// The syntax trees, which still have the unknown inputs.
    pub(super) loaded: LoadedSources,
    pub(super) options: resolve::ResolveOptions,
    /// The unknown inputs.
    pub unknowns: Unknowns,
    /// The same inputs, in which a `maybe` fact that is written twice occurs once.
    pub distinct: Unknowns,
    /// The values that the unknown constants can have.
    pub domain: Domain,
    /// A valuation with a new symbol for each unknown constant, in which all facts are given.
    pub stand_ins: Valuation,
    /// The program with this valuation, but without the facts whose bodies read unknown inputs.
    pub program: Program,
    /// The analysis of this program. Results that depend on facts do not apply to other valuations.
    pub analysis: Analysis,
}

impl OpenProgram {
    /// Returns the program with the values of a valuation. Its network and the kinds of its
    /// relations are the same as if all facts were given.
    pub fn with_valuation(&self, valuation: &Valuation) -> ReadResult {
        self.with_valuation_and_bodies(valuation).0
    }

    /// Like [`Self::with_valuation`], but also returns the bodies that gave it some of its facts.
    pub(crate) fn with_valuation_and_bodies(
        &self,
        valuation: &Valuation,
    ) -> (ReadResult, Vec<FactBody>) {
        let (mut read, bodies) = self.read_with_warnings(valuation);
        // Warnings about the program were reported when it was read.
        read.diagnostics.retain(Diagnostic::is_error);
        (read, bodies)
    }

    /// Returns the texts and trees for a valuation, which still lack the deferred facts.
    fn trees_for(&self, valuation: &Valuation) -> (SourceMap, Vec<Ast>) {
        let mut sources = self.loaded.sources.clone();
        let mut trees = valuation.apply(&self.loaded.trees);
        let declarations = self.declarations_for_absent_facts();
        if !declarations.is_empty() {
            let file = sources.add("<valuation>", declarations);
            let (tree, _) = parser::parse(&sources, file);
            trees.push(tree);
        }
        (sources, trees)
    }

    fn read_with_warnings(&self, valuation: &Valuation) -> (ReadResult, Vec<FactBody>) {
        let (sources, mut trees) = self.trees_for(valuation);
        let bodies = match self.add_deferred_facts(&sources, &mut trees) {
            Ok(bodies) => bodies,
            Err(errors) => return (ReadResult::failed(sources, errors), Vec::new()),
        };

        let nodes = self.program.nodes.iter().map(|&node| self.program.show_value(node)).collect();
        let lasting = lasting_names(&self.program);
        let options =
            resolve::ResolveOptions { nodes: Some(nodes), lasting, ..self.options.clone() };
        let (program, diagnostics) = resolve::resolve(&sources, &trees, &options);
        let Some(mut program) = program else {
            return (ReadResult::failed(sources, diagnostics), bodies);
        };

        program.premises.valuation = Some(AppliedValuation {
            text: self.unknowns.show(valuation),
            fixes_derived_facts: self.derived_relation_with_unknowns().is_some(),
        });
        copy_proved_laws(&self.program, &program);
        let analysis = analyze_all_sizes(&program, &sources, &trees, &options);
        let program = Some((program, analysis));
        (ReadResult { sources, program, diagnostics, open: None }, bodies)
    }

    fn add_deferred_facts(
        &self,
        sources: &SourceMap,
        trees: &mut Vec<Ast>,
    ) -> Result<Vec<FactBody>, Vec<Diagnostic>> {
        let bodies = deferred_bodies(sources, trees, &self.options)?;
        for body in &bodies {
            let items = body.facts().map_err(|error| vec![*error])?;
            trees.push(Ast { items, ..Ast::default() });
        }
        Ok(bodies)
    }

    /// Iterates over the facts whose bodies read unknown inputs.
    pub(crate) fn deferred_facts(&self) -> impl Iterator<Item = &Rule> {
        let items = self.loaded.trees.iter().flat_map(|tree| &tree.deferred_facts);
        items.filter_map(Item::fact_with_body)
    }

    /// Like [`Self::with_valuation_and_bodies`], but leaves out the facts whose bodies fail, and
    /// the assumptions that depend on those.
    pub(crate) fn without_failing_bodies(
        &self,
        valuation: &Valuation,
    ) -> (ReadResult, Vec<FactBody>) {
        let (sources, trees) = self.trees_for(valuation);
        let mut failing = deferred_bodies(&sources, &trees, &self.options).unwrap_or_default();
        failing.retain(|body| body.facts().is_err());

        let mut open = self.clone();
        for tree in &mut open.loaded.trees {
            tree.deferred_facts.retain(|item| failing.iter().all(|body| body.span != item.span));
        }
        let (mut read, bodies) = open.with_valuation_and_bodies(valuation);

        if let Some((program, _)) = &mut read.program {
            let mut assumptions = std::mem::take(&mut program.premises.assumptions);
            assumptions.retain(|(premise, _)| {
                let is_read = program.cone_of_influence(premise.reads().into_iter());
                !failing.iter().filter_map(|body| body.relation_in(program)).any(|id| is_read[id])
            });
            program.premises.assumptions = assumptions;
        }
        (read, bodies)
    }

    /// Returns the warnings about [`Self::program`] that go away once it has its deferred facts.
    pub(super) fn warnings_about_deferred_facts(&self) -> Vec<Diagnostic> {
        if self.deferred_facts().next().is_none() {
            return Vec::new();
        }
        let trees = self.stand_ins.apply(&self.loaded.trees);
        let (_, mut warnings) = resolve::resolve(&self.loaded.sources, &trees, &self.options);

        let constants = self.domain.values_at(&vec![1; self.domain.names.len()]);
        let (complete, _) =
            self.read_with_warnings(&Valuation { constants, ..self.stand_ins.clone() });
        warnings.retain(|warning| {
            complete.program.is_some() && !complete.diagnostics.contains(warning)
        });
        warnings
    }

    /// Returns for each unknown constant whether it is in a fact that is present in a valuation.
    pub(crate) fn used_constants(&self, valuation: &Valuation) -> Vec<bool> {
        let mut presence = valuation.is_present.iter();
        let mut used = BTreeSet::new();
        for item in self.loaded.trees.iter().flat_map(|tree| &tree.items) {
            let ItemKind::Fact(fact) = &item.kind else { continue };
            let is_absent = fact.maybe && presence.next() == Some(&false);
            if !is_absent {
                used.extend(unknown_constants(item));
            }
        }
        self.domain.names.iter().map(|name| used.contains(name.as_str())).collect()
    }

    /// Returns the name of a derived relation that has an unknown fact, or a fact with an unknown
    /// constant.
    pub fn derived_relation_with_unknowns(&self) -> Option<&str> {
        for item in self.loaded.trees.iter().flat_map(|tree| &tree.items) {
            let ItemKind::Fact(fact) = &item.kind else { continue };
            if !fact.maybe && unknown_constants(item).is_empty() {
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
        for name in self.domain.integers() {
            let value = &valuation.constants[name];
            if value.constant().and_then(Constant::integer).is_none() {
                let reason =
                    format!("expected an integer as the value of `?{name}`, found `{value}`");
                return Err(bad_valuation(&reason));
            }
        }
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

fn unknown_constants(item: &Item) -> Vec<&str> {
    let mut names = Vec::new();
    read::parts([item], |part| {
        if let read::Part::Term(TermKind::Unknown(name), _) = part {
            names.push(name.as_str());
        }
    });
    names
}
