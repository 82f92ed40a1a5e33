//! Decides by the definition which helpers of properties are about the whole network (semantics
//! §1).

use super::program::{Literal, NOWHERE, Program, Property, RelationId, Rule, RuleKind, Term};

impl Program {
    /// Returns whether deductive rules alone define a relation, and only properties and other
    /// helpers depend on it.
    fn is_helper(&self, id: RelationId) -> bool {
        let relation = &self.relations[id];
        let is_deductive =
            |rule: &Rule| matches!(rule.kind, RuleKind::Deductive | RuleKind::Observer);
        let mut readers =
            self.rules.iter().filter(|rule| rule.atoms().any(|atom| atom.relation == id));
        !(relation.kept || relation.output || relation.choice)
            && self.rules.iter().filter(|rule| rule.head.relation == id).all(is_deductive)
            && readers.all(|rule| self.is_helper(rule.head.relation))
    }

    /// Turns the helpers that lose their location into observer relations. The text of the program
    /// stays the same.
    pub fn resolve_helpers(&mut self) {
        for id in 0..self.relations.len() {
            let rules = || self.rules.iter().filter(|rule| rule.head.relation == id);
            let loses_location = rules().flat_map(Rule::atoms).any(|atom| {
                !self.relations[atom.relation].unmarked || self.is_global(atom.relation)
            });
            // `never` and `reachable` are still checked node by node if each body is at one node.
            let is_checked_locally =
                matches!(self.relations[id].property, Some(Property::Never | Property::Reachable))
                    && rules().all(|rule| self.only_node(rule).is_some());
            if self.relations[id].unmarked
                && self.is_helper(id)
                && loses_location
                && !is_checked_locally
            {
                self.remove_location(id);
            }
        }
    }

    fn remove_location(&mut self, id: RelationId) {
        for rule in &mut self.rules {
            if rule.head.relation == id {
                rule.kind = RuleKind::Observer;
            }
            let atoms = rule.body.iter_mut().filter_map(Literal::atom_mut).chain([&mut rule.head]);
            for atom in atoms.filter(|atom| atom.relation == id) {
                atom.location = Term::Node(NOWHERE);
            }
        }
    }
}
