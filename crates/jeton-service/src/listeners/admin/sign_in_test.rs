//! The route of `jeton sign-in test`. Only the local socket has it, and it is not part of the API.

use actix_web::HttpRequest;
use actix_web::web::{self, Data, Json, ServiceConfig};
use jeton_api::json::sign_in::{SIGN_IN_TEST_PATH, SignInTest};
use jeton_core::token::AdminRole;

use super::enforcement::AtSocket;
use super::error::AdminError;
use super::listener::AdminListener;

pub(super) fn configure(app: &mut ServiceConfig) {
    app.service(web::resource(SIGN_IN_TEST_PATH).post(begin).get(show));
}

async fn begin(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<SignInTest>, AdminError> {
    enter(&request, &listener)?;
    Ok(Json(listener.service.sign_in.begin_test().await.map_err(AdminError::SignIn)?))
}

async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<Option<SignInTest>>, AdminError> {
    enter(&request, &listener)?;
    Ok(Json(listener.service.sign_in.latest_test()))
}

fn enter(request: &HttpRequest, listener: &AdminListener) -> Result<(), AdminError> {
    request.app_data::<AtSocket>().ok_or(AdminError::NotFound)?;
    listener.enter_with_token(request, AdminRole::Admin).map(drop)
}
