//! The page: files inside the program, so that it works without internet access.

use crate::web::http::has_tag;
use axum::body::Bytes;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use std::path::{Path, PathBuf};

/// One embedded file.
struct File {
    /// Path below the page's root, such as `trade/book.js`.
    path: &'static str,
    bytes: &'static [u8],
    /// Changes with the bytes.
    etag: &'static str,
}

// `FILES`, made of the directory `page` by build.rs.
include!(concat!(env!("OUT_DIR"), "/page.rs"));

/// What the page's documents may load: nothing from other hosts.
const POLICY: &str = "default-src 'none'; script-src 'self'; connect-src 'self'; img-src 'self' data:; \
    style-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// Where the page comes from.
#[derive(Clone, Debug, Default)]
pub enum Page {
    /// From this program.
    #[default]
    Embedded,
    /// From a directory, read at each request: for whoever works on the page.
    Directory(PathBuf),
}

impl Page {
    /// The file at `path` (`/` is `index.html`); 404 when there is none.
    pub fn answer(&self, path: &str, known: Option<&HeaderValue>) -> Option<Response> {
        let path = path.trim_start_matches('/');
        let path = if path.is_empty() { "index.html" } else { path };
        let (bytes, etag) = match self {
            Page::Embedded => {
                let file = FILES.iter().find(|file| file.path == path)?;
                (Bytes::from_static(file.bytes), Some(file.etag))
            }
            Page::Directory(root) => (read_below(root, path)?.into(), None),
        };
        if let Some(etag) = etag
            && has_tag(known, &HeaderValue::from_static(etag))
        {
            return Some((StatusCode::NOT_MODIFIED, [(header::ETAG, etag)]).into_response());
        }
        let headers = [
            (header::CONTENT_TYPE, content_type(path)),
            (header::CACHE_CONTROL, "no-cache"),
            (header::CONTENT_SECURITY_POLICY, POLICY),
            (header::REFERRER_POLICY, "no-referrer"),
        ];
        let etag = etag.map(|etag| [(header::ETAG, etag)]);
        Some((headers, etag, bytes).into_response())
    }
}

/// Only plain names: nothing outside of `root` can be named.
fn read_below(root: &Path, path: &str) -> Option<Vec<u8>> {
    let plain = |part: &str| {
        !part.starts_with('.')
            && !part.is_empty()
            && part.bytes().all(|b| b.is_ascii_alphanumeric() || b"._-".contains(&b))
    };
    if !path.split('/').all(plain) {
        return None;
    }
    std::fs::read(root.join(path)).ok()
}

fn content_type(path: &str) -> &'static str {
    match path.rsplit('.').next().unwrap_or_default() {
        "html" => "text/html; charset=utf-8",
        "js" | "mjs" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "ico" => "image/x-icon",
        "woff2" => "font/woff2",
        "json" | "webmanifest" => "application/json",
        _ => "text/plain; charset=utf-8",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_shows_what_is_in_it_and_nothing_else() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("page");
        std::fs::create_dir_all(root.join("parts")).unwrap();
        std::fs::write(root.join("index.html"), "x").unwrap();
        std::fs::write(root.join("parts/a.js"), "y").unwrap();
        std::fs::write(dir.path().join("secret"), "z").unwrap();
        let page = Page::Directory(root);
        let found = |path| page.answer(path, None).is_some();
        assert!(found("/") && found("/parts/a.js"));
        for path in ["/../secret", "/parts/../../secret", "//secret", "/parts", "/.", "/a.js"] {
            assert!(!found(path), "{path}");
        }
    }
}
