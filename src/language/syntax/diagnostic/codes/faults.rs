//! Codes `09xx`: fault injection.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    FAULT_PARAMETERS = "E0901", "invalid fault parameters",
        "Rounds are numbered from 1 to EOT (`--eot`). \
         Messages that are sent in rounds before EFF (`--eff`) may be\n\
         lost, so EFF is at most EOT. If EFF is 0 or 1, no message is lost. \
         `--faulty` names at least one node.\n\n\
         wrong:  watershed faults --eot 4 --eff 6 program.ded\n\
         right:  watershed faults --eot 6 --eff 4 program.ded";

    NOTHING_PROMISED = "E0902", "a program without `pre` or `post`",
        "Two relations define the specification of a program: in the last round, \
         each tuple of `pre` must also be\n\
         a tuple of `post`. Without them, `faults` tests the goals of `check`, of which \
         one must not be `reachable`.\n\n\
         wrong:  log(M, P)@async :- log(N, P), peer(N, M);\n\
         right:  the same with   pre(P) :- log(N, P);   post(P) :- log(a, P), log(b, P);";

    UNCLEAR_IN_ROUNDS = "E0904", "a rule without a clear meaning in synchronous rounds",
        "In rounds, a rule may read other nodes and earlier rounds, so that Molly's programs run. \
         That, and\n\
         `--crash-effect stop`, are only for programs without `#`, \
         which in turn have no `forall` or comprehensions. A rule\n\
         must not read a round that may be yet to come, \
         and a few forms that Molly would read in another way are refused too.\n\n\
         wrong:  late(N)@next :- start(N), notin done(N)@5;\n\
         right:  late(N)@next :- deadline(N), notin done(N);   with   deadline(a)@5;";

    GOAL_SKIPPED = "E0905" | "W0641", "a goal that this command cannot check",
        "Only the synchronous rounds of `faults` check `pre` and `post`, \
         and they cannot decide `finally`, `converge`\n\
         or `output`. A yes would seem to cover such a goal, \
         so select the others with `--property` or `--compare`.\n\n\
         wrong:  watershed faults program.ded   with `pre`, `post` and `converge log;`\n\
         right:  watershed faults --property post program.ded";
}
