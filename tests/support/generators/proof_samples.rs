//! Random programs from four generators, and protocols of `tests/proofs` with random changes.

use super::general::{self, Fragment};
use crate::load::Source;
use crate::repository::root;
use classifier::Analysis;
use dedalus::program::Program;
use model::FaultOptions;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::path::PathBuf;

/// Two halves of the voters choose different values.
pub const HALVES: &str = "nodes a, b; never both; assume shared voter; assume never wish(#N, V), wish(#N, W), V != W;
    voter(a); voter(b); wish(#a, x); wish(#b, y); go()@1; keep got;
    size(count<N>) :- voter(N); vote(#M, N, V)@async :- go(#N), wish(#N, V), voter(#N, N), node(M); got(N, V) :- vote(N, V);
    tally(V, count<N>) :- got(N, V); wins(V) :- tally(V, K), size(S), 2 * K >= S; both() :- wins(V), wins(W), V != W;";

/// The only message is all of them.
pub const ALL_COUNTED: &str = "nodes a; never done; item(x); go()@1; keep got;
    size(count<X>) :- item(X); m(#N, X)@async :- go(#N), item(#N, X); got(X) :- m(X); have(count<X>) :- got(X);
    done() :- have(K), size(K), K < 2;";

/// Two disjoint sets are together as large as their union.
pub const PARTITION: &str = "nodes a; never even; p(#a, x); q(#a, y); assume never p(X), q(X);
    u(X) :- p(X); u(X) :- q(X); np(count<X>) :- p(X); nq(count<X>) :- q(X); nu(count<X>) :- u(X);
    even() :- np(P), nq(Q), nu(U), U == P + Q;";

/// A number is less than the greatest one.
pub const GREATEST: &str =
    "nodes a; never less; n(#a, 1); n(#a, 2); top(max<X>) :- n(X); less() :- n(X), top(Y), X < Y;";

/// A fact lasts for two steps, and then ends.
pub const FORGETS: &str = "nodes a; never gone; set(#a)@1; clear(#a)@3; keep was;
    on()@next :- set(); on()@next :- on(), notin clear(); before()@next :- on(); was() :- on(), before(); gone() :- was(), notin on();";

/// The same message arrives twice.
pub const TWICE: &str = "nodes a; never again; go()@1; go()@2; keep seen;
    m(#N)@async :- go(#N); seen()@next :- m(); again() :- m(), seen();";

/// A node gets its own message.
pub const ECHO: &str = "nodes a; never back; go()@1; assume once go; keep started;
    m(#N)@async :- go(#N); started()@next :- go(); back() :- m(), started();";

pub struct Sample {
    pub text: String,
    pub program: Program,
    pub analysis: Analysis,
    /// The indices of all properties.
    pub properties: Vec<usize>,
    /// Whether the prover should guess lemmas.
    pub guesses: bool,
    /// Whether its proofs should also be audited, which takes longer than finding most of them.
    pub is_audited: bool,
}

impl Sample {
    pub fn read(text: String, faults: FaultOptions) -> Option<Sample> {
        let (program, analysis) = Source::text(&text).with_faults(faults.clone()).read().program?;
        let text = format!("{text}\n// {faults:?}");
        let properties = (0..program.properties.len()).collect();
        program.broken_key().is_none().then_some(Sample {
            text,
            program,
            analysis,
            properties,
            guesses: false,
            is_audited: true,
        })
    }
}

pub fn folder() -> PathBuf {
    root().join("tests/proofs")
}

/// Returns a protocol without a literal or a line, or with another comparison.
fn changed(random: &mut ChaCha8Rng) -> String {
    let files =
        std::fs::read_dir(folder()).expect("a folder").map(|entry| entry.expect("an entry").path());
    let mut files: Vec<PathBuf> =
        files.filter(|file| file.extension().is_some_and(|end| end == "ded")).collect();
    files.sort();
    let text = std::fs::read_to_string(files.choose(random).expect("a file")).expect("a protocol");
    let mut lines: Vec<String> = text
        .lines()
        .filter(|line| !line.starts_with("//") && !line.is_empty())
        .map(String::from)
        .collect();
    let is_rule = |&at: &usize| {
        lines[at].contains(":-")
            || lines[at].starts_with("assume")
            || lines[at].starts_with("serial")
    };
    let at = *(0..lines.len()).filter(is_rule).collect::<Vec<_>>().choose(random).expect("a rule");
    let swaps = [
        (" > ", " >= "),
        (" < ", " <= "),
        (" >= ", " > "),
        (" != ", " == "),
        ("notin ", ""),
        ("@next", ""),
        ("max<", "min<"),
        (" + 1", ""),
    ];
    let swaps: Vec<_> = swaps.into_iter().filter(|swap| lines[at].contains(swap.0)).collect();
    lines[at] =
        match (swaps.choose(random), lines[at].rsplit_once("), "), random.random_range(..3u8)) {
            (Some((old, new)), _, 0 | 1) => lines[at].replacen(old, new, 1),
            (_, Some((start, _)), 0 | 2) => format!("{start});"),
            _ => String::new(),
        };
    lines.join("\n")
}

/// Returns the program of a seed, unless it has errors or unknown inputs.
pub fn sample(seed: u64) -> Option<Sample> {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let sample = match seed % 12 {
        0 => Sample::read(changed(random), Default::default()),
        1 | 2 => {
            let protocol = super::protocols::protocol(seed);
            Sample::read(protocol.text, protocol.faults)
        }
        3 | 4 => Sample::read(general::program(seed, Fragment::Dedalus).text(), Default::default()),
        8.. => Sample::read(super::edge_cases::program(random), Default::default()),
        _ => {
            let (text, faults) = super::mixed::text_and_faults(seed);
            Sample::read(text, faults)
        }
    };
    Some(Sample { guesses: random.random_bool(0.25), ..sample? })
}
