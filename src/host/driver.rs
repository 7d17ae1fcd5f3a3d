//! What a card's driver can do and what it needs, as far as it cannot be asked.
//!
//! Consumes the driver's name and the kernel's release; produces decisions that `doctor` and `configure` share. The source of
//! each is the driver's code in Linux 6.1 and 6.12. Must not read the host.

use rialto_net::xdp::PathWish;

/// A driver in one kernel.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Driver {
    /// As `ethtool -i` prints it; empty if the card does not say.
    pub(crate) name: String,
    /// Major and minor number.
    pub(crate) kernel: (u32, u32),
}

impl Driver {
    /// Whether a thread that polls an AF_XDP socket on `path` runs the driver's receive work. The driver must register its
    /// queues with their NAPI id for that. One that is not listed counts as unable: deferring its interrupts would delay frames.
    pub(crate) fn can_be_polled(&self, path: PathWish) -> bool {
        match (self.name.as_str(), path) {
            (_, PathWish::Udp | PathWish::Generic) => false,
            ("ice" | "i40e" | "ixgbe" | "igc" | "virtio_net", _) => true,
            ("mlx5_core", _) => path == PathWish::NativeCopy || self.kernel >= (6, 4),
            _ => false,
        }
    }

    /// Whether a frame that is sent behind an uncompleted one waits for the interrupt of that completion.
    pub(crate) fn sends_on_completion(&self) -> bool {
        self.name == "mlx5_core"
    }

    /// Whether it negotiates flow control with the link, and refuses to have that switched off by itself.
    pub(crate) fn always_negotiates_pause(&self) -> bool {
        matches!(self.name.as_str(), "i40e" | "ice")
    }

    /// The largest MTU with which it takes an XDP program, bytes, if that is less than a frame allows.
    pub(crate) fn mtu_max(&self) -> Option<u64> {
        match self.name.as_str() {
            "i40e" | "ice" => Some(3_046),
            "ixgbe" => Some(3_050),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn polling_works_by_driver_kernel_and_mode() {
        use PathWish::*;
        for (name, kernel, path, works) in [
            ("ice", (6, 1), AfXdp, true),
            ("i40e", (6, 1), NativeZeroCopy, true),
            ("ixgbe", (6, 12), Auto, true),
            ("ice", (6, 12), Generic, false),
            ("ice", (6, 12), Udp, false),
            ("mlx5_core", (6, 1), AfXdp, false),
            ("mlx5_core", (6, 1), NativeCopy, true),
            ("mlx5_core", (6, 12), AfXdp, true),
            ("sfc", (6, 12), AfXdp, false),
            ("bnxt_en", (6, 12), AfXdp, false),
            ("ena", (6, 12), AfXdp, false),
            ("", (6, 12), AfXdp, false),
        ] {
            let driver = Driver { name: name.into(), kernel };
            assert_eq!(driver.can_be_polled(path), works, "{driver:?} {path}");
        }
    }
}
