//! `converge value among replica;` forbids, from some point on, a fact that one running replica has
//! and another lacks:
//!
//! ```text
//! finally never value_differs;
//! value_differs(#A, B, X) :- value(#A, X), replica(#A, A), replica(#B, B), notin value(#B, X);
//! ```

use super::Expansion;
use crate::resolve::{DeclaredRole, not_declared};
use crate::tree::build::{Builder, numbered, variable, ways_to_lack};
use crate::tree::{ItemKind, Literal, Relations};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{CheckPart, Convergence, HelperKind, PropertyKind, RelationId};
use syntax::ast::{Declaration, Name};

/// The `converge` declarations so far.
#[derive(Default)]
pub(super) struct Convergences {
    declared: Vec<(RelationId, Option<String>)>,
    /// The relation that holds at every running node, once a declaration has needed it.
    running: Option<RelationId>,
}

impl Convergences {
    /// Expands `converge name among role;`. A repeated declaration stands for nothing.
    pub(super) fn expand(
        &mut self,
        name: &Name,
        role: Option<&Name>,
        roles: &[DeclaredRole],
        relations: &mut Relations,
    ) -> Expansion {
        let relation = relations.named(&name.text).ok_or_else(|| not_declared("converge", name))?;
        if let Some(role) = role
            && !roles.iter().any(|known| known.name.text == role.text)
        {
            return Err(not_a_role(role).into());
        }
        let role = role.map(|role| role.text.clone());
        if self.declared.contains(&(relation, role.clone())) {
            return Ok(Vec::new());
        }
        self.declared.push((relation, role.clone()));

        let build = Builder(name.span);
        let mut items = Vec::new();
        let replicas = self.replicas(role.as_deref(), build, relations, &mut items);
        let arity = relations[relation].arity;
        let kind = HelperKind::Check(CheckPart::Convergence);
        let differences = relations.add_helper(kind, relation, "differs", 1 + arity);
        let goal = vec![relations.name_at(differences, name.span)];
        items.push(ItemKind::Declaration(Declaration::Property(PropertyKind::FinallyNever, goal)));
        items.push(ItemKind::Convergence(Convergence { relation, role, differences }));

        let [has, lacks] = ["A", "B"].map(variable);
        let row = numbered("X", arity);
        let head =
            build.atom(differences, &[std::slice::from_ref(&lacks), &row[..]].concat()).at(&has);
        let present = build.atom(relation, &row).at(&has).settled(relations).holds();
        for absence in ways_to_lack(build.atom(relation, &row).at(&lacks), relations) {
            let body = [vec![present.clone()], replicas.clone(), absence].concat();
            items.push(build.derive(head.clone(), body));
        }
        Ok(items)
    }

    /// Returns the literals that make A and B running replicas, and adds the rule that they need.
    fn replicas(
        &mut self,
        role: Option<&str>,
        build: Builder,
        relations: &mut Relations,
        items: &mut Vec<ItemKind>,
    ) -> Vec<Literal> {
        // A role called `node` is the built-in relation, which has no name to find it by. It has
        // all nodes, and so counts as no role.
        if let Some(role) = role.and_then(|role| relations.named(role)) {
            let is_member = |node| build.atom(role, &[variable(node)]).at(&variable(node)).holds();
            return vec![is_member("A"), is_member("B")];
        }

        let running = *self.running.get_or_insert_with(|| {
            let (running, rule) = build.running(relations);
            items.push(rule);
            running
        });
        vec![build.atom(running, &[]).at(&variable("B")).holds()]
    }
}

fn not_a_role(role: &Name) -> Diagnostic {
    let message = format!("`among` names `{role}`, but the program has no such role");
    Diagnostic::at(codes::NOT_DECLARED, role.span, message, "not a role")
        .help(format!("declare the role with its size: `nodes {role}[3];`"))
}
