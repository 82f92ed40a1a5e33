//! What the page of `serve` asks for: the verdict with the runs that it can load, and a state of a
//! run with the steps that can follow.

pub mod offers;
mod state;
mod verdict;
mod walk;

pub use render::page::{STYLE, hash};
pub use verdict::PageVerdict;
pub use walk::{WalkAction, WalkRequest, WalkView};
