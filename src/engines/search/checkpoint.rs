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
//! read from them.

mod format;
mod stream;

pub use format::{CheckpointReader, CheckpointWriter};

use dedalus::files::{self, File};
use format::{FileBuilder, SealKey, Segment, read_segments};
use semantics::threads::lock;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

/// The pause after a checkpoint is at least this many times as long as it took to write.
const PAUSE_FACTOR: u32 = 10;

/// A search that finishes faster than this is not saved, because repeating it is cheap.
const MIN_TIME_WORTH_SAVING: Duration = Duration::from_millis(100);

/// Why a search cannot resume from a file.
#[derive(Debug, thiserror::Error)]
pub enum CheckpointError {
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
    /// The minimum time between regular checkpoints.
    interval: Duration,
    key: SealKey,
    /// The segments that the file has now.
    segments: Vec<Segment>,
    /// Whether a limit ended some part of the answer.
    is_incomplete: bool,
    next_search: u64,
    /// When the latest search began.
    search_began: Instant,
    /// When the latest write ended, or else when the file was opened.
    last_write: Instant,
    last_write_duration: Duration,
    /// Why writing or deleting the file failed the last time.
    write_error: Option<io::Error>,
    /// Why a search could not be resumed.
    resume_error: Option<io::Error>,
}

impl Checkpoints {
    /// Opens the checkpoint file at `path`, or prepares a new one if there is no file. `question`
    /// is the text that identifies the question. Regular checkpoints are at least `interval` apart.
    /// The half-written checkpoints of killed searches are deleted.
    ///
    /// # Errors
    /// Returns an error if the file exists but searches cannot resume from it.
    pub fn open(
        path: &Path,
        question: &[&str],
        interval: Duration,
    ) -> Result<Self, CheckpointError> {
        let key = SealKey::new(question).map_err(CheckpointError::Unreadable)?;
        let segments = match files::metadata(path) {
            Ok(metadata) if metadata.is_file() => {
                let file = File::open(path).map_err(CheckpointError::Unreadable)?;
                read_segments(file, metadata.len(), &key)?
            }
            // A pipe or a device cannot be read twice.
            Ok(_) => return Err(CheckpointError::Damaged),
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            Err(error) => return Err(CheckpointError::Unreadable(error)),
        };
        files::remove_unfinished(path);

        let now = Instant::now();
        let state = State {
            path: path.to_path_buf(),
            interval,
            key,
            segments,
            is_incomplete: false,
            next_search: 0,
            search_began: now,
            last_write: now,
            last_write_duration: Duration::ZERO,
            write_error: None,
            resume_error: None,
        };
        Ok(Checkpoints(Arc::new(Mutex::new(state))))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.0)
    }

    /// Starts the next search, and returns its number.
    pub(crate) fn begin_search(&self) -> u64 {
        let mut state = self.state();
        let search = state.next_search;
        state.next_search += 1;
        state.search_began = Instant::now();
        search
    }

    /// Returns the saved segment of a search, or `None` if there is none.
    ///
    /// # Errors
    /// Returns an error if the file can no longer be read.
    pub fn load(&self, search: u64) -> io::Result<Option<CheckpointReader>> {
        let state = self.state();
        let Some(segment) = state.segments.iter().find(|segment| segment.search == search) else {
            return Ok(None);
        };
        CheckpointReader::open(&state.path, *segment).map(Some)
    }

    /// Whether it is time for the next regular checkpoint.
    pub fn is_due(&self) -> bool {
        let state = self.state();
        let pause = state.interval.max(state.last_write_duration * PAUSE_FACTOR);
        state.last_write.elapsed() >= pause
    }

    /// Whether no search is saved.
    pub fn is_empty(&self) -> bool {
        self.state().segments.is_empty()
    }

    /// Whether the latest search took long enough to be worth saving when it ends.
    pub(crate) fn is_worth_saving(&self) -> bool {
        self.state().search_began.elapsed() >= MIN_TIME_WORTH_SAVING
    }

    /// Saves a search: `contents` writes its segment. The segments of all other searches stay in
    /// the file, because a resumed command can be stopped before it gets to them. If writing fails,
    /// [`Self::write_error`] returns the reason.
    pub fn save(
        &self,
        search: u64,
        contents: impl FnOnce(&mut CheckpointWriter<'_>) -> io::Result<()>,
    ) {
        let mut state = self.state();
        let start = Instant::now();
        let result = files::replace(&state.path, |file| {
            let mut builder = FileBuilder::new(file, &state.key)?;
            for &segment in &state.segments {
                if segment.search != search {
                    builder.copy_segment(&state.path, segment)?;
                }
            }
            builder.finish_with(search, contents)
        });

        match result {
            Ok(segments) => {
                tracing::debug!(search, duration = ?start.elapsed(), "wrote a checkpoint");
                state.segments = segments;
                state.write_error = None;
            }
            Err(error) => {
                tracing::info!(search, %error, "cannot write the checkpoint");
                state.write_error = Some(error);
            }
        }
        state.last_write = Instant::now();
        state.last_write_duration = start.elapsed();
    }

    /// Waits until no thread is writing the file.
    pub fn wait(&self) {
        // A writer holds the lock until it is done.
        let _guard = self.state();
    }

    /// Records that a search could not be resumed, so that there is no answer.
    pub(crate) fn set_resume_error(&self, error: io::Error) {
        self.state().resume_error = Some(error);
    }

    /// Returns why a search could not be resumed, or `None` if that did not happen.
    pub fn resume_error(&self) -> Option<String> {
        self.state().resume_error.as_ref().map(ToString::to_string)
    }

    /// Returns why writing or deleting the file failed the last time, or `None` if it succeeded.
    pub fn write_error(&self) -> Option<String> {
        self.state().write_error.as_ref().map(ToString::to_string)
    }

    /// Records that a limit ended some part of the answer. Then [`Self::finish`] does not delete
    /// the file, because the same command may get further next time.
    pub fn mark_incomplete(&self) {
        self.state().is_incomplete = true;
    }

    /// Deletes the file if the answer is complete.
    pub fn finish(&self) {
        let mut state = self.state();
        if state.is_incomplete || state.segments.is_empty() {
            return;
        }
        match files::remove(&state.path) {
            Err(error) => state.write_error = Some(error),
            Ok(()) => state.segments.clear(),
        }
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "the tests damage files")]
mod tests {
    use super::format::{FILE_HEADER_BYTES, SEGMENT_HEADER_BYTES};
    use super::*;

    #[test]
    fn segments_are_read_back_and_every_damage_is_noticed() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("c");
        let open = |question| Checkpoints::open(&path, &[question], Duration::ZERO);

        let first = open("a").expect("no file");
        assert!(first.load(0).expect("no file").is_none() && first.is_due());
        first.save(0, |to| to.put(&(1u32, vec![7u32; 1000])));
        first.save(2, |to| to.put("two"));
        first.save(2, |to| to.put("two again"));
        first.save(0, |to| to.put(&(1u32, vec![7u32; 1000])));
        assert_eq!(first.write_error(), None);

        let again = open("a").expect("whole");
        let read = |number| again.load(number).expect("readable");
        assert_eq!(
            read(0).expect("kept").get::<(u32, Vec<u32>)>().expect("whole"),
            (1, vec![7; 1000])
        );
        assert_eq!(read(2).expect("kept").get::<String>().expect("whole"), "two again");
        assert!(read(1).is_none());
        assert!(matches!(open("b"), Err(CheckpointError::Foreign)));

        let whole = std::fs::read(&path).expect("readable");
        for offset in 0..whole.len() {
            let mut damaged = whole.clone();
            damaged[offset] ^= 1 << (offset % 8);
            std::fs::write(&path, &damaged).expect("writable");
            assert!(open("a").is_err(), "byte {offset}");

            // A file that ends between two segments is valid, but has fewer segments.
            std::fs::write(&path, &whole[..offset]).expect("writable");
            let is_between_segments = offset as u64 == first_segment_end(&whole);
            assert!(open("a").is_err() || is_between_segments, "{offset} bytes");
        }

        std::fs::write(&path, &whole).expect("writable");
        again.finish();
        assert!(!path.exists());
    }

    fn first_segment_end(file: &[u8]) -> u64 {
        let header = &file[FILE_HEADER_BYTES as usize..];
        let length = u64::from_le_bytes(header[8..16].try_into().expect("8 bytes"));
        FILE_HEADER_BYTES + SEGMENT_HEADER_BYTES + length
    }
}
