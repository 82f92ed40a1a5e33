//! Suggests an assumption that the program's own instance satisfies, and another one does not.

use super::{Generator, Instance};
use crate::axioms::guess::pairs;
use crate::induction::cubes;
use crate::induction::cubes::{Facts, Matcher};
use crate::instances::samples::row;
use dedalus::program::cube::{Aspect, Cube};
use dedalus::program::{Kind, Program, RelationId};
use semantics::assumptions::{repeated, unshared};

impl Generator {
    /// Returns a declaration that excludes an instance, such as
    /// `assume never leader(#N), leader(#N2), N != N2;`.
    pub fn excluding(&self, Instance { program: other, .. }: &Instance) -> Option<String> {
        let (own, rules) = (&self.program, &self.rules);
        let inputs = || self.relations.iter().map(|input| input.0);
        let facts = |program: &Program| {
            let mut facts = Facts::default();
            let rows = program
                .facts
                .iter()
                .map(|given| row(program, rules, Some(given.node), &given.fact));
            rows.for_each(|(predicate, values)| facts.add((Aspect::Plain, predicate), values, 0));
            facts
        };
        let (allowed, excluded) = (facts(own), facts(other));
        let declared =
            |word: &str, kind: Kind, fault: fn(&Program, RelationId) -> Option<String>| {
                let is_used = |id: RelationId| {
                    own.relation(id).kind == kind
                        && !allowed.of((Aspect::Plain, id.0 as usize)).is_empty()
                };
                let id = inputs().find(|&id| {
                    is_used(id) && fault(own, id).is_none() && fault(other, id).is_some()
                })?;
                Some(format!("assume {word} {};", own.relation(id).name))
            };
        let both =
            inputs().flat_map(|one| inputs().map(move |other| (one.0 as usize, other.0 as usize)));
        let mut guesses: Vec<Cube> =
            both.flat_map(|(one, other)| pairs(rules, one, other)).collect();
        // A key, then a fact that needs another one, then facts that exclude each other. Each in
        // its weakest form.
        guesses.sort_by_key(|cube| {
            let atoms: Vec<_> = cube.atoms().collect();
            let links =
                atoms[1].1.iter().filter(|variable| atoms[0].1.contains(variable)).count() as isize;
            let is_absent = !cube.absent.is_empty();
            let differ = atoms[0].0 != atoms[1].0;
            (
                differ || cube.tests.is_empty(),
                !is_absent,
                links == 0 && differ,
                if is_absent { links } else { -links },
            )
        });
        let separates = |cube: &Cube| {
            Matcher::new(cube).matches(&excluded) && !Matcher::new(cube).matches(&allowed)
        };
        let single = inputs().map(|id| cubes::any_fact(rules, (Aspect::Plain, id.0 as usize)));
        let never = || {
            let guess = single.chain(guesses).find(separates)?;
            Some(format!("assume never {};", cubes::show(&guess, own, rules)))
        };
        let is_shareable = own.nodes.len() > 1;
        declared("once", Kind::Event, repeated)
            .or_else(|| declared("shared", Kind::Static, unshared).filter(|_| is_shareable))
            .or_else(never)
    }
}
