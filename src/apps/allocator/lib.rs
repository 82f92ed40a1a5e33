//! The memory allocator of the `watershed` command. Where the system does not report the
//! memory of the process, it provides the figures for `--max-memory`.
//!
//! Every program that links this crate uses this allocator. It is a separate crate so that it is
//! always compiled with optimization. We use mimalloc because reading and analyzing a program
//! consists mostly of small allocations, and takes about 40 % longer with the allocator of glibc.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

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

/// Returns about the number of bytes that are currently allocated.
///
/// This is slow, because counting each allocation would make all threads contend for one counter.
pub fn allocated() -> usize {
    statistic("\"commit_current\": ").unwrap_or(0)
}

/// Returns about the maximum number of bytes that were allocated at any time.
pub fn peak() -> usize {
    statistic("\"commit_peak\": ").unwrap_or(0)
}

fn statistic(label: &str) -> Option<usize> {
    let json = mimalloc::stats_json()?;
    let (_, rest) = json.as_str().split_once(label)?;
    rest.split(|next: char| !next.is_ascii_digit()).next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_large_vector_is_counted() {
        let vector = std::hint::black_box(vec![1_u8; 64 << 20]);
        for bytes in [super::allocated(), super::peak()] {
            assert!((vector.len()..2 * vector.len()).contains(&bytes), "{bytes}");
        }
    }
}
