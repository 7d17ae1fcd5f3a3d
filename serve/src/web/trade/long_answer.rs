//! The answer to a request that changes many orders. Such a request runs on the thread that carries orders, so its answer must not be
//! written there. Requests that only read have a thread of their own (`http::queries`).

use axum::Json;
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use std::panic::resume_unwind;

/// What `build` returns, as JSON. It runs on another thread.
pub async fn long_answer<T: Serialize>(build: impl FnOnce() -> T + Send + 'static) -> Response {
    let written = tokio::task::spawn_blocking(move || Json(build()).into_response()).await;
    // Only the end of its runtime cancels the task, and that ends this one too.
    written.unwrap_or_else(|error| resume_unwind(error.into_panic()))
}
