//! Rewrites a program so that its logs lose entries, and checks the result.

use crate::keywords::ReclaimVerdict;
use crate::ranges;
use crate::relations::Relations;
use crate::replaced::Versions;
use crate::select::{Part, Plan, Selection};
use crate::storage::{Stored, stored};
use crate::uses::Mutation;
use crate::write::{Rewrite, items};
use analysis::Analysis;
use dedalus::mutation::is_planted;
use dedalus::program::{Program, resolve};
use dedalus::syntax::ast::{Ast, Declaration, Item, ItemKind};
use dedalus::syntax::load::Input;
use dedalus::syntax::print::print;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use verify::answer::ReplayedViolation;
use verify::instance::{self};
use verify::plan::Until;
use verify::read::{Model, Read, read_trees};
use verify::{Basis, Problem, RuntimeFailure, decide};
use watershed::equiv::question::{Comparison, Demand, Difference, compare_by};
use watershed::rewrite::names::Names;

/// Options for `reclaim`.
#[derive(Debug, Clone, Copy)]
pub struct Options {
    /// The numbers of omissions and duplications in a run of the last check.
    pub faults: [u32; 2],
    /// Options for the searches.
    pub instance: instance::Options,
    /// A condition that is switched off, for tests.
    pub mutation: Option<Mutation>,
}

/// A program in which logs lose entries.
#[derive(Debug, Clone)]
pub struct Written {
    /// The text of the program.
    pub text: String,
    /// The number of rules before and after.
    pub rules: [usize; 2],
    /// Which logs lose entries, and which relations keep their facts.
    pub plan: Plan,
    /// The memories that are stored as ranges.
    pub ranges: Vec<String>,
    /// The rules and relations of the program before.
    pub relations: Relations,
    /// The relations of the new program that only grow, besides outputs. If there is none, live
    /// data bounds the storage.
    pub grows: Vec<String>,
}

/// The result of a comparison of the programs before and after.
#[derive(Debug)]
pub struct Compared {
    /// The result.
    pub comparison: Comparison,
    /// The number of ultimate models of each program.
    pub models: [usize; 2],
}

/// The answer of `reclaim`.
#[derive(Debug)]
pub struct Answer {
    /// The new program. It is the old one if no log can lose entries.
    pub written: Written,
    /// The declared keys and seals that do not hold.
    pub broken: Vec<ReplayedViolation>,
    /// The storage before and after, if there is a new program and it could be measured.
    pub storage: [Option<Stored>; 2],
    /// The checks of the new program. `None` if there is none, or if an earlier check was stopped.
    pub checks: Option<Checks>,
    /// The limit that stopped a check.
    pub bound: Option<Bound>,
}

impl Answer {
    /// Returns the verdict: `derived`, `nothing`, `violated` or `inconclusive`.
    pub fn verdict(&self) -> ReclaimVerdict {
        match self {
            answer if !answer.broken.is_empty() => ReclaimVerdict::Violated,
            answer if answer.bound.is_some() => ReclaimVerdict::Inconclusive,
            answer if answer.written.plan.freed.is_empty() => ReclaimVerdict::Nothing,
            _ => ReclaimVerdict::Derived,
        }
    }
}

impl Answer {
    /// Returns the text of the new program, if there is one. If it was not checked to the end, the
    /// first line says so.
    pub fn text(&self) -> Option<String> {
        let text = &self.written.text;
        match self.verdict() {
            ReclaimVerdict::Derived => Some(text.clone()),
            ReclaimVerdict::Inconclusive => {
                Some(watershed::rewrite::laid_out(format!("// not fully checked\n{text}")))
            }
            _ => None,
        }
    }

    /// Returns an outcome that only one of the programs has. This is a bug of the rewrite.
    pub fn difference(&self) -> Option<&Difference> {
        let checks = self.checks.as_ref()?;
        let compared = std::iter::once(&checks.outputs)
            .chain(checks.faults.iter().map(|(_, compared)| compared));
        compared.into_iter().find_map(|compared| match &compared.comparison {
            Comparison::Different(difference) => Some(&**difference),
            _ => None,
        })
    }
}

/// Writes the program in which as many logs as possible lose entries. The text is not checked yet.
pub fn write(program: &Program, trees: &[Ast], mutation: Option<Mutation>) -> Written {
    let mut relations = Relations::read(program, trees);
    if is_planted(mutation, Mutation::Key) {
        relations.identify_by_last_columns();
    }
    let names = Names::of(program, trees);
    let name = |relation: &str, part: Part| names.fresh(&format!("{relation}_{}", part.suffix()));
    let mut plan = Selection::new(program, &relations, mutation, &name).plan();
    let before = watershed::rewrite::items(program, trees);
    let rules_before = rules(&before);
    let after = match plan.freed.is_empty() {
        true => before,
        false => items(Rewrite::new(&relations, &plan, mutation, &name).lines(before), &relations),
    };
    let mut text = laid_out(after);
    loop {
        let (new, trees) = reread(&text, program);
        let (found, names) = (Relations::read(&new, &trees), Names::of(&new, &trees));
        let Some(versions) = Versions::find(&new, &found, mutation) else { break };
        for (log, _) in versions.replaced() {
            plan.kept.remove(log);
            plan.freed.insert(log.to_string(), Vec::new());
        }
        text = laid_out(items(
            versions.lines(watershed::rewrite::items(&new, &trees), &|name| names.fresh(name)),
            &found,
        ));
    }
    if plan.freed.is_empty() {
        let (grows, ranges) = (grows(&relations), Vec::new());
        return Written { text, rules: [rules_before; 2], plan, ranges, relations, grows };
    }
    let mut compressed = Vec::new();
    let mut tried: Vec<String> = Vec::new();
    loop {
        let (new, trees) = reread(&text, program);
        let items = watershed::rewrite::items(&new, &trees);
        let rules = [rules_before, rules(&items)];
        let found = Relations::read(&new, &trees);
        let Some(memory) =
            ranges::candidates(&found).into_iter().find(|name| !tried.contains(name))
        else {
            return Written {
                text,
                rules,
                plan,
                ranges: compressed,
                relations,
                grows: grows(&found),
            };
        };
        let names = Names::of(&new, &trees);
        let name = |part: &str| names.fresh(&format!("{memory}_{part}"));
        let shorter = laid_out(ranges::compress(&found, items, &memory, &name));
        // The program may now have a cycle through negation. Then the memory stays as it is.
        if parsed(&shorter, program, [0; 2]).0.program.is_some() {
            text = shorter;
            compressed.push(memory.clone());
        }
        tried.push(memory);
    }
}

fn reread(text: &str, program: &Program) -> (Program, Vec<Ast>) {
    let (new, trees) = parsed(text, program, [0; 2]);
    let why = new
        .diagnostics
        .iter()
        .find(|finding| finding.is_error())
        .map_or("", |finding| &finding.message);
    (
        new.program
            .unwrap_or_else(|| panic!("internal error: the new program has an error: {why}"))
            .0,
        trees,
    )
}

fn grows(relations: &Relations) -> Vec<String> {
    let grows =
        relations.all.iter().filter(|(_, relation)| relation.is_memory && !relation.is_observed);
    grows.map(|(name, _)| name.clone()).collect()
}

fn rules(items: &[Item]) -> usize {
    items.iter().filter(|item| matches!(item.kind, ItemKind::Rule(_))).count()
}

fn laid_out(items: Vec<Item>) -> String {
    watershed::rewrite::laid_out(print(&Ast { items, ..Ast::default() }))
}

/// Reads a program text with the deliveries of `program`, which the command line may have set. Runs
/// can have this number of omissions and duplications.
fn parsed(text: &str, program: &Program, [omissions, duplications]: [u32; 2]) -> (Read, Vec<Ast>) {
    let input = Input::Text { name: "<reclaimed>".to_string(), text: text.to_string() };
    let faults = resolve::Faults { omissions, duplications, ..resolve::Faults::default() };
    read_trees(&[input], &resolve::Options { faults, ..watershed::rewrite::options_like(program) })
}

/// The program before or after, without the promises that were checked.
struct Version<'p> {
    text: String,
    program: &'p Program,
}

impl<'p> Version<'p> {
    fn new(items: Vec<Item>, program: &'p Program) -> Self {
        let is_promise = |item: &Item| {
            matches!(
                item.kind,
                ItemKind::Declaration(
                    Declaration::Key(_)
                        | Declaration::Seal(..)
                        | Declaration::Lemma(_)
                        | Declaration::Hint(_)
                )
            )
        };
        let items = items.into_iter().filter(|item| !is_promise(item)).collect();
        Version { text: laid_out(items), program }
    }

    fn read(&self, faults: [u32; 2]) -> (Model, Relations) {
        let (read, trees) = parsed(&self.text, self.program, faults);
        let Some((program, analysis)) = read.program else {
            unreachable!("internal error: a program without its promises has errors");
        };
        let relations = Relations::read(&program, &trees);
        (Model { sources: read.sources, program, analysis }, relations)
    }
}

/// Returns the program before, and the one with this text.
fn versions<'p>(program: &'p Program, trees: &[Ast], text: &str) -> [Version<'p>; 2] {
    let (_, new) = parsed(text, program, [0; 2]);
    let items = [
        watershed::rewrite::items(program, trees),
        new.into_iter().flat_map(|tree| tree.items).collect(),
    ];
    items.map(|items| Version::new(items, program))
}

/// The results of the checks of a new program.
#[derive(Debug)]
pub struct Checks {
    /// Whether the outputs are the same.
    pub outputs: Compared,
    /// Whether each outcome with faults is one that the program before can have, with the numbers
    /// of omissions and duplications. If a limit stopped this, there are more comparisons with
    /// fewer faults.
    pub faults: Vec<([u32; 2], Compared)>,
}

/// Compares a program with the text of another one that should have the same outputs.
///
/// # Errors
/// Returns an error if a rule fails with a runtime error in some reachable step.
pub fn recheck(
    program: &Program,
    trees: &[Ast],
    text: &str,
    options: Options,
    budget: &Budget,
    watch: &mut dyn FnMut(Progress),
) -> Result<Checks, Box<RuntimeFailure>> {
    let versions = versions(program, trees, text);
    let mut compared = |faults: [u32; 2], demand| {
        let sides = versions.each_ref().map(|version| version.read(faults).0);
        let found = compare_by(&sides, demand, budget, options.instance, watch)
            .map_err(|(_, error)| error)?;
        Ok::<Compared, Box<RuntimeFailure>>(Compared {
            comparison: found.comparison,
            models: found.models,
        })
    };
    let outputs = compared([0; 2], Demand::Same)?;
    let [lost, doubled] = options.faults;
    let mut found = Vec::new();
    for tried in [options.faults, [lost, 0], [0, doubled]] {
        let is_known = tried == [0; 2] || found.iter().any(|(known, _)| *known == tried);
        if is_known || !matches!(outputs.comparison, Comparison::Same) {
            continue;
        }
        let with_faults = compared(tried, Demand::Included)?;
        let is_open = matches!(with_faults.comparison, Comparison::Open(_));
        found.push((tried, with_faults));
        if !is_open {
            break;
        }
    }
    Ok(Checks { outputs, faults: found })
}

/// Rewrites a program and checks the result.
///
/// # Errors
/// Returns an error if a rule fails with a runtime error in some reachable step.
///
/// # Panics
/// Panics if the programs differ in their outputs. That is an internal error, and better than a
/// program that loses data.
pub fn reclaim(
    program: &Program,
    analysis: &Analysis,
    trees: &[Ast],
    options: Options,
    budget: &Budget,
    watch: &mut dyn FnMut(Progress),
) -> Result<Answer, Box<RuntimeFailure>> {
    let answer = attempt(program, analysis, trees, options, budget, watch)?;
    if let Some(difference) = answer.difference() {
        panic!("internal error: the new program has another outcome: {:?}", difference.model);
    }
    Ok(answer)
}

/// Like [`reclaim`], but returns a wrong program instead of a panic. For tests.
///
/// # Errors
/// Returns the same errors as [`reclaim`].
pub fn attempt(
    program: &Program,
    analysis: &Analysis,
    trees: &[Ast],
    options: Options,
    budget: &Budget,
    watch: &mut dyn FnMut(Progress),
) -> Result<Answer, Box<RuntimeFailure>> {
    let written = write(program, trees, options.mutation);
    let storage = if written.plan.freed.is_empty() {
        [None, None]
    } else {
        versions(program, trees, &written.text).map(|version| {
            let (side, relations) = version.read([0; 2]);
            stored(&side.program, &relations, budget)
        })
    };
    let mut answer = Answer { written, broken: Vec::new(), storage, checks: None, bound: None };
    if program.properties.iter().any(|property| property.promise.is_some()) {
        let promises = Problem::new(program, analysis)
            .without_outcome()
            .with_properties(|one| one.promise.is_some());
        let plan = verify::Plan::CHECK.until(Until::AllDecided).searching(options.instance);
        let checked = decide(&promises, plan, budget, watch)?;
        answer.broken = checked.violations;
        if !answer.broken.is_empty() {
            return Ok(answer);
        }
        if let Basis::Bound(bound) = checked.basis {
            answer.bound = Some(bound);
            return Ok(answer);
        }
    }
    if answer.written.plan.freed.is_empty() {
        return Ok(answer);
    }
    let checks = recheck(program, trees, &answer.written.text, options, budget, watch)?;
    let first =
        std::iter::once(&checks.outputs).chain(checks.faults.first().map(|(_, compared)| compared));
    answer.bound = first.into_iter().find_map(|compared| match compared.comparison {
        Comparison::Open(bound) => Some(bound),
        _ => None,
    });
    answer.checks = Some(checks);
    Ok(answer)
}
