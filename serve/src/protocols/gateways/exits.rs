//! Where a client's input has a way out of the market: a cancel, a logout, or the end of the connection.
//!
//! What stands before one may not wait for the rate. The input is searched only while something waits, and each byte once.

/// The size of the first message of some bytes, and whether it is a way out. `None` while it is not whole.
pub type Framing = fn(&[u8]) -> Option<(usize, bool)>;

/// Offsets count from the beginning of the input.
#[derive(Default)]
pub struct Exits {
    searched: usize,
    /// The end of the last one; 0 = there is none.
    last: usize,
}

impl Exits {
    /// Searches what is new of `input`. Returns how many of its bytes come after the last way out, if it has one.
    pub fn search(&mut self, input: &[u8], framing: Framing) -> Option<usize> {
        while let Some((size, is_exit)) = framing(&input[self.searched..]) {
            self.searched += size;
            if is_exit {
                self.last = self.searched;
            }
        }
        self.is_ahead().then(|| input.len() - self.last)
    }

    /// True while the input has one that was found.
    pub fn is_ahead(&self) -> bool {
        self.last > 0
    }

    /// The first `count` bytes of the input are taken.
    pub fn advance(&mut self, count: usize) {
        self.searched = self.searched.saturating_sub(count);
        self.last = self.last.saturating_sub(count);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_way_out_counts_from_when_it_is_whole_until_it_is_taken() {
        let framing: Framing = |bytes| bytes.get(..2).map(|message| (2, message[0] == b'X'));
        let exits = &mut Exits::default();
        assert_eq!(exits.search(b"O1O2X", framing), None);
        exits.advance(2);
        assert_eq!(exits.search(b"O2X1O3O", framing), Some(3));
        exits.advance(4);
        assert_eq!(exits.search(b"O3O4", framing), None);
    }
}
