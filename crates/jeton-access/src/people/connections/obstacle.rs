//! Why jeton cannot close the tunnels of a server, and how long they can last. Pure.

use jeton_api::json::enforcement::RevokedBy;
use jeton_core::text::counted;
use jeton_openvpn::management::ManagementError;
use jeton_openvpn::server::{ServerFault, ServerFaultKind, VpnServer};

/// The remedy for a lack of permissions.
pub(crate) const AS_ROOT: &str =
    "run `jeton enforce` as root: systemctl enable --now jeton-enforce";

const SOCKET_IN_CONTAINER: &str =
    "give the server `management /run/openvpn.sock unix`, and restart its container";
const PASS_THROUGH: &str =
    "if the other program has a pass-through socket, name that in `openvpn.management`";

/// Explains an `error` of the management interface. Returns a remark if the server has no usable
/// interface, and otherwise a fault. `is_running` says whether the server's process was found.
pub(crate) fn explain(
    error: &ManagementError,
    server: &VpnServer,
    revoked_by: RevokedBy,
    is_running: bool,
) -> Result<String, ServerFault> {
    let remark = |remedy: &str| {
        let lifetime = tunnel_lifetime(server, revoked_by);
        Ok(format!("a tunnel that is up can last {lifetime}: {error}; {remedy}"))
    };
    let fault = |remedy: &str| {
        let cause = format!("it refuses new connections, but no client was disconnected: {error}");
        Err(ServerFault::new(ServerFaultKind::Passing, &cause, remedy))
    };

    let is_from_settings =
        server.management.as_ref().is_some_and(|line| line.value.is_from_settings);
    match error {
        ManagementError::Missing if server.mounted_at.is_some() => remark(SOCKET_IN_CONTAINER),
        ManagementError::InContainer => remark(SOCKET_IN_CONTAINER),
        ManagementError::Reserved => {
            remark(&format!("a restart of the server closes the tunnel; {PASS_THROUGH}"))
        }
        ManagementError::NotRunning if is_from_settings => fault(
            "start the program whose socket `openvpn.management` names, or correct that setting",
        ),
        ManagementError::Missing => {
            let name = server.file.file_stem().unwrap_or_default().display();
            remark(&format!(
                "add `management /run/openvpn-server/{name}.sock unix`, and restart the server"
            ))
        }
        ManagementError::Unusable(_) => remark("a restart of the server closes the tunnel"),
        ManagementError::OtherServer => {
            remark("give each server a `management` socket of its own, and restart them")
        }
        ManagementError::NotRunning if is_running => remark("restart the server"),
        ManagementError::NotRunning => remark("if the server runs, restart it"),
        ManagementError::Busy => fault(&format!(
            "close that program; jeton then disconnects the clients; {PASS_THROUGH}"
        )),
        ManagementError::Denied => fault(AS_ROOT),
        ManagementError::Password => fault("put the password there again, or restart the server"),
        ManagementError::Answer(_) | ManagementError::Io(_) => fault("see the log of the server"),
    }
}

/// Returns how long the tunnel of a revoked device can last. The server checks the certificate at
/// each renegotiation, but asks the gate only once.
pub(crate) fn tunnel_lifetime(server: &VpnServer, revoked_by: RevokedBy) -> String {
    if revoked_by != RevokedBy::Certificate || server.reneg_seconds == 0 {
        return "until its client connects again".to_owned();
    }
    let seconds = u64::from(server.reneg_seconds) + u64::from(server.transition_seconds);
    match seconds {
        0..7_200 => counted(seconds.div_ceil(60), "minute"),
        7_200.. => counted(seconds.div_ceil(3_600), "hour"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(lines: &str) -> VpnServer {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, format!("tls-server\n{lines}\n")).unwrap();
        VpnServer::read(file.path()).unwrap()
    }

    #[test]
    fn a_socket_that_may_work_later_is_a_fault() {
        for (error, is_fault) in [
            (ManagementError::Missing, false),
            (ManagementError::InContainer, false),
            (ManagementError::Reserved, false),
            (ManagementError::NotRunning, false),
            (ManagementError::Unusable(""), false),
            (ManagementError::OtherServer, false),
            (ManagementError::Busy, true),
            (ManagementError::Denied, true),
            (ManagementError::Password, true),
            (ManagementError::Answer(""), true),
        ] {
            let explained = explain(&error, &VpnServer::default(), RevokedBy::Certificate, true);
            assert_eq!(explained.is_err(), is_fault, "{error:?}");
        }

        let mut server = server("management /run/socket unix");
        server.management.as_mut().unwrap().value.is_from_settings = true;
        explain(&ManagementError::NotRunning, &server, RevokedBy::Certificate, true).unwrap_err();
    }

    #[test]
    fn a_tunnel_lasts_until_the_server_checks_the_certificate_again() {
        for (revoked_by, reneg_seconds, expected) in [
            (RevokedBy::TlsKey, 60, "until its client connects again"),
            (RevokedBy::Certificate, 0, "until its client connects again"),
            (RevokedBy::Certificate, 1, "2 minutes"),
            (RevokedBy::Certificate, 7_139, "120 minutes"),
            (RevokedBy::Certificate, 7_140, "2 hours"),
            (RevokedBy::Certificate, 7_141, "3 hours"),
        ] {
            let server = server(&format!("reneg-sec {reneg_seconds}\ntran-window 60"));
            assert_eq!(tunnel_lifetime(&server, revoked_by), expected);
        }
    }
}
