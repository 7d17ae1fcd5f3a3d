//! Gives the segments of an ended day the other form, one by one and in place.

use super::compress::plain;
use super::{FoundDay, space, sync};
use anyhow::{Context, bail};
use rialto_base::types::text::counted;
use rialto_host::doctor::size;
use rialto_store::{Conversion, EndedSegments, FileStorage, Form, StoreError};
use std::fs::{File, Metadata};
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::Path;

/// Says what was done. It needs no knowledge of the day's rules, so it takes the days of every release.
pub fn convert(day: &FoundDay, form: Form) -> anyhow::Result<String> {
    let segments = match EndedSegments::lock(&FileStorage, &day.dir) {
        Err(StoreError::Locked { .. }) => {
            bail!("another process converts this day now: try again later")
        }
        locked => locked?,
    };
    let read = |path: &Path| format!("cannot read {}", path.display());
    let (mut plain_bytes, mut stored_bytes, mut count) = (0, 0, 0);
    for path in &segments.paths {
        plain_bytes += plain(path).with_context(|| read(path))?.size();
        stored_bytes += path.metadata().with_context(|| read(path))?.len();
    }
    if form == Form::Plain {
        space::check(&day.dir, plain_bytes.saturating_sub(stored_bytes))?;
    }
    let before = stored_bytes;
    for path in &segments.paths {
        let old = path.metadata().with_context(|| read(path))?;
        let Some(mut conversion) = Conversion::begin(&FileStorage, path, form)? else { continue };
        while conversion.step(&FileStorage)? {}
        let draft = Conversion::draft_of(path);
        let inherited = inherit(&draft, &old).inspect_err(|_| _ = std::fs::remove_file(&draft));
        inherited
            .with_context(|| format!("cannot replace {}: run this as its owner", path.display()))?;
        (stored_bytes, count) =
            (stored_bytes + conversion.finish(&FileStorage)? - old.len(), count + 1);
    }
    sync(&day.dir)?;
    let (verb, state) =
        if form == Form::Packed { ("packed", "packed") } else { ("unpacked", "plain") };
    Ok(match count {
        0 => format!("its logs are {state} already, and take {}", size(before)),
        _ => format!(
            "{verb} {}; its logs take {} instead of {}",
            counted(count, "segment"),
            size(stored_bytes),
            size(before)
        ),
    })
}

/// Gives `draft` the owner, permissions and time of the `old` file: root may convert the venue's days, and the
/// forecast of the disk must not take them for new ones.
fn inherit(draft: &Path, old: &Metadata) -> std::io::Result<()> {
    let file = File::options().write(true).open(draft)?;
    fchown(&file, Some(old.uid()), Some(old.gid()))?;
    file.set_permissions(old.permissions())?;
    file.set_modified(old.modified()?)
}
