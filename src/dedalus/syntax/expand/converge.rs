//! `converge value among replica;` forbids, from some point on, a fact that one running replica has
//! and another lacks:
//!
//! ```text
//! finally never value_differs;
//! value_differs(#A, B, X) :- value(#A, X), replica(#A, A), replica(#B, B), notin value(#B, X);
//! ```
//!
//! A value that merges cannot be negated, so such a relation gets one rule for missing cells and
//! one for unequal values.

use super::{Relations, Role, not_declared, numbered, plain_at};
use crate::diagnostic::{Diagnostic, codes};
use crate::syntax::ast::{Item, Name};
use serde::{Deserialize, Serialize};

/// What a `converge` declaration says about one relation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Convergence {
    /// The relation whose facts must become equal.
    pub relation: String,
    /// The role after `among`, or `None` for all nodes.
    pub role: Option<String>,
    /// The generated relation, which has `(#A, B, X̄)` if A has the fact with the columns X̄ and B
    /// does not.
    pub differences: String,
}

/// Returns the items that `converge name among role;` stands for, and adds it to `declared` unless
/// it is there already.
pub fn items(
    (name, role): (&Name, Option<&Name>),
    roles: &[Role],
    relations: &mut Relations,
    declared: &mut Vec<Convergence>,
) -> Result<Vec<Item>, Box<Diagnostic>> {
    let count = relations.arguments(&name.text).ok_or_else(|| not_declared("converge", name))?;
    if let Some(role) = role.filter(|role| roles.iter().all(|known| known.name.text != role.text)) {
        let message = format!("`among` names `{role}`, but the program has no such role");
        let finding = Diagnostic::at(codes::NOT_DECLARED, role.span, message, "not a role");
        return Err(Box::new(
            finding.help(format!("declare the role with its size: `nodes {role}[3];`")),
        ));
    }
    let role = role.map(|role| role.text.clone());
    if declared.iter().any(|known| known.relation == name.text && known.role == role) {
        return Ok(Vec::new());
    }
    let mut items = Vec::new();
    let at = relations.location_mark();
    // A role named `node` has all nodes, and its facts are those of the built-in `node/1`, which
    // has no location.
    let is_built_in = |role: &str| role == "node" && !relations.first_column;
    let replicas = match &role {
        Some(role) if !is_built_in(role) => format!("{role}({at}A, A), {role}({at}B, B)"),
        Some(_) | None => format!("{}({at}B)", relations.running(name.span, &mut items)),
    };
    let columns = numbered(", X", count.saturating_sub(usize::from(relations.first_column)));
    let row = columns.concat();
    let differences = relations.fresh(&format!("{name}_differs"));
    let has = format!(
        "{differences}({at}A, B{row}) :- {}{name}({at}A{row})",
        relations.final_value(&name.text)
    );
    let rules = match columns.split_last().filter(|_| relations.merges(&name.text)) {
        Some((value, key)) => {
            let cell = format!("{name}({at}B{}", key.concat());
            format!(
                "{has}, {replicas}, notin {cell}, _); {has}, {replicas}, exact {cell}, Y){value} != Y;"
            )
        }
        None => format!("{has}, {replicas}, notin {name}({at}B{row});"),
    };
    items.extend(plain_at(&format!("finally never {differences}; {rules}"), name.span));
    declared.push(Convergence { relation: name.text.clone(), role, differences });
    Ok(items)
}
