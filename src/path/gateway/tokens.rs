//! Upstream tokens: what a client puts before its datagrams after a login.
//!
//! Computed from the gateways' common key and what is committed of the login, so that every gateway, and
//! every run of one, knows them although no log holds any. Days of core version 1 have them in their logs.

use super::credentials::Credentials;
use rialto_base::types::*;
use rialto_base::wire::session::{Nonce, login_token};
use rialto_exchange::event::LoggedIn;

impl Credentials {
    /// The token of a login of session `slot`, which exists. One HMAC.
    pub(super) fn token(&self, slot: SessionSlot, generation: u32, nonces: [&Nonce; 2]) -> Token {
        login_token(&self.gateway_key, slot, &self.of(slot).grant.user, generation, nonces)
            .unwrap_or(Token::BLANK)
    }

    /// A committed login with its token.
    pub(super) fn complete(&self, slot: SessionSlot, login: &LoggedIn) -> LoggedIn {
        let nonces = [&login.client_nonce, &login.server_nonce];
        let token = match login.token {
            Token::BLANK => self.token(slot, login.generation, nonces),
            logged => logged,
        };
        LoggedIn { token, ..*login }
    }
}
