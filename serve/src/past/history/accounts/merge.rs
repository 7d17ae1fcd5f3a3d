//! Continues a page with the rows of one day's index. Its parts overlap, so a row waits until no unread part can have one that
//! stands before it in the list.

use super::index::{Index, Part};
use super::query::{Cursor, Gathered, Query, Row, too_many_rows};
use crate::common::values::Day;
use rialto_base::types::Seq;
use std::collections::BTreeMap;

/// `budget`: rows that the request may still decode. A request exceeds its budget until it has passed its cursor, so that the next one gets on.
pub(super) fn gather<T: Row>(
    (day, index): (Day, &Index),
    query: &Query<T>,
    page: &mut Gathered<T>,
    budget: &mut usize,
) -> anyhow::Result<()> {
    // Turns the number of an event into one that rises along the list, and back.
    let turn = |number: u64| if query.newest_first { !number } else { number };
    let begin = |part: &Part| turn(part.seqs.start().0).min(turn(part.seqs.end().0));
    let mut parts = Vec::from_iter(T::parts(index).filter(|part| query.has_part(day, part)));
    parts.sort_unstable_by_key(|part| begin(part));
    let (mut parts, mut waiting) = (parts.into_iter().peekable(), BTreeMap::new());
    while let Some(part) = parts.next() {
        let rows = T::read(index, part)?;
        let wanted = rows.iter().filter(|row| query.has_row(day, row));
        waiting.extend(wanted.map(|row| (turn(row.at().0.0), Box::new(*row))));
        // One row more than the page takes says that it is not the last.
        while waiting.len() > query.limit.saturating_add(1) {
            waiting.pop_last();
        }
        let next = parts.peek().map(|next| begin(next));
        let unread = next.unwrap_or(u64::MAX);
        page.take(query, day, waiting.extract_if(..unread, |_, _| true).map(|(_, row)| *row));
        if page.more.is_some() {
            break;
        }
        *budget = budget.saturating_sub(rows.len());
        let seq = Seq(turn(unread - 1));
        if *budget == 0 && next.is_some() && query.has_seqs(day, &(seq..=seq)) {
            page.reached = Some(Cursor { day, seq });
            page.stop(query, too_many_rows());
            break;
        }
    }
    Ok(())
}
