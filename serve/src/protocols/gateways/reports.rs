//! The reports of one login for one day, in the form that its protocol needs.

use super::fix::History;
use super::orders::{Orders, Saved};
use super::soup;
use super::spool::Spool;
use super::venue::Venue;
use crate::live::events::Entry;
use rialto_exchange::event::{Event, EventBody};
use std::io;

/// See the module's head. Numbers begin at 1.
pub enum Reports {
    /// Of a session over SoupBinTCP: the bytes that it would get over UDP.
    Ouch(Box<Spool>),
    /// Of a drop copy over SoupBinTCP.
    Copies(Box<Orders>),
    /// Of any login over FIX.
    Fix(Box<History>),
}

impl Reports {
    /// What a start needs to continue, after a flush.
    pub fn saved(&self) -> Saved {
        match self {
            Reports::Ouch(spool) => Saved::of_reports(spool.last()),
            Reports::Copies(orders) => orders.saved(),
            Reports::Fix(history) => history.today.saved(),
        }
    }

    /// Writes what the files lack.
    pub fn flush(&mut self) -> io::Result<()> {
        match self {
            Reports::Ouch(spool) => spool.flush(),
            Reports::Copies(orders) => orders.flush(),
            Reports::Fix(history) => history.today.flush(),
        }
    }

    /// The number of the last report; 0 = there is none.
    pub fn last(&self) -> u64 {
        match self {
            Reports::Ouch(spool) => spool.last(),
            Reports::Copies(orders) => orders.last(),
            Reports::Fix(history) => history.today.last(),
        }
    }

    /// Takes the next event of one of its sessions. After an error a report is missing.
    pub fn take(&mut self, entry: &Entry, event: &Event, venue: &Venue) -> io::Result<()> {
        let orders = match self {
            Reports::Ouch(_) if event.head.report == 0 => return Ok(()),
            Reports::Ouch(spool) => {
                let report = soup::report_of(event, venue.timestamp(entry.time));
                let (bytes, length) =
                    report.ok_or_else(|| io::Error::other("a report is unknown"))?;
                spool.push(&bytes[..length]);
                return Ok(());
            }
            Reports::Copies(orders) => &mut **orders,
            Reports::Fix(history) => &mut history.today,
        };
        match &event.body {
            EventBody::ClientId(request) => orders.take_request(request),
            EventBody::KeyName(_) => {}
            _ => orders.take(entry, event, venue)?,
        }
        Ok(())
    }
}
