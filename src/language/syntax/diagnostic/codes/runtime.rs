//! Codes `08xx`: runtime errors.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    DIVISION_BY_ZERO = "E0801", "a division by zero",
        "In a reachable step, a rule divides by zero, \
         or computes a remainder by zero. The report names the rule\n\
         and a shortest run that leads there. Positive atoms are evaluated first, \
         and then comparisons from left\n\
         to right, so a comparison before the division prevents the error.\n\n\
         wrong: share(S / N) :- total(S), members(N);\n\
         right: share(Q) :- total(S), members(N), N != 0, Q == S / N;";

    ARITHMETIC_MEETS_SYMBOL = "E0802", "arithmetic on a non-integer in a run",
        "In a reachable step, a rule computes with a value that is not an integer. \
         The report names the rule and a\n\
         shortest run that leads there. For sets, write `S | T` and `difference(S, T)`.\n\n\
         wrong: next(N + 1) :- at(N);   at(#a, start);\n\
         right: next(N + 1) :- at(N);   at(#a, 0);";

    ORDERING_MEETS_SYMBOL = "E0803", "an order comparison of an integer and a symbol in a run",
        "In a reachable step, a rule compares an integer and a symbol with `<`, \
         `<=`, `>` or `>=`, in a column\n\
         that otherwise holds integers. The report names the \
         rule and a shortest run that leads there.\n\n\
         wrong: late(X, T - 3) :- at(X, T), T > 3;   at(#a, x, never);   at(#a, y, 5);\n\
         right: late(X, T - 3) :- at(X, T), T > 3;   at(#a, x, 0);       at(#a, y, 5);";

    WRONG_VALUE = "E0804", "a value that is not the expected set or map",
        "In a reachable step, a rule reads the elements of a value that \
         is neither a set nor a map, merges a value into a\n\
         column of another type, adds up a set with a negative element, \
         gives two values to one key of a map, or applies\n\
         `to_map` to something other than pairs. \
         The report names the rule and a shortest run that leads there.\n\n\
         wrong: count(size(S)) :- heard(S);   heard(#a, ann);\n\
         right: count(size(S)) :- heard(S);   heard(#a, {ann});";
}
