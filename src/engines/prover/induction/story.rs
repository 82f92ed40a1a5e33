//! Shows a counterexample to an obligation about a few steps, such as two updates that do not
//! commute, as a table of facts. A single state or step is left to [`trace`].
//!
//! The table has one labeled *section* for the given facts, one for the state before the steps, and
//! one for each label of the obligation, such as what a node receives or stores.

mod trace;

use super::solve::has_counts;
use super::{Induction, Obligation, ShownFacts};
use crate::counterexample::printer::ModelPrinter;
use crate::counterexample::{
    CandidateCounterexample, PrintedSection, Remark, Remedy, symbol_and_predicate, tabulate,
};
use crate::cubes::{self, Aspect, Cube, NumericFacts, Operand, RelationAspect};
use crate::encoding::EncodedFacts;
use crate::translate::{ClassIndex, ClausalProgram, PredicateId};
use dedalus::program::Comparator;
use smt::instantiation::{ModelFact, PartialModel};
use smt::terms::Sort;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// The index of the section with the state.
const STATE: usize = 1;

const NOTE_ON_COUNTS: &str =
    "sets, counts and sums may not match these facts, because the prover only compares them";

struct Section {
    label: &'static str,
    facts: NumericFacts,
    lists_updates: bool,
}

impl Section {
    fn rows(&self) -> impl Iterator<Item = (RelationAspect, &[i64])> {
        let tables = self.facts.rows.iter();
        tables.flat_map(|(&table, rows)| rows.iter().map(move |row| (table, &row.values[..])))
    }
}

/// Describes a model in which an obligation fails. `lemma` is a body that would exclude it.
pub(crate) fn from_obligation(
    induction: &mut Induction<'_, '_>,
    obligation: &Obligation,
    model: &PartialModel,
    lemma: Option<&Cube>,
) -> CandidateCounterexample {
    let program = induction.context.program;
    let rules = &*obligation.encoding.program;
    let sections = read_sections(induction, obligation, model);

    let mut printer = ModelPrinter::new(program, rules, model);
    let is_trace = obligation.reordered.is_none() && obligation.shown.is_empty();
    let mut lines = Vec::new();
    let mut printed = Vec::new();
    if is_trace {
        lines = trace::lines(induction, obligation, model, &mut printer);
    } else {
        printed = print_sections(&sections, rules, &mut printer);
    }
    let mut remarks = Vec::new();
    if has_counts(model) {
        remarks.push(Remark::Counts);
        printed.push(PrintedSection { label: "note", texts: vec![NOTE_ON_COUNTS.to_string()] });
    }
    lines.extend(tabulate(printed));

    // To see if the state is reachable, we look for a simulated one whose values are ordered in the
    // same way. That says nothing if the model also relies on the results of a function or the
    // members of a set.
    let is_order_enough = !has_function(model, "function!") && !has_function(model, "in/");
    let is_about_updates = obligation.reordered.is_some();
    let may_simulate = induction.work_for_guesses > 0;
    let mut is_reached = None;
    if may_simulate && is_about_updates && is_order_enough && !lines.is_empty() {
        // Without guesses, we only get here through `crate::explain`, whose goal is already
        // refuted.
        let addressees = if induction.prover.meter.may_guess() {
            Addressees::Compared
        } else {
            Addressees::Ignored
        };
        is_reached = Some(induction.is_sampled(&diagram(rules, &sections, addressees)));
    }

    CandidateCounterexample {
        lines,
        obligation: Some(obligation.title.clone()),
        suggested_lemma: lemma.map(|cube| cubes::show(cube, program, rules)),
        is_reached,
        remedy: Remedy::Lemma,
        remarks,
    }
}

fn has_function(model: &PartialModel, prefix: &str) -> bool {
    model.facts.iter().any(|fact| fact.function.name.starts_with(prefix))
}

fn read_sections(
    induction: &Induction<'_, '_>,
    obligation: &Obligation,
    model: &PartialModel,
) -> Vec<Section> {
    let encoding = &obligation.encoding;
    let relevant = model.facts.iter().filter(|fact| is_relevant(fact, &encoding.program));
    let model = PartialModel { facts: relevant.cloned().collect(), ..*model };

    // Tables are ordered by their aspect, and the aspects from `Kept` on describe a state.
    let tables = induction.visible_tables(obligation.aspects, obligation.reordered.as_ref());
    let mut given = NumericFacts::in_model(&encoding.rules, &tables, &model);
    let state = NumericFacts {
        rows: given.rows.split_off(&(Aspect::Kept, PredicateId(0))),
        ..NumericFacts::default()
    };

    let mut sections = vec![
        Section { label: "given", facts: given, lists_updates: false },
        Section { label: "state", facts: state, lists_updates: false },
    ];
    for ShownFacts { label, copies, are_updates } in &obligation.shown {
        let facts = NumericFacts::in_model(&encoding.rules, &plain_tables(copies), &model);
        sections.push(Section { label, facts, lists_updates: *are_updates });
    }
    sections
}

/// Whether a fact is a cause of the failure, an input, or the value of a term.
fn is_relevant(fact: &ModelFact, rules: &ClausalProgram) -> bool {
    if fact.is_asked || fact.function.result != Sort::Bool {
        return true;
    }
    symbol_and_predicate(rules, fact).is_some_and(|(_, predicate)| rules[predicate].is_input())
}

fn print_sections(
    sections: &[Section],
    rules: &ClausalProgram,
    printer: &mut ModelPrinter<'_>,
) -> Vec<PrintedSection> {
    // Name the values in ascending order, because their order may be what matters.
    let mut values = BTreeSet::new();
    for (table, row) in sections.iter().flat_map(Section::rows) {
        for ((class, _), &value) in rules.columns(table).into_iter().zip(row) {
            values.insert((class, value));
        }
    }
    for (class, value) in values {
        printer.name_value(class, value);
    }

    let mut printed: Vec<PrintedSection> = Vec::new();
    for section in sections {
        let mut texts = Vec::new();
        for (table, row) in section.rows() {
            texts.extend(printer.show_row(table, row, &section.facts));
        }

        printed.push(PrintedSection { label: section.label, texts });
    }
    printed
}

/// Whether a [`diagram`] says where the updates are going.
#[derive(Clone, Copy, PartialEq)]
enum Addressees {
    /// The goal is open, so an update that only other replicas await would be a false alarm.
    Compared,
    /// The goal is already refuted, so the race may be shown at any replica.
    Ignored,
}

/// A variable of a [`diagram`], with the value that it stands for.
struct DiagramVariable {
    operand: Operand,
    class: ClassIndex,
    value: i64,
}

/// Returns the *diagram* of the state, with the updates in flight. As in model theory, this is the
/// cube that matches the same facts with any values that compare in the same way.
fn diagram(rules: &ClausalProgram, sections: &[Section], addressees: Addressees) -> Cube {
    let updates = sections.iter().filter(|section| section.lists_updates).flat_map(Section::rows);
    let in_flight = updates.map(|((_, predicate), row)| ((Aspect::Flying, predicate), row));

    let mut cube = Cube::default();
    let mut compared: Vec<DiagramVariable> = Vec::new();
    let mut fresh_variables = (0..).map(Operand::Variable);
    for (table, row) in sections[STATE].rows().chain(in_flight) {
        let operands: Vec<Operand> = fresh_variables.by_ref().take(row.len()).collect();
        cube.present.push((table, operands.clone()));

        let mut columns = itertools::izip!(operands, rules.columns(table), row);
        if matches!(table, (Aspect::Flying, _)) && addressees == Addressees::Ignored {
            // The addressee is the first column.
            columns.next();
        }
        for (operand, (class, sort), &value) in columns {
            for earlier in compared.iter().filter(|earlier| earlier.class == class) {
                let comparator = true_comparator(earlier.value, value, &sort);
                cube.tests.push((comparator, earlier.operand, operand));
            }
            compared.push(DiagramVariable { operand, class, value });
        }
    }
    cube
}

/// Returns the strongest comparison that holds between two values of a sort.
fn true_comparator(left: i64, right: i64, sort: &Sort) -> Comparator {
    match left.cmp(&right) {
        Ordering::Equal => Comparator::Eq,
        _ if *sort != Sort::Int => Comparator::Ne,
        Ordering::Less => Comparator::Lt,
        Ordering::Greater => Comparator::Gt,
    }
}

/// Reads the copies of some predicates as their tables.
fn plain_tables(copies: &EncodedFacts) -> BTreeMap<RelationAspect, PredicateId> {
    copies.iter().map(|(&predicate, &copy)| ((Aspect::Plain, predicate), copy)).collect()
}
