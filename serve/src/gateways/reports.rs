//! The reports of one login for one day, in the form that its protocol needs.

use super::orders::{Files, Orders, Saved};
use super::soup;
use super::spool::Spool;
use super::venue::Venue;
use crate::config::{Login, Protocol};
use crate::events::Entry;
use rialto::exchange::event::Event;
use std::io;

/// See the module's head. Numbers begin at 1.
pub enum Reports {
    /// Of a session over SoupBinTCP: the bytes that it would get over UDP.
    Ouch(Box<Spool>),
    /// Of a FIX session, or of a drop copy.
    Orders(Box<Orders>),
}

impl Reports {
    /// As they were when `saved` was taken; `None` if the files lack something of that.
    pub fn open(login: &Login, files: Files, saved: Saved) -> Option<Reports> {
        if login.protocol == Protocol::Fix || login.is_drop_copy {
            return Some(Reports::Orders(Orders::open(files, login.is_drop_copy, saved)?.into()));
        }
        let spool = Spool::open(files.today.with_extension("reports"), saved.reports, |_| {});
        (spool.last() == saved.reports).then(|| Reports::Ouch(spool.into()))
    }

    /// What [`Reports::open`] needs, after a flush.
    pub fn saved(&self) -> Saved {
        match self {
            Reports::Ouch(spool) => Saved::of_reports(spool.last()),
            Reports::Orders(orders) => orders.saved(),
        }
    }

    /// Writes what the files lack.
    pub fn flush(&mut self) -> io::Result<()> {
        match self {
            Reports::Ouch(spool) => spool.flush(),
            Reports::Orders(orders) => orders.flush(),
        }
    }

    /// The number of the last report; 0 = there is none.
    pub fn last(&self) -> u64 {
        match self {
            Reports::Ouch(spool) => spool.last(),
            Reports::Orders(orders) => orders.last(),
        }
    }

    /// Takes the next event of one of its sessions. After an error a report is missing.
    pub fn take(&mut self, entry: &Entry, event: &Event, venue: &Venue) -> io::Result<()> {
        match self {
            Reports::Ouch(_) if event.head.report == 0 => Ok(()),
            Reports::Ouch(spool) => {
                let report = soup::report_of(event, venue.timestamp(entry.time));
                let (bytes, length) =
                    report.ok_or_else(|| io::Error::other("a report is unknown"))?;
                spool.push(&bytes[..length]);
                Ok(())
            }
            Reports::Orders(orders) => orders.take(entry, event, venue),
        }
    }
}
