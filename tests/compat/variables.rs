//! Scripts have `JETON_*` variables of their own.

use snapbox::cmd::{Command, cargo_bin};

#[test]
fn an_unknown_variable_fails_a_command_only_if_it_is_a_typing_error() {
    let home = tempfile::tempdir().unwrap();
    let jeton = |arguments: &str| {
        let command = Command::new(cargo_bin!("jeton")).env_clear().current_dir(home.path());
        command.args(arguments.split(' '))
    };
    jeton("init --demo").assert().success();
    for arguments in ["mint --user alice", "config check"] {
        let own = ["JETON_VERSION", "JETON_BIN", "JETON_ADMIN_TOKEN"];
        let done = jeton(arguments).envs(own.map(|name| (name, "s3cret"))).assert().success();
        let stderr = String::from_utf8_lossy(&done.get_output().stderr);
        for name in own {
            let warning = format!("warning: {name}: no setting has this name");
            assert_eq!(stderr.matches(&warning).count(), 1, "{stderr}");
        }
        assert!(!stderr.contains("s3cret"), "{stderr}");

        let done = jeton(arguments).env("JETON_PUBLIC_ULR", "x").assert().code(1);
        let stderr = String::from_utf8_lossy(&done.get_output().stderr);
        assert!(stderr.contains("did you mean JETON_PUBLIC_URL?"), "{stderr}");
    }
}
