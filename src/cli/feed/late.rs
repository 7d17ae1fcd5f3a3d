//! Joining late: which snapshot server is asked, and what is said when it gives nothing.

use super::Arguments;
use super::levels::Level;
use anyhow::Context;
use rialto_base::types::{Alpha, User};
use rialto_client::Sheet;
use rialto_client::subscriber::{SnapshotError, SnapshotServer, SnapshotState};
use rialto_control::config::{Config, SnapshotsConfig};
use rialto_control::practice;
use rialto_node::voice::complain;
use std::net::SocketAddr;

/// Name and password for a snapshot server, for hosts without the exchange's configuration.
const LOGIN: &str = "RIALTO_SNAPSHOT_LOGIN";

/// The server to begin with; `None`: all messages that are wanted come from the feed and by repair. `config` and
/// `sheet`: the exchange's configuration and the member's sheet, where one is used.
pub(super) fn server(
    a: &Arguments,
    config: Option<&Config>,
    sheet: Option<&Sheet>,
) -> anyhow::Result<Option<SnapshotServer>> {
    // A recording has the whole day, and who names a first message wants that one.
    let by_itself = a.book.is_some() && a.from.is_none() && a.record.is_none() && !a.no_snapshot;
    // The server knows the feed by its session. A venue whose name ends in the digit of a level has one name for two.
    let digit = match a.level {
        Level::One => b'1',
        Level::Two => b'2',
        Level::Three | Level::Candles => 0,
    };
    let by_itself = by_itself && config.is_none_or(|config| config.name.0[5] != digit);
    let snapshots = match config {
        Some(config) if a.snapshot.is_some() || by_itself => read(a, config),
        _ => None,
    };
    let serving = snapshots.as_ref().filter(|found| found.joiners_max > 0);
    let configured = config.zip(serving).map(|(config, found)| found.server_address(&config.feed));
    let server = match (a.snapshot.or(configured), sheet) {
        (Some(address), _) => Some(SnapshotServer::new(SocketAddr::V4(address))),
        (None, Some(sheet)) if by_itself => sheet.snapshots()?,
        (None, _) => None,
    };
    let Some(server) = server else { return Ok(None) };
    if let Ok(login) = std::env::var(LOGIN) {
        let parts = login.split_once(':');
        let parts = parts.and_then(|(user, word)| Some((User::new(user)?, Alpha::new(word)?)));
        let (user, password) = parts.with_context(|| {
            format!("{LOGIN}: must be NAME:PASSWORD, with up to 6 and 10 characters")
        })?;
        return Ok(Some(server.with_login(user, password)));
    }
    let user = snapshots.and_then(|snapshots| snapshots.users.first().copied());
    Ok(Some(match user {
        Some(user) => server.with_login(user.name, user.password),
        None => server,
    }))
}

/// The services' part of the same file. A fault there does not end a command that can do without.
fn read(a: &Arguments, config: &Config) -> Option<SnapshotsConfig> {
    let text = match practice::is_built_in(&a.config) {
        true => practice::EXAMPLE.to_string(),
        false => std::fs::read_to_string(&a.config).ok()?,
    };
    let found = SnapshotsConfig::parse(&a.config, &text, &config.feed);
    found.map_err(|error| complain(&format!("no snapshot is used: {error}"))).ok()
}

/// What a user has to know of a snapshot that did not come. `is_named`: they named the server themselves.
pub(super) fn notice(state: Option<&SnapshotState>, is_named: bool) -> Option<String> {
    match state {
        // Without rialto-serve there is none.
        Some(SnapshotState::Failed(SnapshotError::Connection(_))) if !is_named => None,
        Some(SnapshotState::Failed(error)) => {
            Some(format!("no snapshot: {error}. All earlier messages are requested instead"))
        }
        _ => None,
    }
}
