//! Splits the client's stream into messages, each a header with `Content-Length`, an empty line,
//! and a body.
//!
//! The reader of `lsp_server` allocates whatever length a header claims, so one damaged header
//! would abort the process.

use lsp_server::{Message, Notification, Request, RequestId};
use lsp_types::TextDocumentIdentifier;
use serde::{Deserialize, Serialize};
use std::io::{self, BufRead, ErrorKind, Read as _};

/// The maximum size of a body, in bytes.
const MAX_BODY: u64 = 256 << 20;

/// The number of bytes that are kept from the end of a header line.
const MAX_LINE: usize = 4 << 10;

/// Reads the body of the next message. If a length is invalid or above [`MAX_BODY`], everything up
/// to the next valid header is skipped.
///
/// # Errors
/// Returns an error if reading fails, or if the stream ends before the next body.
pub(crate) fn read_body(input: &mut impl BufRead) -> io::Result<Vec<u8>> {
    let mut length = None;
    loop {
        let line = read_line_end(input)?.to_ascii_lowercase();
        // A skipped body does not end with a line break, so the next header can start in the middle
        // of a line.
        if let Some((_, value)) = line.rsplit_once("content-length:") {
            length = value.trim().parse::<u64>().ok().filter(|&length| length <= MAX_BODY);
        } else if line.trim().is_empty()
            && let Some(length) = length
        {
            let mut body = Vec::new();
            input.take(length).read_to_end(&mut body)?;
            return Ok(body);
        }
    }
}

/// Reads a line of any length in constant memory, and returns its last [`MAX_LINE`] bytes.
fn read_line_end(input: &mut impl BufRead) -> io::Result<String> {
    let mut line = Vec::new();
    while !line.ends_with(b"\n") {
        if input.take(MAX_LINE as u64).read_until(b'\n', &mut line)? == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        line.drain(..line.len().saturating_sub(MAX_LINE));
    }
    Ok(String::from_utf8_lossy(&line).into_owned())
}

/// What is left of a message whose parameters cannot be read.
#[derive(Deserialize)]
struct Envelope {
    id: Option<RequestId>,
    method: String,
    #[serde(default)]
    params: Subject,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
struct Subject {
    text_document: Option<TextDocumentIdentifier>,
}

/// Parses the body of a message. Returns `None` if not even its method can be read.
///
/// An editor can send half of a surrogate pair, which is JSON but no text. Such a message keeps
/// only the name of its document, so that the server can refuse it like other invalid parameters.
pub(crate) fn parse(body: &[u8]) -> Option<Message> {
    if let Ok(message) = serde_json::from_slice(body) {
        return Some(message);
    }
    let Envelope { id, method, params } = serde_json::from_slice(body).ok()?;
    Some(match id {
        Some(id) => Request::new(id, method, params).into(),
        None => Notification::new(method, params).into(),
    })
}
