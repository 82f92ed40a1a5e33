//! The memory allocator of the `watershed` command. It counts allocated bytes for `--max-memory`.
//!
//! Every program that links this crate uses this allocator. It is a separate crate so that it is always compiled with
//! optimization. We use mimalloc because reading and analyzing a program consists mostly of small allocations, and takes
//! about 40 % longer with the allocator of glibc.

use cap::Cap;
use mimalloc::MiMalloc;

#[global_allocator]
static ALLOCATOR: Cap<MiMalloc> = Cap::new(MiMalloc, usize::MAX);

/// Returns the number of bytes that are currently allocated.
pub fn allocated() -> usize {
    ALLOCATOR.allocated()
}

/// Returns the maximum number of bytes that were allocated at any time since the program started.
pub fn peak() -> usize {
    ALLOCATOR.max_allocated()
}
