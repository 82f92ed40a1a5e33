//! Dead messages, such as old gossip or the answer to a finished request.
//!
//! At a `serial` node, a message is *quiet* in a local state if receiving it has the same effect as
//! an idle step, and *dead* if it is quiet in every local state that known steps lead to with the
//! counters that are left. At other nodes a quiet message may still matter in a batch, so it is
//! dead only if the node already keeps its fact, or if the rules are
//! [additive](super::monotonicity::is_additive).
//!
//! When the search drops a dead copy, we replace its delivery in the run that we follow by an idle
//! step. That changes no fact that anything can notice, and leaves the run fair. New steps can
//! revive a message, so each drop is a guess until [`Dead::confirm`] has tested it with all steps.

use super::ids::{List, LocalRef, MessageId, StepId};
use super::steps::{Effect, RESTARTS, Steps};
use crate::reduction::Mutation;
use rustc_hash::{FxHashMap, FxHashSet};
use search::words::map_growth;
use semantics::budget::Bound;
use serde::{Deserialize, Serialize};

/// A local state, the counters that are not used up, and a message.
type Key = (LocalRef, u32, MessageId);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Status {
    /// More steps cannot change this.
    Alive,
    Dead,
    /// The message seems dead, and the search relies on that.
    Dropped,
}

/// The guesses of a search about dead messages.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Dead {
    statuses: FxHashMap<Key, Status>,
    dropped: Vec<Key>,
}

/// Returns whether receiving a message has the same effect as an idle step.
pub fn is_quiet(steps: &mut Steps<'_>, local: LocalRef, message: MessageId) -> Result<bool, Bound> {
    let idle = steps.idle(local)?;
    let received = steps.receive(local, message)?;
    let noticed = |step: StepId| match steps[step].effect {
        effect if steps.has_bug(Mutation::DeadOutputs) => Effect { outputs: List::EMPTY, ..effect },
        effect if steps.has_bug(Mutation::DeadUnseen) => {
            Effect { snapshot: 0, violated: List::EMPTY, ..effect }
        }
        effect => effect,
    };
    Ok(noticed(idle) == noticed(received))
}

impl Dead {
    pub fn growth(&self) -> usize {
        map_growth(&self.statuses)
    }

    /// The number of distinct messages that were dropped.
    pub fn count(&self) -> usize {
        self.dropped.iter().map(|&(_, _, message)| message).collect::<FxHashSet<MessageId>>().len()
    }

    /// Returns whether a message seems dead, and if so remembers to confirm it.
    pub fn guess(&mut self, steps: &mut Steps<'_>, key: Key) -> Result<bool, Bound> {
        let status = self.status(steps, key)?;
        if status == Status::Dead {
            self.statuses.insert(key, Status::Dropped);
            self.dropped.push(key);
        }
        Ok(status != Status::Alive)
    }

    /// Returns whether a message seems dead, for a caller that is wrong on the safe side if it is
    /// not.
    pub fn seems_dead(&mut self, steps: &mut Steps<'_>, key: Key) -> Result<bool, Bound> {
        Ok(self.status(steps, key)? != Status::Alive)
    }

    /// Returns whether all dropped messages are dead with the steps that are known now. If not, the
    /// search must start over.
    pub fn confirm(&mut self, steps: &mut Steps<'_>) -> Result<bool, Bound> {
        self.statuses.retain(|_, status| *status == Status::Alive);
        for at in 0..self.dropped.len() {
            if !self.seems_dead(steps, self.dropped[at])? && !steps.has_bug(Mutation::Unconfirmed) {
                return Ok(false);
            }
            self.statuses.insert(self.dropped[at], Status::Dropped);
        }
        Ok(true)
    }

    /// Forgets the guesses, because the search starts over.
    pub fn clear(&mut self) {
        self.statuses.retain(|_, status| *status == Status::Alive);
        self.dropped.clear();
    }

    fn status(
        &mut self,
        steps: &mut Steps<'_>,
        key @ (local, _, message): Key,
    ) -> Result<Status, Bound> {
        if let Some(&status) = self.statuses.get(&key) {
            return Ok(status);
        }
        if !steps.message(message).is_absorbed {
            return self.follow(steps, key);
        }
        let staging = steps.receive(local, message)?;
        let status = if steps.is_inert(staging) && !steps.fails(staging) {
            Status::Dead
        } else {
            Status::Alive
        };
        self.statuses.insert(key, status);
        Ok(status)
    }

    /// Searches the known steps depth first for a local state in which the message is not quiet.
    fn follow(
        &mut self,
        steps: &mut Steps<'_>,
        (start, counters, message): Key,
    ) -> Result<Status, Bound> {
        let key = |local| (local, counters, message);
        let allowed =
            if steps.has_bug(Mutation::DeadAfterRestart) { counters & !RESTARTS } else { counters };
        // Each local state on the path has the number of its steps that were tried.
        let mut path = vec![(start, 0)];
        let mut visited = FxHashSet::from_iter([start]);
        // Local states without a verdict, because a cycle may lead from them back to the path.
        let mut finished = Vec::new();
        let mut has_cycle = false;
        while let Some((local, tried)) = path.pop() {
            let step = steps.local(local).known.get(tried).map(|&step| &steps[step]);
            let next =
                step.map(|step| if step.uses & !allowed == 0 { step.effect.to } else { local });
            let status = next.and_then(|next| self.statuses.get(&key(next)).copied());
            if status == Some(Status::Alive) || tried == 0 && !is_quiet(steps, local, message)? {
                path.push((local, tried));
                self.statuses
                    .extend(path.into_iter().map(|(local, _)| (key(local), Status::Alive)));
                return Ok(Status::Alive);
            }
            path.extend(next.map(|_| (local, tried + 1)));
            match next {
                None if has_cycle => finished.push(local),
                None => drop(self.statuses.insert(key(local), Status::Dead)),
                Some(next) if next == local || status.is_some() => {}
                Some(next) if visited.insert(next) => path.push((next, 0)),
                Some(_) => has_cycle = true,
            }
        }
        self.statuses.extend(finished.into_iter().map(|local| (key(local), Status::Dead)));
        Ok(Status::Dead)
    }
}
