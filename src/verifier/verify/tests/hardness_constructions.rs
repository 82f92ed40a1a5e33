//! Two constructions of the paper: for "undecidable in general" [C, Lemma 1, corrected] and for
//! PSPACE [C, Lemma 2].
//!
//! The outcome of the program shows whether a machine halts, or whether a formula is true. The
//! rules are those of the programs in `papers/`. The tests generate only the facts.

use rand::rngs::ChaCha8Rng;
use rand::{Rng, RngExt, SeedableRng};
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use support::load::Source;
use support::repository::root;
use support::seeds;
use verify::{Basis, Plan, Problem, ProblemAnswer, Verdict, decide};

fn answer(text: &str, budget: &Budget) -> ProblemAnswer {
    let (program, analysis) = Source::text(text).analyzed();
    decide(&Problem::new(&program, &analysis), Plan::CHECK.without_proofs(), budget, &mut |_| ())
        .unwrap_or_else(|_| panic!("a rule errs\n{text}"))
}

/// Returns the text of a program of the corpus from `start` on.
fn rules(file: &str, start: &str) -> String {
    let path = root().join("tests/corpus/papers").join(file);
    let text = std::fs::read_to_string(path).expect("a program of the corpus");
    text[text.find(start).expect("the rules")..].to_string()
}

/// An instruction of a two-counter machine. States are numbers, and the machine halts in the state
/// after the last instruction.
#[derive(Debug, Clone, Copy)]
enum Instruction {
    Inc { counter: usize, then: usize },
    Dec { counter: usize, then: usize, at_zero: usize },
}

/// The behavior of a machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fate {
    Halts,
    /// The machine returns to an earlier configuration.
    Loops,
    /// A counter exceeds the limit.
    Grows,
}

fn machine(rng: &mut impl Rng) -> Vec<Instruction> {
    let states = rng.random_range(1..=5);
    (0..states)
        .map(|_| {
            let (counter, then) = (rng.random_range(0..2), rng.random_range(0..=states));
            if rng.random_bool(0.5) {
                Instruction::Inc { counter, then }
            } else {
                Instruction::Dec { counter, then, at_zero: rng.random_range(0..=states) }
            }
        })
        .collect()
}

/// Simulates a machine whose counters have the limit `most`.
fn fate(machine: &[Instruction], most: u64) -> Fate {
    let (mut state, mut counters) = (0, [0u64; 2]);
    let mut seen = BTreeSet::new();
    while seen.insert((state, counters)) {
        let Some(instruction) = machine.get(state) else { return Fate::Halts };
        match *instruction {
            Instruction::Inc { counter, then } => {
                counters[counter] += 1;
                state = then;
            }
            Instruction::Dec { counter, at_zero, .. } if counters[counter] == 0 => state = at_zero,
            Instruction::Dec { counter, then, .. } => {
                counters[counter] -= 1;
                state = then;
            }
        }
        if counters.iter().any(|&counter| counter > most) {
            return Fate::Grows;
        }
    }
    Fate::Loops
}

fn facts(machine: &[Instruction]) -> String {
    let name = |state: usize| {
        if state == machine.len() { "halt".to_string() } else { format!("q{state}") }
    };
    let mut text = "nodes n1;\noutput accept;\nconf(#n1, q0, 0, 0)@1;\n".to_string();
    for (state, instruction) in machine.iter().enumerate() {
        let line = match *instruction {
            Instruction::Inc { counter, then } => {
                format!("inc(#n1, {}, {}, {});", name(state), ["one", "two"][counter], name(then))
            }
            Instruction::Dec { counter, then, at_zero } => {
                let counter = ["one", "two"][counter];
                format!("dec(#n1, {}, {counter}, {}, {});", name(state), name(then), name(at_zero))
            }
        };
        let _ = writeln!(text, "{line}");
    }
    // A machine may lack a kind of instruction. Without these declarations, that would cause a
    // warning.
    text.push_str("input inc(q, c, p), dec(q, c, p, z);\n");
    text
}

const MOST: u64 = 6;

#[test]
fn a_program_is_diffluent_just_because_a_machine_halts() {
    let rules = rules("counter-machine-halts.ded", "// inc(Q, C, P)");
    let mut rng = ChaCha8Rng::seed_from_u64(seeds::first() + 1);
    let mut fates = [0; 3];
    for _ in 0..seeds::capped(300) {
        let machine = machine(&mut rng);
        let fate = fate(&machine, MOST);
        fates[fate as usize] += 1;
        let mut text = facts(&machine) + &rules;
        for n in 0..MOST {
            let _ = writeln!(text, "succ(#n1, {n}, {});", n + 1);
        }
        let answer = answer(&text, &Budget::default());
        // The program has no numbers above the limit. If a counter would exceed it, the machine
        // stops without halting.
        let expected = if fate == Fate::Halts { Verdict::Diffluent } else { Verdict::Confluent };
        assert_eq!((answer.verdict, answer.basis), (expected, Basis::Explored), "{fate:?}\n{text}");
    }
    println!("halt, loop, grow: {fates:?}");
    for count in fates {
        seeds::share("a fate", count, fates.iter().sum()).at_least(1, 15);
    }
}

/// With unlimited counters, the question is undecidable. If the counters of a machine grow forever,
/// the answer must not be `confluent`.
#[test]
fn a_machine_whose_counters_grow_is_never_answered() {
    let rules = rules("counter-machine-halts.ded", "// inc(Q, C, P)");
    let computed = rules
        .replace("inc(Q, one, P), succ(A, A2)", "inc(Q, one, P), A2 == A + 1")
        .replace("inc(Q, two, P), succ(B, B2)", "inc(Q, two, P), B2 == B + 1")
        .replace("dec(Q, one, P, _), succ(A2, A)", "dec(Q, one, P, _), A > 0, A2 == A - 1")
        .replace("dec(Q, two, P, _), succ(B2, B)", "dec(Q, two, P, _), B > 0, B2 == B - 1");
    assert!(!computed.contains("succ"), "{computed}");
    let budget = Budget { max_states: 500, ..Budget::default() };
    let mut rng = ChaCha8Rng::seed_from_u64(seeds::first() + 2);
    let mut fates = [0; 3];
    for _ in 0..seeds::capped(60) {
        let machine = machine(&mut rng);
        let fate = fate(&machine, 2_000);
        fates[fate as usize] += 1;
        let text = facts(&machine) + &computed;
        let answer = answer(&text, &budget);
        match fate {
            Fate::Halts => assert_eq!(answer.verdict, Verdict::Diffluent, "{text}"),
            Fate::Loops => assert_eq!(answer.verdict, Verdict::Confluent, "{text}"),
            Fate::Grows => {
                assert_eq!(
                    (answer.verdict, answer.basis),
                    (Verdict::Inconclusive, Basis::Bound(Bound::States)),
                    "{text}"
                );
            }
        }
    }
    println!("halt, loop, grow: {fates:?}");
    for count in fates {
        seeds::share("a fate", count, fates.iter().sum()).at_least(1, 12);
    }
}

/// A quantified formula. `universal` says for each variable, from the outermost one on, whether it
/// is universal. Each clause contains variables with the values that satisfy it.
#[derive(Debug)]
struct Formula {
    universal: Vec<bool>,
    clauses: Vec<Vec<(usize, bool)>>,
}

impl Formula {
    fn random(variables: usize, rng: &mut impl Rng) -> Self {
        let universal = (0..variables).map(|_| rng.random_bool(0.5)).collect();
        let clauses = (0..rng.random_range(1..=variables + 1))
            .map(|_| {
                let literals = rng.random_range(1..=3.min(variables));
                (0..literals)
                    .map(|_| (rng.random_range(0..variables), rng.random_bool(0.5)))
                    .collect()
            })
            .collect();
        Formula { universal, clauses }
    }

    /// Evaluates the formula by its definition. `assigned` has the values of the outer variables.
    fn holds(&self, assigned: &mut Vec<bool>) -> bool {
        let Some(&universal) = self.universal.get(assigned.len()) else {
            return self
                .clauses
                .iter()
                .all(|clause| clause.iter().any(|&(variable, value)| assigned[variable] == value));
        };
        let branches = [false, true].map(|value| {
            assigned.push(value);
            let holds = self.holds(assigned);
            assigned.pop();
            holds
        });
        if universal { branches[0] && branches[1] } else { branches[0] || branches[1] }
    }

    fn facts(&self) -> String {
        let mut text = "output agree, valid;\nnode(n1);\noutermost(x0);\n".to_string();
        for (variable, universal) in self.universal.iter().enumerate() {
            let below = if variable + 1 == self.universal.len() {
                "leaf".to_string()
            } else {
                format!("x{}", variable + 1)
            };
            let quantifier = if *universal { "forall" } else { "exists" };
            let _ = writeln!(
                text,
                "quant(x{variable}, {quantifier});\nbelow(x{variable}, {below});\nbit(#n1, x{variable}, 0)@1;"
            );
        }
        for (number, clause) in self.clauses.iter().enumerate() {
            let _ = writeln!(text, "clause(c{number});");
            for (variable, value) in clause {
                let _ = writeln!(text, "lit(c{number}, x{variable}, {});", u8::from(*value));
            }
        }
        text
    }
}

#[test]
fn a_program_is_diffluent_just_because_a_formula_is_true() {
    let rules = rules("qbf-true.ded", "op(forall, 0, 0, 0);");
    let mut rng = ChaCha8Rng::seed_from_u64(seeds::first() + 3);
    for variables in 1..=5 {
        let mut truths = [0; 2];
        for _ in 0..seeds::capped(60) {
            let formula = Formula::random(variables, &mut rng);
            let holds = formula.holds(&mut Vec::new());
            truths[usize::from(holds)] += 1;
            // The sample has four true and four false formulas of each size.
            if !seeds::is_full() && truths[usize::from(holds)] > 4 {
                continue;
            }
            let text = formula.facts() + &rules;
            let answer = answer(&text, &Budget::default());
            let expected = if holds { Verdict::Diffluent } else { Verdict::Confluent };
            assert_eq!(
                (answer.verdict, answer.basis),
                (expected, Basis::Explored),
                "{formula:?}\n{text}"
            );
        }
        println!("{variables} variables: {} formulas false, {} true", truths[0], truths[1]);
        for count in truths {
            seeds::share("a truth value", count, truths.iter().sum()).at_least(1, 12);
        }
    }
}
