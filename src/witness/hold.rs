//! Choosers that delay one message, or all messages but one, and choosers that deliver messages one by one.
//!
//! In most races, one message arrives before or after all others. Such runs are short, and there are only two for each
//! message.

use super::run::{Choice, Chooser, NodeChoices};
use dedalus::program::{LocatedFact, Order, Program};
use dedalus::schedule::{Delivered, ScheduledStep};

/// The messages that are delayed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Held {
    /// All copies of this message.
    This(LocatedFact),
    /// All other messages to the same node.
    Others(LocatedFact),
}

/// Selects rounds in which the messages `held` wait, and then finishes the run normally. With ordered channels,
/// messages that were sent after a waiting one on the same channel wait, too.
#[derive(Debug)]
pub struct Holding<'h> {
    held: &'h Held,
    /// The number of steps that are left in these rounds.
    left: usize,
    next: usize,
}

impl<'h> Holding<'h> {
    /// Delays the messages for this number of rounds.
    pub fn new(program: &Program, held: &'h Held, rounds: usize) -> Self {
        Holding { held, left: rounds.saturating_mul(program.nodes.len()), next: 0 }
    }

    fn waits(&self, to: usize, copies: &Delivered) -> bool {
        let (Held::This(message) | Held::Others(message)) = self.held;
        let is_it = message.fact == copies.fact;
        message.node.0 as usize == to && is_it == matches!(self.held, Held::This(_))
    }
}

impl Chooser for Holding<'_> {
    fn choose(&mut self, program: &Program, choices: &[NodeChoices]) -> Choice {
        if self.left == 0 {
            return Choice::Finish;
        }
        self.left -= 1;
        let to = self.next;
        self.next = (self.next + 1) % choices.len();
        let of = &choices[to];
        let deliver: Vec<Delivered> = match program.order {
            Order::Any => of.in_flight.iter().filter(|copies| !self.waits(to, copies)).cloned().collect(),
            Order::Fifo => {
                let mut deliver = Vec::new();
                for (from, sets) in &of.channels {
                    for set in sets {
                        let copies =
                            set.iter().map(|fact| Delivered { fact: fact.clone(), from: Some(*from), copies: 1 });
                        let (wait, go): (Vec<_>, Vec<_>) = copies.partition(|copies| self.waits(to, copies));
                        deliver.extend(go);
                        if !wait.is_empty() {
                            break;
                        }
                    }
                }
                deliver.extend(of.unordered().filter(|copies| !self.waits(to, copies)).cloned());
                deliver
            }
        };
        // Such a node receives the first of them. The others wait for the next round.
        let most = if of.serial { 1 } else { usize::MAX };
        let deliver = deliver.into_iter().take(most).map(|copies| match most {
            1 => Delivered { copies: 1, ..copies },
            _ => copies,
        });
        Choice::Step(ScheduledStep::of(of.node, deliver))
    }
}

/// Selects the steps that another chooser selects, but finishes the run with one message per step
/// ([`Choice::FinishApart`]).
#[derive(Debug)]
pub struct Apart<C>(pub C);

impl<C: Chooser> Chooser for Apart<C> {
    fn choose(&mut self, program: &Program, choices: &[NodeChoices]) -> Choice {
        match self.0.choose(program, choices) {
            Choice::Finish => Choice::FinishApart,
            choice => choice,
        }
    }

    fn refused(&mut self) {
        self.0.refused();
    }
}
