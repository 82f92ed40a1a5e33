//! The rules as the user wrote them. A rule for a table writes its row, and a `once` rule sends its
//! message, whereas in the checked program both derive a helper. All atoms get their location as
//! first term, so that steps and snapshots are read alike.

use crate::provenance::Pattern;
use crate::provenance::rules::{equal, of_negated};
use dedalus::program::columns::Change;
use dedalus::program::{
    Atom, Condition, Destination, Expr, Fact, HeadTerm, Kind, NegatedAtom, NegatedTerm, Program,
    RelationId, Rule, RuleKind, Term, Value, VariableId,
};
use dedalus::source::{SourceMap, Span};
use semantics::eval::naive::{
    Binding, add_member, match_atom, matches_term, of_relation, row, satisfying,
};
use semantics::eval::scalar;
use std::cell::Cell;
use std::collections::BTreeSet;

pub type Facts = BTreeSet<Fact>;
pub type Relations = BTreeSet<RelationId>;

/// The number of facts that all joins of one trace may look at. After that, it has fewer reasons.
const MAX_WORK: usize = 500_000;

/// What a clause does with its head.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Derive,
    Write,
    Delete,
    Send,
}

pub enum Literal {
    Positive(Atom),
    Negative(NegatedAtom),
    /// A rule with a single condition, whose position it has.
    Test(Box<Rule>),
}

pub struct Clause {
    pub action: Action,
    pub target: RelationId,
    /// The columns of the head, apart from aggregates and those that it leaves as they are.
    head: Vec<Option<Expr>>,
    /// The node that evaluates it, unless it reads a snapshot.
    place: Option<Term>,
    /// The trigger comes first, and then the guards in the order of the text, as far as their
    /// variables allow.
    pub body: Vec<Literal>,
    pub variables: Vec<String>,
    /// Whether one fact results from many matches, through an aggregate or a merge.
    pub gathers: bool,
    /// The rule, if its head has aggregates.
    aggregating: Option<Rule>,
    pub span: Span,
}

/// The matches of a body, or else the index of the furthest literal that fails and the bindings
/// with which it does.
pub type Matches = Result<Vec<Binding>, (usize, Vec<Binding>)>;

pub struct Clauses<'a> {
    pub program: &'a Program,
    pub sources: &'a SourceMap,
    /// Sorted by their targets.
    pub all: Vec<Clause>,
    /// The `may` and `must` rules, whose targets are the inputs.
    pub offers: Vec<Clause>,
    /// The `delete` rules of timers.
    pub cancellations: Vec<Clause>,
    /// Tables, kept relations, history, and the heads of `@next` rules.
    pub stored: Relations,
    /// Messages, timers and inputs.
    pub arriving: Relations,
    /// These and the helpers that a step derives from them, unless they are stored.
    pub events: Relations,
    /// The other relations that can change.
    pub varying: Relations,
    generated: Relations,
    work: Cell<usize>,
}

fn evaluate(expr: &Expr, binding: &Binding) -> Option<Value> {
    expr.variables().all(|variable| binding[variable.0 as usize].is_some()).then_some(())?;
    scalar::evaluate(expr, &|variable| binding[variable.0 as usize].unwrap_or(Value::Int(0))).ok()
}

fn expression(term: Term) -> Option<Expr> {
    match term {
        Term::Constant(value) => Some(Expr::Constant(value)),
        Term::Variable(variable) => Some(Expr::Variable(variable)),
        Term::Anonymous => None,
    }
}

pub fn matching<'f>(facts: &'f Facts, pattern: &Pattern) -> impl Iterator<Item = &'f Fact> {
    of_relation(facts, pattern.relation).filter(|fact| pattern.matches(fact))
}

impl Literal {
    pub fn relation(&self) -> Option<RelationId> {
        match self {
            Literal::Positive(Atom { relation, .. })
            | Literal::Negative(NegatedAtom { relation, .. }) => Some(*relation),
            Literal::Test(_) => None,
        }
    }

    pub fn is_positive(&self) -> bool {
        matches!(self, Literal::Positive(_))
    }

    /// Whether it is a positive atom of one of these relations.
    pub fn needs(&self, relations: &Relations) -> bool {
        matches!(self, Literal::Positive(atom) if relations.contains(&atom.relation))
    }

    pub fn span(&self) -> Span {
        match self {
            Literal::Positive(Atom { span, .. }) | Literal::Negative(NegatedAtom { span, .. }) => {
                *span
            }
            Literal::Test(rule) => rule.span,
        }
    }

    /// Returns the columns of an atom, or the operands of a test.
    fn operands(&self) -> Vec<Option<Expr>> {
        let negated = |term: &NegatedTerm| {
            if let NegatedTerm::Expr(expr) = term { Some(expr.clone()) } else { None }
        };
        match self {
            Literal::Positive(atom) => atom.terms.iter().copied().map(expression).collect(),
            Literal::Negative(atom) => atom.terms.iter().map(negated).collect(),
            Literal::Test(rule) => match &rule.conditions[0] {
                Condition::Compare { left, right, .. } => {
                    vec![Some(left.clone()), Some(right.clone())]
                }
                Condition::Bind { variable, value, .. } => {
                    vec![Some(Expr::Variable(*variable)), Some(value.clone())]
                }
                Condition::Member { pattern, value, .. } => {
                    pattern.exprs().into_iter().chain([value]).cloned().map(Some).collect()
                }
            },
        }
    }

    /// Returns the variables that it reads, apart from a location.
    pub fn variables(&self) -> Vec<VariableId> {
        self.operands()
            .iter()
            .skip(self.relation().is_some().into())
            .flatten()
            .flat_map(Expr::variables)
            .collect()
    }

    pub fn binds(&self) -> Vec<VariableId> {
        match self {
            Literal::Positive(_) => {
                self.operands().iter().flatten().flat_map(Expr::variables).collect()
            }
            Literal::Negative(_) => Vec::new(),
            Literal::Test(rule) => match &rule.conditions[0] {
                Condition::Compare { .. } => Vec::new(),
                Condition::Bind { variable, .. } => vec![*variable],
                Condition::Member { pattern, .. } => pattern.binds(),
            },
        }
    }

    /// Returns the facts that an atom stands for, as far as its variables are bound.
    pub fn pattern(&self, binding: &Binding) -> Option<Pattern> {
        let values: Vec<_> =
            self.operands().into_iter().map(|expr| evaluate(&expr?, binding)).collect();
        let open = |at: usize| match self {
            Literal::Positive(atom) => match atom.terms[at] {
                Term::Variable(own) => Some(own.0),
                _ => None,
            },
            Literal::Negative(atom) => match atom.terms[at] {
                NegatedTerm::Existential(own) => Some(own),
                NegatedTerm::Expr(_) => None,
            },
            Literal::Test(_) => None,
        };
        let equal = equal(values.len(), &|at| open(at).filter(|_| values[at].is_none()));
        Some(Pattern { relation: self.relation()?, values, equal })
    }

    /// Returns the extensions of a binding with which it holds.
    pub fn extend(&self, binding: &Binding, facts: &Facts) -> Vec<Binding> {
        match self {
            Literal::Positive(atom) => of_relation(facts, atom.relation)
                .filter_map(|fact| match_atom(atom, fact, binding))
                .collect(),
            Literal::Negative(atom) => {
                let denied = of_negated(atom, binding);
                Vec::from_iter(
                    denied
                        .filter(|denied| matching(facts, denied).next().is_none())
                        .map(|_| binding.clone()),
                )
            }
            Literal::Test(rule) => {
                // The head may have fixed a variable that this condition binds.
                let agrees = |new: &Binding| {
                    binding.iter().zip(new).all(|(old, new)| old.is_none() || old == new)
                };
                satisfying(rule, vec![binding.clone()], &mut |_| {})
                    .into_iter()
                    .filter(agrees)
                    .collect()
            }
        }
    }
}

impl Clause {
    fn new(program: &Program, rule: &Rule, observes: bool) -> Clause {
        let mut rule = rule.clone();
        let column = |term: &HeadTerm| {
            if let HeadTerm::Expr(expr) = term { Some(expr.clone()) } else { None }
        };
        let mut head: Vec<Option<Expr>> = rule.head.terms.iter().map(column).collect();
        if !observes {
            let fresh = Term::Variable(VariableId(rule.variables.len() as u32));
            let place = rule.location.filter(|term| *term != Term::Anonymous).unwrap_or(fresh);
            rule.variables.push("_".to_string());
            rule.location = Some(place);
            rule.positive.iter_mut().for_each(|atom| atom.terms.insert(0, place));
            rule.negative.iter_mut().for_each(|atom| {
                drop(atom.terms.splice(..0, expression(place).map(NegatedTerm::Expr)))
            });
            let destination = match &rule.head.destination {
                Destination::Here => expression(place),
                Destination::At(expr) => Some(expr.clone()),
                Destination::Everywhere => None,
            };
            head.insert(0, destination);
        }
        let test = |condition: &Condition| {
            let (Condition::Compare { span, .. }
            | Condition::Bind { span, .. }
            | Condition::Member { span, .. }) = *condition;
            // An expression inside an atom has become a condition of its own.
            let atom = rule
                .positive
                .iter()
                .map(|atom| atom.span)
                .find(|atom| atom.start <= span.start && span.end <= atom.end);
            Literal::Test(Box::new(Rule {
                conditions: vec![condition.clone()],
                span: atom.unwrap_or(span),
                ..rule.clone()
            }))
        };
        let mut body: Vec<Literal> = rule.positive.iter().cloned().map(Literal::Positive).collect();
        body.extend(rule.conditions.iter().map(test));
        body.extend(rule.negative.iter().cloned().map(Literal::Negative));
        let action = match rule.kind {
            RuleKind::Deductive => Action::Derive,
            RuleKind::Inductive => Action::Write,
            RuleKind::Async => Action::Send,
        };
        let target = rule.head.relation;
        let gathers = rule.head.is_aggregated() || program.relation(target).lattice.is_some();
        let aggregating = rule.head.is_aggregated().then(|| rule.clone());
        Clause {
            aggregating,
            action,
            target,
            head,
            place: rule.location,
            body,
            variables: rule.variables,
            gathers,
            span: rule.span,
        }
    }

    /// If it derives the helper of a table or of `once`, gives it the head that the user wrote.
    fn restore_head(&mut self, program: &Program) {
        let helper = self.target;
        if let Some(&(table, change)) = program.table_writes.get(&helper) {
            if let Change::Column(skipped) = change {
                let value = self.head.len() - 1;
                self.head.splice(value..value, vec![None; skipped]);
            }
            self.head.resize(1 + program.relation(table).arity, None);
            self.target = table;
            self.action = if change == Change::Deletion { Action::Delete } else { Action::Write };
        }
        if let Some(rule) = program
            .rules
            .iter()
            .find(|rule| is_once(program, rule) && rule.positive[0].relation == helper)
        {
            let sending = Clause::new(program, rule, false);
            let own = |expr: Option<Expr>| match (&expr, &sending.body[0]) {
                (Some(Expr::Variable(variable)), Literal::Positive(due)) => self.head
                    [due.terms.iter().position(|term| *term == Term::Variable(*variable))?]
                .clone(),
                _ => expr,
            };
            self.head = sending.head.into_iter().map(own).collect();
            self.target = sending.target;
            self.action = Action::Send;
        }
    }

    fn sort_body(&mut self, events: &Relations) {
        let mut left = std::mem::take(&mut self.body);
        left.sort_by_key(|literal| (!literal.needs(events), literal.span().start));
        let mut bound: Vec<VariableId> =
            self.place.and_then(expression).iter().flat_map(Expr::variables).collect();
        while !left.is_empty() {
            let is_ready = |literal: &Literal| {
                let is_bound =
                    |variable| bound.contains(&variable) || literal.binds().contains(&variable);
                literal.operands().iter().flatten().flat_map(Expr::variables).all(is_bound)
            };
            let next = left.remove(left.iter().position(is_ready).unwrap_or(0));
            bound.extend(next.binds());
            self.body.push(next);
        }
    }

    /// Returns the binding with which a node evaluates it for a head that matches a pattern, if its
    /// head can do so.
    pub fn start(&self, wanted: &Pattern, node: Option<Value>) -> Option<Binding> {
        let mut binding = vec![None; self.variables.len()];
        let pairs = self.head.iter().zip(&wanted.values).filter_map(|(expr, value)| match expr {
            Some(Expr::Constant(constant)) => Some((Term::Constant(*constant), (*value)?)),
            Some(Expr::Variable(variable)) => Some((Term::Variable(*variable), (*value)?)),
            _ => None,
        });
        pairs
            .chain(self.place.zip(node))
            .all(|(term, value)| matches_term(term, value, &mut binding))
            .then_some(binding)
    }

    /// Returns its head, as far as the variables are bound.
    pub fn head(&self, binding: &Binding) -> Pattern {
        let values = self.head.iter().map(|expr| evaluate(expr.as_ref()?, binding)).collect();
        Pattern { relation: self.target, values, equal: Vec::new() }
    }

    /// Whether a fact has the values of its aggregates over the matches of one group.
    pub fn aggregates_to(&self, group: &[Binding], fact: &Fact) -> bool {
        let Some(rule) = &self.aggregating else { return true };
        let mut members = Vec::new();
        group.iter().for_each(|binding| add_member(rule, binding, &mut members));
        let open = || self.head.iter().zip(&fact.values).filter(|(expr, _)| expr.is_none());
        row(rule, &[], &members)
            .is_ok_and(|values| values.iter().all(|value| open().any(|(_, own)| own == value)))
    }

    /// Whether it reads a snapshot of all nodes, instead of the facts of one step.
    pub fn observes(&self) -> bool {
        self.place.is_none()
    }

    /// Whether it copies a fact to the next step, as in `p(X)@next :- p(X), notin gone(X)`.
    pub fn is_carrying(&self) -> bool {
        let is_copied = |(term, column): (&Term, &Option<Expr>)| match column {
            Some(Expr::Variable(variable)) => *term == Term::Variable(*variable),
            Some(Expr::Constant(value)) => *term == Term::Constant(*value),
            _ => false,
        };
        let is_head = |literal: &Literal| match literal {
            Literal::Positive(atom) => {
                atom.relation == self.target && atom.terms.iter().zip(&self.head).all(is_copied)
            }
            _ => false,
        };
        self.action == Action::Write && self.body.iter().any(is_head)
    }

    /// Whether it has a comparison or a negation.
    pub fn has_test(&self) -> bool {
        !self.body.iter().all(Literal::is_positive)
    }

    pub fn reads(&self) -> impl Iterator<Item = RelationId> {
        self.body.iter().filter_map(Literal::relation)
    }
}

/// Whether this is the generated rule that sends the message of a `once` rule.
fn is_once(program: &Program, rule: &Rule) -> bool {
    rule.kind == RuleKind::Async
        && rule.positive.len() == 1
        && rule.reads().all(|read| program.helpers.contains(&read))
}

impl<'a> Clauses<'a> {
    pub fn new(program: &'a Program, sources: &'a SourceMap) -> Self {
        // The helpers of ready-made properties are hidden from the program, but they have rules
        // that can be quoted.
        let is_written = |id: &RelationId| {
            sources.file(program.relation(*id).span.file).name.starts_with("<watershed/")
                && !program.is_hidden(*id)
        };
        let generated: Relations =
            program.helpers.iter().copied().filter(|id| !is_written(id)).collect();
        let is_own = |id: &RelationId| !generated.contains(id);
        let rules = || program.rules.iter().chain(&program.observers);
        let heads = |kind| {
            rules()
                .filter(move |rule| rule.kind == kind)
                .map(|rule| rule.head.relation)
                .filter(is_own)
        };
        let given = (0..program.relations.len() as u32)
            .map(RelationId)
            .filter(|&id| program.relation(id).kind == Kind::Event);
        let inputs = program
            .environment
            .inputs
            .iter()
            .map(|rule| rule.relation)
            .chain(program.environment.restarted);
        let mut clauses = Clauses {
            program,
            sources,
            all: Vec::new(),
            offers: Vec::new(),
            cancellations: Vec::new(),
            stored: heads(RuleKind::Inductive).collect(),
            arriving: heads(RuleKind::Async).chain(inputs).chain(given).collect(),
            events: Relations::new(),
            varying: Relations::new(),
            generated: generated.clone(),
            work: Cell::new(0),
        };
        for (at, rule) in rules().enumerate() {
            let head = rule.head.relation;
            let is_generated = rule.kind != RuleKind::Deductive
                && (!is_own(&head) || clauses.keys(head).is_some())
                || is_once(program, rule)
                || rule.reads().any(|read| program.input_rule(read).is_some());
            if let Some(input) = program.input_rule(head) {
                let target = program.environment.inputs[input].relation;
                clauses.offers.push(Clause { target, ..Clause::new(program, rule, false) });
            } else if let Some(cancellation) = program.cancellation(head) {
                let clause = Clause::new(program, rule, false);
                let mut head = vec![None; 1 + program.relation(cancellation.timer).arity];
                head[0] = clause.head[0].clone();
                for (column, value) in cancellation.columns.iter().zip(&clause.head[1..]) {
                    head[1 + column] = value.clone();
                }
                clauses.cancellations.push(Clause {
                    action: Action::Delete,
                    target: cancellation.timer,
                    head,
                    ..clause
                });
            } else if !is_generated && !rule.is_exact_persistence() {
                let mut clause = Clause::new(program, rule, at >= program.rules.len());
                if !is_own(&head) {
                    clause.restore_head(program);
                }
                clauses.all.push(clause);
            }
        }
        let is_triggered = |view: &Clause, events: &Relations| {
            !clauses.stored.contains(&view.target)
                && view.body.iter().any(|literal| literal.needs(events))
        };
        clauses.events = clauses.closure(&clauses.arriving - &clauses.stored, &is_triggered);
        clauses.varying =
            &clauses.with_views(&clauses.stored | &clauses.arriving) - &clauses.events;
        clauses.all.sort_by_key(|clause| clause.target);
        for clause in
            clauses.all.iter_mut().chain(&mut clauses.offers).chain(&mut clauses.cancellations)
        {
            clause.sort_body(&clauses.events);
        }
        clauses
    }

    /// Adds the relations that are derived from some others within a step.
    pub fn with_views(&self, relations: Relations) -> Relations {
        self.closure(relations, &|view, relations| {
            view.reads().any(|read| relations.contains(&read))
        })
    }

    /// Adds the relations from which some others are derived within a step.
    pub fn with_sources(&self, mut relations: Relations) -> Relations {
        let mut open = Vec::from_iter(relations.clone());
        while let Some(relation) = open.pop() {
            for clause in self.of(relation).filter(|clause| clause.action == Action::Derive) {
                open.extend(clause.reads().filter(|&read| relations.insert(read)));
            }
        }
        relations
    }

    fn closure(
        &self,
        mut relations: Relations,
        follows: &dyn Fn(&Clause, &Relations) -> bool,
    ) -> Relations {
        loop {
            let known = relations.len();
            for view in
                self.all.iter().filter(|clause| clause.action == Action::Derive && self.spend(1))
            {
                relations.extend(follows(view, &relations).then_some(view.target));
            }
            if relations.len() == known {
                return relations;
            }
        }
    }

    /// Counts work, and returns whether it is within the limit.
    fn spend(&self, work: usize) -> bool {
        self.work.set(self.work.get() + work);
        !self.is_spent()
    }

    pub fn of(&self, relation: RelationId) -> impl Iterator<Item = &Clause> {
        let first = self.all.partition_point(|clause| clause.target < relation);
        self.all[first..].iter().take_while(move |clause| clause.target == relation)
    }

    /// Returns a clause that can copy a fact to the next step.
    pub fn carrying(&self, fact: &Fact) -> Option<&Clause> {
        self.of(fact.relation)
            .find(|clause| clause.is_carrying() && clause.start(&Pattern::of(fact), None).is_some())
    }

    /// Returns a relation and what its clauses read through helpers, the nearest first.
    pub fn reads(&self, relation: RelationId) -> Vec<RelationId> {
        let mut all = vec![relation];
        for at in 0.. {
            let Some(&next) = all.get(at) else { break };
            let is_followed = |clause: &&Clause| {
                at == 0 || clause.action == Action::Derive && !self.stored.contains(&next)
            };
            for read in self.of(next).filter(is_followed).flat_map(Clause::reads) {
                all.extend((!all.contains(&read)).then_some(read));
            }
        }
        all
    }

    /// Returns the number of key columns if a relation is a table.
    pub fn keys(&self, relation: RelationId) -> Option<usize> {
        self.program.columns.get(&relation)?.keys
    }

    /// Returns the pattern of a fact and of those that would replace it: rows with its key, or
    /// other values of its cell.
    pub fn slot(&self, fact: &Fact) -> Pattern {
        let relation = self.program.relation(fact.relation);
        let keys = self
            .keys(fact.relation)
            .unwrap_or(relation.arity - usize::from(relation.lattice.is_some()));
        let mut pattern = Pattern::of(fact);
        pattern.values[1 + keys..].fill(None);
        pattern
    }

    /// Returns the pattern of a fact with any values for its aggregates, if its relation is a view
    /// with a single, aggregating rule.
    pub fn group(&self, fact: &Fact) -> Option<Pattern> {
        let [clause] = Vec::from_iter(self.of(fact.relation))[..] else { return None };
        if clause.aggregating.is_none()
            || clause.action != Action::Derive
            || self.stored.contains(&fact.relation)
        {
            return None;
        }
        let values = fact.values.iter().zip(&clause.head).enumerate();
        let values =
            values.map(|(at, (&value, column))| (at == 0 || column.is_some()).then_some(value));
        Some(Pattern { values: values.collect(), ..Pattern::of(fact) })
    }

    /// Returns the pattern of all facts of a relation, at one node or at any.
    pub fn any(&self, relation: RelationId, node: Option<Value>) -> Pattern {
        Pattern {
            relation,
            values: vec![None; self.program.relation(relation).arity],
            equal: Vec::new(),
        }
        .located(node)
    }

    pub fn is_constant(&self, relation: RelationId) -> bool {
        !self.varying.contains(&relation) && !self.events.contains(&relation)
    }

    /// Whether a clause is a `may` or `must` rule.
    pub fn is_offer(&self, clause: &Clause) -> bool {
        self.offers.iter().any(|offer| std::ptr::eq(offer, clause))
    }

    /// Whether only `may` rules offer a relation, so that a fair run can do without it.
    pub fn is_optional(&self, relation: RelationId) -> bool {
        let mut rules = self
            .program
            .environment
            .inputs
            .iter()
            .filter(|rule| rule.relation == relation)
            .peekable();
        rules.peek().is_some() && rules.all(|rule| !rule.is_fair)
    }

    pub fn is_generated(&self, relation: RelationId) -> bool {
        self.generated.contains(&relation)
    }

    /// Whether a relation is a timer, or a message that only sends itself again.
    pub fn is_tick(&self, relation: RelationId) -> bool {
        let repeats = |clause: &Clause| {
            let is_local = match clause.head[0] {
                Some(Expr::Variable(variable)) => clause.place == Some(Term::Variable(variable)),
                Some(Expr::Constant(node)) => clause.place == Some(Term::Constant(node)),
                _ => false,
            };
            let is_copy = clause.body.len() == 1
                && clause.head[1..].iter().all(|column| matches!(column, Some(Expr::Variable(_))));
            clause.action == Action::Send && clause.reads().eq([relation]) && is_copy && is_local
        };
        self.program.is_timer(relation) || self.of(relation).any(repeats)
    }

    /// Matches the body of a clause. Once the work is used up, there are neither matches nor
    /// failures.
    pub fn solve(&self, clause: &Clause, start: Binding, facts: &Facts) -> Matches {
        let mut bindings = vec![start];
        for (at, literal) in clause.body.iter().enumerate() {
            let rows =
                literal.relation().map_or(0, |relation| of_relation(facts, relation).count());
            if !self.spend(bindings.len() * (1 + rows)) {
                return Ok(Vec::new());
            }
            let longer: Vec<Binding> =
                bindings.iter().flat_map(|binding| literal.extend(binding, facts)).collect();
            if longer.is_empty() {
                return Err((at, bindings));
            }
            bindings = longer;
        }
        Ok(bindings)
    }

    pub fn is_spent(&self) -> bool {
        self.work.get() > MAX_WORK
    }
}
