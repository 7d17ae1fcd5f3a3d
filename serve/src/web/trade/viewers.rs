//! Keys of those who ask for market data.

use super::Trading;
use super::keys::Credentials;
use crate::web::entitlements::Signatures;
use crate::web::http::Problem;
use axum::http::HeaderMap;
use rialto_base::clock::Clock;
use std::sync::Arc;

impl Signatures for Trading {
    fn key(
        &self,
        method: &str,
        path: &str,
        headers: &HeaderMap,
    ) -> Result<Option<Arc<str>>, Problem> {
        // Stock clients for Alpaca sign nothing: no other path takes a secret.
        if path.starts_with("/v2/") {
            let has_secret = headers.contains_key("apca-api-key-id");
            let caller = has_secret.then(|| self.keys.check_secret(headers)).transpose()?;
            return Ok(caller.map(|caller| caller.key));
        }
        let Ok(credentials) = Credentials::of(headers) else { return Ok(None) };
        let signed = (method, path, &b""[..]);
        let caller = self.keys.check(credentials, signed, self.clock.wall())?;
        Ok(Some(caller.key))
    }
}
