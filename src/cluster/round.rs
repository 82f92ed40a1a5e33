//! One round of the search, as a worker sees it.
//!
//! 1. Each worker expands its own sources. It sends the fingerprint of each successor to its home, with the transition
//!    that leads to it.
//! 2. Each home looks up what it receives, in the order of the transitions. It sends the numbers back, which are
//!    provisional for new states. It also sends the first transition to each new state to all workers.
//! 3. Each worker merges these lists. The rank of a transition gives the number of the state that it discovered.
//! 4. The workers hand some new states over, and look for pumping loops together.
//!
//! Every worker learns every reason for a cut, so all of them drop the same transitions.

use crate::ahead::{Ahead, Piece};
use crate::dataflow::{Letter, Mail};
use crate::directory::home;
use crate::worker::Worker;
use search::explore::breadth_first::Sources;
use search::explore::part::{Allowance, Cut, Position};
use search::explore::{Statistics, Stopped};
use search::words::WINDOW;
use semantics::budget::Bound;

/// The approximate number of bytes that the exchange of a successor needs, besides three copies of its words.
const SUCCESSOR_BYTES: usize = 256;

/// What a home tells a worker.
struct Reply {
    /// The numbers of the fingerprints that the worker sent. Those of new states count on from the number of old states.
    numbers: Vec<u32>,
    /// The first transition to each new state of this home, as a list of positions.
    firsts: Vec<u32>,
    /// The worker that took each of these transitions.
    finders: Vec<u32>,
}

/// The states that a worker receives at the end of a round.
#[derive(Default)]
struct Received {
    /// For each finder, the words of the new states that now belong to this worker.
    own: Vec<Vec<u32>>,
    /// The words of all new states in which a count grew, and the transitions that discovered them.
    grown: Vec<u32>,
    origins: Vec<Position>,
}

/// Merges sorted lists of positions, which have sources and choices in turn. Returns each position with its list and
/// its index there.
fn merge<'l>(lists: impl Iterator<Item = &'l [u32]> + Clone) -> Vec<(Position, u32, u32)> {
    let mut all = Vec::with_capacity(lists.clone().map(|list| list.len() / 2).sum());
    for (from, list) in (0..).zip(lists) {
        let positions = list.as_chunks().0.iter().map(|&[state, choice]| Position { state, choice });
        all.extend(positions.enumerate().map(|(at, position)| (position, from, at as u32)));
    }
    // The stable sort finds the sorted runs and merges them.
    all.sort_by_key(|&(Position { state, choice }, ..)| u64::from(state) << 32 | u64::from(choice));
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
        let (places, next): (Vec<u32>, _) = match sources {
            Sources::Frontier(range) => {
                let before = |end: usize| self.numbers.partition_point(|&state| (state as usize) < end) as u32;
                let [end, next_end] = [0, range.len() * 3 / 4].map(|more| before(range.end as usize + more));
                ((self.graph.expanded() as u32..end).collect(), end..next_end)
            }
            Sources::Again(list) => (list.iter().filter_map(|&state| self.place(state)).collect(), 0..0),
        };
        let mut pieces = self.expand(&places, allowance, mail);
        self.spare.extend(self.ahead.pieces.drain(..));
        let transitions = allowance.pause / mail.workers();
        self.ahead = Ahead { places: next, reduces: allowance.reduces, transitions, ..Ahead::default() };

        let letters = self.receive_all(mail);
        let (taken, cuts): (Vec<usize>, Vec<Option<Cut>>) = letters.iter().map(Letter::value::<(usize, _)>).unzip();
        let mut cut = Cut::first(cuts);
        if allowance.is_used_by(taken.iter().sum()) {
            let mut degrees =
                mail.share(&pieces.iter().flat_map(|piece| piece.part.degrees()).collect::<Vec<_>>()).concat();
            degrees.sort_unstable();
            cut = Cut::first([allowance.cut(degrees.into_iter()), cut]);
        }
        pieces.iter_mut().for_each(|piece| piece.part.truncate(cut.as_ref()));

        let replies = self.deduplicate(letters, cut.as_ref(), states, mail);
        let (firsts, finders) = self.rank(&mut pieces, &replies, states, mail.me());
        let (owners, me) = (self.balance.owners(&finders), mail.me() as u32);
        let of_found = finders.iter().zip(&owners).filter(|(finder, _)| **finder == me);
        let received = self.hand_over(&places, &mut pieces, of_found.map(|(_, &owner)| owner as usize), mail);
        let excess = firsts.get(allowance.states).map(|&at| Cut::by(Bound::States, at));
        let cut = Cut::first([excess, self.look_for_pumping(&received, mail), cut]);

        let (mut statistics, mut places) = (Statistics::default(), places.into_iter());
        for Piece { part, .. } in &mut pieces {
            part.truncate(cut.as_ref());
            part.count(&mut statistics);
            for (of, place) in part.expansions.iter().zip(&mut places) {
                self.graph.expand(place, part.targets(of), of.label);
            }
        }
        self.spare.append(&mut pieces);
        let kept = firsts.partition_point(|&at| cut.as_ref().is_none_or(|cut| at < cut.at));
        let mut rows: Vec<_> = received.own.iter().map(|words| words.chunks_exact(self.system.width())).collect();
        for at in (0..kept).filter(|&at| owners[at] == me) {
            let words = rows[finders[at] as usize].next().expect("internal error: workers are out of step");
            self.discover(states + at as u32, words, firsts[at].state);
        }
        (statistics, cut.and_then(|cut| cut.stopped))
    }

    /// Expands the own sources, and sends the fingerprints of their successors.
    fn expand(&mut self, places: &[u32], allowance: &Allowance, mail: &mut Mail<'_>) -> Vec<Piece> {
        let (mut pieces, mut taken, mut cut, workers) = (Vec::new(), 0, None, mail.workers());
        let mut growth = self.graph.growth() + self.system.growth() + self.directory.growth();
        for chunk in places.chunks(self.piece_size) {
            let ready = self.ready_piece(chunk, allowance, &mut taken);
            let mut piece = ready.unwrap_or_else(|| self.piece(chunk, allowance, &mut taken));
            growth += piece.fingerprints.len() * (SUCCESSOR_BYTES + 3 * size_of::<u32>() * self.system.width());
            if let Err(bound) = self.budget.check_growth(growth) {
                cut = Some(Cut::by(bound, Position { state: self.numbers[places[0] as usize], choice: 0 }));
                pieces.clear();
                break;
            }
            cut = cut.or(piece.part.cut.take());
            pieces.push(piece);
        }
        let share = pieces.iter().map(|piece| piece.fingerprints.len()).sum::<usize>() / workers * 9 / 8;
        let mut lists: Vec<_> = (0..workers).map(|_| (Vec::with_capacity(share), Vec::with_capacity(share))).collect();
        for Piece { part, fingerprints } in &pieces {
            for (origin, fingerprint) in part.origins.iter().zip(fingerprints) {
                let (origins, list) = &mut lists[home(fingerprint, workers)];
                origins.push([origin.state, origin.choice]);
                list.push(*fingerprint);
            }
        }
        let summary = (pieces.iter().map(|piece| piece.part.transitions()).sum::<usize>(), cut);
        mail.send(
            lists
                .into_iter()
                .map(|(origins, list)| Letter::new(&summary, [origins.into_flattened(), list.into_flattened()])),
        );
        pieces
    }

    /// Looks up the received fingerprints, and exchanges the replies.
    fn deduplicate(&mut self, letters: Vec<Letter>, cut: Option<&Cut>, states: u32, mail: &mut Mail<'_>) -> Vec<Reply> {
        let received: Vec<[Vec<u32>; 2]> = letters.into_iter().map(Letter::lists).collect();
        let mut order = merge(received.iter().map(|[origins, _]| &origins[..]));
        order.truncate(order.partition_point(|&(origin, ..)| cut.is_none_or(|cut| origin < cut.at)));
        let fingerprint = |&(_, from, at): &(_, u32, u32)| &received[from as usize][1].as_chunks().0[at as usize];
        let mut numbers: Vec<Vec<u32>> = received.iter().map(|[origins, _]| vec![0; origins.len() / 2]).collect();
        let (mut firsts, mut finders) = (Vec::new(), Vec::new());
        for window in order.chunks(WINDOW) {
            let mut fingerprints = [[0; 4]; WINDOW];
            fingerprints.iter_mut().zip(window).for_each(|(copy, entry)| *copy = *fingerprint(entry));
            self.directory.read_ahead(&fingerprints);
            for (&(origin, from, at), fingerprint) in window.iter().zip(&fingerprints) {
                let new = states + finders.len() as u32;
                let number = self.directory.intern(fingerprint, new);
                numbers[from as usize][at as usize] = number;
                if number == new {
                    firsts.extend([origin.state, origin.choice]);
                    finders.push(from);
                }
            }
        }
        mail.send(numbers.into_iter().map(|numbers| Letter::new(&(), [numbers, firsts.clone(), finders.clone()])));
        let replies = self.receive_all(mail).into_iter().map(Letter::lists);
        replies.map(|[numbers, firsts, finders]| Reply { numbers, firsts, finders }).collect()
    }

    /// Gives the new states their final numbers, in the directory and in `pieces`. Returns the first transition to each
    /// new state and its finder, in the order of the numbers.
    fn rank(&mut self, pieces: &mut [Piece], replies: &[Reply], states: u32, me: usize) -> (Vec<Position>, Vec<u32>) {
        let order = merge(replies.iter().map(|reply| &reply.firsts[..]));
        let mut ranks: Vec<Vec<u32>> = replies.iter().map(|reply| vec![0; reply.finders.len()]).collect();
        (states..).zip(&order).for_each(|(number, &(_, home, at))| ranks[home as usize][at as usize] = number);
        self.directory.renumber(&ranks[me]);
        let mut read = vec![0; replies.len()];
        for Piece { part, fingerprints } in pieces {
            part.successors.numbers.clear();
            part.successors.new.clear();
            for (at, (&origin, fingerprint)) in part.origins.iter().zip(&*fingerprints).enumerate() {
                let home = home(fingerprint, replies.len());
                let mut number = replies[home].numbers[read[home]];
                read[home] += 1;
                if let Some(new) = number.checked_sub(states) {
                    number = ranks[home][new as usize];
                    if order[(number - states) as usize].0 == origin {
                        part.successors.new.push(at as u32);
                    }
                }
                part.successors.numbers.push(number);
            }
        }
        order.into_iter().map(|(first, home, at)| (first, replies[home as usize].finders[at as usize])).unzip()
    }

    /// Sends each new state of `pieces` to its owner. If a count grew in it, also sends it to all workers.
    fn hand_over(
        &mut self,
        places: &[u32],
        pieces: &mut [Piece],
        mut owners: impl Iterator<Item = usize>,
        mail: &mut Mail<'_>,
    ) -> Received {
        let (mut lists, mut origins, mut grown) = (vec![Vec::new(); mail.workers()], Vec::new(), Vec::new());
        let (me, mut source) = (mail.me(), 0);
        for Piece { part, .. } in pieces {
            let earlier = origins.len();
            for ((at, next), owner) in part.discovered().zip(&mut owners) {
                lists[owner].extend_from_slice(next);
                if owner != me {
                    self.encoders[owner].define(self.system, next);
                }
                while self.numbers[places[source] as usize] < at.state {
                    source += 1;
                }
                if self.system.grew(self.graph.states.get(places[source]), next) {
                    origins.push(at);
                    grown.extend_from_slice(next);
                    self.encoders.iter_mut().for_each(|encoder| encoder.define(self.system, next));
                }
            }
            part.grew = origins.get(earlier).copied();
        }
        let letters = self.encoders.iter_mut().zip(lists);
        mail.send(letters.map(|(encoder, list)| Letter::new(&origins, [encoder.definitions(), list, grown.clone()])));
        let mut received = Received::default();
        for (from, letter) in self.receive_all(mail).into_iter().enumerate() {
            received.origins.extend(letter.value::<Vec<Position>>());
            let [definitions, mut own, mut grown] = letter.lists();
            if from != me {
                self.decoders[from].translate(self.system, &definitions, &mut own);
                self.decoders[from].translate(self.system, &[], &mut grown);
            }
            received.own.push(own);
            received.grown.append(&mut grown);
        }
        received
    }

    /// Adds an own state.
    fn discover(&mut self, number: u32, words: &[u32], parent: u32) {
        if self.numbers.len() == self.numbers.capacity() {
            self.numbers.reserve_exact(self.numbers.len() / 8 + 64);
        }
        self.numbers.push(number);
        self.graph.states.push(words);
        self.graph.discover(parent);
    }

    /// Returns the first transition of the round that ends a pumping loop.
    ///
    /// For each new state in which a count grew, the workers walk back along the parents. The owner of an ancestor
    /// compares the two states, and tells all workers the next ancestor.
    fn look_for_pumping(&self, Received { grown, origins, .. }: &Received, mail: &mut Mail<'_>) -> Option<Cut> {
        let width = self.system.width();
        let mut walks: Vec<u32> = (0..).zip(origins).flat_map(|(walk, at)| [walk, at.state]).collect();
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
