//! Expands a part of the states of a round. This is the work of one thread, which needs no numbers of new states.

use super::label::Label;
use super::{Statistics, Stopped};
use crate::system::{Choice, Explorable, Stop};
use crate::words::{Batch, equal};
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// A transition. A search on one thread takes the transitions of a round in the derived order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position {
    /// The number of the source.
    pub state: u32,
    /// The index among the choices that are taken in the source.
    pub choice: u32,
}

/// An early end of a round.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cut {
    /// The first transition that does not count. Its source does not count as expanded.
    pub at: Position,
    /// Why the search ends. `None` if the next round continues at this source.
    pub stopped: Option<Stopped>,
}

impl Cut {
    /// Returns the end of a search at a limit or an error.
    pub fn by(stop: impl Into<Stop>, at: Position) -> Cut {
        Cut { at, stopped: Some(Stopped::At { stop: stop.into(), state: at.state }) }
    }

    /// Returns the cut that a search on one thread meets first. At the same position, that is the first in the list.
    pub fn first(cuts: impl IntoIterator<Item = Option<Cut>>) -> Option<Cut> {
        cuts.into_iter().flatten().min_by_key(|cut| cut.at)
    }
}

/// What a round may do.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Allowance {
    /// Whether reductions may leave out choices.
    pub reduces: bool,
    /// The round ends after the state with which it has this many transitions. This limits the memory of a round.
    pub pause: usize,
    /// The maximum number of transitions. The search ends if the round needs more.
    pub transitions: usize,
    /// The maximum number of new states. The search ends if the round finds more.
    pub states: usize,
}

impl Allowance {
    /// Whether a round with this many transitions takes no further state.
    pub fn is_used_by(&self, transitions: usize) -> bool {
        transitions >= self.pause || transitions > self.transitions
    }

    /// Returns where the number of transitions ends a round. `degrees` contains the sources in order, each with its
    /// number of transitions.
    pub fn cut(&self, degrees: impl Iterator<Item = (u32, usize)>) -> Option<Cut> {
        let mut taken = 0;
        for (state, degree) in degrees {
            if taken + degree > self.transitions {
                return Some(Cut::by(
                    Bound::Transitions,
                    Position { state, choice: (self.transitions - taken) as u32 },
                ));
            }
            taken += degree;
            if taken >= self.pause {
                return Some(Cut { at: Position { state: state + 1, choice: 0 }, stopped: None });
            }
        }
        None
    }
}

/// The target of a transition that leads back to its source.
const SOURCE: u32 = u32::MAX;

/// The number of transitions between two checks of the clock, the memory and the interrupt flag.
const CHECK_EVERY: usize = 512;

/// The transitions of one state.
#[derive(Debug, Default)]
pub struct Expansion {
    /// The number of the state.
    pub state: u32,
    /// The indices of the transitions in their part.
    pub transitions: Range<u32>,
    /// The label of the state.
    pub label: Label,
    /// The index of the reduction that left out choices.
    pub reduction: Option<u8>,
    /// The number of transitions whose target was replaced by a symmetric state.
    pub mapped: u32,
}

/// The transitions of some states.
#[derive(Debug, Default)]
#[repr(align(64))]
pub struct Part {
    /// The states in ascending order. If there is a cut, the last one may lack transitions.
    pub expansions: Vec<Expansion>,
    /// For each transition, the place of its target in `successors`, or [`SOURCE`].
    targets: Vec<u32>,
    /// The distinct targets.
    pub successors: Batch,
    /// For each of `successors`, the first transition that leads to it.
    pub origins: Vec<Position>,
    /// The first reason in this part to end the search.
    pub cut: Option<Cut>,
    /// The first transition to a new state that raises the count of a message ([`Counted::grew`](crate::system::Counted::grew)).
    pub grew: Option<Position>,
}

impl Part {
    /// Replaces the contents by the transitions of `states`, which are numbers and words in ascending order.
    ///
    /// `taken` counts the transitions that this thread has taken in the round, all from earlier states. When they alone
    /// use up the allowance, the round ends here or earlier. So the remaining states are left out.
    pub fn expand<'s>(
        &mut self,
        system: &mut dyn Explorable,
        states: impl Iterator<Item = (u32, &'s [u32])>,
        (allowance, budget): (&Allowance, &Budget),
        taken: &mut usize,
    ) {
        self.expansions.clear();
        self.targets.clear();
        self.origins.clear();
        self.successors.clear(system.width());
        (self.cut, self.grew) = (None, None);
        let mut buffers = (Vec::with_capacity(32), Vec::with_capacity(32));
        let (numbers, rows): (Vec<u32>, Vec<&[u32]>) = states.unzip();
        if !allowance.is_used_by(*taken) {
            system.prepare(&rows);
        }
        let mut states = numbers.into_iter().zip(rows);
        while !allowance.is_used_by(*taken)
            && let Some((state, words)) = states.next()
        {
            let start = self.targets.len() as u32;
            let mut expansion = Expansion { state, ..Expansion::default() };
            let most = (allowance.transitions - *taken).saturating_add(1);
            let result = self.visit(system, words, (allowance.reduces, most, budget), &mut buffers, &mut expansion);
            expansion.transitions = start..self.targets.len() as u32;
            let degree = expansion.transitions.len();
            self.expansions.push(expansion);
            *taken += degree;
            if let Err(stop) = result {
                self.cut = Some(Cut::by(stop, Position { state, choice: degree as u32 }));
                *taken = usize::MAX;
            }
        }
    }

    /// Takes at most `most` transitions of a state.
    fn visit(
        &mut self,
        system: &mut dyn Explorable,
        words: &[u32],
        (reduces, most, budget): (bool, usize, &Budget),
        (choices, next): &mut (Vec<Choice>, Vec<u32>),
        expansion: &mut Expansion,
    ) -> Result<(), Stop> {
        system.enabled(words, choices)?;
        if reduces {
            expansion.reduction = system.ample(words, choices)?.map(Statistics::index_of);
        }
        let (start, mut violates_invariant) = (self.targets.len(), false);
        for (index, choice) in choices.iter().take(most).enumerate() {
            if self.targets.len() % CHECK_EVERY == CHECK_EVERY - 1 {
                budget.check()?;
            }
            let mut loops = system.loops(words, choice, next, &mut violates_invariant)?;
            if !loops && system.represent(words, *choice, next) {
                loops = equal(next, words);
                expansion.mapped += 1;
            }
            let (target, is_new) = if loops { (SOURCE, false) } else { self.successors.intern(next) };
            self.targets.push(target);
            if is_new {
                self.origins.push(Position { state: expansion.state, choice: index as u32 });
            }
        }
        let loops = self.targets[start..].iter().map(|&target| target == SOURCE);
        expansion.label = Label::new(system, words, choices, loops, expansion.reduction.is_some(), violates_invariant);
        Ok(())
    }

    /// The number of transitions that [`Self::expand`] took.
    pub fn transitions(&self) -> usize {
        self.targets.len()
    }

    /// Returns each state with its number of transitions.
    pub fn degrees(&self) -> impl Iterator<Item = (u32, usize)> {
        self.expansions.iter().map(|expansion| (expansion.state, expansion.transitions.len()))
    }

    /// Drops the states and successors that do not count because of a cut.
    pub fn truncate(&mut self, cut: Option<&Cut>) {
        let Some(&Cut { at, .. }) = cut else { return };
        self.expansions.truncate(self.expansions.partition_point(|expansion| expansion.state < at.state));
        let kept = self.origins.partition_point(|&origin| origin < at);
        self.origins.truncate(kept);
        self.successors.truncate(kept);
        self.successors.new.retain(|&new| (new as usize) < kept);
        self.grew = self.grew.filter(|&grew| grew < at);
    }

    /// The expansions of the states in a range.
    pub fn expansions_of(&self, states: &Range<usize>) -> &[Expansion] {
        let before = |end: usize| self.expansions.partition_point(|expansion| (expansion.state as usize) < end);
        &self.expansions[before(states.start)..before(states.end)]
    }

    /// Returns the targets of a state's transitions. The successors must have their numbers.
    #[inline]
    pub fn targets(&self, of: &Expansion) -> impl Iterator<Item = u32> {
        let targets = &self.targets[of.transitions.start as usize..of.transitions.end as usize];
        targets.iter().map(|&target| *self.successors.numbers.get(target as usize).unwrap_or(&of.state))
    }

    /// Returns the successors that are new states, each with the transition that discovered it.
    pub fn discovered(&self) -> impl Iterator<Item = (Position, &[u32])> {
        self.successors.new.iter().map(|&at| (self.origins[at as usize], self.successors.get(at)))
    }

    /// Adds the states and transitions to `statistics`.
    pub fn count(&self, statistics: &mut Statistics) {
        statistics.states += self.successors.new.len();
        statistics.grew |= self.grew.is_some();
        self.expansions.iter().for_each(|expansion| statistics.count(expansion));
    }
}
