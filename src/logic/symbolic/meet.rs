//! Finds out which output facts of two programs are the same under a valuation.
//!
//! **Claim.** Let a case be settled for two programs by the same oracle. Assume that the possible output facts of the
//! two programs were compared with each other, if their relations and nodes have the same names. Then the two programs
//! have the same ultimate models under all valuations of the case, or under none.
//!
//! *Proof.* Let u and v be valuations of the case. The oracle's answers hold under all valuations of the case, no
//! matter which program asked. So the claim of [`super`] is true for each program. It says that for each program, an
//! injection maps the facts under u to the facts under v. It also maps the fair runs under u onto the fair runs under
//! v, and their ultimate models, too.
//!
//! So an ultimate model of the first program is a set A of its rows, under u and under v. An ultimate model of the
//! second program is a set B of rows in the same way. Rows with different nodes or relations are never the same fact.
//! For all others, the oracle was asked whether they are equal. So they are the same fact under u iff they are under v.
//! Therefore A and B are the same set of facts under u iff they are under v. If each ultimate model of one program is
//! one of the other program under u, then this is also true under v. ∎

use crate::symbolic::oracle::{Halt, Oracle};
use crate::symbolic::possible::Output;
use dedalus::program::Program;

/// Compares the possible output facts of two programs, which must have the same symbols.
///
/// # Errors
/// Returns the first question with two possible answers, or the limit that was reached.
pub fn meet(programs: [&Program; 2], outputs: [&[Output]; 2], oracle: &mut Oracle<'_>) -> Result<(), Halt> {
    let [first, second] = programs;
    for (node, relation, row) in outputs[0] {
        oracle.spend()?;
        for (other_node, other_relation, other_row) in outputs[1] {
            let same_node = first.node_value(*node) == second.node_value(*other_node);
            if same_node && first.relation(*relation).name == second.relation(*other_relation).name {
                let pairs: Vec<_> = row.iter().copied().zip(other_row.iter().copied()).collect();
                oracle.all_equal(&pairs)?;
            }
        }
    }
    Ok(())
}
