//! Selects the states that the answer depends on. They form an *excerpt* of the graph, in which they keep their order.
//!
//! The answer is computed from fair components, first violations, and the paths to them. So the excerpt has:
//!
//! - all states on cycles of several states, and all other states in which a fair run may stay, unless they are
//!   quiescent;
//! - the first quiescent state with each ultimate model, and the first one that contradicts each `finally` property;
//! - the first state in which a step violates each `never` property;
//! - the state at which the search stopped;
//! - all ancestors of these states.
//!
//! Each worker selects its own first states, which include the first ones of all workers. Further states do no harm.
//!
//! **Many models.** Suppose that all fair components are quiescent states in which no node has stopped. Then the answer
//! needs only the first models, the number of models, and their intersection and union. So a later model is selected
//! only if it changes the intersection or the union of a worker's models. The workers count the models together.
//!
//! **Approximated counts.** If states may contain ω, the answer needs the paths without ω. Then all states are selected.

use crate::dataflow::{Letter, Mail};
use crate::worker::Worker;
use bitvec::vec::BitVec;
use search::explore::label::Label;
use search::system::Stop;
use search::words::{Batch, Rows, Slices, hash};
use semantics::threads::Threads;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// What the caller of a search reads from the graph.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Wanted {
    /// The maximum number of ultimate models that are listed.
    pub models: usize,
    /// Whether all states are needed. This must be true if a state may contain ω.
    pub everything: bool,
}

/// What process 0 asks the workers to select.
#[derive(Debug, Serialize, Deserialize)]
pub struct Selection {
    pub wanted: Wanted,
    /// The states on cycles of several states. `None` if there is no time for fair components.
    pub on_cycles: Option<Vec<u32>>,
    /// The state at which the search stopped, or the initial state.
    pub last: u32,
    /// The number of expanded states.
    pub expanded: u32,
}

/// The number of own quiescent states, and the share of a worker in the number of models if they were counted.
pub type Counts = (usize, Option<usize>);

/// The workers exchange their models after this many states.
const STRETCH: u32 = 1 << 16;

impl Worker<'_> {
    /// Selects the own states of the excerpt. The search cannot continue after this.
    pub fn select(&mut self, selection: &Selection, mail: &mut Mail<'_>) -> Result<Counts, Stop> {
        self.graph.freeze();
        (self.encoders, self.decoders, self.spare, self.directory) = Default::default();
        let quiescent: Vec<u32> = self.graph.labeled(Label::is_quiescent).collect();
        if selection.wanted.everything {
            self.selected = (0..self.numbers.len() as u32).collect();
            return Ok((quiescent.len(), None));
        }
        self.selected.clear();
        let mut models = Ok(None);
        if let Some(on_cycles) = &selection.on_cycles {
            self.selected = on_cycles.iter().filter_map(|&state| self.place(state)).collect();
            self.selected.extend(self.graph.labeled(Label::may_stay));
            let nodes = 0..self.system.nodes() as u32;
            let has_stopped =
                |&place: &u32| nodes.clone().any(|node| self.system.has_stopped(self.graph.states.get(place), node));
            if mail.share(&(self.selected.is_empty() && !quiescent.iter().any(has_stopped))).contains(&false) {
                self.select_all_models(&quiescent);
            } else {
                models = self.select_first_models(&quiescent, selection, mail).map(Some);
            }
        }
        self.selected.extend(self.place(selection.last));
        // A worker that fails still takes part in the exchanges.
        let violations = self.select_violations(&quiescent);
        self.select_ancestors(mail);
        violations.and(models).map(|models| (quiescent.len(), models))
    }

    /// Writes the ultimate model of a quiescent state into `bits`. The result has at least one word.
    fn model(&mut self, place: u32, bits: &mut Vec<u32>) {
        let state = self.graph.states.get(place);
        bits.clear();
        bits.resize(self.system.nodes().div_ceil(32), 0);
        for node in 0..self.system.nodes() as u32 {
            bits[node as usize / 32] |= u32::from(self.system.has_stopped(state, node)) << (node % 32);
            self.system.pack_outputs(state, node, bits);
        }
    }

    fn select_all_models(&mut self, quiescent: &[u32]) {
        let (mut seen, mut bits) = (Slices::default(), Vec::new());
        for &place in quiescent {
            self.model(place, &mut bits);
            if seen.len() == seen.intern(&bits) as usize {
                self.selected.push(place);
            }
        }
    }

    /// Selects the first models, and those that change the intersection or the union. Sends each model to the worker
    /// that its hash names. Returns the number of distinct models that this worker received.
    fn select_first_models(
        &mut self,
        quiescent: &[u32],
        selection: &Selection,
        mail: &mut Mail<'_>,
    ) -> Result<usize, Stop> {
        let (mut first, mut bits, mut bounds) = (Slices::default(), Vec::new(), Vec::new());
        let (mut received, mut batch, mut checked) = (None, Batch::default(), Ok(()));
        let mut quiescent = quiescent.iter().peekable();
        for stretch in 0..selection.expanded.div_ceil(STRETCH) {
            let mut lists = vec![Vec::new(); mail.workers()];
            while let Some(&place) = quiescent.next_if(|&&place| self.numbers[place as usize] / STRETCH == stretch) {
                self.model(place, &mut bits);
                // One more model shows that the list is not complete, and two runs need two models.
                let mut is_needed =
                    first.len() <= selection.wanted.models.max(1) && first.len() == first.intern(&bits) as usize;
                bounds.resize(bits.len(), (u32::MAX, 0));
                for (known, &word) in bounds.iter_mut().zip(&bits) {
                    let new = (known.0 & word, known.1 | word);
                    is_needed |= std::mem::replace(known, new) != new;
                }
                self.selected.extend(is_needed.then_some(place));
                // The table of the addressee uses the lowest and the highest bits of the hash.
                lists[(hash(&bits) as u32 >> 8) as usize % mail.workers()].extend_from_slice(&bits);
            }
            for letter in mail.exchange(lists.into_iter().map(|list| Letter::new(&bits.len(), [list]))) {
                let (width, [list]): (usize, _) = (letter.value(), letter.lists());
                if !list.is_empty() && checked.is_ok() {
                    batch.clear(width);
                    list.chunks_exact(width).for_each(|model| batch.push(model));
                    let models = received.get_or_insert_with(|| Rows::new(width, Threads::single()));
                    models.number(&mut [&mut batch], Threads::single());
                    checked = self.whole_budget.check_growth(models.growth());
                }
            }
        }
        checked?;
        Ok(received.map_or(0, |models| models.len()))
    }

    fn select_violations(&mut self, quiescent: &[u32]) -> Result<(), Stop> {
        let mut violated = BTreeSet::new();
        let mut note = |place, properties: Vec<u32>| {
            self.selected.extend(properties.into_iter().filter(|&property| violated.insert(property)).map(|_| place));
        };
        for &place in quiescent {
            note(place, self.system.contradicted(self.graph.states.get(place))?);
        }
        let (mut choices, mut next) = (Vec::new(), Vec::new());
        for place in self.graph.labeled(Label::violates_invariant) {
            let state = self.graph.states.get(place);
            self.graph.choices(self.system, place, &mut choices)?;
            for &choice in &choices {
                if self.system.step(state, choice, &mut next)? {
                    note(place, self.system.violated_invariants(state, choice)?);
                }
            }
        }
        Ok(())
    }

    fn select_ancestors(&mut self, mail: &mut Mail<'_>) {
        let mut is_selected: BitVec = BitVec::repeat(false, self.numbers.len());
        let mut open = std::mem::take(&mut self.selected);
        loop {
            open.retain(|&place| !is_selected.replace(place as usize, true));
            let mut parents: Vec<u32> = open.iter().map(|&place| self.graph.parent(place)).collect();
            parents.dedup();
            let parents = mail.share_words(parents);
            if parents.is_empty() {
                break;
            }
            open = parents.into_iter().filter_map(|state| self.place(state)).collect();
        }
        self.selected = is_selected.iter_ones().map(|place| place as u32).collect();
    }
}
