//! Limits the number of open connections, without letting idle ones keep others out.

use std::net::{Shutdown, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::thread;
use std::time::Duration;

/// The maximum number of open connections, each of which has a thread.
const MAX_CONNECTIONS: usize = 64;

/// A connection to a client. Dropping it closes the socket, and makes room for another one.
pub(crate) struct Connection {
    /// The socket.
    pub stream: TcpStream,
    /// Whether the server is only waiting for the client to send something, or to hang up.
    is_idle: AtomicBool,
}

impl Connection {
    /// Does some work for the client, during which the connection is not evicted.
    pub(crate) fn while_busy<T>(&self, work: impl FnOnce() -> T) -> T {
        self.is_idle.store(false, Ordering::Relaxed);
        let result = work();
        self.is_idle.store(true, Ordering::Relaxed);
        result
    }
}

/// The open connections, the oldest first.
#[derive(Default)]
pub(crate) struct Connections(Vec<Weak<Connection>>);

impl Connections {
    /// Adds a connection. If there is no room, it evicts the oldest idle one, or waits if all are
    /// busy.
    pub(crate) fn admit(&mut self, stream: TcpStream) -> Arc<Connection> {
        while !self.make_room() {
            thread::sleep(Duration::from_millis(10));
        }
        let connection = Arc::new(Connection { stream, is_idle: AtomicBool::new(true) });
        self.0.push(Arc::downgrade(&connection));
        connection
    }

    /// Returns whether another connection fits, if necessary after an eviction.
    fn make_room(&mut self) -> bool {
        self.0.retain(|connection| connection.strong_count() > 0);
        if self.0.len() < MAX_CONNECTIONS {
            return true;
        }
        let is_idle = |connection: &Weak<Connection>| {
            connection.upgrade().is_none_or(|connection| connection.is_idle.load(Ordering::Relaxed))
        };
        let Some(oldest) = self.0.iter().position(is_idle) else { return false };
        if let Some(evicted) = self.0.remove(oldest).upgrade() {
            // This wakes its thread, but lets a response go out. It fails only if the client is
            // gone.
            let _ = evicted.stream.shutdown(Shutdown::Read);
        }
        true
    }
}
