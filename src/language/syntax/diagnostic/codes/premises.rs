//! Codes `22xx`: assumptions, lemmas and stated outcomes.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    WRONG_ASSUMPTION = "E2201", "an assumption that is not about inputs",
        "An assumption restricts the instances. `assume never` reads inputs, \
         and what deductive rules derive from static\n\
         inputs. `assume shared` and `assume ring` name static inputs, \
         and `assume once` names event relations. An\n\
         assumption about other relations could hide a bug. \
         State such a claim with `lemma never`, which `prove` proves.\n\n\
         wrong: assume never got(#A); go(#a)@1; got() :- go();\n\
         right: assume never go(#A), go(#B), A != B; go(#a)@1; got() :- go();";

    ASSUMPTION_BROKEN = "E2202", "an instance that violates an assumption",
        "The network and the facts of a program must satisfy its assumptions. \
         This also shows that the assumptions do not\n\
         contradict each other. Change the facts, or the assumption.\n\n\
         wrong: assume never leader(#A), leader(#B), A != B; leader(#a); leader(#b);\n\
         right: assume never leader(#A), leader(#B), A != B; leader(#a);";

    WRONG_HINT = "E2206", "an unsupported lemma about states",
        "A lemma with `kept`, `latest`, `flying`, `sent` or `ever` \
         describes one state of the system, so each relation that\n\
         changes needs one of these words. A lemma with `earlier` compares \
         the steps of one node instead. In both, an atom has a\n\
         location. Expressions are limited to tuples, `X + 1`, `X % 2` and `at(M, K)`, \
         so compute anything else in a rule.\n\
         The body of a `rank` is read like a lemma about states.\n\n\
         wrong: go(#a)@1; got()@next :- go(); lemma never kept got(#N), notin go(#N);\n\
         right: go(#a)@1; got()@next :- go(); lemma never kept got(#N), notin ever go(#N);";

    PROOF_WITHDRAWN = "W2205", "internal error: a proof that a run contradicts",
        "Before Watershed reports a proof for every network, \
         it runs small instances, and checks that everything the proof\n\
         took for granted is true of these runs. Here something was not, \
         so the proof was withdrawn and the answer comes from\n\
         other methods. Please report the program. The one case that may \
         not be a bug is a counter that has a bound, but\n\
         needs more than 200 steps to reach it although all integers in the program are below 10.";

    CANNOT_PROVE = "W2207", "a goal that the prover cannot handle",
        "Some goals are beyond the prover, whatever lemmas you add: for example, \
         confluence or liveness if nodes\n\
         can crash, or any goal if a recursion may never end. `prove` says so before it starts, \
         and then only looks for a\n\
         counterexample to such a goal. Use `check` to \
         decide it for one network, and `prove --property` to select the other goals.",
        remark;

    NOT_TRANSLATED = "W2208", "a rule that the prover leaves out",
        "The prover has no formula for this rule, fact or assumption. \
         It lets the relation in the head have any facts instead, or\n\
         does without the assumption. A proof that succeeds anyway is valid, \
         but one that needs this item cannot succeed.",
        remark;

    LEMMA_BESIDE_TIMELY = "E2212", "a lemma that could change which runs are timely",
        "To test a lemma about whole runs, a search lets each node remember the facts that the \
         lemma reads. But `timely`\n\
         depends on whether the nodes can return to a state, so that memory could hide a \
         counterexample to another goal.\n\n\
         wrong: timely; timer t; go(#a)@1; t(1)@async :- go(); lemma never t(#_, 2);\n\
         right: timely; timer t; go(#a)@1; t(1)@async :- go(); lemma never ever t(#_, 2);";

    WRONG_OUTCOME = "E2213", "a stated outcome that cannot be compared with its output",
        "`output r = e;` says that every fair run ends with exactly the facts of `e` in `r`. \
         So `e` needs the same columns, and a\n\
         location. It must also be the same in all runs, which means that deductive rules compute \
         it from static facts. These rules\n\
         may read several nodes.\n\n\
         wrong: v(#a, 1); got(#b, X)@async :- v(#a, X); keep got; e(X) :- got(X); output got = e;\n\
         right: v(#a, 1); got(#b, X)@async :- v(#a, X); keep got; e(#b, X) :- v(#a, X); \
         output got = e;";

    LEMMA_NOT_TESTED = "E2214" | "W2203", "a lemma that cannot be tested with crashes",
        "`notin` in a lemma means \"in no step of the run\", \
         so a search tests the lemma at the end of fair runs,\n\
         where it cannot see the facts of crashed nodes. With `--crashes`, \
         write it with `ever` for `prove`, or select\n\
         other goals with `--property`. `// allow: E2214` leaves it out, and the headline says so.";

    HEADLINE_CONDITION = "headline" | "W1403" | "W2209" | "W2210", "a condition of an answer",
        "These warnings have become part of the first line of the answer. It names the faults \
         that a plan does not survive\n\
         although the program does, the derived relations that an assumption cannot vary, \
         and the initial state that\n\
         further nodes lack. A comment or a `--deny` with one of their codes has no effect.";

    FAILS_ELSEWHERE = "E2215" | "W2211", "a rule that fails in another instance",
        "A proof is only about runs without errors, so `prove` also tries small networks and \
         inputs that the assumptions\n\
         allow. Guard the rule, or rule out the instance with `assume never`.\n\n\
         wrong: users(#a, 5); share(100 / N) :- users(N);\n\
         right: users(#a, 5); share(100 / N) :- users(N), N != 0;";

    BROKEN_ROLES = "E2216" | "W2141" | "W2144", "an instance that breaks the roles",
        "`--instance` replaces the members of each role, but the rules still mean what the \
         declaration says. So each role\n\
         needs a member, no node has two roles, and the nodes without one are those that the \
         program names. A constant\n\
         that sizes a role takes the size in the instance, which must then agree with \
         `--const`.\n\n\
         wrong: --instance 'nodes x; client(x); server(x);'\n\
         right: --instance 'nodes x, y; client(x); server(y);'";
}
