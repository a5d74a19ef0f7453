//! The marked block that jeton adds to the configuration of a server. Pure.

use std::ops::Range;

use memchr::memmem;
use zeroize::Zeroizing;

const BEGIN: &str = "# BEGIN jeton setup. `jeton setup --undo` takes this block out.";
const END: &str = "# END jeton setup";

/// What stands above the line that outlasts the block.
const KEPT: &str = "# This keeps the certificates out that jeton has ended.";

/// The block has a beginning and no end.
#[derive(Debug, Eq, PartialEq, thiserror::Error)]
#[error("its line `{END}` is missing")]
pub(super) struct OpenBlock;

/// Returns the place of the block, with its markers and the last line end.
fn find(text: &[u8]) -> Result<Option<Range<usize>>, OpenBlock> {
    let Some(start) = memmem::find(text, BEGIN.as_bytes()) else { return Ok(None) };
    let (_, rest) = text.split_at(start);
    let end = memmem::find(rest, END.as_bytes()).ok_or(OpenBlock)?;
    let line = rest.split_at(end).1.split_inclusive(|byte| *byte == b'\n').next();
    Ok(Some(start..start + end + line.unwrap_or_default().len()))
}

/// Returns the lines in the block; `None` if there is none.
pub(super) fn lines(text: &[u8]) -> Result<Option<Vec<String>>, OpenBlock> {
    let block = find(text)?.and_then(|place| text.get(place)).map(String::from_utf8_lossy);
    let is_inside = |line: &&str| ![BEGIN, END, ""].contains(&line.trim());
    Ok(block.map(|block| block.lines().filter(is_inside).map(str::to_owned).collect()))
}

/// Adds `new` lines to the block, and the block to the end of `text` if there is none.
pub(super) fn with(text: &[u8], new: &[String]) -> Result<Zeroizing<Vec<u8>>, OpenBlock> {
    let known = lines(text)?.unwrap_or_default();
    let inside = known.iter().chain(new).map(String::as_str);
    Ok(spliced(
        text,
        find(text)?,
        &[BEGIN].into_iter().chain(inside).chain([END]).collect::<Vec<_>>(),
    ))
}

/// Takes the block out, but for `crl-verify`.
pub(super) fn without(text: &[u8]) -> Result<Zeroizing<Vec<u8>>, OpenBlock> {
    let known = lines(text)?.unwrap_or_default();
    let kept = known.iter().filter(|line| is_kept(line)).flat_map(|line| [KEPT, line]);
    Ok(spliced(text, find(text)?, &kept.collect::<Vec<_>>()))
}

/// Returns `true` for a line of the block that [`without`] leaves.
pub(super) fn is_kept(line: &str) -> bool {
    line.starts_with("crl-verify ")
}

/// Puts `lines` at `place`, or at the end, with the line ends of `text`.
fn spliced(text: &[u8], place: Option<Range<usize>>, lines: &[&str]) -> Zeroizing<Vec<u8>> {
    let end = if memmem::find(text, b"\r\n").is_some() { "\r\n" } else { "\n" };
    let place = place.unwrap_or(text.len()..text.len());
    let (before, after) = (text.split_at(place.start).0, text.split_at(place.end).1);
    let is_open = !lines.is_empty() && before.last().is_some_and(|last| *last != b'\n');
    let middle: String =
        is_open.then_some(&"").into_iter().chain(lines).flat_map(|line| [*line, end]).collect();
    Zeroizing::new([before, middle.as_bytes(), after].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(text: &[u8], line: &str) -> Vec<u8> {
        with(text, &[line.to_owned()]).unwrap().to_vec()
    }

    #[test]
    fn taking_the_block_out_restores_each_byte() {
        for text in [&b"port 1\n"[..], b"port 1\r\n# caf\xe9\r\n", b""] {
            let added = add(&add(text, "management a unix"), "script-security 2");
            assert_eq!(
                lines(&added),
                Ok(Some(vec!["management a unix".into(), "script-security 2".into()]))
            );
            assert_eq!(*without(&added).unwrap(), text);
        }
    }

    #[test]
    fn keeps_the_list_and_what_others_have_appended() {
        let added = [add(&add(b"port 1", "crl-verify a"), "port-share h 1"), b"verb 3\n".to_vec()];
        let expected = format!("port 1\n{KEPT}\ncrl-verify a\nverb 3\n");
        assert_eq!(*without(&added.concat()).unwrap(), expected.as_bytes());
    }

    #[test]
    fn changes_no_block_without_an_end() {
        let open = format!("{BEGIN}\nmanagement a unix\nkey server.key\n");
        assert_eq!(without(open.as_bytes()).err(), Some(OpenBlock));
    }
}
