//! Prints every program of the project as `expand`, `coordinate` and `reclaim` do, and reads the
//! result again.

use blazes::coordinate::rewrite::{ChannelGraph, CoordinationPlan, SealMethod, rewrite};
use blazes::coordinate::seal_everything;
use classifier::{Analysis, Class};
use dedalus::diagnostic::render::render;
use dedalus::program::{HelperKind, Program};
use model::{Model, ResolveOptions};
use questions::rewrite::{Draft, print_as_written, print_expanded};
use rayon::prelude::*;
use semantics::budget::Budget;
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use support::load::Source;
use support::repository::{PROGRAM_FOLDERS, files_below, root};
use support::seeds;
use syntax::ast::{Declaration, ItemKind, all_items};
use verify::read::{ReadResult, compound_node_error};
use verify::{Plan, Problem, Verdict, decide};

struct Subject {
    model: Model,
    program: Program,
    analysis: Analysis,
    /// Whether it has unknown inputs, for which `program` has stand-ins.
    is_open: bool,
}

impl Subject {
    /// Returns the errors if the program is invalid.
    fn read(source: Source) -> Result<Subject, String> {
        let options = ResolveOptions { limits_inputs: true, ..ResolveOptions::default() };
        let (ReadResult { sources, program, diagnostics, open }, model) =
            source.with_options(&options).read_model();
        let is_open = open.is_some();
        let analyzed = program.or(open.map(|open| (open.program, open.analysis)));
        let (program, analysis) = analyzed.ok_or_else(|| render(&sources, &diagnostics, false))?;
        Ok(Subject { model, program, analysis, is_open })
    }

    fn reread(text: &str) -> Result<Subject, String> {
        Subject::read(Source::text(text)).map_err(|errors| format!("{errors}\n{text}"))
    }

    fn can_be_rewritten(&self) -> bool {
        !self.is_open
            && !self.program.nodes.is_empty()
            && compound_node_error(&self.program, "").is_none()
    }

    /// Returns the verdict, if a small search finds one.
    fn verdict(&self) -> Option<Verdict> {
        let is_bounded = self.program.may_rules().all(|input| input.limit.is_some());
        if !self.can_be_rewritten() || !is_bounded {
            return None;
        }
        let budget = Budget {
            max_states: 500,
            max_transitions: 2_000,
            // Some programs derive facts without end in a single step.
            max_facts: 1_000,
            ..Budget::default()
        };
        let problem = Problem::new(&self.program, &self.analysis);
        let answer = decide(&problem, Plan::CHECK.without_proofs(), &budget, &mut |_| ()).ok()?;
        (answer.verdict != Verdict::Inconclusive).then_some(answer.verdict)
    }

    /// Returns the rules, and the declarations that are shorthands, as the author wrote them.
    fn written_items(&self) -> BTreeSet<String> {
        let texts = all_items(&self.model.parsed).filter_map(|item| match &item.kind {
            ItemKind::Rule(rule) => Some(rule.to_string()),
            ItemKind::Declaration(it @ (Declaration::Table(_) | Declaration::Converge(..))) => {
                Some(it.to_string())
            }
            _ => None,
        });
        texts.collect()
    }
}

/// Applies a check to every valid program, or to one in `stride` unless the run is full. Returns
/// how often it returned `true`.
fn for_each_program(stride: usize, check: fn(&Subject) -> Result<bool, String>) -> usize {
    let files = PROGRAM_FOLDERS.iter().flat_map(|folder| files_below(&root().join(folder), "ded"));
    let results = seeds::sample(files, stride).into_par_iter().filter_map(|file| {
        let subject = Subject::read(Source::file(&file)).ok()?;
        let result =
            catch_unwind(AssertUnwindSafe(|| check(&subject))).unwrap_or(Err("a panic".into()));
        Some(result.map_err(|problem| format!("{}: {problem}", file.display())))
    });

    let results: Vec<_> = results.collect();
    let failures = Vec::from_iter(results.iter().filter_map(|result| result.clone().err()));
    assert!(failures.is_empty(), "{} failures\n{}", failures.len(), failures.join("\n"));
    let count = results.into_iter().filter(|result| *result == Ok(true)).count();
    println!("{count} programs");
    count
}

#[test]
fn every_expansion_loads() {
    let count = for_each_program(1, |subject| {
        Subject::reread(&print_expanded(&subject.program, &subject.model)).map(|_| true)
    });
    assert!(count >= 1_500, "{count} programs");
}

#[test]
fn an_expansion_has_the_same_verdict() {
    let count = for_each_program(10, |subject| {
        let Some(before) = subject.verdict() else { return Ok(false) };
        let text = print_expanded(&subject.program, &subject.model);
        match Subject::reread(&text)?.verdict() {
            Some(after) if after != before => {
                Err(format!("{before:?}, but then {after:?}\n{text}"))
            }
            after => Ok(after.is_some()),
        }
    });
    assert!(count >= 80, "{count} programs");
}

#[test]
fn a_draft_without_edits_is_printed_as_written() {
    let count = for_each_program(1, |subject| {
        let Subject { program, model, .. } = subject;
        // A draft lacks the rules that only hints need.
        let is_for_hints = |id| program.helper_kind(id) == Some(HelperKind::OnceMemory);
        let loses_rules =
            !program.spare_observers().is_empty() || program.helpers().any(is_for_hints);
        if !subject.can_be_rewritten() || loses_rules {
            return Ok(false);
        }
        let text = print_as_written(program, model, Draft::new(program, model).items, Vec::new());
        let printed = Subject::reread(&text)?;
        if printed.program.rules.len() != program.rules.len() {
            return Err(format!("another number of rules\n{text}"));
        }
        match printed.written_items().difference(&subject.written_items()).next() {
            Some(item) => Err(format!("the author has not written {item}\n{text}")),
            None => Ok(true),
        }
    });
    assert!(count >= 1_200, "{count} programs");
}

#[test]
fn every_reclaimed_program_loads() {
    let count = for_each_program(1, |subject| {
        if !subject.can_be_rewritten() {
            return Ok(false);
        }
        let written = edelweiss::question::write(&subject.program, &subject.model, None);
        Subject::reread(&written.text).map(|_| !written.plan.freed.is_empty())
    });
    assert!(count >= 30, "{count} programs");
}

#[test]
fn every_sealed_program_loads() {
    let count = for_each_program(1, |subject| {
        let Subject { program, model, analysis, .. } = subject;
        if !subject.can_be_rewritten() || analysis.classification.class > Class::DedalusS {
            return Ok(false);
        }
        let channels = ChannelGraph::new(program, &analysis.dependencies);
        for method in [SealMethod::Acknowledgements, SealMethod::Counts] {
            let plan = CoordinationPlan::Seals(seal_everything(&channels, method));
            Subject::reread(&rewrite(program, model, &channels, &plan).text)?;
        }
        Ok(true)
    });
    assert!(count >= 150, "{count} programs");
}
