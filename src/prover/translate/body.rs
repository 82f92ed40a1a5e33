//! Translates one rule.

use super::Translator;
use super::operations::{arithmetic, bottom, choice, compare, membership};
use crate::obstacle::Unsupported;
use crate::smt::terms::{Head, Operator, Sort, Term};
use crate::translate::rules::{Atom, Clause, Constant, Literal, Role, Summary, Time, escaped};
use crate::translate::sorts::{Classes, NODES};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::{AggregateFunction, BinaryOperator};
use dedalus::program::{
    self as checked, Aggregate, Comparator, Condition, Destination, Expr, HeadTerm, NegatedAtom,
    NegatedTerm, Pattern, RelationId, Rule, RuleKind, Value, Visibility, WrittenFact,
};
use dedalus::value::Shape;
use std::collections::BTreeSet;

/// Returns a fact as a rule without a body, at one node or at all.
pub fn fact_as_rule(given: &WrittenFact) -> Rule {
    let terms =
        given.fact.values.iter().map(|&value| HeadTerm::Expr(Expr::Constant(value))).collect();
    Rule {
        kind: RuleKind::Deductive,
        head: checked::Head {
            relation: given.fact.relation,
            destination: Destination::Here,
            terms,
            span: given.span,
        },
        location: given.node.map(checked::Term::Constant),
        positive: Vec::new(),
        conditions: Vec::new(),
        negative: Vec::new(),
        variables: Vec::new(),
        can_err: false,
        span: given.span,
    }
}

/// The literals of a rule so far.
pub struct Body<'b, 'p> {
    translator: &'b mut Translator<'p>,
    rule: &'b Rule,
    /// When the atoms of the body hold.
    time: Time,
    /// Whether each atom has its location as its first term.
    observes: bool,
    pub place: Option<Term>,
    /// The term and the class of each variable of the rule.
    variables: Vec<(Term, usize)>,
    pub literals: Vec<Literal>,
    /// Literals that do not restrict the groups of aggregates.
    pub after: Vec<Literal>,
}

impl<'b, 'p> Body<'b, 'p> {
    pub fn new(
        translator: &'b mut Translator<'p>,
        rule: &'b Rule,
        time: Time,
        observes: bool,
    ) -> Self {
        let (variables, literals, after) = Default::default();
        let mut body =
            Body { translator, rule, time, observes, place: None, variables, literals, after };
        body.variables = rule.variables.iter().map(|name| body.fresh(name, None)).collect();
        if !observes || time == Time::Local {
            body.place = Some(body.term(rule.location.unwrap_or(checked::Term::Anonymous), NODES));
        }
        body
    }

    /// Returns a new variable with its class.
    fn fresh(&mut self, name: &str, class: Option<usize>) -> (Term, usize) {
        let own = self.translator.classes.fresh();
        class.into_iter().for_each(|class| self.translator.classes.unite(own, class));
        let letters: String = name.chars().filter(char::is_ascii_alphabetic).collect();
        (
            Term::variable(
                format!("{}_{own}", if letters.is_empty() { "V" } else { &letters }),
                Classes::pending(own),
            ),
            own,
        )
    }

    fn term(&mut self, term: checked::Term, class: usize) -> Term {
        match term {
            checked::Term::Constant(value) => self.translator.constant(value, class),
            checked::Term::Anonymous => self.fresh("V", Some(class)).0,
            checked::Term::Variable(variable) => {
                let (term, own) = self.variables[variable.0 as usize].clone();
                self.translator.classes.unite(own, class);
                term
            }
        }
    }

    fn expression(&mut self, expr: &Expr, class: usize) -> Result<Term, Unsupported> {
        let sort = Classes::pending(class);
        if expr.is_arithmetic() || matches!(expr, Expr::Apply(Function::Size, _)) {
            self.translator.classes.order(class, true);
        }
        Ok(match expr {
            Expr::Constant(value) => self.translator.constant(*value, class),
            Expr::Variable(variable) => self.term(checked::Term::Variable(*variable), class),
            Expr::Negate(operand) => Term::operation(
                Operator::Subtract,
                [Term::integer(0), self.expression(operand, class)?],
            ),
            Expr::Binary(operator, left, right) => {
                if let (BinaryOperator::Remainder, Expr::Constant(Value::Int(divisor @ 1..))) =
                    (operator, &**right)
                {
                    self.translator.rules.divisors.push((class, *divisor));
                }
                arithmetic(*operator, self.expression(left, class)?, self.expression(right, class)?)
            }
            Expr::Apply(Function::Tuple, parts) => {
                let fields = (0..parts.len()).map(|at| {
                    let field = self.translator.classes.field(class, parts.len(), at);
                    self.expression(&parts[at], field)
                });
                Term::apply("tuple", fields.collect::<Result<_, _>>()?, sort)
            }
            Expr::Apply(Function::Set, parts) => {
                let elements = self.translator.classes.elements(class);
                Term::apply(
                    "set",
                    parts
                        .iter()
                        .map(|part| self.expression(part, elements))
                        .collect::<Result<_, _>>()?,
                    sort,
                )
            }
            Expr::Apply(Function::Size, parts) => {
                let set = self.translator.classes.fresh();
                self.translator.classes.elements(set);
                Term::apply("size", vec![self.expression(&parts[0], set)?], Sort::Int)
            }
            Expr::Apply(
                function @ (Function::Min
                | Function::Max
                | Function::Join(Lattice::Min | Lattice::Max)),
                parts,
            ) => {
                self.translator.classes.order(class, false);
                let is_least = matches!(function, Function::Min | Function::Join(Lattice::Min));
                let [one, other] = &parts[..] else { return Err(Unsupported::JoinOfMany) };
                let (one, other) = (self.expression(one, class)?, self.expression(other, class)?);
                let [less, more] =
                    if is_least { [&one, &other] } else { [&other, &one] }.map(Term::clone);
                let best = choice(one.clone().at_most(other.clone()), less, more);
                if !matches!(function, Function::Join(_)) {
                    return Ok(best);
                }
                // A join ignores `{}`, although comparisons put it above all integers.
                let is_bottom = |value: &Term| value.clone().equals(bottom(sort.clone()));
                choice(is_bottom(&one), other.clone(), choice(is_bottom(&other), one.clone(), best))
            }
            Expr::Apply(function, parts) => self.opaque(function, parts, class)?,
        })
    }

    /// Applies a function of which the axioms know only that equal arguments give equal results.
    fn opaque(
        &mut self,
        function: &Function,
        parts: &[Expr],
        class: usize,
    ) -> Result<Term, Unsupported> {
        // If a promise of monotonicity is false, a step depends on the early values of a cell,
        // which no clause reads.
        if function.has_unproved_law() {
            return Err(Unsupported::UnprovedLaw);
        }
        let Translator { functions, classes, .. } = self.translator;
        let key = (function.clone(), parts.len());
        let number = functions.iter().take_while(|(known, _)| *known != key).count();
        if number == functions.len() {
            functions.push((key, (0..=parts.len()).map(|_| classes.fresh()).collect()));
        }
        let columns = functions[number].1.clone();
        classes.unite(columns[parts.len()], class);
        let arguments = parts
            .iter()
            .zip(columns)
            .map(|(part, class)| self.expression(part, class))
            .collect::<Result<_, _>>()?;
        Ok(Term::apply(format!("function!{number}"), arguments, Classes::pending(class)))
    }

    /// Returns the predicate that an atom reads. A lemma reads the relation itself, and not the
    /// helper that remembers it.
    fn predicate(&self, relation: RelationId) -> usize {
        let seen =
            self.translator.program.premises.seen.iter().find(|(helper, _)| *helper == relation);
        seen.filter(|_| self.time == Time::Static).map_or(relation, |pair| pair.1).0 as usize
    }

    /// Returns the class of each term of an atom in the rule.
    fn columns(&mut self, relation: RelationId) -> Vec<usize> {
        let program = self.translator.program;
        let mut classes =
            self.translator.rules.predicates[self.predicate(relation)].classes.clone();
        if program.relation(relation).builtin {
            classes = vec![NODES; 2];
        } else if program.environment.unlocated.contains(&relation) {
            classes.insert(0, self.translator.classes.fresh());
        }
        classes.split_off(usize::from(!self.observes))
    }

    /// Returns the literals for a positive atom with these terms.
    fn positive(&mut self, relation: RelationId, mut arguments: Vec<Term>) -> Vec<Literal> {
        let (Translator { program, rules, .. }, predicate) =
            (&*self.translator, self.predicate(relation));
        arguments.splice(0..0, self.place.clone().filter(|_| !self.observes));
        let location = arguments[0].clone();
        let atom = |predicate, arguments| Literal::Positive(Atom { predicate, arguments });
        let mut literals = vec![match (
            program.relation(relation).builtin,
            program.environment.unlocated.contains(&relation),
        ) {
            (true, _) => atom(rules.node, arguments.split_off(1)),
            (_, true) => atom(predicate, arguments.split_off(1)),
            _ => atom(predicate, arguments),
        }];
        // The location of a shared relation is dropped later.
        if self.observes
            && rules.predicates[predicate].time == Time::Static
            && rules.predicates[predicate].is_located
        {
            literals.push(atom(rules.node, vec![location]));
        }
        literals
    }

    /// Whether the body reads some facts of a relation in one step, and others in the next. Its
    /// columns must then be left out in the snapshot, and not in the steps, because a snapshot may
    /// show no fact although both steps have one.
    fn mixes_steps(&self, relation: RelationId) -> bool {
        self.time == Time::Global
            && self.translator.visibility[relation.0 as usize] == Visibility::Mixed
    }

    /// Returns an atom that is true if a relation has a fact with the given terms. Equal numbers
    /// stand for the same variable.
    fn projected(&mut self, relation: RelationId, terms: Vec<Result<Term, u32>>) -> Atom {
        let (classes, predicate) = (self.columns(relation), self.predicate(relation));
        let own = self.translator.rules.predicates[predicate].clone();
        let is_in_step =
            own.time == Time::Local && self.time != Time::Static && !self.mixes_steps(relation);
        let is_located = is_in_step && (!self.observes || terms[0].is_ok());
        let time = if is_located || !self.observes { own.time } else { self.time };
        let mask: Vec<Option<u32>> = terms.iter().map(|term| term.clone().err()).collect();
        let place = self.place.clone().filter(|_| !self.observes);
        // In a history rule, this is history or a static relation, which needs no step.
        let (time, key) = (if time == Time::Local { own.time } else { time }, self.observes);
        let arguments: Vec<Term> = place.into_iter().chain(terms.into_iter().flatten()).collect();
        if let Some(&helper) =
            self.translator.projections.get(&(relation.0 as usize, mask.clone(), time, key))
        {
            return Atom { predicate: helper, arguments };
        }
        let mut inner = Body::new(self.translator, self.rule, time, self.observes);
        inner.place = (!self.observes).then(|| inner.fresh("N", Some(NODES)).0);
        let (mut columns, mut kept) =
            (Vec::<Term>::new(), Vec::from_iter(inner.place.clone().map(|place| (place, NODES))));
        for (at, (&number, &class)) in mask.iter().zip(&classes).enumerate() {
            let earlier = mask[..at].iter().position(|other| number.is_some() && *other == number);
            earlier
                .into_iter()
                .for_each(|earlier| inner.translator.classes.unite(classes[earlier], class));
            columns.push(earlier.map_or_else(
                || inner.fresh("V", Some(class)).0,
                |earlier| columns[earlier].clone(),
            ));
            kept.extend(number.is_none().then(|| (columns[at].clone(), class)));
        }
        let (body, (row, classes)) =
            (inner.positive(relation, columns), kept.into_iter().unzip::<_, _, Vec<_>, _>());
        let has_place = !self.observes || is_located;
        let helper = self.translator.add(
            &format!("{}.some", own.name),
            time,
            has_place,
            Role::Derived,
            classes,
        );
        self.translator.rules.predicates[helper].is_projection = true;
        self.translator.rules.predicates[helper].is_event = own.is_event;
        let (place, head) = (
            row.first().filter(|_| has_place).cloned(),
            Atom { predicate: helper, arguments: row },
        );
        self.translator.rules.clauses.push(Clause {
            head,
            kind: RuleKind::Deductive,
            place,
            step: None,
            body,
            span: None,
        });
        self.translator.projections.insert((relation.0 as usize, mask, time, key), helper);
        Atom { predicate: helper, arguments }
    }

    /// In a history rule, returns the only node of whose facts of a relation it sees any.
    fn stepping_node(&self, relation: RelationId) -> Option<Term> {
        self.place
            .clone()
            .filter(|_| self.observes && !self.translator.program.relation(relation).observer)
    }

    /// Reads the body, without the atoms of some relations.
    pub fn read(&mut self, left_out: &BTreeSet<RelationId>) -> Result<(), Unsupported> {
        let (rule, program) = (self.rule, self.translator.program);
        if rule.positive.iter().any(|atom| atom.time.is_some())
            || rule.negative.iter().any(|atom| atom.time.is_some())
        {
            return Err(Unsupported::NumberedStep);
        }
        if rule.head.is_aggregated() && rule.reads().any(|relation| left_out.contains(&relation)) {
            return Err(Unsupported::AggregateOfInputs);
        }
        for atom in rule.positive.iter().filter(|atom| !left_out.contains(&atom.relation)) {
            // If a join breaks a law, a rule can fire on an early value of a cell and not on its
            // final one.
            if !atom.exact
                && program
                    .relation(atom.relation)
                    .lattice
                    .as_ref()
                    .is_some_and(|lattice| !lattice.is_proved())
            {
                return Err(Unsupported::UnprovedLaw);
            }
            let classes = self.columns(atom.relation);
            let mut terms: Vec<Term> = atom
                .terms
                .iter()
                .zip(classes)
                .map(|(&term, class)| self.term(term, class))
                .collect();
            let stepping = self.stepping_node(atom.relation);
            if let Some(place) = stepping.clone() {
                let location = std::mem::replace(&mut terms[0], place.clone());
                self.literals.extend(
                    (atom.terms[0] != checked::Term::Anonymous)
                        .then(|| Literal::Test(location.equals(place))),
                );
            }
            let rules =
                || program.rules.iter().filter(|other| other.head.relation == atom.relation);
            let is_table = rules().any(|other| other.kind == RuleKind::Inductive)
                && !rules().any(Rule::is_exact_persistence);
            let is_open = |at: usize| {
                atom.terms[at] == checked::Term::Anonymous && (at > 0 || stepping.is_none())
            };
            // Some columns of a row may be much older than the others.
            let is_in_step = self.time != Time::Static && !self.mixes_steps(atom.relation);
            if is_table
                && is_in_step
                && (0..terms.len()).any(is_open)
                && !(self.observes && is_open(0))
            {
                let terms = (0..)
                    .zip(terms)
                    .map(|(at, term)| if is_open(at) { Err(at as u32) } else { Ok(term) });
                let projected = self.projected(atom.relation, terms.collect());
                self.literals.push(Literal::Positive(projected));
            } else {
                let literals = self.positive(atom.relation, terms);
                self.literals.extend(literals);
            }
        }
        rule.conditions.iter().try_for_each(|condition| self.condition(condition))?;
        rule.negative
            .iter()
            .filter(|atom| !left_out.contains(&atom.relation))
            .try_for_each(|atom| self.negative(atom))
    }

    fn negative(&mut self, atom: &NegatedAtom) -> Result<(), Unsupported> {
        let mut terms = Vec::new();
        for (term, class) in atom.terms.iter().zip(self.columns(atom.relation)) {
            terms.push(match term {
                NegatedTerm::Expr(expr) => Ok(self.expression(expr, class)?),
                NegatedTerm::Existential(number) => Err(*number),
            });
        }
        if let Some(place) = self.stepping_node(atom.relation) {
            let location = std::mem::replace(&mut terms[0], Ok(place.clone()));
            if location.as_ref().map_or_else(|_| terms.contains(&location), |node| *node != place) {
                return Err(Unsupported::NegationElsewhere);
            }
        }
        let plain: Result<Vec<Term>, u32> = terms.iter().cloned().collect();
        let negated = match plain.map(|terms| self.positive(atom.relation, terms)).as_deref() {
            Ok([Literal::Positive(atom)]) => atom.clone(),
            _ => self.projected(atom.relation, terms),
        };
        self.literals.push(Literal::Negative(negated));
        Ok(())
    }

    fn condition(&mut self, condition: &Condition) -> Result<(), Unsupported> {
        let class = self.translator.classes.fresh();
        match condition {
            Condition::Compare { comparator, left, right, .. } => {
                let (left, right) = (self.expression(left, class)?, self.expression(right, class)?);
                if !matches!(comparator, Comparator::Eq | Comparator::Ne) {
                    self.translator.classes.order(class, false);
                }
                self.literals.push(Literal::Test(compare(*comparator, left, right)));
            }
            Condition::Bind { variable, value, .. } => {
                let (term, own) = self.variables[variable.0 as usize].clone();
                let value = self.expression(value, own)?;
                // The location of a rule is in use already.
                if self.place.as_ref() == Some(&term) {
                    self.literals.push(Literal::Test(term.equals(value.clone())));
                }
                self.variables[variable.0 as usize].0 = value;
            }
            Condition::Member { pattern, value, each, .. } => {
                let value = self.expression(value, class)?;
                if *each {
                    let elements = self.translator.classes.elements(class);
                    let element = self.fresh("E", Some(elements)).0;
                    self.literals.push(membership(element.clone(), value));
                    self.pattern(pattern, element, elements)?;
                } else {
                    self.pattern(pattern, value, class)?;
                }
            }
        }
        Ok(())
    }

    /// Adds the literals by which a value matches a pattern.
    fn pattern(&mut self, pattern: &Pattern, value: Term, class: usize) -> Result<(), Unsupported> {
        match pattern {
            Pattern::Any => {}
            Pattern::Bind(variable) => {
                let (term, own) = std::mem::replace(
                    &mut self.variables[variable.0 as usize],
                    (value.clone(), class),
                );
                self.translator.classes.unite(own, class);
                self.literals.extend(
                    (self.place.as_ref() == Some(&term)).then(|| Literal::Test(term.equals(value))),
                );
            }
            Pattern::Equal(expr) => {
                let wanted = self.expression(expr, class)?;
                self.literals.push(Literal::Test(value.equals(wanted)));
            }
            Pattern::Tuple(parts) => {
                let classes: Vec<usize> = (0..parts.len())
                    .map(|at| self.translator.classes.field(class, parts.len(), at))
                    .collect();
                let fields: Vec<Term> =
                    classes.iter().map(|&class| self.fresh("F", Some(class)).0).collect();
                let tuple = Term::apply("tuple", fields.clone(), Classes::pending(class));
                self.literals.push(Literal::Match(value.equals(tuple.clone()), tuple));
                parts
                    .iter()
                    .zip(fields)
                    .zip(classes)
                    .try_for_each(|((part, field), class)| self.pattern(part, field, class))?;
            }
        }
        Ok(())
    }

    /// Adds the clauses for the head.
    pub fn conclude(mut self, kind: RuleKind, step: Option<u64>) -> Result<(), Unsupported> {
        let (head, program) = (&self.rule.head, self.translator.program);
        let (classes, mut row, mut aggregates) =
            (self.columns(head.relation), Vec::new(), Vec::new());
        if !self.observes {
            let location = match &head.destination {
                Destination::At(expr) => self.expression(expr, NODES)?,
                Destination::Everywhere => self.fresh("To", Some(NODES)).0,
                Destination::Here => {
                    self.place.clone().expect("internal error: a rule of a node without a place")
                }
            };
            if matches!(head.destination, Destination::Everywhere) {
                let is_node = Atom {
                    predicate: self.translator.rules.node,
                    arguments: vec![location.clone()],
                };
                self.literals.push(Literal::Positive(is_node));
            }
            row.push((location, NODES));
        }
        let skipped = usize::from(program.environment.unlocated.contains(&head.relation));
        for (term, class) in head.terms.iter().zip(classes).skip(skipped) {
            match term {
                HeadTerm::Expr(expr) => row.push((self.expression(expr, class)?, class)),
                HeadTerm::Aggregate(aggregate) => {
                    aggregates.push((row.len() + aggregates.len(), aggregate, class))
                }
            }
        }
        if step.is_some() && self.observes {
            self.place = Some(row[0].0.clone());
        }
        let mut arguments = if aggregates.is_empty() {
            row.into_iter().map(|(term, _)| term).collect()
        } else {
            self.aggregate(row, &aggregates)
        };
        let predicate = self.translator.written(head.relation);
        let is_copy = self.copy_parts(&mut arguments).is_some();
        let mut body = [self.literals.clone(), self.after.clone()].concat();
        let mut rows = Vec::new();
        match (
            self.translator.parts.get(&(head.relation.0 as usize)).is_some_and(|part| part.1),
            arguments.pop(),
        ) {
            (_, Some(part)) if is_copy => rows.push([arguments, vec![part]].concat()),
            (true, Some(set)) if matches!(set.head(), Head::Function(function) if function.name == "set") =>
            {
                rows.extend(
                    set.parts()
                        .iter()
                        .map(|element| [&arguments[..], std::slice::from_ref(element)].concat()),
                );
            }
            (true, Some(set)) => {
                let elements = self.translator.rules.predicates[predicate].classes[arguments.len()];
                arguments.push(self.fresh("E", Some(elements)).0);
                body.push(membership(arguments[arguments.len() - 1].clone(), set));
                rows.push(arguments);
            }
            (_, last) => {
                body.extend(last.clone().and_then(|value| self.is_fact(value)).map(Literal::Test));
                rows.push(arguments.into_iter().chain(last).collect());
            }
        }
        for arguments in rows {
            let (head, place, span) =
                (Atom { predicate, arguments }, self.place.clone(), Some(self.rule.span));
            self.translator.rules.clauses.push(Clause {
                head,
                kind,
                place,
                step,
                body: body.clone(),
                span,
            });
        }
        Ok(())
    }

    /// Returns the test that the last column of the head is not ⊥, which is no fact if it merges.
    /// An input can be `{}`.
    fn is_fact(&self, value: Term) -> Option<Term> {
        let head = &self.rule.head;
        self.translator.program.relation(head.relation).lattice.as_ref()?;
        if let Role::Aggregate(Summary::Join(of), _) =
            self.translator.rules.predicates[head.relation.0 as usize].role
        {
            return Some(Term::apply(format!("is-fact!{of}"), vec![value], Sort::Bool));
        }
        let is_number = |expr: &Expr| {
            expr.is_arithmetic()
                || matches!(expr, Expr::Constant(value) if value.compound().is_none())
        };
        (!matches!(head.terms.last(), Some(HeadTerm::Expr(expr)) if is_number(expr)))
            .then(|| bottom(value.sort()).equals(value).negated())
    }

    /// If the head merges the value of a cell of the same type, and nothing else reads this value,
    /// lets both have a part instead.
    fn copy_parts(&mut self, row: &mut [Term]) -> Option<()> {
        let Translator { program, parts, rules, .. } = &*self.translator;
        let value = row.last().filter(|value| value.is_variable() && !self.observes)?;
        let mut uses = 0;
        let terms = self
            .literals
            .iter_mut()
            .flat_map(Literal::terms_mut)
            .map(|term| &*term)
            .chain(&*row)
            .chain(&self.place);
        terms.for_each(|term| term.visit(&mut |part| uses += usize::from(part == value)));
        let at = self
            .literals
            .iter()
            .position(|literal| matches!(literal, Literal::Positive(atom) if atom.arguments.last() == Some(value)))?;
        let Atom { predicate: whole, mut arguments } = self.literals[at].atom()?.clone();
        let &(predicate, _) = parts.get(&whole)?;
        (uses == 2
            && program.relations[whole].lattice
                == program.relation(self.rule.head.relation).lattice)
            .then_some(())?;
        let part = self.fresh("Part", rules.predicates[predicate].classes.last().copied()).0;
        *arguments.last_mut()? = part.clone();
        *row.last_mut()? = part;
        self.literals[at] = Literal::Positive(Atom { predicate, arguments });
        Some(())
    }

    /// Replaces the literals by an atom for each aggregate, and returns the columns of the head.
    /// `row` has the other columns.
    fn aggregate(
        &mut self,
        row: Vec<(Term, usize)>,
        aggregates: &[(usize, &Aggregate, usize)],
    ) -> Vec<Term> {
        let is_static = |literal: &Literal| {
            literal.atom().is_none_or(|atom| {
                self.translator.rules.predicates[atom.predicate].time == Time::Static
            })
        };
        let time = if self.time == Time::Local && self.literals.iter().all(is_static) {
            Time::Static
        } else {
            self.time
        };
        let mut key: Vec<(Term, usize)> =
            self.place.iter().map(|place| (place.clone(), NODES)).collect();
        let mut position = |column: (Term, usize)| {
            key.iter().position(|known| known.0 == column.0).unwrap_or_else(|| {
                key.push(column);
                key.len() - 1
            })
        };
        let positions: Vec<usize> = row.into_iter().map(&mut position).collect();
        let is_place = |at: usize, body: &Self| at == 0 && body.place.is_some();
        let outer: Vec<Term> = (0..key.len())
            .map(|at| {
                if is_place(at, self) {
                    key[at].0.clone()
                } else {
                    self.fresh("K", Some(key[at].1)).0
                }
            })
            .collect();
        let mut columns: Vec<Term> = positions.into_iter().map(|at| outer[at].clone()).collect();
        let (body, name) = (
            std::mem::take(&mut self.literals),
            escaped(&self.translator.program.relation(self.rule.head.relation).name),
        );
        for &(column, Aggregate { function, variable, keys }, class) in aggregates {
            let summary = match function {
                AggregateFunction::Count => Summary::Count,
                AggregateFunction::Sum => Summary::Sum,
                AggregateFunction::Min => Summary::Least,
                AggregateFunction::Max => Summary::Greatest,
            };
            let is_best = matches!(summary, Summary::Least | Summary::Greatest);
            let elements = std::iter::once(variable).chain(keys.iter().filter(|_| !is_best));
            let (arguments, classes): (Vec<Term>, Vec<usize>) = key
                .iter()
                .cloned()
                .chain(elements.map(|one| self.variables[one.0 as usize].clone()))
                .unzip();
            if summary != Summary::Count {
                self.translator.classes.unite(class, classes[key.len()]);
            }
            self.translator.classes.order(class, !is_best);
            let (is_located, results) =
                (self.place.is_some(), [&classes[..key.len()], &[class]].concat());
            let members = self.translator.add(
                &format!("{name}.of"),
                time,
                is_located,
                Role::Derived,
                classes,
            );
            let result = self.translator.add(
                &format!("{name}.result"),
                time,
                is_located,
                Role::Aggregate(summary, members),
                results,
            );
            let (head, place, span) =
                (Atom { predicate: members, arguments }, self.place.clone(), Some(self.rule.span));
            self.translator.rules.clauses.push(Clause {
                head,
                kind: RuleKind::Deductive,
                place,
                step: None,
                body: body.clone(),
                span,
            });
            columns.insert(column, self.fresh("Result", Some(class)).0);
            let arguments = outer.iter().chain([&columns[column]]).cloned().collect();
            self.literals.push(Literal::Positive(Atom { predicate: result, arguments }));
        }
        columns
    }
}

impl Translator<'_> {
    /// Returns the term for a constant in a column of this class.
    pub fn constant(&mut self, value: Value, class: usize) -> Term {
        let sort = Classes::pending(class);
        let term =
            match (value, value.compound().map(|compound| (compound.shape(), compound.parts()))) {
                (Value::Int(integer), _) => {
                    self.classes.order(class, true);
                    Term::integer(integer)
                }
                (_, Some((shape @ (Shape::Tuple | Shape::Set), parts))) => {
                    let is_set = shape == Shape::Set;
                    let part = |at: usize| {
                        let class = if is_set {
                            self.classes.elements(class)
                        } else {
                            self.classes.field(class, parts.len(), at)
                        };
                        self.constant(parts[at], class)
                    };
                    return Term::apply(
                        if is_set { "set" } else { "tuple" },
                        (0..parts.len()).map(part).collect(),
                        sort,
                    );
                }
                _ => Term::apply(
                    format!("^{}", escaped(&self.program.show_value(value))),
                    Vec::new(),
                    sort,
                ),
            };
        self.rules.constants.push(Constant { class, value, term: term.clone() });
        term
    }
}
