//! Each side condition of commuting updates, quiescence, catch-up and the route has a wrong program
//! that is proved if the condition is left out. Neither a search nor the audit gets to object.

use super::{is_refuted, task};
use model::FaultOptions;
use prover::theory::RUNS;
use prover::{ProofLimits, ProofStatus, prove};
use rayon::prelude::*;
use semantics::budget::Budget;
use support::generators::proof_samples::Sample;
use verify::Goal;

/// Abbreviations, of which each may use the later ones.
const PARTS: &[(&str, &str)] = &[
    (
        "BROKEN",
        "nodes a; finally never bad; table broken(-> flag); broken(#a, yes)@1;
         bad() :- broken(_);",
    ),
    (
        "NO_MAXIMUM",
        "nodes a; never bad; s(#a, 0); n(#a, 0, 0, 0); top(max<X>) :- n(_, _, X);
         bad() :- n(_, _, _), notin top(_);",
    ),
    (
        "CUT_SHORT",
        "nodes a; finally never bad; keep r; s(#a, x); e(#a, x, y); e(#a, y, z); w(X) :- s(X);
         w(Y) :- w(X), e(X, Y); r(X)@next :- s(X); n(count<X>) :- r(X);
         bad() :- w(X), notin r(X), s(_);
         r(Y)@next :- r(X), e(X, Y), n(N), N < 40; lemma never kept r(#N, _), notin node(N);",
    ),
    ("TICKS", "timer t; up(#a); t()@async :- up();"),
    (
        "SET",
        "PEERS keep v; v(X)@next :- put(X); m(#P, X)@async :- put(X), peer(P); v(X)@next :- m(X);",
    ),
    ("GOSSIP", "PEERS keep v; v(X)@next :- put(X); v(X)@next :- m(X);"),
    ("TIMERS", "timer t, u; t()@async :- peer(_); u()@async :- peer(_);"),
    (
        "TELLS",
        "keep told; told(P, X)@next :- v(X), peer(P);
         m(#P, X)@async :- v(X), peer(P), notin told(P, X);
         lemma never kept told(#_, P, X), notin sent m(#P, X);",
    ),
    (
        "PEERS",
        "nodes r[2]; converge v among r; peer(#N, P) :- r(#N, N), r(#N, P), P != N; item(1);
         item(2); may 2 put(#N, X) :- r(#N, N), item(#N, X);",
    ),
    ("CLIENT", "NETWORK go(#c, 1)@1; go(#c, 2)@2; m(#R, X)@async :- go(#c, X), r(R);"),
    ("NETWORK", "nodes r[2], c; converge v among r;"),
    ("COUNTER", "table v(-> n); v(#N, 0)@1 :- node(N); v(T + 1)@next :- m(_), v(T);"),
    ("RACE", "nodes a, b; output v; go(#a)@1; p(#a)@async :- go(); q(#a)@async :- go();"),
    ("RACING", "keep x, y; PAIR once x(#b)@async :- up(#a); once y(#b)@async :- up(#a);"),
    ("ITEMS", "PAIR d(#a, 1); d(#a, 2); once m(#b, X)@async :- d(#a, X);"),
    ("PAIR", "nodes a, b; output o; up(#a);"),
];

/// An obligation, and a program that needs it. A comment names a fault, allows guesses, or says
/// that no search can refute the program.
const MUTANTS: &[(&str, &str)] = &[
    ("idle", "CLIENT v(X)@next :- m(X); v(0)@next :- node(_), notin v(0);"),
    ("echo", "SET v(0)@next :- put(_);"),
    ("peel", "CLIENT keep v; two() :- m(X), m(Y), X < Y; v(X)@next :- m(X), notin two();"),
    ("lag", "CLIENT serial; keep v; busy()@next :- m(_); v(0)@next :- m(_), busy();"),
    ("rest", "NETWORK m(#R)@async :- r(#c, R); v()@next :- m();"),
    ("swap", "CLIENT serial; table v(-> x); v(X)@next :- m(X);"),
    ("again", "CLIENT COUNTER serial; // duplications"),
    (
        "finite",
        "NETWORK keep v; n(#c, 0)@1; n(N + 1)@next :- n(N); m(#R, N)@async :- n(N), r(R);
         v(N)@next :- m(N); // infinite",
    ),
    (
        "view",
        "CLIENT timer t; t()@async :- r(_); keep s; s(X)@next :- m(X); v(X) :- s(X), notin t();",
    ),
    (
        "snapshot",
        "nodes r[2]; converge v among r; timer t; keep done; go(#r1)@1; t()@async :- go();
         t()@async :- t(); odd()@next :- t(), notin odd();
         op() :- odd(), notin t(), notin done(); m(#P)@async :- op(#N), r(P), P != N;
         done()@next :- op(); done()@next :- m(); v(1) :- done(); v(2) :- op();",
    ),
    ("faults", "SET // omissions"),
    ("spread", "NETWORK keep v; go(#c, r1)@1; m(#R)@async :- go(#c, R); v()@next :- m();"),
    ("alike at first", "SET seed(#r1); v(0)@1 :- seed();"),
    ("alike", "CLIENT keep v; deaf(#r1); v(X)@next :- m(X), notin deaf();"),
    ("alike in view", "CLIENT keep m; blind(#r1); v(X) :- m(X), notin blind();"),
    ("goal", "finally never any; SET any(#A) :- v(#A, X), r(#A, A), v(#B, X);"),
    // Counted updates.
    ("duplicates", "CLIENT COUNTER serial; // duplications"),
    (
        "brief",
        "NETWORK serial; m(#R)@async :- r(#c, R); v()@next :- m(), notin v();
         v()@next :- v(), notin m();",
    ),
    ("once", "NETWORK COUNTER go(#c)@1; go(#c)@2; m(#R, 0)@async :- go(#c), r(R);"),
    (
        "spread each",
        "CLIENT COUNTER serial; last(X)@next :- go(#c, X); far(#c, r1);
         m(#R, X)@async :- last(#c, X), far(R);
         lemma never kept last(#_, X), r(#_, R), notin sent m(#R, X);",
    ),
    (
        "applied twice",
        "PEERS COUNTER serial; v(T + 1)@next :- put(_), v(T); m(#P, 0)@async :- put(_), r(P);",
    ),
    (
        "fifo",
        "NETWORK serial; table v(-> x); v(X)@next :- m(X); item(1); item(2);
         may 2 go(#c, X) :- item(#c, X); m(#R, X)@async :- go(#c, X), r(R);
         lemma never sent m(#_, X) at T, sent m(#_, Y) at T, X != Y;",
    ),
    (
        "own order",
        "PEERS serial; fifo; table v(n -> x); m(#P, N, X)@async :- put(#N, X), peer(P);
         v(N, X)@next :- m(N, X); v(N, 1)@next :- put(#N, 1);
         m(#N, N, X)@async :- put(#N, X), X != 1;
         lemma never sent m(#_, _, X) at T, sent m(#_, _, Y) at T, X != Y;",
    ),
    // Causal delivery.
    (
        "causal",
        "NETWORK serial; table v(-> x); item(1); item(2); may 2 go(#r1, X) :- item(#r1, X);
         v(X)@next :- go(X); m(#P, X)@async :- go(#N, X), r(#N, N), r(P), P != N;
         v(X)@next :- m(X); lemma never flying m(#r1, _);",
    ),
    (
        "in flight",
        "PEERS serial; causal; table v(-> x); m(#P, X)@async :- put(X), r(P); v(X)@next :- m(X);",
    ),
    (
        "issued together",
        "NETWORK serial; causal; table v(-> x); item(1); item(2); keep sent;
         may 1 go(#r1) :- r(#r1, r1), notin sent(); sent()@next :- go();
         m(#P, X)@async :- go(), item(X), r(P); v(X)@next :- m(X);
         lemma never flying m(#_, _), notin kept sent(#r1);",
    ),
    (
        "replicas issue",
        "nodes r[2], c[2]; converge v among r; serial; causal; table v(-> x);
         may 2 go(#C) :- c(#C, C); m(#R, C)@async :- go(#C), r(R); v(X)@next :- m(X);",
    ),
    // Settling.
    (
        "no crashes",
        "nodes a, b; finally never bad; keep got; must up(#a); m(#b)@async :- up();
         got()@next :- m(); needs(#b); bad() :- needs(#b), notin got(#b); // crashes",
    ),
    (
        "inputs end",
        "BROKEN serial; must fix() :- broken(_); delete broken()@next :- fix(); may hit(#a);
         broken(yes)@next :- hit();",
    ),
    (
        "settles",
        "BROKEN serial; delete broken()@next :- broken(_);
         broken(yes)@next :- node(_), notin broken(_);",
    ),
    (
        "bounded",
        "nodes a; finally never bad; table n(-> x); n(#a, 0)@1; n(X + 1)@next :- n(X);
         bad() :- n(_); // infinite",
    ),
    (
        "nesting",
        "nodes a; finally never bad; keep n; n(#a, z)@1; n((X, z))@next :- n(X);
         bad() :- n(X), notin n((X, z)); // infinite",
    ),
    (
        "undisturbed",
        "nodes a; finally never bad; TICKS seen()@next :- t(); bad() :- up(), notin seen();",
    ),
    (
        "known rules",
        "nodes a; finally never bad; TICKS lattice s(S: set); lattice n(N: max); s({1}) :- t();
         morphism inner(S: set): max = size(S) / 4; morphism outer(S: set): max = inner(S);
         n(outer(S)) :- s(S); seen()@next :- n(_); old()@next :- seen();
         bad() :- seen(), notin old();",
    ),
    (
        "falling tuples",
        "nodes a; finally never bad; table n(-> x); n(#a, (0, 0))@1;
         bad() :- n(T), T == (_X, _Y), T > 0;
         n((X, Y - 1))@next :- n(T), T == (X, Y), T > 0; // infinite",
    ),
    // At rest.
    ("steady", "nodes a; finally never bad; TICKS serial; bad() :- t();"),
    (
        "idle steps",
        "BROKEN TICKS serial; ready()@next :- broken(_);
         delete broken()@next :- ready(), notin t();",
    ),
    (
        "own sends",
        "nodes a, b; finally never bad; serial; keep got; must tick(#a); up(#b); timer u;
         u()@async :- up(); u(#b)@1; m(#N)@async :- up(#N), notin u(); got()@next :- m();
         got()@next :- tick(); bad() :- up(), notin got();",
    ),
    ("at rest", "GOSSIP m(#P, X)@async :- v(X), peer(P), X > 1;"),
    (
        "alone",
        "GOSSIP TIMERS calm() :- peer(_), notin u();
         m(#P, X)@async :- t(), calm(), v(X), peer(P);",
    ),
    ("cancelled", "GOSSIP TIMERS delete t()@next :- u(); m(#P, X)@async :- t(), v(X), peer(P);"),
    ("must", "GOSSIP may tell(P) :- peer(P); m(#P, X)@async :- tell(P), v(X);"),
    ("reliable", "GOSSIP TELLS // omissions"),
    (
        "absorbed",
        "PEERS TELLS v(X)@next :- put(X); v(X)@next :- m(X); v(X)@next :- v(X), notin put(_);",
    ),
    (
        "has group",
        "PEERS keep s; s(X)@next :- put(X); s(X)@next :- m(X);
         m(#P, X)@async :- s(X), peer(P), X != 0; item(0); v(sum<X>) :- s(X);",
    ),
    // Growth.
    ("grows", "CLIENT serial; v(X) :- m(X); v(X)@next :- v(X), notin m(_); v(X)@next :- m(X);"),
    ("reaches", "SET v(0)@next :- put(_);"),
    // Prophecy.
    (
        "ordinary first",
        "nodes a; never bad; keep x; may go(#a); x()@next :- go(); y() :- x(); bad() :- x();
         lemma never go(#N), y(#N); lemma never kept x(#_);
         lemma never latest bad(#_);",
    ),
    // Confluence.
    (
        "only inputs",
        "RACE keep v, s; may 1 put(#a); put() :- p(), q(); v()@next :- put(); s()@next :- put();
         lemma never kept v(#N), notin ever put(#N); lemma never ever put(#N), notin kept v(#N);",
    ),
    ("agree", "RACE keep v; m(#b)@async :- p(), q(); v()@next :- m();"),
    (
        "same copies",
        "RACE COUNTER serial; keep s; s()@next :- q(); m(#b, 0)@async :- q();
         m(#b, 0)@async :- p(), s();",
    ),
    (
        "sent once",
        "RACE COUNTER serial; keep s; s()@next :- q(); m(#b, 0)@async :- q();
         m(#b, 0)@async :- p(), s();",
    ),
    (
        "only arrives",
        "RACE serial; keep s, v; s()@next :- q(); m(#a)@async :- p(#a), s(#a);
         m() :- p(); v()@next :- m(), notin p();",
    ),
    (
        "one source of order",
        "PAIR fifo; serial; table o(-> x); go(#a)@2; assume once go;
         may 1 put(#a) :- notin go(#a); p(#b)@async :- put(#a); q(#b)@async :- go(#a);
         o(1)@next :- p(); o(2)@next :- q(); lemma never sent p(#_) at T, sent q(#_) at T;",
    ),
    // Catch-up.
    ("no faults", "ITEMS keep o; o(X)@next :- m(X), notin o(X); // omissions"),
    ("other run", "RACING keep o, p; o()@next :- x(), notin p(); p()@next :- y(), notin o();"),
    ("not yet derived", "RACING keep o; v() :- x(), notin y(); v() :- o(); o()@next :- v();"),
    ("lower strata", "PAIR keep o; must y(#a); o() :- e(), y(); e(#a)@2;"),
    (
        "lemma of one run",
        "ITEMS serial; keep o, k; first(X) :- m(X), notin k(); k()@next :- first(_);
         o(X) :- first(X); lemma never first(#N, X), first(#N, Y), X != Y;",
    ),
    ("facts stay", "ITEMS keep o; o() :- m(1), m(2);"),
    ("only events", "RACING keep o; e(#b)@2; o() :- e(), x();"),
    (
        "not cancelled",
        "RACING timer t; keep o; once t()@async :- x(); delete t()@next :- y(); o() :- t();",
    ),
    ("stays enabled", "RACING keep o; must act() :- x(), notin y(); o() :- act();"),
    (
        "earlier steps",
        "PAIR fifo; keep o, x, y; x(#b)@async :- go(#a); y(#b)@async :- go(#a); go(#a)@1;
         o() :- x(), notin y();",
    ),
    (
        "same connection",
        "PAIR fifo x; fifo y; keep o, x, y; go(#a)@1; y(#b)@async :- go(#a);
         then()@next :- go(); x(#b)@async :- then(#a); o() :- x(), notin y();",
    ),
    ("further members", "ITEMS keep m, o; o(sum<X>) :- m(X);"),
    (
        "fixed columns",
        "ITEMS keep m, o, end; e(#b, 1, 3); assume never d(#_, X), X > 2;
         once end(#b)@async :- up(); r(X) :- m(X); r(Y) :- r(X), e(X, Y);
         o() :- end(), notin r(3);",
    ),
    (
        "subset",
        "ITEMS keep m, o; w(#b, 1); have(count<X>) :- m(X); want(count<X>) :- w(X);
         o(X) :- have(N), want(K), N >= K, w(X), notin m(X);",
    ),
    (
        "may leave",
        "RACING table o(-> x); o(#b, idle)@1; o(fast)@next :- o(idle), x(), y();
         o(slow)@next :- o(idle), x(), notin y();",
    ),
    ("may rest", "RACING table o(-> x); o(#b, idle)@1; o(done)@next :- o(idle), x(), notin y();"),
    (
        "driven",
        "RACING table o(-> x); may 1 put(#a); o(set)@next :- put();
         o(early)@next :- x(), notin y(), notin put();",
    ),
    (
        "others settle",
        "PAIR table s(-> x); keep x; once x(#b)@async :- up(); s(on)@next :- x();
         m(#b)@async :- up(); o() :- s(_), m();",
    ),
    (
        "one machine",
        "ITEMS keep m; table s(k -> x); s(K, on)@next :- m(K), notin s(K, on);
         s(K, off)@next :- s(K, on); o() :- s(1, X), s(2, X);",
    ),
    (
        "only stored",
        "PAIR keep x; once x(#b)@async :- up(); timer t; t()@async :- x(); o(1)@next :- x();
         o(1)@next :- o(1), x(); o(2) :- t();",
    ),
    (
        "stops growing",
        "PAIR keep x, m; once x(#b)@async :- up(); n(#a, 0)@1; n(N + 1)@next :- n(N);
         m(#b, N)@async :- n(N); gap() :- m(N), N > 0, notin m(N - 1); o() :- x(), notin gap();
         // infinite",
    ),
    ("never worse", "ITEMS table o(-> x); low(min<X>) :- m(X); o(X)@next :- low(X);"),
    (
        "one row",
        "ITEMS key o(_); better(X) :- m(X), o(Y), X < Y; o(#b, 9)@1; o(X)@next :- better(X);
         o(X)@next :- o(X), notin better(_);",
    ),
    (
        "base case",
        "nodes a; output o; keep o; key c(_); d(#a, 1); d(#a, 2); c(#N, X)@1 :- d(#N, X);
         c(X)@next :- c(X), X > 0; m(#N, X)@async :- c(#N, X); o(X)@next :- m(X), notin o(_);
         lemma never node(N), d(#N, X), X > 0, notin kept c(#N, X); assume never d(#_, X), X < 1;",
    ),
    (
        "earlier facts",
        "ITEMS keep m; table o(-> x); low(min<X>) :- m(X); o(X)@next :- low(X), notin o(_);",
    ),
    (
        "only views",
        "PAIR keep o, r; go(#a)@1; e(#b, 1, 2); m(#b, 1)@async :- go(); x(#b)@async :- go();
         keep x; r(X)@next :- m(X); r(Y) :- r(X), e(X, Y); o() :- x(), notin r(2);",
    ),
    (
        "keys of steps",
        "PAIR keep o; key e(_); e(#a, 1)@1; e(#a, 2)@2; assume never e(#_, X), X > 5;
         m(#b, X)@async :- e(#a, X); o(X)@next :- m(X), notin o(_);",
    ),
    (
        "several parts",
        "RACING serial; keep o; lattice m(S: set); go(#a)@1; m(#b, {1, 2})@async :- go();
         o() :- m(S), 1 in S, 2 in S, notin y();",
    ),
    (
        "numbered idle step",
        "PAIR keep o; r(#a)@3; r() :- o(); must act() :- r(); o()@next :- act();",
    ),
    ("no cycle", "RACING o()@next :- x(), notin y(); o()@next :- o(), x();"),
    ("choices stay", "RACING keep o; choice c; c() :- x(), notin y(); o() :- c();"),
    (
        "only earlier",
        "nodes a; never bad; s(#a, 1); keep t; t(X)@next :- s(X); bad() :- t(_);
         lemma never s(#_, _);",
    ),
    (
        "no merging",
        "nodes a; never bad; lattice m(s: set); seed(#a, 1); e(#a, 1, 2); m({X}) :- seed(X);
         m({Y}) :- m(S), X in S, e(X, Y); keep t; t()@next :- m(S), 1 in S, 2 in S; bad() :- t();
         lemma never m(#_, S), 1 in S, 2 in S, notin (node(N), N != N); lemma never kept t(#_);",
    ),
    (
        "other facts",
        "nodes a, b; never bad; keep r, off; e(#a, 1, 2); r(#a, 1)@1; r(Y) :- r(X), m(X, Y), Y != 1;
         m(#a, X, Y)@async :- e(X, Y); up(#b); off()@next :- up(#b); bad() :- r(#a, 1), off(#b);
         lemma never kept r(#a, _), kept off(#b);",
    ),
    (
        "all cases",
        "nodes a; never bad; keep t; once m(#a)@async :- node(_); t()@next :- node(_), notin m();
         bad() :- t(); lemma never kept t(#_);",
    ),
    (
        "from scratch",
        "nodes a; finally never v; up(#a); v()@next :- up(), notin v();
         lemma never kept v(#N), notin node(N);",
    ),
    ("final lemmas", "BROKEN lemma finally never broken(#_, _);"),
    ("all outputs", "RACING keep o; o() :- x(), notin y(); c() :- up(); output c = up;"),
    (
        "choices too",
        "nodes a, b; choice p; keep p; up(#a); c() :- up(); once p(#b)@async :- up();
         output c = up; // omissions",
    ),
    (
        "one relation",
        "NO_MAXIMUM n(I + 1, J, X + 1) :- n(I, J, X), s(I); k(X) :- n(_, _, X); n(0, 0, X) :- k(X);
         // infinite",
    ),
    ("one atom", "NO_MAXIMUM n(I + 1, J, X + Y + 1) :- n(I, J, X), s(I), n(_, _, Y); // infinite"),
    (
        "never lowered",
        "NO_MAXIMUM n(I + 1, 0, X + 1) :- n(I, _, X), s(I); n(0, J + 1, X + 1) :- n(_, J, X), s(J);
         // infinite",
    ),
    ("found below", "NO_MAXIMUM n(I + 1, J, X + 1) :- n(I, J, X); // infinite"),
    ("positive", "NO_MAXIMUM n(I + 0, J, X + 1) :- n(I, J, X), s(I); // infinite"),
    // Ranges, counts, cursors and guesses about states at rest.
    (
        "not empty",
        "nodes a; never bad; top(#a, 0); upto(T) :- top(M), T in 1..M;
         bad() :- top(_), notin upto(_);",
    ),
    (
        "only tuples",
        "PAIR keep m, o; w(1, 2); assume shared w; once m(#b, P, Q)@async :- up(), w(P, Q);
         lattice have(S: set); have({(P, Q)}) :- m(P, Q); have({z}) :- w(_, _);
         want(count<P; Q>) :- w(P, Q);
         o() :- exact have(S), size(S) >= K, want(K), w(P, Q), notin m(P, Q), m(_, _); w(3, 4);",
    ),
    (
        "constant bounds",
        "nodes a; finally never bad; table n(-> x); n(#a, 0)@1; n(X + 1)@next :- n(X);
         bad() :- n(_); // infinite",
    ),
    (
        "integer bounds",
        "nodes a; finally never bad; table n(-> x); n(#a, 0)@1; limit(#a, none);
         bad(X) :- n(X), limit(L), X < L; n(X + 1)@next :- bad(X); // infinite",
    ),
    (
        "integer bounds",
        "nodes a; finally never bad; table n(-> x); n(#a, 0)@1; boss(#a);
         bad(#N, X) :- n(#N, X), boss(#N), X < N; n(X + 1)@next :- bad(X); // infinite",
    ),
    (
        "integer bounds",
        "nodes a; finally never bad; table n(-> x); n(#a, 0)@1; limit(#a, ((1, 2), 3));
         bound(L) :- limit((L, _)); bad(X) :- n(X), bound(L), X < L;
         n(X + 1)@next :- bad(X); // infinite",
    ),
    ("only at rest", "CUT_SHORT // guesses, infinite"),
    ("earlier at rest", "CUT_SHORT // guesses, infinite"),
];

fn is_needed(obligation: &'static str, text: &str) -> Result<(), String> {
    let has = |comment: &str| u32::from(text.ends_with(comment));
    let faults = FaultOptions {
        omissions: has("omissions"),
        duplications: has("duplications"),
        crashes: has("crashes"),

        ..FaultOptions::default()
    };
    let full = PARTS.iter().fold(text.to_string(), |text, (name, part)| text.replace(name, part));
    let sample = Sample::read(full, faults).ok_or("it is no program")?;
    let property = (!sample.program.asks_for_confluence()).then_some(0);
    let is_proved = |without| {
        let limits = ProofLimits {
            work: 600_000,
            query: 200_000,
            commuting: 1_500_000,
            quiescence: 1_500_000,
            route: 1_500_000,
            simulates: false,
            guesses: text.contains("// guesses"),
            skipped_obligation: without,
            ..ProofLimits::FIRST
        };
        prove(task(&sample, RUNS), limits, &Budget::default())
            .status_of(property)
            .and_then(ProofStatus::proof)
            .is_some()
    };
    let goal = property.map_or(Goal::Outcome, Goal::Property);
    let is_wrong = has("infinite") == 1 || is_refuted(&sample.program, &sample.analysis, goal);
    match (is_wrong, is_proved(None), is_proved(Some(obligation))) {
        (true, false, true) => Ok(()),
        found => Err(format!("wrong, proved, and proved without it: {found:?}")),
    }
}

#[test]
#[ignore = "slow"]
fn each_obligation_keeps_a_wrong_program_from_being_proved() {
    let failure =
        |&(name, text): &_| is_needed(name, text).err().map(|why| format!("{name}: {why}"));
    let failures: Vec<String> = MUTANTS.par_iter().filter_map(failure).collect();
    assert!(failures.is_empty(), "{failures:#?}");
}
