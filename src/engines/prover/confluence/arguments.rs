//! The steps in a proof of confluence that need no query, which we call *arguments*. No solver
//! checks them, so soundness depends on the conditions here.
//!
//! A predicate is *finite* if a run has finitely many different facts of it, and *brief* if it has
//! facts in finitely many steps only.

use super::Dataflow;
use crate::claims::ConfluenceClaim::{self, *};
use crate::claims::{ClaimEvidence, ClaimId, Ledger, Machine, TableClaim};
use crate::translate::{PredicateId, PredicateKind, TimeDomain, Views, basis, predicate_of};
use classifier::Polarity;
use classifier::proof_rule::ProofRule;
use dedalus::plant_bug;
use dedalus::program::{Feature, Program, RelationId};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// The reason of each argument that takes its claim from [`classifier::polarity`].
const BY_POLARITY: &str = "by temporal polarity";

/// Returns whether the flags of temporal polarity are true of all instances of a program.
pub(crate) fn trusts_polarity(program: &Program, polarity: &Polarity) -> bool {
    program.is_supported_by(classifier::theorem::supports)
        && program.computed_facts.is_none()
        && polarity.is_valid(program)
}

/// Why a claim follows from others.
pub(crate) struct Argument {
    reason: &'static str,
    pub premises: Vec<ConfluenceClaim>,
}

impl Argument {
    /// Returns the proof that it gives, if its premises are proved.
    fn evidence(self, ledger: &Ledger<'_>) -> Option<ClaimEvidence> {
        let by_polarity = self.reason == BY_POLARITY;
        let rule = if by_polarity { ProofRule::TemporalPolarity } else { ProofRule::Dependencies };
        let mut evidence = ClaimEvidence::new(rule, Vec::new());
        evidence.outline.needs = ledger.proofs_of(&self.premises)?;
        evidence.reason = Some(self.reason.to_string());
        Some(evidence)
    }
}

/// Whether arguments may use temporal polarity.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PolarityUse {
    Allowed,
    /// Such arguments are being replaced by queries.
    Avoided,
}

/// Returns the arguments for a claim, the most promising first.
pub(crate) fn arguments(ledger: &Ledger<'_>, id: ClaimId, polarity: PolarityUse) -> Vec<Argument> {
    let Some(claim) = ledger.confluence_claim(id) else { return Vec::new() };
    let mut arguments = Dataflow::of(ledger.context).arguments(claim);
    arguments.retain(|it| polarity == PolarityUse::Allowed || it.reason != BY_POLARITY);
    arguments
}

/// Concludes a claim if it has an argument whose premises are proved. Returns whether the claim is
/// proved by now.
pub(crate) fn argue(ledger: &mut Ledger<'_>, id: ClaimId, polarity: PolarityUse) -> bool {
    if !ledger.is_proved(id) {
        let mut arguments = arguments(ledger, id, polarity).into_iter();
        ledger[id].evidence = arguments.find_map(|argument| argument.evidence(ledger));
    }
    ledger.is_proved(id)
}

/// Returns why a claim follows from exactly these proved ones, if there is such an argument.
pub(crate) fn argument_from(
    ledger: &Ledger<'_>,
    id: ClaimId,
    premises: &[ClaimId],
) -> Option<ClaimEvidence> {
    let arguments = arguments(ledger, id, PolarityUse::Allowed).into_iter();
    arguments.filter_map(|it| it.evidence(ledger)).find(|proof| proof.outline.needs == premises)
}

/// Returns unproved `Late` claims from which the remaining outputs would follow.
pub(crate) fn output_claims(ledger: &mut Ledger<'_>) -> Vec<ClaimId> {
    let context = ledger.context;
    let outputs = context.output_predicates().into_iter();
    let open = outputs.filter(|&output| ledger.proofs_of(&[Ultimate(output)]).is_none()).collect();

    // The claims compare a node with itself, so a view need not be the same at all nodes.
    let predicates = basis(&context.rules, &context.structure, &open, &BTreeSet::new(), Views::All);
    let mut claims =
        Vec::from_iter(predicates.into_iter().map(|read| ledger.find_or_add(Late(read).into())));
    claims.retain(|&claim| !argue(ledger, claim, PolarityUse::Allowed));
    claims
}

fn because(reason: &'static str, premises: impl IntoIterator<Item = ConfluenceClaim>) -> Argument {
    Argument { reason, premises: premises.into_iter().collect() }
}

impl Dataflow<'_> {
    fn arguments(&self, claim: &ConfluenceClaim) -> Vec<Argument> {
        match *claim {
            Ultimate(predicate) => self.arguments_for_ultimate(predicate),
            Ever(predicate) | Late(predicate) if self.structure.is_deterministic[predicate] => {
                vec![because("it depends on nothing that arrives", [])]
            }
            Ever(predicate) | Late(predicate) if !self.rules[predicate].is_local() => Vec::new(),
            Ever(predicate) => self.arguments_for_ever(predicate),
            Late(predicate) => self.arguments_for_late(predicate),
            Best(..) | Sequence(_) | SameSends(_) | SentOnce(_) | Table(_) | Unique(..) => {
                Vec::new()
            }
        }
    }

    fn arguments_for_ever(&self, predicate: PredicateId) -> Vec<Argument> {
        let program = self.context.program;
        let mut arguments = Vec::new();

        // If facts stay, those that ever hold are the ultimate ones.
        let grows = self.structure.grows[predicate];
        plant_bug!(self.context.omitted, "choices stay", grows = true);
        if grows {
            if self.context.choices().contains(&predicate) {
                arguments.push(because("only runs with the same choices are compared", []));
            }
            arguments.push(because("it only grows", [Late(predicate)]));
        }

        // With several rules for a relation, two runs can get one fact from different rules.
        if let Some(rule) = program.may_rules().find(|rule| predicate_of(rule.offer) == predicate)
            && program.may_rules().filter(|other| other.relation == rule.relation).count() == 1
        {
            arguments.push(because("only runs with the same inputs are compared", []));
        }

        if let Some((polarity, relation)) = self.polarity_of(predicate)
            && (polarity.flags(relation).occurs || polarity.flags(relation).up)
        {
            arguments.push(because(BY_POLARITY, []));
        }
        arguments
    }

    fn arguments_for_late(&self, predicate: PredicateId) -> Vec<Argument> {
        if self.rules.brief_predicates().contains(&predicate) {
            return vec![because("it is eventually empty", [])];
        }

        let mut arguments = Vec::from_iter(self.argument_from_reads(predicate));
        let machines = self.machines_that_store(predicate);
        for machine in machines.iter().filter(|machine| machine.is_driven) {
            arguments.push(because("inputs end", [Sequence(machine.clone())]));
        }
        if !self.is_finite(predicate) {
            return arguments;
        }

        // Whatever settles by polarity has the same facts at the same late steps, ends, or has
        // facts that each change finitely often.
        if let Some((polarity, relation)) = self.polarity_of(predicate)
            && polarity.standing(relation).settles()
        {
            arguments.push(because(BY_POLARITY, []));
        }
        if self.structure.grows[predicate] {
            arguments.push(because("it only grows, and is finite", [Ever(predicate)]));
        }

        // No row of such a table comes back, so it stops changing.
        for table in self.progress_claims(predicate) {
            let sequences = machines.iter().cloned().map(Sequence);
            for same_end in self.best_claim(&table).into_iter().chain(sequences) {
                arguments.push(because(
                    "it stops changing, at the same rows",
                    [Table(table.clone()), same_end],
                ));
            }
        }
        arguments
    }

    /// A step computes a view from what it reads. Without a cycle, `@next` only adds a delay.
    fn argument_from_reads(&self, predicate: PredicateId) -> Option<Argument> {
        let component = &self.structure.components[self.structure.component[predicate]];
        let stratum = |member: PredicateId| self.structure.deductive_component[member];
        let members =
            component.iter().copied().filter(|&member| stratum(member) == stratum(predicate));
        let members = Vec::from_iter(members);
        let is_acyclic =
            self.structure.reads(predicate).iter().all(|read| !component.contains(read));

        plant_bug!(self.context.omitted, "no cycle", is_acyclic = true);

        let is_computed = |&member: &PredicateId| {
            let declaration = &self.rules[member];
            matches!(declaration.kind, PredicateKind::Derived | PredicateKind::Aggregate(..))
                && !declaration.is_kept
                && declaration.arrival.is_none()
                && (is_acyclic || self.rules.has_only_deductive_clauses(member))
        };
        let reads = members.iter().flat_map(|&member| self.structure.reads(member)).copied();
        let varying = reads
            .filter(|&read| !members.contains(&read) && !self.structure.is_deterministic[read]);
        let argument =
            because("a step computes it from relations that agree", varying.unique().map(Late));
        members.iter().all(is_computed).then_some(argument)
    }

    fn arguments_for_ultimate(&self, predicate: PredicateId) -> Vec<Argument> {
        // A lattice cell that grows forever has no ultimate value (lattices §3), even if all runs
        // agree on it.
        let relation = self.context.program.relations.get(predicate.index());
        if relation.is_some_and(|relation| relation.lattice.is_some()) && !self.is_finite(predicate)
        {
            return Vec::new();
        }

        let mut arguments = vec![because("late steps agree", [Late(predicate)])];
        if self.structure.grows[predicate] {
            let position = usize::from(!self.rules[predicate].is_kept);
            arguments.insert(position, because("it only grows", [Ever(predicate)]));
        }

        // If a row stays in one run, the other gets as far and stays there, since otherwise the
        // first would get further too.
        for table in self.progress_claims(predicate) {
            if let Some(best) = self.best_claim(&table) {
                arguments.push(because("it only improves", [Table(table), best]));
            }
        }
        arguments.extend(
            self.machines()
                .into_iter()
                .filter_map(|machine| self.view_of_machine(predicate, machine)),
        );
        arguments
    }

    /// If all else that a view reads ends up constant and equal, a fact is ultimate just if it
    /// holds in all late states of the machine, even one that never stops. Two machines could
    /// interleave differently, and a message could arrive again and again.
    fn view_of_machine(&self, view: PredicateId, machine: Machine) -> Option<Argument> {
        let sources = &self.sources([view]) - &self.rules.brief_predicates();
        let (state, others): (Vec<_>, Vec<_>) =
            sources.into_iter().partition(|source| machine.predicates.contains(source));

        let settle =
            others.iter().all(|&other| self.structure.grows[other] && self.is_finite(other));
        plant_bug!(self.context.omitted, "others settle", settle = true);
        let is_function_of_state = !state.is_empty()
            && state.iter().all(|&predicate| self.is_only_stored(predicate))
            && self.reads_one_key(view, &machine);

        let premises = [Sequence(machine)].into_iter().chain(others.into_iter().map(Ever));
        (settle && is_function_of_state).then(|| because("it depends on one machine", premises))
    }

    /// Whether each fact of a view depends only on the machine whose key it starts with.
    fn reads_one_key(&self, view: PredicateId, machine: &Machine) -> bool {
        plant_bug!(self.context.omitted, "one machine", return true);
        let width = machine.key_width;
        let reads_machine = |predicate| !self.sources([predicate]).is_disjoint(&machine.predicates);
        let passes_key_on = |view: PredicateId| {
            let declaration = &self.rules[view];
            let is_grouped_by_key =
                declaration.members().is_none() || declaration.sorts.len() > width;
            is_grouped_by_key
                && self.rules.clauses_of(view).all(|clause| {
                    let key = clause.head.arguments.get(..width);
                    let mut of_machine =
                        clause.atoms().filter(|atom| reads_machine(atom.predicate));
                    of_machine.all(|atom| key.is_some() && atom.arguments.get(..width) == key)
                })
        };

        !self.rules.is_view(view)
            || self
                .views_behind([view])
                .into_iter()
                .filter(|&view| reads_machine(view))
                .all(passes_key_on)
    }

    /// Whether a step has just the facts of a predicate that its node has stored.
    fn is_only_stored(&self, predicate: PredicateId) -> bool {
        plant_bug!(self.context.omitted, "only stored", return true);
        let mut clauses = self.rules.clauses_of(predicate);
        clauses.all(|clause| clause.is_inductive() || clause.step == Some(1))
    }

    fn machines_that_store(&self, predicate: PredicateId) -> Vec<Machine> {
        let mut machines =
            if self.is_only_stored(predicate) { self.machines() } else { Vec::new() };
        machines.retain(|machine| machine.predicates.contains(&predicate));
        machines
    }

    fn progress_claims(&self, table: PredicateId) -> Vec<TableClaim> {
        let mut claims = if self.is_only_stored(table) { self.table_claims() } else { Vec::new() };
        claims.retain(|claim| claim.table == table && claim.progress.is_some());
        claims
    }

    /// Returns `Best` for a table whose last column makes progress, and whose others are its key.
    pub(crate) fn best_claim(&self, claim: &TableClaim) -> Option<ConfluenceClaim> {
        let (column, direction) = claim.progress?;
        let last = self.rules[claim.table].sorts.len() - 1;
        (column == last && claim.key.len() == last).then_some(Best(claim.table, direction))
    }

    fn is_finite(&self, predicate: PredicateId) -> bool {
        plant_bug!(self.context.omitted, "stops growing", return true);
        self.rules[predicate].time != TimeDomain::Global
            && self.rules.are_finite(&[predicate].into(), &self.rules.brief_predicates())
    }

    fn polarity_of(&self, predicate: PredicateId) -> Option<(&Polarity, RelationId)> {
        let program = self.context.program;
        let polarity = &self.context.task.analysis.polarity;
        let applies = predicate.index() < program.relations.len()
            && !program.has(Feature::Lattices)
            && trusts_polarity(program, polarity);
        applies.then_some((polarity, RelationId(predicate.0)))
    }
}
