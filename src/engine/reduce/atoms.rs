//! The ground rules of all nodes in one numbering, and properties of atoms that hold in every run.
//!
//! - **Guarded**: `a@next :- a` is a rule, so the atom stays true once it is true.
//! - **Grow-only** (*up*): once the atom is true at a step of its node, it is true at all later steps. A guarded atom
//!   is grow-only. So is an atom that is derived only from grow-only atoms, and from the absence of shrink-only ones.
//! - **Shrink-only** (*down*): once the atom is false, it stays false.
//! - **Once**: the atom is true in at most one step of every run.
//!
//! A snapshot also shows facts of an idle step that the node may never take. So what it shows of a grow-only atom grows only
//! if no arrival can make the atom false within a step: then the next step, whatever it receives, has all that the idle step
//! would have had. The same goes for a shrink-only atom that no arrival can make true.
//!
//! These properties are greatest fixpoints. They are computed by starting with all properties and removing those that
//! the rules do not support.
//!
//! **Why they hold.** Suppose that some property is wrong. Take the first step of a run at which an atom violates one
//! of its properties, and there an atom of the lowest stratum. The rule body that caused the violation consists of
//! atoms with such properties too. These atoms have kept their properties up to and including this step. So the body
//! cannot cause the violation, which is a contradiction. An atom with the property *once* has only one source. So if
//! such atoms depend on each other in a cycle, none of them is ever true.

use super::thresholds::see_through;
use crate::eval::ground::Ground;
use dedalus::program::{Program, RuleKind};

/// An atom at its node, as a number that is unique among all nodes.
pub type Atom = u32;

/// A ground rule over the atoms of all nodes.
#[derive(Debug, Clone)]
pub struct Rule {
    /// The kind of rule: deductive, inductive or async.
    pub kind: RuleKind,
    /// The atom that the rule derives. The head of an async rule may be at another node.
    pub head: Atom,
    /// The atoms that must be true, sorted.
    pub positive: Vec<Atom>,
    /// The atoms that must be false, sorted.
    pub negative: Vec<Atom>,
}

impl Rule {
    /// Whether the rule has the form `a@next :- a`.
    fn persists(&self) -> bool {
        self.kind == RuleKind::Inductive && self.negative.is_empty() && self.positive == [self.head]
    }

    /// Returns all atoms in the body.
    pub fn reads(&self) -> impl Iterator<Item = Atom> + '_ {
        self.positive.iter().chain(&self.negative).copied()
    }

    /// Returns the atom in the body if the body is a single atom that is not negated.
    pub fn needs_only(&self) -> Option<Atom> {
        match (&self.positive[..], &self.negative[..]) {
            (&[atom], []) => Some(atom),
            _ => None,
        }
    }
}

const UP: u8 = 1;
const DOWN: u8 = 2;
const ONCE: u8 = 4;
/// No arrival makes the atom false in a step that would have it if it were idle.
const NOT_LOWERED: u8 = 8;
/// No arrival makes the atom true in a step that would lack it if it were idle.
const NOT_RAISED: u8 = 16;
const ALL: u8 = UP | DOWN | ONCE | NOT_LOWERED | NOT_RAISED;

/// All atoms and rules of a program, with the properties that hold in every run.
#[derive(Debug)]
pub struct Atoms {
    /// The number of each node's first atom, and then the number of all atoms.
    first: Vec<u32>,
    /// All rules except those of the form `a@next :- a`, simplified by `see_through`.
    rules: Vec<Rule>,
    /// For each atom, the deductive and inductive rules that derive it.
    sources: Vec<Vec<u32>>,
    senders: Vec<Vec<u32>>,
    readers: Vec<Vec<u32>>,
    guarded: Vec<bool>,
    /// For each atom, the number of steps at which it is an event.
    events: Vec<u32>,
    flags: Vec<u8>,
}

impl Atoms {
    /// Collects the atoms of a grounded program and computes their properties. The time is linear in the rules,
    /// except for the fixpoints. These may process a rule once for each atom in its body.
    pub fn new(program: &Program, ground: &Ground) -> Self {
        let mut first = vec![0u32];
        for node in program.node_ids() {
            first.push(first[node.0 as usize] + ground.atoms(node).len() as u32);
        }
        let count = *first.last().expect("internal error: a list that begins with an entry is empty") as usize;
        let mut atoms = Atoms {
            first,
            rules: Vec::new(),
            sources: vec![Vec::new(); count],
            senders: vec![Vec::new(); count],
            readers: vec![Vec::new(); count],
            guarded: vec![false; count],
            events: vec![0; count],
            flags: Vec::new(),
        };
        let mut rules = Vec::new();
        for node in program.node_ids() {
            let here = atoms.first[node.0 as usize];
            let all = |list: &[u32]| {
                let mut list: Vec<Atom> = list.iter().map(|&atom| here + atom).collect();
                list.sort_unstable();
                list
            };
            for rule in ground.rules(node) {
                let head = if rule.kind == RuleKind::Async {
                    let (to, number) = ground.messages(node)[rule.head as usize];
                    atoms.first[to.0 as usize] + number
                } else {
                    here + rule.head
                };
                let (positive, negative) = (all(&rule.positive), all(&rule.negative));
                rules.push(Rule { kind: rule.kind, head, positive, negative });
            }
            for &(_, atom) in ground.events(node) {
                atoms.events[(here + atom) as usize] += 1;
            }
        }
        let mut others: Vec<bool> = atoms.events.iter().map(|&steps| steps > 0).collect();
        for rule in rules.iter().filter(|rule| rule.kind == RuleKind::Async || rule.persists()) {
            others[rule.head as usize] = true;
        }
        see_through(&mut rules, |atom| others[atom as usize]);
        rules.into_iter().for_each(|rule| atoms.add(rule));
        atoms.flags = atoms.greatest(vec![ALL; count], |flags, atom| atoms.promises(flags, atom));
        atoms
    }

    /// Returns the atoms in a network that delivers these messages at most once, even if they are sent again
    /// ([`super::once`]).
    #[must_use]
    pub fn delivered_once(mut self, messages: &[bool]) -> Self {
        let all = vec![ALL; self.len()];
        self.flags = self.greatest(all, |flags, atom| {
            let at = atom as usize;
            let only_arrives = self.sources[at].is_empty() && self.events[at] == 0 && !self.guarded[at];
            self.promises(flags, atom) | if messages[at] && only_arrives { ONCE } else { 0 }
        });
        self
    }

    fn add(&mut self, rule: Rule) {
        if rule.persists() {
            self.guarded[rule.head as usize] = true;
            return;
        }
        let number = self.rules.len() as u32;
        let derived = if rule.kind == RuleKind::Async { &mut self.senders } else { &mut self.sources };
        derived[rule.head as usize].push(number);
        rule.reads().for_each(|atom| self.readers[atom as usize].push(number));
        self.rules.push(rule);
    }

    /// The number of atoms.
    pub fn len(&self) -> usize {
        self.guarded.len()
    }

    /// The atoms of a node.
    pub fn of_node(&self, node: u32) -> std::ops::Range<Atom> {
        self.first[node as usize]..self.first[node as usize + 1]
    }

    /// The node of an atom.
    pub fn node_of(&self, atom: Atom) -> usize {
        self.first.partition_point(|&first| first <= atom) - 1
    }

    /// All rules except those of the form `a@next :- a`.
    pub fn rules(&self) -> &[Rule] {
        &self.rules
    }

    /// Returns the deductive and inductive rules that derive an atom, except `a@next :- a`.
    pub fn sources(&self, atom: Atom) -> impl Iterator<Item = &Rule> + '_ {
        self.sources[atom as usize].iter().map(|&rule| &self.rules[rule as usize])
    }

    /// Returns the async rules that send an atom.
    pub fn senders(&self, atom: Atom) -> impl Iterator<Item = &Rule> + '_ {
        self.senders[atom as usize].iter().map(|&rule| &self.rules[rule as usize])
    }

    /// Returns the rules that read an atom.
    pub fn readers(&self, atom: Atom) -> impl Iterator<Item = &Rule> + '_ {
        self.readers[atom as usize].iter().map(|&rule| &self.rules[rule as usize])
    }

    /// Returns the rules that read an atom, with their indices in [`Self::rules`].
    pub fn numbered_readers(&self, atom: Atom) -> impl Iterator<Item = (usize, &Rule)> + '_ {
        self.readers[atom as usize].iter().map(|&rule| (rule as usize, &self.rules[rule as usize]))
    }

    /// Whether some rule sends the atom.
    pub fn is_message(&self, atom: Atom) -> bool {
        !self.senders[atom as usize].is_empty()
    }

    /// Whether the atom is guarded: `a@next :- a` is a rule.
    pub fn is_guarded(&self, atom: Atom) -> bool {
        self.guarded[atom as usize]
    }

    /// Whether the atom is grow-only: in every run, it stays true once it is true.
    pub fn is_up(&self, atom: Atom) -> bool {
        self.flags[atom as usize] & UP > 0
    }

    /// Whether the atom is shrink-only: in every run, it stays false once it is false.
    pub fn is_down(&self, atom: Atom) -> bool {
        self.flags[atom as usize] & DOWN > 0
    }

    /// Whether all later snapshots show the atom once one does.
    pub fn is_shown_up(&self, atom: Atom) -> bool {
        self.is_up(atom) && self.flags[atom as usize] & NOT_LOWERED > 0
    }

    /// Whether no later snapshot shows the atom once one does not.
    pub fn is_shown_down(&self, atom: Atom) -> bool {
        self.is_down(atom) && self.flags[atom as usize] & NOT_RAISED > 0
    }

    /// Whether the atom is true in at most one step of every run.
    pub fn is_once(&self, atom: Atom) -> bool {
        self.flags[atom as usize] & ONCE > 0
    }

    /// Whether a rule body stays true once it is true, in every run: all positive atoms are grow-only, and all
    /// negated atoms are shrink-only.
    pub fn is_up_body(&self, positive: &[Atom], negative: &[Atom]) -> bool {
        positive.iter().all(|&atom| self.is_up(atom)) && negative.iter().all(|&atom| self.is_down(atom))
    }

    /// Whether a rule fires exactly once after the rest of its body becomes true. The body must consist of a negated
    /// atom, called its lock, and a rest that is grow-only. The lock must be guarded, and must have only one other
    /// source. That source makes the lock true one step after this rule fires, or one step after the rest of the body
    /// is true.
    pub fn is_pulse(&self, rule: &Rule) -> bool {
        rule.negative.iter().any(|&lock| {
            let rest: Vec<Atom> = rule.negative.iter().copied().filter(|&atom| atom != lock).collect();
            let [only] = self.sources[lock as usize][..] else { return false };
            let only = &self.rules[only as usize];
            self.guarded[lock as usize]
                && !self.is_message(lock)
                && self.events[lock as usize] == 0
                && only.kind == RuleKind::Inductive
                && self.is_up_body(&rule.positive, &rest)
                && ((only.positive == rule.positive && only.negative == rest)
                    || (only.needs_only() == Some(rule.head)
                        && rule.kind == RuleKind::Deductive
                        && self.has_one_source(rule.head)))
        })
    }

    fn has_one_source(&self, atom: Atom) -> bool {
        let at = atom as usize;
        let derived = self.sources[at].len() + self.events[at] as usize + usize::from(self.is_message(atom));
        derived == 1 && !self.guarded[at]
    }

    /// Returns the properties of `atom`, if all atoms have the properties in `flags`.
    fn promises(&self, flags: &[u8], atom: Atom) -> u8 {
        let at = atom as usize;
        let all = |list: &[Atom], flag: u8| list.iter().all(|&atom| flags[atom as usize] & flag > 0);
        let derived_only = self.events[at] == 0 && !self.is_message(atom);
        let up = self.guarded[at]
            || (derived_only && self.sources(atom).all(|rule| all(&rule.positive, UP) && all(&rule.negative, DOWN)));
        let down = derived_only
            && !self.guarded[at]
            && self
                .sources(atom)
                .all(|rule| rule.kind == RuleKind::Deductive && all(&rule.positive, DOWN) && all(&rule.negative, UP));
        let fires_once =
            |rule: &Rule| rule.positive.iter().any(|&atom| flags[atom as usize] & ONCE > 0) || self.locks_itself(rule);
        let once = self.has_one_source(atom)
            && match self.senders[at][..] {
                [] => self.sources(atom).all(fires_once),
                [only] => fires_once(&self.rules[only as usize]),
                _ => false,
            };
        let deduces_from = |positive: u8, negative: u8| {
            let mut deductive = self.sources(atom).filter(|rule| rule.kind == RuleKind::Deductive);
            deductive.all(|rule| all(&rule.positive, positive) && all(&rule.negative, negative))
        };
        let not_lowered = deduces_from(NOT_LOWERED, NOT_RAISED);
        let not_raised = !self.is_message(atom) && deduces_from(NOT_RAISED, NOT_LOWERED);
        let promises = [(up, UP), (down, DOWN), (once, ONCE), (not_lowered, NOT_LOWERED), (not_raised, NOT_RAISED)];
        promises.into_iter().filter_map(|(holds, flag)| holds.then_some(flag)).sum()
    }

    /// Whether the rule contains a negated atom that is permanently true from the step after the rule fires.
    fn locks_itself(&self, rule: &Rule) -> bool {
        let within = |part: &[Atom], whole: &[Atom]| part.iter().all(|atom| whole.binary_search(atom).is_ok());
        rule.negative.iter().any(|&lock| {
            self.guarded[lock as usize]
                && self.sources(lock).any(|source| {
                    source.kind == RuleKind::Inductive
                        && ((within(&source.positive, &rule.positive) && within(&source.negative, &rule.negative))
                            || (rule.kind == RuleKind::Deductive && source.needs_only() == Some(rule.head)))
                })
        })
    }

    /// Computes the greatest flags that are contained in `flags` and that `keeps` supports. `keeps` returns the
    /// supported flags of an atom. An atom is checked again when an atom in the body of one of its rules loses a
    /// flag.
    pub fn greatest(&self, mut flags: Vec<u8>, keeps: impl Fn(&[u8], Atom) -> u8) -> Vec<u8> {
        let mut open: Vec<Atom> = (0..self.len() as Atom).rev().collect();
        let mut waiting = vec![true; self.len()];
        while let Some(atom) = open.pop() {
            waiting[atom as usize] = false;
            let kept = flags[atom as usize] & keeps(&flags, atom);
            if kept == flags[atom as usize] {
                continue;
            }
            flags[atom as usize] = kept;
            for rule in self.readers(atom) {
                if !std::mem::replace(&mut waiting[rule.head as usize], true) {
                    open.push(rule.head);
                }
            }
        }
        flags
    }
}
