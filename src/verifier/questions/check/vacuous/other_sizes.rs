//! Excuses the dead rules that are meant for a larger or a smaller network.
//!
//! With three servers, the first vote wins an election, so the rule that remembers votes never
//! fires. It is no mistake, and a random run with five servers shows that. But if the network is
//! too small for anyone to win at all, the dead rules explain why the properties hold, and stay.

use super::DeadRule;
use super::rules::{forbidden_relations, isolate_atom, needs_any, switched_off_relations};
use crate::check::CheckCase;
use dedalus::program::{
    Condition, Constant, Expr, FaultLimits, Program, Property, Rule, Value, scalar,
};
use dedalus::source::FileId;
use model::ResolveOptions;
use std::collections::BTreeMap;
use syntax::ast::{Declaration, ItemKind, NetworkMember};
use syntax::load::SourceInput;
use syntax::parser::parse;
use syntax::ready_made::{self, is_ready_made};
use verify::probe::{BodyTruth, Prober, SMALL_SEARCH, SamplingGoal};
use verify::read::read;

/// Two more nodes raise a majority by one, and a single node is its own majority.
const OTHER_SIZES: [fn(i64) -> i64; 2] = [|size| size + 2, |_| 1];

/// Removes the rules that ask for other sizes, and those that fire if the roles have other sizes.
pub(super) fn excuse(
    case: &CheckCase<'_>,
    properties: &[&Property],
    prober: &Prober<'_>,
    dead: &mut Vec<DeadRule<'_>>,
) {
    if dead.is_empty() || !are_exercised(properties, prober) {
        return;
    }

    let unused = switched_off_relations(case.program, tests_for_other_size);
    dead.retain(|it| !tests_for_other_size(it.rule) && !needs_any(case.program, it.rule, &unused));

    for resize in OTHER_SIZES {
        if dead.is_empty() || case.program.premises.roles.is_empty() {
            return;
        }
        let Some(program) = &resized(case, resize) else { continue };
        let is_suspect = |rule: &&Rule| dead.iter().any(|it| it.rule.span == rule.span);
        let suspects = super::rules::protocol_rules(program).into_iter().filter(is_suspect);
        let suspects = Vec::from_iter(suspects.cloned());

        let transitions = prober.transitions.min(SMALL_SEARCH / 4);
        let sampled =
            prober.for_variant(program, transitions).sample(&suspects, SamplingGoal::FirstHits);
        for (rule, truth) in suspects.iter().zip(sampled.truths) {
            dead.retain(|it| it.rule.span != rule.span || truth == BodyTruth::Unknown);
        }
    }
}

/// Whether a rule has a false comparison of integer constants, such as `n > 3`.
fn tests_for_other_size(rule: &Rule) -> bool {
    let integer = |expr: &Expr| {
        let is_constant = expr.variables().next().is_none();
        let value = is_constant.then(|| scalar::evaluate(expr, &|_| Value::Int(0)))?;
        value.ok().filter(|value| value.integer().is_some())
    };
    rule.conditions.iter().any(|condition| {
        let Condition::Compare { comparator, left, right, .. } = condition else { return false };
        let (Some(left), Some(right)) = (integer(left), integer(right)) else { return false };
        scalar::compare(*comparator, left, right, false) == Ok(false)
    })
}

/// Whether random runs make each atom true that a violation of the properties would need.
fn are_exercised(properties: &[&Property], prober: &Prober<'_>) -> bool {
    let program = prober.program;
    let forbidden = forbidden_relations(program, properties.iter().copied());
    let mut probes = Vec::new();
    for rule in program.rules_and_observers().filter(|it| forbidden.contains(&it.head.relation)) {
        let needed = rule
            .positive
            .iter()
            .filter(|atom| !forbidden.contains(&program.original(atom.relation)));
        probes.extend(needed.map(|atom| isolate_atom(program, rule, atom)));
    }
    !prober.sample(&probes, SamplingGoal::FirstHits).truths.contains(&BodyTruth::Unknown)
}

/// Reads the program again, with other sizes of its roles. Its rules keep their positions.
fn resized(case: &CheckCase<'_>, resize: fn(i64) -> i64) -> Option<Program> {
    let original = case.program;
    let mut constants = original.constants.clone();
    let mut options = ResolveOptions {
        guarantees: Some(original.guarantees()),
        is_generated: true,
        ..ResolveOptions::default()
    };
    let mut inputs = Vec::new();
    for (id, file) in case.sources.files().filter(|(_, file)| !is_ready_made(&file.name)) {
        let text = resized_text(case, id, resize, &mut constants, &mut options.role_sizes)?;
        inputs.push(SourceInput::Text { name: file.name.clone(), text });
    }
    let settings = constants.iter().map(|(name, value)| format!("{name}={value}"));
    inputs.extend(settings.map(SourceInput::Constant));

    let (mut program, _) = read(&inputs, &options).program?;
    program.faults = FaultLimits { nodes: None, ..original.faults };
    Some(program)
}

/// Updates the `constants` that size the roles of a file, and the `sizes` of its other roles.
/// Returns its text without the includes of the user's files, which are all passed as inputs.
fn resized_text(
    case: &CheckCase<'_>,
    file: FileId,
    resize: fn(i64) -> i64,
    constants: &mut BTreeMap<String, Constant>,
    sizes: &mut BTreeMap<String, i64>,
) -> Option<String> {
    let mut text = case.sources.file(file).text.clone();
    for item in parse(case.sources, file).0.items {
        match item.kind {
            ItemKind::Include(name) if ready_made::text(&name.value).is_none() => {
                let range = item.span.start as usize..item.span.end as usize;
                text.replace_range(range.clone(), &" ".repeat(range.len()));
            }
            ItemKind::Declaration(Declaration::Const(definitions)) => {
                // A computed constant follows the others, unless it has been given another value.
                for (name, _) in definitions.iter().filter(|(_, expr)| expr.as_term().is_none()) {
                    let prefix = format!("{name}=");
                    let is_given =
                        case.program.given_constants.iter().any(|it| it.starts_with(&prefix));
                    if !is_given
                        && constants.get(&name.text) == case.program.constants.get(&name.text)
                    {
                        constants.remove(&name.text);
                    }
                }
            }
            ItemKind::Declaration(Declaration::Roles(members)) => {
                for member in members {
                    let NetworkMember::Role(role, size) = member else { continue };
                    match size.as_term()?.constant()? {
                        Constant::Symbol(name) => {
                            let size = case.program.constants.get(name)?.integer()?;
                            constants.insert(name.clone(), Constant::Int(resize(size)));
                        }
                        size => {
                            sizes.insert(role.text, resize(size.integer()?));
                        }
                    }
                }
            }
            _ => {}
        }
    }
    Some(text)
}
