//! The files that all pages load: style sheet, scripts and logo.

use actix_web::http::header::{self, ETag, EntityTag, Header as _, IfNoneMatch};
use actix_web::{HttpRequest, HttpResponse, web};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use sha2::{Digest as _, Sha256};

/// Expands to the entry of [`ASSETS`] for a JavaScript module.
macro_rules! script {
    ($name:literal) => {
        (
            concat!("/assets/", $name),
            "text/javascript; charset=utf-8",
            include_str!(concat!("../../../../templates/admin/scripts/", $name)),
        )
    };
}

/// The files that are compiled into the program: path, content type and content.
const ASSETS: &[(&str, &str, &str)] = &[
    (
        "/assets/jeton.css",
        "text/css; charset=utf-8",
        concat!(
            include_str!("../../../../templates/palette.css"),
            include_str!("../../../../templates/admin/admin.css")
        ),
    ),
    script!("api.js"),
    script!("bulk.js"),
    script!("dialogs.js"),
    script!("dom.js"),
    script!("earlier_links.js"),
    script!("jeton.js"),
    script!("link_request.js"),
    script!("lists.js"),
    script!("new_link.js"),
    script!("outcome.js"),
    script!("owners.js"),
    script!("progress.js"),
    script!("renewal_run.js"),
    script!("renewals.js"),
    script!("revoking.js"),
    script!("settings.js"),
    script!("shown_link.js"),
    script!("sign_in.js"),
    script!("staff_plan.js"),
    script!("staff_table.js"),
    script!("steps.js"),
    script!("times.js"),
    script!("user_names.js"),
    ("/assets/mark.svg", "image/svg+xml", include_str!("../../../../templates/admin/mark.svg")),
];

pub(super) fn configure(app: &mut web::ServiceConfig) {
    for &(path, content_type, content) in ASSETS {
        let serve =
            move |request: HttpRequest| async move { respond(&request, content_type, content) };
        app.route(path, web::get().to(serve));
    }
}

/// Responds with a file, or with 304 if the browser's copy is current.
fn respond(request: &HttpRequest, content_type: &str, content: &'static str) -> HttpResponse {
    let etag = EntityTag::new_strong(BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(content)));
    let is_current = match IfNoneMatch::parse(request) {
        Ok(IfNoneMatch::Any) => true,
        Ok(IfNoneMatch::Items(tags)) => tags.iter().any(|tag| tag.weak_eq(&etag)),
        Err(_) => false,
    };
    let mut response = if is_current { HttpResponse::NotModified() } else { HttpResponse::Ok() };
    response.insert_header(ETag(etag)).insert_header((header::CACHE_CONTROL, "no-cache"));
    if is_current {
        return response.finish();
    }
    response.insert_header((header::CONTENT_TYPE, content_type)).body(content)
}
