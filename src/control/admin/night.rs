//! Between two days: the port takes blocks and revocations for the next day, and says that everything else must wait.
//!
//! No log is open then. So each is a record in the file `night` of the day that has ended, and the next Genesis has it as
//! a standing deed. In a cluster the client gives it to each node, as any of them may make that Genesis.

use super::access::{Access, AdminCounters, Request, Stopped};
use super::rows::{Denied, Page};
use super::wire::*;
use crate::config::{AdminConfig, Config, Roles};
use rialto_base::types::Nanos;
use rialto_exchange::act::{Deed, FirmName, Operator, Record, Refusal};
use rialto_exchange::closing::Closing;
use rialto_exchange::event::Acted;
use rialto_exchange::rules::Rules;
use rialto_net::{Port, UdpPort};
use rialto_store::{FileStorage, Storage, StoreError, data_dir, newest_days};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The blocks and revocations that were given after the end of the day in `dir`, oldest first. Err: the file is damaged or cannot be read.
pub fn blocks(storage: &dyn Storage, dir: &Path) -> Result<Vec<Record>, StoreError> {
    let path = dir.join(data_dir::NIGHT);
    let bytes = match storage.read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        read => read.map_err(|error| StoreError::io("read", &path, error))?,
    };
    let read = |bytes: &[u8]| Record::read(bytes.first_chunk()?).filter(Record::can_last);
    let records = bytes.chunks(Record::SIZE).map(read);
    records
        .collect::<Option<_>>()
        .ok_or(StoreError::NotALog { path, why: "it must consist of records of acts".into() })
}

/// The people who were revoked after the end of the day in `dir`. A damaged file stops the next day, so here it counts as empty.
pub(super) fn revoked(storage: &dyn Storage, dir: &Path) -> Vec<Operator> {
    blocks(storage, dir).unwrap_or_default().iter().filter_map(Record::revoked).collect()
}

/// Answers a request of [`Topic::NextDay`]. On return without a refusal the act is on the disk. `rules`: of the day that has ended.
pub(super) fn take(
    (storage, dir): (&dyn Storage, &Path),
    (request, access): (&Request, &mut Access),
    rules: Option<Rules>,
    is_firm: impl Fn(FirmName) -> bool,
) -> Result<Page, Denied> {
    let ((wish, asked), operator) =
        (Wish::read(&request.body).ok_or(Denial::Unreadable)?, &request.operator);
    let is_own = asked == Deed::Revoke { operator: operator.name };
    Denied::unless(operator.may, if is_own { Roles::NONE } else { Roles::needed_for(&asked) })?;
    let refused = |refusal: Refusal| Ok(Page { refusal: refusal as u8, ..Page::default() });
    let deed = match asked {
        Deed::Block { firm, .. } if operator.firm.is_some_and(|own| own != firm) => {
            return refused(Refusal::NotAllowed);
        }
        Deed::Block { firm, .. } if !is_firm(firm) => return refused(Refusal::UnknownFirm),
        Deed::Block { firm, cancel, .. } => {
            Deed::Block { firm, cancel, own: operator.firm.is_some() }
        }
        Deed::Revoke { .. } if operator.firm.is_some() => return refused(Refusal::NotAllowed),
        // A node of the older release may still begin the next day, and could not read the file.
        Deed::Revoke { .. } if !rules.is_some_and(|rules| asked.fits(rules)) => {
            return Err(Denial::OldDay.into());
        }
        Deed::Revoke { operator } if access.operator(operator).is_none() => {
            return Err(Denial::NoSuchOperator.into());
        }
        Deed::Revoke { .. } => asked,
        _ => return Err(Denial::DayEnded.into()),
    };
    let acted = Acted {
        time: request.head.time,
        by: operator.name,
        member: operator.firm.unwrap_or_default(),
        ..Acted::NONE
    };
    let mut all = blocks(storage, dir).or(Err(Denial::NotStored))?;
    if all.iter().all(|earlier| earlier.deed != deed) {
        all.push(Record::new(acted, deed, wish.why));
        let bytes = Vec::from_iter(all.iter().flat_map(Record::bytes));
        storage.write_durably(&dir.join(data_dir::NIGHT), &bytes).or(Err(Denial::NotStored))?;
    }
    if let Deed::Revoke { operator } = deed {
        access.revoke(operator);
    }
    Ok(Page::default())
}

/// The admin port of a process that has no open day. Drop it before the day's own port opens.
pub struct Night {
    port: UdpPort,
    access: Access,
    counters: AdminCounters,
    /// Of the day that has ended.
    dir: PathBuf,
    firms: Vec<FirmName>,
    admin: AdminConfig,
    rules: Option<Rules>,
}

impl Night {
    /// `None` without `[admin]`, unless the newest day has ended, and if the address is in use. Reads that day's closing file.
    pub fn open(config: &Config) -> Option<Night> {
        let admin = config.admin.as_ref()?;
        let dir =
            newest_days(&FileStorage, &config.data).ok()?.0.filter(|day| day.ended.is_some())?.dir;
        // Clients look for a port that the kernel chose in the last day's status.
        let listen = if admin.listen.port() == 0 {
            super::running(&config.data).ok()?.listen
        } else {
            admin.listen
        };
        let closing = FileStorage
            .read(&dir.join(data_dir::CLOSING))
            .ok()
            .and_then(|bytes| Closing::decode(&bytes).ok());
        let added = closing.iter().flat_map(|closing| &closing.acts).filter_map(|act| {
            match act.record.deed {
                Deed::AddFirm { firm, .. } => Some(firm),
                _ => None,
            }
        });
        let lasting = closing.iter().flat_map(|closing| &closing.acts);
        let revoked =
            lasting.filter_map(|act| act.record.revoked()).chain(revoked(&FileStorage, &dir));
        Some(Night {
            port: UdpPort::bind(listen).ok()?,
            access: Access::new(&admin.staff(), revoked),
            counters: AdminCounters::default(),
            dir,
            firms: added.chain(config.firms.iter().copied()).collect(),
            admin: admin.clone(),
            rules: closing.as_ref().and_then(|closing| Rules::of(closing.core_version)),
        })
    }

    /// True while `config` has the same address and operators, and no further firm.
    pub fn is_of(&self, config: &Config) -> bool {
        config.admin.as_ref() == Some(&self.admin) && self.firms.ends_with(&config.firms)
    }

    /// Answers the requests that wait. `begins`: when the next day does; `None` on a node that does not lead.
    pub fn serve(&mut self, now: Nanos, begins: Option<Nanos>) {
        let Night { port, access, counters, dir, firms, rules, .. } = self;
        let mut answers = Vec::new();
        port.receive(|bytes, from| {
            let Some(request) = Datagram::read(bytes, REQUEST) else { return };
            let other = match (
                request.head.topic == Topic::NextDay as u8,
                begins.map(|begins| now < begins),
            ) {
                (true, Some(false)) => Some(Denial::OtherDay),
                (true, _) => None,
                (false, Some(true)) => Some(Denial::DayEnded),
                (false, _) => Some(Denial::NotLeader),
            };
            let answer = match access.check((&request, from), other, (now, now), counters) {
                Err(Stopped::Dropped) => return,
                Err(Stopped::Denied(denial, channel)) => {
                    request.head.answered(Err(denial.into()), channel.as_deref(), now)
                }
                Ok(request) => {
                    let page = take((&FileStorage, dir), (&request, access), *rules, |firm| {
                        firms.contains(&firm)
                    });
                    request.head.answered(page, Some(&request.channel), now)
                }
            };
            answers.push((from, answer));
        });
        access.forget(now);
        answers.iter().for_each(|(to, bytes)| super::server::send(port, *to, bytes));
        port.flush();
    }
}
