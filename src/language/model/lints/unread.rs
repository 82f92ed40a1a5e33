//! Warns about derived relations that nothing reads or asks about, which suggests a misspelled head
//! or a forgotten `never`. Their rules fire as usual, so no search notices that they have no
//! effect.

use crate::ResolveOptions;
use dedalus::diagnostic::typos::{is_one_typo_apart, is_surely_typo};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::graph::reachable;
use dedalus::program::{Program, Relation, RelationId, Rule, RuleKind, Spelling};
use itertools::Itertools;
use rustc_hash::{FxHashMap, FxHashSet};

/// The maximum number of unread relations that are examined, since each name is compared with all
/// others.
const MAX_UNREAD: usize = 64;

/// Names up to this length resemble each other too easily to suggest a typo.
const SHORT_NAME_BYTES: usize = 3;

/// Warns about each unread relation, at its first rule. The program must have no errors.
pub(crate) fn check(
    program: &Program,
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let uses = Uses::new(program);
    let first_rules = program
        .all_rules()
        .filter(|rule| !rule.is_exact_persistence())
        .unique_by(|rule| rule.head.relation);
    let unread = first_rules.filter(|rule| {
        !uses.generated.contains(&rule.head.relation)
            && !uses.is_used(rule.head.relation)
            && !rule.origin.is_ready_made
    });
    // Programs for Molly share libraries of which each uses a part, and `--compare` leaves outputs
    // aside on purpose.
    let reports_only_typos = program.spelling == Spelling::FirstColumn || options.outputs.is_some();

    for rule in unread.take(MAX_UNREAD) {
        let name = &program.relation(rule.head.relation).name;
        let similar = similar_name(program, &uses, rule);
        let is_typo = similar.is_some_and(|similar| is_surely_typo(name, similar));
        let code = if is_typo { codes::MISSPELLED_HEAD } else { codes::UNREAD_HEAD };
        let help = match similar {
            Some(similar) => format!("did you mean `{similar}`?"),
            None if reports_only_typos => continue,
            None => format!(
                "ask about it with a declaration such as `never {name};`, read it in a rule, or \
                 remove it"
            ),
        };
        let message = if uses.readers.contains_key(&rule.head.relation) {
            format!("nothing reads `{name}`, apart from its own rules")
        } else {
            format!("nothing reads `{name}`")
        };
        diagnostics.push(Diagnostic::at(code, rule.head.span, message, "unused").help(help));
    }
    diagnostics.extend(misspelled_facts(program, &uses));
}

/// Rejects the facts of relations that nothing reads, if the name is a typo of one that is read.
fn misspelled_facts(program: &Program, uses: &Uses) -> Vec<Diagnostic> {
    let first_facts = program.facts.iter().unique_by(|given| given.fact.relation);
    let unread = first_facts
        .filter(|given| program.is_edb(given.fact.relation) && !uses.is_used(given.fact.relation));

    let mut errors = Vec::new();
    for given in unread.take(MAX_UNREAD) {
        let Relation { name, arity, .. } = program.relation(given.fact.relation);
        let meant = RelationId::enumerate(&program.relations).find(|&(id, other)| {
            // If nothing fills the other one, that has its own error.
            let is_filled = || !other.is_edb() || program.facts_of(id).next().is_some();
            other.arity == *arity
                && is_surely_typo(name, &other.name)
                && uses.is_used(id)
                && is_filled()
        });
        if let Some((_, meant)) = meant {
            let message = format!("nothing reads `{name}`");
            let error = Diagnostic::at(codes::MISSPELLED_HEAD, given.span, message, "unused");
            errors.push(error.help(format!("did you mean `{}`?", meant.name)));
        }
    }
    errors
}

/// Where the facts of each relation go.
struct Uses {
    /// The relations that matter even if no rule reads them, such as outputs and those of
    /// properties.
    roots: FxHashSet<RelationId>,
    /// The relations that the user did not write.
    generated: FxHashSet<RelationId>,
    /// For each relation, the heads of the rules that read it.
    readers: FxHashMap<RelationId, Vec<RelationId>>,
}

impl Uses {
    fn new(program: &Program) -> Self {
        let mut roots: FxHashSet<RelationId> = program.premises.reads().into_iter().collect();
        let stated =
            program.properties.iter().filter(|property| !program.is_implicit_key(property));
        roots.extend(stated.map(|property| property.relation));
        if program.asks_for_confluence() {
            roots.extend(&program.outputs);
        }
        roots.extend(&program.choices);
        roots.extend(&program.premises.read_when_switched_on);
        roots.extend(program.environment.cancellations.iter().map(|rule| rule.helper));
        // The command `watershed faults` reads these without a declaration.
        roots.extend(["pre", "post"].into_iter().filter_map(|name| program.relation_named(name)));

        let generated = program.helpers().collect();
        let mut readers: FxHashMap<RelationId, Vec<RelationId>> = FxHashMap::default();
        for rule in program.all_rules() {
            for read in rule.reads() {
                readers.entry(read).or_default().push(rule.head.relation);
            }
        }
        Uses { roots, generated, readers }
    }

    /// Returns whether the facts of a relation reach a root or another of the user's relations. A
    /// table does not count as used just because its generated rules carry the rows to the next
    /// step.
    fn is_used(&self, relation: RelationId) -> bool {
        let readers = |read| self.readers.get(&read).into_iter().flatten().copied();
        reachable([relation], readers).iter().any(|reached| {
            let is_other_user_relation = *reached != relation && !self.generated.contains(reached);
            self.roots.contains(reached) || is_other_user_relation
        })
    }
}

/// Returns the name of a used, derived relation that the head of a rule may be a misspelling of.
fn similar_name<'p>(program: &'p Program, uses: &Uses, rule: &Rule) -> Option<&'p str> {
    let Relation { name, arity, .. } = program.relation(rule.head.relation);
    // Numbered names resemble each other by design, and a name that a body repeats is hardly a
    // typo.
    if name.ends_with(|c: char| c.is_ascii_digit())
        || uses.readers.contains_key(&rule.head.relation)
    {
        return None;
    }

    let is_candidate = |&(id, candidate): &(RelationId, &Relation)| {
        // A view or a reply is often named after what it reads, as `votes` is after `vote`.
        let is_source = rule.kind != RuleKind::Inductive && rule.reads().any(|read| read == id);
        let is_short = name.len().max(candidate.name.len()) <= SHORT_NAME_BYTES;
        let is_alike =
            candidate.arity == *arity && !is_short && is_one_typo_apart(name, &candidate.name);
        is_alike
            && !is_source
            && !candidate.is_edb()
            && !uses.generated.contains(&id)
            && uses.is_used(id)
    };
    RelationId::enumerate(&program.relations)
        .filter(is_candidate)
        .map(|(_, candidate)| candidate.name.as_str())
        .min()
}
