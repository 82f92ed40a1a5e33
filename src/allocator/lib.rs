//! The memory allocator of the `watershed` command. It counts allocated bytes for `--max-memory`.
//!
//! Every program that links this crate uses this allocator. It is a separate crate so that it is
//! always compiled with optimization. We use mimalloc because reading and analyzing a program
//! consists mostly of small allocations, and takes about 40 % longer with the allocator of glibc.

use cap::Cap;
use mimalloc::MiMalloc;

#[global_allocator]
static ALLOCATOR: Cap<MiMalloc> = Cap::new(MiMalloc, usize::MAX);

/// Makes the allocator hand freed pages back to the system at once. Otherwise, a table that has
/// grown stays resident twice for a few seconds, which is enough to exceed `--max-memory`. Huge
/// pages are switched off for the same reason.
///
/// On Linux, it also makes large vectors grow by remapping their pages, so that they are never
/// resident twice.
pub fn release_promptly() {
    mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, 0);
    mimalloc::option_set(mimalloc::sys::mi_option_remap_threshold, 1024); // In KiB.
}

/// Returns the number of bytes that are currently allocated.
pub fn allocated() -> usize {
    ALLOCATOR.allocated()
}

/// Returns the maximum number of bytes that were allocated at any time since the program started.
pub fn peak() -> usize {
    ALLOCATOR.max_allocated()
}
