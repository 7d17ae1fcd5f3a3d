//! Whether a client has an answer already.

use axum::http::HeaderValue;

/// True if the headers `If-None-Match` in `known` name `etag`: in a list, weak or not, or as `*` (RFC 9110, 13.1.2). A proxy
/// that compresses an answer makes its tag weak.
pub fn has_tag<'a>(known: impl IntoIterator<Item = &'a HeaderValue>, etag: &HeaderValue) -> bool {
    let strong = |tag: &'_ [u8]| tag.strip_prefix(b"W/").unwrap_or(tag).to_vec();
    let tags = known.into_iter().flat_map(|list| list.as_bytes().split(|byte| *byte == b','));
    tags.map(<[u8]>::trim_ascii).any(|tag| tag == b"*" || strong(tag) == strong(etag.as_bytes()))
}
