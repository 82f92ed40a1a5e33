//! A typed view of [`SliceInterner`].

use super::SliceInterner;
use bytemuck::{Pod, cast, cast_slice};
use serde::{Deserialize, Serialize};
use std::marker::PhantomData;

/// A table of distinct lists of `T`, which are identified by an `Id`. Number 0 is the empty list.
///
/// `Id` must be one word, and `T` must consist of words.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ListInterner<T, Id = u32> {
    slices: SliceInterner,
    types: PhantomData<(T, Id)>,
}

impl<T, Id> Default for ListInterner<T, Id> {
    fn default() -> Self {
        ListInterner { slices: SliceInterner::starting_with(&[]), types: PhantomData }
    }
}

impl<T: Pod, Id: Pod> ListInterner<T, Id> {
    /// Returns the identifier of a list. A new list is stored.
    #[inline]
    pub fn intern(&mut self, list: &[T]) -> Id {
        cast(self.slices.intern(cast_slice(list)))
    }

    /// The list with this identifier.
    #[inline]
    pub fn get(&self, id: Id) -> &[T] {
        cast_slice(self.slices.get(cast(id)))
    }

    /// The approximate number of bytes that the table takes.
    pub fn bytes(&self) -> usize {
        self.slices.bytes()
    }

    /// The number of bytes that the table may allocate at its next growth.
    pub fn growth(&self) -> usize {
        self.slices.growth()
    }
}
