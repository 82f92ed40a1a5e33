//! Constants that size roles, and that the program also reads (semantics §1, *Sizes*).

use super::{Condition, Expr, Program, RelationId, RelationKind, Rule, VariableId, scalar};
use crate::source::Span;
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

/// A constant such as `n` in `nodes replica[n]; won() :- votes(K), 2 * K > n;`.
///
/// The program of one instance has its value in the rules, so nothing that is proved about those
/// rules carries over to other sizes. The crate `model` can also lower it to a program that counts
/// the role instead.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RoleSize {
    /// The name of the constant. If it is defined from another, this is the last of the chain.
    pub constant: String,
    /// The roles whose sizes follow from it.
    pub roles: Vec<RelationId>,
    /// For each role, how its size follows.
    pub scales: Vec<Scale>,
    /// The places that read it or a constant that is computed from it, except in the facts of free
    /// inputs. There is at least one: if nothing reads it, the size itself counts, because it still
    /// restricts the networks.
    pub uses: Vec<Span>,
    /// Whether a constant that is computed from it divides by a number that varies.
    pub can_err: bool,
    /// The `may` rules whose limit it is, as indices into
    /// [`Environment::inputs`](super::Environment::inputs).
    pub limits: Vec<usize>,
    /// The static view that counts the first role, if the rules read that in place of the value.
    pub view: Option<RelationId>,
    /// With such a view, an observer rule for each further role, whose body has a match if that
    /// role has another size.
    pub inequalities: Vec<Rule>,
}

/// How the size of a role follows from a constant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Scale {
    /// It is `factor * constant + offset`.
    Linear {
        /// At least 1.
        factor: i64,
        /// The size if the constant is 0.
        offset: i64,
    },
    /// In another way, which proofs cannot follow. This is the size that the program has.
    Other(i64),
}

impl Scale {
    /// The size is the constant itself.
    pub const EQUAL: Scale = Scale::Linear { factor: 1, offset: 0 };

    /// Returns the size as an expression, such as `2 * f + 1`.
    pub fn show(self, constant: &str) -> String {
        let (factor, offset) = match self {
            Scale::Linear { factor, offset } => (factor, offset),
            Scale::Other(size) => return size.to_string(),
        };
        let product = if factor == 1 { constant.into() } else { format!("{factor} * {constant}") };
        match offset {
            0 => product,
            ..0 => format!("{product} - {}", offset.unsigned_abs()),
            1.. => format!("{product} + {offset}"),
        }
    }
}

/// A place at which a rule reads a [`RoleSize`] that varies.
#[derive(Debug, Clone, Copy)]
pub struct SizeRead {
    /// The variable that stands for the constant.
    pub variable: VariableId,
    /// The [view](RoleSize::view) that will bind the variable.
    pub view: RelationId,
    /// The position of the constant.
    pub span: Span,
}

/// Why a constant cannot vary with the size of its roles.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FrozenSize {
    /// This use cannot read a view, because it is in a function or is a location, for example.
    Use(Span),
    /// The instance gives a role another size than the constant that is read here.
    OtherSize(Span),
}

impl RoleSize {
    /// Returns the value of the constant that gives each role as many members as it has in the
    /// instance of a program, or `None` if there is none, or if the nodes disagree.
    pub fn in_instance(&self, program: &Program) -> Option<i64> {
        let value = |(&role, &scale): (&RelationId, &Scale)| {
            let members = i64::try_from(program.member_count(role)?).ok()?;
            match scale {
                Scale::Linear { factor, offset } => {
                    let product = members.checked_sub(offset)?;
                    (product % factor == 0).then_some(product / factor)
                }
                Scale::Other(size) if size == members => self.declared(program),
                Scale::Other(_) => None,
            }
        };
        self.roles.iter().zip(&self.scales).map(value).dedup().exactly_one().ok()?
    }

    /// Returns whether each role has as many members as the constant says, and no multiple.
    pub fn is_equal(&self) -> bool {
        self.scales.iter().all(|&scale| scale == Scale::EQUAL)
    }

    /// Lists the size of each role, such as ``2 * f + 1 `replica` ``.
    pub fn show_sizes(&self, program: &Program) -> Vec<String> {
        let show = |(&role, scale): (&RelationId, &Scale)| {
            format!("{} {}", scale.show(&self.constant), program.quote_relation(role))
        };
        self.roles.iter().zip(&self.scales).map(show).collect()
    }

    fn declared(&self, program: &Program) -> Option<i64> {
        program.constants.get(&self.constant)?.integer()
    }

    /// Returns whether the roles have as many members as the constant says.
    pub fn matches_instance(&self, program: &Program) -> bool {
        let declared = self.declared(program);
        declared.is_some() && declared == self.in_instance(program)
    }
}

impl Program {
    /// Returns the first place at which the program has the value of a constant that sizes a role.
    /// If there is one, its rules say nothing about other networks.
    pub fn first_frozen_size(&self) -> Option<Span> {
        let frozen = self.premises.sizes.iter().filter(|size| size.view.is_none());
        frozen.flat_map(|size| &size.uses).min().copied()
    }

    /// Returns the constants that size roles and are read, each with the value that fits the
    /// instance. Leaves out those for which none does.
    pub fn sizes_in_instance(&self) -> Vec<(String, i64)> {
        let sizes = self.premises.sizes.iter();
        sizes.filter_map(|size| Some((size.constant.clone(), size.in_instance(self)?))).collect()
    }

    /// Returns the constant whose value a relation has, if that is a [view](RoleSize::view), or is
    /// computed from one.
    pub fn size_constant(&self, relation: RelationId) -> Option<&str> {
        let is_view = self.premises.sizes.iter().any(|size| size.view == Some(relation))
            || self.premises.computed_sizes.contains(&relation);
        is_view.then(|| self.relation(relation).name.as_str())
    }

    /// Returns whether a part of the text reads a constant that sizes a role.
    pub fn reads_size(&self, span: Span) -> bool {
        let mut uses = self.premises.sizes.iter().flat_map(|size| &size.uses);
        uses.any(|used| used.starts_within(span))
    }

    /// Returns whether a rule has a false comparison of two constants, such as `bug == hasty` with
    /// `const bug = none`, and neither is the size of a role. The rule then derives nothing in any
    /// instance, although an earlier condition can still raise a runtime error.
    pub fn is_switched_off(&self, rule: &Rule) -> bool {
        rule.conditions.iter().any(|condition| match *condition {
            Condition::Compare {
                comparator,
                left: Expr::Constant(left),
                right: Expr::Constant(right),
                checked,
                span,
            } => {
                let is_false = scalar::compare(comparator, left, right, checked) == Ok(false);
                is_false && !self.reads_size(span)
            }
            _ => false,
        })
    }

    /// Returns whether the relation of a role just lists its members, because the program neither
    /// derives nor merges its facts.
    pub fn is_plain_role(&self, role: RelationId) -> bool {
        let relation = self.relation(role);
        relation.kind == RelationKind::Static && relation.lattice.is_none() && relation.arity == 1
    }

    /// Returns the number of facts that each node has of a role, if that is the same for all.
    fn member_count(&self, role: RelationId) -> Option<usize> {
        if self.relation(role).builtin {
            return Some(self.nodes.len());
        }
        if !self.is_plain_role(role) {
            return None;
        }

        let mut counts = vec![0; self.nodes.len()];
        for given in self.facts_of(role) {
            counts[given.node] += 1;
        }
        counts.into_iter().all_equal_value().ok()
    }
}
