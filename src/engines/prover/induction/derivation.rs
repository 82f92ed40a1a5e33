//! The two further inductions that the proof of an *ordered lemma* may use. These are first the
//! [guesses that the outline orders](crate::claims::Outline::ordered), and then the
//! [written lemmas](crate::claims::Ledger::lemmas). A cube that is listed twice has its first
//! place.
//!
//! **Soundness.** Suppose that some cube of an invariant has a match in some run. Take
//!
//! 1. the first state with a match,
//! 2. the first ordered lemma that this state violates, or else any other cube, and
//! 3. if the first atom of that lemma reads a recursive view, a match whose fact of the view has a
//!    shortest derivation.
//!
//! The query about that lemma describes this match, so it may assume that (1) no cube has a match
//! before the step, (2) no earlier lemma has one after it, and (3) the premises of that derivation
//! are part of no match. The first state has no step before it, so there only (2) and (3) apply.
//!
//! For (3), the premises are the atoms of the view itself in the last rule of the derivation. All
//! other atoms, in that rule and in the lemma, read whole relations. A fact that is given, carried
//! or received has a derivation without premises. A value that merges has no single derivation, so
//! (3) does not apply to a recursion with a lattice.
//!
//! A lemma with `finally` is about one state at rest. If that state has a match, it has one with a
//! shortest derivation, so (3) applies there too. The same goes for a guess about states at rest.

use super::{Induction, Obligation};
use crate::cubes::{self, Aspect, Cube};
use crate::encoding::{PredicateCopy, StepEncoding};
use crate::system::Version;
use crate::translate::{ClauseAtom, ClauseBody, ClauseLiteral, PredicateId, PredicateKind};
use dedalus::plant_bug;

impl Induction<'_, '_> {
    /// Whether the cube with this number is an ordered lemma that reads only static relations.
    pub(super) fn is_static(&self, number: usize) -> bool {
        let mut tables = cubes::tables(&self.outline.cubes[&number]);
        self.position_of(number).is_some()
            && tables.all(|(_, predicate)| self.system.encoding.is_static(predicate))
    }

    /// Adds the hypotheses (2) and (3) to a query, if `body` is the match of an ordered lemma.
    pub(super) fn narrow_to_first_violation(
        &self,
        query: &mut Obligation,
        body: &mut ClauseBody,
        number: usize,
        version: Version,
    ) {
        let Some(position) = self.position_of(number) else {
            // Any other cube comes after all ordered lemmas. After a step, it has the static ones.
            for lemma in self.ordered_cubes().filter_map(|cube| self.number_of(cube)) {
                let is_needed = match version {
                    Version::Start => self.is_static(lemma),
                    _ => !self.is_static(lemma) && self.outline.ordered.contains(&lemma),
                };
                if is_needed {
                    query.earlier.push((lemma, version));
                }
            }
            return;
        };
        plant_bug!(self.context.omitted, "only earlier", position = usize::MAX);

        // What an ordinary lemma says after the step follows from the hypotheses of the query
        // anyway. So it is left out, unless the solver has already given up once.
        let is_special = |number| {
            self.is_static(number)
                || self.recursion(&self.outline.cubes[&number], version).is_some()
        };
        let wants_all = is_special(number) || self.outline.split.contains(&number);
        for lemma in self.ordered_cubes().take(position) {
            let Some(earlier) = self.number_of(lemma) else { continue };
            let is_assumed_already = matches!(version, Version::After) && self.is_static(earlier);
            if (wants_all || is_special(earlier)) && !is_assumed_already {
                query.earlier.push((earlier, version));
            }
        }

        self.narrow_to_shortest_derivation(query, body, &self.outline.cubes[&number], version);
    }

    /// Adds hypothesis (3) to a query, if it applies. `body` is a match of the cube.
    pub(crate) fn narrow_to_shortest_derivation(
        &self,
        query: &mut Obligation,
        body: &mut ClauseBody,
        cube: &Cube,
        version: Version,
    ) {
        if let Some(view) = self.recursion(cube, version) {
            let omitted = self.context.omitted;
            narrow_to_shortest(&mut query.encoding, body, view, omitted);
        }
    }

    /// Returns the index of a cube among the ordered lemmas.
    fn position_of(&self, number: usize) -> Option<usize> {
        self.ordered_cubes().position(|lemma| *lemma == self.outline.cubes[&number])
    }

    /// Iterates over the ordered lemmas. None is prophetic, even if a certificate says so: such a
    /// cube rests on the others in a later state, so these must do without it.
    fn ordered_cubes(&self) -> impl Iterator<Item = &Cube> {
        let guessed = self.outline.ordered.iter().map(|number| &self.outline.cubes[number]);
        let guessed = guessed.filter(|cube| !cubes::is_prophetic(cube));
        guessed.chain(self.prover.ledger.lemmas.iter().map(|lemma| &lemma.cube))
    }

    /// If the first atom of a cube is about a recursive view, returns the copy in which the rules
    /// derive its new facts.
    pub(super) fn recursion(&self, cube: &Cube, version: Version) -> PredicateCopy {
        let &(table @ (aspect, view), _) = cube.present.first()?;
        let StepEncoding { program: rules, structure, .. } = &self.system.encoding;
        let component = structure.deductive_component[view];
        let merges = rules.declarations().any(|(predicate, declaration)| {
            structure.deductive_component[predicate] == component
                && (declaration.is_part || !declaration.is_derived())
        });
        plant_bug!(self.context.omitted, "no merging", merges = false);
        if !structure.is_recursive[view] || merges {
            return None;
        }

        match (aspect, version) {
            (Aspect::Plain, _) => self.system.encoding.is_static(view).then_some(view),
            (Aspect::Kept, _) if !rules.is_stored(view) => self.system.copy_of(table, version),
            (Aspect::Kept | Aspect::Latest | Aspect::Ever, Version::After) => {
                self.system.step.facts.get(&view).copied()
            }
            _ => None,
        }
    }
}

/// Narrows the matches of `body` by hypothesis (3). `view` is a recursive copy with the columns of
/// its first atom.
///
/// That atom may read a table with further facts, such as those of other nodes or earlier steps. If
/// no match has a fact of `view`, the premises are empty, and nothing is assumed.
fn narrow_to_shortest(
    encoding: &mut StepEncoding,
    body: &mut ClauseBody,
    view: PredicateId,
    omitted: Option<&str>,
) {
    let Some(ClauseLiteral::Positive(first)) = body.first().cloned() else { return };
    let row = encoding.row(view);
    let premises = encoding.declare_named("premises", PredicateKind::Subset, &row);
    encoding.add_clause(premises, (row.clone(), vec![encoding.atom(view, &row)]));

    let shortest = encoding.declare_named("shortest", PredicateKind::Derived, &row);
    for mut clause in Vec::from_iter(encoding.rules.clauses_of(view).cloned()) {
        for literal in &mut clause.body {
            if let ClauseLiteral::Positive(atom) = literal
                && atom.predicate == view
            {
                atom.predicate = premises;
            }
        }
        clause.body.extend(clause.location.iter().map(|node| encoding.is_node(node)));
        encoding.add_clause(shortest, (clause.head.arguments, clause.body));
    }
    let has_further_facts = first.predicate != view;
    plant_bug!(omitted, "other facts", has_further_facts = false);
    if has_further_facts {
        let is_in_table = encoding.atom(first.predicate, &row);
        let is_in_view = encoding.atom(view, &row);
        encoding.add_clause(shortest, (row, vec![is_in_table, !is_in_view]));
    }

    let reading = |predicate| ClauseLiteral::Positive(ClauseAtom { predicate, ..first.clone() });
    let mut with_premise = body.clone();
    with_premise.insert(0, reading(premises));
    encoding.deny(with_premise);
    body.insert(0, reading(shortest));
}
