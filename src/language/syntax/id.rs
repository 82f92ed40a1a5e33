//! Typed indices, so that passing the number of a node as that of a fact does not compile.

/// Defines a type that wraps a `u32`, and can index vectors and slices.
///
/// The type is [`bytemuck::Pod`], so a table of words can store lists of it without converting
/// them. The calling crate must depend on `bytemuck` and `serde`.
#[macro_export]
macro_rules! define_id {
    ($($(#[$attribute:meta])* pub struct $name:ident;)+) => {$(
        $(#[$attribute])*
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[derive(bytemuck::Pod, bytemuck::Zeroable, serde::Serialize, serde::Deserialize)]
        #[repr(transparent)]
        pub struct $name(pub u32);

        impl $name {
            /// Returns the identifier of the entry with this index.
            ///
            /// # Panics
            /// Panics from 2³² on. A search reaches its memory limit long before.
            #[inline]
            pub fn new(index: usize) -> Self {
                Self(u32::try_from(index).expect("internal error: a table of 2^32 entries"))
            }

            /// Returns the index of its entry.
            #[inline]
            pub fn index(self) -> usize {
                self.0 as usize
            }

            /// Iterates over the first `count` identifiers.
            #[inline]
            pub fn range(count: usize) -> impl DoubleEndedIterator<Item = Self> + Clone {
                (0..Self::new(count).0).map(Self)
            }

            /// Pairs the entries of a table with their identifiers.
            #[inline]
            pub fn enumerate<I: IntoIterator>(entries: I) -> impl Iterator<Item = (Self, I::Item)> {
                (0..).map(Self).zip(entries)
            }
        }

        $crate::define_id!(@index $name, [T]);
        $crate::define_id!(@index $name, Vec<T>);
    )+};
    (@index $name:ident, $table:ty) => {
        impl<T> std::ops::Index<$name> for $table {
            type Output = T;

            #[inline]
            fn index(&self, id: $name) -> &T {
                &self[id.index()]
            }
        }

        impl<T> std::ops::IndexMut<$name> for $table {
            #[inline]
            fn index_mut(&mut self, id: $name) -> &mut T {
                &mut self[id.index()]
            }
        }
    };
}
