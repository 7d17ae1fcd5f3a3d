//! A declared loss: an operator says that the venue went on after the end of a day's log, and that this part is gone.
//!
//! The next day then has new session names, and the orders end, because any of them may have traded or been canceled.
//! `restore` and `force` declare it with the day's file `lost`. On one machine `venue.incarnation` does it too.

use super::plan::DayPlan;
use super::{closing, consent};
use crate::StartError;
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::act::{Deed, Record, Target, Why};
use rialto_exchange::closing::{Closing, Lasting};
use rialto_exchange::event::Acted;
use rialto_store::{FoundDay, Storage, StoreError, data_dir};
use std::path::Path;
use std::sync::Arc;

/// What follows a day after a loss.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Loss {
    /// The next day has this incarnation, or a later one.
    pub incarnation: u8,
    /// How its market begins.
    pub market: AfterLoss,
}

/// How the market begins after a loss.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AfterLoss {
    /// It trades at once.
    Open,
    /// It is halted, so that operators can repeat the acts that were lost, such as a block or a new key.
    Halted,
    /// It is halted, and orders that last several days are carried.
    HaltedWithOrders,
}

impl AfterLoss {
    /// Why `config` cannot begin so.
    pub fn refusal(self, config: &Config) -> Option<&'static str> {
        match self {
            _ if config.admin.is_some() => None,
            AfterLoss::Open => None,
            AfterLoss::Halted => Some(
                "a restored market begins halted, and without [admin] nobody could resume it. Add \
                 [admin] and an operator, or let it trade at once with --open",
            ),
            AfterLoss::HaltedWithOrders => Some(
                "--keep-orders needs [admin]: the market begins halted, and an operator resumes it",
            ),
        }
    }

    /// Its letter in the file `lost`.
    fn letter(self) -> u8 {
        match self {
            AfterLoss::Open => b'-',
            AfterLoss::Halted => b'H',
            AfterLoss::HaltedWithOrders => b'K',
        }
    }

    fn of_letter(letter: u8) -> Option<AfterLoss> {
        let all = [AfterLoss::Open, AfterLoss::Halted, AfterLoss::HaltedWithOrders];
        all.into_iter().find(|market| market.letter() == letter)
    }
}

impl Loss {
    /// Declares the loss of all that followed `day`. Returns the incarnation, which is none that the day has seen.
    pub fn declare(self, storage: &dyn Storage, day: &FoundDay) -> Result<u8, StartError> {
        let unseen = consent::wanted(storage, &day.dir, &DayPlan::of_name(&day.date))? as u8;
        let before =
            Loss::read(storage, &day.dir, day.ended.is_some())?.map_or(0, |loss| loss.incarnation);
        let (letter, path) =
            (self.incarnation.max(unseen).max(before), day.dir.join(data_dir::LOST));
        if letter > b'Z' {
            return Err(StoreError::NotALog { path, why: "no incarnation follows Z".into() }.into());
        }
        let ended = if day.ended.is_some() { b'E' } else { b'-' };
        let text = [letter, self.market.letter(), ended, b'\n'];
        storage
            .write_durably(&path, &text)
            .map_err(|error| StoreError::io("write", &path, error))?;
        Ok(letter)
    }

    /// What the file of the day in `dir` declares. A node that has completed the day from the others has lost nothing.
    pub fn read(
        storage: &dyn Storage,
        dir: &Path,
        has_ended: bool,
    ) -> Result<Option<Loss>, StoreError> {
        let path = dir.join(data_dir::LOST);
        let damaged = || StoreError::NotALog {
            path: path.clone(),
            why: "it must contain three letters".into(),
        };
        match storage.read(&path).as_deref() {
            Ok(&[incarnation @ b'B'..=b'Z', market, ended, b'\n']) => {
                let market = AfterLoss::of_letter(market).ok_or_else(damaged)?;
                Ok((!has_ended || ended == b'E').then_some(Loss { incarnation, market }))
            }
            Ok(_) => Err(damaged()),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(StoreError::io("read", &path, error.kind().into())),
        }
    }

    /// The loss after the closed `day`, by its file or by `config`.
    pub(crate) fn after(
        config: &Config,
        storage: &dyn Storage,
        day: &FoundDay,
    ) -> Result<Option<Loss>, StartError> {
        let (noted, incarnation) =
            (Loss::read(storage, &day.dir, day.ended.is_some())?, config.incarnation);
        let is_configured = config.cluster.is_none()
            && day.ended.is_some()
            && incarnation > noted.map_or(b'A', |loss| loss.incarnation)
            && char::from(incarnation)
                >= consent::wanted(storage, &day.dir, &DayPlan::of_name(&day.date))?;
        let market = noted.map_or(AfterLoss::Open, |loss| loss.market);
        Ok(if is_configured { Some(Loss { incarnation, market }) } else { noted })
    }

    /// Changes `left`, which `day` leaves to a day that begins at `time`. Cost: to keep the orders of a day that was given
    /// up, applies its commands again from its last snapshot on.
    pub(super) fn apply(
        self,
        storage: &Arc<dyn Storage>,
        day: &FoundDay,
        left: &mut Closing,
        time: Nanos,
    ) -> Result<(), StartError> {
        if self.market != AfterLoss::HaltedWithOrders {
            left.orders.iter_mut().for_each(|order| order.void = true);
        } else if day.ended.is_none() {
            left.keep_orders(closing::applied(storage, day)?.0.exchange());
        }
        let why = match self.market {
            AfterLoss::Open => return Ok(()),
            AfterLoss::Halted => "restored from a backup: later acts are lost",
            AfterLoss::HaltedWithOrders => "orders were kept after a loss: brokers must reconcile",
        };
        let acted = Acted { time, by: Alpha::new("RECOVERY").unwrap_or_default(), ..Acted::NONE };
        let why = Why::new(why).unwrap_or_default();
        let deed = Deed::Halt { target: Target::Market, code: Alpha::BLANK };
        left.acts.push(Lasting { record: Record::new(acted, deed, why), configured: 0 });
        Ok(())
    }
}
