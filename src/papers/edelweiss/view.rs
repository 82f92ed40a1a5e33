//! The answer of `reclaim`: a document, and the new program with the document as comments above it.

use crate::clause::{TextAtom, TextClause};
use crate::keys::HelpfulKey;
use crate::keywords::{KeptReason, ReclaimVerdict};
use crate::question::{OutputCheck, ReclaimAnswer, ReclaimChecks};
use crate::storage::StorageUse;
use crate::uses::RetentionReason;
use classifier::Dependencies;
use classifier::idempotence::can_be_kept;
use dedalus::program::{Program, RelationId, RuleKind, Spelling};
use dedalus::source::{SourceMap, Span};
use itertools::Itertools;
use questions::equiv::question::OutcomeComparison;
use questions::rewrite::survival::FaultComparison;
use questions::view;
use questions::view::advice;
use render::document::{Block, Document, DocumentPart, Headline, LabeledRow, PartVisibility};
use render::style::Tone;
use render::words::{counted, listed};

/// An answer of `reclaim`, with the program that it is about.
#[derive(Debug)]
pub struct ReclaimCase<'a> {
    /// The names of the files, as given by the user.
    pub files: &'a [String],
    /// The texts of the files.
    pub sources: &'a SourceMap,
    /// The program before.
    pub program: &'a Program,
    /// The answer.
    pub answer: &'a ReclaimAnswer,
}

/// A relation that keeps its facts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptRelation<'a> {
    /// The relation.
    pub relation: &'a str,
    /// Why it keeps them.
    pub reason: RetentionReason,
    /// The rule that carries its facts on.
    pub span: Span,
    /// The reason in words.
    pub why: String,
    /// What the author can do.
    pub help: Option<String>,
}

impl KeptRelation<'_> {
    /// Returns the reason in words, followed by the help if there is any.
    pub(crate) fn why_and_help(&self) -> String {
        match &self.help {
            Some(help) => format!("{}; {help}", self.why),
            None => self.why.clone(),
        }
    }
}

impl ReclaimCase<'_> {
    /// Returns the relations that keep their facts, in the order of their rules.
    pub fn kept(&self) -> Vec<KeptRelation<'_>> {
        let written = &self.answer.written;
        let can_be_kept = can_be_kept(self.program, &Dependencies::of(self.program));
        let mut kept = Vec::new();
        for (relation, &reason) in &written.plan.kept {
            let Some(span) = written.relations.storing_rule(relation) else { continue };
            let Explanation { why, help } = explain(self, &can_be_kept, relation, reason);
            let key = written.helpful_keys.get(relation).map(|key| suggest_key(self, key));
            let help =
                key.into_iter().chain(help).reduce(|key, other| format!("{key}, or {other}"));
            kept.push(KeptRelation { relation, reason, span, why, help });
        }
        kept.sort_by_key(|relation| (relation.span.file, relation.span.start));
        kept
    }
}

impl RetentionReason {
    /// Returns the name of the reason in JSON.
    pub fn keyword(self) -> KeptReason {
        match self {
            RetentionReason::Output | RetentionReason::Property => KeptReason::Output,
            RetentionReason::Guard => KeptReason::Guard,
            RetentionReason::Durable => KeptReason::Durable,
            RetentionReason::Static => KeptReason::Static,
            RetentionReason::OwnRule => KeptReason::OwnRule,
            RetentionReason::Seal => KeptReason::Seal,
            RetentionReason::Aggregated => KeptReason::Aggregated,
            RetentionReason::Negated => KeptReason::Negated,
            RetentionReason::Channel | RetentionReason::Restricted => KeptReason::Channel,
            RetentionReason::Transient => KeptReason::Transient,
            RetentionReason::Join => KeptReason::Join,
            RetentionReason::Returns => KeptReason::Returns,
        }
    }
}

/// A reason in words, and what the author can do.
struct Explanation {
    why: String,
    help: Option<String>,
}

impl Explanation {
    fn new(why: impl Into<String>) -> Self {
        Explanation { why: why.into(), help: None }
    }

    fn help(self, help: impl Into<String>) -> Self {
        Explanation { help: Some(help.into()), ..self }
    }
}

/// Explains why the relation `name` keeps its facts.
fn explain(
    case: &ReclaimCase<'_>,
    can_be_kept: &[bool],
    name: &str,
    reason: RetentionReason,
) -> Explanation {
    let program = case.program;
    let relations = &case.answer.written.relations;
    let is_table = program.relation_named(name).is_some_and(|id| program.is_table(id));
    if is_table && !relations.relation(name).is_memory {
        return Explanation::new("it is a table, whose own rules replace or delete its rows");
    }

    let id = |atom: &TextAtom| program.relation_named(&atom.relation);
    let blame_unkept = |culprits: Vec<RelationId>, problem: &str| {
        let names = list_relations(program, &culprits);
        let explanation = Explanation::new(format!("{names} {problem}"));
        if culprits.iter().all(|&culprit| can_be_kept[culprit]) {
            explanation.help(format!("store {names} with `keep`"))
        } else {
            explanation
        }
    };
    let readers = relations
        .clauses()
        .filter(|clause| clause.reads_positively(name) && !clause.is_persistence());
    match reason {
        RetentionReason::Output => {
            Explanation::new("it is an output").help("declare as `output` only what users read")
        }
        RetentionReason::Property if matches!(name, "pre" | "post") => {
            Explanation::new("`faults` reads it as the specification")
                .help("rename it if it means something else")
        }
        RetentionReason::Property => {
            Explanation::new("a property, an assumption, `choice`, `pre` or `post` reads it")
        }
        RetentionReason::Guard => Explanation::new("an input or a timer depends on all its facts"),
        RetentionReason::Durable => Explanation::new("it is durable, so recovery may need it"),
        RetentionReason::Restricted => Explanation::new(
            "it is sent forever, and acknowledgements could change the runs of a program with \
             `must`, `timely` or restrictions on delivery",
        ),
        RetentionReason::Static => {
            Explanation::new("facts without `@` hold in every step").help("give these facts `@1`")
        }
        RetentionReason::OwnRule => Explanation::new("it has its own persistence rule"),
        RetentionReason::Seal => Explanation::new("a seal reads it, and must stay true"),
        RetentionReason::Aggregated => Explanation::new("a rule aggregates over it")
            .help("store the result of the aggregate instead"),
        RetentionReason::Negated => {
            Explanation::new("a rule negates it, and a matching fact may still arrive")
        }
        RetentionReason::Channel => {
            let senders = readers.filter(|clause| clause.kind == RuleKind::Async);
            let messages = senders.filter_map(|clause| id(&clause.head)).collect();
            blame_unkept(messages, "is sent forever, and a receiver does not remember it")
        }
        RetentionReason::Transient => {
            let negated = readers.flat_map(TextClause::negative);
            let transient = negated.filter(|atom| atom.relation != name && !relations.grows(atom));
            blame_unkept(transient.filter_map(id).collect(), "can become false again")
        }
        RetentionReason::Join => {
            let joined = readers.flat_map(TextClause::positive);
            let varying =
                joined.filter(|atom| atom.relation != name && !relations.is_constant(atom));
            explain_join(program, &varying.filter_map(id).collect_vec())
        }
        RetentionReason::Returns => {
            Explanation::new("its facts can recur, and tombstones would take as much space")
        }
    }
}

fn list_relations(program: &Program, relations: &[RelationId]) -> String {
    let names = relations.iter().map(|&id| program.describe_relation(id));
    listed(&names.unique().collect_vec(), 4)
}

fn suggest_key(case: &ReclaimCase<'_>, HelpfulKey { relation, columns }: &HelpfulKey) -> String {
    if columns.len() == case.answer.written.relations.relation(relation).arity {
        return format!("declare a `key` for `{relation}` if fewer columns identify its facts");
    }

    let first = match case.program.spelling {
        Spelling::Hash => 1,
        Spelling::FirstColumn => 2,
    };
    let numbers = columns.iter().map(|column| column + first).join(" and ");
    let noun = if columns.len() == 1 { "column" } else { "columns" };
    format!("declare a `key` for `{relation}` if its facts are identified by {noun} {numbers}")
}

/// `partners` are the joined relations that are not constant.
fn explain_join(program: &Program, partners: &[RelationId]) -> Explanation {
    if partners.is_empty() {
        return Explanation::new("a rule reads it in every step").help(
            "store what the rule derives with `keep`, or add a condition that eventually disables \
             the rule",
        );
    }

    let names = list_relations(program, partners);
    let explanation = Explanation::new(format!("{names} may still get facts"));
    // A promise helps only if the author's relation can become complete.
    let is_volatile =
        |&id: &RelationId| program.is_event(id) || program.is_table(id) || program.is_helper(id);
    if partners.iter().any(is_volatile) {
        return explanation;
    }
    explanation.help(format!("declare a `seal` for {names}"))
}

/// Returns the first line of the answer.
pub fn headline(case: &ReclaimCase<'_>) -> Headline {
    let answer = case.answer;
    if let Some((node, regression)) = answer.fatal_restart() {
        let effect = regression.describe();
        let meaning = format!("at {node}, {effect} in the new program, but not in this one");
        return Headline::new(answer.verdict(), Tone::Bad, meaning);
    }

    let (tone, meaning) = match answer.verdict() {
        ReclaimVerdict::Derived => {
            (Tone::Good, describe_freed_logs(case) + &view::scope::given_options(case.program))
        }
        ReclaimVerdict::Vacuous => {
            let meaning = "the new program was not put to the test, because no log has an entry";
            (Tone::Open, meaning.to_string())
        }
        ReclaimVerdict::Nothing => {
            (Tone::Open, "no stored relation can lose more facts than it does".to_string())
        }
        ReclaimVerdict::Violated => {
            let broken: Vec<String> = answer
                .broken
                .iter()
                .map(|violation| case.program.quote_property(&violation.property))
                .collect();
            let mut steps = answer.broken.iter().flat_map(|violation| violation.schedule.steps());
            let when =
                if steps.any(|step| !step.faults.is_empty()) { " after a fault" } else { "" };
            (
                Tone::Bad,
                format!("the program does not keep its promise {}{when}", listed(&broken, 4)),
            )
        }
        ReclaimVerdict::Inconclusive => {
            let why = answer.bound.map_or("", advice::meaning);
            (Tone::Open, format!("not fully checked, because {why}"))
        }
    };
    Headline::new(answer.verdict(), tone, meaning)
}

/// Returns a text such as `1 of 2 logs shrinks: outbox`.
fn describe_freed_logs(case: &ReclaimCase<'_>) -> String {
    let freed: Vec<String> = case.answer.written.plan.freed.keys().cloned().collect();
    let is_log = |kept: &KeptRelation<'_>| {
        !matches!(kept.reason, RetentionReason::Output | RetentionReason::Property)
    };
    let kept_logs = case.kept().into_iter().filter(is_log).count();

    let all_logs = counted((freed.len() + kept_logs) as u64, "log");
    let shrink = if freed.len() == 1 { "shrinks" } else { "shrink" };
    format!("{} of {all_logs} {shrink}: {}", freed.len(), listed(&freed, 8))
}

/// Returns the answer. Only its web page shows the programs.
pub fn document<'a>(case: &'a ReclaimCase<'a>) -> Document<'a> {
    let answer = case.answer;
    let mut rows = Vec::new();
    if matches!(answer.verdict(), ReclaimVerdict::Vacuous | ReclaimVerdict::Inconclusive) {
        rows.push(LabeledRow::new("rewrite", describe_freed_logs(case)));
    }
    if let (Some(before), Some(after)) = (&answer.storage_before, &answer.storage_after) {
        rows.push(LabeledRow::new("storage", describe_storage(before, after)));
    }
    if let Some(checks) = &answer.checks {
        rows.extend(check_rows(case.program, checks));
    }
    if answer.verdict() == ReclaimVerdict::Derived {
        rows.push(LabeledRow::new("restarts", describe_restarts(&answer.restarts)));
    }
    if answer.text().is_some() && !answer.written.durable.is_empty() {
        let names = listed(&answer.written.durable, 8);
        rows.push(LabeledRow::new(
            "durable",
            format!("{names}, which a restart could not rebuild"),
        ));
    }
    if !answer.written.grows.is_empty()
        && !answer.written.plan.freed.is_empty()
        && answer.broken.is_empty()
    {
        rows.push(LabeledRow::new("grows", listed(&answer.written.grows, 8)));
    }
    for kept in case.kept() {
        let place = case.sources.file_and_line(kept.span);
        // The advice to declare outputs is useless if the author has done so.
        let is_declared_output =
            kept.reason == RetentionReason::Output && case.program.outputs_declared;
        let explanation = if is_declared_output { kept.why } else { kept.why_and_help() };
        rows.push(LabeledRow::new("kept", format!("{} ({place}): {explanation}", kept.relation)));
    }

    let mut parts = vec![view::rows("answer", rows)];
    if !answer.broken.is_empty() {
        let schedules: Vec<String> =
            answer.broken.iter().map(|violation| violation.schedule.show(case.program)).collect();
        let commands = view::replay_steps(&Default::default(), &schedules);
        let no_next_steps = &[];
        parts.push(view::next(commands, no_next_steps));
    }
    if answer.verdict() == ReclaimVerdict::Vacuous {
        let step = "give the program some inputs; if this is meant, write `// allow: vacuous`";
        parts.push(view::next(Vec::new(), &[step.to_string()]));
    }
    parts.extend(
        listings(case).into_iter().map(|part| part.with_visibility(PartVisibility::OnPage)),
    );
    Document { headline: headline(case), parts, ..Document::default() }
}

/// Returns the text of the original program, and that of the new one if there is one.
fn listings<'a>(case: &ReclaimCase<'a>) -> Vec<DocumentPart<'a>> {
    let original = Block::Program(case.sources, Vec::new());
    let mut parts = vec![DocumentPart::new("program", vec![original])];
    if case.answer.text().is_some() {
        let text = &case.answer.written.text;
        let note = Block::Text("The lines marked + are new.".into());
        let listing = Block::Marked(text, questions::rewrite::new_lines(case.sources, text));
        parts.push(DocumentPart::new("new program", vec![note, listing]));
    }
    parts
}

fn check_rows(program: &Program, checks: &ReclaimChecks) -> Vec<LabeledRow> {
    let restrictions = view::delivery(program);
    let orders = if restrictions.is_empty() {
        "under every message order"
    } else {
        "under every allowed message order"
    };
    let outputs = describe_comparison(&checks.outputs, "the same outputs", orders);
    let mut rows = vec![LabeledRow::new("checked", outputs)];
    rows.extend(restrictions);

    for (faults, compared) in &checks.faults {
        let omissions = counted(u64::from(faults.omissions), "omission");
        let duplications = counted(u64::from(faults.duplications), "duplication");
        let scope = format!("with {omissions} and {duplications}");
        rows.push(LabeledRow::new(
            "faults",
            describe_comparison(compared, "no other outputs", &scope),
        ));
    }
    rows
}

fn describe_restarts(restarts: &[(String, FaultComparison)]) -> String {
    let open = restarts.iter().filter(|(_, comparison)| *comparison != FaultComparison::NoWorse);
    let open = open.map(|(node, _)| node.clone()).collect_vec();
    if open.is_empty() {
        return "survives each single restart that the original survives".to_string();
    }
    format!("a short search did not decide whether a restart of {} does new harm", listed(&open, 8))
}

fn describe_storage(before: &StorageUse, after: &StorageUse) -> String {
    let sampled = if before.is_exact && after.is_exact { "" } else { " (in some simulated runs)" };
    let peak = format!("at most {} in any state ({} before)", after.peak, before.peak);
    format!(
        "eventually {} ({} before); {peak}{sampled}",
        counted(after.end as u64, "fact"),
        before.end
    )
}

fn describe_comparison(compared: &OutputCheck, success: &str, scope: &str) -> String {
    match &compared.comparison {
        OutcomeComparison::Same => {
            format!("{success} {scope} ({})", counted(compared.models as u64, "ultimate model"))
        }
        OutcomeComparison::Open(bound) => {
            let why = advice::meaning(*bound);
            match compared.agrees_up_to {
                Some(count) => {
                    let inputs = counted(u64::from(count), "input");
                    format!("{success} {scope} for up to {inputs} of each kind")
                }
                None => format!("{scope}: no answer, because {why}"),
            }
        }
        OutcomeComparison::Different(_) => format!("other outputs {scope}"),
    }
}
