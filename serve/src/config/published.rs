//! A published password or API secret works only from this host. The exchange's own keys: `rialto_control::config`.

use super::Config;
use rialto_control::config::Fault;
use rialto_control::config::serve::{is_published, published_fault};
use std::net::SocketAddr;

const NEW_PASSWORD: &str = "openssl rand -hex 5";

/// The setting, if other hosts reach its address.
fn door(key: &str, address: SocketAddr) -> Option<String> {
    (!address.ip().to_canonical().is_loopback()).then(|| format!("serve.{key} = \"{address}\""))
}

impl Config {
    /// A fault for each published secret that a listener would take from another host.
    pub(super) fn published_secrets(&self) -> Vec<Fault> {
        let mut faults = Vec::new();
        let proxy = (!self.proxies.is_empty()).then(|| "serve.proxies".to_string());
        // The public listener takes keys too, for the levels of market data.
        let http = door("trade", self.trade).or(door("public", self.public)).or(proxy.clone());
        if let Some(door) = http {
            for key in self.keys.iter().filter(|key| is_published(&key.secret)) {
                let name = format!("secret of serve.key {}", key.id);
                faults.push(published_fault(name, &door, "openssl rand -base64 32"));
            }
        }
        for listen in &self.tcp.listen {
            let Some(door) = door(listen.protocol.name(), listen.address) else { continue };
            let logins = self.tcp.logins.iter().filter(|login| login.protocol == listen.protocol);
            for login in logins.filter(|login| is_published(login.password.as_bytes())) {
                let name = format!("password of serve.login {}", login.user);
                faults.push(published_fault(name, &door, NEW_PASSWORD));
            }
        }
        if let Some(door) = door("snapshots.listen", self.snapshots.listen.into()) {
            let users = self.snapshots.users.iter();
            for user in users.filter(|user| is_published(user.password.text().as_bytes())) {
                let name = format!("password of serve.snapshots.user {}", user.name);
                faults.push(published_fault(name, &door, NEW_PASSWORD));
            }
        }
        // The operator's page passes acts on to an admin port that may be on loopback.
        if let Some(door) = self.operate.and_then(|address| door("operate", address).or(proxy)) {
            faults.extend(self.exchange.published_operators(&door));
        }
        faults
    }
}

#[cfg(test)]
mod tests {
    use super::super::EXAMPLE;
    use super::*;
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;

    const KEY: &str = "[[serve.key]]\nid = 'k'\naccount = 'A001'\nrole = 'market'\nsecret = 'MDEyMzQ1Njc4OWFiY2RlZg=='";

    /// What a file is refused for, that has the example and these keys in `[serve]`.
    fn refused(keys: &str) -> Vec<String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        let tls = "tls_certificate = 'a'\ntls_key = 'b'";
        std::fs::write(&file, format!("{EXAMPLE}\n[serve]\n{tls}\n{keys}\n{KEY}")).unwrap();
        let faults = Config::load(file.path()).err().map_or(Vec::new(), |error| error.faults);
        faults.into_iter().map(|fault| fault.key).collect()
    }

    #[test]
    fn no_listener_takes_a_published_secret_from_another_host() {
        let operators = ["OP-1", "OP-2", "ALFA-RISK"].map(|name| format!("key of operator {name}"));
        let logins = |user| [user, "ALFADC"].map(|user| format!("password of serve.login {user}"));
        let key = ["secret of serve.key k"];
        assert_eq!(refused("operate = '[::1]:1'\nmetrics = '0.0.0.0:2'"), [""; 0]);
        assert_eq!(refused("trade = '10.0.0.1:1'"), key);
        assert_eq!(refused("public = '[::]:1'"), key);
        assert_eq!(refused("proxies = ['127.0.0.1']"), key);
        assert_eq!(refused("fix = '0.0.0.0:1'"), logins("ALFAFX"));
        assert_eq!(refused("ouch = '10.0.0.1:1'"), logins("ALFAOU"));
        assert_eq!(refused("operate = '10.0.0.1:1'"), operators);
        assert_eq!(refused("operate = '127.0.0.1:1'\nproxies = ['127.0.0.1']")[1..], operators);
        let joiner = "[serve.snapshots]\nlisten = '0.0.0.0:1'\nuser = [{ name = 'A', password = 'practice' }]";
        assert_eq!(refused(joiner), ["password of serve.snapshots.user A"]);
    }

    #[test]
    fn every_secret_that_the_manual_shows_counts_as_published() {
        let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let pages = std::fs::read_dir(root.join("docs")).unwrap().map(|page| page.unwrap().path());
        let mut count = 0;
        for path in pages.chain(["README.md", "rialto.toml"].map(|name| root.join(name))) {
            let text = std::fs::read_to_string(&path).unwrap_or_default();
            for (before, value) in text.split('"').zip(text.split('"').skip(1)) {
                let secret = match before.strip_suffix(" = ") {
                    Some(name) if name.ends_with("secret") => STANDARD.decode(value).ok(),
                    Some(name) if name.ends_with("password") => Some(value.into()),
                    _ => rialto_base::types::parse_hex::<32>(value).map(Vec::from),
                };
                if let Some(secret) = secret.filter(|it| it.iter().any(|byte| *byte != b'.')) {
                    assert!(is_published(&secret), "{}: {value}", path.display());
                    count += 1;
                }
            }
        }
        assert!(count >= 13, "{count}");
    }
}
