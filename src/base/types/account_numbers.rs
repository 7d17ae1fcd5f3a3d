//! Account numbers, and the four letters that stand for each in OUCH and in the logs.

use super::{AccountName, Alpha};

/// The number by which people know an account: 5 to 20 characters. An account with a shorter one has only its
/// [`AccountName`].
pub type AccountNumber = Alpha<20>;

/// Names of four letters from A to Z.
const NAMES: u32 = 26 * 26 * 26 * 26;

/// The accounts that have a number. A lookup is O(log accounts).
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AccountNumbers {
    by_name: Vec<(AccountName, AccountNumber)>,
    by_number: Vec<(AccountNumber, AccountName)>,
}

fn value_of<K: Ord, V: Copy>(sorted: &[(K, V)], key: K) -> Option<V> {
    sorted.binary_search_by(|entry| entry.0.cmp(&key)).ok().map(|at| sorted[at].1)
}

impl AccountNumbers {
    /// What [`AccountNumbers::parse`] takes, for messages.
    pub const FORM: &str = "5 to 20 characters of A-Z and 0-9, after the first one also - . /";

    /// `text` as a number. `None` also for `12345678.0`, which is how pandas saves a number that it took for an amount.
    pub fn parse(text: &str) -> Option<AccountNumber> {
        let plain = |byte: u8| byte.is_ascii_uppercase() || byte.is_ascii_digit();
        let fits = |(at, byte): (usize, u8)| plain(byte) || at > 0 && b"-./".contains(&byte);
        let is_good = text.len() > 4 && text.bytes().enumerate().all(fits) && !text.ends_with(".0");
        Alpha::new(text).filter(|_| is_good)
    }

    /// Four letters for a new account. They depend only on `number` and on which names are taken; `None` if all are.
    pub fn free_name(
        number: AccountNumber,
        is_taken: impl Fn(AccountName) -> bool,
    ) -> Option<AccountName> {
        let first = crc32c::crc32c(&number.0) % NAMES;
        let name =
            |index: u32| Alpha([3, 2, 1, 0].map(|at| b'A' + (index / 26u32.pow(at) % 26) as u8));
        (first..first + NAMES).map(name).find(|name| !is_taken(*name))
    }

    /// The number of the account with these letters.
    pub fn number(&self, name: AccountName) -> Option<AccountNumber> {
        value_of(&self.by_name, name)
    }

    /// The letters of the account with this number.
    pub fn name(&self, number: AccountNumber) -> Option<AccountName> {
        value_of(&self.by_number, number)
    }

    /// What people call the account: its number, or without one its name.
    pub fn shown(&self, name: AccountName) -> AccountNumber {
        self.number(name).unwrap_or_else(|| {
            let mut shown = if name == Alpha::NONE { Alpha::NONE } else { Alpha::BLANK };
            shown.0[..4].copy_from_slice(&name.0);
            shown
        })
    }

    /// The account that `text` means: one of these numbers, or any name of 1 to 4 characters.
    pub fn find(&self, text: &str) -> Option<AccountName> {
        match AccountName::new(text) {
            Some(name) => Some(name).filter(|name| !name.is_blank()),
            None => self.name(Alpha::new(text)?),
        }
    }

    /// `text` with the number in place of each name that follows the word "account".
    pub fn in_text(&self, text: &str) -> String {
        let mut parts = text.split("ccount ");
        let first = parts.next().unwrap_or_default().to_string();
        parts.fold(first, |done, part| {
            let end = part.find(|c: char| !c.is_ascii_alphanumeric()).unwrap_or(part.len());
            match Alpha::new(&part[..end]).and_then(|name| self.number(name)) {
                Some(number) => format!("{done}ccount {number}{}", &part[end..]),
                None => format!("{done}ccount {part}"),
            }
        })
    }

    /// Adds an account, unless its name or its number is there. O(accounts); allocates only beyond the reserved room.
    pub fn insert(&mut self, name: AccountName, number: AccountNumber) {
        let by_name = self.by_name.binary_search_by_key(&name, |entry| entry.0);
        let by_number = self.by_number.binary_search_by_key(&number, |entry| entry.0);
        if let (Err(by_name), Err(by_number)) = (by_name, by_number) {
            self.by_name.insert(by_name, (name, number));
            self.by_number.insert(by_number, (number, name));
        }
    }

    /// Makes room for so many more accounts.
    pub fn reserve(&mut self, more: usize) {
        self.by_name.reserve_exact(more);
        self.by_number.reserve_exact(more);
    }

    /// All accounts, in the order of their names.
    pub fn all(&self) -> &[(AccountName, AccountNumber)] {
        &self.by_name
    }
}

/// The caller gives no name and no number twice.
impl FromIterator<(AccountName, AccountNumber)> for AccountNumbers {
    fn from_iter<T: IntoIterator<Item = (AccountName, AccountNumber)>>(accounts: T) -> Self {
        let mut by_name = Vec::from_iter(accounts);
        let mut by_number = Vec::from_iter(by_name.iter().map(|&(name, number)| (number, name)));
        by_name.sort_unstable();
        by_number.sort_unstable();
        AccountNumbers { by_name, by_number }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_found_and_shown_by_its_letters() {
        let number = AccountNumbers::parse("0047-11/2").unwrap();
        let name = AccountNumbers::free_name(number, |_| false).unwrap();
        assert_ne!(AccountNumbers::free_name(number, |other| other == name), Some(name));
        assert_eq!(AccountNumbers::free_name(number, |_| true), None);
        let mut numbers = AccountNumbers::default();
        numbers.insert(name, number);
        let found = ["0047-11/2", "A1", "47-11/2", ""].map(|text| numbers.find(text));
        assert_eq!(found, [Some(name), Alpha::new("A1"), None, None]);
        assert_eq!(
            numbers.in_text(&format!("Account {name}, account {name}X, account A1, firm {name}")),
            format!("Account 0047-11/2, account {name}X, account A1, firm {name}")
        );
        for wrong in ["A001", "1.23457E+11", "12345678.0", "-12345", "abcde", "12 345"] {
            assert_eq!(AccountNumbers::parse(wrong), None, "{wrong}");
        }
    }
}
