//! The finding without Watershed: two members that have given each other up, and then meet again.

mod member;

use member::{Member, address};

const MAX_PACKETS: usize = 100_000;

fn main() -> Result<(), foca::Error> {
    let mut members = [Member::new(1, 2, 0)?, Member::new(2, 2, 0)?];
    for member in &mut members {
        while member.has_timer() && member.foca.num_members() > 0 {
            member.tick()?;
        }
        // The network is down, so all these packets are lost.
        while member.runtime.to_send().is_some() {}
    }

    let [mut sender, mut receiver] = members;
    sender.foca.announce(address(2), &mut sender.runtime)?;
    for _ in 0..MAX_PACKETS {
        let (_, packet) = sender.runtime.to_send().expect("each packet gets a reply");
        receiver.foca.handle_data(&packet, &mut receiver.runtime)?;
        std::mem::swap(&mut sender, &mut receiver);
    }
    println!("One announcement has led to {MAX_PACKETS} packets, and they still flow.");
    Ok(())
}
