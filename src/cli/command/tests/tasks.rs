//! What a run of `jeton setup` leaves to the administrator.

use super::*;
use crate::host::plan::Due;
use crate::host::plan::TaskKind::*;

#[test]
fn a_run_that_changes_the_exports_and_the_url_gives_the_other_nodes_both_tasks() {
    let model = ModelMachine::new();
    let [dir, exports] = ["node", "in"].map(|name| model.machine.path(name));
    let copy = |user: &str, url: &str| {
        let text = crate::setup::tests::exports::lasting_export(user);
        model.machine.write(&format!("in/{user}.ovpn"), &text);
        let (dir, exports) = (dir.display(), exports.display());
        let line = format!("--yes --no-acme --public-url {url} --dir {dir} --profiles {exports}");
        run_setup(&model, &line, pipe()).succeeded()
    };
    assert!(copy("ann", "https://links.test").step(SetUpOtherNodes).is_none());

    model
        .machine
        .append("node/jeton.toml", "[cluster]\nlisten = '127.0.0.1:1'\naddress = '127.0.0.1:1'");
    let run = copy("bob", "https://new.test");
    assert_eq!(run.tasks(Due::Later), [SetUpOtherNodes; 2]);
    for words in ["does not share exports", "node: jeton setup --public-url https://new.test"] {
        assert!(run.screen.contains(words), "{}", run.screen);
    }
}
