//! Receives the search form of a list. The form is posted, because a reader may paste a link into it,
//! and an address would end up in the browser's history and in the log of a proxy.

use actix_web::web::Payload;
use actix_web::{HttpRequest, HttpResponse};
use jeton_net::http_server::body::read_form;

use super::error::PageError;
use super::link::{link, section_at};
use super::response::see_other;
use super::search::{check_length, instead_of_link};
use crate::listeners::admin::error::AdminError;

/// Redirects to the list with the fields of the form. This needs no session, because it reads nothing.
pub(super) async fn submit(request: HttpRequest, body: Payload) -> Result<HttpResponse, PageError> {
    let section = section_at(request.path()).ok_or(PageError::NotFound)?;
    let fields: Vec<(String, String)> =
        read_form(&request, body.into_inner()).await.map_err(AdminError::of_body)?;
    let typed = fields.iter().find(|(name, _)| name == "q").map_or("", |(_, text)| text.trim());
    // A link is found whatever its state, and whatever the other fields say.
    if let Some(search) = instead_of_link(typed) {
        return Ok(see_other(&link(section.path, &[("state", "all"), ("q", &search)])));
    }

    check_length(typed, section)?;
    let is_word = |name: &str| name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
    let others = fields.iter().filter(|(name, _)| name != "q" && is_word(name));
    let others = others.map(|(name, value)| (name.as_str(), value.as_str()));
    let query: Vec<_> = [("q", typed)].into_iter().chain(others).collect();
    Ok(see_other(&link(section.path, &query)))
}
