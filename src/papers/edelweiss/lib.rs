//! Edelweiss: rewrites a program that only adds facts, so that it frees storage.
//!
//! This crate implements the command `watershed reclaim`, whose entry point is
//! [`question::reclaim`]. The method is that of Conway, Alvaro, Andrews and Hellerstein,
//! *Edelweiss: automatic storage reclamation for distributed programming* (PVLDB 7(6), 2014).
//!
//! A *memory* is a relation whose facts persist by the rule `r(X)@next :- r(X)`. A *log* is a
//! memory that no user or property reads, and its facts are *entries*. For example, node `a` has
//! `outbox(b, 1)`, which it keeps and resends forever, although `b` stores the first copy:
//!
//! ```text
//! outbox(N, X)@next :- outbox(N, X);
//! inbox(#N, X)@async :- outbox(N, X);
//! inbox(X)@next :- inbox(X);
//! ```
//!
//! In the new program, `b` acknowledges the message, and then `a` drops the entry:
//!
//! ```text
//! outbox(N, X)@next :- outbox(N, X), notin inbox_acked(N, X);
//! ```
//!
//! In general, the new program has the same rules, but its logs lose entries that can no longer
//! matter:
//!
//! - An entry stays as long as a rule may still derive something new from it ([`uses`]).
//! - Messages that are sent forever name their sender, and are sent until they are acknowledged.
//! - A *tombstone*, which hides an entry by means of `notin`, is dropped after that entry. The log
//!   then remembers which entries it had, and refuses late copies.
//! - Such memories of identifiers are stored as ranges (`ranges.rs`).
//!
//! Logs that are left may still lose the entries that a later version replaces. `replaced.rs` has
//! the argument for that.
//!
//! **Why the outputs stay the same.** Let P be the program before, and Q the new one without
//! ranges. For each fair run of either program, there is a fair run of the other in which each
//! message first arrives at each node in the same step. Compare the facts of a node in a step of
//! both runs, by induction over the steps and strata:
//!
//! 1. All relations of P have the same facts, except logs and acknowledged messages. Q has no other
//!    facts of logs.
//! 2. If Q lacks an entry of a log, the entry is *spent*: no rule derives anything new from it, in
//!    this step or later.
//!
//! *An entry is spent when Q drops it.* Then all its *uses*, the conditions under which a rule may
//! still need it, are false. A use has only literals that stay false once they are false:
//! comparisons, atoms of constant relations, and `notin r` where r only grows in P. A joined atom
//! may still get facts, but only until its relation is complete for this entry, because of a `key`
//! or a `seal`. Until then, a separate use keeps the entry. So no later rule instance derives a
//! fact from the entry, with two exceptions, and neither needs the entry: facts of a memory at the
//! same node that are there already, and messages that were acknowledged.
//!
//! *An entry stays spent.* What a use reads may itself be a log that loses facts. If it is a
//! positive atom, the dropped fact was spent, too, so the rule instance with both derives nothing.
//! If it is negated, the fact is dropped only when the entry that it hides is gone, and the entry's
//! log refuses new copies of the entry from then on. The entry is identified by its key, which the
//! negated atom names. So no rule instance has the entry without the fact that hides it.
//!
//! *Messages.* An acknowledged message is sent at each step from some step on in P, because its
//! rule reads only relations that grow. Q sends it at the same steps until an acknowledgement
//! arrives, and that is after the first copy arrived. All later copies change nothing: the relation
//! of the message is a memory, or each rule that reads it derives a memory at the same node, and
//! does so with the first copy or never.
//!
//! So both programs have the same ultimate models, and the same verdicts on `never` properties.
//!
//! **The environment.** Inputs, timers and `restarted` are events. What the *guard* of a `may`,
//! `must` or `delete` rule reads is no log, and neither is what a history rule reads. By (1), both
//! runs therefore have the same offers, cancel the same timers and record the same history, so they
//! can take the same inputs in the same steps. A rule that sets a timer is never acknowledged. It
//! derives the same facts in both programs, and so the timers can fire in the same steps too.
//!
//! Acknowledgements change which messages are in flight, which is harmless only if the extra ones
//! can join steps that happen anyway. So there are none under restrictions such as `serial`, `fifo`
//! and `causal`, with `timely`, which waits for messages in flight, or with `must`, whose steps
//! receive nothing. Then P and Q send the same messages in the same steps. One of them may become
//! quiet later than the other, while only its logs change, but a timely run can wait for that with
//! idle steps, which change nothing in the other.
//!
//! **Faults.** A crash changes nothing in this argument. After a restart, P gets its messages
//! again, so Q declares `durable` what it has acknowledged (`durable.rs`). Relations that are
//! `durable` already keep their facts, because a node may need them to rebuild the others.
//!
//! **What is checked.** The keys and seals are checked on P, and the programs are compared on the
//! instance ([`question`]). A difference is an internal error. Short searches also check that Q
//! survives the restart of each node whose restart P survives.

mod answer;
pub(crate) mod clause;
mod durable;
mod items;
pub mod json;
mod keys;
pub mod keywords;
pub mod question;
mod ranges;
mod receipts;
pub mod relations;
mod replaced;
mod select;
pub mod storage;
pub mod uses;
pub mod view;
mod write;
