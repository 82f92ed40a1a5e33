//! States what the runs show, and asks the first question about each of its conditions.

use super::clauses::{Action, Clause, Literal, matching};
use super::reasons::{Explanation, Question, Search};
use super::support::{Derivation, Scope};
use super::words::distinct;
use crate::provenance::Pattern;
use dedalus::program::{Fact, LocatedFact, Promise, Property, RelationId, Value};
use dedalus::source::Span;
use semantics::eval::naive::Binding;
use semantics::snapshot::located;

#[derive(Default)]
pub struct Claim {
    pub rule: Option<Span>,
    pub conditions: Vec<String>,
    /// The facts that the conditions are about.
    pub patterns: Vec<Pattern>,
    pub nodes: Vec<Value>,
    /// The relations of the conditions, and the stored ones behind them.
    pub watched: Vec<RelationId>,
    /// Of two runs, the one that needs no reasons because only the other has a fault.
    pub faultless: Option<usize>,
    /// Whether the conditions hold forever, or again and again.
    is_lasting: bool,
    /// Whether a `finally` or `converge` property is violated.
    pub is_liveness: bool,
    /// For such a property, the facts that should not hold and those that should, each with the
    /// index of its topic.
    pub unwanted: Vec<(usize, Fact)>,
    pub wanted: Vec<(usize, Pattern)>,
    /// The values that the tests of the property compare.
    pub compared: Vec<Value>,
    /// If the relation of a `finally` is false, the conditions of the rule that comes closest to
    /// deriving it.
    pub closest: Option<Box<Claim>>,
}

impl Claim {
    pub fn state(explanation: &mut Explanation<'_>) -> Claim {
        let Explanation { clauses, runs, .. } = *explanation;
        let mut claim = Claim::default();
        match (runs[0].recorded.property, runs[0].recorded.fact) {
            (Some((property, _)), _) => claim.violation(explanation, property),
            (_, Some(fact)) if runs.len() == 2 => claim.divergence(explanation, fact),
            _ => claim.watched.extend(&clauses.stored),
        }
        let read: Vec<RelationId> = claim.patterns.iter().map(|pattern| pattern.relation).collect();
        let views = read.iter().filter(|read| !clauses.stored.contains(read));
        let behind: Vec<RelationId> = views.flat_map(|&view| clauses.reads(view)).collect();
        let stored = behind.iter().filter(|read| clauses.stored.contains(read));
        claim.watched.extend(distinct(read.iter().chain(stored).copied()));
        claim
            .watched
            .retain(|&id| !clauses.is_generated(id) && !clauses.program.relation(id).observer);
        claim.conditions = distinct(claim.conditions);
        let is_passing = behind.iter().any(|id| clauses.events.contains(id));
        let is_busy = runs[0].steps.iter().any(|step| step.in_loop && !step.is_idle());
        if claim.is_lasting
            && runs.len() == 1
            && (runs[0].loop_changes_state() || is_passing && is_busy)
        {
            claim.conditions.push("this recurs in each repetition of the loop".to_string());
        }
        claim
    }

    fn divergence(&mut self, explanation: &mut Explanation<'_>, contested: &LocatedFact) {
        let Explanation { clauses, runs, .. } = *explanation;
        let fact = located(clauses.program, contested.node, &contested.fact);
        let holding = usize::from(!runs[0].last.contains(&fact) && runs[1].last.contains(&fact));
        let lacking = 1 - holding;
        self.faultless = (0..2).find(|&run| !runs[run].has_faults() && runs[1 - run].has_faults());
        if self.faultless != Some(lacking) {
            let any = clauses.any(fact.relation, Some(fact.values[0]));
            if let Some(rival) = matching(&runs[lacking].last, &any)
                .find(|other| !runs[holding].last.contains(other))
            {
                self.present(explanation, lacking, runs[lacking].snapshot(), rival);
            }
            self.is_lasting = true;
            self.absent(explanation, lacking, Pattern::of(&fact));
        }
        self.is_lasting = true;
        if self.faultless != Some(holding) {
            self.present(explanation, holding, runs[holding].snapshot(), &fact);
        }
        let node = clauses.program.show_node(contested.node);
        let [one, other] = [holding, lacking].map(|run| ["A", "B"][run]);
        let comes_and_goes = runs[lacking].steps.iter().any(|step| {
            step.in_loop
                && step.node == fact.values[0]
                && step.record.derived.contains(&contested.fact)
        });
        let contrast = if comes_and_goes { "it comes and goes forever" } else { "not" };
        self.conditions = vec![format!(
            "{node} ends with {} in run {one}, but {contrast} in run {other}",
            clauses.fact(&fact)
        )];
    }

    fn violation(&mut self, explanation: &mut Explanation<'_>, property: Property) {
        let Explanation { clauses, runs, .. } = *explanation;
        self.is_liveness = property.kind.is_eventual();
        self.is_lasting = self.is_liveness;
        let any = clauses.any(property.relation, None);
        let Some(fact) = matching(&runs[0].last, &any).next() else {
            self.absent(explanation, 0, any.clone());
            if self.is_liveness {
                self.closest_rule(explanation, &any);
            }
            return;
        };
        match self.derivation(explanation, fact) {
            Some((scope, derivation)) if !clauses.stored.contains(&fact.relation) => {
                self.rule = matches!(property.promise, None | Some(Promise::Lemma))
                    .then_some(derivation.0.span);
                self.body(explanation, scope, derivation);
            }
            _ if clauses.is_generated(fact.relation) => self.rule = Some(property.span),
            _ => self.present(explanation, 0, runs[0].snapshot(), fact),
        }
    }

    /// Cites the rule that comes closest to deriving a missing fact from the snapshot, with the
    /// condition that fails.
    fn closest_rule(&mut self, explanation: &mut Explanation<'_>, wanted: &Pattern) {
        let Explanation { clauses, runs, .. } = *explanation;
        let scope = runs[0].snapshot();
        if clauses.is_generated(wanted.relation)
            || !clauses.of(wanted.relation).all(Clause::observes)
        {
            return;
        }
        let failures = clauses.of(wanted.relation).filter_map(|clause| {
            let (at, bindings) =
                clauses.solve(clause, clause.start(wanted, None)?, scope.facts).err()?;
            Some((clause, at, bindings.into_iter().next()?))
        });
        let progress = |(clause, at, binding): &(&Clause, usize, Binding)| {
            let node = clause.body[*at].pattern(binding).and_then(|pattern| pattern.values[0]);
            let is_running = node.is_none_or(|node| !runs[0].has_crashed(node));
            (*at, is_running)
        };
        let Some((clause, at, binding)) = failures.max_by_key(progress) else { return };

        let mut closest = Claim { is_liveness: true, is_lasting: true, ..Claim::default() };
        closest.literals(explanation, scope, clause, &clause.body[..at], &binding);
        closest.failure(explanation, clause, &clause.body[at], &binding);

        let rules = distinct(clauses.of(wanted.relation).map(|rule| rule.span)).len();
        if rules > 1 {
            self.conditions.push(format!("none of its {rules} rules gets further than this one"));
        }
        self.rule = Some(clause.span);
        self.conditions.append(&mut closest.conditions);
        self.closest = Some(Box::new(closest));
    }

    /// Adds the conditions that make a literal false in the last snapshot.
    fn failure(
        &mut self,
        explanation: &mut Explanation<'_>,
        clause: &Clause,
        literal: &Literal,
        binding: &Binding,
    ) {
        let Explanation { clauses, runs, .. } = *explanation;
        let run = &runs[0];
        let Some(pattern) = literal.pattern(binding) else {
            self.compared.extend(
                literal.variables().iter().filter_map(|variable| binding[variable.0 as usize]),
            );
            let operands = clauses.operands(clause, literal, binding);
            if !operands.is_empty() {
                self.conditions
                    .push(format!("{} fails with {operands}", clauses.quote(literal.span()).text));
            }
            return;
        };

        let is_generated = clauses.is_generated(pattern.relation);
        if let Some(blocker) = matching(&run.last, &pattern).next() {
            if !is_generated {
                self.present(explanation, 0, run.snapshot(), blocker);
            }
            if let Some((scope, derivation)) = self.derivation(explanation, blocker)
                && derivation.0.observes()
            {
                self.body(explanation, scope, derivation);
            }
        } else if let Some(node) = pattern.values[0]
            && run.has_crashed(node)
        {
            self.conditions.push(format!("{} has crashed", clauses.program.show_value(node)));
        } else if !is_generated {
            self.absent(explanation, 0, pattern);
        }
    }

    /// Returns how a fact of the last snapshot is derived: in the latest step of its node that has
    /// it, or else from the snapshot.
    fn derivation<'a>(
        &self,
        explanation: &Explanation<'a>,
        fact: &Fact,
    ) -> Option<(Scope<'a>, Derivation<'a>)> {
        let Explanation { clauses, runs, .. } = *explanation;
        let in_step = runs[0].latest_with(fact).map(|step| runs[0].scope(step));
        let mut scopes = in_step
            .filter(|_| clauses.events.contains(&fact.relation))
            .into_iter()
            .chain([runs[0].snapshot()])
            .chain(in_step);
        scopes.find_map(|scope| {
            Some((scope, clauses.derivations(scope, fact, &[Action::Derive]).next()?))
        })
    }

    fn body<'a>(
        &mut self,
        explanation: &mut Explanation<'a>,
        scope: Scope<'a>,
        (clause, bindings): Derivation<'a>,
    ) {
        self.literals(explanation, scope, clause, &clause.body, &bindings[0]);
    }

    /// Lists some literals of a clause that hold, apart from those that only test a role or a
    /// constant.
    fn literals(
        &mut self,
        explanation: &mut Explanation<'_>,
        scope: Scope<'_>,
        clause: &Clause,
        literals: &[Literal],
        binding: &Binding,
    ) {
        let clauses = explanation.clauses;
        let program = clauses.program;
        let is_static = program.static_relations();
        let mut literals: Vec<&Literal> = literals.iter().collect();
        literals.sort_by_key(|literal| literal.span().start);
        for literal in literals {
            let text = clauses.quote(literal.span()).text;
            let is_written = literal.span().start > clause.span.start;
            let Some(pattern) = literal.pattern(binding) else {
                self.compared.extend(
                    literal.variables().iter().filter_map(|variable| binding[variable.0 as usize]),
                );
                let operands = clauses.operands(clause, literal, binding);
                // A test that `converge` generates has the position of a name.
                let is_shown =
                    is_written && !operands.is_empty() && text.contains(char::is_uppercase);
                self.conditions.extend(is_shown.then(|| format!("{text} with {operands}")));
                continue;
            };
            // Lemmas and the conditions on one moment read copies of the user's relations.
            let remembered =
                program.premises.seen.iter().find(|(helper, _)| *helper == pattern.relation);
            let relation = remembered.map_or(program.original(pattern.relation), |pair| pair.1);
            let found = matching(scope.facts, &pattern).next().filter(|_| literal.is_positive());
            let is_constant =
                is_static[relation.0 as usize] && !program.relation(relation).observer;
            let is_role =
                pattern.values[1..].iter().flatten().all(|&value| program.node_of(value).is_some());
            let is_open =
                pattern.values.len() > 1 && pattern.values[1..].iter().all(Option::is_none);
            match (found, clauses.is_generated(relation)) {
                (Some(fact), false) if is_constant && !is_role => self.conditions.push(format!(
                    "{} has {}",
                    program.show_value(fact.values[0]),
                    clauses.fact(fact)
                )),
                _ if is_constant => {}
                (Some(fact), true) => self
                    .derivation(explanation, fact)
                    .into_iter()
                    .for_each(|(scope, inner)| self.body(explanation, scope, inner)),
                // An atom such as `clock(#B, _)` only picks a further node.
                (Some(fact), false) if self.is_lasting && !self.nodes.is_empty() && is_open => {
                    self.add(explanation, 0, &Pattern { relation, ..Pattern::of(fact) }, "has");
                }
                (Some(fact), false) => {
                    self.present(explanation, 0, scope, &Fact { relation, ..fact.clone() })
                }
                (None, true) => {
                    if is_written {
                        if self.is_liveness {
                            self.wanted.push((explanation.topics.len(), pattern.clone()));
                            explanation.start_topic(0, &text, true);
                        }
                        self.conditions.push(text);
                    }
                    self.patterns.push(pattern.clone());
                }
                (None, false) => {
                    self.absent(explanation, 0, Pattern { relation, ..pattern.clone() })
                }
            }
        }
    }

    /// Adds a condition, to which the next questions belong.
    fn add(
        &mut self,
        explanation: &mut Explanation<'_>,
        run: usize,
        pattern: &Pattern,
        verb: &str,
    ) {
        let clauses = explanation.clauses;
        let environment = &clauses.program.environment;
        let holds = !verb.ends_with(" no");
        let what = clauses.pattern(pattern);
        let condition = match pattern.values[0] {
            _ if environment.unlocated.contains(&pattern.relation) => format!("{what} is {holds}"),
            Some(node) => {
                self.nodes.push(node);
                let verb = if !holds && environment.crashed == Some(pattern.relation) {
                    "has not"
                } else {
                    verb
                };
                format!("{} {verb} {what}", clauses.program.show_value(node))
            }
            None => format!("no node has {what}"),
        };
        explanation.start_topic(run, &condition, holds);
        self.conditions.push(condition);
        self.patterns.push(pattern.clone());
    }

    fn absent(&mut self, explanation: &mut Explanation<'_>, run: usize, pattern: Pattern) {
        // If another node has this row, the one that stands in its place here says more.
        let elsewhere = self.patterns.last().filter(|last| {
            last.relation == pattern.relation && last.values[1..] == pattern.values[1..]
        });
        let peer = elsewhere.and_then(|last| last.values[0]);
        // A condition beside an event is read in the step of that event, which may itself store the
        // fact.
        let is_past = matching(&explanation.runs[run].last, &pattern).next().is_some();
        self.add(explanation, run, &pattern, if is_past { "had no" } else { "has no" });
        if let Some(values) = pattern.values.iter().copied().collect() {
            let fact = Fact { relation: pattern.relation, values };
            let group = explanation.clauses.group(&fact);
            let slot = group.unwrap_or_else(|| explanation.clauses.slot(&fact));
            let rival =
                matching(&explanation.runs[run].last, &slot).find(|other| !pattern.matches(other));
            if let (Some(rival), Some(_), Some(condition)) =
                (rival, peer, self.conditions.last_mut())
            {
                let node = explanation.clauses.program.show_value(rival.values[0]);
                *condition = format!("{node} has {} instead", explanation.clauses.fact(rival));
            }
        }
        if self.is_liveness {
            self.wanted.push((explanation.topics.len() - 1, pattern));
        } else if self.is_lasting
            || !explanation.clauses.program.relation(pattern.relation).observer
        {
            let search = Search {
                begin: 0,
                end: explanation.runs[run].steps.len(),
                is_deep: self.is_lasting,
            };
            explanation.ask(Question::Lacks(pattern, search));
        }
    }

    /// Adds the condition that a fact holds. A view is opened until stored facts are reached.
    fn present(
        &mut self,
        explanation: &mut Explanation<'_>,
        number: usize,
        scope: Scope<'_>,
        fact: &Fact,
    ) {
        let Explanation { clauses, runs, .. } = *explanation;
        let run = &runs[number];
        let end = run.steps.len();
        let is_current = scope.facts.contains(fact);
        self.add(explanation, number, &Pattern::of(fact), if is_current { "has" } else { "had" });
        if self.is_liveness {
            return self.unwanted.push((explanation.topics.len() - 1, fact.clone()));
        }

        let support = clauses.behind(scope, fact);
        let is_passing = clauses.events.contains(&fact.relation)
            && (!self.is_lasting || support.facts.is_empty());
        let is_gone =
            !clauses.stored.contains(&fact.relation) && (!is_current || !support.reads_state());
        if (is_passing || is_gone)
            && let Some(step) = run.latest_with(fact)
        {
            return explanation.ask(Question::Derives(step, fact.clone()));
        }
        if !support.absent.is_empty() && (!self.is_lasting || support.facts.is_empty()) {
            explanation.ask(Question::View(fact.clone(), self.is_lasting));
        }
        let mut stored = if clauses.stored.contains(&fact.relation) {
            vec![fact.clone()]
        } else {
            support.facts
        };
        stored.sort_by_key(|one| run.writer(one, end).is_none());
        for one in stored.into_iter().take(if self.is_lasting { 1 } else { 2 }) {
            self.nodes.push(one.values[0]);
            explanation.ask(Question::Has(one.clone(), end));
            if self.is_lasting {
                explanation.ask(Question::Stays(one, fact.relation));
            }
        }
        // A tombstone that was refused or removed keeps a view true.
        for missing in support
            .absent
            .into_iter()
            .filter(|one| self.is_lasting && clauses.stored.contains(&one.relation))
        {
            explanation.ask(Question::Lacks(missing, Search { begin: 0, end, is_deep: false }));
        }
    }
}
