//! Reads one HTTP request and writes one response, with limits on size and time.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

/// The maximum size of the headers, in bytes. Browsers also send the cookies of other local
/// servers.
const MAX_HEAD: usize = 64 << 10;

/// The maximum size of a body, in bytes.
const MAX_BODY: usize = 4 << 20;

/// How long a client may take to send its request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// How long to watch a waiting client, before looking again for a free worker or for its answer.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The status of a request that is not valid HTTP.
const BAD_REQUEST: &str = "400 Bad Request";

/// A complete response, which is sent in one piece.
pub(crate) struct HttpResponse {
    /// The status code and its name.
    pub status: &'static str,
    /// The media type of the body.
    pub media_type: &'static str,
    pub body: Vec<u8>,
    /// Whether only the headers are sent, as in the response to `HEAD`.
    pub omits_body: bool,
}

impl HttpResponse {
    /// Creates a successful response.
    pub(crate) fn ok(media_type: &'static str, body: impl Into<Vec<u8>>) -> Self {
        HttpResponse { status: "200 OK", media_type, body: body.into(), omits_body: false }
    }

    /// Creates a response that says in plain text why there is no answer.
    pub(crate) fn refusal(status: &'static str, reason: &str) -> Self {
        HttpResponse { status, media_type: "text/plain", body: reason.into(), omits_body: false }
    }

    /// Turns the response to `GET` into that to `HEAD`.
    pub(crate) fn head_only(self) -> Self {
        HttpResponse { omits_body: true, ..self }
    }

    /// Sends the response, and ends the connection. `policy` is the content security policy.
    pub(crate) fn send(&self, mut stream: &TcpStream, policy: &str) -> io::Result<()> {
        let HttpResponse { status, media_type, body, omits_body } = self;
        let head = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {media_type}; charset=utf-8\r\n\
             Content-Length: {}\r\n\
             Content-Security-Policy: {policy}\r\nCross-Origin-Resource-Policy: same-origin\r\n\
             Cross-Origin-Opener-Policy: same-origin\r\nX-Content-Type-Options: nosniff\r\n\
             Cache-Control: no-store\r\nConnection: close\r\n\r\n",
            body.len()
        );
        stream.set_write_timeout(Some(REQUEST_TIMEOUT))?;
        let body = if *omits_body { &[] } else { body.as_slice() };
        stream.write_all(&[head.as_bytes(), body].concat())?;
        stream.shutdown(Shutdown::Write)?;

        // If a connection closes with unread bytes, the client may lose the response.
        let deadline = Instant::now() + Duration::from_secs(1);
        while receive(stream, &mut Vec::new(), deadline).is_ok() {}
        Ok(())
    }
}

/// A request whose body may still be on its way.
pub(crate) struct HttpRequest {
    /// The method, such as `GET`.
    pub method: String,
    /// The path, without a query.
    pub path: String,
    /// Names in lower case, with their values.
    headers: Vec<(String, String)>,
    /// The part of the body that has arrived.
    body: Vec<u8>,
    deadline: Instant,
}

impl HttpRequest {
    /// Reads a request up to the end of its headers.
    pub(crate) fn read(stream: &TcpStream) -> Result<Self, HttpResponse> {
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        let mut bytes = Vec::new();
        while bytes.len() < MAX_HEAD {
            receive(stream, &mut bytes, deadline)?;
            let mut headers = [httparse::EMPTY_HEADER; 64];
            let mut head = httparse::Request::new(&mut headers);
            let status = head
                .parse(&bytes)
                .map_err(|error| HttpResponse::refusal(BAD_REQUEST, &error.to_string()))?;
            if let httparse::Status::Complete(end) = status {
                return Ok(HttpRequest::new(&head, &bytes[end..], deadline));
            }
        }
        Err(HttpResponse::refusal(BAD_REQUEST, "the headers are too long"))
    }

    fn new(head: &httparse::Request<'_, '_>, body: &[u8], deadline: Instant) -> Self {
        let target = head.path.unwrap_or_default();
        let path = target.split_once('?').map_or(target, |(path, _query)| path);
        let headers = head.headers.iter().map(|header| {
            let value = String::from_utf8_lossy(header.value).into_owned();
            (header.name.to_ascii_lowercase(), value)
        });
        HttpRequest {
            method: head.method.unwrap_or_default().to_string(),
            path: path.to_string(),
            headers: headers.collect(),
            body: body.to_vec(),
            deadline,
        }
    }

    /// Returns the value of a header, whose name is in lower case. Several values are joined by
    /// commas.
    pub(crate) fn header(&self, name: &str) -> Option<String> {
        let values: Vec<&str> =
            self.headers.iter().filter(|(key, _)| key == name).map(|(_, value)| &**value).collect();
        if values.is_empty() { None } else { Some(values.join(", ")) }
    }

    /// Reads the body.
    pub(crate) fn body(mut self, stream: &TcpStream) -> Result<Vec<u8>, HttpResponse> {
        let length = self.header("content-length").and_then(|length| length.parse::<usize>().ok());
        let length = length
            .ok_or_else(|| HttpResponse::refusal(BAD_REQUEST, "the request has no valid length"))?;
        if length > MAX_BODY {
            return Err(HttpResponse::refusal(
                "413 Content Too Large",
                "the program and the run are larger than 4 MiB",
            ));
        }

        while self.body.len() < length {
            receive(stream, &mut self.body, self.deadline)?;
        }
        self.body.truncate(length);
        Ok(self.body)
    }
}

/// Appends at least one byte from the connection.
fn receive(
    mut stream: &TcpStream,
    bytes: &mut Vec<u8>,
    deadline: Instant,
) -> Result<(), HttpResponse> {
    let mut buffer = [0; 16 << 10];
    // A timeout of zero is an error, so reading ends at the deadline.
    let time_left = deadline.saturating_duration_since(Instant::now());
    match stream.set_read_timeout(Some(time_left)).and_then(|()| stream.read(&mut buffer)) {
        Ok(0) | Err(_) => {
            Err(HttpResponse::refusal("408 Request Timeout", "the request is incomplete"))
        }
        Ok(count) => {
            bytes.extend_from_slice(&buffer[..count]);
            Ok(())
        }
    }
}

/// Blocks for up to `duration`, and returns whether the client has stopped waiting for its
/// response.
pub(crate) fn hangs_up_within(stream: &TcpStream, duration: Duration) -> bool {
    // A waiting client sends nothing, so the read times out. If it has hung up, the read returns at
    // once.
    let next = stream.set_read_timeout(Some(duration)).and_then(|()| stream.peek(&mut [0]));
    let is_waiting = next.is_err_and(|error| {
        matches!(
            error.kind(),
            io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut | io::ErrorKind::Interrupted
        )
    });
    !is_waiting
}
