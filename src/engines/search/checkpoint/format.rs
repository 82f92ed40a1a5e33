//! The layout of a checkpoint file, and the seals that protect it.
//!
//! ```text
//! file    = magic bytes, their seal, segment, segment, …
//! segment = number of the search, length of the contents, seal, contents
//! ```
//!
//! A *seal* is an HMAC-SHA-256 tag. Numbers and lengths have 8 bytes, in little-endian order. The
//! contents are values in the format of `postcard`. They are streamed directly to disk, so writing
//! needs very little memory.

use super::{CheckpointError, stream};
use dedalus::files::File;
use hmac::{Hmac, KeyInit as _, Mac as _};
use rustc_hash::FxHasher;
use serde::Serialize;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};
use std::hash::Hasher;
use std::io::{self, BufReader, BufWriter, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::OnceLock;

/// The first bytes of a file. The last of them is the version of the format.
const MAGIC: &[u8; 8] = b"wshedck\x03";

const SEAL_BYTES: usize = 32;

/// The size of the magic bytes and their seal.
pub(crate) const FILE_HEADER_BYTES: u64 = (MAGIC.len() + SEAL_BYTES) as u64;

/// The size of a segment's number, length and seal.
pub(crate) const SEGMENT_HEADER_BYTES: u64 = (2 * size_of::<u64>() + SEAL_BYTES) as u64;

const BUFFER_BYTES: usize = 1 << 16;

type Seal = [u8; SEAL_BYTES];

/// Where a search is saved in the file.
#[derive(Debug, Clone, Copy)]
pub(super) struct Segment {
    /// The number of the search.
    pub search: u64,
    /// The offset of the contents in the file, in bytes.
    start: u64,
    /// The length of the contents, in bytes.
    length: u64,
}

/// The key for seals, which is derived from the question and this build.
#[derive(Debug, Clone)]
pub(super) struct SealKey(Hmac<Sha256>);

impl SealKey {
    /// Derives the key for a question. Fails if the executable file cannot be read.
    pub(super) fn new(question: &[&str]) -> io::Result<Self> {
        let mut key = Sha256::new_with_prefix(executable_hash()?);
        for part in question {
            key.update((part.len() as u64).to_le_bytes());
            key.update(part);
        }
        Hmac::new_from_slice(&key.finalize()).map(SealKey).map_err(io::Error::other)
    }

    fn start_mac(&self) -> Hmac<Sha256> {
        self.0.clone()
    }

    fn seal(&self, bytes: &[u8]) -> Seal {
        self.start_mac().chain_update(bytes).finalize().into_bytes().into()
    }
}

/// Returns the seal of a segment whose contents were fed to `mac`. Number and length come last
/// because the length is known only after the contents are written.
fn seal_segment(mut mac: Hmac<Sha256>, search: u64, length: u64) -> Seal {
    mac.update(&search.to_le_bytes());
    mac.update(&length.to_le_bytes());
    mac.finalize().into_bytes().into()
}

/// Identifies this build. The hash only has to tell builds apart, so it is a fast one.
fn executable_hash() -> io::Result<[u8; 8]> {
    const CHUNK_BYTES: u64 = 1 << 20;
    static HASH: OnceLock<[u8; 8]> = OnceLock::new();
    if let Some(&cached) = HASH.get() {
        return Ok(cached);
    }

    let mut hasher = FxHasher::default();
    let mut executable = File::open(&std::env::current_exe()?)?;
    let mut chunk = Vec::new();
    loop {
        // The hash depends on how the bytes are divided, so a short read must not end a chunk.
        chunk.clear();
        (&mut executable).take(CHUNK_BYTES).read_to_end(&mut chunk)?;
        if chunk.is_empty() {
            break;
        }
        hasher.write(&chunk);
    }
    Ok(*HASH.get_or_init(|| hasher.finish().to_le_bytes()))
}

/// Checks all seals of a file of `size` bytes, and returns the positions of its segments.
pub(crate) fn read_segments(
    file: File,
    size: u64,
    key: &SealKey,
) -> Result<Vec<Segment>, CheckpointError> {
    let mut input = BufReader::with_capacity(BUFFER_BYTES, file);
    check_file_header(&mut input, key)?;

    let mut segments = Vec::new();
    let mut offset = FILE_HEADER_BYTES;
    while offset < size {
        let search = u64::from_le_bytes(read_array(&mut input)?);
        let length = u64::from_le_bytes(read_array(&mut input)?);
        let seal: Seal = read_array(&mut input)?;
        let start = offset + SEGMENT_HEADER_BYTES;
        let end = start.checked_add(length).ok_or(CheckpointError::Damaged)?;
        if end > size {
            return Err(CheckpointError::Damaged);
        }

        let mac = read_into_mac(&mut input, length, key)?;
        if seal != seal_segment(mac, search, length) {
            return Err(CheckpointError::Damaged);
        }
        segments.push(Segment { search, start, length });
        offset = end;
    }

    if segments.is_empty() { Err(CheckpointError::Damaged) } else { Ok(segments) }
}

fn check_file_header(input: &mut impl Read, key: &SealKey) -> Result<(), CheckpointError> {
    let [expected_name @ .., expected_version] = *MAGIC;
    let [name @ .., version]: [u8; MAGIC.len()] = read_array(input)?;
    if name != expected_name {
        return Err(CheckpointError::Damaged);
    }
    if version != expected_version {
        return Err(CheckpointError::Foreign);
    }

    let seal: Seal = read_array(input).map_err(|_| CheckpointError::Foreign)?;
    if seal == key.seal(MAGIC) { Ok(()) } else { Err(CheckpointError::Foreign) }
}

/// Feeds the next `length` bytes of `input` to a new MAC.
fn read_into_mac(
    input: &mut impl Read,
    length: u64,
    key: &SealKey,
) -> Result<Hmac<Sha256>, CheckpointError> {
    let mut mac = key.start_mac();
    let mut buffer = vec![0; BUFFER_BYTES];
    let mut remaining = length;
    while remaining > 0 {
        let chunk = &mut buffer[..remaining.min(BUFFER_BYTES as u64) as usize];
        read_exactly(input, chunk)?;
        mac.update(chunk);
        remaining -= chunk.len() as u64;
    }
    Ok(mac)
}

fn read_array<const N: usize>(input: &mut impl Read) -> Result<[u8; N], CheckpointError> {
    let mut bytes = [0; N];
    read_exactly(input, &mut bytes)?;
    Ok(bytes)
}

/// Fills `bytes`. If the file ends too early, it is damaged.
fn read_exactly(input: &mut impl Read, bytes: &mut [u8]) -> Result<(), CheckpointError> {
    input.read_exact(bytes).map_err(|error| match error.kind() {
        ErrorKind::UnexpectedEof => CheckpointError::Damaged,
        _ => CheckpointError::Unreadable(error),
    })
}

/// Writes a new checkpoint file, one segment after another.
pub(super) struct FileBuilder<'f> {
    file: &'f mut File,
    key: &'f SealKey,
    segments: Vec<Segment>,
    /// Where the header of the next segment goes.
    offset: u64,
}

impl<'f> FileBuilder<'f> {
    /// Writes the header into `file`, which must be empty.
    pub(super) fn new(file: &'f mut File, key: &'f SealKey) -> io::Result<Self> {
        file.write_all(MAGIC)?;
        file.write_all(&key.seal(MAGIC))?;
        Ok(FileBuilder { file, key, segments: Vec::new(), offset: FILE_HEADER_BYTES })
    }

    /// Appends a segment of the file at `old_path`, including its header.
    pub(crate) fn copy_segment(&mut self, old_path: &Path, segment: Segment) -> io::Result<()> {
        let size = SEGMENT_HEADER_BYTES + segment.length;
        let mut old_file = File::open(old_path)?;
        old_file.seek(SeekFrom::Start(segment.start - SEGMENT_HEADER_BYTES))?;
        let copied = io::copy(&mut old_file.take(size), self.file)?;
        if copied != size {
            return Err(ErrorKind::UnexpectedEof.into());
        }

        self.segments.push(Segment { start: self.offset + SEGMENT_HEADER_BYTES, ..segment });
        self.offset += size;
        Ok(())
    }

    /// Appends a last segment for `search`, and returns the positions of all segments.
    pub(crate) fn finish_with(
        mut self,
        search: u64,
        write_contents: impl FnOnce(&mut CheckpointWriter<'_>) -> io::Result<()>,
    ) -> io::Result<Vec<Segment>> {
        // The header depends on the contents, so leave room for it.
        self.file.write_all(&[0; SEGMENT_HEADER_BYTES as usize])?;

        let output = SegmentOutput { file: self.file, mac: self.key.start_mac(), length: 0 };
        let mut writer =
            CheckpointWriter { output: BufWriter::with_capacity(BUFFER_BYTES, output) };
        write_contents(&mut writer)?;
        let SegmentOutput { file, mac, length } =
            writer.output.into_inner().map_err(io::IntoInnerError::into_error)?;

        file.seek(SeekFrom::Start(self.offset))?;
        file.write_all(&search.to_le_bytes())?;
        file.write_all(&length.to_le_bytes())?;
        file.write_all(&seal_segment(mac, search, length))?;

        self.segments.push(Segment { search, start: self.offset + SEGMENT_HEADER_BYTES, length });
        Ok(self.segments)
    }
}

/// A file, and the MAC and length of what was written to it.
#[derive(Debug)]
struct SegmentOutput<'f> {
    file: &'f mut File,
    mac: Hmac<Sha256>,
    length: u64,
}

impl Write for SegmentOutput<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes)?;
        self.mac.update(&bytes[..written]);
        self.length += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Writes the values of a segment.
#[derive(Debug)]
pub struct CheckpointWriter<'f> {
    output: BufWriter<SegmentOutput<'f>>,
}

impl CheckpointWriter<'_> {
    /// Appends a value to the segment.
    ///
    /// # Errors
    /// Returns an error if writing fails, for example because no space is left.
    pub fn put(&mut self, value: &(impl Serialize + ?Sized)) -> io::Result<()> {
        stream::write(value, &mut self.output)
    }
}

/// Reads the values of a segment, in the order in which they were written.
#[derive(Debug)]
pub struct CheckpointReader {
    input: BufReader<io::Take<File>>,
}

impl CheckpointReader {
    pub(super) fn open(path: &Path, segment: Segment) -> io::Result<Self> {
        let mut file = File::open(path)?;
        file.seek(SeekFrom::Start(segment.start))?;
        Ok(CheckpointReader { input: BufReader::new(file.take(segment.length)) })
    }

    /// Reads the next value.
    ///
    /// # Errors
    /// Returns an error if reading fails or if the next value is not a `T`.
    pub fn get<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        stream::read(&mut self.input)
    }
}
