//! Shows a state, or a step between two states, in the notation of traces:
//!
//! ```text
//! State
//!   n1  cache(version: 0)
//!   db  row(version: 0)
//! Step
//!   db  input set  −row(version: 0); +row(version: 1)
//! State after it
//!   n1  cache(version: 0)
//!   db  row(version: 1)
//! ```

use super::plain_tables;
use crate::counterexample::CounterexampleLine;
use crate::counterexample::printer::ModelPrinter;
use crate::cubes::{Aspect, NumericFacts, RelationAspect};
use crate::encoding::EncodedFacts;
use crate::induction::{Induction, Obligation, ShownFacts};
use crate::system::Version;
use crate::translate::{
    AggregateKind, ArrivalKind, ClausalProgram, PredicateId, PredicateKind, predicate_of,
    remembered_message, user_relation,
};
use dedalus::program::connections::WIRE_COLUMNS;
use dedalus::program::{ConnectionPart, Program};
use itertools::Itertools as _;
use smt::instantiation::PartialModel;
use std::collections::BTreeMap;

/// The facts of a node are wrapped after this many characters.
const WIDTH: usize = 90;

/// Texts about nodes, by the name of the node. Facts without a location have the empty name.
type TextsByNode = BTreeMap<String, Vec<String>>;

/// Returns the states of a counterexample, and its step if the obligation is about one.
pub(super) fn lines(
    induction: &Induction<'_, '_>,
    obligation: &Obligation,
    model: &PartialModel,
    printer: &mut ModelPrinter<'_>,
) -> Vec<CounterexampleLine> {
    let Some(actor) = model.facts.iter().find(|fact| fact.function.name == "actor") else {
        return Vec::new();
    };
    let program = induction.context.program;
    let rules = &*obligation.encoding.program;
    let mut writer = TraceWriter { program, rules, obligation, model, printer, lines: Vec::new() };

    let is_static = |&(_, predicate): &RelationAspect| obligation.encoding.is_static(predicate);
    let changing = |mut tables: BTreeMap<RelationAspect, PredicateId>| {
        tables.retain(|table, _| !is_static(table));
        tables
    };
    let mut given = induction.visible_tables(obligation.aspects, None);
    given.retain(|table, _| is_static(table));
    let given = writer.state(&given);
    if !given.is_empty() {
        writer.add_section("Given", given);
    }

    let before = writer.state(&changing(induction.visible_tables(obligation.aspects, None)));
    writer.add_section("State", before);
    if obligation.is_about_step {
        let node = writer.node(actor.value);
        let trigger = writer.trigger(induction, actor.value);
        // Unless the query asks for all effects, its model has only those that the violation needs.
        if obligation.encoding.also_reported.is_empty() {
            writer.add_section("Step", [(node, vec![trigger])].into());
        } else {
            let mut step = writer.effects(induction, actor.value);
            step[0] = format!("{trigger}  {}", step[0]);
            writer.add_section("Step", [(node, step)].into());
            let after = writer.state(&changing(induction.tables_in(Version::After)));
            writer.add_section("State after it", after);
        }
    }
    if let Some(ShownFacts { label, copies, .. }) = &obligation.conclusion {
        let facts = writer.state(&plain_tables(copies));
        writer.add_section(label, facts);
    }
    if obligation.second.is_some() {
        let second = writer.state(&changing(induction.second_tables(obligation)));
        writer.add_section(
            if obligation.is_prophetic { "Later on" } else { "In another run" },
            second,
        );
    }
    writer.lines
}

struct TraceWriter<'w, 'm> {
    program: &'w Program,
    rules: &'w ClausalProgram,
    obligation: &'w Obligation,
    model: &'w PartialModel,
    printer: &'w mut ModelPrinter<'m>,
    lines: Vec<CounterexampleLine>,
}

impl TraceWriter<'_, '_> {
    fn add_section(&mut self, heading: &str, texts: TextsByNode) {
        let heading =
            if texts.is_empty() { format!("{heading}: no facts") } else { heading.to_string() };
        self.lines.push(CounterexampleLine { depth: 0, text: heading });
        let width = texts.keys().map(String::len).max().unwrap_or(0);
        for (node, texts) in texts {
            let wrapped = texts.into_iter().coalesce(|line, text| {
                if line.len() + text.len() < WIDTH {
                    Ok(format!("{line}; {text}"))
                } else {
                    Err((line, text))
                }
            });
            for (index, line) in wrapped.enumerate() {
                let node = if index == 0 { node.as_str() } else { "" };
                let text = if width == 0 { line } else { format!("{node:width$}  {line}") };
                self.lines.push(CounterexampleLine { depth: 1, text });
            }
        }
    }

    fn state(&mut self, tables: &BTreeMap<RelationAspect, PredicateId>) -> TextsByNode {
        let facts = NumericFacts::in_model(&self.obligation.encoding.rules, tables, self.model);
        let mut texts = TextsByNode::new();
        for (&(aspect, predicate), rows) in &facts.rows {
            // What is stored or in flight has obviously held or been sent.
            let implied = match aspect {
                Aspect::Ever => facts.rows_of((Aspect::Kept, predicate)),
                Aspect::Sent => facts.rows_of((Aspect::Flying, predicate)),
                _ => &[],
            };
            for row in rows.iter().filter(|row| !implied.contains(row)) {
                let Some(fact) = self.fact(predicate, &row.values) else { continue };
                let node = if self.has_location(predicate) {
                    self.node(row.values[0])
                } else {
                    String::new()
                };
                let prefix = if aspect == Aspect::Kept { "" } else { aspect.prefix() };
                texts.entry(node).or_default().push(format!("{prefix}{fact}"));
            }
        }
        texts
    }

    fn trigger(&mut self, induction: &Induction<'_, '_>, actor: i64) -> String {
        let mut arrivals = induction.system.batch.clone();
        arrivals.extend(&induction.system.delivered);
        let mut texts = Vec::new();
        for (predicate, row) in self.rows(&arrivals).into_iter().filter(|(_, row)| row[0] == actor)
        {
            let input = self
                .program
                .environment
                .inputs
                .iter()
                .find(|rule| predicate_of(rule.offer) == predicate);
            if let Some(rule) = input.filter(|it| self.program.serves_connections(it.offer)) {
                let verb = if rule.is_fair { "ends" } else { "BREAKS" };
                texts.push(format!("a connection {verb}"));
                continue;
            }
            let prefix = match (input, self.rules[predicate].arrival) {
                (Some(rule), _) if rule.is_fair => "must ",
                (_, Some(ArrivalKind::Message)) => "",
                (_, Some(ArrivalKind::Timer)) => "timer ",
                (_, Some(ArrivalKind::Offer) | None) => "input ",
            };
            texts.extend(self.fact(predicate, &row).map(|fact| format!("{prefix}{fact}")));
        }
        if texts.is_empty() { "idle".to_string() } else { texts.join(", ") }
    }

    fn effects(&mut self, induction: &Induction<'_, '_>, actor: i64) -> Vec<String> {
        let system = &induction.system;
        let [before, after] =
            [Version::Before, Version::After].map(|version| self.rows(&system.kept(version)));
        let mut texts = Vec::new();
        for (sign, rows, others) in [('−', &before, &after), ('+', &after, &before)] {
            for (predicate, row) in
                rows.iter().filter(|row| row.1[0] == actor && !others.contains(row))
            {
                texts.extend(self.fact(*predicate, row).map(|fact| format!("{sign}{fact}")));
            }
        }

        for (predicate, row) in self.rows(&system.step.sent) {
            let Some(fact) = self.fact(predicate, &row) else { continue };
            match self.rules[predicate].arrival {
                Some(ArrivalKind::Message) => {
                    texts.push(format!("sends {fact} to {}", self.node(row[0])))
                }
                Some(ArrivalKind::Timer) => texts.push(format!("sets {fact}")),
                Some(ArrivalKind::Offer) | None => {}
            }
        }
        if self
            .rows(&system.batch)
            .iter()
            .any(|(predicate, row)| Some(*predicate) == self.rules.restarts && row[0] == actor)
        {
            texts.push("restarts".to_string());
        }
        if texts.is_empty() { vec!["no change".to_string()] } else { texts }
    }

    /// Returns the rows that the model gives to some copies, each with its predicate.
    fn rows(&self, copies: &EncodedFacts) -> Vec<(PredicateId, Vec<i64>)> {
        let facts = NumericFacts::in_model(
            &self.obligation.encoding.rules,
            &plain_tables(copies),
            self.model,
        );
        facts
            .rows
            .into_iter()
            .flat_map(|((_, predicate), rows)| {
                Vec::from_iter(rows.iter().map(|row| (predicate, row.values.to_vec())))
            })
            .collect()
    }

    fn node(&mut self, value: i64) -> String {
        self.printer.name_value(self.rules.node_class, value)
    }

    /// Whether the first column of a predicate is a node, under which its facts are listed.
    fn has_location(&self, predicate: PredicateId) -> bool {
        let declaration = &self.rules[predicate];
        let is_located_view = declaration.is_static()
            && declaration.classes.first() == Some(&self.rules.node_class)
            && declaration.relation.is_some_and(|relation| {
                declaration.classes.len() > self.program.relation(relation).arity
            });
        declaration.is_located || is_located_view
    }

    /// Prints a row without its location, or returns `None` if users do not know its predicate.
    fn fact(&mut self, predicate: PredicateId, row: &[i64]) -> Option<String> {
        if Some(predicate) == self.rules.restarted {
            return Some("restarted".to_string());
        }
        let message = remembered_message(self.program, predicate);
        let wire = self.program.relation_ids().find(|&id| {
            predicate_of(id) == predicate
                && self.program.connection_part(id) == Some(ConnectionPart::Wire)
        });
        let relation =
            message.or(wire).or_else(|| user_relation(self.program, self.rules, predicate))?;
        let declaration = &self.rules[predicate];
        let location = usize::from(self.has_location(predicate));
        let columns = declaration.classes.iter().zip(row).skip(location);
        let mut values: Vec<String> =
            columns.map(|(&class, &value)| self.printer.name_value(class, value)).collect();
        if wire.is_some() {
            let columns = values.split_off(WIRE_COLUMNS).into_iter().map(Some).collect();
            let fact = self.program.spell_atom(self.program.source_relation(relation), columns);
            return Some(format!("{fact} from {} on connection {}", values[0], values[1]));
        }
        if message.is_some() {
            let receiver = values.remove(0);
            let fact = self.program.spell_atom(relation, values.into_iter().map(Some).collect());
            return Some(format!("once {fact} to {receiver}"));
        }
        if self.rules.predicates[relation].kind
            == PredicateKind::Aggregate(AggregateKind::Collection, predicate)
            && let Some(element) = values.last_mut()
        {
            *element = format!("{{{element}}}");
        }
        if let Some(constant) = self.program.size_constant(relation) {
            return Some(format!("{constant} == {}", values.last()?));
        }

        let fact = self.program.spell_atom(relation, values.into_iter().map(Some).collect());
        Some(match row[declaration.classes.len()..] {
            [sender, position] => format!("{fact} from {} [{position}]", self.node(sender)),
            _ => fact,
        })
    }
}
