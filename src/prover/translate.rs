//! Turns a program into [`Rules`]. Each run of the program is a run of these.
//!
//! - An aggregate gets a predicate for the members of its groups, and one for the result.
//! - A relation that merges is an aggregate of its *parts*: all values, or elements of sets, that
//!   are merged into it. A message has the join of its parts. That is the run in which all these
//!   parts arrive in one step. A rule that only copies a merged value copies its parts instead,
//!   which have the same join. So a state that travels as a whole is a growing set of parts.
//! - With restarts, an arbitrary predicate says after which steps a node restarts. Clauses with
//!   `@next` negate it, unless their relation is durable, and the facts of the first step hold
//!   again.
//! - A `may` rule keeps those literals that are the same in the idle step and in the step that
//!   takes the input.
//!
//! **Nothing is dropped.** The axioms say that a relation has no other facts than its clauses
//! derive, so a forgotten rule would be a false axiom. Each item of the program therefore gets a
//! [`Treatment`], or fails with a reason and makes its relation arbitrary.

mod body;
mod operations;
mod premises;
pub(crate) mod rules;
pub(crate) mod sorts;

use crate::obstacle::{Unsupported, Untranslated};
use crate::smt::terms::{Sort, Term};
use crate::translate::rules::{
    Arrival, Atom, Clause, Literal, Role, Rules, Statement, Summary, Time, escaped,
};
use crate::translate::sorts::{Classes, NODES};
use body::Body;
pub use body::fact_as_rule;
use dedalus::lattice::Lattice;
use dedalus::program::{
    Feature, Kind, Premises, Program, RelationId, Rule, RuleKind, Visibility, When,
};
use dedalus::source::Span;
pub use operations::{arithmetic, compare, precedes};
pub use premises::roles;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the rules of a program.
pub fn translate(program: &Program) -> Rules {
    let mut translator = Translator {
        program,
        visibility: program.visibility(),
        rules: Rules::default(),
        classes: Classes::new(),
        parts: BTreeMap::new(),
        projections: BTreeMap::new(),
        functions: Vec::new(),
        restarts: None,
    };
    translator.declare();

    // The pattern has no `..`, so that a new kind of premise does not compile until it is
    // translated.
    let Premises {
        initial,
        facts,
        assumptions: _,
        roles: _,
        lasting: _,
        seen: _,
        between: _,
        hints: _,
        constants: _,
        valuation: _,
    } = &program.premises;
    for rule in &program.rules {
        translator.item(rule, Item::Rule);
    }
    for rule in &program.observers {
        translator.item(rule, Item::Observer);
    }
    for rule in initial {
        translator.item(rule, Item::FactWithBody);
    }
    for given in facts {
        translator.item(&fact_as_rule(given), Item::Fact(given.when));
    }

    translator.premises();
    program.rules.iter().for_each(|rule| translator.add_guard(rule));
    translator.finish()
}

/// What a [`Rule`] stands for in the program.
#[derive(Clone, Copy)]
enum Item {
    /// A rule that nodes evaluate.
    Rule,
    /// An observer rule or a history rule.
    Observer,
    Fact(When),
    FactWithBody,
}

/// How the axioms describe an item.
enum Treatment {
    /// By the clauses that were added for it.
    Clauses,
    /// By the schemas about kept facts, because it keeps all facts of its relation forever.
    Persistence,
    /// As a claim about whole runs, which [`Translator::premises`] adds. No rule reads the head of
    /// a lemma.
    Lemma,
    /// By the schemas about rings, because it defines `between`.
    Ring,
}

/// A relation, the number of the variable in each column that is left out, the time, and whether an
/// observer reads it.
type Projection = (usize, Vec<Option<u32>>, Time, bool);

struct Translator<'p> {
    program: &'p Program,
    visibility: Vec<Visibility>,
    rules: Rules,
    classes: Classes,
    /// For each relation that merges, the predicate of its parts, and whether these are elements.
    parts: BTreeMap<usize, (usize, bool)>,
    /// The predicates that leave out columns.
    projections: BTreeMap<Projection, usize>,
    /// The opaque functions with their arities, and the classes of their arguments and of their
    /// result.
    functions: Vec<((dedalus::function::Function, usize), Vec<usize>)>,
    /// If nodes can restart: the predicates for the step before a restart, and for the step after
    /// it.
    restarts: Option<[usize; 2]>,
}

impl Translator<'_> {
    fn add(
        &mut self,
        name: &str,
        time: Time,
        is_located: bool,
        role: Role,
        classes: Vec<usize>,
    ) -> usize {
        let sorts = classes.iter().copied().map(Classes::pending).collect();
        self.rules.add(name, time, is_located, role, (classes, sorts))
    }

    /// The predicate that rules and facts derive for a relation.
    fn written(&self, relation: RelationId) -> usize {
        self.rules.written(relation.0 as usize)
    }

    fn declare(&mut self) {
        let (program, is_static) = (self.program, self.program.static_relations());
        for (id, relation) in (0..).map(RelationId).zip(&program.relations) {
            let has_node = !program.environment.unlocated.contains(&id);
            let location =
                if has_node && !relation.observer { NODES } else { self.classes.fresh() };
            let mut classes: Vec<usize> =
                (0..relation.arity).map(|_| self.classes.fresh()).collect();
            classes.splice(0..0, has_node.then_some(location));
            let time = match (relation.observer, is_static[id.0 as usize]) {
                (true, _) => Time::Global,
                (false, true) => Time::Static,
                (false, false) => Time::Local,
            };
            let role = match relation.kind {
                _ if Some(id) == program.environment.crashed && program.has(Feature::Crashes) => {
                    Role::Arbitrary
                }
                _ if program.is_built_in(id) || relation.observer => Role::Derived,
                Kind::Idb => Role::Derived,
                Kind::Static | Kind::Event => Role::Input,
            };
            let number =
                self.add(&escaped(&relation.name), time, !relation.observer, role, classes);
            let predicate = &mut self.rules.predicates[number];
            predicate.relation = (!program.helpers.contains(&id)).then_some(id);
            predicate.is_kept = program.is_history(id);
            predicate.is_event = program.is_event(id);
            predicate.ends = role == Role::Input
                && time == Time::Local
                && !program.premises.lasting.contains(&id);
        }
        self.rules.node = self.add("node", Time::Static, false, Role::BuiltIn("node"), vec![NODES]);
        self.rules.step = self.add("step", Time::Local, true, Role::BuiltIn("step"), vec![NODES]);
        for (number, relation) in program.relations.iter().enumerate() {
            relation.lattice.iter().for_each(|lattice| self.declare_parts(number, lattice));
        }
        if let Some(between) = program.premises.between {
            let predicate = &mut self.rules.predicates[between.0 as usize];
            (predicate.role, predicate.time) = (Role::BuiltIn("between"), Time::Static);
            predicate.classes.iter().for_each(|&class| self.classes.unite(class, NODES));
        }
        if program.has(Feature::Restarts) {
            let before = self.add("restarts", Time::Local, true, Role::Arbitrary, vec![NODES]);
            let after = program.environment.restarted.map(|id| id.0 as usize);
            let after = after.unwrap_or_else(|| {
                self.add("restarted", Time::Local, true, Role::Derived, vec![NODES])
            });
            let (head, read) = (self.rules.general(after, "N_"), self.rules.general(before, "N_"));
            let (place, body) = (Some(head.arguments[0].clone()), vec![Literal::Positive(read)]);
            self.rules.clauses.push(Clause {
                head,
                kind: RuleKind::Inductive,
                place,
                step: None,
                body,
                span: None,
            });
            self.restarts = Some([before, after]);
        }
        for rule in &program.environment.cancellations {
            let columns: Vec<usize> =
                std::iter::once(0).chain(rule.columns.iter().map(|column| column + 1)).collect();
            let [helper, timer] =
                [rule.helper, rule.timer].map(|id| &self.rules.predicates[id.0 as usize].classes);
            columns
                .iter()
                .zip(helper)
                .for_each(|(&column, &class)| self.classes.unite(timer[column], class));
            self.rules.predicates[rule.timer.0 as usize]
                .cancellations
                .push((rule.helper.0 as usize, columns));
        }
    }

    fn declare_parts(&mut self, number: usize, lattice: &Lattice) {
        let whole = self.rules.predicates[number].clone();
        let (mut classes, last) = (whole.classes.clone(), whole.classes.len() - 1);
        let summary = match lattice {
            Lattice::Bool(_) => return,
            Lattice::Max => Summary::Greatest,
            Lattice::Min => Summary::Least,
            Lattice::Set => Summary::Collection,
            _ if lattice.is_proved() => Summary::Join(
                self.program
                    .relations
                    .iter()
                    .take_while(|other| other.lattice.as_ref() != Some(lattice))
                    .count(),
            ),
            _ => {
                let span = self.program.relations[number].span;
                self.leave_out(RelationId(number as u32), span, Unsupported::UnprovedLaw);
                return;
            }
        };
        match summary {
            Summary::Collection => classes[last] = self.classes.elements(classes[last]),
            Summary::Join(_) => {}
            _ => self.classes.order(classes[last], false),
        }
        let part = self.add(
            &format!("{}.part", whole.name),
            whole.time,
            whole.is_located,
            whole.role,
            classes,
        );
        (self.rules.predicates[part].ends, self.rules.predicates[part].is_kept) =
            (whole.ends, whole.is_kept);
        self.rules.predicates[part].is_part = true;
        let predicate = &mut self.rules.predicates[number];
        (predicate.role, predicate.ends, predicate.is_kept) =
            (Role::Aggregate(summary, part), false, false);
        self.parts.insert(number, (part, summary == Summary::Collection));
    }

    /// Translates a rule or a fact, or leaves it out.
    fn item(&mut self, rule: &Rule, item: Item) {
        let relation = rule.head.relation;
        let treatment = match item {
            Item::Observer if self.is_lemma_about_runs(rule) => Ok(Treatment::Lemma),
            Item::Observer if self.program.premises.between == Some(relation) => {
                Ok(Treatment::Ring)
            }
            Item::Observer => self.rule(rule, true),
            Item::Rule => self.rule(rule, false),
            // Such a fact belongs to a step of a node, whereas the predicate of an observer is
            // about snapshots.
            Item::Fact(_) | Item::FactWithBody if self.program.relation(relation).observer => {
                Err(Unsupported::FactOfObserver)
            }
            Item::Fact(when) => self.fact(rule, when),
            Item::FactWithBody => self.fact_with_body(rule),
        };

        let head = self.written(relation);
        match treatment {
            Ok(Treatment::Clauses | Treatment::Lemma | Treatment::Ring) => {}
            Ok(Treatment::Persistence) => self.rules.predicates[head].is_kept = true,
            Err(reason) => self.leave_out(relation, rule.span, reason),
        }
    }

    /// Lets a relation have any facts, because the item at `span` has no translation.
    fn leave_out(&mut self, relation: RelationId, span: Span, reason: Unsupported) {
        let head = self.written(relation);
        let predicate = &mut self.rules.predicates[head];
        predicate.role = Role::Arbitrary;
        // The relation may copy a counter, and no clause shows that.
        predicate.is_endless = predicate.time != Time::Static;
        self.rules.untranslated.push(Untranslated { span, reason, relation: Some(relation) });
    }

    fn rule(&mut self, rule: &Rule, observes: bool) -> Result<Treatment, Unsupported> {
        let (program, relation, head) =
            (self.program, rule.head.relation, self.written(rule.head.relation));
        let is_lost =
            !observes && rule.kind == RuleKind::Inductive && !program.is_durable(relation);
        let restarts = self.restarts.filter(|_| is_lost);
        if !observes
            && restarts.is_none()
            && rule.is_exact_persistence()
            && rule.location.is_none_or(is_variable)
        {
            return Ok(Treatment::Persistence);
        }
        let mut kind = if observes { RuleKind::Deductive } else { rule.kind };
        let offer =
            program.input_rule(relation).map(|index| program.environment.inputs[index].limit);
        if program.cancellation(relation).is_some() {
            kind = RuleKind::Deductive;
        } else if kind == RuleKind::Async
            && self.rules.predicates[head].is_part
            && (offer.is_some() || program.is_timer(relation))
        {
            return Err(Unsupported::MergingTimerOrInput);
        } else if kind == RuleKind::Async {
            let arrival =
                if program.is_timer(relation) { Arrival::Timer } else { Arrival::Message };
            self.rules.predicates[head].arrival =
                Some(if offer.is_some() { Arrival::Offer } else { arrival });
            self.rules.predicates[head].ends = offer.flatten().is_some();
        }
        let changed = if offer.is_some() { self.changed_by_inputs() } else { BTreeSet::new() };
        let time = if observes && rule.kind == RuleKind::Inductive {
            Time::Local
        } else {
            self.rules.predicates[head].time
        };
        let mut body = Body::new(self, rule, time, observes);
        body.read(&changed)?;
        if let (Some([before, _]), Some(place)) = (restarts, body.place.clone()) {
            body.after.push(Literal::Negative(Atom { predicate: before, arguments: vec![place] }));
        }
        body.conclude(kind, None)?;
        Ok(Treatment::Clauses)
    }

    /// Whether a rule is that of a lemma, and reads no snapshot.
    fn is_lemma_about_runs(&self, rule: &Rule) -> bool {
        let program = self.program;
        let is_observed = |id: RelationId| {
            program.relation(id).observer
                && !program.is_history(id)
                && !program.is_built_in(id)
                && Some(id) != program.premises.between
        };
        program
            .properties
            .iter()
            .any(|one| one.relation == rule.head.relation && one.promise == Some(LEMMA))
            && !rule.reads().any(is_observed)
    }

    /// If a rule offers an input, adds a predicate with its whole body. Without one, the input may
    /// come at any time.
    fn add_guard(&mut self, rule: &Rule) {
        let offer = rule.head.relation.0 as usize;
        let own = self.rules.predicates[offer].clone();
        if !matches!(own.arrival, Some(Arrival::Offer)) {
            return;
        }
        let start = self.rules.clauses.len();
        let mut body = Body::new(self, rule, Time::Local, false);
        if body
            .read(&BTreeSet::new())
            .and_then(|()| body.conclude(RuleKind::Deductive, None))
            .is_ok()
        {
            let enabled = self.add(
                &format!("{}.enabled", own.name),
                Time::Local,
                true,
                Role::Derived,
                own.classes,
            );
            let heads =
                self.rules.clauses[start..].iter_mut().map(|clause| &mut clause.head.predicate);
            heads.filter(|head| **head == offer).for_each(|head| *head = enabled);
            self.rules.predicates[offer].enabled = Some(enabled);
        }
    }

    /// Returns the relations whose facts in a step can depend on the input that it takes.
    fn changed_by_inputs(&self) -> BTreeSet<RelationId> {
        let mut changed: BTreeSet<RelationId> =
            self.program.environment.inputs.iter().map(|rule| rule.offer).collect();
        loop {
            let reads = |rule: &&Rule| {
                let mut read = rule
                    .positive
                    .iter()
                    .map(|atom| atom.relation)
                    .chain(rule.negative.iter().map(|atom| atom.relation));
                rule.kind == RuleKind::Deductive
                    && !changed.contains(&rule.head.relation)
                    && read.any(|one| changed.contains(&one))
            };
            let Some(rule) = self.program.rules.iter().find(reads) else { return changed };
            changed.insert(rule.head.relation);
        }
    }

    /// Adds the clauses of a fact with a body.
    fn fact_with_body(&mut self, rule: &Rule) -> Result<Treatment, Unsupported> {
        let start = self.rules.clauses.len();
        let mut body = Body::new(self, rule, Time::Static, true);
        body.read(&BTreeSet::new())?;
        body.conclude(RuleKind::Deductive, Some(1))?;
        self.boot(start, rule.head.relation);
        Ok(Treatment::Clauses)
    }

    /// Repeats the clauses for the first step from the index `start` on, for the step after a
    /// restart.
    fn boot(&mut self, start: usize, relation: RelationId) {
        let Some([_, after]) = self.restarts.filter(|_| self.program.boots(relation)) else {
            return;
        };
        for mut clause in self
            .rules
            .clauses
            .clone()
            .into_iter()
            .skip(start)
            .filter(|clause| clause.step == Some(1))
        {
            clause.body.push(Literal::Positive(Atom {
                predicate: after,
                arguments: clause.place.iter().cloned().collect(),
            }));
            self.rules.clauses.push(Clause { step: None, ..clause });
        }
    }

    /// Adds the clauses of a fact of a derived relation.
    fn fact(&mut self, rule: &Rule, when: When) -> Result<Treatment, Unsupported> {
        let start = self.rules.clauses.len();
        let time = self.rules.predicates[rule.head.relation.0 as usize].time;
        let step = match when {
            When::Step(step) => Some(step),
            When::Always => None,
        };
        Body::new(self, rule, time, false).conclude(RuleKind::Deductive, step)?;
        self.boot(start, rule.head.relation);
        Ok(Treatment::Clauses)
    }

    /// Gives all terms their final sorts.
    fn finish(mut self) -> Rules {
        self.drop_shared_locations();
        self.classes.order_fields();
        let Translator { mut rules, classes, restarts, functions, .. } = self;
        rules.functions = functions.into_iter().map(|((function, _), _)| function).collect();
        rules.restarted = restarts.map(|[_, after]| after);
        rules.clauses.retain(|clause| match rules.predicates[clause.head.predicate].role {
            Role::Derived => true,
            // Another item of the relation was left out, so the axioms say nothing about it.
            Role::Arbitrary => false,
            Role::Input | Role::Subset | Role::Aggregate(..) | Role::BuiltIn(_) => {
                unreachable!(
                    "internal error: a clause for a predicate whose axioms would ignore it"
                )
            }
        });
        for predicate in &mut rules.predicates {
            predicate.classes.iter_mut().for_each(|class| *class = classes.root(*class));
            predicate.sorts = predicate.classes.iter().map(|&class| classes.sort(class)).collect();
            rules
                .numbers
                .extend(predicate.classes.iter().filter(|&&class| classes.is_number(class)));
            rules.compounds.extend(
                predicate.classes.iter().filter_map(|&class| Some((class, classes.fields(class)?))),
            );
            if predicate.role == Role::Arbitrary {
                (predicate.arrival, predicate.is_kept, predicate.ends) = (None, false, false);
            }
        }
        rules.numbers.extend(
            rules
                .compounds
                .values()
                .flat_map(BTreeMap::values)
                .filter(|&&class| classes.is_number(class)),
        );
        let mut nested: Vec<usize> =
            rules.compounds.values().flat_map(BTreeMap::values).copied().collect();
        while let Some(class) = nested.pop() {
            if !rules.compounds.contains_key(&class)
                && let Some(fields) = classes.fields(class)
            {
                nested.extend(fields.values());
                rules.compounds.insert(class, fields);
            }
        }
        rules
            .constants
            .iter_mut()
            .for_each(|constant| constant.class = classes.root(constant.class));
        rules.divisors.iter_mut().for_each(|(class, _)| *class = classes.root(*class));
        rules.constants.sort_by_key(|constant| (constant.class, constant.value));
        rules.constants.dedup_by_key(|constant| (constant.class, constant.value));
        let mut terms: Vec<&mut Term> =
            rules.constants.iter_mut().map(|constant| &mut constant.term).collect();
        let mut bodies: Vec<&mut Vec<Literal>> =
            rules.lemmas.iter_mut().map(|(_, body)| body).collect();
        for Clause { head, place, body, .. } in &mut rules.clauses {
            terms.extend(head.arguments.iter_mut().chain(place));
            bodies.push(body);
        }
        for (_, statement) in &mut rules.assumptions {
            match statement {
                Statement::Never(body) | Statement::Some(body) => bodies.push(body),
                Statement::Serial(Some((_, nodes))) => terms.extend(nodes),
                _ => {}
            }
        }
        terms.extend(bodies.into_iter().flatten().flat_map(Literal::terms_mut));
        terms.into_iter().for_each(|term| *term = classes.with_final_sorts(term));
        let node_sort: Sort = classes.sort(NODES);
        Rules {
            node_class: NODES,
            node_sort: Some(node_sort),
            restarts: restarts.map(|[before, _]| before),
            ..rules
        }
    }
}

const LEMMA: dedalus::program::Promise = dedalus::program::Promise::Lemma;

fn is_variable(term: dedalus::program::Term) -> bool {
    !matches!(term, dedalus::program::Term::Constant(_))
}
