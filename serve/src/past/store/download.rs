//! A file as an answer, in pieces: memory does not grow with its length.

use crate::common::digests::Checked;
use crate::web::http::{Problem, has_tag};
use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures_util::stream;
use rialto_base::types::Nanos;
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Bytes read at once.
const PIECE: u64 = 256 << 10;

/// An open file.
#[derive(Debug)]
pub struct Download {
    file: Checked,
    bytes: u64,
    made: Nanos,
    /// Changes when the file is made again.
    etag: HeaderValue,
}

impl Download {
    /// Opens it. Blocks.
    pub fn open(path: &Path) -> io::Result<Download> {
        let file = Checked::open(path)?;
        let meta = file.about().clone();
        let seconds = u64::try_from(meta.mtime()).unwrap_or_default();
        let etag = format!("\"{seconds:x}.{:x}-{:x}\"", meta.mtime_nsec(), meta.len());
        let etag = HeaderValue::try_from(etag).map_err(io::Error::other)?;
        Ok(Download { file, bytes: meta.len(), made: Nanos(seconds * 1_000_000_000), etag })
    }

    /// When it was written.
    pub fn made(&self) -> Nanos {
        self.made
    }
}

/// All of it, or the part that the request's headers want.
pub fn answer(download: Download, kind: &'static str, headers: &HeaderMap) -> Response {
    let Download { file, bytes, etag, .. } = download;
    // A past day does not change.
    let control = HeaderValue::from_static("public, max-age=86400");
    let cache = [(header::CACHE_CONTROL, control), (header::ETAG, etag.clone())];
    if has_tag(headers.get_all(header::IF_NONE_MATCH), &etag) {
        return (StatusCode::NOT_MODIFIED, cache).into_response();
    }
    // A client that has the beginning of another file gets all of this one.
    let is_same = headers.get(header::IF_RANGE).is_none_or(|known| *known == etag);
    let wanted = headers.get(header::RANGE).and_then(|range| range.to_str().ok());
    let part = match wanted.filter(|_| is_same).and_then(|range| part(range, bytes)) {
        Some(part) if part.is_empty() => {
            let detail = format!("the file has {bytes} bytes");
            let status = StatusCode::RANGE_NOT_SATISFIABLE;
            let length = [(header::CONTENT_RANGE, format!("bytes */{bytes}"))];
            return (length, Problem::new(status, "range", detail)).into_response();
        }
        part => part,
    };
    let status = if part.is_some() { StatusCode::PARTIAL_CONTENT } else { StatusCode::OK };
    let range = part.as_ref().map(|part| {
        let text = format!("bytes {}-{}/{bytes}", part.start, part.end - 1);
        [(header::CONTENT_RANGE, text)]
    });
    let part = part.unwrap_or(0..bytes);
    let headers = [
        (header::CONTENT_TYPE, HeaderValue::from_static(kind)),
        (header::CONTENT_LENGTH, (part.end - part.start).into()),
        (header::ACCEPT_RANGES, HeaderValue::from_static("bytes")),
    ];
    (status, headers, cache, range, body(file, part)).into_response()
}

/// It breaks off before a damaged block.
fn body(file: Checked, part: Range<u64>) -> Body {
    Body::from_stream(stream::try_unfold((file, part), |(file, part)| async move {
        if part.is_empty() {
            return Ok(None);
        }
        let end = part.end.min(part.start + PIECE);
        let (reader, from) = (file.clone(), part.start);
        let piece = tokio::task::spawn_blocking(move || reader.bytes(from..end));
        let piece = piece.await.map_err(io::Error::other)??;
        Ok::<_, io::Error>(Some((piece, (file, end..part.end))))
    }))
}

/// `bytes=0-99`, `bytes=100-`, `bytes=-100` (RFC 9110, 14.1.2); empty when the file is too short. `None` for several parts
/// and for what is not understood: then the whole file is right.
fn part(range: &str, bytes: u64) -> Option<Range<u64>> {
    let (first, last) = range.strip_prefix("bytes=")?.split_once('-')?;
    Some(match (first, last) {
        ("", count) => bytes.saturating_sub(count.parse().ok()?)..bytes,
        (first, "") => first.parse().ok()?..bytes,
        (first, last) => {
            let (first, last): (u64, u64) = (first.parse().ok()?, last.parse().ok()?);
            if last < first {
                return None;
            }
            first..bytes.min(last.saturating_add(1))
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_comes_only_from_the_file_that_the_client_began() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, [0; 100]).unwrap();
        let ask = |headers: &[(header::HeaderName, &str)]| {
            let headers = headers.iter().map(|(name, text)| (name.clone(), text.parse().unwrap()));
            answer(Download::open(file.path()).unwrap(), "a/b", &headers.collect())
        };
        let tag = ask(&[]).headers()[header::ETAG].to_str().unwrap().to_string();
        let rest = || ask(&[(header::RANGE, "bytes=50-"), (header::IF_RANGE, &tag)]).status();
        let again = || ask(&[(header::IF_NONE_MATCH, &format!("\"x\", W/{tag}"))]).status();
        assert_eq!([rest(), again()], [206, 304]);
        let beyond = ask(&[(header::RANGE, "bytes=100-")]);
        assert_eq!(beyond.status(), 416);
        assert_eq!(beyond.headers()[header::CONTENT_RANGE], "bytes */100");
        std::fs::write(&file, [0; 101]).unwrap();
        assert_eq!([rest(), again()], [200, 200]);
    }

    #[test]
    fn parts_are_as_asked_for() {
        assert_eq!(part("bytes=0-99", 1_000), Some(0..100));
        assert_eq!(part("bytes=900-", 1_000), Some(900..1_000));
        assert_eq!(part("bytes=900-5000", 1_000), Some(900..1_000));
        assert_eq!(part("bytes=-8", 1_000), Some(992..1_000));
        assert_eq!(part("bytes=-5000", 1_000), Some(0..1_000));
        assert!(part("bytes=1000-", 1_000).unwrap().is_empty());
        assert!(part("bytes=-0", 1_000).unwrap().is_empty());
        for bad in ["bytes=5-1", "bytes=0-1,5-6", "lines=1-2", "bytes=x-", "bytes=-", ""] {
            assert_eq!(part(bad, 1_000), None, "{bad}");
        }
    }
}
