//! Tells how a goal could fail, from the last model of the solver. No run need be like this.

use crate::induction::cubes::Facts;
use crate::induction::{Induction, Obligation, cubes};
use crate::smt::instantiation::{Picture, Shown};
use crate::smt::terms::Head;
use crate::translate::rules::{Role, Rules, STAMP, Summary};
use dedalus::program::cube::{Aspect, Cube, Operand, Table};
use dedalus::program::{Comparator, Feature, Program, RelationId, Spelling};
use std::collections::BTreeMap;

/// The maximum number of lines of a story.
const MAX_LINES: usize = 16;

/// The label for the facts that a step carries on. Only the new ones are shown.
pub const STORES: &str = "it stores";

/// A fact with its chain of single causes, or a part of a state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// The line is a cause of the nearest line before it that is less deep.
    pub depth: usize,
    /// The text.
    pub text: String,
}

/// What the solver has in mind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Story {
    /// The causes of the violation, or a state and a step after which the goal fails.
    pub lines: Vec<Line>,
    /// What the prover could not show, if the lines are a counterexample to one obligation.
    pub obligation: Option<String>,
    /// The body of a lemma that would exclude this counterexample, and that no simulated state
    /// matches.
    pub candidate: Option<String>,
    /// If it is about a state and some updates: whether a simulated run has such facts, with these
    /// updates in flight.
    pub is_reached: Option<bool>,
}

impl Story {
    /// Creates a story without a counterexample.
    pub(crate) fn failed(obligation: &str) -> Story {
        Story {
            lines: Vec::new(),
            obligation: Some(obligation.to_string()),
            candidate: None,
            is_reached: None,
        }
    }

    /// Iterates over the lines, each with its indentation.
    pub fn texts(&self) -> impl Iterator<Item = String> {
        self.lines.iter().map(|line| format!("{}{}", "  ".repeat(line.depth), line.text))
    }
}

/// Gives the values of a model names.
struct Names<'n> {
    program: &'n Program,
    rules: &'n Rules,
    /// By class and value.
    known: BTreeMap<(usize, i64), String>,
}

impl<'n> Names<'n> {
    fn new(program: &'n Program, rules: &'n Rules, picture: &Picture) -> Self {
        let mut known = BTreeMap::new();
        for constant in &rules.constants {
            let is_it = |fact: &&Shown| matches!(constant.term.head(), Head::Function(function) if *function == fact.function);
            known.extend(
                picture
                    .facts
                    .iter()
                    .find(is_it)
                    .map(|fact| ((constant.class, fact.value), program.show_value(constant.value))),
            );
        }
        Names { program, rules, known }
    }

    fn value(&mut self, class: usize, value: i64) -> String {
        if let Some(name) = self.known.get(&(class, value)) {
            return name.clone();
        } else if class == STAMP
            || self.rules.numbers.contains(&class) && class != self.rules.node_class
        {
            return value.to_string();
        }
        let mut names = (1..).map(|number| {
            format!("{}{number}", if class == self.rules.node_class { 'n' } else { 'v' })
        });
        let is_free = |name: &String| {
            self.program.symbols.get(name).is_none()
                && self.known.values().all(|taken| taken != name)
        };
        let name = names.find(is_free).unwrap_or_default();
        self.known.insert((class, value), name.clone());
        name
    }

    /// Returns what a model says about the elements and the fields of the values that have names so
    /// far.
    fn contents(&mut self, picture: &Picture) -> Vec<String> {
        let mut texts = Vec::new();
        for ((class, value), name) in self.known.clone() {
            let Some(fields) = self.rules.compounds.get(&class) else { continue };
            let mut columns =
                self.rules.predicates.iter().flat_map(|own| own.classes.iter().zip(&own.sorts));
            let sort = columns.find(|column| *column.0 == class).map(|column| column.1);
            for Shown { function, arguments, value: result, .. } in &picture.facts {
                let is_member =
                    function.name.starts_with("in/") && *result == 1 && arguments[1..] == [value];
                let is_tuple = function.name.starts_with("tuple/") && *result == value;
                if is_member
                    && function.parameters.last() == sort
                    && let Some(&elements) = fields.get(&(0, 0))
                {
                    texts.push(format!("{} in {name}", self.value(elements, arguments[0])));
                } else if is_tuple && Some(&function.result) == sort {
                    let field =
                        |(at, &own)| Some(self.value(*fields.get(&(arguments.len(), at))?, own));
                    let row: Option<Vec<String>> =
                        arguments.iter().enumerate().map(field).collect();
                    texts.extend(row.map(|row| format!("{name} == ({})", row.join(", "))));
                }
            }
        }
        texts
    }

    /// Returns a row of a table, unless its predicate is a generated one. The step that sent a
    /// message is shown only if it matters.
    fn atom(
        &mut self,
        table @ (aspect, at): Table,
        values: &[i64],
        facts: &Facts,
    ) -> Option<String> {
        let relation = relation(self.program, self.rules, at)?.0 as usize;
        let data = self.rules.predicates[at].sorts.len();
        let copies =
            facts.of(table).iter().filter(|row| row.values.starts_with(&values[..data])).count();
        let is_stamped = copies > 1 || self.program.has(Feature::Fifo);
        let width = if is_stamped { values.len() } else { values.len().min(data + 1) };
        let columns = self.rules.columns(table).into_iter().zip(&values[..width]);
        let mut texts: Vec<String> =
            columns.map(|((class, _), &value)| self.value(class, value)).collect();
        if self.rules.predicates[relation].role == Role::Aggregate(Summary::Collection, at) {
            texts[data - 1] = format!("{{{}}}", texts[data - 1]);
        }
        Some(cubes::show_atom(self.program, self.rules, (aspect, relation), texts))
    }

    /// Returns a fact of a predicate for a relation. Its time is left out.
    fn fact(&mut self, predicate: usize, arguments: &[i64]) -> Option<String> {
        let own = &self.rules.predicates[predicate];
        let mut columns: Vec<String> = own
            .classes
            .iter()
            .zip(arguments)
            .map(|(&class, &value)| self.value(class, value))
            .collect();
        if self.program.spelling == Spelling::Hash
            && !self.program.environment.unlocated.contains(&own.relation?)
        {
            columns
                .iter_mut()
                .take(own.classes.len() - self.program.relation(own.relation?).arity)
                .for_each(|node| node.insert(0, '#'));
        }
        Some(format!("{}({})", self.program.relation(own.relation?).name, columns.join(", ")))
    }
}

/// Returns the word and the predicate of a function that belongs to one.
fn owner<'f>(rules: &Rules, fact: &'f Shown) -> Option<(&'f str, usize)> {
    let (word, name) = fact.function.name.split_once('.')?;
    Some((word, rules.predicates.iter().position(|predicate| predicate.name == name)?))
}

/// Returns the tree of causes in a model.
pub fn of_run(program: &Program, rules: &Rules, picture: &Picture) -> Story {
    let mut names = Names::new(program, rules, picture);
    // For each fact that is shown, its text and its causes. The last entry has the roots.
    let count = picture.facts.len();
    let mut tree: Vec<(String, Vec<usize>)> = vec![Default::default(); count + 1];
    let mut shown: Vec<Option<usize>> = vec![None; count];
    for (at, fact) in picture.facts.iter().enumerate().filter(|(_, fact)| fact.is_asked) {
        let mut effects =
            std::iter::successors(fact.effect, |&effect| picture.facts[effect].effect).take(count);
        // Other facts only keep some rule from deriving its head.
        if !picture.facts[effects.clone().last().unwrap_or(at)].is_root {
            continue;
        }
        let parent = effects.find_map(|effect| shown[effect]).unwrap_or(count);
        let Some((word, predicate)) =
            owner(rules, fact).filter(|(word, _)| ["r", "r@2", "ever", "ever@2"].contains(word))
        else {
            continue;
        };
        let Some(mut text) = names.fact(predicate, &fact.arguments) else { continue };
        if word.ends_with('2') {
            text.push_str(" in the other run");
        }
        let is_repeated = |other: &usize| tree[*other].0.trim_end_matches(" ← …") == text;
        shown[at] = Some(parent)
            .filter(is_repeated)
            .or_else(|| tree[parent].1.iter().copied().find(is_repeated))
            .or(Some(at));
        if shown[at] == Some(at) {
            let is_open = !fact.is_explained && rules.predicates[predicate].role != Role::Input;
            tree[at].0 = if is_open { text + " ← …" } else { text };
            tree[parent].1.push(at);
        }
    }
    let (mut lines, mut open): (Vec<Line>, Vec<(usize, usize)>) =
        (Vec::new(), tree[count].1.iter().rev().map(|&root| (root, 0)).collect());
    let max_depth = (1..MAX_LINES)
        .take_while(|&depth| size(&tree, count, depth + 1) <= MAX_LINES)
        .last()
        .unwrap_or(1);
    while let Some((mut at, depth)) = open.pop().filter(|_| lines.len() < 2 * MAX_LINES) {
        let mut text = tree[at].0.clone();
        while let [only] = tree[at].1[..]
            && text.len() < 80
        {
            (at, text) = (only, format!("{} ← {}", text.trim_end_matches(" ← …"), tree[only].0));
        }
        if !tree[at].1.is_empty() {
            text = format!(
                "{}{}",
                text.trim_end_matches(" ← …"),
                if depth + 1 < max_depth { ", because" } else { " ← …" }
            );
        }
        open.extend(
            tree[at]
                .1
                .iter()
                .rev()
                .filter(|_| depth + 1 < max_depth)
                .map(|&cause| (cause, depth + 1)),
        );
        lines.push(Line { depth, text });
    }
    Story { lines, obligation: None, candidate: None, is_reached: None }
}

/// Returns about the number of lines for the causes of a fact, up to a depth.
fn size(tree: &[(String, Vec<usize>)], mut at: usize, depth: usize) -> usize {
    while let ([only], false) = (&tree[at].1[..], tree[at].0.is_empty()) {
        at = *only;
    }
    if depth == 0 {
        0
    } else {
        tree[at].1.iter().map(|&cause| 1 + size(tree, cause, depth - 1)).sum()
    }
}

/// Returns the relation that users know a predicate by. That of parts is the one that merges them.
pub fn relation(program: &Program, rules: &Rules, at: usize) -> Option<RelationId> {
    let whole = rules
        .predicates
        .iter()
        .find(|whole| matches!(whole.role, Role::Aggregate(_, parts) if parts == at));
    let input = program.environment.inputs.iter().find(|rule| rule.offer.0 as usize == at);
    input.map(|rule| rule.relation).or(whole.unwrap_or(&rules.predicates[at]).relation)
}

/// Returns the counterexample to an obligation: a state, and what the labels of the obligation say
/// about it.
pub fn of_step(
    induction: &mut Induction<'_, '_>,
    obligation: &Obligation,
    picture: &Picture,
    candidate: Option<&Cube>,
) -> Story {
    let (program, rules) = (induction.prover.task.program, &*obligation.encoding.program);
    let mut names = Names::new(program, rules, picture);
    let is_input = |fact: &Shown| {
        owner(rules, fact).is_some_and(|(_, at)| rules.predicates[at].role == Role::Input)
    };
    let is_relevant = |fact: &&Shown| {
        fact.is_asked || is_input(fact) || fact.function.result != crate::smt::terms::Sort::Bool
    };
    let relevant = Picture { facts: picture.facts.iter().filter(is_relevant).cloned().collect() };
    let facts = |copies: BTreeMap<Table, usize>| {
        Facts::in_model(&obligation.encoding.rules, &copies, &relevant)
    };
    let mut given = facts(induction.readable(obligation.aspects, obligation.reordered.as_ref()));
    let state = Facts { rows: given.rows.split_off(&(Aspect::Kept, 0)), ..Facts::default() };
    let mut parts = vec![("given", given), ("state", state)];
    for (words, copies) in &obligation.labels {
        parts.push((
            words,
            facts(copies.iter().map(|(&at, &copy)| ((Aspect::Plain, at), copy)).collect()),
        ));
    }
    let rows = parts
        .iter()
        .flat_map(|(_, facts)| &facts.rows)
        .flat_map(|(table, rows)| rows.iter().map(move |row| (*table, row)));
    let values = rows.flat_map(|(table, row)| {
        rules.columns(table).into_iter().map(|(class, _)| class).zip(row.values.clone())
    });
    // Names follow the order of the values, which may be what matters.
    std::collections::BTreeSet::from_iter(values)
        .into_iter()
        .for_each(|(class, value)| _ = names.value(class, value));
    let mut story = Story::failed(&obligation.title);
    let mut table: Vec<(&str, Vec<String>)> = Vec::new();
    for (words, facts) in &parts {
        let rows = facts
            .rows
            .iter()
            .flat_map(|(table, rows)| rows.iter().map(move |row| (*table, &row.values)));
        let mut texts: Vec<String> =
            rows.filter_map(|(table, values)| names.atom(table, values, facts)).collect();
        texts.retain(|text| *words != STORES || !table[1].1.contains(&format!("kept {text}")));
        table.push((words, texts));
    }
    table.push(("where", names.contents(picture)));
    if relevant.facts.iter().any(|fact| fact.function.name.starts_with("size/")) {
        table.push((
            "note",
            vec![
                "counts and sums may not match these facts, because the prover only compares them"
                    .to_string(),
            ],
        ));
    }
    story.lines = tabulate(table);
    // A simulated state with the same order of values need not give a function the same results, or
    // a set the same members.
    let is_opaque = picture
        .facts
        .iter()
        .any(|fact| ["function!", "in/"].iter().any(|kind| fact.function.name.starts_with(kind)));
    if induction.allowance > 0
        && obligation.reordered.is_some()
        && !is_opaque
        && !story.lines.is_empty()
    {
        let updates = parts
            .iter()
            .filter(|(words, _)| words.starts_with("update") || *words == "other updates")
            .map(|(_, facts)| facts);
        // After a refutation, any replica shows the race. Without one, an update that only others
        // await would be a false alarm.
        let cube = diagram(rules, &parts[1].1, updates, induction.prover.limits.guesses);
        story.is_reached = Some(induction.is_sampled(&cube));
    }
    Story { candidate: candidate.map(|cube| cubes::show(cube, program, rules)), ..story }
}

/// Returns labeled facts as aligned lines, unless they are too many to read.
fn tabulate(mut table: Vec<(&str, Vec<String>)>) -> Vec<Line> {
    table.retain(|(_, texts)| !texts.is_empty());
    let width = table.iter().map(|(words, _)| words.len()).max().unwrap_or(0);
    let mut lines = Vec::new();
    for (mut words, texts) in table {
        for texts in texts.chunks(3) {
            lines.push(Line {
                depth: 0,
                text: format!("{:width$}  {}", std::mem::take(&mut words), texts.join(", ")),
            });
        }
    }
    if lines.len() > MAX_LINES { Vec::new() } else { lines }
}

/// Returns the cube that has the facts of a state and some updates in flight, with values that
/// compare in the same way.
fn diagram<'f>(
    rules: &Rules,
    state: &'f Facts,
    updates: impl Iterator<Item = &'f Facts>,
    compares_addressees: bool,
) -> Cube {
    let flying =
        updates.flat_map(|facts| &facts.rows).map(|((_, at), rows)| ((Aspect::Flying, *at), rows));
    let (mut cube, mut columns) = (Cube::default(), Vec::<(usize, i64)>::new());
    for (table, rows) in state.rows.iter().map(|(table, rows)| (*table, rows)).chain(flying) {
        for row in rows {
            cube.present.push((
                table,
                (columns.len()..).take(row.values.len()).map(Operand::Variable).collect(),
            ));
            let skipped = usize::from(table.0 == Aspect::Flying && !compares_addressees);
            columns.resize(columns.len() + skipped, (STAMP, 0));
            for ((class, sort), &value) in
                rules.columns(table).into_iter().zip(&row.values).skip(skipped)
            {
                for (other, &(_, known)) in
                    columns.iter().enumerate().filter(|(_, column)| column.0 == class)
                {
                    let order = if known < value { Comparator::Lt } else { Comparator::Gt };
                    let differs =
                        if sort == crate::smt::terms::Sort::Int { order } else { Comparator::Ne };
                    cube.tests.push((
                        if known == value { Comparator::Eq } else { differs },
                        Operand::Variable(other),
                        Operand::Variable(columns.len()),
                    ));
                }
                columns.push((class, value));
            }
        }
    }
    cube
}
