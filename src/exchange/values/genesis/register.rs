//! The part of Genesis with the names that people use. Layout: `acts.md`, The register.

use super::codec::Reader;
use super::{GenesisError, NameHistory};
use crate::act::deeds::Deed;
use bytes::BufMut;
use rialto_base::types::*;
use std::collections::{BTreeMap, BTreeSet};

/// Bytes of a company's name at most.
pub const COMPANY_BYTES_MAX: usize = 120;

/// The first byte of a register. The link to the day before, which follows it, begins with a digit or a blank.
const MARK: u8 = 0xFF;

/// The first byte of the list [`Register::waiting`]. It follows the history.
const WAITING_MARK: u8 = 0xFB;
/// The first bytes of [`Register::held`] and of [`Register::repriced`], which follow that list.
const SET_MARKS: [u8; 2] = [0xFA, 0xF9];

/// Account numbers, companies, and what acts have made of the configuration's symbols. Empty before core version 4.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Register {
    /// Also of accounts that were removed, so that their letters are never given to another one.
    pub numbers: AccountNumbers,
    /// The company of each symbol that has one.
    pub companies: BTreeMap<Symbol, String>,
    /// Symbols of the configuration that acts of earlier days have renamed, with their present name. Blank = delisted.
    pub renamed: BTreeMap<Symbol, Symbol>,
    /// The lasting ids, and the names of earlier days. Empty before core version 5.
    pub history: NameHistory,
    /// The renames and delistings of an earlier incarnation of this day, which wait for its end. Each symbol has its next name,
    /// blank if it is delisted, and what the delisting pays for a share. Empty before core version 6.
    pub waiting: BTreeMap<Symbol, (Symbol, Price)>,
    /// The symbols that begin the day held in a call. Empty before core version 6, and in a day without auctions.
    pub held: BTreeSet<Symbol>,
    /// The symbols whose reference price an earlier incarnation of this day has set. Their lasting orders end with the day.
    /// Empty before core version 6.
    pub repriced: BTreeSet<Symbol>,
}

impl Register {
    /// An empty one is left out.
    pub(super) fn encode(&self, w: &mut Vec<u8>) {
        if *self == Register::default() {
            return;
        }
        w.put_u8(MARK);
        w.put_u32_le(self.numbers.all().len() as u32);
        self.numbers
            .all()
            .iter()
            .for_each(|(name, number)| w.extend(name.0.iter().chain(&number.0)));
        w.put_u16_le(self.companies.len() as u16);
        for (symbol, company) in &self.companies {
            w.put_slice(&symbol.0);
            w.put_u8(company.len() as u8);
            w.put_slice(company.as_bytes());
        }
        w.put_u16_le(self.renamed.len() as u16);
        self.renamed.iter().for_each(|(old, new)| w.extend(old.0.iter().chain(&new.0)));
        self.history.encode(w);
        if !self.waiting.is_empty() {
            w.put_u8(WAITING_MARK);
            w.put_u16_le(self.waiting.len() as u16);
            for (symbol, (next_name, payout)) in &self.waiting {
                w.extend(symbol.0.iter().chain(&next_name.0));
                w.put_u32_le(payout.0);
            }
        }
        for (mark, symbols) in SET_MARKS.into_iter().zip([&self.held, &self.repriced]) {
            if !symbols.is_empty() {
                w.put_u8(mark);
                w.put_u16_le(symbols.len() as u16);
                symbols.iter().for_each(|symbol| w.put_slice(&symbol.0));
            }
        }
    }

    /// Reads the parts that are there, and that `core_version` has.
    pub(super) fn decode(r: &mut Reader<'_>, core_version: u16) -> Result<Register, GenesisError> {
        type Read<T> = Result<T, GenesisError>;
        let mut register = Register::default();
        if r.take_mark(MARK) {
            register.numbers =
                (0..r.u32()?).map(|_| Ok((r.field()?, r.field()?))).collect::<Read<_>>()?;
            for _ in 0..r.u16()? {
                let (symbol, [length]) = (r.field()?, r.take()?);
                let text = (0..length).map(|_| r.field()).collect::<Read<Vec<u8>>>()?;
                register.companies.insert(symbol, String::from_utf8_lossy(&text).into_owned());
            }
            register.renamed =
                (0..r.u16()?).map(|_| Ok((r.field()?, r.field()?))).collect::<Read<_>>()?;
        }
        if core_version > 4 {
            register.history = NameHistory::decode(r)?;
        }
        if core_version > 5 {
            if r.take_mark(WAITING_MARK) {
                for _ in 0..r.u16()? {
                    register.waiting.insert(r.field()?, (r.field()?, Price(r.u32()?)));
                }
            }
            for (mark, symbols) in
                SET_MARKS.into_iter().zip([&mut register.held, &mut register.repriced])
            {
                if r.take_mark(mark) {
                    *symbols = (0..r.u16()?).map(|_| r.field()).collect::<Read<_>>()?;
                }
            }
        }
        Ok(register)
    }

    /// The oldest core version that can store it.
    pub(crate) fn core_version_min(&self) -> u16 {
        let Register { history, waiting, held, repriced, .. } = self;
        if waiting.len() + held.len() + repriced.len() + history.renamed_firms.len() > 0 {
            6
        } else if *history != NameHistory::default() {
            5
        } else if *self != Register::default() {
            4
        } else {
            1
        }
    }

    /// [`Register::waiting`] as the deeds that have asked for it.
    pub fn waiting_deeds(&self) -> impl DoubleEndedIterator<Item = Deed> {
        self.waiting.iter().map(|(&symbol, &(to, per_share))| match to.is_blank() {
            true => Deed::Delist { symbol, per_share },
            false => Deed::Rename { symbol, to },
        })
    }

    /// [`Register::waiting_deeds`], and a hold for each of [`Register::held`].
    pub fn inherited_deeds(&self) -> impl Iterator<Item = Deed> {
        self.waiting_deeds().chain(self.held.iter().map(|&symbol| Deed::Hold { symbol }))
    }
}
