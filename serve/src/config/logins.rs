//! The gateways' part of `[serve]`: where they listen, and who may log in (`[[serve.login]]`).

use super::access::name_and_firm;
use super::address;
use ipnet::IpNet;
use rialto_base::types::User;
use rialto_control::config::serve::{Section, parse_network};
use rialto_control::config::{Config as ExchangeConfig, overlap};
use rialto_exchange::act::FirmName;
use std::net::{Ipv4Addr, SocketAddr};

/// What a client of the gateways speaks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Protocol {
    /// FIX 4.2 or 4.4.
    Fix,
    /// OUCH 5.0 over SoupBinTCP.
    Ouch,
}

impl Protocol {
    /// Both.
    pub const ALL: [Protocol; 2] = [Protocol::Fix, Protocol::Ouch];

    /// Its word in the configuration, in file names and in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Protocol::Fix => "fix",
            Protocol::Ouch => "ouch",
        }
    }

    fn usual_address(self) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, if self == Protocol::Fix { 9012 } else { 9011 }).into()
    }
}

/// Where a gateway listens.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Listen {
    /// Which gateway.
    pub protocol: Protocol,
    /// Port 0 means any free one.
    pub address: SocketAddr,
    /// False for the default, whose port another program may have.
    pub is_named: bool,
}

/// Somebody who may log in at a gateway.
#[derive(Clone, PartialEq)]
pub struct Login {
    /// Its session in the exchange; of a drop copy only a name.
    pub user: User,
    /// Its gateway.
    pub protocol: Protocol,
    /// The session's firm, or the one that is copied.
    pub firm: FirmName,
    /// It gets the firm's executions, and cannot trade.
    pub is_drop_copy: bool,
    /// Empty = none is asked for.
    pub password: String,
    /// Where it may come from; never empty.
    pub allow: Vec<IpNet>,
    /// Its orders are canceled when its client goes, whatever a FIX Logon asks for.
    pub cancel_on_disconnect: bool,
    /// Its SenderCompID.
    pub comp_id: String,
    /// Its FIX numbers begin at 1 with every connection.
    pub reset_on_logon: bool,
    /// Its FIX numbers may begin again without a reset only once a week, and not once a day.
    pub is_weekly: bool,
    /// After a reset it gets all reports of the day again, and not only those that it has not confirmed.
    pub replay_on_reset: bool,
    /// A FIX order or replace that was first sent longer ago is refused; s.
    pub order_age_seconds: Option<u64>,
    /// How long its orders stay after a gateway has lost its client, with cancel on disconnect; s.
    pub return_seconds: u64,
    /// The session that it uses in the exchange: its user, or one that keeps a drop copy's FIX numbers.
    pub session: Option<User>,
}

impl Login {
    /// The same for two logins exactly if they get the same reports, such as `fix-ALFA01`. Fit for a file's name.
    pub fn name(&self) -> String {
        let name = format!("{}-{}", self.protocol.name(), self.user);
        let plain = |c: char| if c.is_ascii_alphanumeric() { c } else { '_' };
        match self.is_drop_copy {
            true => {
                format!("{name}-copy-{}", self.firm.text().chars().map(plain).collect::<String>())
            }
            false => name,
        }
    }
}

/// All settings of the gateways.
#[derive(Clone)]
pub struct GatewaysConfig {
    /// Empty = the gateways are off.
    pub listen: Vec<Listen>,
    /// The venue's CompID.
    pub comp_id: String,
    /// The listeners speak TLS.
    pub has_tls: bool,
    /// Who may log in.
    pub logins: Vec<Login>,
    /// Threads for the logins that trade, 1 to 8.
    pub threads: usize,
    /// Those threads do not sleep while they have a client.
    pub spins: bool,
}

/// As long as `gateway.wait_max_ms` lets an order wait by default. Less would refuse fresh orders of engines that write whole seconds.
const ORDER_AGE_SECONDS: u32 = 1;

impl GatewaysConfig {
    /// A warning if a gateway takes passwords from a network without TLS.
    pub fn unprotected(&self) -> Option<&'static str> {
        let is_on_network = self.listen.iter().any(|listen| !listen.address.ip().is_loopback());
        (is_on_network && !self.has_tls).then_some(
            "serve.gateways_tls = false: passwords and orders cross the network readable. Remove the key to prevent that",
        )
    }
}

const COMP_ID: &str = "must have 1 to 32 printable ASCII characters without a blank";

fn comp_id(text: &str) -> Option<String> {
    let is_good = (1..=32).contains(&text.len()) && text.bytes().all(|b| b.is_ascii_graphic());
    is_good.then(|| text.into())
}

/// `taken`: the addresses of the other listeners.
pub(super) fn read(
    s: &mut Section,
    exchange: &ExchangeConfig,
    has_certificate: bool,
    mut taken: Vec<SocketAddr>,
) -> GatewaysConfig {
    let logins = read_logins(s, exchange);
    let is_said = s.has("gateways_tls");
    let says_tls = s.flag("gateways_tls", true);
    let has_tls = says_tls && has_certificate;
    if is_said && says_tls && !has_certificate {
        s.fault("gateways_tls", Some("true".into()), "needs tls_certificate and tls_key");
    }
    let mut listen = Vec::new();
    for protocol in Protocol::ALL {
        let named = address(s, protocol.name());
        if let Some(address) = named {
            let mut fault = |why| s.fault(protocol.name(), Some(address.to_string()), why);
            if taken.iter().any(|other| overlap(address, *other)) {
                fault("must differ from the other addresses of [serve]");
            } else if says_tls && !has_tls && !address.ip().is_loopback() {
                fault(
                    "takes passwords without TLS: set tls_certificate and tls_key, or for a private line \
                     gateways_tls = false",
                );
            }
            taken.push(address);
        }
        if named.is_some() || logins.iter().any(|login| login.protocol == protocol) {
            let address = named.unwrap_or(protocol.usual_address());
            listen.push(Listen { protocol, address, is_named: named.is_some() });
        }
    }
    let comp_id = s.optional("fix_comp_id", COMP_ID, comp_id);
    let comp_id = comp_id.unwrap_or(exchange.name.text());
    let cpus = std::thread::available_parallelism().map_or(1, usize::from);
    let threads =
        s.number_or("gateway_threads", (cpus / 4).clamp(1, 4) as u32, 1..=8, "threads") as usize;
    let spins = s.flag("gateway_spin", false);
    GatewaysConfig { listen, comp_id, has_tls, logins, threads, spins }
}

fn read_logins(serve: &mut Section, exchange: &ExchangeConfig) -> Vec<Login> {
    let mut logins: Vec<Login> = Vec::new();
    for (index, table) in serve.tables("login").into_iter().enumerate() {
        let mut s = serve.inner("login", index, table);
        if let Some(login) = read_login(&mut s, exchange) {
            for other in &logins {
                let is_beside = other.protocol == login.protocol;
                let has_its_session = other.session.is_some() && other.session == login.session;
                if other.user == login.user && is_beside || has_its_session {
                    let (key, user) = match login.session.filter(|_| has_its_session) {
                        Some(session) if login.is_drop_copy => ("session", session),
                        _ => ("user", login.user),
                    };
                    s.fault(key, Some(format!("{:?}", user.text())), "has a login already");
                } else if is_beside && other.comp_id == login.comp_id {
                    let value = Some(format!("{:?}", login.comp_id));
                    s.fault("comp_id", value, format!("is already that of {}", other.user));
                }
            }
            logins.push(login);
        }
        serve.end_inner(s);
    }
    logins
}

fn read_login(s: &mut Section, exchange: &ExchangeConfig) -> Option<Login> {
    let protocol = s.text_with("protocol", None, "must be \"fix\" or \"ouch\"", |text| {
        Protocol::ALL.into_iter().find(|protocol| protocol.name() == text)
    });
    let is_drop_copy = s.flag("drop_copy", false);
    let session = |user| exchange.sessions.iter().find(|session| session.spec.user == user);
    let allowed = match is_drop_copy {
        true => "must be a name of 1 to 6 characters, with a good `firm` beside it",
        false => "must be the user of a [[session]] of this file",
    };
    let named =
        name_and_firm(s, exchange, ("user", allowed), |user| Some(session(user)?.spec.firm));
    if let Some((user, _)) = named {
        let mut fault = |why| s.fault("user", Some(format!("{:?}", user.text())), why);
        if !user.text().bytes().all(|b| b.is_ascii_uppercase() || b.is_ascii_digit()) {
            fault("must have 1 to 6 of A-Z and 0-9");
        } else if !is_drop_copy && session(user).is_some_and(|session| !session.services) {
            fault("must be a session that has `services = true` in place of a key");
        } else if !is_drop_copy && exchange.services_key.is_none() {
            fault("needs gateway.services_key, the key that the exchange and the services share");
        }
    }
    let is_ouch = protocol == Some(Protocol::Ouch);
    let longest = if is_ouch { 10 } else { 64 };
    let allowed = format!(
        "must have at most {longest} printable ASCII characters without a blank; \"\" means none"
    );
    let password = s.password("password", &allowed, |text| {
        (text.len() <= longest && text.bytes().all(|b| b.is_ascii_graphic()))
            .then(|| text.to_string())
    });
    let allowed = "must be a list of addresses or networks such as [\"10.0.0.7\", \"10.1.0.0/16\"]";
    let allow = s.list("allow", allowed, parse_network);
    if allow.is_empty() {
        s.fault(
            "allow",
            None,
            "must name the addresses that may log in; [\"0.0.0.0/0\"] means all",
        );
    }
    let cancel_on_disconnect = s.flag("cancel_on_disconnect", false);
    let reset_on_logon = s.flag("reset_on_logon", false);
    let comp_id = s.optional("comp_id", COMP_ID, comp_id);
    let is_weekly = s.optional("schedule", "must be \"daily\" or \"weekly\"", |text| {
        ["daily", "weekly"].contains(&text).then_some(text == "weekly")
    });
    let replay_on_reset = s.flag("replay_on_reset", true);
    let has_return = s.has("return_seconds");
    let return_seconds = u64::from(s.number_or("return_seconds", 10, 1..=3_600, "seconds"));
    let has_age = s.has("order_age_seconds");
    let order_age_seconds =
        s.number_or("order_age_seconds", ORDER_AGE_SECONDS, 0..=86_400, "seconds");
    let order_age_seconds = (order_age_seconds > 0).then_some(order_age_seconds.into());
    let allowed = "must be the user of a [[session]] of this firm that has `services = true`";
    let keeper = s.optional("session", allowed, |text| {
        let found = session(User::new(text)?).filter(|session| session.services)?;
        let firm = exchange.firms.get(usize::from(found.spec.firm))?;
        named.is_none_or(|(_, own)| own == *firm).then_some(found.spec.user)
    });
    // A FIX Logon can ask for it.
    let may_cancel = cancel_on_disconnect || !(is_ouch || is_drop_copy);
    for (key, is_wrong, why) in [
        ("cancel_on_disconnect", cancel_on_disconnect && is_drop_copy, "a drop copy has no orders"),
        ("return_seconds", has_return && !may_cancel, "needs cancel_on_disconnect"),
        ("reset_on_logon", reset_on_logon && is_ouch, "is only for FIX"),
        ("comp_id", comp_id.is_some() && is_ouch, "is only for FIX"),
        ("schedule", is_weekly.is_some() && is_ouch, "is only for FIX"),
        ("replay_on_reset", !replay_on_reset && is_ouch, "is only for FIX"),
        (
            "order_age_seconds",
            has_age && order_age_seconds.is_some() && (is_ouch || is_drop_copy),
            "is only for orders over FIX",
        ),
        (
            "session",
            keeper.is_some() && (is_ouch || !is_drop_copy),
            "is only for a drop copy over FIX",
        ),
    ] {
        if is_wrong {
            s.fault(key, None, why);
        }
    }
    let (user, firm) = named?;
    Some(Login {
        user,
        protocol: protocol?,
        firm,
        is_drop_copy,
        password: password?,
        allow,
        cancel_on_disconnect,
        comp_id: comp_id.unwrap_or(user.text()),
        reset_on_logon,
        is_weekly: is_weekly == Some(true),
        replay_on_reset,
        order_age_seconds,
        return_seconds,
        session: if is_drop_copy { keeper } else { Some(user) },
    })
}

#[cfg(test)]
mod tests {
    use crate::config::tests::parse;

    #[test]
    fn passwords_leave_the_host_without_tls_only_on_request() {
        let tls = |keys: &str| parse(&format!("[serve]\n{keys}")).map(|config| config.tcp.has_tls);
        assert_eq!(tls(""), Ok(false));
        assert_eq!(tls("tls_certificate = 'a'\ntls_key = 'b'"), Ok(true));
        assert_eq!(tls("fix = '10.0.0.1:1'\ngateways_tls = false"), Ok(false));
        assert!(tls("fix = '10.0.0.1:1'").unwrap_err().contains("takes passwords without TLS"));
        assert!(tls("gateways_tls = true").unwrap_err().contains("needs tls_certificate"));
    }

    #[test]
    fn an_order_over_fix_has_an_age_limit_by_default() {
        let logins = parse("").unwrap().tcp.logins;
        let login = logins.iter().find(|login| login.name() == "fix-ALFAFX").unwrap();
        assert_eq!(login.order_age_seconds, Some(1));
    }

    #[test]
    fn a_bad_login_is_named_with_its_cause() {
        let good = "user = 'COPY'\nfirm = 'ALFA'\ndrop_copy = true\nprotocol = 'ouch'\n\
                    password = 'a'\nallow = ['127.0.0.1']\n";
        let read = |login: &str| parse(&format!("[[serve.login]]\n{login}"));
        assert!(read(good).is_ok());
        for (old, new, cause) in [
            ("'COPY'", "'ALFADC'", "has a login already"),
            ("'COPY'", "'../a'", "1 to 6 of A-Z and 0-9"),
            ("'COPY'\nfirm = 'ALFA'\ndrop_copy = true", "'ALFA01'", "`services = true`"),
            ("'a'", "'elevenchars'", "at most 10 printable"),
            ("['127.0.0.1']", "[]", "must name the addresses"),
            ("password", "cancel_on_disconnect = true\npassword", "a drop copy has no orders"),
            ("password", "reset_on_logon = true\npassword", "is only for FIX"),
            ("password", "return_seconds = 5\npassword", "needs cancel_on_disconnect"),
            ("'ouch'", "'fix'\nschedule = 'monthly'", "must be \"daily\" or \"weekly\""),
            ("'ouch'", "'fix'\nsession = 'ALFA01'", "of this firm that has `services = true`"),
            ("'ouch'", "'fix'\nsession = 'ALFAFX'", "has a login already"),
            ("'ouch'", "'fix'\ncomp_id = 'ALFAFX'", "is already that of ALFAFX"),
        ] {
            let error = read(&good.replace(old, new)).err().unwrap_or_default();
            assert!(error.contains(cause) && !error.contains("elevenchars"), "{new}: {error}");
        }
    }
}
