//! A card's transmit queues as a value of the host: [`NicItem::Qdisc`](crate::NicItem::Qdisc).
//!
//! The text names each kind once, the root's first. It begins with `default` if the kernel has chosen them. Only those can be
//! given back, so `configure` replaces no others.

use crate::value::Unread;
use af_xdp::{Interface, Qdisc};

const DEFAULT: &str = "default ";

fn index(interface: &str) -> Result<u32, Unread> {
    let found = Interface::named(interface).map(|interface| interface.index);
    found.map_err(|_| Unread::Absent("there is no such interface".into()))
}

pub(crate) fn read(interface: &str) -> Result<String, Unread> {
    let (index, mut all) = (index(interface)?, Qdisc::all().map_err(Unread::Refused)?);
    all.retain(|qdisc| qdisc.interface == index);
    all.sort_by_key(|qdisc| (!qdisc.is_root, qdisc.kind.clone()));
    all.dedup_by(|a, b| a.kind == b.kind);
    let Some(root) = all.first() else {
        return Err(Unread::Absent("the interface has not been up".into()));
    };
    let kinds = Vec::from_iter(all.iter().map(|qdisc| &*qdisc.kind)).join(" ");
    Ok(if root.is_default { format!("{DEFAULT}{kinds}") } else { kinds })
}

pub(crate) fn write(interface: &str, value: &str) -> Result<(), Unread> {
    match value {
        Qdisc::FIFO => Qdisc::set_fifo(index(interface)?),
        _ if is_default(value) => Qdisc::set_default(index(interface)?),
        _ => Err(std::io::Error::other(format!("only tc can set {value}"))),
    }
    .map_err(Unread::Refused)
}

pub(crate) fn is_default(value: &str) -> bool {
    value.starts_with(DEFAULT)
}

/// True if no report can pass a packet of the feed in these queues.
pub(crate) fn keeps_order(value: &str) -> bool {
    value.trim_start_matches(DEFAULT).split(' ').all(Qdisc::keeps_order)
}
