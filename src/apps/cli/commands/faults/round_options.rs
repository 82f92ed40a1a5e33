//! The options of `watershed faults` for Molly's synchronous rounds.

use crate::invocation::quantity;
use clap::ValueEnum;
use watershed::commands::rounds::Rounds;

/// The options that only rounds have.
#[derive(Debug, Default, PartialEq, Eq, clap::Args)]
#[command(next_help_heading = "Rounds (for programs with `pre` and `post`)")]
pub(super) struct RoundOptions {
    /// Number of rounds (EOT, end of time). The specification is checked in the last round
    /// [default: 3; 10 with `--sweep`]
    #[arg(long, alias = "EOT", value_name = "N", value_parser = quantity::count)]
    eot: Option<usize>,
    /// Lose only messages that are sent before this round (EFF, end of finite failures) [default:
    /// 2; EOT - 1 with `--sweep`]
    #[arg(long, alias = "EFF", value_name = "N", value_parser = quantity::count)]
    eff: Option<usize>,
    /// Choose what a crashed node stops doing [default: sends]
    #[arg(long = "crash-effect", value_enum, value_name = "EFFECT")]
    crash: Option<CrashEffect>,
    /// Condition under which a run is a counterexample [default: invariant]
    #[arg(long, value_enum)]
    verdict: Option<VerdictOption>,
    /// Increase the rounds and losses until there is a counterexample: EOT from 1 to `--eot`, and
    /// for each EOT the EFF from 0 to EOT - 1 or `--eff`. No node crashes unless you add
    /// `--crashes N`, which tries 0 to N crashes for each EFF
    #[arg(long)]
    sweep: bool,
    /// Find all minimal counterexamples
    #[arg(long, alias = "find-all-counterexamples")]
    all: bool,
    /// Explain why this fact is in the outcome or not, in a counterexample that loses it, or else
    /// in the run without faults
    #[arg(long, value_name = "FACT")]
    why: Option<String>,
}

/// The effect of a crash (`--crash-effect`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum CrashEffect {
    /// The node keeps computing, but its messages to other nodes are lost
    Sends,
    /// The node takes no further step
    Stop,
}

/// The condition under which a run is a counterexample (`--verdict`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum VerdictOption {
    /// A `pre` tuple has no equal `post` tuple
    Invariant,
    /// A `post` tuple of the run without faults is missing, although its `pre` tuple holds
    Baseline,
}

impl RoundOptions {
    pub(super) fn command(&self) -> Rounds {
        let RoundOptions { eot, eff, crash, verdict, sweep, all, ref why } = *self;
        let crash_stops = crash == Some(CrashEffect::Stop);
        let compares_with_baseline = verdict == Some(VerdictOption::Baseline);
        Rounds { eot, eff, crash_stops, compares_with_baseline, sweep, all, why: why.clone() }
    }
}
