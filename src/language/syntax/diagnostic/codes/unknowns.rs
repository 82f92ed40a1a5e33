//! Codes `12xx`: unknown inputs.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    MISPLACED_UNKNOWN = "E1201", "a misplaced unknown constant",
        "An unknown constant `?v` is the whole value of a column in a fact. \
         It cannot be a location or a member of a role, because the\n\
         network is known. Rules compute with variables instead. \
         State what is known about an unknown constant\n\
         with `assume`.\n\n\
         wrong: put(#r, ?t + 1);\n\
         right: put(#r, ?u); put(#r, ?t); assume ?u == ?t + 1;";

    VALUES_NEEDED = "E1202", "unknown inputs where values are needed",
        "This command needs one instance, but the program has unknown constants, \
         or facts that may or may not be\n\
         given. `check` and `explore` answer for all values. \
         For most other commands, choose the values:\n\
         `--valuation '?v == 1, p(#a), notin q(#a)'`. For `faults`, `coordinate`, `reclaim` and\n\
         `--instance`, write them into the program.";

    BAD_VALUATION = "E1203", "a valuation that does not fit the program",
        "A valuation gives each unknown constant one value, \
         and says for each `maybe` fact whether it is given. It\n\
         is written like the body of a rule: `?v == 1, ?t == paper, p(#a), notin q(#a)`. \
         The values must satisfy\n\
         the assumptions of the program, and be integers where it infers that.";

    NO_SOLVER = "E1204", "a question that needs a solver, in a build without one",
        "Answers for all values of unknown constants need the solver Z3, \
         but this program was built without the\n\
         feature `z3`, or has loaded a version before 5.4. Install it with `pip` or `uv`, \
         which include Z3, or choose\n\
         values with `--valuation`.";

    NOT_SYMBOLIC = "E1205", "an option that does not support unknown inputs",
        "Unknown inputs are supported for the instance in the program itself, but not with\n\
         `--instance` or checkpoints. Checkpoints work once you choose\n\
         values with `--valuation`. For `--instance`, write the values into the program.";

    CONTRADICTORY = "E1206", "contradictory assumptions",
        "No values of the unknown inputs satisfy all assumptions of the program, \
         so there is nothing to check.\n\n\
         wrong: assume ?a < ?b, ?b < ?a;\n\
         right: assume ?a < ?b;";

    NOT_COMPARABLE = "E1207", "programs that cannot be compared",
        "`equiv P -- Q` compares the outputs of both programs. \
         If the programs declare outputs, both must declare\n\
         the same relations. Otherwise, the relations that both \
         programs derive are compared. The relations need\n\
         the same columns in both programs. `--compare` selects other relations.\n\
         The programs must also have `may` rules for the same relations.";

    DISPUTED_UNKNOWN = "E1208", "an unknown constant that may or may not be an integer",
        "An unknown is an integer if rules compute with it. But one goal must not change the \
         values for which another is\n\
         checked, so each goal must lead to the same type on its own, with the protocol and \
         without the bodies of facts.\n\
         A range after `assume` settles the type for all goals.\n\n\
         wrong:  p(#a, ?v); never low, odd; low() :- p(0); odd() :- p(X), X % 2 == 1;\n\
         right:  p(#a, ?v); never low, odd; low() :- p(0); odd() :- p(X), X % 2 == 1; \
         assume ?v >= 0;";
}
