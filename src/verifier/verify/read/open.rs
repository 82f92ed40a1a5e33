//! A program with unknown inputs, and the programs that result from values for them.
//!
//! A program is *open* if it has an unknown constant, as in `price(#a, ?v);`, or a fact that may be
//! absent, as in `maybe sold(#a);`. A *valuation* chooses a value for each such constant and says
//! which of these facts are given (semantics §1, *Symbolic inputs*).

use crate::read::{ReadResult, analyze_all_sizes, copy_proved_laws};
use classifier::Analysis;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::premises::AppliedValuation;
use dedalus::program::{Constant, Program};
use dedalus::source::SourceMap;
use model::tree::Atom;
use model::tree::visit::Visit;
use model::{FactBody, Instance, Lowered, Model, ResolveOptions};
use path_conditions::domain::Domain;
use std::collections::BTreeSet;
use syntax::ast::TermKind;
use syntax::parser;
use syntax::unknowns::{Unknowns, Valuation};
use syntax::visit::change::Visitor;
use syntax::visit::read::Part;

/// A program with unknown inputs.
#[derive(Debug, Clone)]
pub struct OpenProgram {
    pub(super) model: Model,
    pub(super) options: ResolveOptions,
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
        let (mut read, bodies) = self.read_with_warnings(self.instance_for(valuation), valuation);
        // Warnings about the program were reported when it was read.
        read.diagnostics.retain(Diagnostic::is_error);
        (read, bodies)
    }

    /// Returns the instance of a valuation, which still lacks the deferred facts.
    fn instance_for(&self, valuation: &Valuation) -> Instance {
        let mut instance = self.model.instance.clone();
        instance.pin_network(&self.program);
        instance.with_valuation(valuation)
    }

    fn read_with_warnings(
        &self,
        mut instance: Instance,
        valuation: &Valuation,
    ) -> (ReadResult, Vec<FactBody>) {
        let sources = self.model.sources.clone();
        let bodies = match self.add_deferred_facts(&mut instance) {
            Ok(bodies) => bodies,
            Err(errors) => return (ReadResult::failed(sources, errors), Vec::new()),
        };

        let Lowered { program, diagnostics } = self.model.lower(&instance, &self.options);
        let Some(mut program) = program else {
            return (ReadResult::failed(sources, diagnostics), bodies);
        };

        program.premises.valuation = Some(AppliedValuation {
            text: self.unknowns.show(valuation),
            fixes_derived_facts: self.derived_relation_with_unknowns().is_some(),
        });
        copy_proved_laws(&self.program, &program);
        let analysis = analyze_all_sizes(&program, &self.model, &instance, &self.options);
        let program = Some((program, analysis));
        (ReadResult { sources, program, diagnostics, open: None }, bodies)
    }

    fn add_deferred_facts(
        &self,
        instance: &mut Instance,
    ) -> Result<Vec<FactBody>, Vec<Diagnostic>> {
        let bodies = self.model.deferred_bodies(instance, &self.options)?;
        for body in &bodies {
            instance.add_facts(body).map_err(|error| vec![*error])?;
        }
        Ok(bodies)
    }

    /// Returns whether the body of some fact reads unknown inputs.
    pub(crate) fn has_deferred_facts(&self) -> bool {
        !self.model.instance.deferred.is_empty()
    }

    /// Iterates over the names of the relations that the bodies of these facts read.
    pub(crate) fn read_by_deferred_facts(&self) -> impl Iterator<Item = &str> {
        let atoms =
            self.model.instance.deferred.iter().flat_map(|rule| model::tree::atoms(&rule.body));
        atoms.map(|atom| self.model.relation_name(atom.relation))
    }

    /// Like [`Self::with_valuation_and_bodies`], but leaves out the facts whose bodies fail, and
    /// the assumptions that depend on those.
    pub(crate) fn without_failing_bodies(
        &self,
        valuation: &Valuation,
    ) -> (ReadResult, Vec<FactBody>) {
        let mut instance = self.instance_for(valuation);
        let mut failing = self.model.deferred_bodies(&instance, &self.options).unwrap_or_default();
        failing.retain(|body| !body.succeeds());

        instance.deferred.retain(|rule| failing.iter().all(|body| body.rule.span != rule.span));
        let (mut read, bodies) = self.read_with_warnings(instance, valuation);
        read.diagnostics.retain(Diagnostic::is_error);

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
        if !self.has_deferred_facts() {
            return Vec::new();
        }
        let incomplete = self.model.instance.with_valuation(&self.stand_ins);
        let mut warnings = self.model.lower(&incomplete, &self.options).diagnostics;

        let constants = self.domain.values_at(&vec![1; self.domain.names.len()]);
        let valuation = Valuation { constants, ..self.stand_ins.clone() };
        let (complete, _) = self.read_with_warnings(self.instance_for(&valuation), &valuation);
        warnings.retain(|warning| {
            complete.program.is_some() && !complete.diagnostics.contains(warning)
        });
        warnings
    }

    /// Returns for each unknown constant whether it is in a fact that is present in a valuation.
    pub(crate) fn used_constants(&self, valuation: &Valuation) -> Vec<bool> {
        let mut presence = valuation.is_present.iter();
        let mut used = BTreeSet::new();
        for (atom, maybe) in self.model.instance.facts() {
            let is_absent = maybe && presence.next() == Some(&false);
            if !is_absent {
                used.extend(unknown_constants(atom));
            }
        }
        self.domain.names.iter().map(|name| used.contains(name.as_str())).collect()
    }

    /// Returns the name of a derived relation that has an unknown fact, or a fact with an unknown
    /// constant.
    pub fn derived_relation_with_unknowns(&self) -> Option<&str> {
        for (atom, maybe) in self.model.instance.facts() {
            if !maybe && unknown_constants(atom).is_empty() {
                continue;
            }

            let name = self.model.relation_name(atom.relation);
            let relation = self.program.relation_named(name);
            let is_input = relation.is_some_and(|id| self.program.is_edb(id));
            if !is_input {
                return Some(name);
            }
        }
        None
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

        for literal in &mut literals {
            Visitor(|part| self.model.definitions.replace(part)).literal(literal);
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

fn unknown_constants(atom: &Atom) -> Vec<&str> {
    let mut names = Vec::new();
    atom.read(&mut |part| {
        if let Part::Term(TermKind::Unknown(name), _) = part {
            names.push(name.as_str());
        }
    });
    names
}
