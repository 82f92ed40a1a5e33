//! Codes `17xx`: lattices.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    NOT_MONOTONE = "E1701", "a non-monotonic use of a lattice value",
        "The last column of a lattice relation can grow while a step is evaluated. \
         Because a plain atom may read an\n\
         intermediate value, a body can use it only in ways that stay true, \
         such as `V >= 3` for `max`. An atom\n\
         with `exact` reads the final value of the step, which can be used in any way.\n\n\
         wrong: lattice top(N: max);   top(1);   low() :- top(N), N < 5;\n\
         right: lattice top(N: max);   top(1);   low() :- exact top(N), N < 5;";

    CONSTANT_IN_LATTICE = "E1702", "a constant or a repeated variable in a lattice column",
        "A plain atom reads a value that can still grow, \
         so it cannot be compared for equality. Use a threshold, or read\n\
         the final value with `exact`.\n\n\
         wrong: lattice top(N: max);   top(1);   three() :- top(3);\n\
         right: lattice top(N: max);   top(1);   three() :- top(N), N >= 3;";

    OTHER_TYPE = "E1703", "a value of the wrong type for its column",
        "A column of type `set` merges sets, and one of type `map<…>` merges maps. \
         Write braces around a single element.\n\
         The operands of `|`, `&` and `-` on sets are sets too, unless `|` joins in a lattice.\n\n\
         wrong: lattice votes(Who: set);   votes(ann);\n\
         right: lattice votes(Who: set);   votes({ann});";

    UNKNOWN_LATTICE = "E1704", "an unknown type or function",
        "The types of lattice columns are `max`, `min`, `bool`, \
         `set`, `map<…>` and `dom<…>`. The functions are\n\
         `size`, `sum`, `min`, `max`, `at`, `to_map`, `versions`, `values`, `difference` and \
         `subsets`.\n\
         Your own types and functions need other names.\n\
         A relation has one `lattice` declaration.\n\n\
         wrong: lattice votes(Who: sett);   votes({ann});\n\
         right: lattice votes(Who: set);    votes({ann});";

    MALFORMED_LATTICE = "E1705", "an invalid type, or a missing lattice column",
        "Sets contain plain values, whereas `map<…>` and `dom<…>` \
         contain other types. `exact` needs a relation\n\
         with a lattice column, and joins and functions cannot be recursive.\n\n\
         wrong: lattice seen(All: set<set>);   seen({a});\n\
         right: lattice seen(All: set);        seen({a});";

    MISSING_JOIN = "E1706", "a type whose join is not declared",
        "Each field of a type merges with a type of its own, \
         or the whole type has a `join`. A function that is\n\
         declared monotone needs a type before `=`.\n\n\
         wrong: lattice sample = (Speed, Load);             \
         lattice seen(S: sample);   seen((7, 1));\n\
         right: lattice sample = (Speed: max, Load: max);   \
         lattice seen(S: sample);   seen((7, 1));";

    LAW_VIOLATED = "E1707", "a join or a function that violates its laws",
        "A join must be idempotent, commutative and associative, \
         and defined for all values. Otherwise, the merged\n\
         value depends on the order of messages. \
         A `monotone` function preserves the order, and a `morphism` also\n\
         preserves joins. The message shows a counterexample.\n\n\
         wrong: lattice last = (T, V);   join last((T, V), (U, W)) = (U, W);\n\
         right: lattice last(P: max);    last((1, a));";

    MERGING_LOCATION = "E1708", "a location with a lattice type",
        "A fact is at one node, so its location cannot merge. \
         In a program without `#`, the first column is the\n\
         location.\n\n\
         wrong: lattice votes(Who: set);         votes(n1, {ann});\n\
         right: lattice votes(Node, Who: set);   votes(n1, {ann});";

    TOO_LARGE = "E1710", "a type or a function that is too large",
        "The size of a declaration is measured with everything that it uses inlined. \
         A type can have 256 parts. A\n\
         join or a function can have 10,000 operations, and a chain of 64 calls.\n\n\
         wrong: function f1(X) = f0(X) + f0(X);       and so on, up to f20\n\
         right: function f1(X) = Y + Y :- Y == f0(X);";

    MERGES_NOTHING = "W1701", "an empty set or map, which derives nothing",
        "The least value of a lattice means \"nothing yet\". \
         There is no fact for it, so this fact or rule has no effect.\n\n\
         wrong: lattice votes(Who: set);   votes({});      some() :- votes(_);\n\
         right: lattice votes(Who: set);   votes({ann});   some() :- votes(_);";

    FORGOTTEN_VALUE = "W1702", "a condition on a lattice value that is not persisted",
        "A relation without persistence has only the values of the current step, \
         so a threshold depends on which\n\
         messages arrive in the same step.\n\n\
         wrong: lattice votes(Who: set);   votes({W}) :- vote(#self, W);                 \
         won() :- votes(S), size(S) >= 2;\n\
         right: lattice votes(Who: set);   votes({W}) :- vote(#self, W);   \
         keep votes;   won() :- votes(S), size(S) >= 2;";

    SMALL_VALUES_ONLY = "W1703", "a join or a function that was checked on small values only",
        "No counterexample was found among small values, \
         but there is no proof for all values. Theorems do not use\n\
         this type or function, and a search checks the laws \
         again on the values that it encounters.\n\n\
         unsure: lattice last = (T: max, V: max);   \
         join last((T, V), (U, W)) = (max(T, U) + 0, max(V, W));\n\
         sure:   lattice last = (T: max, V: max);";
}
