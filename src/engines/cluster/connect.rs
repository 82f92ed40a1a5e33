//! Connects the processes of a search with each other, before timely takes over the connections.
//!
//! As in timely, process i listens at the i-th address, and connects to the processes before it.
//! Timely's own function is not used: it prints to standard output, which is reserved for the
//! answer. It also never gives up, and trusts every process that connects. Here, the two processes
//! exchange greetings first. Each one sends its number and a hash of its question. Each one also
//! proves that it knows the shared secret (`--secret-file`; the secret is empty if no file is
//! given):
//!
//! 1. The connecting process sends its greeting and a nonce.
//! 2. The listening process sends its greeting, a nonce, and the HMAC-SHA-256 of `listens` and both
//!    greetings with their nonces.
//! 3. The connecting process sends the HMAC-SHA-256 of `connects` and both greetings with their
//!    nonces.
//! 4. The listening process sends one byte, which says whether it accepts the connection.
//!
//! Data after the greeting is neither encrypted nor authenticated. Each connection must complete
//! its greeting within [`GREETING_TIMEOUT`]. The listening process handles all connections at the
//! same time, and ignores those that do not belong to the search.

use hmac::{Hmac, KeyInit as _, Mac as _};
use semantics::budget::{Bound, Budget};
use sha2::Sha256;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::{TcpListener, TcpStream, ToSocketAddrs as _};
use std::task::Poll;
use std::time::{Duration, Instant};

/// What each process sends to the others first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Greeting {
    /// The number of the process.
    pub process: u32,
    /// The number of processes in the search.
    pub processes: u32,
    /// The number of workers in each process.
    pub workers: u32,
    /// A hash of the program, of the options that matter and of the version of this tool.
    pub question: u64,
}

/// Why the processes could not connect.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// This process cannot listen at its address.
    #[error("cannot listen at `{address}`, the address of this process: {error}")]
    Listen {
        /// The address of this process.
        address: String,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The address of another process is not a host with a port.
    #[error("`{address}`, the address of process {process}, is malformed: {error}")]
    Address {
        /// The number of the other process.
        process: usize,
        /// The address.
        address: String,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The other process was started with another number of processes or workers.
    #[error("process {process} was started with {theirs}, this one with {ours}")]
    Shape {
        /// The number of the other process.
        process: u32,
        /// The options of the other process.
        theirs: String,
        /// The options of this process.
        ours: String,
    },
    /// Two processes have the same number.
    #[error("two processes were started as process {process}")]
    Twice {
        /// The number.
        process: u32,
    },
    /// The other process has another program, other options or another version of this tool.
    #[error(
        "process {process} was started with another program, other options or another version of \
         watershed"
    )]
    Question {
        /// The number of the other process.
        process: u32,
    },
    /// The other process has another secret, or none.
    #[error("process {process} does not know the secret of this one (`--secret-file`)")]
    Secret {
        /// The number of the other process.
        process: u32,
    },
    /// The operating system provides no random numbers.
    #[error("the operating system provides no random numbers: {0}")]
    Random(String),
    /// A limit was reached before all processes were connected.
    #[error("the other processes did not connect in time")]
    Bound(#[from] Bound),
}

impl ConnectError {
    /// Returns what the user can do about it.
    pub fn help(&self) -> &'static str {
        match self {
            ConnectError::Listen { .. } => {
                "in `--hostfile`, give this process an address of this machine with a free port"
            }
            ConnectError::Address { .. } => {
                "write one address on each line of `--hostfile`, such as `machine:2101`"
            }
            ConnectError::Shape { .. } | ConnectError::Question { .. } => {
                "start all processes with the same build, program and options, except `--rank`"
            }
            ConnectError::Twice { .. } => "give each process its own number with `--rank`",
            ConnectError::Secret { .. } => "copy the same secret to all machines",
            ConnectError::Random(_) => {
                "allow this process to read random numbers, or search without `--processes`"
            }
            ConnectError::Bound(_) => {
                "start all processes within `--timeout`, and check that they can reach each other"
            }
        }
    }
}

/// The start of each greeting, whose last byte is the version of this protocol.
const MAGIC: [u8; 8] = *b"wtrshd\0\x02";

/// The length of a greeting in bytes, without and with its nonce.
const GREETING_LEN: usize = 28;
const HELLO_LEN: usize = GREETING_LEN + 32;

/// The length of an HMAC in bytes.
const PROOF_LEN: usize = 32;

/// The values of the byte with which the listening process accepts or refuses a connection (step
/// 4).
const WELCOME: u8 = 1;
const REFUSED: u8 = 2;

/// The time between two attempts.
const PAUSE: Duration = Duration::from_millis(20);

/// The maximum time for a whole greeting.
const GREETING_TIMEOUT: Duration = Duration::from_secs(5);

/// The maximum time for the operating system to establish a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The maximum number of incomplete greetings. If there are more, the oldest connection is closed.
const MAX_GREETINGS: usize = 64;

/// A greeting and its nonce, as they are sent.
type Hello = [u8; HELLO_LEN];

impl Greeting {
    /// Returns the bytes of the greeting, with a new nonce.
    fn hello(self) -> Result<Hello, ConnectError> {
        let mut bytes = [0; HELLO_LEN];
        bytes[..8].copy_from_slice(&MAGIC);
        bytes[8..12].copy_from_slice(&self.process.to_be_bytes());
        bytes[12..16].copy_from_slice(&self.processes.to_be_bytes());
        bytes[16..20].copy_from_slice(&self.workers.to_be_bytes());
        bytes[20..GREETING_LEN].copy_from_slice(&self.question.to_be_bytes());
        getrandom::fill(&mut bytes[GREETING_LEN..])
            .map_err(|error| ConnectError::Random(error.to_string()))?;
        Ok(bytes)
    }

    fn read(bytes: &Hello) -> Option<Greeting> {
        let word = |at: usize| {
            u32::from_be_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]])
        };
        let question = u64::from(word(20)) << 32 | u64::from(word(24));
        let greeting =
            Greeting { process: word(8), processes: word(12), workers: word(16), question };
        if bytes[..8] == MAGIC { Some(greeting) } else { None }
    }

    fn shape(&self) -> String {
        format!("--processes {} --workers {}", self.processes, self.workers)
    }

    /// Checks that both processes belong to the same search.
    fn agree(&self, other: &Greeting) -> Result<(), ConnectError> {
        let process = other.process;
        if (self.processes, self.workers) != (other.processes, other.workers) {
            return Err(ConnectError::Shape { process, theirs: other.shape(), ours: self.shape() });
        }
        if self.question != other.question {
            return Err(ConnectError::Question { process });
        }
        Ok(())
    }
}

/// Computes a value that proves knowledge of the secret. `role` differs between the connecting and
/// the listening process, so neither can repeat the other's proof.
fn proof(secret: &[u8], role: &[u8], guest_hello: &Hello, host_hello: &Hello) -> Hmac<Sha256> {
    let keyed = Hmac::<Sha256>::new_from_slice(secret)
        .expect("internal error: HMAC takes keys of any length");
    keyed.chain_update(role).chain_update(guest_hello).chain_update(host_hello)
}

/// Connects this process, number `me.process`, with all others. `addresses` contains the addresses
/// of all processes, including this one. Waits for the other processes within the budget. Calls
/// `tell` with messages about processes that it waits for and connections that it ignores.
///
/// # Errors
/// Returns an error if the processes cannot be connected, or if they do not belong to the same
/// search.
pub fn connect(
    addresses: &[String],
    me: Greeting,
    secret: &[u8],
    budget: &Budget,
    tell: &mut dyn FnMut(&str),
) -> Result<Vec<Option<TcpStream>>, ConnectError> {
    let own = me.process as usize;
    let mut connections: Vec<Option<TcpStream>> = addresses.iter().map(|_| None).collect();
    let mut waiter = Waiter { budget, last_message: Instant::now(), tell };

    // Listen first, so that later processes can queue up while this one reaches the earlier ones.
    let listener = if own + 1 < addresses.len() { Some(listen(&addresses[own])?) } else { None };
    for (process, address) in addresses.iter().enumerate().take(own) {
        connections[process] = Some(reach(process, address, me, secret, &mut waiter)?);
    }
    let Some(listener) = listener else { return Ok(connections) };

    let mut guests: Vec<Guest> = Vec::new();
    let mut last_refusal = None;
    while let Some(missing) =
        (own + 1..addresses.len()).find(|&process| connections[process].is_none())
    {
        if let Err(bound) = budget.check() {
            // A wrong greeting explains more than the fact that a process is missing.
            return Err(match last_refusal {
                Some(why) if bound == Bound::Time => why,
                _ => ConnectError::Bound(bound),
            });
        }

        match listener.accept() {
            Ok((stream, _)) => {
                if guests.len() == MAX_GREETINGS {
                    guests.remove(0);
                }
                guests.extend(Guest::new(stream, me)?);
            }
            Err(error)
                if matches!(
                    error.kind(),
                    ErrorKind::ConnectionAborted | ErrorKind::Interrupted
                ) => {}
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                waiter.pause(missing, &addresses[missing])
            }
            Err(error) => {
                return Err(ConnectError::Listen { address: addresses[own].clone(), error });
            }
        }

        for mut guest in std::mem::take(&mut guests) {
            match guest.poll_greeting(secret) {
                Ok(Poll::Pending) if guest.deadline > Instant::now() => guests.push(guest),
                Ok(Poll::Pending) | Err(GreetingError::Stranger) => {}
                Ok(Poll::Ready(theirs)) => {
                    if let Err(why) = guest.admit(me, theirs, &mut connections) {
                        waiter.report_refusal(&why);
                        last_refusal = Some(why);
                    }
                }
                Err(GreetingError::Wrong(why)) => {
                    waiter.report_refusal(&why);
                    last_refusal = Some(why);
                }
            }
        }
    }
    Ok(connections)
}

/// Waits between attempts, and keeps the user informed.
struct Waiter<'p> {
    budget: &'p Budget,
    last_message: Instant,
    tell: &'p mut dyn FnMut(&str),
}

impl Waiter<'_> {
    fn pause(&mut self, process: usize, address: &str) {
        if self.last_message.elapsed() > Duration::from_secs(1) {
            self.last_message = Instant::now();
            (self.tell)(&format!("waiting for process {process} at {address}"));
        }
        std::thread::sleep(PAUSE);
    }

    fn report_refusal(&mut self, why: &ConnectError) {
        (self.tell)(&format!("ignored a connection: {why}"));
    }
}

fn listen(address: &str) -> Result<TcpListener, ConnectError> {
    let listening = TcpListener::bind(address).and_then(|listener| {
        listener.set_nonblocking(true)?;
        Ok(listener)
    });
    listening.map_err(|error| ConnectError::Listen { address: address.to_string(), error })
}

/// A connection from a process with a higher number, whose greeting is not complete.
struct Guest {
    stream: TcpStream,
    deadline: Instant,
    received: Vec<u8>,
    ours: Hello,
    has_sent_ours: bool,
}

/// Why a greeting failed.
enum GreetingError {
    /// The other side is not a process of a search, or it closed the connection.
    Stranger,
    /// The other side is a process that does not belong to this search.
    Wrong(ConnectError),
}

impl From<io::Error> for GreetingError {
    fn from(_: io::Error) -> Self {
        GreetingError::Stranger
    }
}

impl Guest {
    /// Returns `None` if the connection is already lost.
    fn new(stream: TcpStream, me: Greeting) -> Result<Option<Guest>, ConnectError> {
        let guest = Guest {
            stream,
            deadline: Instant::now() + GREETING_TIMEOUT,
            received: Vec::new(),
            ours: me.hello()?,
            has_sent_ours: false,
        };
        match guest.stream.set_nonblocking(true) {
            Ok(()) => Ok(Some(guest)),
            Err(_) => Ok(None),
        }
    }

    /// Reads the available part of the first `wanted` bytes. It is ready once all have arrived.
    fn poll_read(&mut self, wanted: usize) -> io::Result<Poll<()>> {
        let mut bytes = [0; HELLO_LEN + PROOF_LEN];
        while self.received.len() < wanted {
            match self.stream.read(&mut bytes[..wanted - self.received.len()]) {
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(read) => self.received.extend_from_slice(&bytes[..read]),
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(Poll::Pending),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Poll::Ready(()))
    }

    /// Continues the greeting without waiting. Returns the greeting of the other process once that
    /// process has proved that it knows the secret.
    fn poll_greeting(&mut self, secret: &[u8]) -> Result<Poll<Greeting>, GreetingError> {
        if self.poll_read(HELLO_LEN)?.is_pending() {
            return Ok(Poll::Pending);
        }
        let guest_hello: Hello =
            self.received[..HELLO_LEN].try_into().map_err(|_| GreetingError::Stranger)?;
        let theirs = Greeting::read(&guest_hello).ok_or(GreetingError::Stranger)?;

        if !self.has_sent_ours {
            let proof = proof(secret, b"listens", &guest_hello, &self.ours).finalize().into_bytes();
            self.stream.write_all(&[&self.ours[..], &proof].concat())?;
            self.has_sent_ours = true;
        }

        if self.poll_read(HELLO_LEN + PROOF_LEN)?.is_pending() {
            return Ok(Poll::Pending);
        }
        match proof(secret, b"connects", &guest_hello, &self.ours)
            .verify_slice(&self.received[HELLO_LEN..])
        {
            Ok(()) => Ok(Poll::Ready(theirs)),
            Err(_) => Err(GreetingError::Wrong(ConnectError::Secret { process: theirs.process })),
        }
    }

    /// Adds the connection to `connections` if this process still waits for the one that has
    /// greeted it. Otherwise, tells that process that it is refused.
    fn admit(
        mut self,
        me: Greeting,
        theirs: Greeting,
        connections: &mut [Option<TcpStream>],
    ) -> Result<(), ConnectError> {
        let process = theirs.process as usize;
        let is_awaited =
            theirs.process > me.process && matches!(connections.get(process), Some(None));
        let admission = if is_awaited {
            me.agree(&theirs)
        } else {
            Err(ConnectError::Twice { process: theirs.process })
        };

        if admission.is_ok() {
            connections[process] = self.welcome();
        } else {
            let _ = self.stream.write_all(&[REFUSED]);
        }
        admission
    }

    /// Accepts the connection, and returns it for timely. Returns `None` if it is lost.
    fn welcome(mut self) -> Option<TcpStream> {
        self.stream.write_all(&[WELCOME]).ok()?;
        self.stream.set_nonblocking(false).ok()?;
        self.stream.set_nodelay(true).ok()?;
        Some(self.stream)
    }
}

/// Connects to a process with a lower number. Repeats this until that process answers.
fn reach(
    process: usize,
    address: &str,
    me: Greeting,
    secret: &[u8],
    waiter: &mut Waiter<'_>,
) -> Result<TcpStream, ConnectError> {
    loop {
        waiter.budget.check()?;
        let resolved: Vec<_> = match address.to_socket_addrs() {
            Ok(resolved) => resolved.collect(),
            Err(error) if error.kind() == ErrorKind::InvalidInput => {
                return Err(ConnectError::Address { process, address: address.to_string(), error });
            }
            // A container often gets its name only once it has started.
            Err(error) => {
                waiter.pause(process, &format!("{address} ({error})"));
                continue;
            }
        };
        if let Some(stream) = resolved
            .iter()
            .find_map(|address| TcpStream::connect_timeout(address, CONNECT_TIMEOUT).ok())
        {
            let ours = me.hello()?;
            let mut host =
                Host { stream, deadline: Instant::now() + GREETING_TIMEOUT, process, address };
            match host.greet(me, &ours, secret, waiter) {
                Ok(()) => return Ok(host.stream),
                Err(GreetingError::Wrong(why)) => return Err(why),
                Err(GreetingError::Stranger) => {}
            }
        }
        waiter.pause(process, address);
    }
}

/// A connection to a process with a lower number, during the greeting.
struct Host<'a> {
    stream: TcpStream,
    deadline: Instant,
    process: usize,
    address: &'a str,
}

impl Host<'_> {
    fn greet(
        &mut self,
        me: Greeting,
        ours: &Hello,
        secret: &[u8],
        waiter: &mut Waiter<'_>,
    ) -> Result<(), GreetingError> {
        self.stream.set_read_timeout(Some(PAUSE))?;
        self.stream.write_all(ours)?;

        // Step 2: the listening process says who it is, and proves that it knows the secret.
        let mut answer = [0; HELLO_LEN + PROOF_LEN];
        self.read(&mut answer, waiter)?;
        let host_hello: Hello =
            answer[..HELLO_LEN].try_into().map_err(|_| GreetingError::Stranger)?;
        let theirs = Greeting::read(&host_hello).ok_or(GreetingError::Stranger)?;
        if proof(secret, b"listens", ours, &host_hello).verify_slice(&answer[HELLO_LEN..]).is_err()
        {
            // Send an invalid proof, so that the other process also reports that the secrets
            // differ.
            let _ = self.stream.write_all(&[0; PROOF_LEN]);
            return Err(GreetingError::Wrong(ConnectError::Secret { process: theirs.process }));
        }
        if theirs.process as usize != self.process {
            return Err(GreetingError::Wrong(ConnectError::Shape {
                process: theirs.process,
                theirs: format!("the address of process {}", self.process),
                ours: format!("{} for that one", self.address),
            }));
        }

        // Steps 3 and 4: prove the same, and wait to be accepted.
        self.stream
            .write_all(&proof(secret, b"connects", ours, &host_hello).finalize().into_bytes())?;
        me.agree(&theirs).map_err(GreetingError::Wrong)?;
        let mut admission = [0];
        self.read(&mut admission, waiter)?;
        if admission != [WELCOME] {
            return Err(GreetingError::Wrong(ConnectError::Twice { process: me.process }));
        }

        self.stream.set_read_timeout(None)?;
        self.stream.set_nodelay(true)?;
        Ok(())
    }

    /// Fills `bytes`. Fails if the time for the greeting runs out.
    fn read(&mut self, mut bytes: &mut [u8], waiter: &mut Waiter<'_>) -> Result<(), GreetingError> {
        while !bytes.is_empty() {
            match self.stream.read(bytes) {
                Ok(0) => return Err(GreetingError::Stranger),
                Ok(read) => bytes = &mut bytes[read..],
                Err(error)
                    if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {}
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(_) => return Err(GreetingError::Stranger),
            }
            waiter.budget.check().map_err(|bound| GreetingError::Wrong(bound.into()))?;
            if Instant::now() > self.deadline {
                return Err(GreetingError::Stranger);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Connected = Result<Vec<Option<TcpStream>>, ConnectError>;

    fn greeting(process: u32) -> Greeting {
        Greeting { process, processes: 3, workers: 1, question: 0x1234_5678_9abc_def0 }
    }

    fn free_addresses(count: usize) -> Vec<String> {
        let listeners: Vec<TcpListener> =
            (0..count).map(|_| TcpListener::bind("127.0.0.1:0").expect("a free port")).collect();
        listeners.iter().map(|listener| listener.local_addr().expect("bound").to_string()).collect()
    }

    fn budget(milliseconds: u64) -> Budget {
        Budget {
            deadline: Some(Instant::now() + Duration::from_millis(milliseconds)),
            ..Budget::default()
        }
    }

    #[test]
    fn a_name_without_an_address_is_awaited_but_one_without_a_port_is_not() {
        let reach = |first: &str| {
            let mut addresses = free_addresses(3);
            addresses[0] = first.to_string();
            connect(&addresses, greeting(2), b"", &budget(100), &mut |_| {})
        };
        // This name has an empty label, so no name server is asked.
        assert!(matches!(reach("no..host:2101"), Err(ConnectError::Bound(_))));
        assert!(matches!(reach("localhost"), Err(ConnectError::Address { process: 0, .. })));
    }

    #[test]
    fn greetings_are_read_as_they_were_written() {
        let hello = greeting(7).hello().expect("random numbers");
        assert_eq!(Greeting::read(&hello), Some(greeting(7)));
        assert_ne!(hello, greeting(7).hello().expect("random numbers"), "a nonce is used once");
        assert_eq!(Greeting::read(&[0; HELLO_LEN]), None);
    }

    /// Opens connections that do not belong to the search, more than the maximum. Some send
    /// nothing, some send a wrong greeting, and some stop halfway.
    fn strangers(address: &str) -> Vec<TcpStream> {
        let half = &greeting(1).hello().expect("random numbers")[..HELLO_LEN / 2];
        let wrong = Greeting { question: 0, ..greeting(1) }.hello().expect("random numbers");
        let says = [&[][..], &[7; 2 * HELLO_LEN], half, &[&wrong[..], &[0; PROOF_LEN]].concat()];
        let connect = |at: usize| loop {
            if let Ok(mut stream) = TcpStream::connect(address) {
                stream.write_all(says[at % says.len()]).expect("somebody listens");
                return stream;
            }
        };
        (0..MAX_GREETINGS + 4).map(connect).collect()
    }

    #[test]
    fn three_processes_find_each_other_in_any_order_among_strangers() {
        let (addresses, budget) = (free_addresses(3), budget(60_000));
        std::thread::scope(|scope| {
            let join = |process: u32| {
                let (addresses, budget) = (&addresses, &budget);
                scope.spawn(move || {
                    connect(addresses, greeting(process), b"secret", budget, &mut |_| ())
                })
            };
            let late = join(2);
            let first = join(0);
            // To wait for each of their greetings in turn would take longer than the budget allows.
            let _strangers = strangers(&addresses[0]);
            let second = join(1);
            for (process, joined) in [(0, first), (1, second), (2, late)] {
                let connections = joined.join().expect("no panic").expect("connected");
                let open: Vec<bool> = connections.iter().map(Option::is_some).collect();
                assert_eq!(open, [0, 1, 2].map(|other| other != process));
            }
        });
    }

    /// Connects two processes with these questions and secrets, and returns the results of both.
    /// After a refusal, process 0 waits for a better partner until its time is up. So it gets
    /// little time first, and more only if the two did not meet.
    fn pair(questions: [u64; 2], secrets: [&[u8]; 2]) -> [Connected; 2] {
        let found = pair_within(250, questions, secrets);
        let is_late = found.iter().any(|one| matches!(one, Err(ConnectError::Bound(_))));
        if is_late { pair_within(3000, questions, secrets) } else { found }
    }

    fn pair_within(milliseconds: u64, questions: [u64; 2], secrets: [&[u8]; 2]) -> [Connected; 2] {
        let (addresses, budget) = (free_addresses(2), budget(milliseconds));
        std::thread::scope(|scope| {
            let join = |process: usize| {
                let me = Greeting {
                    processes: 2,
                    question: questions[process],
                    ..greeting(process as u32)
                };
                let (addresses, budget) = (&addresses, &budget);
                scope.spawn(move || connect(addresses, me, secrets[process], budget, &mut |_| ()))
            };
            [join(0), join(1)].map(|joined| joined.join().expect("no panic"))
        })
    }

    #[test]
    fn who_was_asked_something_else_or_knows_no_secret_is_refused_on_both_sides() {
        let asked = pair([1, 2], [b"", b""]);
        assert!(matches!(asked[0], Err(ConnectError::Question { process: 1 })), "{asked:?}");
        assert!(matches!(asked[1], Err(ConnectError::Question { process: 0 })), "{asked:?}");
        for secrets in [[&b"ours"[..], b"theirs"], [b"ours", b""], [b"", b"theirs"]] {
            let found = pair([1, 1], secrets);
            assert!(matches!(found[0], Err(ConnectError::Secret { process: 1 })), "{found:?}");
            assert!(matches!(found[1], Err(ConnectError::Secret { process: 0 })), "{found:?}");
        }
        assert!(pair([1, 1], [b"ours", b"ours"]).iter().all(Result::is_ok));
    }

    #[test]
    fn nobody_there_in_time_is_a_bound() {
        let addresses = free_addresses(2);
        for process in [0, 1] {
            let me = Greeting { processes: 2, ..greeting(process) };
            let found = connect(&addresses, me, b"", &budget(100), &mut |_| ());
            assert!(matches!(found, Err(ConnectError::Bound(Bound::Time))), "{found:?}");
        }
    }
}
