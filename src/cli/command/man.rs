//! `jeton man`: prints or writes the manual pages.

use std::fs::Permissions;
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use clap::ValueHint;
use clap_mangen::Man;
use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_service::node::config::EXAMPLE;

use crate::cli::terminal::output;

const EXAMPLES: &str = "\
Examples:
  jeton man | man -l -                   # read the first page
  jeton man --dir /usr/share/man/man1    # write jeton.1, jeton-mint.1, ...";

/// Print the manual page, or write all pages into a directory
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ManArgs {
    /// Write one page for each command into this directory, and one for jeton.toml
    #[arg(long, value_hint = ValueHint::DirPath)]
    dir: Option<PathBuf>,
}

pub(crate) fn run(args: ManArgs, mut command_line: clap::Command) -> Result<(), Failure> {
    let Some(dir) = args.dir else {
        let page = page(&Man::new(command_line)).map_err(|error| Failure::bug(&error))?;
        return output::show(&page);
    };
    command_line = command_line.disable_help_subcommand(true);
    command_line.build();
    let written = write_pages(&command_line, &dir)
        .and_then(|()| write_page(&dir.join("jeton.toml.5"), &dir, &configuration_page()));
    written.map_err(Failure::cannot(
        "write manual pages to",
        &dir,
        "name an existing directory that you may write to with --dir; only manual pages of jeton \
             are replaced",
    ))
}

fn write_pages(command: &clap::Command, dir: &Path) -> io::Result<()> {
    let man = Man::new(command.clone());
    write_page(&dir.join(man.get_filename()), dir, &page(&man)?)?;
    command.get_subcommands().try_for_each(|subcommand| write_pages(subcommand, dir))
}

fn write_page(path: &Path, dir: &Path, page: &str) -> io::Result<()> {
    replace(path, dir, page)?;
    durable::sync_tree(path)
}

/// Returns the page jeton.toml(5).
fn configuration_page() -> String {
    // `\&` has no width, and keeps the program from reading a line as a request.
    let settings = EXAMPLE.replace('\\', "\\e").replace("\n.", "\n\\&.").replace("\n'", "\n\\&'");
    format!(
        "\
.ie \\n(.g .ds Aq \\(aq
.el .ds Aq '
.TH jeton.toml 5
.SH NAME
jeton.toml \\- configuration of jeton
.SH DESCRIPTION
.BR jeton (1)
reads ./jeton.toml, or else /etc/jeton/jeton.toml, unless \\-\\-config or JETON_CONFIG names another
file. Paths are relative to the directory of the file. A variable overrides the setting in the file:
JETON_PUBLIC_LISTEN is `listen` in [public].
.PP
After a change, run `jeton config check`, and reload the service.
.SH SETTINGS
These are all settings with their defaults, as `jeton config example` prints them.
.PP
.nf
{settings}.fi
.SH SEE ALSO
.BR jeton (1),
.BR jeton\\-config (1)
"
    )
}

/// Writes a page to `path` in `dir`. Replaces an older page, and nothing else: another file or a
/// symlink stays, and what a symlink leads to.
fn replace(path: &Path, dir: &Path, page: &str) -> io::Result<()> {
    let is_ours =
        || input::text(path, input::SETTINGS_MAX).is_ok_and(|old| old.contains("\n.TH jeton"));
    let replaces = match path.symlink_metadata() {
        Ok(found) => found.is_file() && is_ours(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    };
    if !replaces {
        let what = format!("{} is not a manual page of jeton", path.display());
        return Err(io::Error::new(io::ErrorKind::AlreadyExists, what));
    }
    let permissions = Permissions::from_mode(0o644);
    let mut file = tempfile::Builder::new().permissions(permissions).tempfile_in(dir)?;
    file.write_all(page.as_bytes())?;
    file.persist(path).map_err(|error| error.error)?;
    Ok(())
}

/// Renders a page. Indented lines are examples, which must keep their columns and line breaks; the
/// library would fill them.
fn page(man: &Man) -> io::Result<String> {
    let mut rendered = Vec::new();
    man.render(&mut rendered)?;
    let text = String::from_utf8_lossy(&rendered).replace(".SH EXTRA\nExamples:", ".SH EXAMPLES");
    let mut page = String::new();
    let mut is_example = false;
    for line in text.replace(".SH EXTRA", ".SH NOTES").lines() {
        if line.starts_with(' ') != is_example {
            is_example = !is_example;
            page += if is_example { ".nf\n" } else { ".fi\n" };
        }
        page += line;
        page.push('\n');
    }
    if is_example {
        page += ".fi\n";
    }
    Ok(page)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use clap::Subcommand as _;

    use super::*;
    use crate::cli::command::CliCommand;

    #[test]
    fn writes_a_page_for_each_command() {
        let command_line = || CliCommand::augment_subcommands(clap::Command::new("jeton"));
        let temp = tempfile::tempdir().unwrap();
        run(ManArgs { dir: Some(temp.path().into()) }, command_line()).unwrap();
        for page in ["jeton.1", "jeton-mint.1", "jeton-user-allow-autologin.1", "jeton.toml.5"] {
            assert!(temp.path().join(page).is_file(), "{page}");
        }
        let page = fs::read_to_string(temp.path().join("jeton-man.1")).unwrap();
        assert!(page.contains("\n.SH EXAMPLES\n.nf\n  jeton man | man"), "{page}");
        run(ManArgs { dir: Some(temp.path().into()) }, command_line()).unwrap();
        let nowhere = Some(temp.path().join("nowhere"));
        assert!(run(ManArgs { dir: nowhere }, command_line()).is_err());
    }

    #[test]
    fn replaces_only_its_own_pages() {
        let temp = tempfile::tempdir().unwrap();
        let (page, other) = (temp.path().join("jeton.1"), temp.path().join("other"));
        let write = || replace(&page, temp.path(), "\n.TH jeton 1\nnew\n");
        fs::write(&page, "mine").unwrap();
        assert!(write().unwrap_err().to_string().contains("is not a manual page of jeton"));
        assert_eq!(fs::read_to_string(&page).unwrap(), "mine");
        fs::remove_file(&page).unwrap();
        fs::write(&other, "\n.TH jeton 1\nold\n").unwrap();
        std::os::unix::fs::symlink(&other, &page).unwrap();
        assert!(write().is_err());
        assert!(fs::read_to_string(&other).unwrap().contains("old"));
        fs::remove_file(&page).unwrap();
        write().unwrap();
        assert_eq!(page.metadata().unwrap().permissions().mode() & 0o777, 0o644);
    }
}
