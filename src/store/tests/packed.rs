//! Packed segments: they read as the plain ones, and no crash or damage goes unnoticed.

use super::*;
use std::io::Read;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;

const SEGMENT_BYTES: u64 = 16 << 10;

/// A day on a simulated host with `records` archived commands, and the start of each.
fn archived(seed: u64, records: u64) -> (Arc<MemoryStorage>, DaySpec, Fixture, Vec<u64>) {
    let (storage, spec) = simulated(seed, SEGMENT_BYTES);
    let mut store = Fixture::open(&spec).unwrap();
    let positions = (1..=records).map(|seq| write(&mut store, seq)).collect();
    (storage, spec, store, positions)
}

fn write(store: &mut Fixture, seq: u64) -> u64 {
    let position = store.append(seq).unwrap().position;
    store.commit();
    store.step();
    position
}

fn pack_all(packer: &mut Packer) {
    while packer.duty_cycle(Nanos(1)) > 0 {}
}

/// The log without the segments that the writer has in memory.
fn on_disk(store: &Fixture) -> Log {
    Log { pool: None, ..store.day.log(LOG).archive_alone() }
}

fn segment(store: &Fixture, index: u64) -> PathBuf {
    store.day.dir().join(file_name(LOG, index))
}

fn form(storage: &dyn Storage, path: &Path) -> Form {
    PlainFile::open(storage, path).unwrap().form()
}

fn plain(storage: &dyn Storage, path: &Path) -> std::io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    PlainFile::open(storage, path)?.read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn convert(storage: &dyn Storage, path: &Path, form: Form) {
    Conversion::begin(storage, path, form).unwrap().unwrap().finish(storage).unwrap();
}

#[test]
fn full_segments_are_packed_and_read_as_before() {
    let (storage, _, store, positions) = archived(1, 1_000);
    let full = positions[999] / SEGMENT_BYTES;
    let mut begun_before = on_disk(&store).reader().unwrap();
    begun_before.next().unwrap();
    let mut packer = Packer::new(&store.day, || {});
    pack_all(&mut packer);
    let counters = packer.counters();
    assert_eq!((counters.segments.get(), counters.waiting_bytes.get()), (full, 0));
    assert!(counters.packed_bytes.get() < full * SEGMENT_BYTES, "{counters:?}");
    let forms = (0..=full).map(|index| form(&*storage, &segment(&store, index)));
    assert!(forms.eq((0..full).map(|_| Form::Packed).chain([Form::Plain])));

    assert_eq!(check_read(&mut begun_before, 2), 999);
    let mut reader = on_disk(&store).reader().unwrap();
    for (seq, &position) in (1..1_001).zip(&positions).collect::<Vec<_>>().into_iter().rev() {
        reader.seek(position);
        assert_eq!(reader.next().unwrap().unwrap().payload, payload(seq));
    }
    assert!(reader.seek_seq(Seq(333)).unwrap());
    assert_eq!(check_read(&mut reader, 333), 668);
}

#[test]
fn a_record_that_is_looked_up_needs_no_block_but_its_own() {
    use rialto_base::limits::{Limit, Limits};
    let limits = Limits::PRODUCT.with(Limit::PackedBlockBytes, 3_000);
    let storage = Arc::new(MemoryStorage::new(1, Path::new("/memory")).with_limits(&limits));
    let spec = DaySpec { storage: storage.clone(), ..simulated(1, SEGMENT_BYTES).1 };
    let mut store = Fixture::open(&spec).unwrap();
    let positions: Vec<u64> = (1..=400).map(|seq| write(&mut store, seq)).collect();
    pack_all(&mut Packer::new(&store.day, || {}));
    let path = segment(&store, 0);
    let index_at = u64::from_le_bytes(storage.look(&path).unwrap()[16..24].try_into().unwrap());
    storage.damage(&path, index_at / 2, 1);
    let mut file = PlainFile::open(&*storage, &path).unwrap();
    let mut unreadable = 0;
    // A reader reads ahead from the first record, and from one that crosses the end of a page or a block.
    let is_within =
        |[start, end]: &&[u64; 2]| [4_096, 3_000].iter().all(|size| start / size == end / size);
    let records = positions[1..].array_windows().take_while(|[_, end]| *end < SEGMENT_BYTES);
    for &[position, _] in records.filter(is_within) {
        let is_sound = file.read_at(&mut [0], position).is_ok();
        let mut reader = on_disk(&store).reader().unwrap();
        reader.seek(position);
        assert_eq!(reader.next().is_ok(), is_sound, "at {position}");
        unreadable += usize::from(!is_sound);
    }
    assert!(unreadable > 0);
}

#[test]
fn whole_records_are_packed_from_memory_and_all_else_from_the_disk() {
    let (storage, _, store, positions) = archived(1, 200);
    let (path, at) = (segment(&store, 0), positions[20] + 20);
    let whole = storage.look(&path).unwrap();
    let hot = store.day.hot_dir().join(file_name(LOG, 0));
    assert!(storage.exists(&hot));
    for damaged in [&path, &hot] {
        storage.put(&path, &whole).unwrap();
        storage.damage(damaged, at, 1);
        pack_all(&mut Packer::new(&store.day, || {}));
        assert_eq!(form(&*storage, &path), Form::Packed);
        assert!(plain(&*storage, &path).unwrap() == whole, "{damaged:?}");
    }
}

#[test]
fn any_file_comes_back_byte_for_byte() {
    let (storage, spec) = simulated(1, 2 << 20);
    let mut store = Fixture::open(&spec).unwrap();
    // More shapes than a block has groups for, a record longer than a block, and a pad.
    for (kind, len) in (0..9_000).map(|n| (n % 300, 40)).chain([(1, 600_000), (2, 0), (1, 900_000)])
    {
        let fill = |out: &mut [u8]| {
            out.iter_mut().zip(kind..).for_each(|(b, n): (_, u32)| *b = (n / 3) as u8)
        };
        store.writer.append(kind as u16, 0, Nanos(kind.into()), 1, len, fill).unwrap();
    }
    store.commit();
    store.step();
    let (path, mut random) = (segment(&store, 0), Random(7));
    let mut bytes = storage.look(&path).unwrap();
    // Each round has more damage, and the last ones are cut short.
    for len in [bytes.len(), bytes.len(), bytes.len(), 300_001, 4_096, 5] {
        bytes.truncate(len);
        storage.put(&path, &bytes).unwrap();
        convert(&*storage, &path, Form::Packed);
        assert!(plain(&*storage, &path).unwrap() == bytes, "{len}");
        convert(&*storage, &path, Form::Plain);
        assert!(storage.look(&path).unwrap() == bytes, "{len}");
        (0..50).for_each(|_| bytes[random.below(len as u64) as usize] ^= 4);
    }
}

#[test]
fn no_damaged_byte_of_a_packed_segment_is_read_as_a_record() {
    let (storage, _, store, _) = archived(1, 600);
    let path = segment(&store, 0);
    convert(&*storage, &path, Form::Packed);
    let (whole, original) = (storage.look(&path).unwrap(), plain(&*storage, &path).unwrap());
    let archive = on_disk(&store);
    let read_all = || -> Result<u64, ReadError> {
        let (mut reader, mut count) = (archive.reader().unwrap(), 0);
        while let Some(record) = reader.next()? {
            count += 1;
            assert_eq!(record.payload, payload(count));
        }
        Ok(count)
    };
    for at in (0..whole.len()).filter(|at| *at < 64 || at % 23 == 0 || at + 64 > whole.len()) {
        storage.damage(&path, at as u64, 1 << (at % 8));
        assert!(plain(&*storage, &path).ok() != Some(original.clone()), "byte {at}");
        match read_all() {
            // No reader needs the block behind the segment's last record.
            Ok(count) => assert!(count == 600 && at + 128 > whole.len(), "byte {at}"),
            Err(error) => assert!(error.to_string().contains("command-0000000000.seg"), "{error}"),
        }
        storage.put(&path, &whole).unwrap();
    }
    storage.put(&path, &whole[..whole.len() - 12]).unwrap();
    assert!(
        read_all().unwrap_err().to_string().contains("the index of this packed segment is damaged")
    );
}

#[test]
fn a_crash_or_power_cut_at_any_step_of_packing_loses_nothing() {
    for (operation, loses_power) in (1..).flat_map(|n| [(n, false), (n, true)]) {
        let (storage, spec, store, _) = archived(operation, 260);
        let mut packer = Packer::new(&store.day, || {});
        storage.crash_at(operation);
        if catch_unwind(AssertUnwindSafe(|| pack_all(&mut packer))).is_ok() {
            return assert!(operation > 30 && packer.counters().segments.get() == 2);
        }
        if loses_power {
            storage.lose_power();
        } else {
            storage.crash();
        }
        drop(packer);
        store.kill();
        let store = Fixture::open(&spec).unwrap();
        let mut packer = Packer::new(&store.day, || {});
        pack_all(&mut packer);
        let mut reader = on_disk(&store).reader_unbounded().unwrap();
        assert_eq!(check_read(&mut reader, 1), 260, "operation {operation}");
        assert_eq!(form(&*storage, &segment(&store, 1)), Form::Packed);
    }
}

#[test]
fn a_full_disk_keeps_the_plain_segment_until_there_is_room() {
    let (storage, _, store, _) = archived(1, 200);
    let (mut packer, path) = (Packer::new(&store.day, || {}), segment(&store, 0));
    let limit_bytes = storage.used(Tier::Disk);
    storage.set_faults(Tier::Disk, Faults { limit_bytes, ..Faults::default() });
    pack_all(&mut packer);
    assert_eq!((packer.counters().failed.get(), form(&*storage, &path)), (1, Form::Plain));
    assert!(!storage.exists(&Conversion::draft_of(&path)));
    storage.set_faults(Tier::Disk, Faults::default());
    while packer.duty_cycle(Nanos(2_000_000_000)) > 0 {}
    assert_eq!(form(&*storage, &path), Form::Packed);
}

#[test]
fn a_log_is_cut_within_a_packed_segment_and_continues() {
    let (storage, spec, store, positions) = archived(1, 900);
    pack_all(&mut Packer::new(&store.day, || {}));
    store.kill();
    let day = Day::open(&spec, Nanos(1)).unwrap();
    let recovered = day.log(LOG).recover().unwrap();
    day.log(LOG).cut(recovered, positions[150], Seq(151)).unwrap();
    drop(day);
    let mut store = Fixture::open(&spec).unwrap();
    assert_eq!(store.recovered.next_seq, Seq(151));
    (151..=400).for_each(|seq| _ = write(&mut store, seq));
    pack_all(&mut Packer::new(&store.day, || {}));
    let mut reader = on_disk(&store).reader_unbounded().unwrap();
    assert_eq!(check_read(&mut reader, 1), 400);
    assert_eq!(form(&*storage, &segment(&store, 1)), Form::Packed);
}

#[test]
fn the_next_day_packs_what_the_day_before_has_left() {
    let (storage, spec, store, _) = archived(1, 200);
    let (dir, last) = (store.day.dir().to_path_buf(), segment(&store, 1));
    store.day.note_ended(7).unwrap();
    pack_all(&mut Packer::new(&store.day, || {}));
    assert_eq!(form(&*storage, &last), Form::Plain, "it is still served");
    drop(store);
    let next = Fixture::open(&DaySpec { date: "2025-01-03".into(), ..spec }).unwrap();
    let held = EndedSegments::lock(&storage.process(), &dir).unwrap();
    pack_all(&mut Packer::new(&next.day, || {}));
    assert_eq!(form(&*storage, &last), Form::Plain, "another process converts it");
    drop(held);
    let mut packer = Packer::new(&next.day, || {});
    pack_all(&mut packer);
    assert_eq!(form(&*storage, &last), Form::Packed);
    EndedSegments::lock(&*storage, &dir).expect("the packer has let go of it");
}
