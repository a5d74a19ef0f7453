//! Within a crate, imports go down, and the files of a module form no circle. The compiler checks
//! that between the crates.

use std::collections::BTreeSet;

use super::imports::Imports;
use super::source::{CRATES, Names, Source, planted};

/// Modules by layer, the lowest first. A module may import from lower layers, and from the modules
/// of its own layer that are named after it.
type Layers = [&'static [(&'static str, &'static [&'static str])]];

/// The directories that have layers, each with its crate.
const LAYERED: [(&str, &str, &Layers); 11] = [
    ("jeton-access", "", ACCESS),
    ("jeton-api", "", API),
    ("jeton-core", "", CORE),
    ("jeton-ledger", "raft/", RAFT_LAYERS),
    ("jeton-mint", "", MINT),
    ("jeton-openvpn", "", OPENVPN),
    ("jeton-redeem", "", REDEEM),
    ("jeton-service", "", SERVICE),
    ("jeton-service", "listeners/", LISTENERS),
    ("jeton", "", PROGRAM),
    ("jeton", "setup/", SETUP),
];

const CORE: &Layers = &[
    &[("text", &[])],
    &[("token", &[])],
    &[("os", &[]), ("x509", &[])],
    &[("keyring", &[]), ("profile", &[])],
    &[("failure", &[]), ("problem", &["failure"]), ("openapi", &[])],
    &[("lib", &[])],
];

const MINT: &Layers = &[
    &[("keys", &[]), ("qr", &[]), ("time", &[])],
    &[("expiry", &[]), ("minter", &[])],
    &[("permission", &[]), ("terminal", &[]), ("users_file", &[])],
    &[("inspection", &[]), ("link_args", &[]), ("link_text", &[])],
    &[("cli", &[])],
    &[("lib", &[])],
];

const OPENVPN: &Layers = &[
    &[("server", &[])],
    &[("client", &[]), ("pki", &[]), ("management", &[])],
    &[("findings", &[]), ("probe", &[])],
    &[("lib", &[])],
];

const REDEEM: &Layers = &[
    &[("digest_cache", &[]), ("reason", &[]), ("wait_queue", &[])],
    &[("ca", &[]), ("presence", &[])],
    &[("issuing", &[])],
    &[("redeemer", &[])],
    &[("lib", &[])],
];

const API: &Layers =
    &[&[("names", &[]), ("texts", &[])], &[("json", &[])], &[("mint", &[])], &[("lib", &[])]];

const ACCESS: &Layers = &[
    &[("activity", &[]), ("error", &[])],
    &[("people", &[])],
    &[("enforce", &[])],
    &[("access", &[])],
    &[("lib", &[])],
];

const SERVICE: &Layers = &[
    &[("jobs", &[]), ("sign_in", &[])],
    &[("service", &[])],
    &[("listeners", &[])],
    &[("node", &[])],
    &[("lib", &[])],
];

const LISTENERS: &Layers = &[&[("public", &[]), ("admin", &[]), ("cluster", &[])], &[("mod", &[])]];

const PROGRAM: &Layers = &[
    &[("client", &[])],
    &[("mailing", &[])],
    &[("host", &[])],
    &[("grant", &[])],
    &[("recovery", &[])],
    &[("init", &[])],
    &[("server_edit", &[])],
    &[("diagnose", &[])],
    &[("dialog", &[])],
    &[("setup", &[])],
    &[("cluster", &[])],
    &[("setup_run", &[])],
    &[("alerts", &[]), ("backup", &[]), ("staff", &[])],
    &[("cli", &[])],
    &[("lib", &[])],
];

const SETUP: &Layers = &[
    &[("certificate_choice", &[]), ("ledger_query", &[]), ("changes", &[]), ("decide", &[])],
    &[("exports", &[])],
    &[("request", &[])],
    &[("ca", &[])],
    &[("observe", &[])],
    &[("plan", &[])],
    &[("apply", &[]), ("undo", &[])],
    &[("mod", &[])],
];

const RAFT_LAYERS: &Layers = &[
    &[("runtime", &[])],
    &[("types", &[])],
    &[("store", &[])],
    &[("peers", &[])],
    &[("spend", &[]), ("members", &["spend"])],
    &[("node", &[])],
    &[("life", &[])],
    &[("mod", &[])],
];

/// Returns the module of `directory` that the file `path` is in.
fn module<'a>(directory: &str, path: &'a str) -> Option<&'a str> {
    path.strip_prefix(directory)?.split(['/', '.']).next()
}

/// Returns the layer of a module, and what it may import from that layer.
fn place(layers: &Layers, module: &str) -> (usize, &'static [&'static str]) {
    let mut all =
        layers.iter().enumerate().flat_map(|(at, layer)| layer.iter().map(move |one| (at, one)));
    let (at, (_, beside)) = all
        .find(|(_, (name, _))| *name == module)
        .unwrap_or_else(|| panic!("the module {module} has no layer"));
    (at, beside)
}

/// Returns the imports between modules of `directory` that do not go down.
fn upward(sources: &[Source], directory: &str, layers: &Layers) -> Vec<String> {
    let is_upward = |(from, to): &(&str, &str)| {
        let (Some(from), Some(to)) = (module(directory, from), module(directory, to)) else {
            return false;
        };
        let (own, beside) = place(layers, from);
        from != to && place(layers, to).0 >= own && !beside.contains(&to)
    };
    let imports = Imports::with_re_exports(sources).into_iter();
    imports.filter(is_upward).map(|(from, to)| format!("{from} imports {to}")).collect()
}

#[test]
fn imports_go_down_only() {
    let found = LAYERED.map(|(name, directory, layers)| upward(&CRATES[name], directory, layers));
    assert_eq!(found.concat(), [""; 0]);
    for (name, directory, layers) in LAYERED {
        let sources = &CRATES[name];
        let found: BTreeSet<_> =
            sources.iter().filter_map(|file| module(directory, &file.path)).collect();
        let listed = layers.iter().flat_map(|layer| layer.iter().map(|(name, _)| *name));
        assert_eq!(found, listed.collect(), "each module of {name}/{directory} has a layer");
    }
}

#[test]
fn finds_an_upward_import() {
    let count = |from: &str, code| {
        let names = ["text", "token", "os", "x509", "keyring", "profile", "failure", "problem"];
        let lib = names.map(|name| format!("mod {name};")).concat() + "pub use os::A as Old;";
        let paths = names.map(|name| format!("{name}.rs"));
        let text = |path: &str| if path == from { code } else { "pub struct A;" };
        let files = paths.iter().map(|path| (path.as_str(), text(path)));
        let files: Vec<_> = files.chain([("lib.rs", lib.as_str())]).collect();
        upward(&planted(&files), "", CORE).len()
    };
    for (from, code) in [
        ("token.rs", "use crate::keyring::A;"),
        ("token.rs", "pub use crate::keyring::A;"),
        ("token.rs", "fn f(x: &crate::os::A) {}"),
        ("token.rs", "use crate::Old;"),
        ("keyring.rs", "use super::profile::A;"),
        ("os.rs", "use crate::{\n    text::A,\n    failure::A as B,\n};"),
        ("os.rs", "use crate::x509; fn f() { println!(\"{}\", x509::A); }"),
    ] {
        assert_eq!(count(from, code), 1, "{from}: {code}");
    }
    assert_eq!(count("problem.rs", "use crate::{failure::A, text::{B, os}};"), 0);
    assert_eq!(count("os.rs", "// use crate::x509::A;\nuse crate::token::A;"), 0);
}

#[test]
fn finds_an_upward_import_in_the_engine() {
    let count = |code| {
        let sources = planted(&[
            ("lib.rs", "mod raft;"),
            ("raft/mod.rs", "mod store; mod spend; mod members; mod life; pub use life::Options;"),
            ("raft/store.rs", "pub struct Raft;"),
            ("raft/members.rs", "pub struct Changes;"),
            ("raft/life.rs", "pub struct Options;"),
            ("raft/spend.rs", code),
        ]);
        upward(&sources, "raft/", RAFT_LAYERS).len()
    };
    assert_eq!(count("use crate::raft::{members::Changes, store::Raft};"), 1);
    assert_eq!(count("use super::Options;"), 1);
    assert_eq!(count("use super::store::Raft; use openraft::raft::Options;"), 0);
}

#[test]
fn the_files_of_a_module_form_no_circle() {
    let unlayered = ["jeton-ledger", "jeton-mail", "jeton-net", "jeton-tables"];
    let mut circles = unlayered.map(|name| Imports::of(&CRATES[name]).circles("")).concat();
    for (name, directory, layers) in LAYERED {
        let imports = Imports::of(&CRATES[name]);
        for (module, _) in layers.iter().copied().flatten() {
            circles.extend(imports.circles(&format!("{directory}{module}/")));
        }
    }
    assert_eq!(circles, []);
}

/// Root runs all of `enforce/` but the coordinator, and must not rely on the service's state or
/// judgment, because an intruder there could steer it.
#[test]
fn the_code_of_root_imports_only_what_is_listed() {
    let is_of_root =
        |file: &str| file.starts_with("enforce/") && !file.starts_with("enforce/coordinator/");
    let access = &CRATES["jeton-access"];
    let imports = Imports::with_re_exports(access).into_iter();
    let foreign = imports.filter(|(from, to)| is_of_root(from) && !is_of_root(to));
    let (listed, unlisted): (Vec<_>, Vec<_>) =
        foreign.partition(|(_, to)| to.starts_with("people/connections/"));
    assert!(!listed.is_empty() && unlisted.is_empty(), "{unlisted:?}");

    let listed = ["jeton_api::json", "jeton_api::names", "jeton_net::wake", "jeton_redeem::ca"]
        .map(String::from);
    let named = access.iter().filter(|file| is_of_root(&file.path)).flat_map(Source::named);
    assert_eq!(BTreeSet::from_iter(named.filter_map(guarded_module)), listed.clone().into());

    // No re-export may disguise another module as one of these.
    assert_eq!(re_exports(access).find_map(guarded_module), None);
    for (name, module) in listed.iter().filter_map(|path| path.split_once("::")) {
        let inside =
            CRATES[&name.replace('_', "-")].iter().filter(|it| it.path.starts_with(module));
        let is_foreign = |path: &&Names| path[0] == "crate" || guarded_module(path).is_some();
        assert_eq!(re_exports(inside).find(is_foreign), None);
    }
}

/// Returns the module that `path` names in a crate that has the service's state or judgment.
fn guarded_module(path: &Names) -> Option<String> {
    let guarded = ["jeton_api", "jeton_net", "jeton_redeem", "jeton_tables"];
    let is_guarded = guarded.contains(&path.first()?.as_str());
    is_guarded.then(|| path[..path.len().min(2)].join("::"))
}

fn re_exports<'a>(files: impl IntoIterator<Item = &'a Source>) -> impl Iterator<Item = &'a Names> {
    let uses = files.into_iter().flat_map(|file| &file.uses);
    uses.filter(|used| used.re_exports).map(|used| &used.path)
}

#[test]
fn no_module_has_a_vague_name() {
    let vague = ["common", "util", "utils", "helper", "helpers", "misc", "shared"];
    for file in CRATES.values().flatten() {
        assert!(!file.module.iter().any(|name| vague.contains(&name.as_str())), "{}", file.path);
    }
}

#[test]
fn libraries_stay_in_their_modules() {
    let users = |name: &str, library: &[&str]| -> BTreeSet<&str> {
        let names = |file: &&Source| {
            file.named().any(|path| path.len() > 1 && path.iter().take(library.len()).eq(library))
        };
        CRATES[name].iter().filter(names).map(|file| file.path.as_str()).collect()
    };
    let stays = |name, library, is_inside: fn(&str) -> bool| {
        let (inside, outside): (Vec<_>, Vec<_>) =
            users(name, &[library]).into_iter().partition(|path| is_inside(path));
        assert!(!inside.is_empty() && outside.is_empty(), "{library}: {outside:?}");
    };
    stays("jeton-ledger", "openraft", |path| path.starts_with("raft/"));
    stays("jeton-service", "utoipa", |path| path.contains("api/"));
    stays("jeton-access", "utoipa", |path| path == "activity/line.rs");
    let in_service = users("jeton-service", &["actix_web"]);
    assert!(!in_service.iter().any(|path| path.starts_with("service/")), "{in_service:?}");
    // The simulation replaces the engine's tasks and time.
    let tasks = [
        &["tokio", "time"][..],
        &["tokio", "spawn"],
        &["tokio", "task", "spawn"],
        &["tokio", "task", "spawn_blocking"],
    ];
    let tasks = tasks.into_iter().flat_map(|task| users("jeton-ledger", task));
    assert_eq!(tasks.collect::<BTreeSet<_>>(), BTreeSet::from(["raft/runtime.rs"]));
}
