//! The one reader of the audit log, for the rollback check, a restore and `setup --undo`.
//!
//! logrotate may have compressed a file. The log is not synced after each line, so a power failure
//! can leave a partial line, or zeros in the place of any part of the file.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use flate2::read::MultiGzDecoder;
use jeton_core::os::{durable, input};
use jeton_ledger::Checkpoint;

use super::event::Event;
use super::line::EventLine;

/// Maximum size in bytes of one file, after decompression.
const FILE_LEN_MAX: u64 = 4 << 30;

/// Maximum size in bytes of a line. Longer lines are skipped.
const LINE_LEN_MAX: u64 = 64 << 10;

/// How many bytes at the end of a file a starting node reads: more events than it keeps in memory.
const END_LEN: usize = 4 << 20;

/// The first bytes of a compressed file. Source: RFC 1952, section 2.3.1.
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// Returns the audit log at `path` and the files that logrotate has made of it, oldest first.
pub fn audit_files(path: &Path) -> Vec<PathBuf> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let mut found = Vec::new();
    for entry in durable::parent(path).read_dir().into_iter().flatten().flatten() {
        if let Some(rest) = entry.file_name().to_string_lossy().strip_prefix(&*name)
            && rest.trim_end_matches(".gz").chars().all(|c| c.is_ascii_digit() || ".-".contains(c))
            && let Ok(data) = entry.metadata()
        {
            found.push((rest.is_empty(), data.mtime(), entry.path()));
        }
    }
    found.sort_unstable();
    found.into_iter().map(|(.., path)| path).collect()
}

/// Passes each event in the file at `path` to `visit`, oldest first. Follows no symbolic link.
///
/// # Errors
///
/// An error of the disk or of the decompression, after the events before it.
pub fn read_audit_events(path: &Path, mut visit: impl FnMut(Event)) -> io::Result<()> {
    let mut text = BufReader::new(open(path, None)?.take(FILE_LEN_MAX));
    read_lines(&mut text, |line| line.into_event().into_iter().for_each(&mut visit))?;
    if text.get_ref().limit() == 0 { Err(io::ErrorKind::FileTooLarge.into()) } else { Ok(()) }
}

/// The last lines of an audit log.
#[derive(Debug, Default)]
pub struct AuditEnd {
    /// The file that has them, which is a rotated one until the next event after a rotation.
    pub file: PathBuf,
    lines: Vec<EventLine>,
}

impl AuditEnd {
    /// Reads the end of the newest file that has any lines, among the log at `path` and its rotated
    /// files. Skips what cannot be read.
    #[must_use]
    pub fn read(path: &Path) -> Self {
        let mut files = audit_files(path);
        // The service writes through a link, so it must read through it.
        files.extend(path.canonicalize().ok().filter(|_| path.is_symlink()));
        for file in files.into_iter().rev() {
            let lines = lines_in(&end_of(&file).unwrap_or_default());
            if !lines.is_empty() {
                return Self { file, lines };
            }
        }
        Self::default()
    }

    /// Returns the checkpoints of the lines.
    pub fn checkpoints(&self) -> impl Iterator<Item = Checkpoint> {
        self.lines.iter().filter_map(|line| line.checkpoint)
    }

    pub(super) fn into_events(self) -> impl Iterator<Item = Event> {
        self.lines.into_iter().filter_map(EventLine::into_event)
    }
}

/// Returns `true` if the file at `path` is empty or an audit log, so that appending damages nothing.
pub fn is_audit_log(path: &Path) -> io::Result<bool> {
    let path = path.canonicalize()?;
    let mut first = [0];
    if input::open_regular(&path)?.read(&mut first)? == 0 || first == *b"{" {
        return Ok(true);
    }
    if first != [0] {
        return Ok(false);
    }
    // A disk image begins with zeros, too, but it does not go on with lines of JSON.
    let end = end_of(&path)?;
    let last = end.iter().rfind(|byte| !b"\0\n".contains(byte));
    Ok(last.is_none_or(|byte| *byte == b'}') || !lines_in(&end).is_empty())
}

/// Opens the text of a file. Skips all but its last `end_len` bytes if it is not compressed.
fn open(path: &Path, end_len: Option<usize>) -> io::Result<Box<dyn io::Read>> {
    let mut file = input::open_regular(path)?;
    let mut start = [0; 2];
    if file.read_exact_at(&mut start, 0).is_ok() && start == GZIP_MAGIC {
        return Ok(Box::new(MultiGzDecoder::new(file)));
    }
    if let Some(end_len) = end_len {
        file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(end_len as u64)))?;
    }
    Ok(Box::new(file))
}

/// Returns the last [`END_LEN`] bytes of the text of a file, of which the first line may be cut.
fn end_of(path: &Path) -> io::Result<Vec<u8>> {
    let mut text = open(path, Some(END_LEN))?.take(FILE_LEN_MAX);
    let (mut end, mut chunk) = (VecDeque::new(), vec![0; 64 << 10]);
    // A compressed file that was cut short still has its earlier lines.
    while let Ok(len @ 1..) = text.read(&mut chunk) {
        end.extend(chunk.split_at(len).0);
        end.drain(..end.len().saturating_sub(END_LEN));
    }
    Ok(end.into())
}

fn lines_in(mut text: &[u8]) -> Vec<EventLine> {
    let mut lines = Vec::new();
    // Reading from memory cannot fail.
    let _ = read_lines(&mut text, |line| lines.push(line));
    lines
}

/// Passes each whole line of `text` to `visit`.
fn read_lines(text: &mut impl BufRead, mut visit: impl FnMut(EventLine)) -> io::Result<()> {
    let mut bytes = Vec::new();
    loop {
        let read = text.take(LINE_LEN_MAX).read_until(b'\n', &mut bytes)?;
        // Zeros have replaced the end of the line before, so a line may begin after them.
        bytes.drain(..memchr::memrchr(0, &bytes).map_or(0, |zero| zero + 1));
        let goes_on = read > 0 && !bytes.ends_with(b"\n") && (bytes.len() as u64) < LINE_LEN_MAX;
        if !goes_on {
            serde_json::from_slice(&bytes).into_iter().for_each(&mut visit);
            bytes.clear();
        }
        if read == 0 {
            return Ok(());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io::Write as _;
    use std::time::{Duration, SystemTime};

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    /// Returns a line whose checkpoint has this index.
    fn line(index: u64) -> String {
        let start = r#""at":"2026-09-21T14:13:20Z","event":"refused","reason":"used-up""#;
        format!("{{{start},\"checkpoint\":\"{index:x}-0-0-0\"}}\n")
    }

    fn gzip(text: &str) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(text.as_bytes()).unwrap();
        encoder.finish().unwrap()
    }

    fn last_checkpoint(path: &Path) -> Option<String> {
        AuditEnd::read(path).checkpoints().last().map(String::from)
    }

    #[test]
    fn reads_every_whole_line_whatever_surrounds_it() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("audit.jsonl");
        let (one, two) = (line(1), line(2));
        let zeros = |len| "\0".repeat(len);
        let limit = usize::try_from(LINE_LEN_MAX).unwrap();
        for (case, bytes, count) in [
            ("plain", format!("{one}{two}").into_bytes(), 2),
            ("compressed", gzip(&format!("{one}{two}")), 2),
            ("no last line break", format!("{one}{}", two.trim_end()).into_bytes(), 2),
            ("zeros first", format!("{}{two}", zeros(300)).into_bytes(), 1),
            ("zeros last", format!("{two}{}", zeros(300)).into_bytes(), 1),
            ("zeros within a line", format!("{one}{{\"at{}{two}", zeros(9)).into_bytes(), 2),
            ("a line across the limit", format!("{}{two}", zeros(limit - 9)).into_bytes(), 1),
            (
                "a line that is too long",
                format!("{}\n{two}", "x".repeat(limit * 3)).into_bytes(),
                1,
            ),
        ] {
            fs::write(&path, bytes).unwrap();
            let mut events = 0;
            read_audit_events(&path, |_| events += 1).unwrap();
            assert_eq!(events, count, "{case}");
            assert_eq!(last_checkpoint(&path).as_deref(), Some("2-0-0-0"), "{case}");
        }
    }

    #[test]
    fn finds_the_end_in_a_large_compressed_file_behind_files_without_lines() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("audit.jsonl");
        assert_eq!(last_checkpoint(&path), None);
        let large = "x\n".repeat(END_LEN) + &line(7);
        for (ending, bytes, age) in [
            (".3.gz", gzip(&line(3)), 3),
            (".2.gz", gzip(&large), 2),
            (".1", Vec::new(), 1),
            ("", vec![0; 300], 0),
        ] {
            let mut file = File::create(durable::with_suffix(&path, ending)).unwrap();
            file.write_all(&bytes).unwrap();
            file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(9 - age)).unwrap();
        }
        assert_eq!(last_checkpoint(&path).as_deref(), Some("7-0-0-0"));
        assert_eq!(AuditEnd::read(&path).file, dir.path().join("audit.jsonl.2.gz"));
    }

    #[test]
    fn zeros_are_an_audit_log_unless_another_kind_of_file_follows() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("audit.jsonl");
        for (text, expected) in [
            ("\0\0\0".to_owned(), true),
            (format!("\0\0\0\n{}{{\"at", line(1)), true),
            ("\0\0\0\"used-up\"}\n".to_owned(), true),
            ("\0\0\0\x01CD001\x01\0\0".to_owned(), false),
        ] {
            fs::write(&path, &text).unwrap();
            assert_eq!(is_audit_log(&path).unwrap(), expected, "{text:?}");
        }
    }
}
