//! Generates programs with recursive views, lemmas and a stated outcome.
//!
//! Each starts from a model with a complete proof. Some of its rules, its outcome and its lemmas
//! are then changed independently, and further lemmas are added, so that many are false.

use super::proof_samples::Sample;
use model::FaultOptions;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

/// A model, in which `[a|b|c]` stands for a, or after a change for b or c.
struct Model {
    text: &'static str,
    /// The bodies of further lemmas, most of which are false.
    lemmas: &'static [&'static str],
}

/// One node sends its edges to another, which computes what is reachable.
const REACHABILITY: Model = Model {
    text: "nodes src, dst; keep have; [|serial;|durable have;]
    edge(#src, 1, 2); edge(#src, 2, 3); edge(#src, 4, 1); root(#dst, 1);
    once have(#dst, X, Y)@async :- edge(#src, X, Y)[|, X < Y|, Y != 3];
    path(X) :- root(X);
    path(Y) :- path(X), [have(X, Y)|have(Y, X)|have(_, Y)|have(X, Y), X != 2];
    [|keep path;|path(Y) :- have(_, Y), notin have(Y, _);|path(Y)@next :- path(Y), have(Y, _);]
    output path = [reach|root|{}];
    link(#dst, X, Y) :- edge([#src|#_], X, Y);
    reach(#N, X) :- root(#N, X);
    reach(#N, Y) :- reach(#N, X), [link(#N, X, Y)|link(#N, Y, X)|link(#N, X, Z), link(#N, Z, Y)];
    [lemma never flying have(#N, X, Y), notin link(#N, X, Y);|]
    lemma never kept have(#N, X, Y), notin link(#N, [X, Y|Y, X|_, Y]);
    $
    [lemma never kept path(#N, X), notin reach(#N, X);|]
    lemma never once have(#N, X, Y), [notin flying have(#N, X, Y), |]notin kept have(#N, X, Y);
    lemma never reach(#N, X), notin kept path(#N, X)
        [, notin (link(#N, A, B), notin kept have(#N, A, B))||, kept have(#N, _, X)];
    $",
    lemmas: &[
        "never reach(#N, X), notin root(#N, X)",
        "never reach(#N, X), notin root(#N, X), notin link(#N, _, X)",
        "never reach(#N, X), link(#N, X, Y), notin reach(#N, Y)",
        "never reach(#N, X), reach(#N, Y), X != Y",
        "never reach(#N, X), root(#N, Y), X < Y",
        "never reach(#N, X), notin (reach(#N, Y), link(#N, Y, X))",
        "never link(#N, _, X), notin reach(#N, X)",
        "never kept path(#N, X), notin root(#N, X)",
        "never kept path(#N, X), notin kept have(#N, _, X), notin root(#N, X)",
        "never kept path(#dst, _), once have(#dst, _, _)",
        "never latest path(#N, X), notin reach(#N, X)",
        "never latest path(#dst, _), flying have(#dst, _, _)",
        "never ever path(#N, X), notin kept path(#N, X)",
        "never ever path(#N, X), kept path(#N, Y), Y < X",
        "finally never link(#N, X, Y), notin have(#N, X, Y)",
        "finally never have(#N, X, _), notin kept path(#N, X)",
        "finally never kept path(#_, _)",
        "finally never kept path(#N, X), notin root(#N, X)",
        "finally never kept path(#N, X), notin kept have(#N, _, X), notin root(#N, X)",
        "finally never reach(#N, X), notin kept path(#N, X)",
        "finally never reach(#N, X), kept have(#N, _, X)",
    ],
};

/// One node sends numbered items to another, which adds them up in order.
const RUNNING_TOTAL: Model = Model {
    text: "nodes src, dst; keep entry; [serial;|] table total(-> at, value); key item(I, _);
    item(#src, 0, 2); item(#src, 1, 3); item(#src, 3, 1); total(#dst, 0, [0|1])@1;
    once entry(#dst, I, N)@async :- item(#src, I, N)[|, N > 2];
    must add(I, N) :- [total(I, _), entry(I, N)|total(J, _), entry(I, N), I >= J];
    total([I + 1|I + 2|I], [S + N|N|S - N])@next :- add(I, N), total(_, S);
    output total = [last|fold|{}];
    fold(#dst, 0, 0);
    fold(#dst, I + 1, [S + N|N]) :- fold(#dst, I, S), item(#src, I, N);
    last(#dst, I, S) :- fold(#dst, I, S), notin item(#src, [I|I + 1], _);
    lemma never fold(#_, I, _), I < 0;
    [lemma never fold(#N, I, S), fold(#N, I, T), S != T;|]
    lemma never fold(#N, J, _), fold(#N, I, _), [I < J|I <= J], notin item(#src, I, _);
    $
    lemma never flying entry(#_, I, N), notin item(#src, I, N);
    [lemma never kept entry(#_, I, N), notin item(#src, I, N);|]
    lemma never kept total(#N, I, S), notin fold(#N, I, [S|_]);
    lemma never once entry(#M, I, N), notin flying entry(#M, I, N), notin kept entry(#M, I, N);
    $
    [rank ahead(I) :- item(#src, I, _), kept total(#dst, J, _), I >= J;|]",
    lemmas: &[
        "never fold(#_, I, _), I > 1",
        "never fold(#_, _, S), S < 0",
        "never fold(#N, I, S), fold(#N, J, T), J < I, S < T",
        "never fold(#N, I, _), fold(#N, J, _), I != J",
        "never fold(#N, I, _), I > 0, notin fold(#N, I - 1, _)",
        "never fold(#N, I, _), notin fold(#N, I + 1, _)",
        "never last(#N, I, _), last(#N, J, _), I < J",
        "never fold(#N, I, _), kept total(#N, J, _), J < I",
        "never kept total(#_, _, S), S > 4",
        "finally never item(#src, I, N), notin entry(#dst, I, N)",
        "finally never total(#dst, I, _), item(#src, I, _)",
        "finally never total(#dst, I, _), item(#src, J, _), I < J",
        "finally never fold(#N, I, _), kept total(#N, J, _), J < I",
        "finally never fold(#N, I, _), kept total(#N, J, _), I < J",
    ],
};

/// Returns a random program, or `None` if the changes have made it invalid.
pub fn sample(seed: u64) -> Option<Sample> {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let model = if random.random_bool(0.5) { REACHABILITY } else { RUNNING_TOTAL };

    let mut text = String::new();
    for (index, piece) in model.text.split(['[', ']']).enumerate() {
        let alternatives = Vec::from_iter(piece.split('|'));
        let is_changed = index % 2 == 1 && random.random_bool(0.07);
        text += if is_changed { alternatives[1..].choose(random)? } else { alternatives[0] };
    }
    while text.contains('$') {
        let body = model.lemmas.choose(random).filter(|_| random.random_bool(0.3));
        text = text.replacen('$', &body.map(|body| with_twin(body)).unwrap_or_default(), 1);
    }

    let mut faults = FaultOptions::default();
    match random.random_range(0..12) {
        0 => faults.omissions = 1,
        1 => faults.duplications = 1,
        2 => faults.restarts = 1,
        _ => {}
    }
    Some(Sample { is_audited: seed.is_multiple_of(20), ..Sample::read(text, faults)? })
}

/// Declares a lemma. Searches ignore one about states, so if it can be said with snapshots, a
/// property says the same.
fn with_twin(body: &str) -> String {
    let lemma = format!("lemma {body};");
    let Some((keywords, literals)) = body.split_once("never ") else { return lemma };
    let needs_more = ["latest", "ever", "flying", "once", "notin ("];
    if needs_more.iter().any(|word| literals.contains(word)) || !body.contains("kept") {
        return lemma;
    }
    let name = if keywords.is_empty() { "twin" } else { "late_twin" };
    format!("{lemma} {keywords}never {name}() :- {};", literals.replace("kept ", ""))
}
