//! QR codes in a terminal, with two modules in each character.

use anstream::stream::RawStream;
use anstream::{AutoStream, ColorChoice};
use jeton_core::failure::Failure;

use crate::qr::QrDrawing;

/// Draws `link` as a QR code to write to `stream`.
///
/// The light modules are painted, in white on black, so scanners can read the code on any terminal.
/// Without colors, it is drawn twice: once for a light and once for a dark background. Many scanners
/// do not read a code whose colors are swapped.
pub fn draw(link: &str, stream: &impl RawStream) -> Result<String, Failure> {
    let code = QrDrawing::of(link)
        .map_err(|error| Failure::new(&error, "omit --qr, or use a shorter user name"))?;
    let has_colors = AutoStream::choice(stream) != ColorChoice::Never;
    Ok(if has_colors { in_colors(&code) } else { without_colors(&code) })
}

fn in_colors(code: &QrDrawing) -> String {
    let style = anstyle::AnsiColor::BrightWhite.on(anstyle::AnsiColor::Black);
    lines(code, Painted::Light).map(|line| format!("{style}{line}{style:#}\n")).collect()
}

fn without_colors(code: &QrDrawing) -> String {
    let drawn = |painted| lines(code, painted).map(|line| line + "\n").collect::<String>();
    let light = drawn(Painted::Dark);
    let dark = drawn(Painted::Light);
    format!("On a light background, scan this:\n{light}\nOn a dark background, scan this:\n{dark}")
}

/// The modules that are drawn. The others show the background.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Painted {
    Dark,
    Light,
}

fn lines(code: &QrDrawing, painted: Painted) -> impl Iterator<Item = String> {
    let is_painted = move |row, column| code.is_dark(row, column) == (painted == Painted::Dark);
    (0..code.side()).step_by(2).map(move |row| {
        let half_blocks = (0..code.side()).map(|column| {
            match (is_painted(row, column), is_painted(row + 1, column)) {
                (true, true) => '\u{2588}',
                (true, false) => '\u{2580}',
                (false, true) => '\u{2584}',
                (false, false) => ' ',
            }
        });
        half_blocks.collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_has_a_margin_and_finder_patterns() {
        let code = QrDrawing::of("openvpn://import-profile/https://vpn.example.com/").unwrap();
        let plain = anstream::adapter::strip_str(&in_colors(&code)).to_string();
        let lines: Vec<Vec<char>> = plain.lines().map(|line| line.chars().collect()).collect();
        let width = lines[0].len();
        assert!(lines.iter().all(|line| line.len() == width), "{plain}");
        assert!(lines[..2].iter().flatten().all(|half| *half == '\u{2588}'), "{plain}");
        // The upper edge of a finder pattern: dark, then light inside its frame.
        assert_eq!(lines[2][3..7], ['\u{2588}', ' ', '\u{2584}', '\u{2584}'], "{plain}");
    }

    #[test]
    fn without_colors_it_is_drawn_for_both_backgrounds() {
        let code = QrDrawing::of("openvpn://import-profile/https://vpn.example.com/").unwrap();
        let drawn = without_colors(&code);
        assert!(!drawn.contains('\u{1b}'));
        let (light, dark) = drawn.split_once("\n\n").unwrap();
        let swapped = |c| match c {
            '\u{2588}' => ' ',
            '\u{2580}' => '\u{2584}',
            '\u{2584}' => '\u{2580}',
            ' ' => '\u{2588}',
            other => other,
        };
        let light: String = light.lines().skip(1).flat_map(str::chars).map(swapped).collect();
        assert_eq!(light, dark.lines().skip(1).collect::<String>());
    }
}
