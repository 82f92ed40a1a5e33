//! Stale messages: messages that can no longer have an effect, such as those of an earlier term.
//!
//! For example, a leader sends its term again and again, and each receiver stores the greatest term that it has
//! received. Once a receiver has the term, further copies change nothing. The search drops them, and need not count
//! them.
//!
//! **When a message has no effect.** Let m be a message, and z an atom that its addressee carries. Consider a step in
//! which z is true.
//!
//! - K is the set of atoms that are true in each such step: z, and everything that deductive rules without negation
//!   derive from K.
//! - Y is the set of atoms that may depend on m. It contains m. If a rule reads an atom of Y, its head is in Y, too.
//!   There are two exceptions: the rule negates an atom of K, or its head is in K. Then m does not affect the head.
//!
//! The message is *harmless* beside z under two conditions. All rules that add an atom to Y are deductive. No property
//! and no observer reads an atom of Y. Then it makes no difference whether the step delivers m. It leads to the same
//! local state, sends the same messages, and shows the same facts.
//!
//! **Why a message stays harmless.** Let C be a set of carried atoms such that m is harmless beside each of them. C
//! *lasts* if the following is true: whenever an atom of C is true in a step, the node carries some atom of C to the
//! next step. An atom x *leads to C* if the node carries some atom of C to the next step whenever x is true. There are
//! four ways to show this:
//!
//! 1. An inductive rule with the body x derives an atom of C.
//! 2. A deductive rule with the body x derives an atom that leads to C.
//! 3. A rule as in 1 or 2 also negates atoms, and each of them leads to C. If one of them is true, it leads to C.
//!    Otherwise, the rule fires.
//! 4. Only deductive rules derive x, and each of them reads a positive atom that leads to C.
//!
//! The algorithm computes the least fixpoint of these conditions, so each atom in it has a finite proof. Conditions 3
//! and 4 are needed for `max`, where one of several values is the greatest one.
//!
//! **The reduced system.** If C lasts and a node carries an atom of C, it carries one in every later step. So m is
//! harmless in all of them. The system removes m from the buffer of the node, and does not add new copies. By induction
//! over the steps, each run of the program corresponds to a run of this system with the same local states. The reverse
//! is also true: in the run of the program, the dropped copies stay in flight. So exactly the same `never` relations
//! are violated.
//!
//! **When it is used.** A fair run must deliver all messages. So this reduction is used only for searches that need no
//! loops: those without outputs and without `finally` properties. It is not used if nodes can restart, because they
//! then lose what they carry. It is not used on ordered channels either, because a message in flight can delay others
//! there.

use super::Mutation;
use super::observed::readings;
use crate::eval::ground::Ground;
use dedalus::program::{Feature, NodeId, Program, RuleKind};

/// Returns whether the argument above covers programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial => true,
        Choice | LocalNever | GlobalNever | Lattices => true,
        // The argument is about finite runs, and says nothing about loops.
        Outcome | Finally => false,
        // A message that stays in flight blocks the later ones.
        Fifo => false,
        // The argument does not cover these. After a restart, a message is no longer stale.
        Drift | Omissions | Crashes | Restarts | Duplications => false,
        SeenCrashes | Reachable => true,
        // The argument is about messages that must arrive. A timer can be cancelled, and an input need not come.
        Timers | Timely | Inputs => false,
        // A history rule can notice in which step a message arrives.
        History => false,
    }
}

/// The maximum number of rules to examine for all messages together.
const MOST_LOOKS: usize = 1 << 24;

/// Returns the messages to `node` that can become stale. Each one comes with carried atoms: if the node carries one of
/// them, the message is stale. All atoms have the node's own numbers.
pub fn stale_messages(
    program: &Program,
    ground: &Ground,
    node: NodeId,
    mutation: Option<Mutation>,
) -> Vec<(u32, Vec<u32>)> {
    if !program.is_within(supports) {
        return Vec::new();
    }
    let rules = Rules::new(program, ground, node);
    let mut messages: Vec<u32> = program
        .node_ids()
        .flat_map(|sender| ground.messages(sender))
        .filter_map(|&(to, atom)| (to == node).then_some(atom))
        .collect();
    messages.sort_unstable();
    messages.dedup();
    let carried = ground.carried_atoms(node);
    if messages.len().saturating_mul(carried).saturating_mul(rules.list.len()) > MOST_LOOKS {
        return Vec::new();
    }
    let known: Vec<Vec<bool>> = (0..carried as u32).map(|atom| rules.known(atom)).collect();
    let mut stale = Vec::new();
    for message in messages {
        let harmless = (0..carried as u32).filter(|&atom| rules.is_harmless(message, &known[atom as usize]));
        let mut beside: Vec<u32> = harmless.collect();
        while mutation != Some(Mutation::Stale) {
            let before = beside.len();
            let leading = rules.leading_to(&beside);
            beside.retain(|&atom| leading[atom as usize]);
            if beside.len() == before {
                break;
            }
        }
        if !beside.is_empty() {
            stale.push((message, beside));
        }
    }
    stale
}

/// A rule of the node. `head` is `None` if the rule sends a message.
struct Rule<'g> {
    kind: RuleKind,
    head: Option<u32>,
    positive: &'g [u32],
    negative: &'g [u32],
}

struct Rules<'g> {
    list: Vec<Rule<'g>>,
    /// The rules that read each atom.
    readers: Vec<Vec<usize>>,
    /// The rules that derive each atom in the same step.
    sources: Vec<Vec<usize>>,
    /// Whether a property or an observer rule reads an atom.
    shown: Vec<bool>,
    /// Whether an atom can be true without a deductive rule that derives it. This is so for carried atoms, events,
    /// messages, and atoms that are always true.
    given: Vec<bool>,
}

impl<'g> Rules<'g> {
    fn new(program: &Program, ground: &'g Ground, node: NodeId) -> Self {
        let atoms = ground.atoms(node);
        let read = readings(program);
        let is_shown = |relation: usize| {
            program.nevers().any(|never| never.0 as usize == relation)
                || read.get(relation).is_some_and(|reading| reading.needed || reading.forbidden)
        };
        let mut given = vec![false; atoms.len()];
        given[..ground.carried_atoms(node)].fill(true);
        ground.events(node).iter().for_each(|&(_, atom)| given[atom as usize] = true);
        let sent = program.node_ids().flat_map(|sender| ground.messages(sender)).filter(|(to, _)| *to == node);
        sent.for_each(|&(_, atom)| given[atom as usize] = true);
        for (atom, given) in given.iter_mut().enumerate() {
            *given |= ground.certain(node)[atom / 64] & (1 << (atom % 64)) != 0;
        }
        let mut rules = Rules {
            list: Vec::new(),
            readers: vec![Vec::new(); atoms.len()],
            sources: vec![Vec::new(); atoms.len()],
            shown: atoms.iter().map(|fact| is_shown(fact.relation.0 as usize)).collect(),
            given,
        };
        for (number, rule) in ground.rules(node).iter().enumerate() {
            for &atom in rule.positive.iter().chain(&rule.negative) {
                rules.readers[atom as usize].push(number);
            }
            if rule.kind == RuleKind::Deductive {
                rules.sources[rule.head as usize].push(number);
            }
            let head = (rule.kind != RuleKind::Async).then_some(rule.head);
            rules.list.push(Rule { kind: rule.kind, head, positive: &rule.positive, negative: &rule.negative });
        }
        rules
    }

    fn reading(&self, atom: u32) -> impl Iterator<Item = &Rule<'g>> {
        self.readers[atom as usize].iter().map(|&rule| &self.list[rule])
    }

    /// Returns the set K for `atom`: the atoms that are true in each step in which `atom` is.
    fn known(&self, atom: u32) -> Vec<bool> {
        let mut known = vec![false; self.shown.len()];
        let mut open = vec![atom];
        while let Some(atom) = open.pop() {
            if !std::mem::replace(&mut known[atom as usize], true) {
                let derives = |rule: &&Rule<'_>| {
                    rule.kind == RuleKind::Deductive
                        && rule.negative.is_empty()
                        && rule.positive.iter().all(|&read| known[read as usize])
                };
                open.extend(self.reading(atom).filter(derives).filter_map(|rule| rule.head));
            }
        }
        known
    }

    /// Whether a message changes nothing in a step in which the `known` atoms hold.
    fn is_harmless(&self, message: u32, known: &[bool]) -> bool {
        let mut differs = vec![false; self.shown.len()];
        let mut open = vec![message];
        while let Some(atom) = open.pop() {
            if known[atom as usize] || std::mem::replace(&mut differs[atom as usize], true) {
                continue;
            }
            if self.shown[atom as usize] {
                return false;
            }
            for rule in self.reading(atom) {
                if rule.negative.iter().any(|&read| known[read as usize]) {
                    continue;
                }
                match (rule.kind, rule.head) {
                    (RuleKind::Deductive, Some(head)) => open.push(head),
                    _ => return false,
                }
            }
        }
        true
    }

    /// Returns for each atom whether it leads to `aims`, which is the set C.
    fn leading_to(&self, aims: &[u32]) -> Vec<bool> {
        let mut leads = vec![false; self.shown.len()];
        loop {
            let mut has_changed = false;
            for atom in 0..leads.len() {
                if leads[atom] {
                    continue;
                }
                let arrives = |rule: &Rule<'_>| {
                    let reaches = match (rule.kind, rule.head) {
                        (RuleKind::Inductive, Some(head)) => aims.contains(&head),
                        (RuleKind::Deductive, Some(head)) => leads[head as usize],
                        _ => false,
                    };
                    reaches
                        && rule.positive == [atom as u32]
                        && rule.negative.iter().all(|&forbidden| leads[forbidden as usize])
                };
                let by_cases = !self.given[atom]
                    && self.sources[atom]
                        .iter()
                        .all(|&rule| self.list[rule].positive.iter().any(|&read| leads[read as usize]));
                if by_cases || self.reading(atom as u32).any(arrives) {
                    (leads[atom], has_changed) = (true, true);
                }
            }
            if !has_changed {
                return leads;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reduce::testing::program;
    use semantics::budget::Budget;

    /// Returns the messages to `b` that can become stale, each with the carried facts that make it stale.
    fn stale(text: &str, mutation: Option<Mutation>) -> Vec<(String, Vec<String>)> {
        let program = Program { outputs: Vec::new(), ..program(text) };
        let ground = Ground::new(&program, &Budget::default()).expect("it can be grounded");
        let node = NodeId(1);
        let show = |atom: u32| program.show_fact(node, &ground.atoms(node)[atom as usize]);
        let found = stale_messages(&program, &ground, node, mutation).into_iter();
        found.map(|(message, beside)| (show(message), beside.into_iter().map(show).collect())).collect()
    }

    const TERMS: &str = "never bad; nodes a, b; go(#a, 1)@1; go(#a, 2)@1; go(#a, 3)@2; up(#b, T)@async :- go(#a, T);
        seen(T) :- term(T); seen(T) :- up(T); now(max<T>) :- seen(T); bad() :- term(9);";

    #[test]
    fn terms_that_are_not_greater_are_stale() {
        let found = stale(&format!("{TERMS} term(T)@next :- now(T);"), None);
        let beside = |terms: &[i64]| terms.iter().map(|term| format!("term(#b, {term})")).collect::<Vec<_>>();
        let message = |term: i64| format!("up(#b, {term})");
        let expected = [(message(1), beside(&[1, 2, 3])), (message(2), beside(&[2, 3])), (message(3), beside(&[3]))];
        assert_eq!(found, expected);
    }

    /// The node can forget the greatest term. Then an older message has an effect again.
    #[test]
    fn what_can_be_forgotten_makes_nothing_stale() {
        let text = format!("{TERMS} term(T)@next :- now(T), notin reset(); reset(#b)@async :- go(#a, _);");
        assert_eq!(stale(&text, None), []);
        assert_eq!(stale(&text, Some(Mutation::Stale)).len(), 3);
    }

    #[test]
    fn messages_that_are_answered_are_not_stale() {
        let text = format!("{TERMS} term(T)@next :- now(T); got(#a, T)@async :- up(#b, T);");
        assert_eq!(stale(&text, None), []);
    }
}
