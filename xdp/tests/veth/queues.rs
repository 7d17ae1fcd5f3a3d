//! Several queues: a socket on each, on one of them, and one memory for both.
//!
//! Under the driver's hook a veth frame arrives on the queue of the number that it left on. Under the generic
//! hook that is for the kernel to remember, so a tap device, which says it, takes the part of the pair.

use std::net::UdpSocket;

use af_xdp::Mode;
use af_xdp::packet::{Parser, UdpChecksum};

use crate::echo::answer;
use crate::network::{LEFT_IP, Namespace, Network, RIGHT_IP, config, wait_for};
use crate::tap::Tap;
use crate::traffic::{CLIENT, SERVER, payloads, send, to_server};

/// Sockets on many ports, so that the kernel's hash spreads them over the queues.
fn clients(namespace: &Namespace) -> Vec<UdpSocket> {
    (0..32)
        .map(|i| {
            let socket = namespace.udp(LEFT_IP, 4100 + i);
            socket.connect(SERVER).unwrap();
            socket
        })
        .collect()
}

pub fn two() {
    let network = Network::new(2);
    assert_eq!(network.right.interface().queues(), 2);
    let mut both = config(&[SERVER], Mode::NativeCopy);
    both.queues = vec![0, 1];
    let mut opened = network.right.open(&both);
    assert_eq!(opened.sockets.iter().map(|s| s.queue()).collect::<Vec<_>>(), [0, 1]);
    let mut counts = [0, 0];
    let mut buffer = [0; 16];
    for client in clients(&network.left) {
        client.send(b"hello").unwrap();
        wait_for("arrival on either queue", || {
            let answered = [0, 1].map(|queue| answer(&mut opened, queue, UdpChecksum::Zero));
            counts[0] += answered[0];
            counts[1] += answered[1];
            answered[0] + answered[1] == 1
        });
        assert_eq!(client.recv(&mut buffer).unwrap(), 5);
    }
    assert!(counts[0] > 0 && counts[1] > 0 && counts[0] + counts[1] == 32, "{counts:?}");
}

/// What arrives on a queue without a socket goes to the kernel, to an ordinary socket.
pub fn one_of_two() {
    let network = Network::new(2);
    let mut one = config(&[SERVER], Mode::NativeCopy);
    one.filter = one.filter.timed().counted(); // which must leave the kernel's frames as they are
    let mut opened = network.right.open(&one);
    let ordinary = network.right.udp(RIGHT_IP, SERVER.port());
    ordinary.set_nonblocking(true).unwrap();
    let (mut ours, mut kernels) = (0, 0);
    for client in clients(&network.left) {
        client.send(b"hello").unwrap();
    }
    let mut buffer = [0; 16];
    wait_for("all 32 on one way or the other", || {
        ours += opened.sockets[0].rx.receive(64, |_| {});
        while ordinary.recv(&mut buffer).is_ok() {
            kernels += 1;
        }
        ours + kernels == 32
    });
    assert!(ours > 0 && kernels > 0, "{ours} {kernels}");
    let counts = opened.program.counts().unwrap();
    assert_eq!((counts.redirected(), counts.without_socket()), (ours as u64, kernels as u64));
    assert_eq!(opened.sockets[0].rx.arrived(), ours as u64);
}

/// A bridge stands for a bond, which not every kernel has.
pub fn members() {
    let network = Network::new(1);
    network.right.ip("link add master0 up type bridge");
    network.right.ip(&format!("link set {} master master0", crate::network::INTERFACE));
    let mut wanted = config(&[SERVER], Mode::NativeCopy);
    wanted.interface = "master0".into();
    wanted.modes.push(Mode::Generic);
    let opened = network.right.open(&wanted);
    assert_eq!(opened.mode, Mode::Generic);
    assert!(matches!(opened.refused[0].reason, af_xdp::Error::Bond { .. }), "{:?}", opened.refused);
    let members = network.right.run(|| opened.interface.members()).unwrap();
    assert_eq!(
        Vec::from_iter(members.iter().map(|member| member.index)),
        [network.right.interface().index]
    );
}

/// Under both hooks a frame has a time that lies between its sending and its receipt, but only if the filter asks for it.
pub fn arrivals() {
    let now = || {
        let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: `time` lives through the call.
        unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC, &raw mut time) };
        time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64
    };
    for (mode, is_timed) in
        [(Mode::NativeCopy, true), (Mode::Generic, true), (Mode::NativeCopy, false)]
    {
        let (network, mut wish) = (Network::new(1), config(&[SERVER], mode));
        if is_timed {
            wish.filter = wish.filter.timed();
        }
        let rx = &mut network.right.open(&wish);
        let (rx, client) = (&mut rx.sockets[0].rx, network.left.udp(LEFT_IP, 4100));
        let before = now();
        client.send_to(b"hello", SERVER).unwrap();
        wait_for("arrival", || !rx.is_drained());
        let (next, mut frame) = (rx.next_arrival(), rx.take().unwrap());
        let arrival = rx.take_arrival(&mut frame);
        assert!(
            if is_timed { (before..now()).contains(&arrival) } else { arrival == 0 },
            "{mode:?}: {arrival}"
        );
        assert_eq!(
            (next, rx.next_arrival(), rx.take_arrival(&mut frame)),
            (Some(arrival), None, 0)
        );
        assert_eq!(Parser::default().parse(rx.data(&frame)).unwrap().payload, b"hello");
    }
}

/// A datagram from left to right, as bytes.
fn datagram(payload: &[u8]) -> Vec<u8> {
    let headers = to_server(None);
    let mut frame = vec![0; 128];
    let at = headers.payload_at();
    frame[at..at + payload.len()].copy_from_slice(payload);
    let length = headers.finish(&mut frame, payload.len()).unwrap();
    frame.truncate(length);
    frame
}

/// The same under the generic hook: each frame comes to the socket of its queue, and the answer leaves on it.
pub fn generic_two() {
    let tap = Tap::new(2);
    let mut both = config(&[SERVER], Mode::Generic);
    both.queues = vec![0, 1];
    let mut opened = tap.host.open(&both);
    for i in 0..32 {
        let queue = i % 2;
        tap.arrive(queue, &datagram(&[i as u8]));
        wait_for("arrival", || answer(&mut opened, queue, UdpChecksum::Full) == 1);
        assert_eq!(answer(&mut opened, 1 - queue, UdpChecksum::Full), 0, "on the other queue, too");
        wait_for("the answer on the same queue", || {
            // The kernel's own frames (IPv6) leave there, too.
            let frame = tap.left(queue);
            let parsed = frame.as_ref().and_then(|frame| Parser::default().parse(frame).ok());
            parsed.is_some_and(|d| d.destination == CLIENT && d.payload == [i as u8])
        });
    }
}

pub fn generic_one_of_two() {
    let tap = Tap::new(2);
    let mut opened = tap.host.open(&config(&[SERVER], Mode::Generic));
    let ordinary = tap.host.udp(RIGHT_IP, SERVER.port());
    let mut buffer = [0; 16];
    for i in 0..32 {
        tap.arrive(0, &datagram(&[i]));
        tap.arrive(1, &datagram(&[100 + i]));
        assert_eq!(ordinary.recv(&mut buffer).unwrap(), 1);
        assert_eq!(buffer[0], 100 + i);
        let mut ours = Vec::new();
        wait_for("arrival on our queue", || {
            ours.extend(payloads(&mut opened, 0, Parser::default()));
            !ours.is_empty()
        });
        assert_eq!(ours, [[i]]);
    }
}

/// A frame received on queue 0 leaves on queue 1, without a copy of ours.
pub fn shared_umem() {
    for mode in [Mode::NativeCopy, Mode::Generic] {
        let network = Network::new(2);
        let mut shared = config(&[SERVER], mode);
        shared.queues = vec![0, 1];
        shared.share_umem = true;
        let mut right = network.right.open(&shared);
        let mut peer = config(&[CLIENT], mode);
        peer.queues = vec![0, 1];
        let mut left = network.left.open(&peer);
        let headers = to_server(None);
        let arrives_on = if mode == Mode::Generic { 0 } else { 1 };
        let umem = right.sockets[0].rx.umem().clone();
        assert_eq!((umem.frame_count(), umem.free_frames()), (256, 0));
        for i in 0..300u32 {
            assert!(send(&mut left.sockets[0].tx, &headers, &i.to_be_bytes()));
            left.sockets[0].tx.kick();
            let mut frame = None;
            wait_for(&format!("{mode}: arrival on queue 0"), || {
                frame = right.sockets[0].rx.take();
                right.sockets[0].rx.publish();
                frame.is_some()
            });
            let mut frame = frame.unwrap();
            let bytes = umem.data_mut(&mut frame);
            let (to, from) = bytes.split_at_mut(6);
            to.swap_with_slice(&mut from[..6]);
            let (from, to) = bytes[26..34].split_at_mut(4);
            from.swap_with_slice(to);
            let (from, to) = bytes[34..38].split_at_mut(2);
            from.swap_with_slice(to);
            let tx = &mut right.sockets[1].tx;
            tx.submit(frame).unwrap();
            assert_eq!(tx.kick(), 0);
            let mut got = Vec::new();
            wait_for(&format!("{mode}: answer"), || {
                let parser = Parser { vlan: None, verify_udp_checksum: true };
                got.extend(payloads(&mut left, arrives_on, parser));
                !got.is_empty()
            });
            assert_eq!(got, [i.to_be_bytes()]);
            wait_for("completion", || right.sockets[1].tx.complete() == 1);
            let home = right.sockets[1].tx.take_free().unwrap();
            right.sockets[0].rx.release(home);
            right.sockets[0].rx.publish();
        }
        assert_eq!(right.sockets[1].tx.free_frames(), 64);
    }
}
