//! Runs each command with every pair of options and declarations. No command may panic, and each
//! witness must replay. A limit, `--why`, an unread `maybe` and the like must not change the answer
//! to a question, except to open.
//!
//! One process for each pair would take minutes. So a process gets a group of ingredients, and each
//! pair is in some group. In a long `make test-all`, each pair runs alone. `make test` checks a
//! sample of the groups, in which nearly every ingredient still occurs.

mod command;
mod ingredients;

use command::{Case, Command, Execution, ingredients, meaning, named};
use ingredients::Role;
use ingredients::{EXEMPT, INGREDIENTS};
use rayon::prelude::*;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use support::seeds::{is_full, is_long};

/// The limits that the sample of `prove` leaves out. They end the search before it refutes the
/// program, and the attempts at a proof that follow can take seconds.
const SLOW_IN_PROVE: &[&str] = &["--max-states=4", "--max-transitions=9", "--max-facts=3"];

/// The indices of two ingredients, the smaller one first.
type Pair = (usize, usize);

/// Ingredients that run together, and the pairs that no earlier group tests.
struct Group {
    members: Case,
    pairs: Vec<Pair>,
}

/// Tests the pairs of one command.
struct Campaign {
    command: Command,
    replay: Command,
    accepted: Case,
    /// The ingredients that every case has.
    common: Case,
    /// The executions that others are compared with. Many cases have the same meaning.
    references: Mutex<BTreeMap<Case, Arc<Execution>>>,
}

impl Campaign {
    fn new(line: &'static str, common: &[&str]) -> Self {
        let command = Command::new(line);
        Self {
            accepted: command.accepted(),
            command,
            replay: Command::new("replay"),
            common: named(common),
            references: Mutex::default(),
        }
    }

    fn reference(&self, case: Case) -> Result<Arc<Execution>, String> {
        let references = || self.references.lock().expect("no panic while it is locked");
        if let Some(known) = references().get(&case) {
            return Ok(Arc::clone(known));
        }
        let execution = Arc::new(self.command.run(&case, &self.replay)?);
        references().insert(case, Arc::clone(&execution));
        Ok(execution)
    }

    /// Returns the case of some ingredients, which also has their contexts.
    fn case(&self, members: &Case) -> Case {
        let contexts = ingredients(members).flat_map(|ingredient| named(ingredient.context));
        let all = contexts.chain(members.iter().chain(&self.common).copied());
        all.filter(|index| self.accepted.contains(index)).collect()
    }

    /// Returns whether no two ingredients give values to the same option. `--no-reduction` is a
    /// value of `--without`.
    fn is_possible(&self, members: &Case) -> bool {
        let mut flags = BTreeSet::new();
        let is_first =
            |flag| flags.insert(if flag == "--no-reduction" { "--without" } else { flag });
        ingredients(&self.case(members)).filter_map(|ingredient| ingredient.flag()).all(is_first)
    }

    /// Puts the wanted pairs into groups of at most `size` members. Each group grows by the
    /// ingredient that adds the most new pairs.
    ///
    /// If `size` is more than 2, the sample drops a pair as soon as both of its ingredients are in
    /// some group.
    fn groups(&self, size: usize, wanted: impl Fn(&Pair) -> bool) -> Vec<Group> {
        let size = if is_long() { 2 } else { size };
        let is_possible = |&(one, other): &Pair| self.is_possible(&Case::from([one, other]));
        let mut left: BTreeSet<Pair> =
            pairs(&self.accepted).filter(wanted).filter(is_possible).collect();
        let (mut groups, mut used) = (Vec::new(), Case::new());
        while let Some(&(one, other)) = left.first() {
            let mut members = Case::from([one, other]);
            while members.len() < size {
                let with =
                    |&index: &usize| members.iter().copied().chain([index]).collect::<Case>();
                let gain =
                    |members: &Case| tested(members).filter(|pair| left.contains(pair)).count();
                let candidates =
                    self.accepted.iter().filter(|&&index| !INGREDIENTS[index].hides).map(with);
                let best = candidates
                    .max_by_key(gain)
                    .filter(|best| gain(best) > gain(&members) && self.is_possible(best));
                let Some(best) = best else { break };
                members = best;
            }
            let pairs = tested(&members).filter(|pair| left.remove(pair)).collect();
            if size > 2 && !is_full() {
                used.extend(members.iter().copied());
                left.retain(|(one, other)| !used.contains(one) || !used.contains(other));
            }
            groups.push(Group { members, pairs });
        }
        groups
    }

    /// Runs some ingredients, and compares the answers with those for their meaning alone. Returns
    /// whether the command accepts them.
    fn test(&self, members: &Case) -> Result<bool, String> {
        let case = self.case(members);
        let execution = self.command.run(&case, &self.replay)?;
        let is_accepted = execution.output.code != Some(2);
        if is_accepted
            && meaning(&case) != case
            && !matches!(self.command.name(), "classify" | "expand")
        {
            let reference = self.reference(meaning(&case))?;
            let (mut given, right) = (answers(&execution), answers(&reference));
            if ingredients(&case).any(|ingredient| ingredient.flag() == Some("--property")) {
                given.remove(WHOLE);
            }
            if let Some((question, answer)) =
                given.iter().find(|&(question, answer)| right.get(question) == Some(&!answer))
            {
                let (one, other) = (&execution.description, &reference.description);
                return Err(format!(
                    "the answer on {question} is {answer} for {one}but not for {other}"
                ));
            }
        }
        Ok(is_accepted)
    }

    /// Returns a member that the command refuses even without the others.
    fn refused_alone(&self, members: &Case) -> Option<usize> {
        let (likely, others): (Vec<usize>, Vec<usize>) =
            members.iter().partition(|&&index| INGREDIENTS[index].hides);
        let is_refused = |&index: &usize| {
            self.reference(self.case(&Case::from([index])))
                .is_ok_and(|alone| alone.output.code == Some(2))
        };
        likely.into_iter().chain(others).find(is_refused)
    }

    /// Tests the pairs of a group. Returns for each pair whether the command accepts it.
    fn test_group(&self, group: &Group) -> Vec<Result<bool, String>> {
        let together = self.test(&group.members);
        if together == Ok(true) || group.members.len() == 2 {
            return vec![together; group.pairs.len()];
        }
        if together == Ok(false)
            && let Some(refused) = self.refused_alone(&group.members)
        {
            let pairs: Vec<Pair> = group
                .pairs
                .iter()
                .copied()
                .filter(|&(one, other)| one != refused && other != refused)
                .collect();
            let mut results = vec![Ok(false); group.pairs.len() - pairs.len()];
            if !pairs.is_empty() {
                results.extend(self.test_group(&Group {
                    members: &group.members - &Case::from([refused]),
                    pairs,
                }));
            }
            return results;
        }
        // A refusal says nothing about the other pairs, and a failure is easier to read for a pair.
        let mut alone: Vec<_> =
            group.pairs.iter().map(|&(one, other)| self.test(&Case::from([one, other]))).collect();
        if together.is_err() && alone.iter().all(Result::is_ok) {
            alone.push(together);
        }
        alone
    }

    fn test_pairs(&self, size: usize, wanted: impl Fn(&Pair) -> bool) {
        let groups = self.groups(size, wanted);
        let results: Vec<_> = groups.par_iter().flat_map(|group| self.test_group(group)).collect();
        let accepted = results.iter().filter(|result| **result == Ok(true)).count();
        println!(
            "{}: {} pairs in {} groups, {accepted} accepted",
            self.command.name(),
            results.len(),
            groups.len()
        );
        let failures: Vec<&str> =
            results.iter().filter_map(|result| result.as_ref().err()).map(String::as_str).collect();
        assert!(failures.is_empty(), "{} cases fail\n\n{}", failures.len(), failures.join("\n"));
        // Finding the unsupported ingredients takes more processes, and can only lower the number
        // that is required.
        if accepted * 2 >= results.len() {
            return;
        }
        let unsupported: Case =
            self.accepted.iter().copied().filter(|&index| self.is_unsupported(index)).collect();
        let is_supported =
            |(one, other): &&Pair| !unsupported.contains(one) && !unsupported.contains(other);
        let supported = groups.iter().flat_map(|group| &group.pairs).filter(is_supported).count();
        assert!(accepted * 2 >= supported, "the command refuses most pairs");
    }

    /// Returns whether the command says that it does not support this ingredient at all.
    fn is_unsupported(&self, index: usize) -> bool {
        let Ok(alone) = self.reference(self.case(&Case::from([index]))) else { return false };
        let errors = &alone.output.stderr;
        // The help of `faults` also lists the options of its table, which rounds do not have.
        errors.contains("for synchronous rounds")
            || (INGREDIENTS[index].hides && errors.contains("E2110"))
    }
}

fn pairs(members: &Case) -> impl Iterator<Item = Pair> {
    members.iter().flat_map(|&one| members.range(one + 1..).map(move |&other| (one, other)))
}

/// Returns the pairs that a group tests: those that no third ingredient hides.
fn tested(members: &Case) -> impl Iterator<Item = Pair> {
    pairs(members).filter(|&(one, other)| {
        members.iter().all(|&third| third == one || third == other || !INGREDIENTS[third].hides)
    })
}

/// The question that the exit code answers.
const WHOLE: &str = "the whole";

/// Returns the questions that a command has decided, with their answers.
fn answers(execution: &Execution) -> BTreeMap<String, bool> {
    let json: Value = serde_json::from_str(&execution.output.stdout).unwrap_or_default();
    // An open answer does not meet an expectation, so the exit code of `test` says "no". Its
    // verdict is more exact.
    let whole =
        match (execution.command, json["programs"][0]["verdict"].as_str(), execution.output.code) {
            ("test", Some("confluent" | "holds"), _) => Some(true),
            ("test", Some("diffluent" | "violated"), _) => Some(false),
            ("test", _, _) => None,
            (_, _, code) => code.filter(|code| matches!(code, 0 | 1)).map(|code| code == 0),
        };
    let properties = json["invariants"].as_array().into_iter().flatten();
    let properties =
        properties.map(|property| (property["name"].to_string(), property["holds"].as_bool()));
    let all = properties.chain([
        (WHOLE.to_string(), whole),
        ("confluence".to_string(), json["confluent"].as_bool()),
    ]);
    all.filter_map(|(question, answer)| Some((question, answer?))).collect()
}

/// Returns the parts of an answer of `check` or `explore` that an ingredient with this role must
/// change.
fn effect(execution: &Execution, role: Role) -> String {
    let Ok(Value::Object(mut json)) = serde_json::from_str(&execution.output.stdout) else {
        return execution.output.stdout.clone();
    };
    if role == Role::Meaning {
        json.retain(|key, _| {
            ["verdict", "scope", "nodes", "ultimate_models"].contains(&key.as_str())
        });
    } else if let Some(Value::Object(statistics)) = json.get_mut("statistics") {
        statistics.retain(|key, _| key == "states" || key == "transitions");
    }
    format!("{json:?} {:?} {}", answers(execution), execution.wrote_witness)
}

#[test]
fn each_option_of_check_is_an_ingredient_or_exempt() {
    let check = Command::new("check");
    let listed: BTreeSet<&str> = check.options.keys().map(String::as_str).collect();
    let known = INGREDIENTS
        .iter()
        .filter_map(|ingredient| ingredient.flag())
        .chain(EXEMPT.iter().map(|(flag, _)| *flag));
    assert_eq!(listed, known.collect());
    let all: Case = (0..INGREDIENTS.len()).collect();
    assert_eq!(
        &all - &check.accepted(),
        named(&["--format=dot"]),
        "`check` accepts all but the graph of `classify`"
    );
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn each_ingredient_matters() {
    let campaigns = ["explore", "check", "classify"].map(|command| Campaign::new(command, &[]));
    for (index, ingredient) in
        INGREDIENTS.iter().enumerate().filter(|(_, one)| one.role != Role::Invisible)
    {
        let campaign = campaigns
            .iter()
            .find(|campaign| campaign.accepted.contains(&index))
            .expect("a command");
        let mut case = campaign.case(&Case::from([index]));
        let run = |case: &Case| {
            campaign.reference(case.clone()).unwrap_or_else(|error| panic!("{error}"))
        };
        let with = run(&case);
        assert_ne!(with.output.code, Some(2), "{}{}", with.description, with.output.stderr);
        case.remove(&index);
        assert_ne!(
            effect(&with, ingredient.role),
            effect(&run(&case), ingredient.role),
            "{}",
            ingredient.name
        );
    }
}

/// Tests `check` on a variant of the base program for which the answer is "yes". Only the pairs
/// with the most important ingredients that must not change this answer are tested again.
fn check_variant(common: &[&str]) {
    let important = named(&["maybe", "--max-states=4"]);
    let campaign = Campaign::new("check", common);
    // A third ingredient could make the answer "no", so the pairs without a meaning of their own
    // run alone.
    let is_pure = |&(one, other): &Pair| {
        [one, other].iter().all(|index| {
            important.contains(index) || INGREDIENTS[*index].name.starts_with("--max-")
        })
    };
    campaign.test_pairs(2, is_pure);
    // A partner that hides others needs a group of its own, so the sample leaves it out.
    let is_wanted = |one: usize, partner: usize| {
        important.contains(&one) && (is_full() || !INGREDIENTS[partner].hides)
    };
    campaign.test_pairs(8, |pair| {
        !is_pure(pair) && (is_wanted(pair.0, pair.1) || is_wanted(pair.1, pair.0))
    });
}

#[test]
fn check_with_a_theorem() {
    check_variant(&["--all", "output"]);
}

#[test]
fn check_with_a_choice() {
    check_variant(&["--all", "choice", "serial"]);
}

#[test]
fn check_with_a_property_that_holds() {
    check_variant(&["--all", "finally never"]);
}

fn test_command(line: &'static str, size: usize) {
    let campaign = Campaign::new(line, &[]);
    let skipped = if campaign.command.name() == "prove" && !is_full() {
        named(SLOW_IN_PROVE)
    } else {
        Case::new()
    };
    campaign.test_pairs(size, |pair| !skipped.contains(&pair.0) && !skipped.contains(&pair.1));
}

macro_rules! commands {
    ($($(#[$attribute:meta])* $name:ident $line:literal $size:literal)*) => {
        $(#[test]
        $(#[$attribute])*
        fn $name() {
            test_command($line, $size);
        })*
    };
}

// The number is the maximum size of a group. Commands that call Z3 are slow, so they get larger
// groups.
commands! {
    #[ignore = "slow"]
    check_and_replay "check --witness=witness.json" 6
    #[ignore = "slow"]
    explore "explore" 6
    #[ignore = "slow"]
    prove "prove --max-states=100" 12
    run "run" 8
    test "test" 8
    classify "classify" 8
    expand "expand" 8
    equiv "equiv" 8
    coordinate "coordinate --max-states=50" 12
    reclaim "reclaim --max-states=100" 8
    faults "faults --eot=4 --max-states=500" 8
    conform "conform" 8
    #[ignore = "slow"]
    drive "drive --runs=2 --follow --witness=witness.json" 8
}
