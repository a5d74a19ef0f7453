//! Finds the commit that `jeton --version` names.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

/// The digits of a commit that are shown.
const DIGITS: usize = 7;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // Only the program has a version. The core and the simulation are not built again after a commit.
    if env::var_os("CARGO_FEATURE_SERVER").is_none() {
        return;
    }
    // For sources without their repository, such as those of a container's build.
    println!("cargo::rerun-if-env-changed=SOURCE_COMMIT");
    let is_id = |id: &String| id.len() >= DIGITS && id.bytes().all(|c| c.is_ascii_hexdigit());
    let given = env::var("SOURCE_COMMIT").ok().filter(is_id);
    // Watching the checkout would recompile the commands and their tests after every commit.
    if given.is_none() && env::var("PROFILE").is_ok_and(|profile| profile == "debug") {
        println!("cargo::rustc-env=BUILT_FROM=debug build");
        return;
    }
    let commit = given.or_else(of_packed_crate).or_else(of_checkout).filter(is_id);
    let commit = commit.as_deref().and_then(|id| id.get(..DIGITS)).unwrap_or("unknown commit");
    println!("cargo::rustc-env=BUILT_FROM={commit}");
}

/// `cargo package` writes the commit into the crate.
#[expect(clippy::disallowed_methods, reason = "cargo writes this file")]
fn of_packed_crate() -> Option<String> {
    let facts = fs::read_to_string(".cargo_vcs_info.json").ok()?;
    facts.split('"').skip_while(|word| *word != "sha1").nth(2).map(str::to_owned)
}

fn of_checkout() -> Option<String> {
    let git = |arguments: &[&str]| {
        // Without `--git-dir`, git would answer for any repository above these sources.
        let done = Command::new("git").arg("--git-dir=.git").args(arguments).output().ok()?;
        done.status.success().then(|| String::from_utf8_lossy(&done.stdout).trim().to_owned())
    };
    let branch = git(&["symbolic-ref", "HEAD"]).unwrap_or_else(|| "HEAD".to_owned());
    for name in ["HEAD", "logs/HEAD", &branch] {
        let path = git(&["rev-parse", "--git-path", name])?;
        // A missing file would count as changed at each build.
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "HEAD"])
}
