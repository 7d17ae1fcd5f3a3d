//! The part of a snapshot that only days with acts or members' requests have: journal, disabled accounts, sweeps.
//!
//! The roster is not written: it follows from Genesis and the journal. Layout: `acts.md`, Snapshot.

use super::RestoreError::{self, Inconsistent};
use crate::Exchange;
use crate::act::{Deed, Outcome, Record};
use crate::acts::apply as acts;
use crate::command::MassCancel;
use crate::state::sweep_queue::{Owner, Sweep};
use bytes::{Buf, BufMut};
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

/// Stands for "no filter", and for "no session: an act".
const NOTHING: u16 = u16::MAX;

/// The bytes of this part; none when there is nothing to say. `swept`: the place of the first sweep.
pub(super) fn bytes(exchange: &Exchange, swept: u32) -> Vec<u8> {
    let state = &exchange.state;
    let (records, sweeps) = (state.journal.records(), &state.sweeps.0);
    let accounts = 0..state.market.roster.accounts.len() as u16;
    let disabled: Vec<u16> =
        accounts.filter(|&slot| state.wallet.is_disabled(AccountSlot(slot))).collect();
    let mut out = Vec::new();
    if records.len() + disabled.len() + sweeps.len() == 0 {
        return out;
    }
    out.put_u16_le(records.len() as u16);
    records.iter().for_each(|record| out.put_slice(&record.bytes()));
    out.put_u16_le(disabled.len() as u16);
    disabled.iter().for_each(|&slot| out.put_u16_le(slot));
    out.put_u32_le(swept);
    out.put_u16_le(sweeps.len() as u16);
    for sweep in sweeps {
        match sweep.owner {
            Owner::Act { number, member } => {
                out.put_u16_le(NOTHING);
                out.put_u64_le(number.0);
                out.put_slice(&member.0);
            }
            Owner::Session(slot, request) => {
                let mut bytes = [0; MassCancel::SIZE];
                request.put(&mut bytes);
                out.put_u16_le(slot.0);
                out.put_slice(&bytes);
            }
        }
        for filter in
            [sweep.firm, sweep.account.map(|slot| slot.0), sweep.locate.map(|locate| locate.0)]
        {
            out.put_u16_le(filter.unwrap_or(NOTHING));
        }
        out.put_u8(sweep.side.map_or(0, Side::letter));
        out.put_u16_le(sweep.session);
        out.put_u16_le(sweep.end);
        out.put_u32_le(sweep.references);
        out.put_u32_le(sweep.count);
    }
    out
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Result<[u8; N], RestoreError> {
    let mut taken = [0; N];
    bytes.try_copy_to_slice(&mut taken)?;
    Ok(taken)
}

/// Reads this part into a new exchange, which then has the symbols, accounts and sessions that the rest speaks of.
/// Returns the place of the first sweep.
pub(super) fn read(bytes: &mut &[u8], exchange: &mut Exchange) -> Result<u32, RestoreError> {
    let Exchange { state, sessions, .. } = exchange;
    for _ in 0..bytes.try_get_u16_le()? {
        let record = Record::read(&take(bytes)?).ok_or(Inconsistent("an unknown deed"))?;
        if record.acted.outcome() == Outcome::Requested && planted::is(Bug::SnapshotForgetsRequest)
        {
            continue;
        }
        let before = state.journal.records().len();
        state.journal.push(record);
        // A SymbolState command may have made the halt that a deed ended.
        let roster = &state.market.roster;
        let verdict = match record.deed {
            _ if !record.is_done() => Ok(()),
            Deed::Resume { target } => roster.place(target).map(drop),
            deed => roster.judge(&deed),
        };
        if verdict.is_err() || state.journal.records().len() == before {
            return Err(Inconsistent("the journal of acts"));
        }
        if record.is_done() {
            acts::follow(state, sessions, &record.deed);
        }
    }
    for _ in 0..bytes.try_get_u16_le()? {
        let slot = bytes.try_get_u16_le()?;
        if usize::from(slot) >= state.market.roster.accounts.len() {
            return Err(Inconsistent("a disabled account"));
        }
        state.wallet.disable(AccountSlot(slot), true);
    }
    let swept = bytes.try_get_u32_le()?;
    for _ in 0..bytes.try_get_u16_le()? {
        let owner = match bytes.try_get_u16_le()? {
            NOTHING => Some(Owner::Act {
                number: Seq(bytes.try_get_u64_le()?),
                member: Alpha(take(bytes)?),
            }),
            slot => MassCancel::get(&take::<{ MassCancel::SIZE }>(bytes)?)
                .filter(|_| slot < sessions.count())
                .map(|request| Owner::Session(SessionSlot(slot), request)),
        };
        let mut filter = || bytes.try_get_u16_le().map(|value| (value != NOTHING).then_some(value));
        let sweep = Sweep {
            owner: owner.ok_or(Inconsistent("a mass cancel"))?,
            firm: filter()?,
            account: filter()?.map(AccountSlot),
            locate: filter()?.map(Locate),
            side: Side::from_letter(bytes.try_get_u8()?),
            session: bytes.try_get_u16_le()?,
            end: bytes.try_get_u16_le()?,
            references: bytes.try_get_u32_le()?,
            count: bytes.try_get_u32_le()?,
            has_place: false,
            precedes_auction: false,
        };
        let is_firm =
            sweep.firm.is_none_or(|firm| usize::from(firm) < state.market.roster.firms.len());
        if !is_firm || sweep.end > sessions.count() || sweep.count > state.orders_max {
            return Err(Inconsistent("a mass cancel"));
        }
        state.sweeps.0.push_back(sweep);
    }
    Ok(swept)
}
