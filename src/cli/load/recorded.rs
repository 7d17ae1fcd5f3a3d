//! The orders of `rialto load --data`: which of a file's symbols go into which of the venue's, and at what times.

use super::Plan;
use anyhow::ensure;
use rialto_base::types::Symbol;
use rialto_base::types::text::{counted, grouped};
use rialto_base::types::units::SECOND;
use rialto_load::flow::{FlowCommand, FlowFile};
use std::path::{Path, PathBuf};

pub(super) struct Recorded {
    path: PathBuf,
    speed: f64,
    /// For each symbol of the file: its index among the venue's; `None` = it is left out.
    places: Vec<Option<u16>>,
}

impl Recorded {
    /// Reads all of the file, so that a fault in it is told before anything is sent. `listed`: the venue's symbols.
    pub(super) fn open(
        path: &Path,
        speed: Option<f64>,
        listed: &[Symbol],
    ) -> anyhow::Result<Recorded> {
        ensure!(
            path.is_file() || path.is_dir(),
            "--data {}: there is no such file. A pipe will not do, as it is read more than once",
            path.display()
        );
        let mut file = FlowFile::open(path)?;
        file.by_ref().try_for_each(|row| row.map(drop))?;
        let places = places(file.symbols(), listed);
        let left_out = places.iter().filter(|place| place.is_none()).count() as u64;
        if left_out > 0 {
            eprintln!("note: {} of {} are not played", counted(left_out, "symbol"), path.display());
        }
        Ok(Recorded { path: path.into(), speed: speed.unwrap_or(1.0), places })
    }

    /// The indexes of the venue's symbols that get orders.
    pub(super) fn symbols(&self) -> impl Iterator<Item = u16> {
        self.places.iter().flatten().copied()
    }

    /// The rows in the venue's symbols, with times from 0 on.
    pub(super) fn rows(
        &self,
    ) -> anyhow::Result<impl Iterator<Item = anyhow::Result<FlowCommand>> + use<>> {
        let (places, speed, mut first) = (self.places.clone(), self.speed, None);
        Ok(FlowFile::open(&self.path)?.filter_map(move |row| {
            let row = match row {
                Ok(row) => row,
                Err(error) => return Some(Err(error.into())),
            };
            let symbol = (*places.get(usize::from(row.symbol))?)?;
            let at_ns = row.at_ns.saturating_sub(*first.get_or_insert(row.at_ns));
            Some(Ok(FlowCommand { at_ns: (at_ns as f64 / speed) as u64, symbol, ..row }))
        }))
    }

    pub(super) fn plan(&self) -> anyhow::Result<Plan> {
        let (mut messages, mut length_ns, mut peak, mut in_second) = (0, 0, 0, 0);
        for row in self.rows()? {
            let at_ns = row?.at_ns;
            in_second = if at_ns / SECOND == length_ns / SECOND { in_second + 1 } else { 1 };
            messages += 1;
            length_ns = at_ns;
            peak = peak.max(2 * in_second);
        }
        let (path, seconds) = (self.path.display(), grouped(length_ns / SECOND));
        ensure!(messages > 0, "{path} has no orders");
        let text = format!("{} of {path} in {seconds} s", counted(messages, "message"));
        Ok(Plan { messages, length_ns, peak, text })
    }
}

/// By name, or in their order if the venue has none of the names. The command CSV has one symbol without a name.
fn places(names: &[Symbol], listed: &[Symbol]) -> Vec<Option<u16>> {
    let place = |name| listed.iter().position(|symbol| symbol == name).map(|at| at as u16);
    let by_name = Vec::from_iter(names.iter().map(place));
    match by_name.iter().any(Option::is_some) {
        true => by_name,
        false => {
            (0..names.len().max(1)).map(|at| (at < listed.len()).then_some(at as u16)).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn symbols_go_by_name_or_else_in_order() {
        let names = |all: &str| Vec::from_iter(all.split_whitespace().filter_map(Symbol::new));
        for (file, expected) in [
            ("", vec![Some(0)]),
            ("X BETA", vec![None, Some(1)]),
            ("X Y Z", vec![Some(0), Some(1), None]),
        ] {
            assert_eq!(places(&names(file), &names("ALPH BETA")), expected, "{file}");
        }
    }
}
