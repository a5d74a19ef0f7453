//! Imports go down, and the files of a module form no circle.

use std::collections::BTreeSet;

use crate::imports::Imports;
use crate::source::{SOURCES, Source, planted};

/// Modules by layer, the lowest first. A module may import from lower layers, and from the modules
/// of its own layer that are named after it.
type Layers = [&'static [(&'static str, &'static [&'static str])]];

/// The modules of `src/`.
const LAYERS: &Layers = &[
    &[
        ("text", &[]),
        ("token", &["text"]),
        ("os", &["text", "token"]),
        ("x509", &["text", "token"]),
    ],
    &[
        ("failure", &[]),
        ("problem", &["failure"]),
        ("keyring", &[]),
        ("profile", &[]),
        ("ledger", &[]),
        ("humanize", &["profile"]),
    ],
    &[
        ("activity", &["net"]),
        ("api", &["activity", "share"]),
        ("metrics", &["activity"]),
        ("ca", &[]),
        ("cache", &[]),
        ("net", &[]),
        ("share", &[]),
    ],
    &[
        ("mint", &["people"]),
        ("mail", &["mint"]),
        ("issuing", &[]),
        ("acme", &[]),
        ("redeem", &["issuing"]),
        ("people", &[]),
        ("vpn", &["issuing", "people", "redeem"]),
        ("sign_in", &["mint", "people", "redeem", "vpn"]),
    ],
    &[("public", &[]), ("admin", &[]), ("cluster", &[])],
    &[("config", &[])],
    &[("node", &[]), ("client", &[])],
    &[("setup", &[])],
    &[("cli", &[])],
    &[("lib", &[]), ("main", &["lib"])],
];

/// The modules of `src/ledger/raft/`.
const RAFT_LAYERS: &Layers = &[
    &[("runtime", &[])],
    &[("types", &[])],
    &[("store", &[])],
    &[("peers", &[])],
    &[("spend", &[]), ("members", &[])],
    &[("node", &[])],
    &[("life", &[])],
    &[("mod", &[])],
];

/// The most files directly in `src/`.
const LOOSE_FILES_MAX: usize = 6;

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
    for (directory, layers) in [("", LAYERS), ("ledger/raft/", RAFT_LAYERS)] {
        assert_eq!(upward(&SOURCES, directory, layers), [""; 0]);
        let found: BTreeSet<_> =
            SOURCES.iter().filter_map(|file| module(directory, &file.path)).collect();
        let listed = layers.iter().flat_map(|layer| layer.iter().map(|(name, _)| *name));
        assert_eq!(found, listed.collect(), "each module of src/{directory} has a layer");
    }
}

#[test]
fn finds_an_upward_import() {
    let count = |from: &str, code| {
        let names = ["token", "os", "ledger", "profile", "issuing", "redeem", "public", "admin"];
        let lib = names.map(|name| format!("mod {name};")).concat() + "pub use os::A as Old;";
        let paths = names.map(|name| format!("{name}.rs"));
        let text = |path: &str| if path == from { code } else { "pub struct A;" };
        let files = paths.iter().map(|path| (path.as_str(), text(path)));
        let files: Vec<_> = files.chain([("lib.rs", lib.as_str())]).collect();
        upward(&planted(&files), "", LAYERS).len()
    };
    for (from, code) in [
        ("token.rs", "use crate::ledger::A;"),
        ("token.rs", "pub use crate::ledger::A;"),
        ("token.rs", "fn f(x: &crate::os::A) {}"),
        ("token.rs", "use crate::Old;"),
        ("ledger.rs", "use super::profile::A;"),
        ("redeem.rs", "use crate::{\n    issuing::A,\n    public::A as B,\n};"),
        ("public.rs", "use crate::admin; fn f() { println!(\"{}\", admin::A); }"),
    ] {
        assert_eq!(count(from, code), 1, "{from}: {code}");
    }
    assert_eq!(count("redeem.rs", "use crate::{issuing::A, ledger::{B, public}};"), 0);
    assert_eq!(count("public.rs", "// use crate::admin::A;\nuse crate::token::A;"), 0);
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
    let imports = Imports::of(&SOURCES);
    for (name, _) in LAYERS.iter().copied().flatten() {
        assert_eq!(imports.circles(&format!("{name}/")), []);
    }
}

#[test]
fn src_has_few_loose_files_and_no_vague_name() {
    let loose: Vec<_> =
        SOURCES.iter().map(|file| &file.path).filter(|path| !path.contains('/')).collect();
    assert!(loose.len() <= LOOSE_FILES_MAX, "{loose:?}");
    let vague = ["common", "util", "utils", "helper", "helpers", "misc", "shared"];
    for file in SOURCES.iter() {
        assert!(!file.module.iter().any(|name| vague.contains(&name.as_str())), "{}", file.path);
    }
}

#[test]
fn libraries_stay_in_their_modules() {
    let users = |library: &[&str]| -> Vec<&str> {
        let names = |file: &&Source| {
            file.named().any(|path| path.len() > 1 && path.iter().take(library.len()).eq(library))
        };
        SOURCES.iter().filter(names).map(|file| file.path.as_str()).collect()
    };
    let stays = |library, is_inside: fn(&str) -> bool| {
        let (inside, outside): (Vec<_>, Vec<_>) =
            users(&[library]).into_iter().partition(|path| is_inside(path));
        assert!(!inside.is_empty() && outside.is_empty(), "{library}: {outside:?}");
    };
    stays("openraft", |path| path.starts_with("ledger/raft/"));
    stays("utoipa", |path| path.contains("api/") || path == "activity/line.rs");
    // The simulation replaces the engine's tasks and time.
    let tasks = [
        &["tokio", "time"][..],
        &["tokio", "spawn"],
        &["tokio", "task", "spawn"],
        &["tokio", "task", "spawn_blocking"],
    ];
    let tasks = tasks.into_iter().flat_map(users).filter(|path| path.starts_with("ledger/raft/"));
    assert_eq!(tasks.collect::<BTreeSet<_>>(), BTreeSet::from(["ledger/raft/runtime.rs"]));
}
