//! Codes `14xx`: coordination.
//!
//! The [parent module](super) explains how to add one.

codes! {
    NO_STRATIFIED_MODEL = "E1401", "a program without the stratified model that P(S) needs",
        "`coordinate --full` writes the published rewrite P(S), \
         whose outcome is the stratified model of the\n\
         program. There is no such model if a cycle of rules goes \
         through a negation or an aggregate, if state is\n\
         changed in place (a step passes on less than it had), \
         or if the model exceeds the limits. Without\n\
         `--full`, `coordinate` also tries to order the messages.";

    BAD_PRICES = "E1402", "an invalid price file",
        "`--prices FILE` names a TOML file with whole numbers for \
         any of `messages`, `rounds` and `waits`. They\n\
         are the costs of one more message, of one more round, \
         and of one more node or message to wait for, in any\n\
         unit. The table `[guarantees]` has numbers from 1 to 65535 for any of \
         `serial`, `fifo`, `causal`,\n\
         `shorter`, `timely` and `durable`.\n\n\
         wrong: message = 1.5\n\
         right: messages = 2";
}
