//! Decides whether a rule reads a value that merges *distributively* (lattices §5).
//!
//! Fix all literals of a rule but one atom. Let h(a) be what the rule derives if the value in this
//! atom is a, and ⊥ if a condition is false. The rule reads the atom distributively if h(a ⊔ b) =
//! h(a) ⊔ h(b). Then it does not matter which messages arrive in the same step. Two cases are
//! recognized:
//!
//! - The lattice is a total order. Then a ⊔ b is a or b, and h keeps the order because rules read
//!   values monotonically.
//! - The value is used at most once, by functions that keep joins, or by `in`. Each element is then
//!   read on its own.
//!
//! It is not sufficient that each function keeps joins. `let_in(S) :- batch(S), key in S` uses S
//! twice. It derives everything that arrives together with the key.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::{
    Condition, Expr, HeadTerm, NegatedTerm, Pattern, Program, RelationId, Rule, RuleKind, Term,
    VariableId,
};

/// Whether a rule reads a positive atom distributively. `index` is its position in
/// [`Rule::positive`]. Atoms of other relations always are.
pub fn reads_distributively(program: &Program, rule: &Rule, index: usize) -> bool {
    let atom = &rule.positive[index];
    match (&program.relation(atom.relation).lattice, atom.terms.last()) {
        (Some(lattice), Some(Term::Variable(value))) => distributes(rule, *value, lattice),
        _ => true,
    }
}

/// Warns about rules for which it matters which messages arrive in the same step, because they read
/// a merged value of such messages that is not kept.
pub fn warnings(program: &Program) -> Vec<Diagnostic> {
    if !program.merges() {
        return Vec::new();
    }
    let persisted = crate::persistence::persisted(program);
    let mut readers: Vec<Vec<RelationId>> = vec![Vec::new(); program.relations.len()];
    for rule in program.rules.iter().filter(|rule| rule.kind != RuleKind::Async) {
        rule.positive
            .iter()
            .for_each(|atom| readers[atom.relation.0 as usize].push(rule.head.relation));
    }
    // Whether a relation has only messages of one step, or values that are derived from them.
    let mut arrives = vec![false; program.relations.len()];
    let sent = program.rules.iter().filter(|rule| rule.kind == RuleKind::Async);
    let mut open: Vec<RelationId> = sent.map(|rule| rule.head.relation).collect();
    while let Some(RelationId(relation)) = open.pop() {
        if !persisted[relation as usize]
            && !std::mem::replace(&mut arrives[relation as usize], true)
        {
            open.extend(&readers[relation as usize]);
        }
    }
    let mut found = Vec::new();
    for rule in program.visible_rules() {
        for (index, atom) in rule.positive.iter().enumerate() {
            if atom.exact
                || !arrives[atom.relation.0 as usize]
                || reads_distributively(program, rule, index)
            {
                continue;
            }
            let name = &program.relation(atom.relation).name;
            let message = format!(
                "`{name}` is not kept, so this depends on which messages arrive in the same step"
            );
            let finding = Diagnostic::at(
                codes::FORGOTTEN_VALUE,
                atom.span,
                message,
                "has only the values of this step",
            );
            found.push(finding.help(format!("keep the value: `keep {name};`")));
        }
    }
    found
}

fn distributes(rule: &Rule, value: VariableId, lattice: &Lattice) -> bool {
    if lattice.is_total() {
        return true;
    }
    let count = |expr: &Expr| expr.variables().filter(|variable| *variable == value).count();
    let mut uses = 0;
    for condition in &rule.conditions {
        match condition {
            Condition::Member { pattern, value: Expr::Variable(all), each: true, .. }
                if *all == value && pattern.exprs().into_iter().all(|expr| count(expr) == 0) =>
            {
                uses += 1;
            }
            Condition::Member {
                pattern: Pattern::Tuple(parts),
                value: Expr::Apply(Function::Entries, all),
                ..
            } if matches!(all[..], [Expr::Variable(all)] if all == value) => {
                uses += 1;
                if let (Some(Pattern::Bind(entry)), Lattice::Map(values)) = (parts.last(), lattice)
                    && !distributes(rule, *entry, values)
                {
                    return false;
                }
            }
            // Fields of a record merge on their own, so one of them can be read.
            Condition::Member {
                pattern: Pattern::Tuple(parts),
                value: Expr::Variable(all),
                each: false,
                ..
            } if *all == value && matches!(lattice, Lattice::Record(_)) => {
                uses += 1;
                let Lattice::Record(fields) = lattice else { return false };
                let read = parts.iter().zip(fields).filter_map(|(part, field)| match part {
                    Pattern::Bind(part) if is_used(rule, *part) => Some((*part, field)),
                    _ => None,
                });
                let read: Vec<(VariableId, &Lattice)> = read.collect();
                if read.len() > 1
                    || !read.iter().all(|(part, field)| distributes(rule, *part, field))
                {
                    return false;
                }
            }
            Condition::Member { pattern, value: all, .. } => {
                if count(all) + pattern.exprs().into_iter().map(count).sum::<usize>() > 0 {
                    return false;
                }
            }
            Condition::Compare { left, right, .. } if count(left) + count(right) > 0 => {
                return false;
            }
            Condition::Bind { value: bound, .. } if count(bound) > 0 => return false,
            Condition::Compare { .. } | Condition::Bind { .. } => {}
        }
    }
    let in_negated = rule.negative.iter().flat_map(|atom| &atom.terms);
    if in_negated.into_iter().any(|term| matches!(term, NegatedTerm::Expr(expr) if count(expr) > 0))
    {
        return false;
    }
    for term in &rule.head.terms {
        match term {
            HeadTerm::Expr(expr) if count(expr) > 0 => {
                uses += count(expr);
                if expr.keeps_joins(value, lattice).is_none() {
                    return false;
                }
            }
            HeadTerm::Aggregate(_) => return false,
            HeadTerm::Expr(_) => {}
        }
    }
    uses <= 1
}

/// Whether a rule reads a variable after it is bound.
fn is_used(rule: &Rule, variable: VariableId) -> bool {
    rule.exprs().any(|expr| expr.variables().any(|other| other == variable))
}
