//! Who judges a client's tls-crypt-v2 key: the gate, a command of the administrator's, or both. Pure.
//!
//! OpenVPN runs only the last `tls-crypt-v2-verify`. To share that line, jeton writes its script
//! below the administrator's line, with the administrator's command as the script's arguments.

use std::path::Path;

use jeton_core::profile::server::option_list::OptionList;
use jeton_core::profile::server::syntax::{ConfigOption, split_words};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::argument::{Located, located, number};

/// The name of the script through which `jeton setup` has a server ask the gate.
pub const GATE_SCRIPT: &str = "jeton-gate.sh";

/// The options that the gate needs.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct GateLines {
    /// `tls-crypt-v2-verify`, split into words. If the second word is not `gate`, only the program
    /// is kept: the arguments of other programs may be secrets. See `VpnServer::asks_gate`.
    pub command: Option<Located<Vec<String>>>,
    /// The last such line that does not run [`GATE_SCRIPT`], in the same form.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own_command: Option<Located<Vec<String>>>,
    /// What `command` does with keys that jeton did not make, if it is [`GATE_SCRIPT`] with arguments.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handover: Option<KeyHandover>,
    /// `script-security`; the default is 1, and the gate needs 2.
    pub script_security: Option<Located<u32>>,
    /// `tls-crypt-v2-max-age` of 2.7, in days.
    pub(crate) max_age_days: Option<Located<u32>>,
}

/// The command to which jeton's script hands the keys that jeton did not make.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeyHandover {
    /// It is the command in the administrator's line.
    Current,
    /// The administrator has changed or removed that line since.
    Outdated,
}

/// Returns `true` if the `words` of a command call `jeton gate`, or a script that is named like it.
pub(super) fn is_gate(words: &[String]) -> bool {
    match words {
        [_, second, ..] => second == "gate",
        [script] => script.contains("jeton") && script.contains("gate"),
        [] => false,
    }
}

pub(super) fn read(list: &OptionList) -> GateLines {
    let last = list.last(&["tls-crypt-v2-verify"]);
    let own = list.all(&["tls-crypt-v2-verify"]).rfind(|line| script_arguments(line).is_none());
    let handed_to = last.and_then(script_arguments).filter(|command| !command.is_empty());
    GateLines {
        command: last.map(without_secrets),
        own_command: own.map(without_secrets),
        handover: handed_to.map(|command| {
            let is_current = own.is_some_and(|own| words(own) == command);
            if is_current { KeyHandover::Current } else { KeyHandover::Outdated }
        }),
        script_security: number(list, "script-security"),
        max_age_days: number(list, "tls-crypt-v2-max-age"),
    }
}

fn words(line: &ConfigOption) -> Vec<Zeroizing<String>> {
    split_words(line.value().as_bytes()).unwrap_or_default()
}

/// Returns the arguments that `line` gives to jeton's script; `None` if it runs another program.
fn script_arguments(line: &ConfigOption) -> Option<Vec<Zeroizing<String>>> {
    let mut words = words(line).into_iter();
    Path::new(words.next()?.as_str()).ends_with(GATE_SCRIPT).then(|| words.collect())
}

fn without_secrets(line: &ConfigOption) -> Located<Vec<String>> {
    let words = words(line);
    let calls_gate = words.get(1).is_some_and(|second| second.as_str() == "gate");
    let kept = words.iter().take(if calls_gate { words.len() } else { 1 });
    located(line, kept.map(|word| word.as_str().to_owned()).collect())
}
