//! What an error is about: a field of the request, beside which a form shows it, or one user, whom a
//! run over many users skips. Pure.

use jeton_access::people::PeopleError;
use jeton_api::json::error::FieldError;
use jeton_core::profile::ProfileError;

use super::error::AdminError;
use super::request_fault::RequestFault;

impl AdminError {
    /// Returns `true` if the cause lies with the user or device, so that the same request may succeed
    /// for another.
    pub(super) const fn concerns_one_user(&self) -> bool {
        matches!(
            self,
            Self::Withheld(_)
                | Self::Dead(_)
                | Self::NeedAutologin
                | Self::NoProfile(_)
                | Self::People(_)
        )
    }

    /// Returns the field that caused this error, with a message for the person who filled it in.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most errors are about no field")]
    pub(super) fn field(&self) -> Option<FieldError> {
        let (name, message) = match self {
            Self::Request(RequestFault::Field { name, what, .. }) => {
                (name.as_str(), format!("this {what}"))
            }
            Self::Request(RequestFault::Invalid { name, cause, .. }) => {
                (name.as_str(), cause.clone())
            }
            Self::Request(RequestFault::NoAddress { name, .. }) => {
                (*name, "enter one email address, such as alice@example.com".to_owned())
            }
            Self::Request(RequestFault::User(error)) | Self::UnsafeName(error) => {
                ("user", error.to_string())
            }
            Self::NoProfile(ProfileError::NameTooLong { len_max, .. }) => {
                let limit = format!("use at most {len_max} characters");
                ("user", format!("the name is too long: {limit}, or fewer if they are not ASCII"))
            }
            Self::NeedAutologin => {
                ("profile_type", "an admin must first allow Autologin for this user".to_owned())
            }
            Self::People(PeopleError::PastDate(_)) => {
                ("until", "this day has passed; to end access now, block the user".to_owned())
            }
            Self::People(PeopleError::Adoption(error)) => ("account", error.to_string()),
            _ => return None,
        };
        Some(FieldError { name: name.to_owned(), message })
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::token::{UnixSeconds, UserName};

    use super::*;

    #[test]
    fn names_a_field_only_if_another_value_would_help() {
        let too_long = ProfileError::NameTooLong { user: UserName::doctor(), len_max: 55 };
        for (error, name) in [
            (AdminError::NoProfile(too_long), Some("user")),
            (PeopleError::PastDate(UnixSeconds::new(1)).into(), Some("until")),
            (AdminError::NoSigningKey, None),
        ] {
            assert_eq!(error.field().map(|field| field.name).as_deref(), name, "{error}");
        }
    }
}
