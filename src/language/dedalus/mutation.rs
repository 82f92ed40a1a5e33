//! Deliberate bugs, with which the tests show that they would notice a wrong analysis or reduction.
//!
//! Each bug is a [`plant_bug!`](crate::plant_bug) statement of its own. A reviewer can skip these
//! statements, because without the feature `testing` they behave as if they were deleted.

/// Returns whether a test has switched on this bug. Without the feature `testing`, the answer is
/// a constant `false`, so the compiler removes the bugs from all that users build.
#[inline]
pub fn is_planted<M: PartialEq>(mutation: Option<M>, bug: M) -> bool {
    cfg!(feature = "testing") && mutation == Some(bug)
}

/// Does something wrong if `mutation`, which only tests set, is `Some(bug)`.
///
/// If the last argument is `name = value`, it shadows a local variable for the rest of the block,
/// so the variable need not be `mut`. Any other expression, such as `continue`, is just executed.
///
/// ```
/// use dedalus::plant_bug;
///
/// #[derive(Clone, Copy, PartialEq)]
/// enum Mutation {
///     HalfIsEnough,
/// }
///
/// fn is_quorum(votes: u32, nodes: u32, mutation: Option<Mutation>) -> bool {
///     let needed = nodes / 2 + 1;
///     plant_bug!(mutation, Mutation::HalfIsEnough, needed = nodes / 2);
///     votes >= needed
/// }
///
/// assert!(!is_quorum(2, 4, None));
/// ```
#[macro_export]
macro_rules! plant_bug {
    ($mutation:expr, $bug:expr, $name:ident = $wrong:expr $(,)?) => {
        let $name = if $crate::mutation::is_planted($mutation, $bug) { $wrong } else { $name };
    };
    ($mutation:expr, $bug:expr, $wrong:expr $(,)?) => {
        if $crate::mutation::is_planted($mutation, $bug) {
            $wrong;
        }
    };
}
