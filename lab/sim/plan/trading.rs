//! The tables of the configuration that a seed with the feature `trading` has, in both worlds.

use super::Features;
use crate::Dice;
use std::fmt::Write;
use std::ops::RangeInclusive;

/// Line of each `[[symbol]]` of the index.
pub(crate) const REFERENCE: &str = "reference = 10\n";

/// Keys of `[venue]` for a market in which every order that crosses trades.
pub(crate) const PLAIN_MARKET_KEYS: &str = "matches_max = 0\nself_match = \"none\"\n";

/// Keys of `[venue]`: mostly a price test that a few ticks start, often a low `matches_max`, and often prevention by account.
pub(crate) fn market_keys(seed: u64) -> String {
    let mut dice = Dice::new(seed, "market keys");
    let test = dice.pick(&[
        "",
        "short_test_percent = 0.1\n",
        "short_test_percent = 0.3\n",
        "short_test_percent = 1\n",
    ]);
    let matches = dice.pick(&["matches_max = 0\n", "", "matches_max = 3\n", "matches_max = 40\n"]);
    let by_account = "self_match = \"none\"\nself_match_scope = \"account\"\n";
    let none = "self_match = \"none\"\n";
    format!("{test}{matches}{}", dice.pick(&[none, none, by_account, ""]))
}

/// Key of one `[[symbol]]`: in some seeds a timetable. `minute`, such as `09:30`, and `seconds` say which times it may have.
pub(crate) fn timetable(seed: u64, minute: &str, seconds: RangeInclusive<u64>) -> String {
    let mut dice = Dice::new(seed, "timetable");
    let percent = dice.pick(&[0, 0, 0, 50, 100]);
    let times =
        seconds.filter(|_| dice.percent(percent)).map(|second| format!("{minute}:{second:02}"));
    match Vec::from_iter(times) {
        times if times.is_empty() => String::new(),
        times => format!("auctions = {times:?}\n"),
    }
}

/// Keys of one `[[firm]]`: often a prevention, which may be binding.
pub(crate) fn firm_keys(seed: u64) -> &'static str {
    let binding = "self_match = \"decrement\"\nself_match_binding = true\n";
    Dice::new(seed, "firm keys").pick(&[
        "",
        "",
        "self_match = \"newest\"\n",
        "self_match = \"oldest\"\n",
        binding,
    ])
}

/// Orders that may last over the night with the feature `carry`: more than one broker leaves.
const LASTING_MAX: u32 = 1_000;

/// The tables of a venue without the feature `trading`: only what it needs to carry orders.
pub(crate) fn plain_text(features: Features) -> String {
    match features.carries() {
        true => format!("[orders]\ngood_till = true\nlasting_max = {LASTING_MAX}\n"),
        false => String::new(),
    }
}

/// Without `reopening_seconds` a pause lasts 300 s. The first far price would end a symbol's trading for the whole seed.
pub(crate) const NO_PAUSES: &str = "pause_percent = 0\n";

/// All order types and calls; mostly fees, moving bands and breakers. `timed`: the day has hours, so it can have an opening
/// and a closing call. `symbol` is the index. `firm` has a schedule of its own.
pub(crate) fn trading_text(
    seed: u64,
    features: Features,
    timed: bool,
    symbol: &str,
    firm: &str,
) -> String {
    let mut dice = Dice::new(seed, "trading rules");
    let [opening, closing] = [0; 2].map(|_| u8::from(dice.percent(70) && timed));
    let few = dice.pick(&[3, 40]);
    let mut text = format!(
        "[orders]\nicebergs = true\nhidden = true\nstops = true\ngood_till = true\n\
         lasting_max = {}\nlasting_days = 2\n\
         [auctions]\nopening_seconds = {opening}\nclosing_seconds = {closing}\nrandom_ms = {}\n",
        if features.carries() { LASTING_MAX } else { few },
        dice.pick(&[0, 50, 400]),
    );
    if dice.percent(80) {
        let (extensions, percent) = (dice.below(3), dice.pick(&["0.3", "0.3", "1", ""]));
        let band =
            if percent.is_empty() { String::new() } else { format!("pause_percent = {percent}") };
        let _ = writeln!(
            text,
            "reopening_seconds = 1\nextensions_max = {extensions}\n{band}\n\
             window_seconds = {}",
            dice.pick(&[1, 10]),
        );
    } else {
        text += NO_PAUSES;
    }
    if dice.percent(60) {
        // No price falls to the last level, which only an operator can end.
        let percents = dice.pick(&["0.2, 0.4", "1, 3", "7, 13"]);
        let _ = writeln!(
            text,
            "[breakers]\npercents = [{percents}, 99.9999]\nhalt_seconds = 1\nweights = {{ {symbol} = 100 }}"
        );
    }
    if dice.percent(75) {
        let unit = dice.pick(&["share", "amount"]);
        let _ = writeln!(
            text,
            "[[firm]]\nname = \"VENU\"\n[[account]]\nname = \"FEES\"\nfirm = \"VENU\"\n\
             [fees]\naccount = \"FEES\"\nunit = \"{unit}\"\nperiod_days = 2\n\
             [[fees.schedule]]\nname = \"ALL\"\nremove = \"0.003\"\nadd = \"-0.00205\"\n\
             add_large = \"-0.0029\"\nlarge_shares = 100\nhidden = \"0.0001\"\nauction = \"0.00085\"\n\
             tiers = [{{ from_shares = 2000, add = \"-0.0025\" }}]\n\
             [[fees.schedule]]\nname = \"OWN\"\nfirms = [\"{firm}\"]\nremove = \"{}\"\nadd = \"0.000001\"",
            dice.pick(&["0.003", "0.1"]),
        );
    }
    text
}
