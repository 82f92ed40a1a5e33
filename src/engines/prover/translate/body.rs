//! Translates one rule into clauses, and unifies the [classes](super::sorts) of the columns that it
//! connects.
//!
//! This file reads the atoms of the body, with the help of [`projection`] for those that contain
//! `_`. [`expressions`] translates expressions and conditions, and [`head`] adds the clauses.

mod expressions;
mod head;
mod projection;

pub(super) use projection::ProjectionKey;

use super::Translator;
use super::rules::{ClauseAtom, ClauseBody, ClauseLiteral, PredicateId, TimeDomain, predicate_of};
use super::sorts::{ClassIndex, Classes, NODES};
use super::untranslated::TranslationError;
use dedalus::program::{
    self as source, NegatedAtom, NegatedTerm, RelationId, Rule, RuleKind, VariableId, Visibility,
};
use projection::Argument;
use smt::terms::SmtTerm;
use std::collections::BTreeSet;

/// Who evaluates a rule, which decides how its atoms give their locations.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Viewpoint {
    /// All atoms are at the node of the rule, and have no term for it.
    Node,
    /// Each atom has its location as its first term. Besides observer rules, this applies to
    /// history rules, lemmas, assumptions, and facts with a body.
    Observer,
}

/// A term with the class of its values.
#[derive(Clone)]
struct TypedTerm {
    term: SmtTerm,
    class: ClassIndex,
}

/// A rule in translation. Call [`Self::read_body`], and then [`Self::add_clauses`].
pub(super) struct ClauseBuilder<'b, 'p> {
    translator: &'b mut Translator<'p>,
    rule: &'b Rule,
    /// Whether the body is read in a step, in a snapshot, or without regard to time.
    time: TimeDomain,
    viewpoint: Viewpoint,
    /// The node that evaluates the body. Of the observers, only history rules start with one.
    location: Option<SmtTerm>,
    /// What each variable of the rule stands for.
    variables: Vec<TypedTerm>,
    /// The body so far.
    pub literals: ClauseBody,
    /// The literal that the node does not restart. It is separate from the others because it does
    /// not restrict the groups of aggregates.
    restart_guard: Option<ClauseLiteral>,
}

impl<'b, 'p> ClauseBuilder<'b, 'p> {
    pub(super) fn new(
        translator: &'b mut Translator<'p>,
        rule: &'b Rule,
        time: TimeDomain,
        viewpoint: Viewpoint,
    ) -> Self {
        let variables =
            rule.variables.iter().map(|name| new_variable(name, &mut translator.classes)).collect();
        let mut builder = ClauseBuilder {
            translator,
            rule,
            time,
            viewpoint,
            location: None,
            variables,
            literals: Vec::new(),
            restart_guard: None,
        };
        if viewpoint == Viewpoint::Node || time == TimeDomain::Local {
            let location = rule.location.unwrap_or(source::Term::Anonymous);
            builder.location = Some(builder.term(location, NODES));
        }
        builder
    }

    /// Translates the body into [`Self::literals`].
    pub(super) fn read_body(&mut self) -> Result<(), TranslationError> {
        self.read_body_without(&BTreeSet::new())
    }

    /// Like [`Self::read_body`], but weakens the body by skipping the atoms of some relations.
    pub(super) fn read_body_without(
        &mut self,
        ignored: &BTreeSet<RelationId>,
    ) -> Result<(), TranslationError> {
        let rule = self.rule;
        if rule.names_round() {
            return Err(TranslationError::NumberedStep);
        }
        // Under an aggregate, a weaker body would give different results instead of more.
        if rule.head.is_aggregated() && rule.reads().any(|relation| ignored.contains(&relation)) {
            return Err(TranslationError::AggregateOfInputs);
        }

        for atom in rule.positive.iter().filter(|atom| !ignored.contains(&atom.relation)) {
            self.add_positive_atom(atom)?;
        }
        for condition in &rule.conditions {
            self.add_condition(condition)?;
        }
        for atom in rule.negative.iter().filter(|atom| !ignored.contains(&atom.relation)) {
            self.add_negated_atom(atom)?;
        }
        Ok(())
    }

    /// Keeps the rule from applying in a step after which its node restarts.
    pub(super) fn require_no_restart(&mut self) {
        if let Some(restarts) = self.translator.rules.restarts
            && let Some(node) = self.location.clone()
        {
            let atom = ClauseAtom { predicate: restarts, arguments: vec![node] };
            self.restart_guard = Some(ClauseLiteral::Negative(atom));
        }
    }

    fn add_positive_atom(&mut self, atom: &source::Atom) -> Result<(), TranslationError> {
        // If a join breaks a law, a rule can fire on an intermediate lattice value and not on the
        // final one, which is all that a clause reads.
        let lattice = &self.translator.program.relation(atom.relation).lattice;
        if !atom.exact && lattice.as_ref().is_some_and(|lattice| !lattice.is_proved()) {
            return Err(TranslationError::UnprovedLaw);
        }

        let mut terms = Vec::new();
        let mut is_wildcard = Vec::new();
        for (&term, class) in atom.terms.iter().zip(self.term_classes(atom.relation)) {
            terms.push(self.term(term, class));
            is_wildcard.push(term == source::Term::Anonymous);
        }
        if let Some(node) = self.only_visible_node(atom.relation) {
            let written_location = std::mem::replace(&mut terms[0], node.clone());
            if !is_wildcard[0] {
                self.literals.push(ClauseLiteral::Test(written_location.equals(node)));
            }
            is_wildcard[0] = false;
        }

        if self.is_worth_projecting(atom.relation, &is_wildcard) {
            let arguments = terms.into_iter().enumerate().map(|(column, term)| {
                if is_wildcard[column] {
                    Argument::Any(column as u32)
                } else {
                    Argument::Given(term)
                }
            });
            let projected = self.project(atom.relation, arguments.collect());
            self.literals.push(ClauseLiteral::Positive(projected));
        } else {
            let literals = self.atom_literals(atom.relation, terms);
            self.literals.extend(literals);
        }
        Ok(())
    }

    /// Whether a positive atom reads only some columns of a mutable table, as `state(Term, _)`
    /// does. These may be much older than the rest of the row, and a projection lets the axioms go
    /// straight back to the step that set them.
    fn is_worth_projecting(&self, relation: RelationId, is_wildcard: &[bool]) -> bool {
        let program = self.translator.program;
        let rules = || program.operational_rules_for(relation);
        let is_mutable = rules().any(|rule| rule.kind == RuleKind::Inductive)
            && !rules().any(Rule::is_exact_persistence);
        let is_at_any_node =
            self.viewpoint == Viewpoint::Observer && is_wildcard.first() == Some(&true);
        is_mutable
            && self.reads_single_step(relation)
            && is_wildcard.contains(&true)
            && !is_at_any_node
    }

    fn add_negated_atom(&mut self, atom: &NegatedAtom) -> Result<(), TranslationError> {
        let mut arguments = Vec::new();
        for (term, class) in atom.terms.iter().zip(self.term_classes(atom.relation)) {
            arguments.push(match term {
                NegatedTerm::Expr(expr) => Argument::Given(self.expression(expr, class)?),
                NegatedTerm::Existential(number) => Argument::Any(*number),
            });
        }

        if let Some(node) = self.only_visible_node(atom.relation) {
            // The location must be that node, or a wildcard that no other column repeats.
            let can_use_node = match &arguments[0] {
                Argument::Given(location) => *location == node,
                wildcard @ Argument::Any(_) => !arguments[1..].contains(wildcard),
            };
            if !can_use_node {
                return Err(TranslationError::NegationElsewhere);
            }
            arguments[0] = Argument::Given(node);
        }

        // A clause can only negate a single atom without wildcards. Anything else needs a helper.
        let terms: Option<Vec<SmtTerm>> = arguments.iter().map(Argument::term).collect();
        let literals = terms.map(|terms| self.atom_literals(atom.relation, terms));
        let negated = match literals.as_deref() {
            Some([ClauseLiteral::Positive(single)]) => single.clone(),
            _ => self.project(atom.relation, arguments),
        };
        self.literals.push(ClauseLiteral::Negative(negated));
        Ok(())
    }

    /// Returns the literals for a positive atom that the rule writes with these terms.
    fn atom_literals(&self, relation: RelationId, terms: Vec<SmtTerm>) -> ClauseBody {
        let Translator { program, rules, .. } = &*self.translator;
        let mut arguments: Vec<SmtTerm> =
            self.implicit_location().into_iter().chain(terms).collect();
        let location = arguments[0].clone();

        let read = self.predicate_to_read(relation);
        let lists_nodes = program.relation(relation).builtin;
        if lists_nodes || program.is_unlocated(relation) {
            arguments.remove(0);
        }
        let predicate = if lists_nodes { rules.node } else { read };
        let mut literals = vec![ClauseLiteral::Positive(ClauseAtom { predicate, arguments })];

        // If all nodes share a static predicate, its location column is dropped later. The atom
        // then no longer implies that `location` is a node, so a separate literal says so.
        let may_be_shared = rules[read].is_static() && rules[read].is_located;
        if self.viewpoint == Viewpoint::Observer && may_be_shared {
            literals.push(self.translator.node_literal(&location));
        }
        literals
    }

    /// Returns the predicate that an atom reads. So that searches can check a lemma, its atoms were
    /// redirected to helpers that remember all past facts of a relation. In the prover, these atoms
    /// mean "at some time" anyway, so they read the original relations. A lemma about static
    /// relations does so even in a snapshot, since each step has all their facts.
    fn predicate_to_read(&self, relation: RelationId) -> PredicateId {
        let remembered = &self.translator.program.premises.seen;
        let is_timeless = || {
            self.time == TimeDomain::Static
                || self.translator.is_static_lemma(self.rule.head.relation)
        };
        match remembered.iter().find(|(helper, _)| *helper == relation) {
            Some(&(_, original)) if is_timeless() => predicate_of(original),
            _ => predicate_of(relation),
        }
    }

    /// Returns the class of each term that an atom of a relation has in this rule.
    fn term_classes(&mut self, relation: RelationId) -> Vec<ClassIndex> {
        let program = self.translator.program;
        let predicate = self.predicate_to_read(relation);
        let mut classes = self.translator.rules[predicate].classes.clone();
        if program.relation(relation).builtin {
            // This is `node(#N, M)`.
            classes = vec![NODES, NODES];
        } else if program.is_unlocated(relation) {
            // The atom has a dummy location, which its predicate lacks.
            classes.insert(0, self.translator.classes.fresh());
        }
        if self.viewpoint == Viewpoint::Node {
            classes.remove(0);
        }
        classes
    }

    /// Returns the location of all atoms, unless each has its own.
    fn implicit_location(&self) -> Option<SmtTerm> {
        match self.viewpoint {
            Viewpoint::Node => self.location.clone(),
            Viewpoint::Observer => None,
        }
    }

    /// A history rule sees the relations of nodes only at the node that takes the step. Returns
    /// that node, or `None` for other rules and relations.
    fn only_visible_node(&self, relation: RelationId) -> Option<SmtTerm> {
        let belongs_to_nodes = !self.translator.program.is_observer(relation);
        if self.viewpoint == Viewpoint::Observer && belongs_to_nodes {
            self.location.clone()
        } else {
            None
        }
    }

    /// Whether the body reads all of a node's facts of a relation in the same step.
    ///
    /// A snapshot may read some facts in one step, and others in the next. Columns must then be
    /// projected away in the snapshot and not in the steps, because the snapshot may show no fact
    /// although both steps have one.
    fn reads_single_step(&self, relation: RelationId) -> bool {
        match self.time {
            TimeDomain::Static => false,
            TimeDomain::Local => true,
            TimeDomain::Global => {
                self.translator.visibility[predicate_of(relation)] != Visibility::Mixed
            }
        }
    }

    /// Translates a term that stands in a column of this class.
    fn term(&mut self, term: source::Term, class: ClassIndex) -> SmtTerm {
        match term {
            source::Term::Constant(value) => self.translator.constant(value, class),
            source::Term::Anonymous => self.fresh_variable("V", class),
            source::Term::Variable(variable) => {
                let binding = self.binding(variable).clone();
                self.translator.classes.unify(binding.class, class);
                binding.term
            }
        }
    }

    fn binding(&mut self, variable: VariableId) -> &mut TypedTerm {
        &mut self.variables[variable]
    }

    fn fresh_variable(&mut self, name: &str, class: ClassIndex) -> SmtTerm {
        let variable = new_variable(name, &mut self.translator.classes);
        self.translator.classes.unify(variable.class, class);
        variable.term
    }
}

/// Creates a variable in a new class, whose index makes its name unique.
fn new_variable(name: &str, classes: &mut Classes) -> TypedTerm {
    let class = classes.fresh();
    let letters: String = name.chars().filter(char::is_ascii_alphabetic).collect();
    let prefix = if letters.is_empty() { "V" } else { &letters };
    let term = SmtTerm::variable(format!("{prefix}_{class}"), Classes::placeholder(class));
    TypedTerm { term, class }
}

fn split_terms_and_classes(row: Vec<TypedTerm>) -> (Vec<SmtTerm>, Vec<ClassIndex>) {
    row.into_iter().map(|column| (column.term, column.class)).unzip()
}
