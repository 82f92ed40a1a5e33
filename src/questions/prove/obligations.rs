//! Describes the obligations of a proof in words, and how they fail.

use crate::keywords::SolverAnswer;
use dedalus::program::{Program, RelationId};
use logic::joining::failing::Row;
use logic::joining::{Attempt, Claim, Failing, Obligation, Shown};

fn name(program: &Program, relation: RelationId) -> String {
    format!("`{}`", program.relation(relation).name)
}

/// Returns the names of relations, separated by commas.
pub fn names(program: &Program, relations: &[RelationId]) -> String {
    relations.iter().map(|relation| name(program, *relation)).collect::<Vec<_>>().join(", ")
}

/// Describes a claim.
pub fn claim(program: &Program, claim: Claim) -> String {
    match claim {
        Claim::IdleKeeps(relation) => format!("an idle step keeps what {} carries", name(program, relation)),
        Claim::IdleSends(relation) => format!("an idle step sends nothing new to {}", name(program, relation)),
        Claim::Joins { input, carried } => format!(
            "{} is the same if a fact of {} arrives with others or in the step after them",
            name(program, carried),
            name(program, input)
        ),
        Claim::Sends { input, sent } => format!(
            "a node sends the same to {} if a fact of {} arrives with others or in the step after them",
            name(program, sent),
            name(program, input)
        ),
    }
}

/// Returns the JSON value for the solver's answer to a claim.
pub fn shown(shown: Shown) -> SolverAnswer {
    match shown {
        Shown::Holds => SolverAnswer::Holds,
        Shown::Fails => SolverAnswer::Fails,
        Shown::Unknown => SolverAnswer::Unknown,
    }
}

/// Returns a row of a relation, without its location.
pub fn row(program: &Program, (relation, values): &Row) -> String {
    format!("{}({})", program.relation(*relation).name, values.join(", "))
}

/// Returns the rows, separated by commas, or `nothing`.
fn rows(program: &Program, list: &[Row]) -> String {
    if list.is_empty() {
        return "nothing".to_string();
    }
    list.iter().map(|one| row(program, one)).collect::<Vec<_>>().join(", ")
}

/// Describes how an obligation fails. Each line has a label and a text.
pub fn failing(program: &Program, obligation: Obligation, failing: &Failing) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    if failing.order.len() > 1 {
        lines.push(("values", failing.order.join(" < ")));
    }
    if !failing.fixed.is_empty() {
        lines.push(("given", rows(program, &failing.fixed)));
    }
    lines.push(("state", format!("a node carries {}", rows(program, &failing.state))));
    lines.push(("inputs", rows(program, &failing.inputs)));
    let (with, after) = match &failing.fact {
        Some(fact) => {
            let fact = row(program, fact);
            lines.push(("then", format!("{fact} in the same step, or in the next")));
            ("in the same step", "in the next")
        }
        None => {
            lines.push(("then", "an idle step".to_string()));
            ("before it", "after it")
        }
    };
    let what = match obligation.claim {
        Claim::IdleKeeps(_) | Claim::Joins { .. } => "is carried on",
        Claim::IdleSends(_) | Claim::Sends { .. } => "is sent",
    };
    let how = if failing.at_once { with } else { after };
    lines.push(("differs", format!("{} {what} only if {how}", sent(program, obligation.claim, &failing.differs))));
    lines
}

/// Returns the row that differs. If it is sent, its last value is the addressee.
fn sent(program: &Program, claim: Claim, differs: &Row) -> String {
    match (claim, differs.1.split_last()) {
        (Claim::IdleSends(_) | Claim::Sends { .. }, Some((addressee, rest))) => {
            format!("{} to {addressee}", row(program, &(differs.0, rest.to_vec())))
        }
        _ => row(program, differs),
    }
}

/// Explains why an attempt has no obligations, or which obligation was not proved.
pub fn trouble(program: &Program, attempt: &Attempt) -> Option<String> {
    if let Some(refused) = attempt.refused {
        return Some(format!("not tried: {refused}"));
    }
    let failed = attempt.failed()?;
    let how = match failed.shown {
        Shown::Fails => "not true",
        Shown::Holds | Shown::Unknown => "not decided",
    };
    Some(format!("{how}: {}", claim(program, failed.claim)))
}
