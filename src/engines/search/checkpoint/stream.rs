//! Lets `postcard` write to a stream and read from one, so that a large value is never in memory
//! twice.

use postcard::{DecodeError, Deserializer, DeserializerError, SerializerError};
use postcard::{de_flavors, ser_flavors};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::convert::Infallible;
use std::io::{self, Read, Write};

/// The maximum total length of the strings in one value.
const SCRATCH_BYTES: usize = 256;

/// Appends a value to a stream.
pub(super) fn write(value: &(impl Serialize + ?Sized), output: impl Write) -> io::Result<()> {
    postcard::serialize_with_flavor(value, Sink(output)).map_err(|error| match error {
        SerializerError::PushError(cause) => cause,
        other => io::Error::other(other),
    })
}

/// Reads the next value of a stream.
pub(super) fn read<T: DeserializeOwned>(input: impl Read) -> io::Result<T> {
    let scratch = &mut [0; SCRATCH_BYTES];
    let mut deserializer = Deserializer::from_flavor(Source { input, scratch });
    T::deserialize(&mut deserializer).map_err(|error| match error {
        DeserializerError::Decode(DecodeError::Pop(cause)) => cause,
        other => io::Error::other(other),
    })
}

struct Sink<W>(W);

impl<W: Write> ser_flavors::Flavor for Sink<W> {
    type Output = ();
    type PushError = io::Error;
    type FinalizeError = Infallible;

    fn try_extend(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.write_all(bytes)
    }

    fn try_push(&mut self, byte: u8) -> io::Result<()> {
        self.0.write_all(&[byte])
    }

    fn finalize(self) -> Result<(), Infallible> {
        Ok(())
    }
}

struct Source<'de, R> {
    input: R,
    /// The space that is left for strings, which `postcard` wants to borrow.
    scratch: &'de mut [u8],
}

impl<'de, R: Read> de_flavors::Flavor<'de> for Source<'de, R> {
    type Remainder = ();
    type PopError = io::Error;
    type FinalizeError = Infallible;

    fn pop(&mut self) -> io::Result<u8> {
        let mut byte = [0];
        self.input.read_exact(&mut byte)?;
        Ok(byte[0])
    }

    fn try_take_n(&mut self, count: usize) -> io::Result<&'de [u8]> {
        let too_long = || io::Error::other("a string is too long");
        let bytes = self.scratch.split_off_mut(..count).ok_or_else(too_long)?;
        self.input.read_exact(bytes)?;
        Ok(bytes)
    }

    fn finalize(self) -> Result<(), Infallible> {
        Ok(())
    }
}
