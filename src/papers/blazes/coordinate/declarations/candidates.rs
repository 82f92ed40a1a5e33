//! The guarantees that a plan may add, and the cheapest selection of them that meets some demands.

use super::{DeclarationPlan, GuaranteePrices, PlannedDeclaration};
use crate::coordinate::cheapest::{SelectionConstraint, cheapest_selection};
use dedalus::program::guarantee::{Guarantee, Guarantees, causal_messages, connections};
use dedalus::program::{Feature, Program, RelationId, RuleKind};
use itertools::{Itertools, iproduct};
use model::DeclaredRole;
use std::collections::BTreeSet;

/// A selection must have one of some guarantees, or lack one of some others.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Demand {
    pub has_any: Guarantees,
    pub lacks_any: Guarantees,
}

impl Demand {
    pub(super) fn is_met_by(&self, selection: &Guarantees) -> bool {
        !self.has_any.is_disjoint(selection) || !self.lacks_any.is_subset(selection)
    }

    /// Lets a selection also meet the demand by differing from `selection` in one of `guarantees`.
    pub(super) fn allow_changes<'g>(
        &mut self,
        guarantees: impl IntoIterator<Item = &'g Guarantee>,
        selection: &Guarantees,
    ) {
        for guarantee in guarantees {
            if selection.contains(guarantee) {
                self.lacks_any.insert(guarantee.clone());
            } else {
                self.has_any.insert(guarantee.clone());
            }
        }
    }
}

/// What a plan can choose from.
pub(super) struct Candidates {
    /// The guarantees that the program has already.
    pub declared: Guarantees,
    /// Those that a plan may add.
    pub optional: Guarantees,
    /// The names of all messages.
    pub messages: BTreeSet<String>,
    /// The messages that a `fifo … by` names.
    sorted: BTreeSet<String>,
    /// Each role or single node, with the guarantees of `serial` for it.
    roles: Vec<(String, Guarantees)>,
    prices: GuaranteePrices,
}

impl Candidates {
    pub(super) fn new(program: &Program, roles: &[DeclaredRole], prices: GuaranteePrices) -> Self {
        let name = |id: RelationId| program.relation(id).name.clone();
        let messages = BTreeSet::from_iter(program.message_relations().into_iter().map(name));
        let timers = BTreeSet::from_iter(program.environment.timers.iter().copied().map(name));

        let mut all = Guarantees::from_iter(program.node_ids().map(Guarantee::Serial));
        all.extend(Guarantee::among(Guarantee::Fifo, &messages));
        all.extend(Guarantee::among(Guarantee::Causal, &messages));
        for (short, long) in iproduct!(&timers, &timers).filter(|(short, long)| short != long) {
            all.insert(Guarantee::Shorter(short.clone(), long.clone()));
        }
        // `timely` excludes no finite run, so it cannot help an invariant.
        let judges_fair_runs = program.asks_for_confluence() || program.has(Feature::Finally);
        if !timers.is_empty() && judges_fair_runs {
            all.insert(Guarantee::Timely);
        }
        if program.has(Feature::Restarts) {
            all.extend(state_relations(program).map(name).chain(timers).map(Guarantee::Durable));
        }

        let declared = program.guarantees();
        let optional = &all - &declared;
        let sorted = program.sorted_messages().map(name).collect();
        let roles = serial_groups(program, roles);
        Candidates { declared, optional, messages, sorted, roles, prices }
    }

    /// Returns the cheapest selection that meets all demands, and that declarations can express.
    ///
    /// There are cubically many conditions for the latter, so each is added only once it is broken.
    pub(super) fn cheapest<'d>(
        &self,
        demands: impl IntoIterator<Item = &'d Demand>,
    ) -> Option<Guarantees> {
        let mut demands: BTreeSet<Demand> = demands.into_iter().cloned().collect();
        loop {
            let selection = self.solve(&demands)?;
            let mut broken = self.broken_conditions(&selection);
            if broken.is_empty() {
                return Some(selection);
            }
            demands.append(&mut broken);
        }
    }

    fn solve(&self, demands: &BTreeSet<Demand>) -> Option<Guarantees> {
        let mentioned = demands.iter().flat_map(|demand| demand.has_any.union(&demand.lacks_any));
        let optional = mentioned.filter(|guarantee| self.optional.contains(guarantee));
        let variables = Vec::from_iter(optional.sorted().dedup());

        let indices =
            |some: &Guarantees| variables.iter().positions(|&one| some.contains(one)).collect();
        let constraints = Vec::from_iter(demands.iter().map(|demand| SelectionConstraint {
            if_selected: indices(&demand.lacks_any),
            any_of: indices(&demand.has_any),
        }));
        let costs = Vec::from_iter(variables.iter().map(|guarantee| self.prices.of(guarantee)));

        let mut selection = self.declared.clone();
        for index in
            cheapest_selection(&costs, &constraints)?.into_iter().positions(|is_set| is_set)
        {
            selection.insert(variables[index].clone());
        }
        Some(selection)
    }

    /// Returns the reasons why no declarations have exactly these guarantees.
    fn broken_conditions(&self, selection: &Guarantees) -> BTreeSet<Demand> {
        let mut broken = BTreeSet::new();
        for (new, other) in iproduct!(selection.difference(&self.declared), selection) {
            for missing in self.consequences(new, other).difference(selection) {
                let lacks_any = [new.clone(), other.clone()].into();
                broken.insert(Demand { has_any: [missing.clone()].into(), lacks_any });
            }
        }
        broken
    }

    /// Returns the guarantees that come with two others, which may be the same. A cycle of timers
    /// makes one shorter than itself, which no selection can provide.
    fn consequences(&self, new: &Guarantee, other: &Guarantee) -> Guarantees {
        use Guarantee::{Causal, Fifo, Serial, Shorter};
        match (new, other) {
            // The list of a `fifo … by` cannot grow, so only `fifo;` adds to its connection.
            (Fifo(a, b), _)
                if new == other && (self.sorted.contains(a) || self.sorted.contains(b)) =>
            {
                Guarantee::among(Fifo, &self.messages)
            }
            (Fifo(a, b), Fifo(c, d)) if [a, b].contains(&c) || [a, b].contains(&d) => {
                Guarantee::among(Fifo, [a, b, c, d])
            }
            (Causal(a, b), Causal(c, d)) => Guarantee::among(Causal, [a, b, c, d]),
            (Shorter(a, b), Shorter(c, d)) if b == c => [Shorter(a.clone(), d.clone())].into(),
            (Shorter(a, b), Shorter(c, d)) if d == a => [Shorter(c.clone(), b.clone())].into(),
            (Serial(_), _) if new == other => {
                let roles = self.roles.iter().map(|(_, role)| role);
                roles.filter(|role| role.contains(new)).flatten().cloned().collect()
            }
            _ => Guarantees::new(),
        }
    }

    /// Returns the declarations that a program needs to have this selection.
    pub(super) fn plan(&self, selection: &Guarantees) -> DeclarationPlan {
        let added = selection - &self.declared;
        let mut declarations = Vec::new();
        for (text, guarantees) in self.declarations_for(selection) {
            let guarantees = &guarantees & &added;
            if !guarantees.is_empty() {
                declarations.push(PlannedDeclaration { text, guarantees, excludes: None });
            }
        }

        let price = added.iter().map(|guarantee| self.prices.of(guarantee)).sum();
        DeclarationPlan { declarations, price, selection: selection.clone() }
    }

    fn declarations_for(&self, selection: &Guarantees) -> Vec<(String, Guarantees)> {
        let mut lines = Vec::new();
        for (name, role) in &self.roles {
            lines.push((format!("serial {name};"), role & selection));
        }

        for names in connections(selection) {
            let has_sorted = names.iter().any(|&name| self.sorted.contains(name));
            let list =
                if has_sorted { String::new() } else { format!(" {}", names.iter().join(", ")) };
            lines.push((format!("fifo{list};"), Guarantee::among(Guarantee::Fifo, names)));
        }
        let causal = causal_messages(selection);
        let list = causal.iter().join(", ");
        lines.push((format!("causal {list};"), Guarantee::among(Guarantee::Causal, causal)));

        for guarantee in selection {
            let text = match guarantee {
                Guarantee::Shorter(short, long) if !has_timer_between(short, long, selection) => {
                    format!("timer {short} < {long};")
                }
                Guarantee::Timely => "timely;".to_string(),
                Guarantee::Durable(name) => format!("durable {name};"),
                _ => continue,
            };
            lines.push((text, [guarantee.clone()].into()));
        }
        lines
    }
}

fn has_timer_between(short: &str, long: &str, selection: &Guarantees) -> bool {
    selection.iter().any(|guarantee| {
        let Guarantee::Shorter(first, middle) = guarantee else { return false };
        first == short && selection.contains(&Guarantee::Shorter(middle.clone(), long.to_string()))
    })
}

/// Iterates over the relations that the user can name, and that a restart loses or resets.
fn state_relations(program: &Program) -> impl Iterator<Item = RelationId> {
    let inductive = program.rules_of_kind(RuleKind::Inductive);
    let reset = program.node_ids().flat_map(|node| program.boot_facts(node));

    // With unknown inputs, a fact with a body may exist for some values only.
    let heads = inductive.chain(&program.premises.initial).map(|rule| rule.head.relation);
    let relations = heads.chain(reset.map(|fact| fact.relation));
    relations.filter(|&id| !program.is_helper(id) && !program.is_edb(id))
}

/// The nodes of a role run the same code, so `serial` is for all of them or none.
fn serial_groups(program: &Program, roles: &[DeclaredRole]) -> Vec<(String, Guarantees)> {
    let role_of = |node| {
        let name = program.show_node(node);
        match roles.iter().find(|role| role.nodes.contains(&name)) {
            Some(role) => role.name.text.clone(),
            None => name,
        }
    };
    let members = program.node_ids().map(|node| (role_of(node), Guarantee::Serial(node)));
    members.into_grouping_map().collect::<Guarantees>().into_iter().sorted().collect()
}
