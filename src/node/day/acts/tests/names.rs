//! Lasting ids, and money that a table gives once.

use super::*;
use crate::day::names::created_text;

fn account(keys: &str, firm: &str) -> String {
    format!("[[account]]\n{keys}\nfirm = \"{firm}\"\ncash = 250\npositions = {{ ALPH = 7 }}\n")
}

/// [`TEXT`] with a third symbol. A1 gets 1,001 shares of every new one.
fn with_symbol(ticker: &str, keys: &str) -> String {
    format!("{TEXT}[[symbol]]\nname = \"{ticker}\"\n{keys}\n")
}

fn delist(symbol: &str) -> Deed {
    Deed::Delist { symbol: name(symbol), per_share: Price(0) }
}

impl Day {
    fn created(&self) -> Option<String> {
        created_text(self.exchange.genesis()).map(|text| text.whole())
    }

    fn company(&self, ticker: &str) -> Option<u32> {
        self.closing().register.history.listed().get(&name(ticker)).map(|id| id.0)
    }

    fn letters(&self, number: &str) -> String {
        self.roster().numbers.find(number).unwrap().text()
    }

    fn emptied(self, number: &str) -> Day {
        let account = name(&self.letters(number));
        let withdraw = |symbol, amount| Deed::Withdraw {
            account,
            symbol: name(symbol),
            amount,
            id: name(&format!("w{symbol}")),
        };
        self.act(&[withdraw("", 250_0000), withdraw("ALPH", 7)])
    }

    fn warns(&self, words: &str) -> bool {
        self.notes.warnings.iter().any(|warning| warning.contains(words))
    }

    fn refusal(&self, text: &str) -> String {
        self.try_next(text).err().expect("the day must not begin").to_string()
    }
}

#[test]
fn a_closed_account_comes_back_empty() {
    for (keys, called) in [("number = \"10002\"", "10002"), ("name = \"A2\"", "A2")] {
        let old = TEXT.to_string() + &account(keys, "ALFA");
        let opened = Day::first(TEXT).next(&old);
        assert_eq!(
            opened.created().unwrap(),
            format!("250.0000 in cash, and 7 shares (ALPH 7), for {called}")
        );
        let letters = opened.letters(called);
        let back = opened.emptied(called).next(TEXT).next(TEXT).next(&old);
        assert_eq!((back.letters(called), back.holdings(&letters)), (letters, (0, vec![])));
        assert!(back.created().is_none() && back.warns(&format!("cash and shares: {called}.")));
    }
}

#[test]
fn another_firm_gets_a_new_account_under_a_used_number() {
    let [of_alfa, of_brvo] =
        ["ALFA", "BRVO"].map(|firm| TEXT.to_string() + &account("number = \"10002\"", firm));
    let first = Day::first(&of_alfa).emptied("10002");
    let reused = first.next(TEXT).next(&of_brvo);
    assert_ne!(reused.letters("10002"), first.letters("10002"));
    assert_eq!(reused.holdings(&reused.letters("10002")), (250_0000, vec![(1, 7)]));
    // The older table must not give BRVO's cash to ALFA.
    assert!(reused.refusal(&of_alfa).contains("is not in the configuration, but holds 250"));
}

#[test]
fn an_account_that_moves_keeps_its_id_and_its_cash() {
    let [of_alfa, of_brvo] =
        ["ALFA", "BRVO"].map(|firm| TEXT.to_string() + &account("number = \"10002\"", firm));
    let first = Day::first(&of_alfa);
    let moved = first.next(&of_brvo);
    assert_eq!((moved.letters("10002"), moved.created()), (first.letters("10002"), None));
    assert!(moved.warns("10002 of ALFA becomes 10002 of BRVO"));
}

#[test]
fn a_firm_is_renamed_only_if_a_new_name_gets_all_its_accounts_and_no_others() {
    let text = |firms: &[&str], [second, third]: [&str; 2]| {
        let firms = firms.iter().map(|firm| format!("[[firm]]\nname = \"{firm}\"\n"));
        let accounts = account("name = \"A2\"", second) + &account("name = \"A3\"", third);
        TEXT.to_string() + &String::from_iter(firms) + &accounts
    };
    let first = Day::first(&text(&["OLD"], ["OLD"; 2]));
    let day_one = first.closing().register.history.day;
    let on_day_one = |day: &Day, firm| {
        day.closing().register.history.firm_on(name(firm), day_one).map(|firm| firm.text())
    };

    let renamed = first.next(&text(&["NEW"], ["NEW"; 2]));
    assert!(renamed.warns("OLD becomes NEW"));
    let again = renamed.next(&text(&["LAST", "OLD"], ["LAST"; 2]));
    assert_eq!(on_day_one(&again, "LAST").unwrap(), "OLD");
    assert_eq!(on_day_one(&again, "OLD"), None, "another firm has the name now");
    assert_eq!(on_day_one(&renamed.next(&text(&["OLD"], ["OLD"; 2])), "OLD").unwrap(), "OLD");

    let stays = first.next(&text(&["OLD", "NEW"], ["NEW"; 2]));
    let is_split = first.next(&text(&["NEW"], ["NEW", "BRVO"]));
    let is_taken_over = first.next(&text(&[], ["ALFA"; 2]));
    let merge = Day::first(&text(&["OLD"], ["OLD", "BRVO"])).next(&text(&["NEW"], ["NEW"; 2]));
    for moved in [stays, is_split, is_taken_over, merge] {
        assert!(moved.closing().register.history.renamed_firms.iter().all(|it| it.new.is_blank()));
    }

    let left = first.next(&text(&[], ["ALFA"; 2]));
    assert_eq!(
        on_day_one(&left.next(&text(&["OLD"], ["ALFA"; 2])), "OLD"),
        None,
        "it is a new firm"
    );
    let history = again.closing().register.history;
    assert_eq!(
        history.firm_on(name("OLD"), history.renamed_firms[0].from),
        None,
        "it has `moved out`"
    );
}

#[test]
fn a_corrected_number_pays_once_whichever_table_follows() {
    let row = account("number = \"10002\"", "ALFA");
    let first = Day::first(&format!("{TEXT}{row}"));
    let letters = first.letters("10002");
    let corrected =
        TEXT.to_string() + &account(&format!("number = \"10020\"\nname = \"{letters}\""), "ALFA");
    let second = first.next(&corrected).next(&corrected);

    let older = second.next(&format!("{TEXT}{row}"));
    assert_eq!((older.letters("10002"), older.created()), (letters.clone(), None));
    let both = second.next(&format!("{corrected}{row}"));
    assert!(both.letters("10002") != letters && both.created().is_none());
    let of_brvo = second.next(&format!("{corrected}{}", row.must_replace("ALFA", "BRVO")));
    assert!(of_brvo.letters("10002") != letters && of_brvo.created().is_some());
}

#[test]
fn a_company_keeps_its_id_also_when_an_older_table_comes_back() {
    let (old, new) =
        (with_symbol("GAMA", "company = \"Gamma\""), with_symbol("GAMX", "company = \"Gamma\""));
    let updated = Day::first(&old).act(&[rename("GAMA", "GAMX")]).next(&old).next(&new).next(&new);
    let older = updated.next(&old);
    assert_eq!([older.company("GAMX"), older.company("GAMA")], [Some(3), None]);
    assert_eq!((older.holdings("A1"), older.created()), (updated.holdings("A1"), None));

    let both = format!("{new}[[symbol]]\nname = \"GAMA\"\ncompany = \"Other\"\n");
    let reused = updated.next(&both);
    assert_eq!([reused.company("GAMX"), reused.company("GAMA")], [Some(3), Some(4)]);
    assert_eq!(reused.created().unwrap(), "0.0000 in cash, and 1001 shares (GAMA 1001), for A1");
    assert!(reused.refusal(&old).contains("symbol GAMA is not in the configuration"));
}

#[test]
fn a_second_ticker_of_a_listed_company_gets_no_shares_from_the_table() {
    let old = with_symbol("GAMA", "company = \"Gamma\"");
    let both = |company| format!("{old}[[symbol]]\nname = \"GAMX\"\ncompany = \"{company}\"\n");
    let day = Day::first(&old);
    assert!(day.refusal(&both("GAMMA")).contains("`rialto admin rename GAMA GAMX`"));
    assert!(day.next(&both("Gamma, class B")).created().is_some());
    assert_eq!(day.act(&[rename("GAMA", "GAMX")]).next(&both("Gamma")).created(), None);
}

#[test]
fn holdings_under_their_new_ticker_are_no_changed_holdings() {
    let old = with_symbol("GAMA", "")
        + &account("name = \"A7\"", "ALFA").must_replace("ALPH = 7", "BETA = 3, GAMA = 7");
    let new = old.must_replace("GAMA", "AAAA");
    let day = Day::first(&old).act(&[rename("GAMA", "AAAA")]).next(&new);
    let told = |text: &str| {
        let genesis = day.exchange.genesis();
        crate::day::ignored::of_day(&as_of_day(&config(text), genesis), genesis)
    };
    assert_eq!(told(&new), [""; 0]);
    assert_eq!(told(&new.must_replace("AAAA = 7", "AAAA = 8")).len(), 1);
}

#[test]
fn the_row_of_a_delisted_company_gives_no_shares_again() {
    for (keys, other, id) in [
        ("company = \"Gamma\"", "company = \"Other\"", 3),
        ("reference = 10\nband_percent = 5", "reference = 300\nband_percent = 5", 4),
    ] {
        let old = with_symbol("GAMA", keys);
        let gone = Day::first(&old).act(&[delist("GAMA")]).next(&old).next(TEXT);
        let back = gone.next(&old);
        assert_eq!((back.company("GAMA"), back.created()), (Some(id), None));
        assert!(back.holdings("A1") == gone.holdings("A1") && back.warns("shares of them: GAMA."));

        let reused = gone.next(&with_symbol("GAMA", other));
        assert!(reused.company("GAMA") == Some(4) && reused.created().is_some());
        assert!(reused.refusal(&old).contains("company 4 has the ticker now"));
    }
}

#[test]
fn a_new_company_in_a_kept_row_is_an_error_that_names_the_act() {
    let (old, other) = (
        with_symbol("GAMA", "reference = 10\nband_percent = 5"),
        with_symbol("GAMA", "reference = 300\nband_percent = 5"),
    );
    for (deed, act) in
        [(rename("GAMA", "GAMX"), "`rename` has made GAMA GAMX"), (delist("GAMA"), "`delist`")]
    {
        let day = Day::first(&old).act(&[deed]);
        assert!(day.refusal(&other).contains(act) && day.next(&old).refusal(&other).contains(act));
    }
}

#[test]
fn a_row_can_take_over_a_ticker_that_an_act_has_given_to_a_new_company() {
    let old = with_symbol("GAMA", "company = \"Gamma\"");
    let add = Deed::AddSymbol {
        symbol: name("GAMA"),
        tick: 100,
        lot: 1,
        price_min: Price(100),
        price_max: Price(100_0000),
        protection: 0,
        band: 0,
        reference: Price(0),
    };
    let added = Day::first(&old).act(&[delist("GAMA")]).next(&old).act(&[add]);
    let taken = added.next(&old).next(&with_symbol("GAMA", "company = \"Other\""));
    assert_eq!([added.company("GAMA"), taken.company("GAMA")], [Some(4); 2]);
    assert_eq!(taken.created(), None);
}

#[test]
fn rows_without_name_and_price_can_pass_a_ticker_on() {
    let old = with_symbol("GAMA", "");
    let first = Day::first(&old).act(&[rename("GAMA", "GAMX")]).next(&old);
    let second = first.next(&old).act(&[rename("BETA", "GAMA")]).next(&old);
    let edited = second.next(&with_symbol("GAMX", "").replace("\"BETA\"", "\"GAMA\""));
    assert_eq!([edited.company("GAMA"), edited.company("GAMX")], [Some(2), Some(3)]);
    assert_eq!(edited.holdings("A1"), second.holdings("A1"));

    let new = with_symbol("GAMX", "");
    let both = format!("{new}[[symbol]]\nname = \"GAMA\"\n");
    assert!(first.next(&both).warns("can be removed: GAMA (now GAMX)"));
    let reused = first.next(&new).next(&both);
    assert!(reused.company("GAMA") == Some(4) && reused.warns("shares of them: GAMA."));
}

#[test]
fn the_first_day_of_version_5_knows_what_the_day_before_had() {
    let old = TEXT.to_string() + &account("number = \"10002\"", "ALFA");
    let config = config(&old);
    let genesis = Genesis {
        core_version: 4,
        trading: Trading::default(),
        register: config.register().clone(),
        ..config.genesis(Nanos(0), b'A', 1)
    };
    let last = Day::of(genesis, ActNotes::default());
    let first = last.emptied("10002").act(&[rename("BETA", "BETX")]).next(TEXT);
    assert_eq!((first.company("BETX"), first.created()), (Some(2), None));
    let history = &first.exchange.genesis().register.history;
    assert_eq!(history.renamed_today(), [(CompanyId(2), [name("BETA"), name("BETX")])]);
    assert_eq!(first.next(&old).created(), None);
}
