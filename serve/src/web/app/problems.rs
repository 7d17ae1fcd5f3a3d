//! What the OpenAPI document says of errors, the same for all routes.

use utoipa::openapi::path::Operation;
use utoipa::openapi::response::ResponseBuilder;
use utoipa::openapi::{ContentBuilder, OpenApi, Ref, RefOr};

const JSON: &str = "application/json";
/// How listeners send a [`crate::web::http::Problem`].
const PROBLEM: &str = "application/problem+json";

/// Gives all errors of a document their content type, and each operation those that every route has: too many
/// requests, or one that is too slow or not understood.
pub fn complete(document: &mut OpenApi) {
    for path in document.paths.paths.values_mut() {
        let methods =
            [&mut path.get, &mut path.post, &mut path.put, &mut path.patch, &mut path.delete];
        methods.into_iter().flatten().for_each(complete_operation);
    }
}

fn complete_operation(operation: &mut Operation) {
    let responses = &mut operation.responses.responses;
    for (status, response) in responses.iter_mut() {
        if let RefOr::T(response) = response
            && status.starts_with(['4', '5'])
            && let Some(content) = response.content.shift_remove(JSON)
        {
            response.content.insert(PROBLEM.into(), content);
        }
    }
    let body = ContentBuilder::new().schema(Some(Ref::from_schema_name("Problem"))).build();
    let refused = ResponseBuilder::new().description("Refused").content(PROBLEM, body).build();
    responses.entry("4XX".into()).or_insert(refused.into());
}
