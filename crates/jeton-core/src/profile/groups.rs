//! The value of `tls-groups`, in the syntax of OpenSSL 3.5. Pure.
//!
//! `:` separates groups, and `/` ranks them. Before a name, `?` allows an unknown group, `*` asks
//! for a key share, and `-` takes the group out. `DEFAULT` stands for the library's own list.
//!
//! Source: SSL_CTX_set1_groups_list(3), and `set_openssl_tls_groups` in the core of OpenVPN 3.

use super::clients::Clients;

/// The beginnings of the names of groups, in lower case.
const FAMILIES: &[&str] =
    &["brainpool", "ffdhe", "mlkem", "p-", "prime", "secp", "sect", "x25519", "x448"];

const DEFAULT: &str = "default";

/// Returns one spelling for all names of the group in `word`.
fn name(word: &str) -> String {
    match word.trim_start_matches(['?', '*', '-']).to_ascii_lowercase().as_str() {
        "prime256v1" | "p-256" => "secp256r1",
        "p-384" => "secp384r1",
        "p-521" => "secp521r1",
        other => other,
    }
    .to_owned()
}

fn is_known(name: &str) -> bool {
    name == DEFAULT || FAMILIES.iter().any(|family| name.starts_with(family))
}

/// Returns `true` for a group that OpenSSL had before it had post-quantum groups.
fn is_classic(name: &str) -> bool {
    is_known(name) && name != DEFAULT && !name.contains("mlkem")
}

/// Returns the groups that `list` allows, in lower case; `None` if it includes the library's own.
pub fn allowed(list: &str) -> Option<Vec<String>> {
    let mut names = Vec::new();
    for word in list.split([':', '/']).filter(|word| !word.is_empty()) {
        let name = name(word);
        if word.trim_start_matches(['?', '*']).starts_with('-') {
            names.retain(|earlier| *earlier != name);
        } else if name == DEFAULT {
            return None;
        } else {
            names.push(name);
        }
    }
    Some(names)
}

/// Returns a value with which the most clients offer a group among the `allowed` ones.
pub fn portable(allowed: &[String]) -> String {
    let has_classic = allowed.iter().any(|name| is_classic(name));
    let usable = allowed.iter().filter(|name| is_classic(name) || !has_classic);
    // Before OpenSSL 3.5, and in the core of OpenVPN 3, the letter case counts.
    let spelled = |name: &String| match name.strip_prefix("brainpoolp") {
        Some(rest) => format!("brainpoolP{rest}"),
        None if name.starts_with('x') => name.to_ascii_uppercase(),
        None => name.clone(),
    };
    usable.map(spelled).collect::<Vec<_>>().join(":")
}

/// Returns the clients that refuse `list`.
///
/// OpenVPN 2 passes the list to its OpenSSL, whose version jeton does not know. The core of
/// OpenVPN 3 skips each word that is not the bare name of a classic group, and fails without any.
pub(super) fn refusal(list: &str) -> Clients {
    let words = || list.split([':', '/']);
    let is_optional = |word: &str| word.trim_start_matches(['*', '-']).starts_with('?');
    let is_bare = |word: &str| !word.contains(['?', '*', '/']) && !word.starts_with('-');
    if !words().all(|word| is_known(&name(word)) || is_optional(word))
        || !words().any(|word| is_known(&name(word)))
    {
        Clients::ALL
    } else if list.split(':').any(|word| is_bare(word) && is_classic(&name(word))) {
        Clients::NONE
    } else {
        Clients::CONNECT
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn knows_which_clients_refuse_a_list_of_groups() {
        for (list, clients) in [
            ("X25519:P-384", Clients::NONE),
            ("?X25519MLKEM768:X25519", Clients::NONE),
            ("?nosuch:secp384r1", Clients::NONE),
            ("X25519MLKEM768", Clients::CONNECT),
            ("DEFAULT", Clients::CONNECT),
            ("DEFAULT:-X448", Clients::CONNECT),
            ("?*X25519MLKEM768/*X25519", Clients::CONNECT),
            ("X25519:nosuch", Clients::ALL),
            ("?nosuch", Clients::ALL),
            ("X25519::X448", Clients::ALL),
        ] {
            assert_eq!(refusal(list), clients, "{list}");
        }
    }

    #[test]
    fn spells_the_allowed_groups_so_that_the_most_clients_take_them() {
        for (list, expected) in [
            ("*P-521/?x448", Some("secp521r1:X448")),
            ("SecP384r1MLKEM1024:brainpoolP256r1", Some("brainpoolP256r1")),
            ("?nosuch:prime256v1:X25519:-P-256", Some("X25519")),
            ("SecP384r1MLKEM1024", Some("secp384r1mlkem1024")),
            ("X448:default", None),
        ] {
            assert_eq!(allowed(list).map(|names| portable(&names)).as_deref(), expected, "{list}");
        }
    }
}
