//! Codes `13`: points of order.

use super::{Code, Entry};

table! {
    RACE = "W1301", "messages race at a point of order",
        "A point of order is a place in a rule where message order can matter: a negation or an aggregate over\n\
         facts that depend on messages, or a join of facts that are true only in the step in which their messages\n\
         arrive. In two fair runs of this instance, these messages arrive in a different order, the rule reads\n\
         different facts, and the outcomes differ. The reference evaluator has checked both runs, and the commands\n\
         replay them.\n\
         The rule must know that all messages have arrived before it reads them (a seal), or the messages need an\n\
         order, or the program must keep the facts that the messages bring.";
    NO_RACE_FOUND = "N1302", "a point of order at which no race was found",
        "Message order may matter for this rule, but no two runs were found in which the rule reads different\n\
         facts here and the outcomes differ because of that. The label gives the reason: every message order was\n\
         explored, a theorem covers all instances, or only some runs were tried.";
    UNEXPLAINED = "W1303", "contested facts that no point of order explains",
        "These facts become permanently true in some fair runs, but not in others. No two runs were found that\n\
         differ in these facts because of one literal or one rule. The two runs of the witness still show the\n\
         difference. For example, a message that is sent forever and not kept may arrive in every step, or only in\n\
         some steps.";
}
