//! A program with unknown inputs, and the programs that result from values for them.

use crate::read::Read;
use crate::read::bare::declarations;
use analysis::{Analysis, analyse};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::premises::AppliedValuation;
use dedalus::program::{Program, Spelling, resolve};
use dedalus::source::SourceMap;
use dedalus::syntax::ast::{ItemKind, TermKind};
use dedalus::syntax::expand::Definitions;
use dedalus::syntax::load::Loaded;
use dedalus::syntax::parser;
use dedalus::syntax::unknowns::{Unknowns, Valuation};
use dedalus::syntax::visit::change::Visitor;
use dedalus::syntax::visit::read;

/// A program with unknown inputs.
#[derive(Debug, Clone)]
pub struct Open {
    loaded: Loaded,
    options: resolve::Options,
    /// The unknown inputs.
    pub unknowns: Unknowns,
    /// A valuation with a new symbol for each unknown constant, in which all facts are given.
    pub stand_ins: Valuation,
    /// The program with this valuation.
    pub program: Program,
    /// The analysis of this program. Results that depend on facts do not apply to other valuations.
    pub analysis: Analysis,
}

impl Open {
    /// Creates a program with unknown inputs from the loaded texts and the program that was
    /// resolved from them.
    pub fn new(
        loaded: Loaded,
        options: resolve::Options,
        (unknowns, stand_ins): (Unknowns, Valuation),
        program: Program,
        analysis: Analysis,
    ) -> Self {
        Open { loaded, options, unknowns, stand_ins, program, analysis }
    }

    /// Returns the program with the values of a valuation. Its network and the kinds of its
    /// relations are the same as if all facts were given.
    pub fn with(&self, valuation: &Valuation) -> Read {
        let mut sources = self.loaded.sources.clone();
        let mut trees = valuation.apply(&self.loaded.trees);
        let kept = self.kept();
        if !kept.is_empty() {
            let file = sources.add("<valuation>", kept);
            trees.push(parser::parse(&sources, file).0);
        }
        let nodes = self.program.nodes.iter().map(|&node| self.program.show_value(node)).collect();
        let lasting = self
            .program
            .premises
            .lasting
            .iter()
            .map(|&id| self.program.relation(id).name.clone())
            .collect();
        let options = resolve::Options { nodes: Some(nodes), lasting, ..self.options.clone() };
        let (program, mut diagnostics) = resolve::resolve(&sources, &trees, &options);
        // Warnings about the program were reported when it was read.
        diagnostics.retain(Diagnostic::is_error);
        let program = program.map(|mut program| {
            program.premises.valuation = Some(AppliedValuation {
                text: self.unknowns.show(valuation),
                fixes_derived_facts: self.unknown_derived().is_some(),
            });
            let analysis = analyse(&program);
            (program, analysis)
        });
        Read { sources, program, diagnostics, open: None }
    }

    /// Returns the name of a derived relation that has an unknown fact, or a fact with an unknown
    /// constant.
    pub fn unknown_derived(&self) -> Option<&str> {
        let facts = self.loaded.trees.iter().flat_map(|tree| &tree.items).filter(|item| {
            let mut is_unknown = matches!(&item.kind, ItemKind::Fact(fact) if fact.maybe);
            read::parts([*item], |part| {
                is_unknown |= matches!(part, read::Part::Term(TermKind::Unknown(_), _))
            });
            is_unknown
        });
        let mut names = facts.filter_map(|item| {
            if let ItemKind::Fact(fact) = &item.kind { Some(&*fact.atom.name.text) } else { None }
        });
        names.find(|name| {
            self.program.relation_named(name).is_none_or(|id| !self.program.relation(id).is_edb())
        })
    }

    /// Returns declarations for what only absent facts may say: which relations exist, which are
    /// event relations, and how locations are written.
    fn kept(&self) -> String {
        let possible = |name: &str| self.unknowns.facts.iter().any(|fact| fact.name.text == name);
        let mut kept = if self.unknowns.facts.is_empty() {
            String::new()
        } else {
            declarations(&self.program, possible)
        };
        let some_mark = self.unknowns.facts.iter().any(|fact| fact.location.is_some());
        if let (Spelling::Hash, true, Some(&node)) =
            (self.program.spelling, some_mark, self.program.nodes.first())
        {
            kept.push_str(&format!(
                "{}(#{});",
                super::LOCATION_MARKER,
                self.program.show_value(node)
            ));
        }
        kept
    }

    /// Reads the text of a valuation. It can use the `const` declarations of the program.
    ///
    /// # Errors
    /// Returns a diagnostic that says what is wrong with the text.
    pub fn valuation(&self, text: &str) -> Result<Valuation, Vec<Diagnostic>> {
        let mut sources = SourceMap::new();
        let file = sources.add("<valuation>", text.to_string());
        let (mut literals, diagnostics) = parser::parse_body(&sources, file);
        let wrong = |why: String| {
            vec![Diagnostic::new(codes::BAD_VALUATION, format!("`--valuation`: {why}"))]
        };
        if let Some(first) = diagnostics.first() {
            return Err(wrong(first.message.clone()));
        }
        let definitions = Definitions::of(&self.loaded.trees);
        for literal in &mut literals {
            Visitor(|part| definitions.replace(part)).literal(literal);
        }
        let valuation = self.unknowns.read(&literals).map_err(wrong)?;
        match self.unknowns.broken(&valuation) {
            Some(assumption) => {
                Err(wrong(format!("these values do not satisfy the assumption `{assumption}`")))
            }
            None => Ok(valuation),
        }
    }
}
