//! Computes ultimate models as Datalog fixpoints, without simulating a run.
//!
//! **Dedalus⁺.** A Dedalus⁺ program has exactly one ultimate model. It contains what the rules
//! derive if inductive and async rules are read as deductive. This is Corollary 1 and Lemma 4 of
//! Marczak et al., *Confluence analysis for distributed programs* (Datalog 2.0, 2012). Only EDB
//! relations are negated or aggregated over. So one fixpoint over all nodes is sufficient, and
//! rules that aggregate are evaluated once.
//!
//! **Dedalusˢ.** The same paper defines the model of a Dedalusˢ program in §4. *All* its rules are
//! divided into strata. Each stratum is evaluated like a Dedalus⁺ program whose EDB is the model of
//! the strata below.
//!
//! Both are computed as one local step of a *global program*, in which each relation has its
//! location as its first column, and all rules are deductive.
//! `tests/support/oracles/datalog.rs` computes them in another way.
//!
//! **Example.** With `nodes a, b;` and the fact `item(#a, 1)`, the rules on the left become those
//! on the right, whose fixpoint has `copy(b, 1)`. Every fair run indeed ends with `copy(#b, 1)`.
//!
//! ```text
//! copy(#b, X)@async :- item(#a, X);      copy(b, X) :- item(a, X), network(a);
//! copy(X)@next :- copy(X);               (dropped, since it derives only what it reads)
//! ```

use classifier::{Class, Dependencies, ExclusionKind, classify, strata};
use dedalus::program::{
    Destination, Expr, Fact, Head, HeadTerm, LocatedFact, NodeId, Program, Relation, RelationId,
    Rule, RuleId, RuleKind, Term, Value, VariableId,
};
use semantics::budget::Budget;
use semantics::eval::EvalError;
use std::collections::BTreeSet;
use stepper::eval::dataflow::Dataflow;
use stepper::eval::store::{FactId, FactTable};

/// Returns the ultimate model of every fair run, restricted to the output relations. Returns `None`
/// if the program is not in Dedalus⁺.
///
/// # Errors
/// Returns the least runtime error, ordered by rule and kind. Every fair run has these errors, too.
/// Also returns an error if more than `max_facts` facts for each node are derived, or if another
/// limit of `budget` is reached.
pub fn ultimate_model(
    program: &Program,
    budget: &Budget,
) -> Option<Result<BTreeSet<LocatedFact>, EvalError>> {
    let class = classify(program, &Dependencies::of(program)).class;
    if class != Class::DedalusPlus {
        return None;
    }
    // A comprehension reads only inputs here, but its elements must be complete before its value.
    if program.helpers().any(|id| program.collects_elements(id)) {
        return stratified_model(program, budget);
    }
    let one_stratum = vec![0; program.relations.len()];
    Some(compute_model(program, one_stratum, budget))
}

/// Returns the model that the semantics of Dedalusˢ defines, restricted to the output relations.
/// Fair runs of the program may have other ultimate models. Returns `None` if the program is not in
/// Dedalusˢ (lattice columns are allowed, although the paper has none).
///
/// # Errors
/// Returns the least runtime error in the lowest stratum that has one, ordered by rule and kind.
/// Also returns an error if more than `max_facts` facts for each node are derived, or if another
/// limit of `budget` is reached.
pub fn stratified_model(
    program: &Program,
    budget: &Budget,
) -> Option<Result<BTreeSet<LocatedFact>, EvalError>> {
    let dependencies = Dependencies::of(program);
    let classification = classify(program, &dependencies);
    if classification.against(Class::DedalusS).any(|reason| reason.kind != ExclusionKind::Merges) {
        return None;
    }

    let strata = strata::of_all_rules(&dependencies)
        .expect("internal error: a cycle through negation in Dedalusˢ");
    Some(compute_model(program, strata, budget))
}

/// Evaluates the global program. `strata` has the stratum of each relation.
fn compute_model(
    program: &Program,
    strata: Vec<usize>,
    budget: &Budget,
) -> Result<BTreeSet<LocatedFact>, EvalError> {
    if program.relations.is_empty() {
        return Ok(BTreeSet::new());
    }
    let global = GlobalProgram::new(program, strata);

    // The user's limit is for the step of one node, whereas this step has the facts of all.
    let max_derived = budget.max_facts.saturating_mul(program.nodes.len().max(1));
    let max_facts = max_derived.saturating_add(program.facts.len());
    let mut evaluator = Dataflow::new(&global.program, Budget { max_facts, ..budget.clone() });
    let input = intern_input(program, evaluator.facts_mut());
    let step = evaluator
        .step_interned(NodeId(0), &input)
        .map_err(|error| global.original_error(error, budget))?;

    let outputs: BTreeSet<RelationId> = program.outputs.iter().copied().collect();
    let facts = step.derived.into_iter().map(|id| evaluator.facts().get(id));
    let output_facts = facts.filter(|fact| outputs.contains(&fact.relation));
    Ok(output_facts.filter_map(|fact| locate(program, fact)).collect())
}

/// Returns the input facts of all nodes, each with its node as the first column.
fn intern_input(program: &Program, table: &mut FactTable) -> Vec<FactId> {
    let mut intern = |node: NodeId, relation: RelationId, values: &[Value]| {
        let row = [&[program.node_value(node)], values].concat();
        table.intern_row(relation, &row)
    };

    let mut input = Vec::new();
    for given in &program.facts {
        input.push(intern(given.node, given.fact.relation, &given.fact.values));
    }

    // The built-in `node` holds at every node for every node.
    for (id, relation) in RelationId::enumerate(&program.relations) {
        if !relation.builtin {
            continue;
        }
        for node in program.node_ids() {
            input.extend(program.nodes.iter().map(|&name| intern(node, id, &[name])));
        }
    }
    input
}

/// Turns the first column of a global fact back into its location. Returns `None` for a message to
/// a name outside the network.
fn locate(program: &Program, global: &Fact) -> Option<LocatedFact> {
    let node = program.node_of(global.values[0])?;
    let fact = global.without_location();
    Some(LocatedFact { node, fact })
}

/// The translation of a distributed program into plain Datalog.
struct GlobalProgram {
    program: Program,
    /// The relation that holds for each node of the network.
    network: RelationId,
    /// For each rule, the rule of the original program that it comes from.
    origins: Vec<RuleId>,
}

impl GlobalProgram {
    /// Translates a program, which must have at least one relation.
    fn new(original: &Program, strata: Vec<usize>) -> Self {
        let mut program =
            Program { rules: Vec::new(), facts: Vec::new(), strata, ..original.clone() };
        for relation in &mut program.relations {
            relation.arity += 1;
            relation.builtin = false;
        }

        // The evaluator fills a built-in relation with all nodes. Its name does not matter.
        let network =
            Relation { arity: 1, builtin: true, lattice: None, ..original.relations[0].clone() };
        let network = push_relation(&mut program, network, 0);

        let mut global = GlobalProgram { program, network, origins: Vec::new() };
        for (id, rule) in RuleId::enumerate(original.visible_rules()) {
            // If a persistence rule is read as deductive, it derives only what it reads.
            if !rule.is_exact_persistence() {
                global.add_rule(rule);
                // This may have added two rules, which then have the same origin.
                global.origins.resize(global.program.rules.len(), id);
            }
        }
        global
    }

    /// Adds a rule as a deductive one with locations as first columns.
    fn add_rule(&mut self, original: &Rule) {
        let mut rule = Rule { kind: RuleKind::Deductive, ..original.clone() };
        let any_sender = rule.add_variable("_Here");
        let any_addressee = rule.add_variable("_There");

        // The body applies only at nodes of the network, so messages to other names stay unread.
        let (sender_term, sender) = match rule.location.take() {
            Some(Term::Constant(name)) => (Term::Constant(name), Expr::Constant(name)),
            Some(Term::Variable(variable)) => (Term::Variable(variable), Expr::Variable(variable)),
            Some(Term::Anonymous) | None => {
                (Term::Variable(any_sender), Expr::Variable(any_sender))
            }
        };
        rule.locate_atoms(sender_term);
        rule.add_atom(self.network, vec![sender_term]);

        let addressee = match std::mem::replace(&mut rule.head.destination, Destination::Here) {
            Destination::Here => sender.clone(),
            Destination::At(addressee) => addressee,
            Destination::Everywhere => {
                rule.add_atom(self.network, vec![Term::Variable(any_addressee)]);
                Expr::Variable(any_addressee)
            }
        };
        rule.head.terms.insert(0, HeadTerm::Expr(addressee));

        let is_sent = !matches!(original.head.destination, Destination::Here);
        if is_sent && rule.head.is_aggregated() {
            self.add_aggregated_message(rule, sender);
        } else {
            self.program.rules.push(rule);
        }
    }

    /// Adds a translated rule that sends an aggregate. Each sender aggregates only its own facts,
    /// so a helper relation groups by the sender too, and a second rule drops that column:
    ///
    /// ```text
    /// sent(To, count<X>, From) :- …;
    /// total(To, N) :- sent(To, N, _);
    /// ```
    fn add_aggregated_message(&mut self, mut rule: Rule, sender: Expr) {
        let message = rule.head.relation;
        let arity = rule.head.terms.len();
        let sent =
            Relation { arity: arity + 1, lattice: None, ..self.program.relation(message).clone() };
        let stratum = self.program.strata[message];
        let sent = push_relation(&mut self.program, sent, stratum);

        let variables = (0..arity as u32).map(VariableId);
        let head_terms = variables.clone().map(Expr::Variable).map(HeadTerm::Expr).collect();
        let body_terms = variables.map(Term::Variable).chain([Term::Anonymous]).collect();
        let mut projection = Rule {
            head: Head { terms: head_terms, ..rule.head.clone() },
            positive: Vec::new(),
            conditions: Vec::new(),
            negative: Vec::new(),
            variables: vec![String::new(); arity],
            ..rule.clone()
        };
        projection.add_atom(sent, body_terms);

        rule.head.relation = sent;
        rule.head.terms.push(HeadTerm::Expr(sender));
        self.program.rules.extend([rule, projection]);
    }

    /// Restates an error in terms of the original program and the user's limits.
    fn original_error(&self, error: EvalError, budget: &Budget) -> EvalError {
        match error {
            EvalError::RuntimeError { rule, error } => {
                let rule = self.origins.get(rule.index()).copied().unwrap_or(rule);
                EvalError::RuntimeError { rule, error }
            }
            EvalError::TooManyFacts { .. } => EvalError::TooManyFacts { limit: budget.max_facts },
            EvalError::Stopped(_) => error,
        }
    }
}

fn push_relation(program: &mut Program, relation: Relation, stratum: usize) -> RelationId {
    let id = RelationId(program.relations.len() as u32);
    program.relations.push(relation);
    program.strata.push(stratum);
    id
}
