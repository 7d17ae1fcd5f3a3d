//! The certificate of a new venue's services.
//!
//! It signs itself, and cannot sign others. So a member who trusts it trusts this venue's addresses and nothing else, and there is no
//! authority's key to guard. All nodes have the same one, so that a client needs one file for all of a sheet's addresses.

use anyhow::Context;
use rcgen::{CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair};
use rialto_base::clock::{Clock, SystemClock};
use std::net::Ipv4Addr;
use std::time::Duration;

/// Ten years. Each member must install its successor, so a short life would risk an outage.
const LIFE: Duration = Duration::from_secs(3_653 * 86_400);

/// A name that stays when a node gets another address. No public server can have a name in `.internal`.
fn host_name(venue: &str) -> String {
    format!("{}.internal", venue.to_lowercase())
}

/// Both files, in PEM.
pub struct Certificate {
    pub certificate: String,
    pub key: String,
}

impl Certificate {
    /// For the addresses of `nodes`, for loopback, where the operator's page is, and for [`host_name`]. It is valid from 1975 on, so
    /// that a slow clock refuses nothing.
    pub fn new(venue: &str, nodes: &[Ipv4Addr]) -> anyhow::Result<Certificate> {
        let own = ["127.0.0.1".into(), "localhost".into(), host_name(venue)];
        let names = Vec::from_iter(nodes.iter().map(Ipv4Addr::to_string).chain(own));
        let mut terms = CertificateParams::new(names)?;
        terms.distinguished_name = DistinguishedName::new();
        terms.distinguished_name.push(DnType::CommonName, format!("venue {venue}"));
        terms.is_ca = IsCa::ExplicitNoCa;
        terms.use_authority_key_identifier_extension = true;
        terms.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        let now = Duration::from_nanos(SystemClock::new().wall().0);
        terms.not_after = rcgen::date_time_ymd(1970, 1, 1) + now + LIFE;
        let key = KeyPair::generate().context("cannot make the certificate's key")?;
        Ok(Certificate { certificate: terms.self_signed(&key)?.pem(), key: key.serialize_pem() })
    }
}
