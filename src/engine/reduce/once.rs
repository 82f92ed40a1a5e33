//! Repeatable messages: further copies of them have no effect. Most of them are sent until an acknowledgment arrives.
//!
//! **The set Q.** Let Q be a set of messages. The set S contains the messages of Q that are not guarded, and all
//! unguarded atoms that deductive and inductive rules derive from S. The messages of Q are *repeatable* if each rule
//! that reads an atom of S meets these conditions:
//!
//! - It reads exactly one atom of S, and does not negate it.
//! - The other literals of its body stay false once they are false. So its other positive atoms are shrink-only, and
//!   its negated atoms are grow-only.
//! - If it is an async rule, it sends a message of Q, on a channel that loses no messages.
//!
//! Observers must not read S. The `never` relations of a node may. Outputs and `finally` properties may read an atom of
//! S only if the atom *ends*. This means that it is false from some step on, unless something outside S derives it:
//!
//! - A message ends if each rule that sends it has a guard g with two properties. First, `g@next :- g` is a rule.
//!   Second, rules with a single positive atom lead from the message to g, possibly over several nodes. Then the
//!   delivery of the message makes g true at the sender, so the message is sent finitely often.
//! - Another atom of S ends if only deductive rules derive it from S, and if the atoms of S that they read end.
//!
//! **The reduced system.** Each message of Q is delivered to its addressee at most once. Copies that are sent before
//! the delivery count as one. Copies that are sent later are dropped.
//!
//! **Every outcome stays.** Let r be a fair run. Let r' have the same steps, but deliver each message of Q only once,
//! when r first delivers it. Two statements follow by induction over the steps:
//!
//! 1. The facts of both runs differ only in atoms of S. Each atom that is true only in r was true in an earlier step of
//!    both runs.
//! 2. Each message of Q has been sent, and was not lost, in both runs or in neither.
//!
//! Suppose that a rule fires in r, but not in r'. Then it reads one atom of S that is true only in r. This atom was
//! true in an earlier step of both runs. The other literals of the body are not in S, so both runs agree on them. They
//! were true in the earlier step, too, because they are still true. So the rule fired in that step in both runs. There
//! are three cases for its head:
//!
//! - The head is guarded. Then it is still true in both runs.
//! - The head is in S. Then it was true in an earlier step of both runs.
//! - The head is a message of Q. Then it was sent at that time, and was not lost.
//!
//! So both runs send the same messages on channels that lose messages, and r' is a run of the reduced system. It
//! violates the same `never` relations. From some step on, the atoms that outputs read are the same in both runs. So
//! the same facts become permanently true.
//!
//! **No outcome is added.** Let r' be a fair run of the reduced system. Deliver each other copy of a message of Q at
//! the next step of its addressee, but not before the first delivery. By the same argument, this is a run of the
//! program with the same outcome. It is fair, and a witness shows this run.
//!
//! **Restrictions and faults** change the set Q:
//!
//! - A node with `serial` cannot receive a further copy together with a new message. So messages to such nodes are not
//!   in Q.
//! - On ordered channels, further copies would delay new messages. So Q is empty.
//! - A node that restarts forgets guarded atoms. So Q is empty if nodes can restart.
//! - If the reply to a message can be lost, a further copy may cause the reply that arrives. So the message is not in
//!   Q.
//! - Duplicated messages only add copies, so they change nothing.
//! - After a crash, a node takes no further step, but properties read its last step forever. That step may have
//!   received a further copy. So if nodes can crash, outputs and `finally` properties must not read S at all.
//!
//! **Answered messages.** Let a rule with the body `R, notin g` send a message m of Q. The guard g is *behind* m if g
//! cannot be derived without m, even if all negated atoms are false. Then g implies that m was delivered. Now let R be
//! grow-only, and compare two runs that agree on R. Either the rule sends m in both runs, or m was delivered before
//! ([`answered`]).

use super::atoms::{Atom, Atoms, Rule};
use super::observed::{lasting, readings, relations};
use super::{Condition, Mutation};
use crate::eval::ground::Ground;
use dedalus::mutation::is_planted;
use dedalus::program::{Feature, NodeId, Program, RuleKind};
use std::collections::BTreeMap;

/// Returns whether the argument above covers programs with a feature. [`repeatable`] excludes the messages that
/// `serial`, omissions and crashes affect.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Drift | Omissions | Crashes | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        // A further copy holds up the messages behind it.
        Fifo => false,
        // After a restart, a further copy has an effect again.
        Restarts => false,
        SeenCrashes | Reachable => true,
        // The argument is about messages that must arrive. A timer can be cancelled, and an input need not come.
        Timers | Timely | Inputs | Must => false,
        // A history rule can notice in which step a message arrives.
        History => false,
    }
}

/// The maximum number of rules to examine for all messages together.
const MAX_LOOKS: usize = 1 << 24;

/// Returns for each atom whether it is a repeatable message: the greatest set Q.
pub fn repeatable(program: &Program, ground: &Ground, atoms: &Atoms, mutation: Option<Mutation>) -> Vec<bool> {
    let ignored = |condition| is_planted(mutation, Mutation::Repeated(condition));
    if !program.is_within(supports) && !ignored(Condition::Network) {
        return vec![false; atoms.len()];
    }
    let node = |atom: Atom| NodeId(atoms.node_of(atom) as u32);
    let can_be_lost = |rule: &Rule| {
        let to = node(rule.head);
        rule.reads().any(|read| program.faults.can_lose(node(read), to)) && !ignored(Condition::Network)
    };
    let mut outputs = lasting(program);
    program.outputs.iter().for_each(|output| outputs[output.0 as usize] = true);
    let mut observed: Vec<bool> = readings(program).iter().map(|reading| reading.needed || reading.forbidden).collect();
    if program.faults.crashes > 0 {
        observed.iter_mut().zip(&outputs).for_each(|(observed, output)| *observed |= output);
    }
    let relations = relations(program, ground);
    let is_in = |atom: Atom, marks: &[bool]| marks.get(relations[atom as usize].0 as usize) == Some(&true);
    let sent_finitely: Vec<bool> =
        (0..atoms.len() as Atom).map(|atom| atoms.is_message(atom) && is_sent_finitely(atoms, atom)).collect();
    let is_serial = |atom: Atom| program.is_serial(node(atom)) && !ignored(Condition::Network);
    let mut repeatable: Vec<bool> =
        (0..atoms.len() as Atom).map(|atom| atoms.is_message(atom) && !is_serial(atom)).collect();
    loop {
        let transient = transient(atoms, &repeatable);
        let is_transient = |atom: &Atom| transient[*atom as usize];
        let keeps = |rule: &Rule| {
            let others = || rule.positive.iter().filter(|atom| !is_transient(atom));
            let are_down = others().all(|&atom| atoms.is_down(atom))
                && rule.negative.iter().all(|atom| atoms.is_up(*atom) || is_transient(atom));
            (ignored(Condition::Positive) || !rule.negative.iter().any(is_transient))
                && (ignored(Condition::Single) || others().count() + 1 >= rule.positive.len())
                && (ignored(Condition::Down) || are_down)
                && (ignored(Condition::Sending) || rule.kind != RuleKind::Async || repeatable[rule.head as usize])
                && (rule.kind != RuleKind::Async || !can_be_lost(rule))
        };
        let reading = atoms.rules().iter().filter(|rule| rule.reads().any(|atom| is_transient(&atom)));
        let mut open: Vec<Atom> =
            reading.filter(|rule| !keeps(rule)).flat_map(Rule::reads).filter(is_transient).collect();
        let ends = atoms.greatest(vec![1; atoms.len()], |ends, atom| {
            let from_others = atoms.sources(atom).filter(|rule| rule.reads().any(|read| is_transient(&read)));
            let is_local = |rule: &Rule| {
                rule.kind == RuleKind::Deductive
                    && rule.reads().filter(is_transient).all(|read| ends[read as usize] > 0)
            };
            u8::from(
                (!repeatable[atom as usize] || sent_finitely[atom as usize]) && from_others.into_iter().all(is_local),
            )
        });
        open.extend((0..atoms.len() as Atom).filter(|atom| {
            let is_observed = is_in(*atom, &observed) && !ignored(Condition::Observers);
            let is_lasting = is_in(*atom, &outputs) && ends[*atom as usize] == 0 && !ignored(Condition::Ending);
            is_transient(atom) && (is_observed || is_lasting)
        }));
        if open.is_empty() {
            return repeatable;
        }
        // Remove the messages on which these atoms depend.
        let mut seen = vec![false; atoms.len()];
        while let Some(atom) = open.pop() {
            if !std::mem::replace(&mut seen[atom as usize], true) {
                repeatable[atom as usize] = false;
                open.extend(atoms.sources(atom).flat_map(Rule::reads).filter(is_transient));
            }
        }
    }
}

/// Whether each rule that sends a message has a guard that the delivery of the message makes true forever.
fn is_sent_finitely(atoms: &Atoms, message: Atom) -> bool {
    let mut caused = vec![message];
    let mut at = 0;
    while let Some(&atom) = caused.get(at) {
        at += 1;
        for rule in atoms.readers(atom).filter(|rule| rule.needs_only().is_some()) {
            if !caused.contains(&rule.head) {
                caused.push(rule.head);
            }
        }
    }
    let is_ended_by = |guard: &Atom| atoms.is_guarded(*guard) && caused.contains(guard);
    atoms.senders(message).all(|rule| rule.negative.iter().any(is_ended_by))
}

/// Returns for each atom whether it is in S.
fn transient(atoms: &Atoms, repeatable: &[bool]) -> Vec<bool> {
    let mut transient = vec![false; atoms.len()];
    let mut open: Vec<Atom> = (0..atoms.len() as Atom).filter(|&atom| repeatable[atom as usize]).collect();
    while let Some(atom) = open.pop() {
        if !atoms.is_guarded(atom) && !std::mem::replace(&mut transient[atom as usize], true) {
            open.extend(atoms.readers(atom).filter(|rule| rule.kind != RuleKind::Async).map(|rule| rule.head));
        }
    }
    transient
}

/// Returns for each rule whether it sends a repeatable message until the message is answered. Its guards must be behind
/// the message, and the rest of its body must be grow-only.
pub fn answered(
    program: &Program,
    ground: &Ground,
    atoms: &Atoms,
    repeatable: &[bool],
    mutation: Option<Mutation>,
) -> Vec<bool> {
    let mut derivable: BTreeMap<Atom, Vec<bool>> = BTreeMap::new();
    let mut looks = 0;
    let ignored = |condition| is_planted(mutation, Mutation::Repeated(condition));
    let mut is_answered = |rule: &Rule| {
        let guards = || rule.negative.iter().filter(|&&atom| !atoms.is_down(atom));
        let applies = rule.kind == RuleKind::Async
            && repeatable[rule.head as usize]
            && (ignored(Condition::Growing) || rule.positive.iter().all(|&atom| atoms.is_up(atom)))
            && guards().next().is_some();
        if !applies || looks > MAX_LOOKS {
            return false;
        }
        let without = derivable.entry(rule.head).or_insert_with(|| {
            looks += atoms.rules().len();
            derivable_without(program, ground, atoms, rule.head)
        });
        guards().all(|&guard| !without[guard as usize] || ignored(Condition::Behind))
    };
    atoms.rules().iter().map(&mut is_answered).collect()
}

/// Returns for each atom whether it can be derived if `message` never arrives. Assumes that all negated atoms are
/// false.
fn derivable_without(program: &Program, ground: &Ground, atoms: &Atoms, message: Atom) -> Vec<bool> {
    let mut missing: Vec<usize> = atoms.rules().iter().map(|rule| rule.positive.len()).collect();
    let mut derivable = vec![false; atoms.len()];
    let mut open: Vec<Atom> = Vec::new();
    for node in program.node_ids() {
        let here = atoms.of_node(node.0).start;
        let certain = ground.certain(node);
        let is_certain = |atom: &u32| certain[*atom as usize / 64] & (1 << (atom % 64)) != 0;
        open.extend((0..ground.atoms(node).len() as u32).filter(is_certain).map(|atom| here + atom));
        open.extend(ground.events(node).iter().map(|&(_, atom)| here + atom));
    }
    let heads = |rule: &Rule| (rule.kind != RuleKind::Async || rule.head != message).then_some(rule.head);
    open.extend(atoms.rules().iter().filter(|rule| rule.positive.is_empty()).filter_map(heads));
    while let Some(atom) = open.pop() {
        if std::mem::replace(&mut derivable[atom as usize], true) {
            continue;
        }
        for (number, rule) in atoms.numbered_readers(atom) {
            if rule.positive.contains(&atom) && missing[number] > 0 {
                missing[number] -= 1;
                if missing[number] == 0 {
                    open.extend(heads(rule));
                }
            }
        }
    }
    derivable
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reduce::testing::program;
    use semantics::budget::Budget;

    /// Returns the repeatable messages, and how many rules send a message until it is answered.
    fn found(text: &str) -> (Vec<String>, usize) {
        let program = program(text);
        let ground = Ground::new(&program, &Budget::default()).expect("it can be grounded");
        let atoms = Atoms::new(&program, &ground);
        let repeatable = repeatable(&program, &ground, &atoms, None);
        let answered = answered(&program, &ground, &atoms, &repeatable, None);
        let show = |atom: Atom| {
            let node = atoms.node_of(atom) as u32;
            program.show_fact(NodeId(node), &ground.atoms(NodeId(node))[(atom - atoms.of_node(node).start) as usize])
        };
        let messages = (0..atoms.len() as Atom).filter(|&atom| repeatable[atom as usize]).map(show).collect();
        (messages, answered.into_iter().filter(|&is_answered| is_answered).count())
    }

    const SENDER: &str = "nodes a, b; output kept; log(#a, x)@1; log(X)@next :- log(X);
        msg(#b, X)@async :- log(#a, X), notin acked(#a, X); acked(X)@next :- acked(X); kept(X)@next :- kept(X);";

    #[test]
    fn messages_until_an_acknowledgment_are_repeatable() {
        let all = vec!["acked(#a, x)".to_string(), "msg(#b, x)".to_string()];
        let kept = found(&format!("{SENDER} acked(#a, X)@async :- msg(#b, X); kept(X) :- msg(X);"));
        assert_eq!(kept, (all.clone(), 1));
        // Another node acknowledges.
        let elsewhere = found(&format!("{SENDER} acked(#a, X)@async :- log(#a, X); kept(X) :- msg(X);"));
        assert_eq!(elsewhere, (all, 0));
    }

    /// A later copy can meet something that the first copy did not meet.
    #[test]
    fn what_is_read_beside_a_message_must_not_become_true() {
        let (messages, _) = found(&format!(
            "{SENDER} acked(#a, X)@async :- msg(#b, X); kept(X) :- msg(X), ready(); ready(#b)@async :- log(#a, _);
            ready()@next :- ready();"
        ));
        assert_eq!(messages, ["acked(#a, x)", "ready(#b)"]);
    }

    /// The output is permanently true in some runs only if the sender never stops.
    #[test]
    fn outputs_read_only_what_ends() {
        let output = |rule: &str| {
            let (messages, _) = found(&format!(
                "{} acked(#a, X)@async :- msg(#b, X); kept(X) :- msg(X); {rule}",
                SENDER.replace("output kept", "output msg")
            ));
            messages.contains(&"msg(#b, x)".to_string())
        };
        assert!(output(""));
        assert!(!output("msg(#b, X)@async :- log(#a, X);"));
    }
}
