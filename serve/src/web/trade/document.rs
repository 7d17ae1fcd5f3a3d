//! What the OpenAPI document says of signatures.

use utoipa::openapi::OpenApi;
use utoipa::openapi::security::{ApiKey, ApiKeyValue, SecurityRequirement, SecurityScheme};

/// Name in the document, header, what stands in it.
const HEADERS: [(&str, &str, &str); 3] = [
    ("key", "X-Rialto-Key", "Name of the API key"),
    ("timestamp", "X-Rialto-Timestamp", "Seconds since 1970, within 30 s of the service's clock"),
    (
        "signature",
        "X-Rialto-Signature",
        "base64(HMAC-SHA256(secret, timestamp + METHOD + path with query + body))",
    ),
];

/// Says that each request of `document` has to be signed.
pub fn require_signature(document: &mut OpenApi) {
    let all = HEADERS
        .iter()
        .fold(SecurityRequirement::default(), |all, (name, ..)| all.add(*name, [""; 0]));
    for path in document.paths.paths.values_mut() {
        let methods =
            [&mut path.get, &mut path.post, &mut path.put, &mut path.patch, &mut path.delete];
        for operation in methods.into_iter().flatten() {
            operation.security = Some(vec![all.clone()]);
        }
    }
    let schemes = &mut document.components.get_or_insert_default().security_schemes;
    for (name, header, description) in HEADERS {
        let value = ApiKeyValue::with_description(header, description);
        schemes.insert(name.into(), SecurityScheme::ApiKey(ApiKey::Header(value)).into());
    }
}
