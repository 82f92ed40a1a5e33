//! Closed formulas for the size of the state space.

use super::SelfLoops;

/// Returns the number of ordered partitions of `n` messages. Each is one outcome.
pub fn outcomes(n: u8) -> u64 {
    let mut partitions = vec![1];
    for size in 1..=n {
        // The first block of the partition has `first` messages. There are `choices` ways to choose
        // them.
        let mut sum = 0;
        let mut choices = 1;
        for first in 1..=size {
            choices = choices * u64::from(size - first + 1) / u64::from(first);
            sum += choices * partitions[usize::from(size - first)];
        }
        partitions.push(sum);
    }
    partitions[usize::from(n)]
}

/// Returns the number of states. There is one before c has sent the messages. Then there are two
/// for each ordered partition: after the last set of messages has arrived, and before it.
pub fn states(n: u8) -> u64 {
    2 * outcomes(n) + 1
}

/// Returns the number of transitions, with F for the number of outcomes. Of the 6F + 1 transitions,
/// 4F + 1 lead from a state to itself: two idle steps in each state after c has sent, one of c and
/// one of s, and one idle step of s before that.
pub fn transitions(n: u8, self_loops: SelfLoops) -> u64 {
    match self_loops {
        SelfLoops::Counted => 6 * outcomes(n) + 1,
        SelfLoops::Dropped => 2 * outcomes(n),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outcomes_are_the_ordered_bell_numbers() {
        let known = [1, 1, 3, 13, 75, 541, 4683, 47293, 545_835];
        let counted: Vec<u64> = (0..=8).map(outcomes).collect();
        assert_eq!(counted, known);
    }
}
