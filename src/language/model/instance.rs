//! An *instance*: a network, and the facts that hold in it.

mod bodies;
mod other;
pub(crate) mod unknowns;

pub use bodies::FactBody;

use crate::resolve::{ConstDefinitions, SizeConstant};
use crate::tree::visit::Visit;
use crate::tree::{Atom, FactRule};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::Program;
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{Term, TermKind};
use syntax::unknowns::Valuation;
use syntax::visit::{change, read};

/// A network, and the facts of a model in it. These include the facts of derived relations, which
/// all instances share unless they have a body.
#[derive(Debug, Clone, Default)]
pub struct Instance {
    /// The `nodes` declarations, each with its position.
    pub(crate) networks: Vec<(Vec<Term>, Span)>,
    /// In source order.
    pub(crate) facts: Vec<Fact>,
    /// The facts with a body that reads unknown inputs. They are evaluated anew for each valuation.
    pub deferred: Vec<FactRule>,
    /// The values of the unknown constants. Until a valuation is chosen, these are *stand-ins*:
    /// symbols that occur nowhere else.
    pub(crate) values: BTreeMap<String, TermKind>,
    /// The constants that size roles, with their uses in the rules and in these facts.
    pub(crate) sizes: Vec<SizeConstant>,
    /// Whether its inputs are not the written ones.
    pub(crate) replaces_inputs: bool,
    /// The fixed inputs that have their written facts nevertheless.
    pub(crate) kept_inputs: BTreeSet<String>,
    /// Whether some written item has yielded none of its facts.
    pub(crate) lacks_facts: bool,
    /// The problems with its facts that lowering does not find again.
    pub(crate) diagnostics: Vec<Diagnostic>,
}

/// A fact whose values are not checked yet.
#[derive(Debug, Clone)]
pub(crate) struct Fact {
    /// Whether it may be absent.
    pub maybe: bool,
    pub atom: Atom,
    /// The position of the written item.
    pub source: Span,
    /// Whether it belongs to the built-in `node`.
    pub declares_node: bool,
    /// Whether a fact with a body and without `maybe` has yielded it.
    pub is_computed: bool,
    /// Whether lints may learn the kinds of columns from it.
    pub is_sample: bool,
    pub is_valid: bool,
}

impl Instance {
    pub(crate) fn new(definitions: &ConstDefinitions) -> Self {
        Instance { sizes: definitions.sizes.clone(), ..Instance::default() }
    }

    /// Returns the valuation in which the constants have their stand-ins, and all facts are given.
    pub fn stand_ins(&self) -> Valuation {
        let maybe_facts = self.facts.iter().filter(|fact| fact.maybe);
        Valuation { constants: self.values.clone(), is_present: vec![true; maybe_facts.count()] }
    }

    /// Returns the instance without unknown inputs. It still lacks the facts of [`Self::deferred`].
    #[must_use]
    pub fn with_valuation(&self, valuation: &Valuation) -> Instance {
        let mut instance = Instance { values: valuation.constants.clone(), ..self.clone() };
        instance.lacks_facts |= valuation.is_present.contains(&false);

        // The flags are in source order, so each `maybe` fact consumes the next one.
        let mut presence = valuation.is_present.iter();
        instance.facts.retain(|fact| !fact.maybe || presence.next() != Some(&false));
        for fact in &mut instance.facts {
            fact.maybe = false;
        }
        instance
    }

    /// Declares the network that was inferred for `program`, so that it no longer follows the
    /// facts.
    pub fn pin_network(&mut self, program: &Program) {
        if program.nodes_inferred
            && let Some(&Fact { source: span, .. }) = self.facts.first()
        {
            let term = |&node| Term { kind: program.constant(node).into(), span };
            self.networks.push((program.nodes.iter().map(term).collect(), span));
        }
    }

    /// Iterates over the atoms of its facts, each with whether it has `maybe`.
    pub fn facts(&self) -> impl Iterator<Item = (&Atom, bool)> {
        self.facts.iter().map(|fact| (&fact.atom, fact.maybe))
    }
}

impl Visit for Instance {
    fn read<'a>(&'a self, visit: &mut dyn FnMut(read::Part<'a>)) {
        self.networks.iter().for_each(|(nodes, _)| nodes.read(visit));
        self.facts.iter().for_each(|fact| fact.atom.read(visit));
    }

    fn change<'a>(&'a mut self, visit: &mut dyn FnMut(change::Part<'a>)) {
        self.networks.iter_mut().for_each(|(nodes, _)| nodes.change(visit));
        self.facts.iter_mut().for_each(|fact| fact.atom.change(visit));
    }
}
