//! The marked blocks that jeton adds to a configuration file. Pure.
//!
//! Of two lines with the same option, OpenVPN takes the later line. So jeton's block stands at the
//! top, where it overrides nothing that the administrator writes. A line that has to override an
//! existing line gets a block of its own, right below that line.

use std::ops::Range;

use memchr::memmem;
use zeroize::Zeroizing;

pub(crate) const BEGIN: &str = "# BEGIN jeton setup. `jeton setup --undo` takes this block out.";
pub(crate) const END: &str = "# END jeton setup";

/// The comments above the lines that outlast the block.
pub(crate) const KEPT: &str = "# This CRL keeps out the devices that were revoked with jeton.";
pub(crate) const KEPT_POOL: &str = "# This pool keeps the devices from jeton off fixed addresses.";

/// The line that goes with a management socket in a directory that a group can enter.
pub(crate) const ONLY_ROOT: &str = "management-client-user root";

/// The options that jeton adds only to a server that lacks them.
const DEFAULTS: [&str; 4] = ["capath", "crl-verify", "management", "tmp-dir"];

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// The content of a file, which may have a key.
pub(crate) type SecretText = Zeroizing<Vec<u8>>;

/// A block has a beginning and no end.
#[derive(Debug, Eq, PartialEq, thiserror::Error)]
#[error("its line `{END}` is missing")]
pub(crate) struct OpenBlock;

/// Where in the file a new line goes.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum LinePosition {
    Top,
    /// Below the line with this number, counted from 1.
    Below(usize),
    Bottom,
}

/// A line, and the line that takes its place.
#[derive(Clone)]
pub(crate) struct LineReplacement {
    pub(crate) old: String,
    pub(crate) new: String,
}

/// Returns the bytes of each block, with its markers and the last line end.
fn find(text: &[u8]) -> Result<Vec<Range<usize>>, OpenBlock> {
    let mut blocks: Vec<Range<usize>> = Vec::new();
    for start in memmem::find_iter(text, BEGIN) {
        if blocks.last().is_some_and(|previous| previous.contains(&start)) {
            return Err(OpenBlock);
        }
        let marker =
            start + memmem::find(text.split_at(start).1, END.as_bytes()).ok_or(OpenBlock)?;
        blocks.push(start..marker + length_of_lines(text.split_at(marker).1, 1));
    }
    Ok(blocks)
}

fn length_of_lines(text: &[u8], count: usize) -> usize {
    text.split_inclusive(|byte| *byte == b'\n').take(count).map(<[u8]>::len).sum()
}

fn lines_in(text: &[u8], block: Range<usize>) -> Vec<String> {
    let block = String::from_utf8_lossy(text.get(block).unwrap_or_default());
    let is_content = |line: &&str| ![BEGIN, END, ""].contains(&line.trim());
    block.lines().filter(is_content).map(str::to_owned).collect()
}

/// Returns the lines of all blocks; `None` if there is no block.
pub(crate) fn lines(text: &[u8]) -> Result<Option<Vec<String>>, OpenBlock> {
    let blocks = find(text)?;
    if blocks.is_empty() {
        return Ok(None);
    }
    Ok(Some(blocks.into_iter().flat_map(|block| lines_in(text, block)).collect()))
}

/// Returns the lines of all blocks, and the `crl-verify` lines that have outlasted a block.
pub(crate) fn own_lines(text: &[u8]) -> Result<Vec<String>, OpenBlock> {
    let mut own = lines(text)?.unwrap_or_default();
    for start in memmem::find_iter(text, KEPT) {
        let next = text.split_at(start).1.split(|byte| *byte == b'\n').nth(1).unwrap_or_default();
        own.push(String::from_utf8_lossy(next).trim_end_matches('\r').to_owned());
    }
    Ok(own)
}

/// Replaces each line that is `old` by `new`.
pub(crate) fn with_line_replaced(text: &[u8], old: &str, new: &str) -> SecretText {
    let mut changed = Zeroizing::new(Vec::with_capacity(text.len() * 2 + new.len()));
    for line in text.split_inclusive(|byte| *byte == b'\n') {
        match line.strip_prefix(old.as_bytes()) {
            Some(end @ (b"" | b"\n" | b"\r\n")) => changed.extend([new.as_bytes(), end].concat()),
            Some(_) | None => changed.extend(line),
        }
    }
    changed
}

/// Returns jeton's lines for whose options the administrator has since written lines, too.
pub(crate) fn superseded(text: &[u8]) -> Result<Vec<String>, OpenBlock> {
    let outside = replace_each(text, |_| Vec::new())?;
    let outside = Zeroizing::new(String::from_utf8_lossy(&outside).into_owned());

    let mut lines = lines(text)?.unwrap_or_default();
    let own_network = outside.lines().filter_map(network).next_back();
    let moved_network = lines.iter().find_map(|line| network(line));
    let has_other_network = own_network.zip(moved_network).is_some_and(|(own, moved)| own != moved);
    lines.retain(|line| match option(line) {
        "server" | "server-bridge" | "ifconfig-pool" => has_other_network,
        name => DEFAULTS.contains(&name) && outside.lines().any(|own| option(own) == name),
    });
    Ok(lines)
}

/// Returns the address and the netmask in a `server` or `server-bridge` line.
fn network(line: &str) -> Option<Vec<&str>> {
    let words = line.split_whitespace().skip(1).take(2).map(|word| word.trim_matches(['"', '\'']));
    matches!(option(line), "server" | "server-bridge").then(|| words.collect())
}

/// Returns `true` for the line that has the addresses of a moved pool.
pub(crate) fn sets_pool(line: &str) -> bool {
    matches!(option(line), "ifconfig-pool" | "server-bridge")
}

/// Returns the name of the option in `line`.
pub(crate) fn option(line: &str) -> &str {
    line.split_whitespace().next().unwrap_or_default().trim_matches(['-', '<', '>'])
}

/// Adds the lines `added` in blocks, and takes the lines `removed` out of their blocks.
pub(crate) fn edited(
    text: &[u8],
    added: &[(LinePosition, String)],
    removed: &[String],
) -> Result<SecretText, OpenBlock> {
    let mut added = added.to_vec();
    // From the bottom up, so that the line numbers stay right.
    added.sort_by_key(|(position, _)| std::cmp::Reverse(*position));

    // A removed line stays as a blank line for now, which keeps the line numbers, too.
    let mut text = Zeroizing::new(text.to_vec());
    for block in find(&text)?.into_iter().rev() {
        let old = String::from_utf8_lossy(text.get(block.clone()).unwrap_or_default()).into_owned();
        let lines = old.lines().map(str::to_owned);
        let lines = lines.map(|line| if removed.contains(&line) { String::new() } else { line });
        text = spliced(&text, block, &lines.collect::<Vec<_>>());
    }

    for (position, line) in added {
        let offset = match position {
            LinePosition::Top if text.starts_with(b"#!") => length_of_lines(&text, 1),
            LinePosition::Top if text.starts_with(BYTE_ORDER_MARK) => BYTE_ORDER_MARK.len(),
            LinePosition::Top => 0,
            LinePosition::Below(number) => length_of_lines(&text, number),
            LinePosition::Bottom => text.len(),
        };
        let existing = find(&text)?.into_iter().find(|block| block.contains(&offset));
        let block = existing.unwrap_or(offset..offset);

        let mut lines = lines_in(&text, block.clone());
        lines.push(line);
        text = spliced(&text, block, &marked(lines));
    }

    replace_each(&text, marked)
}

/// Takes the blocks out, except for the lines that [`outlasts`] names.
pub(crate) fn without(text: &[u8]) -> Result<SecretText, OpenBlock> {
    replace_each(text, |lines| {
        let mut kept = Vec::new();
        for line in lines.into_iter().filter(|line| outlasts(line)) {
            if option(&line) == "crl-verify" {
                kept.push(KEPT.to_owned());
            } else if sets_pool(&line) {
                kept.push(KEPT_POOL.to_owned());
            }
            kept.push(line);
        }
        kept
    })
}

/// Returns `true` for `crl-verify` and a moved pool, which the devices from jeton still need, and
/// for a line that the administrator has put into the block.
pub(crate) fn outlasts(line: &str) -> bool {
    match option(line) {
        "capath" | "management" | "port-share" | "tls-crypt-v2-verify" => !line.contains("jeton"),
        "script-security" | "tmp-dir" => false,
        _ => !line.trim_start().starts_with(ONLY_ROOT),
    }
}

fn marked(lines: Vec<String>) -> Vec<String> {
    if lines.is_empty() {
        return lines;
    }
    [vec![BEGIN.to_owned()], lines, vec![END.to_owned()]].concat()
}

/// Replaces each block, with its markers, by what `change` makes of its lines.
fn replace_each(
    text: &[u8],
    change: impl Fn(Vec<String>) -> Vec<String>,
) -> Result<SecretText, OpenBlock> {
    let mut changed = Zeroizing::new(text.to_vec());
    for block in find(text)?.into_iter().rev() {
        changed = spliced(&changed, block.clone(), &change(lines_in(text, block)));
    }
    Ok(changed)
}

/// Puts `lines` in the place of the bytes `range`, with the line ends of `text`.
fn spliced(text: &[u8], range: Range<usize>, lines: &[String]) -> SecretText {
    let line_end = if memmem::find(text, b"\r\n").is_some() { "\r\n" } else { "\n" };
    let before = text.split_at(range.start).0;
    let after = text.split_at(range.end).1;

    let mut middle: String = lines.iter().flat_map(|line| [line, line_end]).collect();
    let begins_line = before.is_empty() || before == BYTE_ORDER_MARK || before.ends_with(b"\n");
    if !middle.is_empty() && !begins_line {
        middle.insert_str(0, line_end);
    }
    Zeroizing::new([before, middle.as_bytes(), after].concat())
}

#[cfg(test)]
mod tests {
    use super::LinePosition::{Below, Bottom, Top};
    use super::*;

    const SOCKET: &str = "management jeton.sock unix";

    fn add(text: &[u8], lines: &[(LinePosition, &str)]) -> Vec<u8> {
        let lines: Vec<_> = lines.iter().map(|(at, line)| (*at, (*line).to_owned())).collect();
        edited(text, &lines, &[]).unwrap().to_vec()
    }

    #[test]
    fn taking_the_block_out_restores_each_byte() {
        for text in [&b"port 1\n"[..], b"port 1", b"\xef\xbb\xbfport 1\r\n# caf\xe9\r\n", b""] {
            let added = add(&add(text, &[(Top, SOCKET)]), &[(Top, "script-security 2")]);
            assert_eq!(lines(&added), Ok(Some(vec![SOCKET.into(), "script-security 2".into()])));
            assert_eq!(*without(&added).unwrap(), text);
        }
    }

    #[test]
    fn puts_each_line_at_its_position() {
        let added = add(b"one\ntwo", &[(Top, "a"), (Bottom, "d"), (Below(1), "c"), (Top, "b")]);
        let expected =
            format!("{BEGIN}\na\nb\n{END}\none\n{BEGIN}\nc\n{END}\ntwo\n{BEGIN}\nd\n{END}\n");
        assert_eq!(String::from_utf8(added).unwrap(), expected);
    }

    #[test]
    fn a_byte_order_mark_and_an_interpreter_stay_first() {
        for first in ["\u{feff}", "#!/usr/sbin/openvpn\n"] {
            let added = add(format!("{first}port 1\n").as_bytes(), &[(Top, "a")]);
            assert_eq!(added, format!("{first}{BEGIN}\na\n{END}\nport 1\n").as_bytes());
        }
    }

    #[test]
    fn keeps_the_crl_and_the_lines_of_the_administrator() {
        let text = format!("port 1\n{BEGIN}\ncrl-verify a\n{SOCKET}\nmute 5\n{END}\nverb 3\n");
        let expected = format!("port 1\n{KEPT}\ncrl-verify a\nmute 5\nverb 3\n");
        assert_eq!(*without(text.as_bytes()).unwrap(), expected.as_bytes());
    }

    #[test]
    fn gives_way_to_a_line_of_the_administrator() {
        for (own, gives_way) in [
            ("crl-verify crl.pem", true),
            (" --crl-verify crl.pem", true),
            ("<crl-verify>", true),
            (";crl-verify crl.pem", false),
        ] {
            let text = format!("{own}\n{BEGIN}\ncrl-verify a\n{END}\n");
            let removed = superseded(text.as_bytes()).unwrap();
            let result = edited(text.as_bytes(), &[], &removed).unwrap();
            let expected = if gives_way { format!("{own}\n") } else { text };
            assert_eq!(*result, expected.as_bytes());
        }
    }

    #[test]
    fn moves_a_line_below_the_line_that_it_overrides() {
        let text = format!("{BEGIN}\na\n{END}\none\ntwo\n");
        let moved = edited(text.as_bytes(), &[(Below(4), "a".into())], &["a".into()]).unwrap();
        assert_eq!(*moved, format!("one\n{BEGIN}\na\n{END}\ntwo\n").as_bytes());
    }

    #[test]
    fn a_moved_pool_outlasts_the_block_and_gives_way_to_another_network() {
        let pool = ["server 10.8.0.0 255.255.255.0 nopool", "ifconfig-pool 10.8.0.128 10.8.0.254"];
        let text = |own: &str| format!("server {own}\n{BEGIN}\n{}\n{END}\n", pool.join("\n"));
        let same = text("10.8.0.0 255.255.255.0 # the VPN");
        assert_eq!(superseded(same.as_bytes()), Ok(Vec::new()));
        assert_eq!(superseded(text("10.9.0.0 255.255.255.0").as_bytes()).unwrap(), pool);

        let left = String::from_utf8(without(same.as_bytes()).unwrap().to_vec()).unwrap();
        assert!(left.ends_with(&format!("VPN\n{}\n{KEPT_POOL}\n{}\n", pool[0], pool[1])), "{left}");
    }

    #[test]
    fn replaces_a_whole_line_in_a_block_or_after_it_is_gone() {
        let text = format!("{KEPT}\r\nold\r\nolder\r\n{BEGIN}\r\n{SOCKET}\r\n{END}\r\nold");
        assert_eq!(own_lines(text.as_bytes()).unwrap(), [SOCKET, "old"]);
        let expected =
            text.replace("old\r", "new\r").replace("\nold", "\nnew").replace("newer", "older");
        assert_eq!(*with_line_replaced(text.as_bytes(), "old", "new"), expected.as_bytes());
    }

    #[test]
    fn changes_no_block_without_an_end() {
        let open = format!("{BEGIN}\n{SOCKET}\nkey server.key\n");
        for text in [format!("{open}{BEGIN}\n{END}\n"), open] {
            assert_eq!(without(text.as_bytes()).err(), Some(OpenBlock));
        }
    }
}
