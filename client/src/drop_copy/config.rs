//! Where a drop copy is, and how its connections are protected.

use super::Bookmark;
use crate::Error;
use rialto_base::types::{Alpha, User};
use std::net::SocketAddr;

/// The settings of a [`DropCopy`](super::DropCopy). It has a password, so it is not `Debug`.
#[derive(Clone)]
#[non_exhaustive]
pub struct DropCopyConfig {
    /// The SoupBinTCP gateway of each host. They are tried in turn.
    pub gateways: Vec<SocketAddr>,
    /// The login's name.
    pub user: User,
    /// Its password.
    pub password: Alpha<10>,
    /// Default: [`Encryption::LoopbackOnly`].
    pub encryption: Encryption,
    /// Where an earlier process has stopped. Default: the newest day, from its first record.
    pub resume: Option<Bookmark>,
}

/// What protects the password and the records. A reader never uses another one than that of its configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Encryption {
    /// None, so each gateway must be on loopback.
    LoopbackOnly,
    /// None, on a private line to a venue that has `gateways_tls = false`.
    ClearText,
    /// TLS, which needs this crate's feature `tls`.
    Tls {
        /// The only certificates that are trusted, in PEM: `tls_certificate` of the member's sheet.
        certificate: String,
        /// The name that the gateway's certificate must have. `None`: the gateway's address.
        server_name: Option<String>,
    },
}

impl DropCopyConfig {
    /// With the defaults.
    ///
    /// # Errors
    /// [`Error::Invalid`], which does not repeat the password.
    pub fn new(gateways: Vec<SocketAddr>, user: &str, password: &str) -> Result<Self, Error> {
        let invalid = |why: &str| Error::Invalid(why.into());
        Ok(DropCopyConfig {
            gateways,
            user: user.parse().map_err(|_| invalid("user: must have 1 to 6 characters"))?,
            password: password
                .parse()
                .map_err(|_| invalid("password: must have 1 to 10 characters"))?,
            encryption: Encryption::LoopbackOnly,
            resume: None,
        })
    }
}
