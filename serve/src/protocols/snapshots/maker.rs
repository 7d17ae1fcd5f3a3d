//! The thread that keeps the books for snapshots, and makes one when somebody waits for it.
//!
//! Makes no snapshot of a day before it has read it up to now. While it makes one, nothing waits but the joiners.

use super::books::Books;
use super::desk::{Desk, Issuer};
use super::image::Image;
use crate::disk::saved::{decode, encode};
use crate::live::driver::{self, Leave, Service};
use crate::live::events::Entry;
use rialto_exchange::genesis::StoredGenesis;
use rialto_store::Bookmark;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::thread::JoinHandle;

/// Snapshots take half of this thread's time at most.
const PAUSE_FACTOR: u64 = 1;

/// Starts the thread for the exchange whose data directory is `data`; `own`: that of the services. It ends soon after
/// `stop` is set, when the books are saved.
pub fn start(
    desk: Arc<Desk>,
    (data, own): (PathBuf, PathBuf),
    stop: Arc<AtomicBool>,
) -> std::io::Result<JoinHandle<()>> {
    driver::spawn("books", data, own, stop, move || Some(Maker::new(desk.clone())))
}

struct Maker {
    issuer: Issuer,
    books: Option<Books>,
}

impl Maker {
    fn new(desk: Arc<Desk>) -> Maker {
        Maker { issuer: Issuer::new(desk, PAUSE_FACTOR), books: None }
    }
}

impl Service for Maker {
    fn begin_day(&mut self, _: &Bookmark, stored: &StoredGenesis, saved: Option<&[u8]>) -> bool {
        self.books = saved.map_or_else(|| Some(Books::new(stored.genesis())), decode);
        self.books.is_some()
    }

    fn command(&mut self, events: &[Entry]) {
        let Some(books) = &mut self.books else { return };
        for entry in events {
            if let Some(event) = &entry.event {
                books.apply(entry.time, event);
            }
        }
    }

    /// Joiners get what they wait for.
    fn caught_up(&mut self, _: bool) {
        let Some(books) = &self.books else { return };
        self.issuer.issue(books.session, books.next, || Image::new(books));
    }

    fn leave_day(&mut self, _: Leave) {
        self.books = None;
        self.issuer.close();
    }

    /// Joiners wait meanwhile.
    fn save(&mut self, _: bool) -> Option<Vec<u8>> {
        self.books.as_ref().map(encode)
    }

    fn stop(&mut self) {
        self.issuer.close();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::saved::tests::assert_layout;
    use crate::live::driver::Driver;
    use crate::live::driver::tests::{entries, written::Written};
    use crate::live::records::tests::Day;
    use crate::protocols::snapshots::desk::IMAGES_MAX;
    use rialto_base::types::Nanos;
    use rialto_exchange::command::{Command, Phase};
    use std::path::Path;

    #[test]
    fn after_a_restart_the_books_are_those_of_who_read_the_whole_day() {
        let (home, own) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let data = home.path().join("data");
        let mut exchange = Written::begin(home.path(), 4, 2_000);
        let start = |own: &Path| {
            let mut driver = Driver::new("books", Maker::new(Arc::default()), &data, own);
            driver.resume();
            driver
        };
        let read = |driver: &mut Driver<Maker>| {
            while driver.step().unwrap() {}
            Image::new(driver.service.books.as_ref().unwrap()).packets
        };
        exchange.write(exchange.whole(exchange.len() / 2));
        let mut first = start(own.path());
        read(&mut first);
        first.save_last();
        exchange.write(exchange.len());
        let mut second = start(own.path());
        assert!(second.step().unwrap());
        assert!(
            second.service.save(true) == first.service.save(true),
            "it begins where that ended"
        );
        assert!(read(&mut second) == read(&mut start(home.path())));
        assert_layout("books", &second.service.save(true).unwrap());
    }

    #[test]
    fn joiners_of_one_moment_share_a_snapshot_and_slow_ones_hold_no_more_than_there_is_room_for() {
        let mut day = Day::new(3);
        day.apply(&Command::Phase(Phase::Open));
        let desk = Arc::new(Desk::default());
        let mut maker = Maker::new(desk.clone());
        maker.books = Some(Books::new(day.exchange.genesis()));
        // Joiners are let in once the day has been read.
        maker.caught_up(true);
        let mut read = 0;
        let mut join = |room| {
            (0..50).for_each(|_| day.step());
            maker.command(&entries(&day.log[read..]));
            read = day.log.len();
            let mut asked = [desk.ask(), desk.ask()];
            maker.issuer.pause_until = Nanos(0);
            maker.issuer.room = room;
            maker.caught_up(true);
            let [one, two] = asked.each_mut().map(|asked| asked.try_recv().unwrap());
            assert!(Arc::ptr_eq(&one, &two));
            (one, maker.books.as_ref().unwrap().next)
        };
        let slow: Vec<_> = (0..=IMAGES_MAX).map(|_| join(usize::MAX)).collect();
        assert!(slow.iter().all(|(image, next)| image.next == *next), "each has the books of now");
        let (shared, next) = join(0);
        assert!(Arc::ptr_eq(&shared, &slow[IMAGES_MAX].0) && shared.next < next);
        drop((slow, shared));
        let (image, next) = join(0);
        assert_eq!(image.next, next);
    }
}
