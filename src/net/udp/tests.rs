//! Over the loopback interface. Each test skips, loudly, where sockets are forbidden.

use super::*;
use rialto_base::testing::skipped;

/// A port on the loopback, or a loud reason why the test says nothing here.
fn loopback() -> Option<UdpPort> {
    let port = opened(UdpPort::bind(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0)))?;
    let plain = std::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).ok()?;
    match plain.send_to(b"?", plain.local_addr().ok()?) {
        Ok(_) => Some(port),
        Err(error) => {
            skipped(&format!("no UDP over the loopback interface here: {error}"));
            None
        }
    }
}

fn opened(result: Result<UdpPort>) -> Option<UdpPort> {
    match result {
        Ok(port) => Some(port),
        Err(error) => {
            skipped(&format!("this host gives no UDP socket: {error}"));
            None
        }
    }
}

fn send(port: &mut UdpPort, to: SocketAddrV4, payload: &[u8]) {
    port.send(to, |bytes| {
        bytes[..payload.len()].copy_from_slice(payload);
        payload.len()
    });
}

/// Receives until `count` datagrams are there; waits in poll, at most a minute for each.
fn receive(port: &mut UdpPort, count: usize) -> Vec<(Vec<u8>, SocketAddrV4)> {
    let mut all = Vec::new();
    while all.len() < count && readable(port, 60_000) {
        port.receive(|payload, from| all.push((payload.to_vec(), from)));
    }
    all
}

fn readable(port: &UdpPort, timeout_ms: i32) -> bool {
    let mut polled = libc::pollfd { fd: port.poll_fd().unwrap(), events: libc::POLLIN, revents: 0 };
    // SAFETY: one pollfd, exclusively borrowed.
    unsafe { libc::poll(&mut polled, 1, timeout_ms) > 0 }
}

#[test]
fn more_than_a_burst_arrives_in_order() {
    let (Some(mut a), Some(mut b)) = (loopback(), loopback()) else { return };
    let sent: Vec<_> = (0u32..300).map(|i| (i.to_be_bytes().to_vec(), a.local())).collect();
    for (payload, _) in &sent {
        send(&mut a, b.local(), payload);
    }
    // 300 = 4 full bursts, sent already, and 44 that wait for the flush.
    assert_eq!(a.queued(), 300 % BURST);
    a.flush();
    assert_eq!(a.queued(), 0);
    assert_eq!(receive(&mut b, 300), sent);
    assert_eq!(b.receive(|_, _| panic!("nothing is left")), 0);
    assert_eq!((a.dropped(), b.truncated(), b.receive_errors()), (0, 0, 0));
}

#[test]
fn longest_passes_and_longer_is_counted_not_delivered() {
    let (Some(mut a), Some(mut b)) = (loopback(), loopback()) else { return };
    let std_socket = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    std_socket.send_to(&[1; DATAGRAM_BYTES_MAX + 1], b.local()).unwrap();
    std_socket.send_to(&[], b.local()).unwrap();
    send(&mut a, b.local(), &[2; DATAGRAM_BYTES_MAX]);
    a.flush();
    let got = receive(&mut b, 2);
    assert_eq!(got[0].0, [0u8; 0]);
    assert_eq!(got[1].0, [2; DATAGRAM_BYTES_MAX]);
    assert_eq!(b.truncated(), 1);
}

#[test]
fn closed_ports_and_impossible_destinations_do_not_stop_the_others() {
    let (Some(mut a), Some(mut b)) = (loopback(), loopback()) else { return };
    // No port that the kernel hands out: a test beside this one could get it.
    let nobody = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 9);
    for round in 0u8..20 {
        send(&mut a, nobody, b"icmp port unreachable");
        // Port 0 is refused by the kernel at once (EINVAL).
        send(&mut a, SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0), b"impossible");
        send(&mut a, b.local(), &[round]);
        a.flush();
    }
    let got = receive(&mut b, 20);
    assert_eq!(got.iter().map(|(p, _)| p[0]).collect::<Vec<_>>(), (0..20).collect::<Vec<_>>());
    assert_eq!(a.dropped(), 20);
    assert_eq!(a.receive(|_, _| panic!("nothing was sent to a")), 0);
}

#[test]
fn a_clone_sends_from_the_same_address_while_the_first_receives() {
    let (Some(mut a), Some(mut b)) = (loopback(), loopback()) else { return };
    let mut twin = a.try_clone().unwrap();
    assert_eq!(twin.local(), a.local());
    send(&mut twin, b.local(), b"from the twin");
    twin.flush();
    let got = receive(&mut b, 1);
    assert_eq!(got, [(b"from the twin".to_vec(), a.local())]);
    send(&mut b, got[0].1, b"answer");
    b.flush();
    assert_eq!(receive(&mut a, 1), [(b"answer".to_vec(), b.local())]);
}

#[test]
fn empty_fill_sends_nothing() {
    let (Some(mut a), Some(b)) = (loopback(), loopback()) else { return };
    a.send(b.local(), |_| 0);
    assert_eq!(a.queued(), 0);
    a.flush();
    assert!(!readable(&b, 0));
}

#[test]
fn the_address_in_use_is_named() {
    let Some(a) = loopback() else { return };
    let error = UdpPort::bind(a.local()).err().expect("the port is taken");
    assert_eq!(error.kind(), std::io::ErrorKind::AddrInUse);
    assert!(error.to_string().contains(&a.local().to_string()), "{error}");
}

#[test]
fn buffers_are_granted_and_readable() {
    let Some(a) = loopback() else { return };
    assert!(a.receive_buffer_bytes() > 0 && a.send_buffer_bytes() > 0);
    assert_eq!(a.kernel_receive_drops(), 0);
}

#[test]
fn a_full_receive_buffer_is_seen_in_the_kernels_count() {
    let (Some(mut a), Some(b)) = (loopback(), loopback()) else { return };
    b.socket.set_recv_buffer_size(1).unwrap();
    for _ in 0..1_000 {
        send(&mut a, b.local(), &[0; 1_000]);
    }
    a.flush();
    assert!(b.kernel_receive_drops() > 900, "{}", b.kernel_receive_drops());
}

#[test]
fn multicast_on_the_loopback_reaches_every_member() {
    let interface = Ipv4Addr::LOCALHOST;
    // A port of our own, so that parallel runs do not hear each other.
    let Some(probe) = loopback() else { return };
    let group = SocketAddrV4::new(Ipv4Addr::new(239, 193, 7, 1), probe.local().port());
    let other = SocketAddrV4::new(Ipv4Addr::new(239, 193, 7, 2), probe.local().port());
    let Some(mut one) = opened(UdpPort::join(group, interface)) else { return };
    let Some(mut two) = opened(UdpPort::join(group, interface)) else { return };
    let Some(mut stranger) = opened(UdpPort::join(other, interface)) else { return };
    let Some(mut sender) = opened(UdpPort::multicast_sender(interface, 1)) else { return };
    assert_eq!(one.local(), group);
    for i in 0u8..100 {
        send(&mut sender, group, &[i]);
    }
    send(&mut sender, other, b"other");
    sender.flush();
    let expected: Vec<_> = (0u8..100).map(|i| (vec![i], sender.local())).collect();
    assert_eq!(receive(&mut one, 100), expected);
    assert_eq!(receive(&mut two, 100), expected);
    assert_eq!(receive(&mut stranger, 1), [(b"other".to_vec(), sender.local())]);
    let error = UdpPort::join(probe.local(), interface).err().expect("not a group");
    assert!(error.to_string().contains("not a multicast address"), "{error}");
}

#[test]
fn what_only_others_joined_is_not_heard() {
    let interface = Ipv4Addr::LOCALHOST;
    let Some(probe) = loopback() else { return };
    let group = SocketAddrV4::new(Ipv4Addr::new(239, 193, 7, 3), probe.local().port());
    let Some(mut member) = opened(UdpPort::join(group, interface)) else { return };
    let Some(mut sender) = opened(UdpPort::multicast_sender(interface, 1)) else { return };
    let left = open::join(group, interface, &Membership::new(*group.ip(), interface, &[]).unwrap())
        .unwrap();
    // On one interface this comes to the same as a group that others joined on another one.
    left.leave_multicast_v4(group.ip(), &interface).unwrap();
    send(&mut sender, group, b"x");
    sender.flush();
    assert_eq!(receive(&mut member, 1).len(), 1);
    let mut left = UdpPort::over(left, Multicast::None).unwrap();
    assert_eq!(left.receive(|_, _| {}), 0);
}

#[test]
fn loss_is_seeded_and_counted() {
    let (Some(mut a), Some(b)) = (loopback(), loopback()) else { return };
    let to = b.local();
    let mut lossy = crate::LossyPort::new(b, 7, 100_000);
    let mut received = 0;
    for _ in 0..10 {
        for _ in 0..100 {
            send(&mut a, to, b"x");
        }
        a.flush();
        loop {
            let before = (received, lossy.lost());
            received += lossy.receive(|payload, from| {
                assert_eq!((payload, from), (&b"x"[..], a.local()));
            });
            if (received, lossy.lost()) == before {
                break;
            }
        }
    }
    assert_eq!(received as u64 + lossy.lost(), 1_000);
    assert!((50..200).contains(&lossy.lost()), "{}", lossy.lost());
}

#[test]
fn bundles_arrive_as_the_datagrams_that_were_sent_whether_or_not_the_receiver_takes_them_whole() {
    let Some(([sender, whole], mut plain)) =
        loopback().zip(loopback()).map(<[_; 2]>::from).zip(loopback())
    else {
        return;
    };
    let (mut sender, mut whole) = (sender.bundled(), whole.bundled().try_clone().unwrap());
    // A shorter datagram ends a bundle, and a longer one begins the next.
    let sizes = [vec![7], vec![1_300; 40], vec![90, 90, DATAGRAM_BYTES_MAX, 1, 0, 1]].concat();
    let sent = Vec::from_iter((0..).zip(sizes).map(|(n, size)| (vec![n; size], sender.local())));
    for to in [whole.local(), plain.local()] {
        sent.iter().for_each(|(payload, _)| send(&mut sender, to, payload));
    }
    sender.flush();
    let expected = Vec::from_iter(sent.into_iter().filter(|(payload, _)| !payload.is_empty()));
    assert_eq!(receive(&mut whole, expected.len()), expected);
    assert_eq!(receive(&mut plain, expected.len()), expected);
    assert_eq!((sender.queued(), sender.dropped()), (0, 0));
}

#[test]
fn a_bundle_passes_the_kernel_as_one() {
    let Some((sender, receiver)) = loopback().zip(loopback()) else { return };
    let (mut sender, mut receiver) = (sender.bundled(), receiver.bundled());
    (0..3).for_each(|n| send(&mut sender, receiver.local(), &[n; 100]));
    sender.flush();
    assert!(readable(&receiver, 60_000));
    let (datagrams, _) =
        receiver.bundles.as_mut().unwrap().receive(receiver.socket.as_fd()).unwrap();
    assert_eq!(datagrams.count(), 3);
}

#[test]
fn a_bundle_that_the_kernel_refuses_leaves_as_datagrams() {
    let Some((sender, mut receiver)) = loopback().zip(loopback()) else { return };
    // A socket without checksums takes no bundle.
    open::set_option(sender.socket.as_fd(), (libc::SOL_SOCKET, libc::SO_NO_CHECK), 1);
    let mut sender = sender.bundled();
    (0..3).for_each(|n| send(&mut sender, receiver.local(), &[n; 100]));
    sender.flush();
    assert_eq!(receive(&mut receiver, 3), [0, 1, 2].map(|n| (vec![n; 100], sender.local())));
}

#[test]
fn a_timed_port_tells_when_each_datagram_arrived() {
    let (Some(mut sender), Some(port)) = (loopback(), loopback()) else { return };
    let mut port = port.timed();
    let mut is_noted_on_arrival = || {
        let sending = [(); 3].map(|()| {
            let before = monotonic_ns();
            sender.send(port.local(), |_| 1);
            sender.flush();
            Arrival(before)..Arrival(monotonic_ns())
        });
        let mut arrivals = Vec::new();
        while arrivals.len() < sending.len() {
            port.receive_timed(|_, _, arrival| arrivals.push(arrival));
        }
        sending.iter().zip(arrivals).all(|(sending, arrival)| sending.contains(&arrival))
    };
    // The kernel begins a moment after it was asked, and a busy host delivers after the sending has ended.
    for _ in 0..2 {
        assert!((0..100_000).any(|_| is_noted_on_arrival()));
    }
}
