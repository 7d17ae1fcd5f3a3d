//! `[serve.regulation]`: the limits against which reports and metrics judge the clock, the load and members' orders.

use crate::live::records::ratios::RatioLimits;
use rialto_control::config::serve::Section;
use rialto_host::kernel_clock::ERROR_US_MAX;

/// See the module's head. No rule gives a number for the capacity or the ratios, so they have no default.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Regulation {
    /// Largest error of the clock that is no breach, us.
    pub clock_error_us_max: u32,
    /// Members' messages that the venue can handle in a second.
    pub messages_per_second_max: Option<u32>,
    /// The same with the venue's reports and feed messages.
    pub total_messages_per_second_max: Option<u32>,
    /// Of unexecuted orders to transactions.
    pub ratios: RatioLimits,
}

pub(super) fn read(serve: &mut Section) -> Regulation {
    let mut s = Section::new("serve.regulation", serve.table("regulation"));
    let clock_error_us_max =
        s.number_or("clock_error_us_max", ERROR_US_MAX, 1..=1_000_000, "microseconds");
    let mut limit = |key, unit| Some(s.number_or(key, 0, 0..=u32::MAX, unit)).filter(|n| *n > 0);
    let messages_per_second_max = limit("messages_per_second_max", "messages");
    let total_messages_per_second_max = limit("total_messages_per_second_max", "messages");
    let ratios = RatioLimits {
        by_number: limit("ratio_by_number_max", "orders"),
        by_volume: limit("ratio_by_volume_max", "shares"),
    };
    serve.end_inner(s);
    Regulation {
        clock_error_us_max,
        messages_per_second_max,
        total_messages_per_second_max,
        ratios,
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::parse;
    use super::*;

    #[test]
    fn only_the_clock_has_a_default() {
        let read = |keys| parse(&format!("[serve.regulation]\n{keys}")).map(|it| it.regulation);
        let ratios = RatioLimits::default();
        let default = Regulation {
            clock_error_us_max: 100,
            messages_per_second_max: None,
            total_messages_per_second_max: None,
            ratios,
        };
        assert_eq!(read("ratio_by_number_max = 0"), Ok(default));
        let ratios = read("ratio_by_volume_max = 7").unwrap().ratios;
        assert_eq!(ratios, RatioLimits { by_number: None, by_volume: Some(7) });
        let faults = read("clock_error_us_max = 0\nmessages_per_second_max = -1").unwrap_err();
        assert!(
            faults.contains(".clock_error_us_max ") && faults.contains("_second_max "),
            "{faults}"
        );
    }
}
