//! The first phase of the translation, which declares a predicate for each relation, and those for
//! the network, for the parts of lattice relations, and for restarts.

use super::Translator;
use super::rules::{
    AggregateKind, ClauseLiteral, NormalClause, PredicateId, PredicateKind, TimeDomain,
    TimerCancellation, escaped, predicate_of, with_location,
};
use super::sorts::{ClassIndex, NODES};
use super::untranslated::TranslationError;
use dedalus::lattice::Lattice;
use dedalus::program::{Feature, RelationId, RuleKind};

impl Translator<'_> {
    pub(crate) fn declare_predicates(&mut self) {
        let program = self.program;
        let relations = || RelationId::enumerate(&program.relations);

        // The relations come first, so that their predicates have the same indices.
        for ((id, relation), is_static) in relations().zip(program.static_in_proofs()) {
            let time = if is_static {
                TimeDomain::Static
            } else if relation.observer {
                TimeDomain::Global
            } else {
                TimeDomain::Local
            };
            self.declare_relation(id, time);
        }
        let is_located = false;
        self.rules.node = self.add_predicate(
            "node",
            TimeDomain::Static,
            is_located,
            PredicateKind::BuiltIn("node"),
            vec![NODES],
        );
        self.rules.step = self.declare_step_flag("step", PredicateKind::BuiltIn("step"));

        for (id, relation) in relations() {
            if let Some(lattice) = &relation.lattice {
                self.declare_parts(id, lattice);
            }
        }
        if let Some(between) = program.premises.between {
            self.declare_between(between);
        }
        if program.has(Feature::Restarts) {
            self.declare_restarts();
        }
        self.declare_cancellations();
    }

    fn declare_relation(&mut self, id: RelationId, time: TimeDomain) {
        let program = self.program;
        let relation = program.relation(id);

        // The first column of an observer relation need not be a node.
        let is_located = !relation.observer;
        let has_first_column = !program.is_unlocated(id);
        let first_class = if has_first_column && is_located { NODES } else { self.classes.fresh() };
        let mut classes: Vec<ClassIndex> =
            (0..relation.arity).map(|_| self.classes.fresh()).collect();
        if has_first_column {
            classes.insert(0, first_class);
        }

        let kind = if Some(id) == program.environment.crashed && program.has(Feature::Crashes) {
            PredicateKind::Arbitrary
        } else if program.is_free_input(id) {
            PredicateKind::Input
        } else {
            PredicateKind::Derived
        };

        let index = self.add_predicate(&escaped(&relation.name), time, is_located, kind, classes);
        let predicate = &mut self.rules.predicates[index];
        if !program.is_helper(id) {
            predicate.relation = Some(id);
        }
        predicate.is_kept = program.is_history(id);
        predicate.is_event = program.is_event(id);
        predicate.is_fixed = program.premises.fixed.contains(&id);
        // An instance has finitely many events, but some event relations have static facts too.
        let is_input_event =
            (kind == PredicateKind::Input || predicate.is_fixed) && time == TimeDomain::Local;
        predicate.ends = is_input_event && !program.premises.lasting.contains(&id);
    }

    /// Adds a local predicate whose only column is its location.
    pub(crate) fn declare_step_flag(&mut self, name: &str, kind: PredicateKind) -> PredicateId {
        let is_located = true;
        self.add_predicate(name, TimeDomain::Local, is_located, kind, vec![NODES])
    }

    /// Turns a lattice relation `r` into an aggregate over a new predicate `r.part`.
    fn declare_parts(&mut self, relation: RelationId, lattice: &Lattice) {
        let function = match lattice {
            // All facts have the same value in this column, so there is nothing to merge.
            Lattice::Bool(_) => return,
            Lattice::Max => AggregateKind::Greatest,
            Lattice::Min => AggregateKind::Least,
            Lattice::Set => AggregateKind::Collection,
            _ if lattice.is_proved() => {
                // A lattice is identified by the first relation that uses it, so that all such
                // relations share one order.
                let mut relations = self.program.relations.iter();
                let first_user = relations.position(|user| user.lattice.as_ref() == Some(lattice));
                AggregateKind::Join(
                    first_user
                        .map(PredicateId::new)
                        .expect("internal error: a lattice without a relation"),
                )
            }
            _ => {
                let span = self.program.relation(relation).span;
                self.leave_out(relation, span, TranslationError::UnprovedLaw);
                return;
            }
        };

        let original = self.rules.predicates[predicate_of(relation)].clone();
        let mut classes = original.classes;
        let last = classes.len() - 1;
        match function {
            AggregateKind::Collection => classes[last] = self.classes.elements(classes[last]),
            AggregateKind::Join(_) => {}
            _ => self.classes.mark_ordered(classes[last]),
        }

        // The parts take the place of the relation as what is given, derived and kept.
        let name = format!("{}.part", original.name);
        let parts =
            self.add_predicate(&name, original.time, original.is_located, original.kind, classes);
        self.rules.predicates[parts].ends = original.ends;
        self.rules.predicates[parts].is_kept = original.is_kept;
        self.rules.predicates[parts].is_part = true;

        let merged = &mut self.rules.predicates[predicate_of(relation)];
        merged.kind = PredicateKind::Aggregate(function, parts);
        merged.ends = false;
        merged.is_kept = false;
    }

    /// Lets the axioms about rings define `between`, in place of its rules.
    fn declare_between(&mut self, between: RelationId) {
        let predicate = &mut self.rules.predicates[predicate_of(between)];
        predicate.kind = PredicateKind::BuiltIn("between");
        predicate.time = TimeDomain::Static;
        for &class in &predicate.classes {
            self.classes.unify(class, NODES);
        }
    }

    /// Adds the arbitrary predicate `restarts`, and the clause `restarted()@next :- restarts()`.
    fn declare_restarts(&mut self) {
        let restarts = self.declare_step_flag("restarts", PredicateKind::Arbitrary);
        let restarted = match self.program.environment.restarted {
            Some(relation) => predicate_of(relation),
            None => self.declare_step_flag("restarted", PredicateKind::Derived),
        };
        self.rules.restarts = Some(restarts);
        self.rules.restarted = Some(restarted);

        let head = self.rules.generic_atom(restarted, "N_");
        let body = vec![ClauseLiteral::Positive(self.rules.generic_atom(restarts, "N_"))];
        self.rules.clauses.push(NormalClause {
            location: Some(head.location().clone()),
            head,
            kind: RuleKind::Inductive,
            step: None,
            body,
            span: None,
        });
    }

    /// Links each timer to the heads of its `delete` rules.
    fn declare_cancellations(&mut self) {
        let predicates = &mut self.rules.predicates;
        for cancellation in &self.program.environment.cancellations {
            let helper = predicate_of(cancellation.helper);
            let timer = predicate_of(cancellation.timer);
            let columns = with_location(&cancellation.columns);
            for (&column, &class) in columns.iter().zip(&predicates[helper].classes) {
                self.classes.unify(predicates[timer].classes[column], class);
            }
            predicates[timer].cancellations.push(TimerCancellation { head: helper, columns });
        }
    }
}
