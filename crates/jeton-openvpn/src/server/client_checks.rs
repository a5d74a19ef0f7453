//! Which clients a server admits: logins, checks of certificates, and rules for names. Pure.

use jeton_core::profile::server::option_list::{OptionList, plugin_checks_passwords};
use jeton_core::profile::server::syntax::{ConfigOption, RefusedLine, split_words};

use super::argument::{last_parsed, line, located, text};
use super::known::may_key_on_name;
use super::value::{LoginRules, NameRule, PeerChecks};

pub(super) fn login(list: &OptionList) -> Result<LoginRules, RefusedLine> {
    let plugin = |checks: Option<bool>| {
        list.all(&["plugin"]).find(|plugin| plugin_checks_passwords(plugin.value()) == checks)
    };
    let checker = list.last(&["auth-user-pass-verify", "management-client-auth"]);

    let names = ["verify-client-cert", "client-cert-not-required"];
    let certificates = last_parsed(list, &names, |option| match (option.name(), option.arg(0)) {
        ("client-cert-not-required", _) | (_, Some("none")) => {
            Ok((Some(option.place.clone()), true))
        }
        (_, Some("optional")) => Ok((Some(option.place.clone()), false)),
        (_, None | Some("require")) => Ok((None, false)),
        (_, Some(_)) => Err(option.refused("takes none, optional or require")),
    });
    let (certificate_optional, ignores_certificates) = certificates?.unwrap_or_default();

    let file_name = |path: &str| path.rsplit('/').next().unwrap_or(path).to_owned();
    Ok(LoginRules {
        checker: checker
            .or_else(|| plugin(Some(true)))
            .map(|option| located(option, option.name().to_owned())),
        unknown_plugin: plugin(None).map(|option| located(option, file_name(option.value()))),
        one_time_code: list
            .all(&["plugin"])
            .find(|plugin| expects_code(plugin))
            .map(|plugin| plugin.place.clone()),
        password_optional: line(list, "auth-user-pass-optional"),
        certificate_optional,
        ignores_certificates,
        username_as_common_name: line(list, "username-as-common-name"),
        generates_tokens: line(list, "auth-gen-token"),
    })
}

/// Returns `true` if `plugin` expects the answer to a `static-challenge`.
///
/// openvpn-plugin-auth-pam takes a service, and then pairs of a prompt and its answer, in which `OTP`
/// stands for the code. openvpn-otp has a setting. OpenVPN splits a single argument into words.
fn expects_code(plugin: &ConfigOption) -> bool {
    let mut words: Vec<_> = plugin.args().skip(1).collect();
    let split;
    if let [only] = words.as_slice() {
        split = split_words(only.as_bytes()).unwrap_or_default();
        words = split.iter().map(|word| word.as_str()).collect();
    }

    let mut answers = words.iter().skip(2).step_by(2);
    let is_pam = plugin.value().rsplit('/').next().is_some_and(|name| name.contains("pam"));
    (is_pam && answers.any(|answer| answer.contains("OTP"))) || words.contains(&"password_is_cr=1")
}

pub(super) fn peer(list: &OptionList) -> Result<PeerChecks, RefusedLine> {
    let fingerprints = |name: &str| {
        let first = list.options.iter().find(|option| option.name() == name)?;
        // Whatever else is in the block may be a secret.
        let mut listed = list.fingerprints(name);
        listed.retain(|line| line.split(':').all(|byte| byte.len() == 2) && line.contains(':'));
        Some(located(first, listed))
    };

    let x509_name = last_parsed(list, &["verify-x509-name"], |option| {
        match option.arg(1).unwrap_or("subject") {
            part @ ("subject" | "name" | "name-prefix") => {
                Ok(located(option, (option.value().to_owned(), part.to_owned())))
            }
            _ => Err(option.refused("takes subject, name or name-prefix after the name")),
        }
    });

    let usage = last_parsed(list, &["remote-cert-eku", "remote-cert-tls"], |option| {
        let usage = match (option.name(), option.value()) {
            ("remote-cert-eku", usage) => usage,
            (_, "client") => "TLS Web Client Authentication",
            (_, "server") => "TLS Web Server Authentication",
            _ => return Err(option.refused("takes client or server")),
        };
        Ok(located(option, usage.to_owned()))
    });

    let key_usage = list.last(&["remote-cert-ku", "remote-cert-tls"]).map(|option| {
        let bits = |hex: &str| u32::from_str_radix(hex.trim_start_matches("0x"), 16).ok();
        located(option, option.args().filter_map(bits).collect::<Vec<_>>())
    });

    let fields = list.last(&["x509-username-field"]).filter(|option| !is_common_name(option));
    Ok(PeerChecks {
        fingerprints: fingerprints("peer-fingerprint"),
        issuer_fingerprints: fingerprints("verify-hash"),
        x509_name: x509_name?,
        username_fields: fields.map(|line| located(line, line.args().map(str::to_owned).collect())),
        extended_key_usage: usage?,
        key_usage,
        ns_cert_type: text(list, "ns-cert-type"),
        script: line(list, "tls-verify"),
    })
}

fn is_common_name(fields: &ConfigOption) -> bool {
    fields.arg(1).is_none() && matches!(fields.value(), "CN" | "cn" | "commonName")
}

pub(super) fn name_rules(list: &OptionList) -> Vec<NameRule> {
    let is_rule = |option: &&ConfigOption| match option.name() {
        "plugin" => plugin_checks_passwords(option.value()) != Some(false),
        // With an interval of 0 the server only reads the file, which then holds fixed addresses.
        "ifconfig-pool-persist" => option.arg(1) == Some("0"),
        "x509-username-field" => !is_common_name(option),
        name => may_key_on_name(name),
    };
    let rule = |option: &ConfigOption| NameRule {
        program: admitting_program(option),
        option: option.name().to_owned(),
        place: option.place.clone(),
    };
    list.options.iter().filter(is_rule).map(rule).collect()
}

/// Returns the program of a script that has to admit each client.
fn admitting_program(option: &ConfigOption) -> Option<String> {
    if !matches!(option.name(), "auth-user-pass-verify" | "client-connect" | "tls-verify") {
        return None;
    }
    let words = split_words(option.value().as_bytes()).ok()?;
    words.first().map(|word| word.as_str().to_owned())
}
