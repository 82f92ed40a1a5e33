//! Sums up the cases of a search in few and short conditions. No verdict depends on this.

use super::instance::{Sample, TracedInstance};
use super::sampler::Sampler;
use super::search::SampleSearcher;
use super::{CaseGroup, DecidedCase};
use crate::answer::{ProblemAnswer, Verdict, replay_violation};
use crate::problem::Goal;
use crate::read::open::OpenProgram;
use path_conditions::condition::PathCondition;
use path_conditions::domain::Point;
use path_conditions::solver::{CaseSolver, radius};
use path_conditions::widening::Borders;
use semantics::budget::Budget;
use std::collections::BTreeMap;

/// The maximum number of queries to the solver for each summary.
const MAX_QUERIES: u64 = 4000;

/// The maximum number of further cases that are searched to widen the condition of a
/// counterexample.
const MAX_NEIGHBORS: usize = 48;

/// The maximum number of transitions of all these searches.
const NEIGHBOR_TRANSITIONS: usize = 1 << 15;

/// Cases with one verdict.
struct Group {
    /// For each `maybe` fact, whether it is present, or `None` if it can be either.
    is_present: Vec<Option<bool>>,
    condition: PathCondition,
    /// The index of the first case.
    first: usize,
    size: usize,
}

/// The cases of a finished search.
pub(super) struct Summary<'s, 'o> {
    pub open: &'o OpenProgram,
    pub cases: &'s [DecidedCase],
    /// The cases that the assumptions exclude, which a condition is free to include.
    pub excluded: BTreeMap<Vec<bool>, Vec<PathCondition>>,
    pub sampler: &'s mut Sampler<'o>,
}

impl Summary<'_, '_> {
    /// Merges cases that have the same verdict, where one condition can describe them.
    pub(super) fn groups(&mut self) -> Vec<CaseGroup> {
        let mut choices: BTreeMap<&[bool], Vec<usize>> = BTreeMap::new();
        for (index, case) in self.cases.iter().enumerate() {
            choices.entry(&case.sample.is_present).or_default().push(index);
        }

        let last_query = self.sampler.solver.queries + MAX_QUERIES;
        let mut groups = Vec::new();
        for indices in choices.values() {
            groups.extend(self.merge_values(indices, last_query));
        }
        for fact in 0..self.open.distinct.facts.len() {
            groups = self.merge_presence(groups, fact);
        }

        groups.sort_by_key(|group| group.first);
        let describe = |group: Group| CaseGroup {
            conditions: self.show(&group.is_present, &group.condition),
            valuation: self.cases[group.first].valuation.clone(),
            verdict: self.cases[group.first].verdict,
            size: group.size,
        };
        groups.into_iter().map(describe).collect()
    }

    /// Merges the cases with these indices, which are those of one choice of the `maybe` facts.
    fn merge_values(&mut self, indices: &[usize], last_query: u64) -> Vec<Group> {
        let cases = self.cases;
        let choice = &cases[indices[0]].sample.is_present;
        let is_present = self.relevant_presence(choice);
        let group = |first, size, condition| Group {
            is_present: is_present.clone(),
            condition,
            first,
            size,
        };

        let mut by_verdict: BTreeMap<Verdict, Vec<Group>> = BTreeMap::new();
        for &index in indices {
            let DecidedCase { verdict, condition, .. } = &cases[index];
            by_verdict.entry(*verdict).or_default().push(group(index, 1, condition.clone()));
        }
        if by_verdict.len() == 1 && self.sampler.is_complete(choice) {
            return vec![group(indices[0], indices.len(), PathCondition::default())];
        }

        let borders = Borders::new(indices.iter().map(|&index| &cases[index].condition));
        let mut groups = Vec::new();
        for singles in by_verdict.into_values() {
            groups.extend(self.widen_groups(unite_ranges(singles), &borders, last_query));
        }
        groups
    }

    /// Widens each group, which then absorbs the later ones that it includes. All must have the
    /// same verdict and `maybe` facts. Once the budget is spent, the rest stay as they are.
    fn widen_groups(
        &mut self,
        mut remaining: Vec<Group>,
        borders: &Borders,
        last_query: u64,
    ) -> Vec<Group> {
        let sample_of = |group: &Group| &self.cases[group.first].sample;
        let choice = &sample_of(&remaining[0]).is_present;
        let mut alike = self.excluded.get(choice).cloned().unwrap_or_default();
        alike.extend(remaining.iter().map(|group| group.condition.clone()));

        let domain = &self.open.domain;
        let solver = &mut self.sampler.solver;
        let budget = solver.budget.clone();
        let mut groups = Vec::new();
        while !remaining.is_empty() && solver.queries < last_query && budget.check().is_ok() {
            let mut implies = |inner: &PathCondition, outer: &[PathCondition]| {
                solver.queries < last_query && solver.any_point(inner, outer) == Ok(None)
            };
            let mut group = remaining.remove(0);
            let point = &sample_of(&group).point;
            let is_covered = &mut |wider: &PathCondition| implies(wider, &alike);
            let wide = [borders.widen(&group.condition, point, domain, &budget, is_covered)];

            let mut includes = |other: &mut Group| {
                wide[0].holds_at(&sample_of(other).point) && implies(&other.condition, &wide)
            };
            if includes(&mut group) {
                let absorbed = remaining.extract_if(.., includes);
                group.size += absorbed.map(|other| other.size).sum::<usize>();
                group.condition = wide[0].clone();
            }
            groups.push(group);
        }
        groups.extend(remaining);
        groups
    }

    /// Merges the groups that differ only in whether one `maybe` fact is present.
    fn merge_presence(&self, groups: Vec<Group>, fact: usize) -> Vec<Group> {
        let mut merged: BTreeMap<_, Group> = BTreeMap::new();
        for group in groups {
            let mut others = group.is_present.clone();
            others[fact] = None;
            let key = (others, group.condition.clone(), self.cases[group.first].verdict);
            let Some(twin) = merged.get_mut(&key) else {
                merged.insert(key, group);
                continue;
            };
            if twin.is_present[fact] != group.is_present[fact] {
                twin.is_present[fact] = None;
            }
            twin.first = twin.first.min(group.first);
            twin.size += group.size;
        }
        merged.into_values().collect()
    }

    /// Returns conditions under which the goals that `answer` refutes for a case are certain to
    /// fail.
    pub(super) fn cause(
        &mut self,
        case: &DecidedCase,
        answer: &ProblemAnswer,
        searcher: &SampleSearcher<'_>,
    ) -> Vec<String> {
        let Sample { is_present, point } = &case.sample;
        let siblings = self.cases.iter().filter(|other| other.sample.is_present == *is_present);
        let unlike = siblings.filter(|other| !other.verdict.is_negative());
        let solver = &mut self.sampler.solver;
        let mut neighborhood = Neighborhood {
            searcher,
            case,
            goals: answer.goals.iter().filter(|&goal| answer.known.status(goal).fails()).collect(),
            alike: self.excluded.get(is_present).cloned().unwrap_or_default(),
            unlike: unlike
                .map(|case| (case.sample.point.clone(), case.condition.clone()))
                .collect(),
            searches_left: MAX_NEIGHBORS,
            transitions_left: NEIGHBOR_TRANSITIONS,
            last_query: solver.queries + MAX_QUERIES,
            solver,
        };
        let own = neighborhood.condition_of_runs(&case.sample, answer);
        let mut condition = own.unwrap_or_else(|| case.condition.clone());
        neighborhood.alike.push(condition.clone());

        // The first round discovers the neighbors, whose borders help the second.
        let domain = &self.open.domain;
        let budget = neighborhood.solver.budget.clone();
        for _ in 0..2 {
            let unlike = neighborhood.unlike.iter().map(|(_, condition)| condition);
            let borders = Borders::new(neighborhood.alike.iter().chain(unlike));
            let start = borders.enclose(&condition, point, domain);
            let is_covered = &mut |wider: &PathCondition| neighborhood.covers(wider);
            let wide = borders.widen(&start, point, domain, &budget, is_covered);
            if neighborhood.has_budget() {
                condition = wide;
            }
        }
        self.show(&self.relevant_presence(is_present), &condition)
    }

    /// Forgets the presence of those `maybe` facts that cannot matter.
    fn relevant_presence(&self, is_present: &[bool]) -> Vec<Option<bool>> {
        let mut relevant = vec![None; is_present.len()];
        for &fact in self.sampler.varying_facts() {
            relevant[fact] = Some(is_present[fact]);
        }
        relevant
    }

    fn show(&self, is_present: &[Option<bool>], condition: &PathCondition) -> Vec<String> {
        let mut texts = Vec::new();
        for (fact, is_present) in self.open.distinct.facts.iter().zip(is_present) {
            match is_present {
                Some(true) => texts.push(fact.to_string()),
                Some(false) => texts.push(format!("notin {fact}")),
                None => {}
            }
        }
        texts.extend(condition.show(&self.open.domain));
        texts
    }
}

/// Unites groups such as `?n == 1`, `?n == 2` and so on. Endless cases mostly look like this, and
/// after a timeout, there is no time to ask the solver about each.
fn unite_ranges(mut groups: Vec<Group>) -> Vec<Group> {
    groups.sort_by(|a, b| a.condition.cmp(&b.condition));
    let mut united: Vec<Group> = Vec::new();
    for group in groups {
        if let Some(last) = united.last_mut()
            && let Some(union) = last.condition.union_with_next(&group.condition)
        {
            last.condition = union;
            last.first = last.first.min(group.first);
            last.size += group.size;
        } else {
            united.push(group);
        }
    }
    united.sort_by_key(|group| group.first);
    united
}

/// The cases around a counterexample, which are searched on demand.
struct Neighborhood<'n, 'o> {
    searcher: &'n SampleSearcher<'n>,
    solver: &'n mut CaseSolver<'o>,
    case: &'n DecidedCase,
    /// The goals that the counterexample refutes.
    goals: Vec<Goal>,
    /// The cases in which these goals fail too, or which the assumptions exclude.
    alike: Vec<PathCondition>,
    /// The other cases, each with its sample.
    unlike: Vec<(Point, PathCondition)>,
    searches_left: usize,
    transitions_left: usize,
    last_query: u64,
}

impl Neighborhood<'_, '_> {
    fn has_budget(&self) -> bool {
        self.solver.queries < self.last_query && self.solver.budget.check().is_ok()
    }

    /// Returns whether the goals are found to fail for all values that satisfy a condition.
    fn covers(&mut self, condition: &PathCondition) -> bool {
        while self.has_budget() && !self.unlike.iter().any(|(point, _)| condition.holds_at(point)) {
            match self.solver.any_point(condition, &self.alike) {
                Ok(None) => return true,
                Ok(Some(_)) => {}
                Err(_limit) => return false,
            }
            if self.searches_left == 0 || self.transitions_left <= 2 * self.case.transitions {
                return false;
            }

            let start = radius(&self.case.sample.point);
            let Ok(Some(point)) = self.solver.smallest_point(condition, &self.alike, start) else {
                return false;
            };
            if self.unlike.iter().any(|(_, unlike)| unlike.holds_at(&point)) {
                return false;
            }
            self.searches_left -= 1;
            if self.search(point).is_none() {
                return false;
            }
        }
        false
    }

    /// Adds the case of a point. Returns `None` if the program has an error there.
    fn search(&mut self, point: Point) -> Option<()> {
        let sample = Sample { point, ..self.case.sample.clone() };
        let max_transitions = self.transitions_left.min(self.solver.budget.max_transitions);
        let max_facts = NEIGHBOR_TRANSITIONS.min(self.solver.budget.max_facts);
        let budget = Budget { max_transitions, max_facts, ..self.solver.budget.clone() };
        let instance = TracedInstance::new(self.searcher.open, sample.clone()).ok()?;
        let searched = self.searcher.search(instance, &budget, &mut |_| ()).ok()?;

        let Some(answer) = &searched.answer else {
            if searched.instance.is_excluded() {
                self.alike.push(searched.condition);
            } else {
                self.unlike.push((sample.point, searched.condition));
            }
            return Some(());
        };

        let spent = match answer.verdict {
            Verdict::Inconclusive => self.transitions_left,
            _ => answer.known.statistics.transitions,
        };
        self.transitions_left = self.transitions_left.saturating_sub(spent);
        if self.goals.iter().all(|&goal| answer.known.status(goal).fails()) {
            self.alike.push(self.condition_of_runs(&sample, answer).unwrap_or(searched.condition));
        } else {
            self.unlike.push((sample.point, searched.condition));
        }
        Some(())
    }

    /// Returns the path condition of the counterexamples alone, without the rest of their search.
    /// Returns `None` unless each goal is refuted by one run, which `reachable` is not, for
    /// example.
    fn condition_of_runs(&self, sample: &Sample, answer: &ProblemAnswer) -> Option<PathCondition> {
        if sample.point.is_empty() {
            return None;
        }
        let instance = TracedInstance::new(self.searcher.open, sample.clone()).ok()?;
        let program = instance.logging_program()?;
        for goal in &self.goals {
            let index = goal.property()?;
            let run =
                answer.violations.iter().find(|run| run.property == program.properties[index])?;
            replay_violation(program, index, &run.schedule, &self.solver.budget).ok()?;
        }
        Some(instance.condition(&self.solver.budget))
    }
}
