//! Decides whether a rule reads a value that merges *distributively* (lattices §5).
//!
//! Suppose that `a` sends the sets `{x}` and `{y}` to `b`, which merges those that arrive in the
//! same step. `seen(E) :- batch(S), E in S` derives the same facts whether they arrive together or
//! apart, whereas `full() :- batch(S), size(S) >= 2` fires only if they arrive together.
//!
//! In general, fix all literals of a rule but one atom. Let h(a) be what the rule derives if the
//! value in this atom is a, and ⊥ if a condition is false. The rule reads the atom distributively
//! if h(a ⊔ b) = h(a) ⊔ h(b). Then it does not matter which messages arrive in the same step. Two
//! cases are recognized:
//!
//! - The lattice is a total order. Then a ⊔ b is a or b, and h keeps the order because rules read
//!   values monotonically.
//! - The value is used at most once, by functions that preserve joins, or by `in`. Each element is
//!   then read on its own.
//!
//! It is not sufficient that each function preserves joins. `let_in(S) :- batch(S), key in S` uses
//! S twice. It derives everything that arrives together with the key.

use super::thresholds::condition_mentions;
use crate::dependency::Dependencies;
use crate::idempotence::can_be_kept;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::{
    Condition, Expr, HeadTerm, Pattern, Program, RelationId, Rule, RuleKind, Term, VariableId,
};

/// Whether a rule reads a positive atom distributively. `index` is its position in
/// [`Rule::positive`]. This is always true of relations that do not merge.
pub(crate) fn reads_distributively(program: &Program, rule: &Rule, index: usize) -> bool {
    let atom = &rule.positive[index];
    match (&program.relation(atom.relation).lattice, atom.terms.last()) {
        (Some(lattice), Some(Term::Variable(value))) => distributes(rule, *value, lattice),
        _ => true,
    }
}

/// Warns about rules for which it matters which messages arrive in the same step, because they read
/// a merged value of such messages that is not kept.
pub fn warnings(program: &Program) -> Vec<Diagnostic> {
    if !program.has_lattice_columns() {
        return Vec::new();
    }

    let is_transient = transient_relations(program);
    let can_be_kept = can_be_kept(program, &Dependencies::of(program));
    let mut warnings = Vec::new();
    for rule in program.visible_rules() {
        for (index, atom) in rule.positive.iter().enumerate() {
            if atom.exact
                || !is_transient[atom.relation]
                || reads_distributively(program, rule, index)
            {
                continue;
            }
            let name = program.source_name(atom.relation);
            let message = format!(
                "`{name}` is not kept, so this depends on which messages arrive in the same step"
            );
            let label = "has only the values of this step";
            let warning = Diagnostic::at(codes::FORGOTTEN_VALUE, atom.span, message, label);
            let help = if can_be_kept[atom.relation] {
                format!("keep the value: `keep {name};`")
            } else {
                "merge the values into a relation that is kept, and read that".to_string()
            };
            warnings.push(warning.help(help));
        }
    }
    warnings
}

/// Returns for each relation whether messages reach it without being persisted on the way.
fn transient_relations(program: &Program) -> Vec<bool> {
    let mut readers: Vec<Vec<RelationId>> = vec![Vec::new(); program.relations.len()];
    let mut worklist = Vec::new();
    for rule in &program.rules {
        if rule.kind == RuleKind::Async {
            worklist.push(rule.head.relation);
        } else {
            for atom in &rule.positive {
                readers[atom.relation].push(rule.head.relation);
            }
        }
    }

    let persisted = crate::persistence::persisted(program);
    let mut is_transient = vec![false; program.relations.len()];
    while let Some(relation) = worklist.pop() {
        if !persisted[relation] && !is_transient[relation] {
            is_transient[relation] = true;
            worklist.extend(&readers[relation]);
        }
    }
    is_transient
}

/// Whether a rule uses the variable `merged`, a value of `lattice`, distributively.
fn distributes(rule: &Rule, merged: VariableId, lattice: &Lattice) -> bool {
    if lattice.is_total() {
        return true;
    }

    let mut uses = 0;
    for condition in &rule.conditions {
        if !condition_mentions(condition, merged) {
            continue;
        }
        if !takes_apart(rule, condition, merged, lattice) {
            return false;
        }
        uses += 1;
    }

    if rule.negated_exprs().any(|expr| expr.mentions(merged)) {
        return false;
    }

    for term in &rule.head.terms {
        let HeadTerm::Expr(expr) = term else { return false };
        if expr.mentions(merged) && expr.morphism_result(merged, lattice).is_none() {
            return false;
        }
        uses += expr.variables().filter(|&variable| variable == merged).count();
    }
    uses <= 1
}

/// Whether a condition selects a part of `merged` that merges on its own, and the rule uses that
/// part distributively.
fn takes_apart(rule: &Rule, condition: &Condition, merged: VariableId, lattice: &Lattice) -> bool {
    let Condition::Member { pattern, value, each, .. } = condition else { return false };
    let is_merged = |expr: &Expr| expr.variable() == Some(merged);

    // An element of a set.
    if is_merged(value) && *each {
        return !pattern.exprs().into_iter().any(|expr| expr.mentions(merged));
    }

    // An entry of a map.
    let Pattern::Tuple(parts) = pattern else { return false };
    if let Expr::Apply(Function::Entries, arguments) = value
        && let [map] = &arguments[..]
        && is_merged(map)
    {
        return match (parts.last(), lattice) {
            (Some(Pattern::Bind(entry)), Lattice::Map(values)) => distributes(rule, *entry, values),
            _ => true,
        };
    }

    // At most one field of a record.
    if is_merged(value)
        && let Lattice::Record(fields) = lattice
    {
        let mut used_fields = Vec::new();
        for (part, field) in parts.iter().zip(fields) {
            if let Pattern::Bind(variable) = *part
                && is_used(rule, variable)
            {
                used_fields.push((variable, field));
            }
        }
        return match used_fields[..] {
            [] => true,
            [(variable, field)] => distributes(rule, variable, field),
            _ => false,
        };
    }
    false
}

/// Whether a rule reads a variable after it is bound.
fn is_used(rule: &Rule, variable: VariableId) -> bool {
    rule.exprs().any(|expr| expr.mentions(variable))
}
