//! Picks or orders items by a preference that each of them either meets or does not.

/// Returns the first item that is preferred, or else the first of all.
pub(super) fn first_preferring<T>(
    items: impl Iterator<Item = T>,
    is_preferred: impl Fn(&T) -> bool,
) -> Option<T> {
    // `false` is less than `true`.
    items.min_by_key(|item| !is_preferred(item))
}

/// Returns the last item that is preferred, or else the last of all.
pub(super) fn last_preferring<T>(
    items: impl Iterator<Item = T>,
    is_preferred: impl Fn(&T) -> bool,
) -> Option<T> {
    items.max_by_key(is_preferred)
}

/// Moves the preferred items before the others, and otherwise keeps the order.
pub(super) fn move_to_front<T>(items: &mut [T], is_preferred: impl Fn(&T) -> bool) {
    items.sort_by_key(|item| !is_preferred(item));
}
