//! Compares two ways to add faults to asynchronous runs: programs that contain planned faults, and runs with faults by
//! brute force.

use super::campaign::{Tally, campaign};
use super::model::Model;
use super::{library, random};
use dedalus::program::resolve;
use dedalus::program::resolve::Options;
use dedalus::program::{Fact, InitialFact, Kind, LocatedFact, NodeId, Program, RuleKind, Spelling, When};
use dedalus::source::SourceMap;
use dedalus::syntax::ast::Ast;
use dedalus::syntax::parser;
use questions::faults::lossy::Lossy;
use questions::faults::plan::{Plan, Tolerance};
use semantics::eval::LocalStep;
use semantics::eval::naive::Naive;
use std::collections::{BTreeMap, BTreeSet};
use verify::instance::explore_instance;

/// The maximum number of states for brute force.
const STATES: usize = 3_000;

/// A global state. Steps are counted up to one after the last event.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    steps: Vec<u64>,
    carried: Vec<BTreeSet<Fact>>,
    buffer: BTreeMap<LocatedFact, u64>,
    crashed: BTreeSet<NodeId>,
    /// The numbers of omissions, crashes, restarts and duplications that can still happen.
    left: [usize; 4],
}

/// The faults of a step.
#[derive(Debug, Clone, Default)]
struct Faults {
    omitted: BTreeSet<NodeId>,
    crash: bool,
    restart: bool,
    doubled: BTreeSet<NodeId>,
}

type Ultimate = BTreeSet<String>;

/// Finds the outcomes of all runs with faults, by brute force. This only works if all runs stop sending messages.
struct Definition<'p> {
    program: &'p Program,
    evaluator: Naive<'p>,
    last_event: Vec<u64>,
    ends: BTreeSet<Ultimate>,
    done: BTreeSet<State>,
    path: BTreeSet<State>,
}

impl Definition<'_> {
    /// Visits a state and all states after it. Returns `None` if some run sends messages forever, a rule fails, or
    /// there are too many states.
    fn visit(&mut self, state: State) -> Option<()> {
        if self.done.contains(&state) {
            return Some(());
        }
        if self.path.len() + self.done.len() > STATES || !self.path.insert(state.clone()) {
            return None;
        }
        let mut quiet = state.buffer.is_empty();
        let mut ultimate = Ultimate::new();
        for node in self.program.node_ids() {
            for inbox in deliveries(&state.buffer, node)? {
                let given = self.given(node, state.steps[node.0 as usize] + 1);
                let carried = state.carried[node.0 as usize].iter().cloned();
                let delivered = inbox.keys().map(|message| message.fact.clone());
                let input: BTreeSet<Fact> = given.into_iter().chain(carried).chain(delivered).collect();
                let outcome = self.evaluator.step(node, &input).ok()?;
                if inbox.is_empty() {
                    ultimate.extend(
                        outcome
                            .derived
                            .iter()
                            .filter(|fact| self.is_shown(fact))
                            .map(|fact| self.program.show_fact(node, fact)),
                    );
                }
                let others: BTreeSet<NodeId> =
                    outcome.sent.iter().map(|sent| sent.node).filter(|&to| to != node).collect();
                for faults in choices(&state, node, &others) {
                    let mut next = state.clone();
                    let step = &mut next.steps[node.0 as usize];
                    *step = (*step + 1).min(self.last_event[node.0 as usize] + 1);
                    for (message, copies) in &inbox {
                        let left = next.buffer.get_mut(message)?;
                        *left -= copies;
                        if *left == 0 {
                            next.buffer.remove(message);
                        }
                    }
                    if faults.crash {
                        next.crashed.insert(node);
                    }
                    next.carried[node.0 as usize] =
                        if faults.restart { self.boots(node) } else { outcome.next.clone() };
                    for sent in &outcome.sent {
                        let cut = next.crashed.contains(&node) || faults.omitted.contains(&sent.node);
                        if sent.node != node && cut {
                            continue;
                        }
                        let copies = 1 + u64::from(faults.doubled.contains(&sent.node));
                        *next.buffer.entry(sent.clone()).or_default() += copies;
                    }
                    let used = [faults.omitted.len(), faults.crash.into(), faults.restart.into(), faults.doubled.len()];
                    next.left.iter_mut().zip(used).for_each(|(left, used)| *left -= used);
                    let faultless = used == [0; 4];
                    // The message is sent again when it arrives, so the run never stops.
                    if next == state && !inbox.is_empty() {
                        return None;
                    }
                    if next != state {
                        quiet &= !faultless;
                        self.visit(next)?;
                    }
                }
            }
        }
        if quiet {
            self.ends.insert(ultimate);
        }
        self.path.remove(&state);
        self.done.insert(state);
        Some(())
    }

    fn is_shown(&self, fact: &Fact) -> bool {
        let relation = self.program.relation(fact.relation);
        !relation.builtin && !relation.observer
    }

    /// Returns the facts that a node has again after a restart. These are the facts of its first step, unless they are
    /// input.
    fn boots(&self, node: NodeId) -> BTreeSet<Fact> {
        let relation = |given: &InitialFact| self.program.relation(given.fact.relation);
        let first = self.program.facts.iter().filter(|given| given.node == node && given.when == When::Step(1));
        first.filter(|&given| relation(given).kind == Kind::Idb).map(|given| given.fact.clone()).collect()
    }

    fn given(&self, node: NodeId, step: u64) -> Vec<Fact> {
        let due = |when: When| when == When::Always || when == When::Step(step);
        let facts = self.program.facts.iter().filter(|given| given.node == node && due(given.when));
        facts.map(|given| given.fact.clone()).collect()
    }
}

/// Returns all multisets that can be delivered to a node. Returns `None` if there are too many.
fn deliveries(buffer: &BTreeMap<LocatedFact, u64>, node: NodeId) -> Option<Vec<BTreeMap<LocatedFact, u64>>> {
    let mut all = vec![BTreeMap::new()];
    for (message, &copies) in buffer.iter().filter(|(message, _)| message.node == node) {
        for taken in all.clone() {
            for n in 1..=copies {
                let mut more = taken.clone();
                more.insert(message.clone(), n);
                all.push(more);
            }
        }
        if all.len() > 64 {
            return None;
        }
    }
    Some(all)
}

/// Returns the possible faults of a step of `node` that sends messages to `others`.
fn choices(state: &State, node: NodeId, others: &BTreeSet<NodeId>) -> Vec<Faults> {
    let sets = |most: usize| -> Vec<BTreeSet<NodeId>> {
        let mut sets = vec![BTreeSet::new()];
        for &other in others {
            let more: Vec<_> = sets
                .iter()
                .cloned()
                .map(|mut set| {
                    set.insert(other);
                    set
                })
                .collect();
            sets.extend(more);
        }
        sets.retain(|set| set.len() <= most);
        sets
    };
    let [omissions, crashes, restarts, duplications] = state.left;
    let may = |left: usize| if left > 0 { &[false, true][..] } else { &[false][..] };
    let mut all = Vec::new();
    for omitted in sets(omissions) {
        for &crash in may(crashes).iter().filter(|&&crash| !crash || !state.crashed.contains(&node)) {
            for &restart in may(restarts) {
                for doubled in sets(duplications) {
                    all.push(Faults { omitted: omitted.clone(), crash, restart, doubled });
                }
            }
        }
    }
    all
}

fn resolved(text: &str) -> Result<(Program, Vec<Ast>), String> {
    let mut sources = SourceMap::new();
    let file = sources.add("p.ded", text.to_string());
    let (tree, mistakes) = parser::parse(&sources, file);
    let trees = vec![tree];
    let (program, diagnostics) = resolve::resolve(&sources, &trees, &Options::default());
    match program {
        Some(program) if mistakes.is_empty() => Ok((program, trees)),
        _ => Err(format!("{mistakes:?} {diagnostics:?}")),
    }
}

/// Selects the tolerated faults. They depend on the program, so that all kinds of faults and pairs of them occur.
fn tolerance(model: &Model) -> Tolerance {
    let none = Tolerance::default();
    match (model.rules.len() * 5 + model.facts.len()) % 8 {
        0 => Tolerance { omissions: 1, ..none },
        1 => Tolerance { crashes: 1, ..none },
        2 => Tolerance { restarts: 1, ..none },
        3 => Tolerance { duplications: 1, ..none },
        4 => Tolerance { omissions: 1, crashes: 1, ..none },
        5 => Tolerance { restarts: 1, duplications: 1, ..none },
        6 => Tolerance { omissions: 2, ..none },
        _ => Tolerance { omissions: 1, restarts: 1, ..none },
    }
}

/// Returns rules that detect whether a message arrives in two steps, for each message that is not kept. Few random
/// programs have such rules.
fn watched(program: &Program) -> String {
    let heads = |kind: RuleKind| {
        let rules = program.rules.iter().filter(move |rule| rule.kind == kind);
        rules.map(|rule| rule.head.relation).collect::<BTreeSet<_>>()
    };
    let (kept, mut text) = (heads(RuleKind::Inductive), String::new());
    for &relation in heads(RuleKind::Async).difference(&kept) {
        let relation = program.relation(relation);
        let name = &relation.name;
        let (here, columns) = match program.spelling {
            Spelling::Hash => ("", vec!["_"; relation.arity]),
            Spelling::FirstColumn => ("L", [vec!["L"], vec!["_"; relation.arity]].concat()),
        };
        let message = format!("{name}({})", columns.join(", "));
        text.push_str(&format!(
            "had_{name}({here})@next :- {message}; had_{name}({here})@next :- had_{name}({here});
             twice_{name}({here})@next :- {message}, had_{name}({here}); twice_{name}({here})@next :- twice_{name}({here});\n"
        ));
    }
    text
}

/// The outcomes of runs with at most the tolerated faults must be the ultimate models of the programs with planned
/// faults.
pub fn faults_in_the_program_are_faults(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok((program, _)) = resolved(&model.text()) else { return Ok(()) };
    let tolerance = tolerance(model);
    let (program, trees) = resolved(&format!(
        "{}{}",
        model.text(),
        if tolerance.duplications > 0 { watched(&program) } else { String::new() }
    ))?;
    let mut definition = Definition {
        program: &program,
        evaluator: Naive::new(&program, 1_000),
        last_event: program.node_ids().map(|node| program.last_event(node)).collect(),
        ends: BTreeSet::new(),
        done: BTreeSet::new(),
        path: BTreeSet::new(),
    };
    let start = State {
        steps: vec![0; program.nodes.len()],
        carried: vec![BTreeSet::new(); program.nodes.len()],
        buffer: BTreeMap::new(),
        crashed: BTreeSet::new(),
        left: [tolerance.omissions, tolerance.crashes, tolerance.restarts, tolerance.duplications],
    };
    // The recursion needs a stack frame for each state on the path.
    const STACK: usize = 256 << 20;
    let visited = std::thread::scope(|scope| {
        let visit = || definition.visit(start).is_some();
        let thread = std::thread::Builder::new().stack_size(STACK).spawn_scoped(scope, visit);
        thread.expect("a thread").join().expect("a search that ends")
    });
    if !visited {
        tally.count("not compared");
        return Ok(());
    }
    let lossy = Lossy::new(&program, &trees).map_err(|error| format!("{error:?}"))?;
    let all = || program.node_ids().flat_map(|a| program.node_ids().map(move |b| (a, b))).filter(|(a, b)| a != b);
    let channels: BTreeSet<(NodeId, NodeId)> = all().collect();
    let mut found: BTreeSet<Ultimate> = BTreeSet::new();
    let mut faultless = 0;
    let mut wrong = None;
    tolerance.plans(program.nodes.len(), &channels, &mut |plan: Plan| {
        match ends_of(&program, &lossy.text(&plan)) {
            Ok(Some(ends)) => found.extend(ends),
            Ok(None) => wrong = Some(None),
            Err(complaint) => wrong = Some(Some(format!("{complaint}\n{}", lossy.text(&plan)))),
        }
        if plan.planned.is_empty() {
            faultless = found.len();
        }
        wrong.is_none()
    });
    match wrong {
        Some(None) => {
            tally.count("not compared");
            return Ok(());
        }
        Some(Some(complaint)) => return Err(complaint),
        None => {}
    }
    let missing: Vec<_> = definition.ends.difference(&found).collect();
    let more: Vec<_> = found.difference(&definition.ends).collect();
    if !missing.is_empty() || !more.is_empty() {
        return Err(format!(
            "{tolerance:?}: by definition also {missing:?}; only in the programs with faults {more:?}"
        ));
    }
    tally.count("compared");
    let matters = found.len() > faultless;
    tally.count_if(matters, "in which faults matter");
    let none = Tolerance::default();
    tally.count_if(matters && tolerance == Tolerance { omissions: tolerance.omissions, ..none }, "omissions matter");
    tally.count_if(matters && tolerance == Tolerance { crashes: 1, ..none }, "crashes matter");
    tally.count_if(matters && tolerance == Tolerance { restarts: 1, ..none }, "restarts matter");
    tally.count_if(matters && tolerance == Tolerance { duplications: 1, ..none }, "duplications matter");
    Ok(())
}

/// Returns the ultimate models of a program, restricted to the relations of `original`. Returns `None` if not all of
/// them are known.
fn ends_of(original: &Program, text: &str) -> Result<Option<BTreeSet<Ultimate>>, String> {
    let (mut program, _) = resolved(text)?;
    let shown = |name: &str| {
        let id = original.relation_named(name);
        id.is_some_and(|id| !original.relation(id).observer)
    };
    let ids = (0..).map(dedalus::program::RelationId).zip(&program.relations);
    program.outputs =
        ids.filter(|(_, relation)| !relation.builtin && shown(&relation.name)).map(|(id, _)| id).collect();
    program.properties.clear();
    let options = verify::instance::Options { max_models: 10_000, every_model: true, ..Default::default() };
    let findings = explore_instance(&program, &library::budget(), options, &mut |_| ());
    if !findings.models_complete {
        return Ok(None);
    }
    let named =
        |model: &BTreeSet<LocatedFact>| model.iter().map(|fact| program.show_fact(fact.node, &fact.fact)).collect();
    Ok(Some(findings.models.iter().map(named).collect()))
}

#[test]
fn faults_that_are_part_of_the_program_are_faults() {
    let tally = campaign(500, random, faults_in_the_program_are_faults);
    assert!(tally.of("compared") * 4 > tally.programs(), "few were compared");
    for kind in ["omissions matter", "crashes matter", "restarts matter", "duplications matter"] {
        assert!(tally.of(kind) > 0, "{kind} in {} programs", tally.of(kind));
    }
}
