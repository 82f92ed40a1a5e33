//! One member of a foca cluster, with a clock that only moves when its next timer fires.

use foca::{AccumulatingRuntime, Config, Error, Foca, NoCustomBroadcast, PostcardCodec, Timer};
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use std::net::{Ipv4Addr, SocketAddr};
use std::num::NonZeroU32;
use std::time::Duration;

pub fn address(number: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, number).into()
}

pub struct Member {
    pub foca: Foca<SocketAddr, PostcardCodec, SmallRng, NoCustomBroadcast>,
    pub runtime: AccumulatingRuntime<SocketAddr>,
    now: Duration,
    timers: Vec<(Duration, Timer<SocketAddr>)>,
}

impl Member {
    /// Creates one of the members from 1 to `count`, which knows all others.
    pub fn new(number: u16, count: u16, seed: u64) -> Result<Member, Error> {
        // Periodic gossip would only make the traces longer.
        let size = NonZeroU32::new(count.into()).expect("at least one member");
        let config = Config { periodic_gossip: None, ..Config::new_lan(size) };
        let random = SmallRng::seed_from_u64(seed ^ u64::from(number));
        let mut foca = Foca::new(address(number), config, random, PostcardCodec);

        let mut runtime = AccumulatingRuntime::new();
        let peers = (1..=count).filter(|&peer| peer != number).map(address);
        foca.apply_many(peers.map(foca::Member::alive), true, &mut runtime)?;
        Ok(Member { foca, runtime, now: Duration::ZERO, timers: Vec::new() })
    }

    /// Returns whether a timer is pending. We leave out those that take hours.
    pub fn has_timer(&mut self) -> bool {
        while let Some((delay, timer)) = self.runtime.to_schedule() {
            if delay < Duration::from_secs(3600) {
                self.timers.push((self.now + delay, timer));
            }
        }
        !self.timers.is_empty()
    }

    /// Fires the earliest timer.
    pub fn tick(&mut self) -> Result<(), Error> {
        self.timers.sort();
        let (deadline, timer) = self.timers.remove(0);
        self.now = deadline;
        self.foca.handle_timer(timer, &mut self.runtime)
    }
}
