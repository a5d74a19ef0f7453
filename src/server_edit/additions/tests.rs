use super::*;
use crate::host::sandbox::UnitSandbox;

fn server_in(dir: &Path) -> VpnServer {
    VpnServer { file: dir.join("server.conf"), directory: dir.into(), ..VpnServer::default() }
}

fn sandboxed(properties: &str) -> Confinement {
    Confinement { sandbox: UnitSandbox::parse(properties), ..Confinement::default() }
}

#[test]
fn leaves_out_a_socket_that_the_server_cannot_create() {
    let server = server_in(Path::new("/etc"));
    let rule = "/etc/jeton-sockets/jeton-server.sock rw,".to_owned();
    for (confinement, expected) in [
        (sandboxed("ProtectSystem=yes"), None),
        (
            Confinement { command_line: vec!["management".into()], ..sandboxed("") },
            Some(LeftOut::CommandLine("management")),
        ),
        (Confinement { starting_user: StartingUser::Other(970), ..sandboxed("") }, None),
        (
            Confinement { starting_user: StartingUser::Unknown, ..sandboxed("") },
            Some(LeftOut::UnknownUser),
        ),
        (sandboxed("ProtectSystem=strict"), Some(LeftOut::ReadOnly("/etc".into()))),
        (Confinement { has_apparmor: true, ..sandboxed("") }, Some(LeftOut::AppArmorRule(rule))),
        (
            Confinement { has_selinux: true, ..sandboxed("ReadOnlyPaths=/run") },
            Some(LeftOut::SelinuxSocket),
        ),
    ] {
        let chooser = LineChooser { server: &server, confinement: &confinement };
        assert_eq!(chooser.socket().err(), expected);
    }
}

#[test]
fn gives_the_directory_of_the_socket_to_the_user_who_starts_the_server() {
    let server = server_in(Path::new("/etc"));
    for (starting_user, expected) in
        [(StartingUser::Root, None), (StartingUser::Other(970), Some(970))]
    {
        let confinement = Confinement { starting_user, ..sandboxed("") };
        let lines = LineChooser { server: &server, confinement: &confinement }.socket().unwrap();
        assert!(
            matches!(lines[0].file, Some(NamedFile::SocketDir { owner, .. }) if owner == expected)
        );
    }
}

#[test]
fn leaves_out_a_gate_that_could_refuse_everyone() {
    let server = server_in(Path::new("/etc"));
    for (confinement, expected) in [
        (sandboxed("ProtectSystem=strict"), None),
        (sandboxed("NoExecPaths=/etc"), Some(LeftOut::NotExecutable("/etc".into()))),
        (sandboxed("InaccessiblePaths=/dev/shm"), Some(LeftOut::ReadOnly("/dev/shm".into()))),
        (Confinement { has_apparmor: true, ..sandboxed("") }, Some(LeftOut::AppArmorProgram)),
        (Confinement { has_selinux: true, ..sandboxed("") }, Some(LeftOut::SelinuxTmpDir)),
    ] {
        let chooser = LineChooser { server: &server, confinement: &confinement };
        assert_eq!(chooser.gate().err(), expected);
    }
}

/// With `crl-verify`, OpenVPN forgets the CRLs of `capath`.
#[test]
fn adds_no_crl_file_beside_the_crls_in_a_ca_directory() {
    let temp = tempfile::tempdir().unwrap();
    let file = temp.path().join("server.conf");
    fs::write(&file, "server 10.8.0.0 255.255.255.0\ncapath .\n").unwrap();
    let server = VpnServer::read(&file).unwrap();
    let chooser = LineChooser { server: &server, confinement: &Confinement::default() };
    assert_eq!(chooser.crl().err(), None);

    fs::write(temp.path().join("0123abcd.r0"), "").unwrap();
    assert_eq!(chooser.crl().err(), Some(LeftOut::CaPath));
}

#[test]
fn names_no_existing_file_that_lacks_a_crl() {
    let temp = tempfile::tempdir().unwrap();
    let server = server_in(temp.path());
    let chooser = LineChooser { server: &server, confinement: &Confinement::default() };
    assert_eq!(chooser.crl().err(), None);

    fs::write(temp.path().join(CRL), "").unwrap();
    assert_eq!(chooser.crl().err(), Some(LeftOut::NotACrl(temp.path().join(CRL))));
}
