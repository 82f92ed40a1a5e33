//! Codes `16xx`: pictures and traces of runs.
//!
//! The [parent module](super) explains how to add one.

codes! {
    NO_SUCH_RUN = "E1601", "a run that does not exist",
        "`--format itf` writes one run, and `--run` selects it. \
         Runs are counted in the order of the report: first\n\
         the runs that violate an invariant, then the two runs with different outcomes.\n\n\
         wrong: watershed check --format itf --run 3 marriage.ded\n\
         right: watershed check --format itf --run 2 marriage.ded";

    NOTHING_TO_DRAW = "W1602", "an answer without a run to draw",
        "`--format svg` and `itf` draw the runs of an answer. \
         The answer for a confluent program has no\n\
         run, and an inconclusive answer may have none. \
         The verdict is printed on standard error, and the exit\n\
         code is that of the verdict.\n\n\
         nothing: watershed check --format svg reachability.ded\n\
         a run:   watershed run --format svg reachability.ded";
}
