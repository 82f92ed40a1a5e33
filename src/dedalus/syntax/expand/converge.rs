//! `converge value among replica;` forbids, from some point on, a fact that one running replica has
//! and another lacks:
//!
//! ```text
//! finally never value_differs;
//! value_differs(#A, B, X) :- value(#A, X), replica(#A, A), replica(#B, B), notin value(#B, X);
//! ```
//!
//! A negated atom allows only `_` in a lattice column, so a relation with such a column gets one
//! rule for missing keys and one for unequal values.

use super::{DeclaredRole, RelationCatalog, not_declared, numbered_variables, parse_generated};
use crate::diagnostic::{Diagnostic, codes};
use crate::syntax::ast::{HelperKind, Item, Name};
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

/// Returns the items that `converge name among role;` stands for, and records it in `declared`. A
/// repeated declaration stands for nothing.
pub(super) fn expand(
    name: &Name,
    role: Option<&Name>,
    roles: &[DeclaredRole],
    relations: &mut RelationCatalog,
    declared: &mut Vec<Convergence>,
) -> Result<Vec<Item>, Box<Diagnostic>> {
    let arity = relations.arity(&name.text).ok_or_else(|| not_declared("converge", name))?;
    if let Some(role) = role
        && !roles.iter().any(|known| known.name.text == role.text)
    {
        let message = format!("`among` names `{role}`, but the program has no such role");
        let help = format!("declare the role with its size: `nodes {role}[3];`");
        let error = Diagnostic::at(codes::NOT_DECLARED, role.span, message, "not a role");
        return Err(Box::new(error.help(help)));
    }
    let role = role.map(|role| role.text.clone());
    if declared.iter().any(|known| known.relation == name.text && known.role == role) {
        return Ok(Vec::new());
    }

    let mut items = Vec::new();
    let hash = relations.location_mark();
    // A role named `node` has all nodes, and its facts are those of the built-in `node/1`, which
    // has no location. So it is treated like no role: B ranges over a generated relation that holds
    // at every running node.
    let replicas = match &role {
        Some(role) if role != "node" => format!("{role}(#A, A), {role}(#B, B)"),
        Some(_) | None => format!("{}({hash}B)", relations.running_relation(name.span, &mut items)),
    };

    let differences = relations.helper(HelperKind::Property, &name.text, "differs");
    let rules = difference_rules(&name.text, arity, &differences, &replicas, relations);
    items.extend(parse_generated(&format!("finally never {differences}; {rules}"), name.span));
    declared.push(Convergence { relation: name.text.clone(), role, differences });
    Ok(items)
}

/// Returns the rules that derive `differences` if node A has a fact of `name` that node B lacks.
/// `replicas` has the literals that select these nodes.
fn difference_rules(
    name: &str,
    arity: usize,
    differences: &str,
    replicas: &str,
    relations: &RelationCatalog,
) -> String {
    let hash = relations.location_mark();
    let exact = relations.exact_prefix(name);
    let data_columns = if relations.first_column { arity.saturating_sub(1) } else { arity };
    let columns = numbered_variables("X", data_columns);
    let row = with_leading_commas(&columns);
    let rule_start =
        format!("{differences}({hash}A, B{row}) :- {exact}{name}({hash}A{row}), {replicas}");

    if relations.merges(name)
        && let Some((value, key)) = columns.split_last()
    {
        let key = with_leading_commas(key);
        format!(
            "{rule_start}, notin {name}({hash}B{key}, _); \
             {rule_start}, exact {name}({hash}B{key}, Y), {value} != Y;"
        )
    } else {
        format!("{rule_start}, notin {name}({hash}B{row});")
    }
}

pub(super) fn with_leading_commas(columns: &[String]) -> String {
    columns.iter().map(|column| format!(", {column}")).collect()
}
