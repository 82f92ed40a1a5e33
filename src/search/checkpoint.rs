//! The file that `--checkpoint` names: an interrupted answer resumes from it.
//!
//! An answer consists of one or more searches, always the same searches in the same order. Each
//! search has a number. The file has a *segment* for each search that was worth saving. A segment
//! contains everything that the search had found at a moment between two units of work. When the
//! user repeats the command, each search resumes from its segment; a search without a segment
//! starts over.
//!
//! **Only the build that wrote a file can read it, and only for the same question.** Each part of a
//! file is sealed with HMAC-SHA-256. The key is derived from the executable file and the question,
//! and is not in the file. To change a file and seal it again, one needs the code of this module,
//! the executable file and the question. Files with a wrong seal are refused before anything is
//! read from them. The graph from a file is still checked. If the program panics after it has read
//! a checkpoint, the command line reports a damaged file.
//!
//! Values are written one after another with `serde` and `postcard`, directly to disk, so writing
//! needs very little memory.

use dedalus::files::{self, File};
use hmac::{Hmac, KeyInit as _, Mac as _};
use rustc_hash::FxHasher;
use serde::Serialize;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};
use std::hash::Hasher;
use std::io::{self, BufReader, BufWriter, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

/// The first bytes of a file. The last of them is the version of the format.
const MAGIC: &[u8; 8] = b"wshedck\x02";

/// The length of a seal, in bytes.
const SEAL: usize = 32;

/// The number of bytes before the first segment: the magic bytes and their seal.
const HEADER: u64 = (MAGIC.len() + SEAL) as u64;

/// The number of bytes in a segment before its contents: number, length and seal.
const SEGMENT: u64 = 16 + SEAL as u64;

/// Writing takes at most 1/`SHARE` of the time.
const SHARE: u32 = 10;

/// A search that takes less time than this is not saved: repeating it is cheap.
const WORTH: Duration = Duration::from_millis(100);

/// Returns the error for values in a checkpoint that contradict each other.
pub fn misfit() -> io::Error {
    io::Error::new(ErrorKind::InvalidData, "its contents are inconsistent")
}

/// Why a search cannot resume from a file.
#[derive(Debug, thiserror::Error)]
pub enum Refused {
    /// The file cannot be read.
    #[error("{0}")]
    Unreadable(io::Error),
    /// The file is not a checkpoint, or it is damaged or incomplete.
    #[error("it is not a checkpoint, or it is damaged")]
    Damaged,
    /// The file belongs to another program, to another build, or to options that change what is
    /// searched.
    #[error(
        "it was written for another program, with other options or by another build of watershed"
    )]
    Foreign,
}

/// The checkpoints of one answer. Clones share them.
#[derive(Debug, Clone)]
pub struct Checkpoints(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    path: PathBuf,
    every: Duration,
    seal: Seal,
    segments: Vec<Segment>,
    /// Whether a limit ended some part of the answer.
    cut: bool,
    searches: u64,
    began: Instant,
    written: Instant,
    /// How long it took to write the file the last time.
    took: Duration,
    /// Why writing or deleting the file failed the last time.
    unwritten: Option<io::Error>,
    /// Why a search could not be resumed.
    unreadable: Option<io::Error>,
}

#[derive(Debug, Clone, Copy)]
struct Segment {
    search: u64,
    start: u64,
    length: u64,
}

impl Checkpoints {
    /// Opens the checkpoint file at `path`, or prepares a new one if there is no file. `question`
    /// is the text that identifies the question. Regular checkpoints are at least `every` apart.
    ///
    /// # Errors
    /// Returns an error if the file exists but searches cannot resume from it.
    pub fn open(path: &Path, question: &[&str], every: Duration) -> Result<Self, Refused> {
        let seal = Seal::new(question).map_err(Refused::Unreadable)?;
        let segments = match files::metadata(path) {
            Ok(metadata) if metadata.is_file() => read_segments(
                File::open(path).map_err(Refused::Unreadable)?,
                metadata.len(),
                &seal,
            )?,
            // A pipe or a device cannot be read twice.
            Ok(_) => return Err(Refused::Damaged),
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            Err(error) => return Err(Refused::Unreadable(error)),
        };
        let now = Instant::now();
        Ok(Checkpoints(Arc::new(Mutex::new(State {
            path: path.to_path_buf(),
            every,
            seal,
            segments,
            cut: false,
            searches: 0,
            began: now,
            written: now,
            took: Duration::ZERO,
            unwritten: None,
            unreadable: None,
        }))))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts the next search, and returns its number.
    pub fn begin(&self) -> u64 {
        let mut state = self.state();
        state.searches += 1;
        state.began = Instant::now();
        state.searches - 1
    }

    /// Returns the saved segment of a search, or `None` if there is none.
    ///
    /// # Errors
    /// Returns an error if the file can no longer be read.
    pub fn load(&self, search: u64) -> io::Result<Option<Reader>> {
        let state = self.state();
        let Some(segment) = state.segments.iter().find(|segment| segment.search == search) else {
            return Ok(None);
        };
        let mut file = File::open(&state.path)?;
        file.seek(SeekFrom::Start(segment.start))?;
        let left = Segmented { left: file.take(segment.length), unreadable: None };
        Ok(Some(Reader { from: BufReader::new(left), scratch: vec![0; 256] }))
    }

    /// Whether it is time for the next regular checkpoint.
    pub fn is_due(&self) -> bool {
        let state = self.state();
        state.written.elapsed() >= state.every.max(state.took * SHARE)
    }

    /// Whether no search is saved.
    pub fn is_empty(&self) -> bool {
        self.state().segments.is_empty()
    }

    /// Whether the latest search took long enough to be worth saving when it ends.
    pub fn is_worth_keeping(&self) -> bool {
        self.state().began.elapsed() >= WORTH
    }

    /// Saves a search: `contents` writes its segment. Those of all other searches stay in the file,
    /// because a resumed command can be stopped before it gets to them. If writing fails,
    /// [`Self::unwritten`] returns the reason.
    pub fn keep(&self, search: u64, contents: impl FnOnce(&mut Writer<'_>) -> io::Result<()>) {
        let mut state = self.state();
        let start = Instant::now();
        state.unwritten = state.write(search, contents).err();
        state.written = Instant::now();
        state.took = start.elapsed();
    }

    /// Waits until no thread is writing the file.
    pub fn wait(&self) {
        drop(self.state());
    }

    /// Records that a search could not be resumed, so that there is no answer.
    pub fn give_up(&self, error: io::Error) {
        self.state().unreadable = Some(error);
    }

    /// Returns why a search could not be resumed, or `None` if that did not happen.
    pub fn gave_up(&self) -> Option<String> {
        self.state().unreadable.as_ref().map(ToString::to_string)
    }

    /// Returns why writing or deleting the file failed the last time, or `None` if it succeeded.
    pub fn unwritten(&self) -> Option<String> {
        self.state().unwritten.as_ref().map(ToString::to_string)
    }

    /// Records that a limit ended some part of the answer. Then [`Self::finish`] does not delete
    /// the file, because the same command may get further next time.
    pub fn note_cut(&self) {
        self.state().cut = true;
    }

    /// Deletes the file if the answer is complete.
    pub fn finish(&self) {
        let mut state = self.state();
        if state.cut || state.segments.is_empty() {
            return;
        }
        match files::remove(&state.path) {
            Err(error) => state.unwritten = Some(error),
            Ok(()) => state.segments.clear(),
        }
    }
}

/// Computes seals with a key that is derived from the question and this build.
#[derive(Debug, Clone)]
struct Seal(Hmac<Sha256>);

impl Seal {
    /// Derives the key for a question. The hash of the executable file identifies the build.
    fn new(question: &[&str]) -> io::Result<Seal> {
        let mut key = Sha256::new_with_prefix(build()?);
        for part in question {
            key.update((part.len() as u64).to_le_bytes());
            key.update(part);
        }
        Hmac::new_from_slice(&key.finalize()).map(Seal).map_err(io::Error::other)
    }

    fn of(&self, bytes: &[u8]) -> [u8; SEAL] {
        self.0.clone().chain_update(bytes).finalize().into_bytes().into()
    }
}

/// Returns a hash of the executable file. It only has to tell builds apart, so it is a fast one.
fn build() -> io::Result<[u8; 8]> {
    static BUILD: OnceLock<[u8; 8]> = OnceLock::new();
    if let Some(&known) = BUILD.get() {
        return Ok(known);
    }
    let mut hash = FxHasher::default();
    let mut executable = File::open(&std::env::current_exe()?)?;
    let mut bytes = Vec::new();
    loop {
        bytes.clear();
        // The hash depends on how the bytes are divided, so each part except the last is complete.
        if (&mut executable).take(1 << 20).read_to_end(&mut bytes)? == 0 {
            return Ok(*BUILD.get_or_init(|| hash.finish().to_le_bytes()));
        }
        hash.write(&bytes);
    }
}

/// Fills `bytes`. If the file ends too early, it is damaged.
fn read_exactly(from: &mut impl Read, bytes: &mut [u8]) -> Result<(), Refused> {
    from.read_exact(bytes).map_err(|error| match error.kind() {
        ErrorKind::UnexpectedEof => Refused::Damaged,
        _ => Refused::Unreadable(error),
    })
}

fn read_number(from: &mut impl Read) -> Result<u64, Refused> {
    let mut bytes = [0; 8];
    read_exactly(from, &mut bytes)?;
    Ok(u64::from_le_bytes(bytes))
}

/// Reads and checks a whole file. Returns the positions of its segments.
fn read_segments(file: File, size: u64, seal: &Seal) -> Result<Vec<Segment>, Refused> {
    let mut from = BufReader::with_capacity(1 << 16, file);
    let mut magic = [0; MAGIC.len()];
    read_exactly(&mut from, &mut magic)?;
    if magic[..MAGIC.len() - 1] != MAGIC[..MAGIC.len() - 1] {
        return Err(Refused::Damaged);
    }
    let mut sealed = [0; SEAL];
    if magic != *MAGIC || read_exactly(&mut from, &mut sealed).is_err() || sealed != seal.of(MAGIC)
    {
        return Err(Refused::Foreign);
    }
    let mut segments = Vec::new();
    let mut at = HEADER;
    while at < size {
        let search = read_number(&mut from)?;
        let length = read_number(&mut from)?;
        read_exactly(&mut from, &mut sealed)?;
        let start = at + SEGMENT;
        at = start.checked_add(length).filter(|&end| end <= size).ok_or(Refused::Damaged)?;
        let mut contents = seal.0.clone();
        let mut left = length;
        let mut bytes = vec![0; 1 << 16];
        while left > 0 {
            let part = &mut bytes[..left.min(1 << 16) as usize];
            read_exactly(&mut from, part)?;
            contents.update(part);
            left -= part.len() as u64;
        }
        if sealed != close(contents, search, length) {
            return Err(Refused::Damaged);
        }
        segments.push(Segment { search, start, length });
    }
    if segments.is_empty() { Err(Refused::Damaged) } else { Ok(segments) }
}

/// Computes the seal of a segment. Number and length come last because the length is known only
/// after the contents are written.
fn close(contents: Hmac<Sha256>, search: u64, length: u64) -> [u8; SEAL] {
    contents
        .chain_update(search.to_le_bytes())
        .chain_update(length.to_le_bytes())
        .finalize()
        .into_bytes()
        .into()
}

impl State {
    fn write(
        &mut self,
        search: u64,
        contents: impl FnOnce(&mut Writer<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        self.segments =
            files::replace(&self.path, |file| self.write_segments(file, search, contents))?;
        Ok(())
    }

    fn write_segments(
        &self,
        file: &mut File,
        search: u64,
        contents: impl FnOnce(&mut Writer<'_>) -> io::Result<()>,
    ) -> io::Result<Vec<Segment>> {
        file.write_all(MAGIC)?;
        file.write_all(&self.seal.of(MAGIC))?;
        let mut segments: Vec<Segment> = Vec::new();
        let mut at = HEADER;
        for old in self.segments.iter().filter(|old| old.search != search) {
            let mut from = File::open(&self.path)?;
            from.seek(SeekFrom::Start(old.start - SEGMENT))?;
            let copied = io::copy(&mut from.take(SEGMENT + old.length), file)?;
            if copied != SEGMENT + old.length {
                return Err(ErrorKind::UnexpectedEof.into());
            }
            segments.push(Segment { start: at + SEGMENT, ..*old });
            at += SEGMENT + old.length;
        }
        file.write_all(&[0; SEGMENT as usize])?;
        let sealed = Sealed { file, seal: self.seal.0.clone(), length: 0 };
        let mut writer = Writer { to: BufWriter::with_capacity(1 << 16, sealed) };
        contents(&mut writer)?;
        let Sealed { file, seal, length } =
            writer.to.into_inner().map_err(io::IntoInnerError::into_error)?;
        file.seek(SeekFrom::Start(at))?;
        file.write_all(&search.to_le_bytes())?;
        file.write_all(&length.to_le_bytes())?;
        file.write_all(&close(seal, search, length))?;
        segments.push(Segment { search, start: at + SEGMENT, length });
        Ok(segments)
    }
}

/// A file, and the running seal of what was written to it.
#[derive(Debug)]
struct Sealed<'f> {
    file: &'f mut File,
    seal: Hmac<Sha256>,
    length: u64,
}

impl Write for Sealed<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes)?;
        self.seal.update(&bytes[..written]);
        self.length += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Writes the values of a segment.
#[derive(Debug)]
pub struct Writer<'f> {
    to: BufWriter<Sealed<'f>>,
}

impl Writer<'_> {
    /// Appends a value to the segment.
    ///
    /// # Errors
    /// Returns an error if writing fails, for example because no space is left.
    pub fn put(&mut self, value: &(impl Serialize + ?Sized)) -> io::Result<()> {
        postcard::to_io(value, &mut self.to).map(drop).map_err(io::Error::other)
    }
}

/// Reads the values of a segment, in the order in which they were written.
#[derive(Debug)]
pub struct Reader {
    from: BufReader<Segmented>,
    scratch: Vec<u8>,
}

/// The rest of a segment.
#[derive(Debug)]
struct Segmented {
    left: io::Take<File>,
    /// Why reading failed. `postcard` does not report the reason.
    unreadable: Option<io::Error>,
}

impl Read for Segmented {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        self.left.read(bytes).map_err(|error| {
            let kind = error.kind();
            self.unreadable = Some(error);
            kind.into()
        })
    }
}

impl Reader {
    /// Reads the next value.
    ///
    /// # Errors
    /// Returns an error if reading fails or if the next value is not a `T`.
    pub fn get<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let read =
            postcard::from_io((&mut self.from, &mut self.scratch[..])).map(|(value, _)| value);
        read.map_err(|error| {
            self.from.get_mut().unreadable.take().unwrap_or_else(|| io::Error::other(error))
        })
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "the tests damage files")]
mod tests {
    use super::*;

    const NOW: Duration = Duration::ZERO;

    #[test]
    fn segments_are_read_back_and_every_damage_is_noticed() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("c");
        let open = |question| Checkpoints::open(&path, &[question], NOW);
        let first = open("a").expect("no file");
        assert!(first.load(0).expect("no file").is_none() && first.is_due());
        first.keep(0, |to| to.put(&(1u32, vec![7u32; 1000])));
        first.keep(2, |to| to.put("two"));
        first.keep(2, |to| to.put("two again"));
        first.keep(0, |to| to.put(&(1u32, vec![7u32; 1000])));
        assert_eq!(first.unwritten(), None);
        let again = open("a").expect("whole");
        let read = |number| again.load(number).expect("readable");
        assert_eq!(
            read(0).expect("kept").get::<(u32, Vec<u32>)>().expect("whole"),
            (1, vec![7; 1000])
        );
        assert_eq!(read(2).expect("kept").get::<String>().expect("whole"), "two again");
        assert!(read(1).is_none());
        assert!(matches!(open("b"), Err(Refused::Foreign)));
        let whole = std::fs::read(&path).expect("readable");
        for at in 0..whole.len() {
            let mut damaged = whole.clone();
            damaged[at] ^= 1 << (at % 8);
            std::fs::write(&path, &damaged).expect("writable");
            assert!(open("a").is_err(), "byte {at}");
            std::fs::write(&path, &whole[..at]).expect("writable");
            // A file that ends between two segments is valid, but has fewer segments.
            assert!(
                open("a").is_err() || at as u64 == HEADER + SEGMENT + read_length(&whole),
                "{at} bytes"
            );
        }
        std::fs::write(&path, &whole).expect("writable");
        again.finish();
        assert!(!path.exists());
    }

    fn read_length(file: &[u8]) -> u64 {
        u64::from_le_bytes(file[HEADER as usize + 8..][..8].try_into().expect("8 bytes"))
    }
}
