//! Tells how a goal could fail, from the last model of the solver. No run need be like this.

use super::rules::{Role, Rules};
use crate::refute::{Picture, Shown};
use crate::terms::Head;
use dedalus::program::{Program, Spelling};
use std::collections::BTreeMap;

/// The maximum number of lines of a story.
const MAX_LINES: usize = 16;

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
    /// Whether the prover has ended because the model violates no axiom that it tried, and not because its work was used up.
    pub is_saturated: bool,
}

impl Story {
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
            let is_it =
                |fact: &&Shown| matches!(constant.term.head(), Head::Function(function) if *function == fact.function);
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
        } else if self.rules.numbers.contains(&class) && class != self.rules.node_class {
            return value.to_string();
        }
        let mut names =
            (1..).map(|number| format!("{}{number}", if class == self.rules.node_class { 'n' } else { 'v' }));
        let is_free =
            |name: &String| self.program.symbols.get(name).is_none() && self.known.values().all(|taken| taken != name);
        let name = names.find(is_free).unwrap_or_default();
        self.known.insert((class, value), name.clone());
        name
    }

    /// Returns a fact of a predicate for a relation. Its time is left out.
    fn fact(&mut self, predicate: usize, arguments: &[i64]) -> Option<String> {
        let own = &self.rules.predicates[predicate];
        let mut columns: Vec<String> =
            own.classes.iter().zip(arguments).map(|(&class, &value)| self.value(class, value)).collect();
        if self.program.spelling == Spelling::Hash && !self.program.environment.unlocated.contains(&own.relation?) {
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
pub fn of_run(program: &Program, rules: &Rules, picture: &Picture, is_saturated: bool) -> Story {
    let mut names = Names::new(program, rules, picture);
    // For each fact that is shown, its text and its causes. The last entry has the roots.
    let count = picture.facts.len();
    let mut tree: Vec<(String, Vec<usize>)> = vec![Default::default(); count + 1];
    let mut shown: Vec<Option<usize>> = vec![None; count];
    for (at, fact) in picture.facts.iter().enumerate().filter(|(_, fact)| fact.is_asked) {
        let mut effects = std::iter::successors(fact.effect, |&effect| picture.facts[effect].effect).take(count);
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
        shown[at] =
            Some(parent).filter(is_repeated).or_else(|| tree[parent].1.iter().copied().find(is_repeated)).or(Some(at));
        if shown[at] == Some(at) {
            let is_open = !fact.is_explained && rules.predicates[predicate].role != Role::Input;
            tree[at].0 = if is_open { text + " ← …" } else { text };
            tree[parent].1.push(at);
        }
    }
    let (mut lines, mut open): (Vec<Line>, Vec<(usize, usize)>) =
        (Vec::new(), tree[count].1.iter().rev().map(|&root| (root, 0)).collect());
    let max_depth = (1..MAX_LINES).take_while(|&depth| size(&tree, count, depth + 1) <= MAX_LINES).last().unwrap_or(1);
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
        open.extend(tree[at].1.iter().rev().filter(|_| depth + 1 < max_depth).map(|&cause| (cause, depth + 1)));
        lines.push(Line { depth, text });
    }
    Story { lines, is_saturated }
}

/// Returns about the number of lines for the causes of a fact, up to a depth.
fn size(tree: &[(String, Vec<usize>)], mut at: usize, depth: usize) -> usize {
    while let ([only], false) = (&tree[at].1[..], tree[at].0.is_empty()) {
        at = *only;
    }
    if depth == 0 { 0 } else { tree[at].1.iter().map(|&cause| 1 + size(tree, cause, depth - 1)).sum() }
}

/// Returns a state and a step of a model. `labels` has the words for a predicate, and the predicate of its relation.
pub fn of_step(
    program: &Program,
    rules: &Rules,
    labels: &BTreeMap<usize, (&'static str, usize)>,
    picture: &Picture,
) -> Story {
    let (mut names, mut parts) = (Names::new(program, rules, picture), [Vec::new(), Vec::new(), Vec::new()]);
    let actor = picture
        .facts
        .iter()
        .find(|fact| fact.function.name == "actor")
        .map(|fact| names.value(rules.node_class, fact.value));
    for (fact, (_, at)) in
        picture.facts.iter().filter(|fact| fact.value == 1).filter_map(|fact| Some((fact, owner(rules, fact)?)))
    {
        match labels.get(&at) {
            Some(&("receives ", of)) => parts[1].extend(names.fact(of, &fact.arguments)),
            Some(&(words, of)) => parts[0].extend(names.fact(of, &fact.arguments).map(|text| format!("{words}{text}"))),
            None if fact.is_asked => parts[2].extend(names.fact(at, &fact.arguments)),
            None => {}
        }
    }
    let titles =
        ["in a state with".to_string(), format!("{} receives", actor.unwrap_or_default()), "and derives".to_string()];
    let line = |(title, facts): (String, Vec<String>)| Line {
        depth: 0,
        text: format!("{title} {}", if facts.is_empty() { "nothing".to_string() } else { facts.join(", ") }),
    };
    Story { lines: titles.into_iter().zip(parts).map(line).collect(), is_saturated: true }
}
