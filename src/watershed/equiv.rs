//! Decides whether two programs have the same outcomes (`watershed equiv`).

pub mod question;
pub mod view;

use crate::equiv::question::EquivResult;
use verify::read::Model;

/// Two programs and the answer of `equiv`, with everything that the output shows.
#[derive(Debug)]
pub struct EquivCase {
    /// The files of each program, as the user wrote them.
    pub files: [Vec<String>; 2],
    /// The arguments that pass each program to another command, quoted for a shell.
    pub shell_words: [Vec<String>; 2],
    /// The two programs, in the order of the command line.
    pub sides: [Model; 2],
    /// The result of comparing them.
    pub compared: EquivResult,
}
