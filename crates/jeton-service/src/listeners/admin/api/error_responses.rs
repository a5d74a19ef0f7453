//! The responses of failed requests, for the API document: the statuses of each group of requests.

use std::collections::BTreeMap;

use jeton_api::json::error::ErrorBody;
use utoipa::openapi::{ContentBuilder, Ref, RefOr, Response, ResponseBuilder};
use utoipa::{IntoResponses, ToSchema};

const REQUEST: (&str, &str) = ("400", "The request is invalid; the message names the field");
const TOKEN: (&str, &str) = ("401", "There is no admin token, or it is not accepted");
const ROLE: (&str, &str) = ("403", "The role of the admin token may not do this");
const TOO_LARGE: (&str, &str) = ("413", "The body has more than 16 KiB");
const CONTENT_TYPE: (&str, &str) = ("415", "The content type is not application/json");
const PROFILES: (&str, &str) = ("500", "The profiles cannot be read");
const LEDGER: (&str, &str) = ("503", "The ledger cannot answer now");

/// The failures of a request that needs an admin token.
const READ: [(&str, &str); 3] = [REQUEST, TOKEN, LEDGER];

/// The failures of one that also has a body.
const BODY: [(&str, &str); 6] = [REQUEST, TOKEN, ROLE, TOO_LARGE, CONTENT_TYPE, LEDGER];

macro_rules! errors {
    ($($(#[$doc:meta])* $name:ident = $base:expr, $($more:expr),*;)*) => {$(
        $(#[$doc])*
        pub(super) struct $name;

        impl IntoResponses for $name {
            fn responses() -> BTreeMap<String, RefOr<Response>> {
                $base.into_iter().chain([$($more),*]).map(response).collect()
            }
        }
    )*};
}

errors! {
    /// The failures of a request that reads the ledger.
    ReadErrors = READ,;
    /// The failures of a request that needs a role, and has no body.
    RoleErrors = READ, ROLE;
    /// The failures of a login.
    LoginErrors = [REQUEST, TOO_LARGE, CONTENT_TYPE, LEDGER],
        ("403", "The password is no admin token that is accepted and may mint links");
    /// The failures of a request that reads the users.
    UserErrors = READ, PROFILES;
    /// The failures of a request for one user.
    OneUserErrors = READ, PROFILES, ("404", "There is no such user");
    /// The failures of a change of a user's settings.
    SettingErrors = BODY, PROFILES,
        ("404", "There is nothing at this path, or no such user to unbind"),
        ("409", "The date is past, no new user can have this name, or the account cannot be bound");
    /// The failures of a change of several last days.
    LastDayErrors = BODY, PROFILES, ("409", "A date is past, or no new user can have a name");
    /// The failures of a list of devices.
    DeviceListErrors = READ,
        ("404", "No device has this name"),
        ("409", "Several devices have this name");
    /// The failures of an assignment.
    OwnerErrors = BODY, PROFILES, ("409", "An assignment is wrong, so nothing was changed");
    /// The failures of a change of one device.
    DeviceErrors = BODY,
        ("404", "No device has this name"),
        ("409", "Several devices have this name");
    /// The failures of a request with a body.
    BodyErrors = BODY, ("404", "There is nothing at this path");
    /// The failures of a permission.
    PermitErrors = BODY,
        ("404", "There is nothing at this path"),
        ("409", "The name has characters that change how text is displayed; it can only be denied");
    /// The failures of a revocation.
    RevokeErrors = BODY,
        ("409", "This key signed the admin token of the request, or all devices share one TLS key");
    /// The failures of a change of the VPN servers.
    ServerErrors = BODY,
        ("404", "No VPN server has this name"),
        ("409", "The name is reserved or has a credential, the server is configured, or there are too many");
    /// The failures of a request about the ways in.
    AccessErrors = BODY,
        PROFILES,
        ("404", "No device has this name"),
        ("409", "Several devices have this name, or jeton cannot revoke the device");
    /// The failures of a plan of renewals.
    RenewalErrors = READ, ROLE, PROFILES, ("404", "No user has this name");
    /// The failures of a reminder.
    ReminderErrors = BODY,
        ("404", "No device has this name"),
        ("409", "Several devices have this name, or the service cannot email this user a reminder");
    /// The failures of a list of staff.
    StaffErrors = BODY, PROFILES, ("413", "The body has more than 8 MiB, or 32 MiB for a staff list");
    /// The failures of a record.
    RecordErrors = BODY,
        ("404", "A token is not a profile token of a trusted key, or its user has no such device"),
        ("409", "A token is expired or older than this ledger, or its user renews by signing in");
    /// The failures of a change of the cluster.
    ChangeErrors = BODY, ("409", "The members or their roles do not allow it");
    /// The failures of minting.
    MintErrors = BODY,
        ("403", "The role of the admin token may not do this, or the user may not have autologin"),
        ("404", "There is no profile to deliver, or no such device to renew"),
        ("409", "The service cannot mint or send email, the link would give no profile or is needless, or the user is a guest or renews by signing in"),
        ("500", "The profiles cannot be read, or the machine's clock is wrong"),
        ("503", "The ledger cannot answer now, or the system provides no random numbers");
}

fn response((status, description): (&str, &str)) -> (String, RefOr<Response>) {
    let body = Ref::from_schema_name(ErrorBody::name());
    let content = ContentBuilder::new().schema(Some(body)).build();
    let response = ResponseBuilder::new()
        .description(description)
        .content("application/json", content)
        .build();
    (status.to_owned(), RefOr::T(response))
}
