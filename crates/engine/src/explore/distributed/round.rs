//! One round of the search, as a worker sees it.
//!
//! 1. Each worker expands its own sources, and sends each successor to its owner, with the transition that leads to it.
//! 2. Each owner deduplicates what it receives, in the order of the transitions. It sends the numbers back, which are
//!    provisional for new states. It also sends the first transition to each of its new states to all workers.
//! 3. Each worker merges these lists. The rank of a transition gives the number of the state that it discovered.
//! 4. The workers look for pumping loops together.
//!
//! Every worker learns every reason for a cut, so all of them drop the same transitions.

use super::dataflow::{Letter, Mail};
use super::worker::Worker;
use crate::budget::Bound;
use crate::explore::breadth_first::Sources;
use crate::explore::part::{Allowance, Cut, Part, Position};
use crate::explore::{Statistics, Stopped};
use crate::threads::Threads;

/// The number of states in a part. Duplicates within a part are not sent.
const PART: usize = 1 << 9;

/// The approximate number of bytes that the exchange of a successor needs, besides three copies of its words.
const SUCCESSOR_BYTES: usize = 256;

/// Returns an element of a list of positions, which has sources and choices in turn.
fn position(list: &[u32], at: usize) -> Position {
    Position { state: list[2 * at], choice: list[2 * at + 1] }
}

/// Merges sorted lists of positions. Returns the list and the index of each position, in the order of the positions.
fn merge(lists: &[&[u32]]) -> Vec<(u64, u32, u32)> {
    let mut all = Vec::with_capacity(lists.iter().map(|list| list.len() / 2).sum());
    for (from, list) in (0..).zip(lists) {
        let keys = list.as_chunks().0.iter().map(|&[state, choice]| u64::from(state) << 32 | u64::from(choice));
        all.extend(keys.enumerate().map(|(at, key)| (key, from, at as u32)));
    }
    // The stable sort finds the sorted runs and merges them.
    all.sort_by_key(|&(key, ..)| key);
    all
}

impl Worker<'_> {
    /// Expands a round together with the other workers. `states` is the number of states so far. Returns the statistics
    /// of the own sources, and why the search ends.
    pub fn round(
        &mut self,
        sources: &Sources,
        allowance: &Allowance,
        states: u32,
        mail: &mut Mail<'_>,
    ) -> (Statistics, Option<Stopped>) {
        let places: Vec<u32> = match sources {
            Sources::Frontier(range) => (self.graph.expanded() as u32
                ..self.numbers.partition_point(|&state| state < range.end) as u32)
                .collect(),
            Sources::Again(list) => list.iter().filter_map(|&state| self.place(state)).collect(),
        };
        let mut parts = std::mem::take(&mut self.parts);
        parts.resize_with(places.len().div_ceil(PART), Part::default);
        let letters = self.expand(&places, &mut parts, allowance, mail);
        let (taken, cuts): (Vec<usize>, Vec<Option<Cut>>) = letters.iter().map(Letter::value::<(usize, _)>).unzip();
        let mut cut = Cut::first(cuts);
        if allowance.is_used_by(taken.iter().sum()) {
            let mut degrees = mail.share(&parts.iter().flat_map(Part::degrees).collect::<Vec<_>>()).concat();
            degrees.sort_unstable();
            cut = Cut::first([allowance.cut(degrees.into_iter()), cut]);
        }
        parts.iter_mut().for_each(|part| part.truncate(cut.as_ref()));

        let replies = self.deduplicate(letters, cut.as_ref(), states, mail);
        let order = merge(&replies.iter().map(|[_, firsts]| &firsts[..]).collect::<Vec<_>>());
        let mut ranks = vec![Vec::new(); mail.workers()];
        (states..).zip(&order).for_each(|(number, &(_, owner, _))| ranks[owner as usize].push(number));
        settle(&mut parts, &replies, &ranks, states);
        let excess = order.get(allowance.states);
        let excess =
            excess.map(|&(_, owner, at)| Cut::by(Bound::States, position(&replies[owner as usize][1], at as usize)));
        let cut = Cut::first([excess, self.look_for_pumping(&places, &mut parts, mail), cut]);

        let mut statistics = Statistics::default();
        for (part, places) in parts.iter_mut().zip(places.chunks(PART)) {
            part.truncate(cut.as_ref());
            part.count(&mut statistics);
            for (of, &place) in part.expansions.iter().zip(places) {
                self.graph.expand(place, part.targets(of), of.label);
            }
        }
        self.parts = parts;
        self.discover(&ranks[mail.me()], &replies[mail.me()][1], cut.as_ref());
        (statistics, cut.and_then(|cut| cut.stopped))
    }

    /// Expands the own sources, and exchanges the successors. Until [`settle`], the number of a successor is its owner.
    fn expand(
        &mut self,
        places: &[u32],
        parts: &mut [Part],
        allowance: &Allowance,
        mail: &mut Mail<'_>,
    ) -> Vec<Letter> {
        let (mut taken, me) = (0, mail.me());
        let mut lists = std::mem::take(&mut self.lists);
        lists.resize_with(mail.workers(), Default::default);
        lists.iter_mut().flatten().for_each(Vec::clear);
        let (mut growth, mut limit) = (self.graph.growth() + self.system.growth(), None);
        for (part, places) in parts.iter_mut().zip(places.chunks(PART)) {
            let mut sources = places.iter().map(|&place| (self.numbers[place as usize], self.graph.states.get(place)));
            part.expand(self.system, &mut sources, (allowance, &self.budget), &mut taken);
            part.successors.numbers.clear();
            growth += part.origins.len() * (SUCCESSOR_BYTES + 3 * size_of::<u32>() * self.system.width());
            limit = limit.or_else(|| self.budget.check_growth(growth).err());
            if limit.is_some() {
                taken = usize::MAX;
                continue;
            }
            for (at, origin) in (0..).zip(&part.origins) {
                let successor = part.successors.get(at);
                let owner = self.owners.address(self.system, successor, me, &mut self.encoders);
                let [origins, words] = &mut lists[owner];
                origins.extend([origin.state, origin.choice]);
                words.extend_from_slice(successor);
                part.successors.numbers.push(owner as u32);
            }
        }
        let first = places.first().map(|&place| Position { state: self.numbers[place as usize], choice: 0 });
        let cut = limit.zip(first).map(|(bound, at)| Cut::by(bound, at));
        let cut = cut.or_else(|| parts.iter_mut().find_map(|part| part.cut.take()));
        let summary = (parts.iter().map(Part::transitions).sum::<usize>(), cut);
        let letters = lists.into_iter().zip(&mut self.encoders);
        mail.exchange(
            letters.map(|([origins, words], encoder)| Letter::new(&summary, [origins, encoder.definitions(), words])),
        )
    }

    /// Looks up the received successors. Returns two lists from each owner: the numbers of the successors that this
    /// worker sent to it, and the first transitions to its new states. Its new state `k` has the number `states + k`.
    fn deduplicate(
        &mut self,
        letters: Vec<Letter>,
        cut: Option<&Cut>,
        states: u32,
        mail: &mut Mail<'_>,
    ) -> Vec<[Vec<u32>; 2]> {
        let mut received: Vec<[Vec<u32>; 3]> = letters.into_iter().map(Letter::lists).collect();
        for (from, [_, definitions, words]) in received.iter_mut().enumerate().filter(|(from, _)| *from != mail.me()) {
            self.decoders[from].translate(self.system, definitions, words);
        }
        let mut order = merge(&received.iter().map(|[origins, ..]| &origins[..]).collect::<Vec<_>>());
        let origin = |&(_, from, at): &(u64, u32, u32)| position(&received[from as usize][0], at as usize);
        order.truncate(order.partition_point(|entry| cut.is_none_or(|cut| origin(entry) < cut.at)));
        let width = self.system.width();
        self.batch.clear(width);
        for &(_, from, at) in &order {
            self.batch.push(&received[from as usize][2][at as usize * width..][..width]);
        }
        self.graph.states.number(&mut [&mut self.batch], Threads::single());
        let mut numbers: Vec<Vec<u32>> = received.iter().map(|[origins, ..]| vec![0; origins.len() / 2]).collect();
        for (&(_, from, at), &place) in order.iter().zip(&self.batch.numbers) {
            let provisional = || states + (place - self.numbers.len() as u32);
            numbers[from as usize][at as usize] = self.numbers.get(place as usize).copied().unwrap_or_else(provisional);
        }
        let firsts = self.batch.new.iter().map(|&at| origin(&order[at as usize]));
        let firsts: Vec<u32> = firsts.flat_map(|at| [at.state, at.choice]).collect();
        self.lists = received.into_iter().map(|[origins, _, words]| [origins, words]).collect();
        let replies = mail.exchange(numbers.into_iter().map(|numbers| Letter::new(&(), [numbers, firsts.clone()])));
        replies.into_iter().map(Letter::lists).collect()
    }

    /// Adds the own new states that were discovered before the cut.
    fn discover(&mut self, numbers: &[u32], firsts: &[u32], cut: Option<&Cut>) {
        if self.numbers.len() + numbers.len() > self.numbers.capacity() {
            self.numbers.reserve_exact(numbers.len() + self.numbers.len() / 8);
        }
        for (at, &number) in numbers.iter().enumerate() {
            let first = position(firsts, at);
            if cut.is_none_or(|cut| first < cut.at) {
                self.graph.discover(first.state);
                self.numbers.push(number);
            }
        }
    }

    /// Returns the first transition of the round that ends a pumping loop.
    ///
    /// All workers receive the new states in which a count grew. For each of these, they walk back along the parents.
    /// The owner of an ancestor compares the two states, and tells all workers the next ancestor.
    fn look_for_pumping(&mut self, places: &[u32], parts: &mut [Part], mail: &mut Mail<'_>) -> Option<Cut> {
        let (mut origins, mut words, width) = (Vec::new(), Vec::new(), self.system.width());
        let mut source = 0;
        for part in parts {
            let mut grew = None;
            for (at, next) in part.discovered() {
                while self.numbers[places[source] as usize] < at.state {
                    source += 1;
                }
                if self.system.grew(self.graph.states.get(places[source]), next) {
                    grew.get_or_insert(at);
                    origins.push(at);
                    words.extend_from_slice(next);
                    self.encoders.iter_mut().for_each(|encoder| encoder.define(self.system, next));
                }
            }
            part.grew = grew;
        }
        let letters =
            self.encoders.iter_mut().map(|encoder| Letter::new(&origins, [encoder.definitions(), words.clone()]));
        let letters = mail.exchange(letters);
        let (mut origins, mut grown) = (Vec::new(), Vec::new());
        for (letter, decoder) in letters.into_iter().zip(&mut self.decoders) {
            origins.extend(letter.value::<Vec<Position>>());
            let [definitions, mut words] = letter.lists();
            decoder.translate(self.system, &definitions, &mut words);
            grown.append(&mut words);
        }
        let mut walks: Vec<u32> = (0..).zip(&origins).flat_map(|(walk, at)| [walk, at.state]).collect();
        let mut cut = None;
        while !walks.is_empty() {
            let mut next = Vec::new();
            for &[walk, ancestor] in walks.as_chunks().0 {
                let Some(place) = self.place(ancestor) else { continue };
                let pumped = self.system.pumped(self.graph.states.get(place), &grown[walk as usize * width..][..width]);
                if let Some(messages) = pumped {
                    let found = Cut { at: origins[walk as usize], stopped: Some(Stopped::Pumped(messages)) };
                    cut = Cut::first([cut, Some(found)]);
                } else if ancestor > 0 {
                    next.extend([walk, self.graph.parent(place)]);
                }
            }
            walks = mail.share_words(next);
        }
        if origins.is_empty() { None } else { Cut::first(mail.share(&cut)) }
    }
}

/// Replaces the owner of each successor by its number, and notes which successors are new states. `ranks` has the final
/// numbers of the new states of each owner.
fn settle(parts: &mut [Part], replies: &[[Vec<u32>; 2]], ranks: &[Vec<u32>], states: u32) {
    let mut read = vec![0; replies.len()];
    for Part { successors, origins, .. } in parts {
        successors.new.clear();
        for (at, (number, origin)) in successors.numbers.iter_mut().zip(&*origins).enumerate() {
            let owner = *number as usize;
            let [numbers, firsts] = &replies[owner];
            *number = numbers[read[owner]];
            read[owner] += 1;
            if let Some(new) = number.checked_sub(states) {
                *number = ranks[owner][new as usize];
                if position(firsts, new as usize) == *origin {
                    successors.new.push(at as u32);
                }
            }
        }
    }
}
