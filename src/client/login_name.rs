//! The login name of the operator, for the audit log.

use jeton_core::token::NewUserName;

/// The variables to read the login name from, in this order. `sudo` and `doas` set the others to root.
const VARIABLES: [&str; 4] = ["SUDO_USER", "DOAS_USER", "USER", "LOGNAME"];

/// Returns the login name, if it is a valid user name. It proves nothing: a holder of the admin key
/// can use any name.
pub(crate) fn get() -> Option<NewUserName> {
    among(|variable| std::env::var(variable).ok())
}

fn among(variable: impl Fn(&str) -> Option<String>) -> Option<NewUserName> {
    VARIABLES.into_iter().filter_map(variable).find_map(|name| NewUserName::new(name).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takes_the_first_valid_name() {
        for (set, expected) in [
            ([("USER", "maria"), ("LOGNAME", "root")], Some("maria")),
            ([("USER", "a/b"), ("LOGNAME", "root")], Some("root")),
            ([("USER", "root"), ("SUDO_USER", "anna")], Some("anna")),
            ([("USER", "root"), ("DOAS_USER", "anna")], Some("anna")),
            ([("USER", "root"), ("SUDO_USER", "")], Some("root")),
            ([("USER", ""), ("LOGNAME", "..")], None),
        ] {
            let found = among(|name| Some(set.iter().find(|it| it.0 == name)?.1.to_owned()));
            assert_eq!(found.map(|name| name.to_string()).as_deref(), expected, "{set:?}");
        }
        assert_eq!(among(|_| None), None);
    }
}
