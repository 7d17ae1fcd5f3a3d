//! The session of order entry over UDP: own blocks (L H A J K W), their HMACs, the packet MAC, and
//! the names that stand in a packet's head.
//!
//! Consumes and produces one block's bytes; N, the only own message in the sequenced stream, is
//! `ouch::NotApplied`. Tables, HMAC inputs and a worked login stand in `session.md`. All tags are
//! compared in constant time. Must not know sockets, users' configuration or who is bound.

use super::layout::Wire;
use crate::types::{Alpha, Nanos, SessionName, SessionSlot, Token, User};
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use siphasher::sip::SipHasher24;
use subtle::ConstantTimeEq;

/// Version of these blocks.
pub const VERSION: u8 = 1;
/// Bytes of L.
pub const LOGIN_BYTES: usize = Login::SIZE;
/// Bytes of H.
pub const CHALLENGE_BYTES: usize = Challenge::SIZE;
/// Bytes of A.
pub const ACCEPTED_BYTES: usize = Accepted::SIZE;
/// Bytes of J.
pub const REFUSED_BYTES: usize = Refused::SIZE;
/// Bytes of K.
pub const APPLIED_BYTES: usize = Applied::SIZE;
/// Bytes of W.
pub const ALLOWANCE_BYTES: usize = Allowance::SIZE;
/// Longest own block.
pub const BLOCK_BYTES_MAX: usize = LOGIN_BYTES;
/// Bytes of L and A that their HMAC covers: all before it.
pub const SIGNED_BYTES: usize = 72;
/// Bytes of the packet MAC.
pub const PACKET_TAG_BYTES: usize = 8;
/// Flag in L and A: cancel this session's orders when it dies or logs off.
pub const FLAG_CANCEL_ON_DISCONNECT: u8 = 1;
/// Flag in L and A: packet MAC on every datagram after A.
pub const FLAG_PACKET_MAC: u8 = 2;
/// Flag in L alone: refuse this login (`B`) while another one of the user is bound, instead of ending that.
pub const FLAG_GIVE_WAY: u8 = 4;
/// Slots that two base62 characters can name.
pub const SLOTS_MAX: u16 = 62 * 62;

/// Key of a user, shared by client and gateways.
pub type Key = [u8; 32];
/// Nonce of client or gateway.
pub type Nonce = [u8; 16];

const _: () = assert!(Login::LAYOUT.offset("hmac") == SIGNED_BYTES);
const _: () = assert!(Accepted::LAYOUT.offset("hmac") == SIGNED_BYTES);

message! {
    /// Login (L), client to exchange.
    pub struct Login(b'L'): 104 {
        /// [`VERSION`]; others are refused.
        1 version: u8 as Byte,
        /// [`FLAG_CANCEL_ON_DISCONNECT`] | [`FLAG_PACKET_MAC`] | [`FLAG_GIVE_WAY`]; others are refused.
        2 flags: u8 as Byte,
        /// User name.
        4 user: User,
        /// Downstream name wanted; blank = the current one.
        12 wanted: SessionName,
        /// Next report the client wants; informative, 0 = unknown.
        22 next_report: u64,
        /// Dead time wanted, ms; 0 = the default.
        30 dead_time_ms: u16,
        /// The client's time, ns since 1970 UTC.
        32 time: Nanos,
        /// Drawn by the client for this login.
        40 client_nonce: Nonce,
        /// As in H; zero in the first L.
        56 server_nonce: Nonce,
        /// [`login_hmac`]; zero in the first L.
        72 hmac: [u8; 32],
    }
    fillers { 3 zero = &[0], 10 zero_too = &[0; 2], }
}

message! {
    /// Challenge (H), exchange to client.
    pub struct Challenge(b'H'): 17 {
        /// [`challenge_nonce`].
        1 server_nonce: Nonce,
    }
}

message! {
    /// Login accepted (A), exchange to client.
    pub struct Accepted(b'A'): 104 {
        /// [`VERSION`].
        1 version: u8 as Byte,
        /// Flags granted.
        2 flags: u8 as Byte,
        /// Session name of everything the client sends from now on.
        4 token: Token,
        /// Session name of the reports.
        14 downstream: SessionName,
        /// Number of the next report: the first that comes live.
        24 next_report: u64,
        /// Client sequence applied through.
        32 applied: u64,
        /// Next reference above the last; 0 = used up.
        40 next_urn: u32,
        /// Dead time granted, ms.
        44 dead_time_ms: u16,
        /// Raft term modulo 2^32; 1 on one node.
        48 epoch: u32,
        /// Login generation.
        52 generation: u32,
        /// As in L.
        56 client_nonce: Nonce,
        /// [`accepted_hmac`].
        72 hmac: [u8; 32],
    }
    fillers { 3 zero = &[0], 46 zero_too = &[0; 2], }
}

/// Why a login is refused, or a token is dead.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum RefusedCode {
    /// Not authorised: version, flags, user, source, HMAC.
    NotAuthorised = b'A',
    /// No session: day over, user closed, token dead.
    NoSession = b'S',
    /// Time outside 5 s, or not later than the user's last.
    Time = b'T',
    /// Bound elsewhere.
    BoundElsewhere = b'B',
    /// This node does not lead.
    NotLeader = b'E',
}

impl RefusedCode {
    /// From the wire's letter.
    pub fn from_letter(letter: u8) -> Option<RefusedCode> {
        Some(match letter {
            b'A' => RefusedCode::NotAuthorised,
            b'S' => RefusedCode::NoSession,
            b'T' => RefusedCode::Time,
            b'B' => RefusedCode::BoundElsewhere,
            b'E' => RefusedCode::NotLeader,
            _ => return None,
        })
    }
}

message! {
    /// Refused (J), exchange to client. Not authenticated: a hint.
    pub struct Refused(b'J'): 24 {
        /// Why.
        1 code: RefusedCode,
        /// Raft term modulo 2^32; 1 on one node.
        4 epoch: u32,
        /// As in L; zero when there was none.
        8 client_nonce: Nonce,
    }
    fillers { 2 zero = &[0; 2], }
}

message! {
    /// Applied through (K), exchange to client. Committed values only.
    pub struct Applied(b'K'): 21 {
        /// Client sequence applied through.
        1 applied: u64,
        /// Number of the next report.
        9 next_report: u64,
        /// Raft term modulo 2^32; 1 on one node.
        17 epoch: u32,
    }
}

message! {
    /// Allowance (W), exchange to client: how much the session may send. Only a venue with `gateway.wait_max_ms` sends it.
    /// [`Block`] has no variant for it.
    pub struct Allowance(b'W'): 25 {
        /// Raft term modulo 2^32; 1 on one node.
        1 epoch: u32,
        /// New orders and replaces a second that the session may send now. It is below `session_rate` while the venue is overloaded.
        5 rate: u32,
        /// As many of them at once.
        9 burst: u32,
        /// Messages a second as configured.
        13 session_rate: u32,
        /// Messages at once as configured.
        17 session_burst: u32,
        /// An order that would wait longer is refused, ms.
        21 wait_max_ms: u32,
    }
}

/// True for the letter of a new order or a replace. Only these need a token of the allowance, and can be late.
#[inline]
pub fn is_order(letter: u8) -> bool {
    matches!(letter, b'O' | b'U')
}

/// The letter that a client gives an O or U which has waited too long: `o` or `u`. The exchange then refuses it as late.
/// `None` for any other message.
#[inline]
pub fn late_letter(letter: u8) -> Option<u8> {
    is_order(letter).then_some(letter.to_ascii_lowercase())
}

/// Undoes [`late_letter`]. `None` unless `letter` is `o` or `u`.
#[inline]
pub fn letter_before_late(letter: u8) -> Option<u8> {
    matches!(letter, b'o' | b'u').then_some(letter.to_ascii_uppercase())
}

integers! {
    Plain for RefusedCode: 1 Text, |v| (v as u8), |n| RefusedCode::from_letter(n);
}

macro_rules! own_blocks {
    ($($name:ident)*) => {$(
        impl $name {
            /// Reads a block. `None` unless it has this block's letter, exactly its length, and values that are known.
            /// Zero fields are not looked at.
            #[inline]
            pub fn read(block: &[u8]) -> Option<$name> {
                $name::get_exact(block).ok().filter(|_| Some(block[0]) == $name::LAYOUT.letter)
            }

            /// Writes the block at the start of `out`, and returns its length. Panics when `out` is shorter.
            #[inline]
            pub fn write(&self, out: &mut [u8]) -> usize {
                self.put(out)
            }
        }
    )*};
}
own_blocks!(Login Challenge Accepted Refused Applied Allowance);

impl Login {
    /// The block's bytes as they are, `hmac` included.
    pub fn bytes(&self) -> [u8; LOGIN_BYTES] {
        let mut block = [0; LOGIN_BYTES];
        self.write(&mut block);
        block
    }

    /// The block's bytes with the HMAC of a login sent to the gateway at `ip` and `port`.
    pub fn signed(&self, key: &Key, ip: [u8; 4], port: u16) -> [u8; LOGIN_BYTES] {
        let mut block = self.bytes();
        let hmac = login_hmac(key, &block, ip, port);
        block[SIGNED_BYTES..].copy_from_slice(&hmac);
        block
    }
}

impl Accepted {
    /// The block's bytes with the HMAC.
    pub fn signed(&self, key: &Key) -> [u8; ACCEPTED_BYTES] {
        let mut block = [0; ACCEPTED_BYTES];
        self.write(&mut block);
        let hmac = accepted_hmac(key, &block);
        block[SIGNED_BYTES..].copy_from_slice(&hmac);
        block
    }
}

/// An own block: the only block of a datagram with sequence 0.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Block {
    /// L.
    Login(Login),
    /// H.
    Challenge(Challenge),
    /// A.
    Accepted(Accepted),
    /// J.
    Refused(Refused),
    /// K.
    Applied(Applied),
}

impl Block {
    /// Reads an own block by its letter; `None` for any other letter or length.
    pub fn read(block: &[u8]) -> Option<Block> {
        match block.first()? {
            b'L' => Login::read(block).map(Block::Login),
            b'H' => Challenge::read(block).map(Block::Challenge),
            b'A' => Accepted::read(block).map(Block::Accepted),
            b'J' => Refused::read(block).map(Block::Refused),
            b'K' => Applied::read(block).map(Block::Applied),
            _ => None,
        }
    }

    /// Writes the block at the start of `out` (at least [`BLOCK_BYTES_MAX`], else panics); returns
    /// its length.
    pub fn write(&self, out: &mut [u8]) -> usize {
        match self {
            Block::Login(m) => m.write(out),
            Block::Challenge(m) => m.write(out),
            Block::Accepted(m) => m.write(out),
            Block::Refused(m) => m.write(out),
            Block::Applied(m) => m.write(out),
        }
    }
}

/// HMAC-SHA256 over the parts, one after the other.
#[doc(hidden)]
pub fn hmac_sha256(key: &Key, parts: &[&[u8]]) -> [u8; 32] {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    for part in parts {
        mac.update(part);
    }
    mac.finalize().into_bytes().into()
}

/// The bytes of an L or A that its HMAC covers.
fn signed(block: &[u8; 104]) -> &[u8] {
    &block[..SIGNED_BYTES]
}

/// HMAC of an L: over its bytes 0..71 as sent, then IPv4 and port (big-endian) that the client
/// sent it to, which behind NAT are the gateway's `public` address.
pub fn login_hmac(key: &Key, block: &[u8; LOGIN_BYTES], ip: [u8; 4], port: u16) -> [u8; 32] {
    hmac_sha256(key, &[signed(block), &ip, &port.to_be_bytes()])
}

/// True when the L carries the right HMAC. Constant time.
pub fn verify_login(key: &Key, block: &[u8; LOGIN_BYTES], ip: [u8; 4], port: u16) -> bool {
    login_hmac(key, block, ip, port)[..].ct_eq(&block[SIGNED_BYTES..]).into()
}

/// HMAC of an A: over its bytes 0..71.
pub fn accepted_hmac(key: &Key, block: &[u8; ACCEPTED_BYTES]) -> [u8; 32] {
    hmac_sha256(key, &[signed(block)])
}

/// True when the A carries the right HMAC. Constant time.
pub fn verify_accepted(key: &Key, block: &[u8; ACCEPTED_BYTES]) -> bool {
    accepted_hmac(key, block)[..].ct_eq(&block[SIGNED_BYTES..]).into()
}

/// Server nonce of H for a client at `ip` and `port`: the first 16 bytes of HMAC-SHA256 with the
/// gateways' common key over IPv4, port, user and minute since 1970, 16 bytes in all.
pub fn challenge_nonce(
    gateway_key: &Key,
    ip: [u8; 4],
    port: u16,
    user: &User,
    minute: u32,
) -> Nonce {
    let parts: [&[u8]; 4] = [&ip, &port.to_be_bytes(), &user.0, &minute.to_be_bytes()];
    first_16(hmac_sha256(gateway_key, &parts))
}

/// True when `nonce` is the one of this minute or the previous. Constant time.
pub fn verify_challenge(
    gateway_key: &Key,
    ip: [u8; 4],
    port: u16,
    user: &User,
    minute: u32,
    nonce: &Nonce,
) -> bool {
    let now = challenge_nonce(gateway_key, ip, port, user, minute);
    let before = challenge_nonce(gateway_key, ip, port, user, minute.wrapping_sub(1));
    (now.ct_eq(nonce) | before.ct_eq(nonce)).into()
}

fn first_16(bytes: [u8; 32]) -> [u8; 16] {
    let mut out = [0; 16];
    out.copy_from_slice(&bytes[..16]);
    out
}

/// Keys of the packet MAC, one per direction.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct PacketKeys {
    /// For what the client sends.
    pub client: [u8; 16],
    /// For what the exchange sends.
    pub server: [u8; 16],
}

impl std::fmt::Debug for PacketKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PacketKeys")
    }
}

/// Keys of the packet MAC: the first 16 bytes of HMAC-SHA256 with the user's key over "packet",
/// then `C` (client's direction) or `S`, then the nonces of the login.
pub fn packet_keys(key: &Key, client_nonce: &Nonce, server_nonce: &Nonce) -> PacketKeys {
    let derive = |direction: &[u8]| {
        first_16(hmac_sha256(key, &[b"packet", direction, client_nonce, server_nonce]))
    };
    PacketKeys { client: derive(b"C"), server: derive(b"S") }
}

/// Tag of the packet MAC: SipHash-2-4 of all bytes of the datagram before it.
#[inline]
pub fn packet_tag(key: &[u8; 16], bytes: &[u8]) -> u64 {
    // Not `new_with_key`: that is a call into its crate, and hides from the compiler that no bytes are buffered.
    let key = u128::from_le_bytes(*key);
    SipHasher24::new_with_keys(key as u64, (key >> 64) as u64).hash(bytes)
}

/// Appends the tag behind the first `len` bytes of `out`, big-endian; returns the new length.
/// Panics when there is no room.
#[inline]
pub fn seal_packet(key: &[u8; 16], out: &mut [u8], len: usize) -> usize {
    let tag = packet_tag(key, &out[..len]);
    out[len..len + PACKET_TAG_BYTES].copy_from_slice(&tag.to_be_bytes());
    len + PACKET_TAG_BYTES
}

/// The datagram without its tag; `None` when the tag is missing or wrong. Constant time in the tag.
#[inline]
pub fn open_packet<'a>(key: &[u8; 16], datagram: &'a [u8]) -> Option<&'a [u8]> {
    let (bytes, tag) = datagram.split_last_chunk::<PACKET_TAG_BYTES>()?;
    bool::from(packet_tag(key, bytes).ct_eq(&u64::from_be_bytes(*tag))).then_some(bytes)
}

/// Digits of base62, least first.
const BASE62: [u8; 62] = *b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

#[inline]
fn digit(letter: u8) -> Option<u16> {
    Some(match letter {
        b'0'..=b'9' => u16::from(letter - b'0'),
        b'A'..=b'Z' => u16::from(letter - b'A') + 10,
        b'a'..=b'z' => u16::from(letter - b'a') + 36,
        _ => return None,
    })
}

/// Slot that a token names in its first two characters (high digit first); `None` when these are
/// not base62. The caller still compares the whole token ([`same_token`]).
#[inline]
pub fn token_slot(token: &Token) -> Option<SessionSlot> {
    let [high, low, ..] = token.0;
    Some(SessionSlot(digit(high)? * 62 + digit(low)?))
}

/// Token of `slot` with 8 characters drawn from `random` (uniform but for 2^-16: 62^8 is 2^47.6);
/// `None` when the slot is [`SLOTS_MAX`] or more.
pub fn make_token(slot: SessionSlot, random: u64) -> Option<Token> {
    if slot.0 >= SLOTS_MAX {
        return None;
    }
    let mut token = [0; 10];
    token[0] = BASE62[usize::from(slot.0 / 62)];
    token[1] = BASE62[usize::from(slot.0 % 62)];
    let mut rest = random;
    for letter in token[2..].iter_mut().rev() {
        *letter = BASE62[(rest % 62) as usize];
        rest /= 62;
    }
    Some(Alpha(token))
}

/// Token of a login: made of the first 8 bytes, big-endian, of HMAC-SHA256 with the gateways' common key
/// over "token", user, generation (4 bytes, big-endian), the client's and the gateway's nonce. `None` as for
/// [`make_token`].
pub fn login_token(
    gateway_key: &Key,
    slot: SessionSlot,
    user: &User,
    generation: u32,
    [client, gateway]: [&Nonce; 2],
) -> Option<Token> {
    let generation = generation.to_be_bytes();
    let parts: [&[u8]; 5] = [b"token", &user.0, &generation, client, gateway];
    let [a, b, c, d, e, f, g, h, ..] = hmac_sha256(gateway_key, &parts);
    make_token(slot, u64::from_be_bytes([a, b, c, d, e, f, g, h]))
}

/// Key of a session with `services = true`: HMAC-SHA256 with `gateway.services_key` over "services session" and the user.
pub fn services_key(services_key: &Key, user: &User) -> Key {
    hmac_sha256(services_key, &[b"services session", &user.0])
}

/// Mark of what a user is let in with: 4 bytes of HMAC-SHA256 with the gateways' common key over
/// "credentials", the user's key and `sources`, the allowed networks in some fixed form. Never zero. It tells
/// nothing of the key to who has not got the gateways' key.
pub fn credentials_mark(gateway_key: &Key, key: &Key, sources: &[u8]) -> [u8; 4] {
    let [a, b, c, d, ..] = hmac_sha256(gateway_key, &[b"credentials", key, sources]);
    [a, b, c, d | 1]
}

/// Compares two tokens in constant time.
#[inline]
pub fn same_token(a: &Token, b: &Token) -> bool {
    // One `ct_eq`: on the arrays it makes a call for each byte.
    let differing = a.0.iter().zip(&b.0).fold(0, |bits, (a, b)| bits | (a ^ b));
    differing.ct_eq(&0).into()
}

/// Name of a session's downstream, and of a feed: 6 characters (blanks kept), incarnation (`A`
/// first), day of year in 3 digits (1 ..= 366; higher ones are cut to 3 digits).
pub fn stream_name(name: &Alpha<6>, incarnation: u8, day_of_year: u16) -> SessionName {
    let mut out = [0; 10];
    out[..6].copy_from_slice(&name.0);
    out[6] = incarnation;
    let digit = |unit: u16| b'0' + (day_of_year / unit % 10) as u8;
    out[7..].copy_from_slice(&[digit(100), digit(10), digit(1)]);
    Alpha(out)
}
