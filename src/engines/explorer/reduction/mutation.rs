//! The deliberate bugs of the reductions.
//!
//! Tests compare the answers with and without reductions. To show that they would notice an unsound
//! reduction, they also switch on each of these bugs and expect a difference. Search for the name
//! of a variant to find its [`plant_bug!`](dedalus::plant_bug) statement, next to the condition
//! that it breaks. The [index of reductions](super) leads to the definitions of the terms.

use super::symmetry::SymbolDifference;

/// A deliberate bug in a reduction, which tests must detect. No command switches one on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ReductionBug {
    /// Persistent sets ignore what other nodes may send.
    Senders,
    /// Messages that seemed dead are not tested again after the search.
    Unconfirmed,
    /// A message counts as dead although observers or properties notice it.
    DeadUnseen,
    /// A message counts as dead although outputs show it.
    DeadOutputs,
    /// Nodes that receive batches drop dead messages too.
    DeadInBatch,
    /// A restart does not count among the steps that can revive a message.
    DeadAfterRestart,
    /// Symmetric images of known steps do not count among the steps that can revive a message.
    DeadImages,
    /// A rollback expands no state again.
    RollbackStates,
    /// A rollback keeps the moves that rest on wrong guesses.
    RollbackTables,
    /// Properties are not tested on all snapshots along silent paths.
    SilentUnseen,
    /// A step counts as silent although history rules may notice when it is taken.
    SilentHistory,
    /// A snapshot subsumes those with fewer facts, even if observers negate them.
    ShowsMore,
    /// A move is left out although no other move leads to its snapshot.
    MoveUnseen,
    /// A state covers another one whatever their snapshots are.
    CoverUnseen,
    /// A state covers another one although it has fewer faults or inputs left.
    CoverFaults,
    /// A state covers another one although it has fewer copies of a message.
    CoverCopies,
    /// Accelerating a loop gives ω copies to all messages in flight, not only to those it adds.
    Accelerated,
    /// Symmetry detection ignores one way in which symbols can differ.
    Overlooked(SymbolDifference),
    /// What a free step sends does not become lasting.
    NeverLasting,
    /// A loop has to receive a lasting message even if it does not send it.
    LastingMustArrive,
    /// A state covers another one although more messages are due in it.
    CoverDue,
    /// A move stands in for a later one although they send different messages.
    MovesAlike,
    /// A message is staged as a fact of the relation that copies it, although it has other readers.
    StagedCopy,
    /// A message is staged although a restart can undo that.
    StagedVolatile,
    /// A message is staged although that changes what snapshots show of a view.
    StagedViews,
    /// A fact is early although it can keep a message from being sent.
    EarlySends,
    /// A fact is early although a rule remembers when it came.
    EarlyLatches,
    /// An early message arrives although a run need not take the free step that sends it.
    EarlyUnsent,
    /// Steps that take an input are assumed not to lie on a cycle.
    CyclicInputs,
    /// A timer has to fire in a loop although the loop can cancel it.
    NeverCancelled,
    /// With `timely`, timers wait for a quiet state although the system can stay busy forever.
    AlwaysQuiet,
    /// A set counts as persistent although none of its nodes has to move.
    PersistentAtRest,
    /// The look-ahead ignores what nodes send in response to each other.
    ShortLookAhead,
    /// Reduced states are not tested again with the steps that were found later.
    StaleReductions,
    /// Steps commute although the two orders lead to different local states.
    EagerStates,
    /// Steps commute although the two orders send different messages.
    EagerSends,
    /// Steps commute although one sets or cancels a timer of the other.
    EagerTimers,
    /// Steps commute although they send on the same ordered channel.
    EagerChannels,
    /// A step is eager although it withdraws an offer.
    EagerOffers,
    /// A step is eager although its message has another effect in a batch.
    EagerBatches,
    /// A step is eager whatever faults its node can have.
    EagerFaults,
    /// A step is eager although it can repeat forever.
    EagerForever,
    /// A step is eager although that adds to the past of later causal messages.
    EagerStamps,
    /// A causal copy waits for one that was sent concurrently.
    CausalConcurrent,
    /// A message that `causal` does not list gets a stamp.
    CausalUnlisted,
    /// A state covers another although their causal copies have different pasts.
    CoverStamps,
    /// A message supersedes those of other channels.
    SupersedesAll,
    /// A message still supersedes another after a step was found that sends that one later.
    StaleFollowers,
    /// Only the outcomes of maximal fair components count, although outputs flicker.
    Steady,
    /// Under symmetry reduction, the renamed images of the outcomes are not added.
    OutcomeImages,
    /// Outcomes count as real without a replay although messages are lasting.
    Unreplayed,
    /// A relation has a window although a view of it can fail.
    WindowHidesErrors,
    /// A relation has a window although a rule without a guard sends it.
    WindowSent,
    /// A relation has a window although a rule reads it for two keys.
    WindowJoined,
    /// A relation has a window although a property sees it.
    WindowObserved,
    /// An output has a window.
    WindowOutputs,
    /// A table has a window although one step can break its key.
    WindowTableKey,
    /// A relation counts as a counter although an arrival can add to it.
    WindowDerivedCounter,
    /// A copy of an earlier value of a counter counts as a guard.
    WindowStaleGuard,
    /// A guard ignores what is added to the counter.
    WindowUnshifted,
    /// Every comparison with a counter counts as an equation.
    WindowCompared,
    /// A guard may read the counter of another group.
    WindowAnyGroup,
    /// A counter that falls does not refute its window.
    WindowFalls,
    /// A counter that jumps does not refute its window.
    WindowJumps,
    /// A restart refutes no window.
    WindowRestarts,
    /// Premature facts that change by themselves do not refute their window.
    WindowUnstable,
    /// A message is postponed although given events write its key too.
    WindowGivenFacts,
    /// A message is postponed although it holds up an ordered channel.
    WindowOrdered,
    /// A message is postponed although storing it reads other state.
    WindowContext,
    /// A message is postponed although storing it reads the value of the counter.
    WindowReadsCounter,
    /// A message is postponed although its key changes without any message.
    WindowSpontaneous,
    /// A message is postponed although it can arrive in a batch.
    PrematureBatches,
    /// A postponed message needs a step of its own, and so can miss the opening of its window.
    PrematureMissesWindow,
    /// A postponed message keeps its node from coming to rest.
    PrematureNeverRests,
    /// A loop has to receive a postponed message that it resends.
    PrematureMustArrive,
    /// A premature message is dropped as dead before it is staged.
    PrematureDead,
    /// A message counts as held up by a withheld one although it is on another channel.
    EagerBlocksAll,
    /// A node counts as inert although a loop can send to it.
    InertWithMail,
    /// Inert nodes in lockstep take only their first rest points.
    InertOnce,
    /// One run decides a goal although the instance is not known to be confluent.
    OneRunDiffluent,
    /// One run decides a goal that reads a kept relation which is no output.
    OneRunUncompared,
    /// One run decides a goal that reads an output which is not kept.
    OneRunUnkept,
    /// One run decides a goal that reads events, tables or history.
    OneRunEvents,
    /// One run decides an invariant that negates an output.
    OneRunNegated,
    /// One run decides an invariant that reads the exact value of a lattice.
    OneRunExact,
    /// A relation without columns is shared among keys, although it depends on them.
    KeysLeak,
    /// Keys count as independent although a rule joins two of them.
    KeysJoined,
    /// Keys count as independent although a rule negates facts of other keys.
    KeysNegated,
    /// Keys count as independent although a rule aggregates over them.
    KeysAggregated,
    /// Any rule may read a relation that is pooled from all keys.
    KeysPooled,
    /// A column that merges can be a key.
    KeysMerged,
    /// An output can be pooled from all keys, although it is not kept.
    KeysOutputs,
    /// A `choice` can be pooled from all keys.
    KeysChoices,
    /// An input or a timer can be pooled from all keys.
    KeysInputs,
    /// Snapshots can show a pooled relation, although arrivals make its facts false.
    KeysFlicker,
    /// Keys count as independent although one cancels the timers of another.
    KeysCancel,
    /// A rule may compare its keys after a condition that can fail.
    KeysHideErrors,
    /// All keys count as symmetric.
    KeysAlike,
    /// The keys that random runs have not seen get no search.
    KeysUnseen,
}
