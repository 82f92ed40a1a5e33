//! Writes the certificate of a proof, and checks that a certificate is about a program.
//!
//! A certificate is a list of queries in SMT-LIB. That a solver refutes them says nothing by
//! itself, since the queries could assert anything. So each claim begins with a [`Mark`] that says
//! what it is, and [`read`] derives its axioms again from the program. A query may only declare and
//! define what this gives, name terms, and assert instances of these axioms.
//!
//! **Soundness.** If such a query has no model, its claim follows from the claims that it uses. A
//! claim may be used in full, or as an induction hypothesis for the earlier positions of a run. If
//! all cycles of uses consist of hypotheses, then the components of this graph can be proved one
//! after the other, each by induction ([`crate::axioms::safety`], [`crate::axioms::confluence`]).
//! Nothing in a certificate is trusted: it may choose any lemma or invariant, because it has to
//! prove what it chooses.

use crate::claims::{Claim, Evidence, Extent, Lemma, Prover};
use crate::commutativity::is_role;
use crate::induction::{Outline, cubes};
use crate::smt::instantiation::definitions;
use crate::smt::terms::{Axiom, Source, Theory};
use crate::translate::rules::{Assumption, Time};
use crate::{Limits, Task, covers_fair_runs, is_provable};
use dedalus::program::cube::Cube;
use petgraph::algo::has_path_connecting;
use petgraph::graphmap::DiGraphMap;
use semantics::budget::Budget;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The start of a line with a [`Mark`]. To a solver, it is a comment.
const MARK: &str = ";; ";

/// No proof has a claim with a greater number.
const MAX_CLAIMS: usize = 1 << 16;

/// What the following queries are for, in JSON.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Mark {
    /// The start of an attempt, which numbers its claims anew. One that asks for confluence has
    /// further predicates.
    Attempt {
        confluence: bool,
    },
    Claim {
        number: usize,
        states: Origin,
        by: Method,
    },
}

/// How a claim is derived from the program. The other numbers are those of predicates.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Origin {
    /// The property or lemma of the program that has the number of the claim.
    Property,
    /// One of the lemmas of [`Prover::stronger`]: its arguments, and the index in its result.
    Stronger(usize, bool, usize),
    Guess(Cube),
    Spreads(usize, Option<usize>),
    Ever(usize),
    Late(usize),
    Stays(usize),
    Complete(usize),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Method {
    /// One query.
    Query,
    /// No query, but an argument from these claims.
    Argument(Vec<usize>),
    /// Obligations about steps, whose queries follow from this outline.
    Steps(Outline),
}

impl Prover<'_> {
    /// Returns the certificate for some proved claims, which must include all that they use.
    pub fn certificate(&self, claims: &BTreeSet<usize>) -> String {
        let line =
            |mark: Mark| serde_json::to_string(&mark).expect("internal error: a mark is no JSON");
        let mut text =
            format!("\n{MARK}{}\n", line(Mark::Attempt { confluence: self.task.outcome }));
        for &number in claims {
            let entry = &self.entries[number];
            let states = match (&entry.claim, &entry.guess, entry.stronger) {
                (_, Some(guess), _) => Origin::Guess(guess.clone()),
                (_, _, Some((goal, is_exact, index))) => Origin::Stronger(goal, is_exact, index),
                (Claim::Never(Lemma { spreads: Some((at, role)), .. }), ..) => {
                    Origin::Spreads(*at, *role)
                }
                (Claim::Never(_) | Claim::Snapshots(..), ..) => Origin::Property,
                (Claim::Ever(at), ..) => Origin::Ever(*at),
                (Claim::Late(at), ..) => Origin::Late(*at),
                (Claim::Stays(at), ..) => Origin::Stays(*at),
                (Claim::Complete(at), ..) => Origin::Complete(*at),
            };
            let (by, body) =
                match entry.evidence.as_ref().expect("internal error: a claim without a proof") {
                    Evidence::Query(refutation) => {
                        (Method::Query, format!("{}(reset)\n", refutation.script()))
                    }
                    Evidence::Argument(why, needs) => {
                        (Method::Argument(needs.clone()), format!("; No query: {why}.\n"))
                    }
                    Evidence::Steps(outline, queries) => {
                        let mut body = String::new();
                        for (title, refutation) in queries {
                            let _ = writeln!(
                                body,
                                "; ---- {}\n{}(reset)",
                                one_line(title),
                                refutation.script()
                            );
                        }
                        (Method::Steps(outline.clone()), body)
                    }
                };
            let _ = writeln!(text, "\n; ==== Claim {number}: {}", one_line(&self.describe(number)));
            let _ = write!(text, "{MARK}{}\n{body}", line(Mark::Claim { number, states, by }));
        }
        text
    }
}

fn one_line(text: &str) -> String {
    text.replace(['\n', '\r'], " ")
}

/// A reason to refuse a certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Flaw {
    /// The line of the certificate, counted from 1. `None` if something is missing.
    pub line: Option<usize>,
    /// What is wrong, as a sentence without a period.
    pub message: String,
}

impl Flaw {
    /// Creates a flaw in a line.
    pub fn at(line: usize, message: impl Into<String>) -> Flaw {
        Flaw { line: Some(line), message: message.into() }
    }
}

/// A query that asserts only what follows from the program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Query {
    /// Its first line in the certificate, counted from 1.
    pub line: usize,
    /// Its declarations, definitions and assertions in SMT-LIB, without any other commands or
    /// comments.
    pub script: String,
    /// The number of assertions.
    pub assertions: usize,
}

/// What a certificate proves, provided that none of its queries has a model.
#[derive(Debug, Clone, Default)]
pub struct Contents {
    /// The indices of the proved properties.
    pub properties: BTreeSet<usize>,
    /// Whether confluence is proved.
    pub outcome: bool,
    /// The queries.
    pub queries: Vec<Query>,
    /// The claims that have no query, each with the argument that was computed again.
    pub unchecked: Vec<String>,
    /// The assumptions that the queries were allowed to use.
    pub assumptions: BTreeSet<Assumption>,
}

/// The commands of a query, each with its line.
type Commands<'t> = Vec<(usize, &'t str)>;

/// A mark with its line, and the queries that follow it.
type Section<'t> = (usize, Mark, Vec<Commands<'t>>);

/// Checks a certificate against the program of a task, whose goals are ignored. This calls no
/// solver.
///
/// # Errors
/// Returns the first flaw. If the budget ends, that is a flaw too, so callers should check it
/// first.
pub fn read(task: Task<'_>, text: &str, budget: &Budget) -> Result<Contents, Flaw> {
    let theory = Theory::read(task.theory);
    let mut contents = Contents::default();
    for attempt in sections(text)?.chunk_by(|_, next| matches!(next.1, Mark::Claim { .. })) {
        let (line, Mark::Attempt { confluence }, queries) = &attempt[0] else {
            return Err(Flaw::at(attempt[0].0, "this claim belongs to no attempt"));
        };
        if !queries.is_empty() || !is_provable(task) {
            return Err(Flaw::at(*line, "this attempt does not fit the program"));
        }
        let prover =
            Prover::new(Task { outcome: *confluence, ..task }, &theory, Limits::FIRST, budget);
        Checker { prover, contents: &mut contents, uses: Vec::new() }.check(&attempt[1..])?;
    }
    Ok(contents)
}

fn sections(text: &str) -> Result<Vec<Section<'_>>, Flaw> {
    let mut sections: Vec<Section<'_>> = Vec::new();
    let mut commands = Commands::new();
    for (number, line) in (1..).zip(text.lines()) {
        match (line.strip_prefix(MARK), sections.last_mut()) {
            (Some(json), _) if commands.is_empty() => {
                let mark = serde_json::from_str(json)
                    .map_err(|_| Flaw::at(number, "this line describes no claim"))?;
                sections.push((number, mark, Vec::new()));
            }
            (None, _) if line.is_empty() || line.starts_with(';') => {}
            (None, Some((.., queries))) if line == "(reset)" => {
                queries.push(std::mem::take(&mut commands))
            }
            (None, Some(_)) => commands.push((number, line)),
            _ => return Err(Flaw::at(number, "this line is not part of a claim")),
        }
    }
    commands.first().map_or(Ok(sections), |&(line, _)| {
        Err(Flaw::at(line, "this query does not end with `(reset)`"))
    })
}

/// Checks the claims of one attempt.
struct Checker<'c> {
    prover: Prover<'c>,
    contents: &'c mut Contents,
    /// A claim, one that it uses, whether it uses only the induction hypothesis, and the line at
    /// which it does.
    uses: Vec<(usize, usize, bool, usize)>,
}

impl Checker<'_> {
    fn check(mut self, sections: &[Section<'_>]) -> Result<(), Flaw> {
        let stated = self.prover.entries.len();
        let mut claims = Vec::new();
        for (line, mark, _) in sections {
            let Mark::Claim { number, states, .. } = mark else { continue };
            let is_new = claims.last().is_none_or(|last| last < number) && *number < MAX_CLAIMS;
            if !is_new || self.declare(*number, states, stated).is_none() {
                return Err(Flaw::at(*line, "the program has no such claim"));
            }
            claims.push(*number);
        }
        for (line, mark, queries) in sections {
            let Mark::Claim { number, by, .. } = mark else { continue };
            let needed = self.needed_queries(*number, by, &claims, *line)?;
            if needed.len() != queries.len() {
                let (needed, found) = (needed.len(), queries.len());
                return Err(Flaw::at(
                    *line,
                    format!("claim {number} has {found} queries instead of {needed}"),
                ));
            }
            for (axioms, commands) in needed.iter().zip(queries) {
                self.check_query(*number, axioms, commands, *line)?;
            }
        }
        let graph: DiGraphMap<usize, ()> =
            self.uses.iter().map(|&(claim, used, ..)| (claim, used)).collect();
        let mut in_full = self.uses.iter().filter(|(_, _, is_hypothesis, _)| !is_hypothesis);
        if let Some(&(claim, .., line)) =
            in_full.find(|one| has_path_connecting(&graph, one.1, one.0, None))
        {
            return Err(Flaw::at(line, format!("claim {claim} depends on itself")));
        }
        self.assume(&claims);
        let Checker { prover, contents, .. } = self;
        contents
            .properties
            .extend(claims.iter().filter_map(|&claim| prover.entries[claim].property));
        contents.outcome |=
            prover.task.outcome && covers_fair_runs(prover.task.program) && prover.is_confluent();
        contents
            .assumptions
            .extend(prover.rules.assumptions.iter().map(|(assumption, _)| assumption.clone()));
        if prover.task.outcome || claims.iter().any(|&claim| prover.entries[claim].claim.is_fair())
        {
            contents.assumptions.extend(prover.finite_inputs());
        }
        Ok(())
    }

    /// Gives the prover a claim under its number. The first `stated` claims are the properties.
    /// Returns `None` if the prover would never make such a claim, because the queries for it might
    /// not mean what they should.
    fn declare(&mut self, number: usize, origin: &Origin, stated: usize) -> Option<()> {
        let prover = &mut self.prover;
        let predicate = |at: usize| prover.rules.predicates.get(at);
        let local = |at: usize| predicate(at).filter(|own| own.time == Time::Local).map(|_| at);
        let claim = match *origin {
            Origin::Property if number < stated => prover.entries[number].claim.clone(),
            _ if number < stated => return None,
            Origin::Stronger(goal, is_exact, index) if goal < stated => {
                Claim::Never(prover.stronger(goal, is_exact).into_iter().nth(index)?)
            }
            Origin::Guess(ref guess) => Claim::Never(cubes::lemma(guess, &prover.rules)?),
            Origin::Spreads(at, role) if role.is_none_or(|role| is_role(&prover.rules, role)) => {
                Claim::Never(Lemma::spreading(&prover.rules, local(at)?, role))
            }
            Origin::Ever(at) => Claim::Ever(local(at)?),
            Origin::Late(at) => Claim::Late(local(at)?),
            Origin::Stays(at) => Claim::Stays(local(at)?),
            Origin::Complete(at) => Claim::Complete(local(at)?),
            Origin::Property | Origin::Stronger(..) | Origin::Spreads(..) => return None,
        };

        while prover.entries.len() <= number {
            // The numbers that the certificate skips get a claim that nothing can use, because it
            // is never assumed.
            prover.add(Claim::Never(Lemma::new(&prover.rules, Vec::new())));
        }
        prover.entries[number].claim = claim;
        Some(())
    }

    /// Makes the prover believe these claims, and no others.
    fn assume(&mut self, claims: &[usize]) {
        for (number, entry) in self.prover.entries.iter_mut().enumerate() {
            entry.evidence =
                claims.contains(&number).then(|| Evidence::Argument("assumed", Vec::new()));
        }
    }

    /// Returns the axioms of each query that a claim needs. An argument needs none, and is computed
    /// again here.
    fn needed_queries(
        &mut self,
        claim: usize,
        by: &Method,
        claims: &[usize],
        line: usize,
    ) -> Result<Vec<Vec<Axiom>>, Flaw> {
        self.prover
            .budget
            .check()
            .map_err(|bound| Flaw::at(line, format!("the limit `{bound}` was reached")))?;
        let flaw = |what: &str| Flaw::at(line, format!("claim {claim} {what}"));
        if let Method::Argument(needs) | Method::Steps(Outline { needs, .. }) = by {
            if let Some(missing) = needs.iter().find(|need| !claims.contains(need)) {
                return Err(flaw(&format!("rests on claim {missing}, which is missing")));
            }
            self.uses.extend(needs.iter().map(|&need| (claim, need, false, line)));
            self.assume(needs);
        }
        match by {
            Method::Steps(outline) => self
                .prover
                .outlined_queries(claim, outline)
                .ok_or_else(|| flaw("cannot have this proof")),
            _ if self.prover.entries[claim].claim.is_fair()
                && !covers_fair_runs(self.prover.task.program) =>
            {
                Err(flaw("needs fair runs without faults"))
            }
            Method::Query => {
                self.assume(claims);
                Ok(vec![self.prover.query(claim, claims, Extent::All)])
            }
            Method::Argument(_) => {
                let argument = self
                    .prover
                    .argue_again(claim)
                    .ok_or_else(|| flaw("does not follow without a query"))?;
                self.contents
                    .unchecked
                    .push(format!("{}: {argument}", self.prover.describe(claim)));
                Ok(Vec::new())
            }
        }
    }

    fn check_query(
        &mut self,
        claim: usize,
        axioms: &[Axiom],
        commands: &Commands<'_>,
        line: usize,
    ) -> Result<(), Flaw> {
        let derived = definitions(axioms.iter(), |_| ());
        let allowed: BTreeSet<&str> = derived.lines().collect();
        let sources: BTreeMap<&str, Source> =
            axioms.iter().map(|axiom| (axiom.name.as_str(), axiom.source)).collect();
        let mut query = Query {
            line: commands.first().map_or(line, |first| first.0),
            script: String::new(),
            assertions: 0,
        };
        for &(line, command) in
            commands.iter().filter(|one| !["(set-logic QF_UFLIA)", "(check-sat)"].contains(&one.1))
        {
            let words: Vec<&str> =
                command.split(['(', ' ', ')']).filter(|word| !word.is_empty()).take(2).collect();
            match words[..] {
                _ if allowed.contains(command) => {}
                ["define-fun", name] if is_abbreviation(name, command) && is_simple(command) => {}
                ["assert", name] if sources.contains_key(name) && is_simple(command) => {
                    query.assertions += 1;
                    if let Source::Claim(used) = sources[name] {
                        self.uses.push((claim, used, name.starts_with("hypothesis."), line));
                    }
                }
                ["assert", ..] => {
                    return Err(Flaw::at(
                        line,
                        "this asserts something other than an instance of an axiom",
                    ));
                }
                [_, name] => {
                    return Err(Flaw::at(
                        line,
                        format!("the program does not define `{name}` like this"),
                    ));
                }
                _ => return Err(Flaw::at(line, "a query cannot have this line")),
            }
            let _ = writeln!(query.script, "{command}");
        }
        self.contents.queries.push(query);
        Ok(())
    }
}

/// Whether a definition gives a term a name that no axiom has. With parameters, a few lines could
/// stand for a huge term.
fn is_abbreviation(name: &str, command: &str) -> bool {
    name.starts_with('$') && command.starts_with(&format!("(define-fun {name} () "))
}

/// Whether a line is a single shallow command without strings, quoted symbols, attributes or
/// comments, any of which could hide a second command or a definition.
fn is_simple(command: &str) -> bool {
    const MAX_DEPTH: usize = 4;
    let mut depth = 0;
    for (at, character) in command.char_indices() {
        match character {
            '(' if depth < MAX_DEPTH && (depth > 0 || at == 0) => depth += 1,
            ')' if depth > 0 => depth -= 1,
            _ if depth > 0
                && (character.is_ascii_alphanumeric()
                    || " ~!@$%^*_-+=<>.?/".contains(character)) => {}
            _ => return false,
        }
    }
    depth == 0
}
