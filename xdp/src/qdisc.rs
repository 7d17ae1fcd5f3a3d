//! The kernel's transmit queues of an interface (queueing disciplines): which it has, what they drop, and setting a plain one.
//! Cold path. Sources: `linux/rtnetlink.h`, `linux/pkt_sched.h`, `linux/gen_stats.h`.

use std::io::Result;

use crate::netlink::{Netlink, Request, attribute};

/// `sizeof(struct tcmsg)`: family, index of the interface, handle, parent, info.
const TCMSG_BYTES: usize = 20;
const TCA_KIND: u16 = 1;
const TCA_STATS2: u16 = 7;
/// `struct gnet_stats_queue`: length, backlog, drops, ...
const TCA_STATS_QUEUE: u16 = 3;
const TC_H_ROOT: u32 = u32::MAX;
const TC_H_INGRESS: u32 = 0xffff_fff1;

/// These send packets in the order in which they took them, and refuse one for which they have no room.
const FIFO_KINDS: [&str; 5] = ["noqueue", "pfifo_fast", "pfifo", "bfifo", "tbf"];
/// These only pass packets on to the queues below them, and count the drops of those too.
const PARENT_KINDS: [&str; 7] = ["mq", "mqprio", "prio", "htb", "hfsc", "drr", "ets"];

/// One transmit queue.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Qdisc {
    /// The index of its interface.
    pub interface: u32,
    /// Its name for `tc`, such as `fq_codel`.
    pub kind: String,
    /// Packets enter here.
    pub is_root: bool,
    /// The kernel has made it, and nobody has set it with `tc`.
    pub is_default: bool,
    /// Packets that it has refused or dropped, of all senders. It wraps.
    pub drops: u32,
}

impl Qdisc {
    /// The queue that [`Qdisc::set_fifo`] sets.
    pub const FIFO: &str = "pfifo_fast";

    /// Those of the calling thread's network namespace.
    pub fn all() -> Result<Vec<Qdisc>> {
        Qdisc::ask(&mut Netlink::open()?)
    }

    pub(crate) fn ask(netlink: &mut Netlink) -> Result<Vec<Qdisc>> {
        let request = Request::new(libc::RTM_GETQDISC, libc::NLM_F_DUMP, &[0; TCMSG_BYTES]);
        Ok(netlink
            .ask_all(request)?
            .iter()
            .filter_map(|answer| Qdisc::read(&answer.body))
            .collect())
    }

    /// `None` for the queue of received packets.
    fn read(body: &[u8]) -> Option<Qdisc> {
        let word = |bytes: &[u8], at: usize| {
            bytes.get(4 * at..)?.first_chunk().copied().map(u32::from_ne_bytes)
        };
        let (parent, attributes) = (word(body, 3)?, body.get(TCMSG_BYTES..)?);
        let kind = attribute(attributes, TCA_KIND)?.strip_suffix(&[0])?;
        let queue = attribute(attributes, TCA_STATS2).and_then(|it| attribute(it, TCA_STATS_QUEUE));
        let qdisc = Qdisc {
            interface: word(body, 1)?,
            kind: String::from_utf8_lossy(kind).into(),
            is_root: parent == TC_H_ROOT,
            is_default: word(body, 2)? == 0,
            drops: queue.and_then(|queue| word(queue, 2)).unwrap_or(0),
        };
        (parent != TC_H_INGRESS).then_some(qdisc)
    }

    /// True for a `kind` in which no packet passes an earlier one of the same priority.
    pub fn keeps_order(kind: &str) -> bool {
        FIFO_KINDS.contains(&kind)
    }

    /// True if it may drop a packet that it has taken. No sender is told of that.
    pub fn drops_silently(&self) -> bool {
        !Qdisc::keeps_order(&self.kind) && !PARENT_KINDS.contains(&&*self.kind)
    }

    /// Replaces all queues of the interface with this index by one [`Qdisc::FIFO`]. Needs `CAP_NET_ADMIN`.
    pub fn set_fifo(interface: u32) -> Result<()> {
        let flags = libc::NLM_F_CREATE | libc::NLM_F_REPLACE;
        let kind = [Qdisc::FIFO.as_bytes(), &[0]].concat();
        let request = of_root(libc::RTM_NEWQDISC, flags, interface).attribute(TCA_KIND, &kind);
        Netlink::open()?.ask(request).map(drop)
    }

    /// Gives the interface the kernel's default queues again. Needs `CAP_NET_ADMIN`.
    pub fn set_default(interface: u32) -> Result<()> {
        Netlink::open()?.ask(of_root(libc::RTM_DELQDISC, 0, interface)).map(drop)
    }
}

fn of_root(kind: u16, flags: libc::c_int, interface: u32) -> Request {
    let fixed = [0, interface, 0, TC_H_ROOT, 0].map(u32::to_ne_bytes);
    Request::new(kind, flags | libc::NLM_F_ACK, fixed.as_flattened())
}
