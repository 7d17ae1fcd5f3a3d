//! What stands behind the `?` of a request.

use super::Problem;
use axum::extract::{FromRequestParts, Query};
use axum::http::request::Parts;
use serde::de::{DeserializeOwned, Error, Visitor, value};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};

/// Words with which APIs choose, order or convert rows. Other unknown names are ignored, such as those that get past a cache.
const MEANINGFUL: &str = "account adjusted after aggressor asof at before begin count currency cursor date day days depth \
    direction end feed filter from granularity group id interval last level levels limit match max min next offset order \
    page period price range resolution seq side since size skip sort start status symbol symbols till time timeframe to type \
    until";

/// As [`Query`], but a fault in it is a [`Problem`].
#[derive(Clone, Copy, Debug)]
pub struct Params<T>(pub T);

impl<S: Send + Sync, T: DeserializeOwned + Send> FromRequestParts<S> for Params<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Params<T>, Problem> {
        match Query::<T>::from_request_parts(parts, state).await {
            Ok(Query(params)) => Ok(Params(params)),
            Err(error) => Err(Problem::bad_request(error.body_text())),
        }
    }
}

/// As [`Params`], but it refuses a parameter that the structure `T` does not have if it seems to mean something: the
/// answer would not be the one that the client wants. `T` has no flattened field.
#[derive(Clone, Copy, Debug)]
pub struct Strict<T>(pub T);

/// For [`Strict`] on a route without parameters.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct NoParams {}

impl<S: Send + Sync, T: DeserializeOwned + Send> FromRequestParts<S> for Strict<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Strict<T>, Problem> {
        let StrictBoth(params, NoParams {}) = StrictBoth::from_request_parts(parts, state).await?;
        Ok(Strict(params))
    }
}

/// As [`Strict`], for parameters in two structures.
#[derive(Clone, Copy, Debug)]
pub struct StrictBoth<A, B>(pub A, pub B);

impl<S: Send + Sync, A, B> FromRequestParts<S> for StrictBoth<A, B>
where
    A: DeserializeOwned + Send,
    B: DeserializeOwned + Send,
{
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let Params(sent) =
            Params::<Vec<(String, String)>>::from_request_parts(parts, state).await?;
        let mut names: [&[&str]; 2] = [&[]; 2];
        // They always fail, when they have noted the names.
        let _ = A::deserialize(FieldNames(&mut names[0]));
        let _ = B::deserialize(FieldNames(&mut names[1]));
        let known = &names.concat();
        let is_unknown =
            |name: &&String| !known.contains(&name.as_str()) && means_something(name, known);
        if let Some(name) = sent.iter().map(|(name, _)| name).find(is_unknown) {
            let known = if known.is_empty() { "none".into() } else { known.join(", ") };
            let detail = format!("there is no parameter {name:?}; this route takes {known}");
            return Err(Problem::bad_request(detail));
        }
        let Params(one) = Params::from_request_parts(parts, state).await?;
        let Params(other) = Params::from_request_parts(parts, state).await?;
        Ok(StrictBoth(one, other))
    }
}

/// True for `since`, `start_time`, `endDate`, and for a misspelling of a `known` name such as `resoltion`.
fn means_something(name: &str, known: &[&str]) -> bool {
    let first = name.split(|c: char| !c.is_ascii_lowercase()).next().unwrap_or_default();
    let is_word = |word: &str| word == first || word.eq_ignore_ascii_case(name);
    let begins_alike = |known: &&str| known.get(..3).is_some_and(|head| name.starts_with(head));
    MEANINGFUL.split_whitespace().any(is_word) || known.iter().any(begins_alike)
}

/// Notes the names of the fields that a structure asks for.
struct FieldNames<'a>(&'a mut &'static [&'static str]);

impl<'de> Deserializer<'de> for FieldNames<'_> {
    type Error = value::Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, value::Error> {
        Err(Error::custom("there is no value"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, value::Error> {
        *self.0 = fields;
        self.deserialize_any(visitor)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct
        seq tuple tuple_struct map enum identifier ignored_any
    }
}
