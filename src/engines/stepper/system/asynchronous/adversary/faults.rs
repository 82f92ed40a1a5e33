//! Lists the combinations of faults that can hit one step (semantics §5).
//!
//! For each addressee, an omission can lose any nonempty subset of its messages, and a duplication
//! can double any nonempty subset of those that are not lost. All of this can be combined with a
//! restart. A crash loses any subset of all messages, and excludes other faults.

use super::{Adversary, Injections, by_addressee};
use crate::system::network::{AddressedFact, MAX_DELIVERIES};
use dedalus::program::NodeId;
use search::system::TransitionError;
use semantics::budget::Bound;

/// Limits the number of ways to lose and duplicate the messages of one step.
const MAX_VARIANTS: u64 = MAX_DELIVERIES / 16;

impl Adversary {
    /// Returns all ways to add at least one fault to `base`, the fault-free injections of a step of
    /// `node`. `sent` has the step's messages to other running nodes, sorted.
    ///
    /// A fault that affects all of its messages comes before those that affect only some.
    ///
    /// # Errors
    /// Returns [`Bound::Transitions`] if there are too many.
    pub fn with_faults(
        &self,
        state: u32,
        node: NodeId,
        base: &Injections,
        sent: &[AddressedFact],
    ) -> Result<Vec<Injections>, TransitionError> {
        if !self.limits.allow_at(node) {
            return Ok(Vec::new());
        }
        let budget = self.faults_left(state);

        // Each kind of fault extends all variants so far, starting from the one without faults.
        let mut variants = vec![base.clone()];
        for messages in by_addressee(sent) {
            if self.limits.can_lose(node, messages[0].to) {
                add_omissions(&mut variants, messages, budget.omissions)?;
            }
            add_duplications(&mut variants, messages, budget.duplications)?;
        }
        if budget.restarts > 0 {
            for index in 0..variants.len() {
                variants.push(Injections { restarts: true, ..variants[index].clone() });
            }
        }
        // The first variant is still `base`.
        variants.remove(0);

        if budget.crashes > 0 {
            variants.extend(crash_variants(base, sent)?);
        }
        Ok(variants)
    }
}

/// For each variant that can afford another omission, adds those that also lose some of `messages`.
fn add_omissions(
    variants: &mut Vec<Injections>,
    messages: &[AddressedFact],
    max_omissions: u32,
) -> Result<(), TransitionError> {
    for index in 0..variants.len() {
        let is_affordable = variants[index].omission_count() < max_omissions;
        // Without candidates, `add_subsets` only checks the limit on variants.
        let candidates = if is_affordable { messages } else { &[] };
        add_subsets(variants, index, candidates, |variant| &mut variant.lost)?;
    }
    Ok(())
}

/// For each variant that can afford another duplication, adds those that also duplicate some of
/// `messages` which are not lost.
fn add_duplications(
    variants: &mut Vec<Injections>,
    messages: &[AddressedFact],
    max_duplications: u32,
) -> Result<(), TransitionError> {
    for index in 0..variants.len() {
        let original = &variants[index];
        let mut candidates = Vec::new();
        if original.duplication_count() < max_duplications {
            candidates.extend(messages.iter().filter(|message| !original.lost.contains(message)));
        }
        add_subsets(variants, index, &candidates, |variant| &mut variant.duplicated)?;
    }
    Ok(())
}

/// Returns a crash for each subset of `sent` that it can lose.
fn crash_variants(
    base: &Injections,
    sent: &[AddressedFact],
) -> Result<Vec<Injections>, TransitionError> {
    let mut variants = vec![Injections { crashes: true, ..base.clone() }];
    add_subsets(&mut variants, 0, sent, |variant| &mut variant.lost)?;
    // Move the crash that loses nothing to the end.
    variants.rotate_left(1);
    Ok(variants)
}

/// For each nonempty subset of `candidates`, adds a copy of `variants[original]` in which the
/// subset is appended to the list that `affected` selects. The full set comes first.
fn add_subsets(
    variants: &mut Vec<Injections>,
    original: usize,
    candidates: &[AddressedFact],
    affected: fn(&mut Injections) -> &mut Vec<AddressedFact>,
) -> Result<(), TransitionError> {
    let subset_count = 2u64.saturating_pow(candidates.len() as u32);
    if subset_count.saturating_add(variants.len() as u64) > MAX_VARIANTS {
        return Err(TransitionError::Bound(Bound::Transitions));
    }

    for mask in (1..subset_count).rev() {
        let mut variant = variants[original].clone();
        for (index, &message) in candidates.iter().enumerate() {
            let is_member = mask & (1 << index) != 0;
            if is_member {
                affected(&mut variant).push(message);
            }
        }
        variants.push(variant);
    }
    Ok(())
}
