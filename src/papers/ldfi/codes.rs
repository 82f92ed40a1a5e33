//! The diagnostic codes of synchronous rounds, which are among `09xx`.
//!
//! [`dedalus::diagnostic::codes`] explains how to add one.

pub(crate) use dedalus::diagnostic::codes::*;

dedalus::define_codes! {
    pub const ENTRIES;

    MISMATCHED_NODE = "E0903", "a network that does not fit a program for synchronous rounds",
        "`--nodes` names a node that the program does not mention and leaves out one that it does, \
         or `crash` names\n\
         a node outside the declared network. One of the names is probably misspelled.\n\n\
         wrong:  watershed faults --nodes a,b,cc program.ded\n\
         right:  watershed faults --nodes a,b,c program.ded";

    BAD_WITHOUT_FAULTS = "W0902" | "W0901", "a specification that is violated without faults",
        "Some `pre` tuple is not a `post` tuple, \
         although no message is lost and no node crashes. Often, the\n\
         protocol needs more rounds. Otherwise, `pre` demands too much.\n\n\
         unsure: watershed faults --eot 2 program.ded\n\
         sure:   watershed faults --eot 5 program.ded";

    WHY_NOT = "W0903", "a fact after `--why` that is in no outcome",
        "The fact is not in the outcome of the run without faults, \
         and no counterexample loses it. So the answer\n\
         explains why no rule derives it without faults. \
         A column may be misspelled, or the fact may need more\n\
         rounds.\n\n\
         unsure: watershed faults --why 'post(d, hello)' retry.ded   where d is no peer\n\
         sure:   watershed faults --why 'post(b, hello)' retry.ded",
        remark;
}
