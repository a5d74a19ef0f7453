//! Writes the email of a run. Pure.

use jeton_api::json::people::ProblemInfo;
use jeton_api::texts::humanize::first_names;
use jeton_core::text::plain_text::one_line;
use jeton_mail::AdminNotice;

use super::news::{News, name_of};

/// The most characters of a cause in a subject.
const HEADLINE_LEN_MAX: usize = 100;

/// The most problems that one part of an email describes.
const DESCRIBED_MAX: usize = 30;

/// Returns the email about `news`, which must not be empty, from this `machine`.
pub(super) fn email(machine: &str, news: &News<'_>) -> AdminNotice {
    let mut paragraphs = Vec::new();
    for (heading, problems) in [("has found", &news.new), ("still finds", &news.lasting)] {
        if !problems.is_empty() {
            paragraphs.push(format!("jeton on {machine} {heading}:"));
            paragraphs
                .extend(problems.iter().take(DESCRIBED_MAX).map(|it| it.to_problem().to_remark()));
        }
        if let Some(others) = problems.get(DESCRIBED_MAX..).filter(|others| !others.is_empty()) {
            paragraphs.push(format!("Further problems: {}", first_names(&distinct_names(others))));
        }
    }
    if !news.over.is_empty() {
        paragraphs.push(format!("These errors on {machine} have been over for an hour:"));
        paragraphs
            .extend(news.over.iter().map(|(name, cause)| one_line(&format!("{name}: {cause}"))));
    }

    let open = [news.new.as_slice(), &news.lasting].concat();
    if !open.is_empty() {
        let names = distinct_names(&open).into_iter().map(|name| format!("\"{name}\""));
        paragraphs.push(format!(
            "`jeton status` shows the present state. To get no more emails about a problem, add its \
             name to `ignore` under [alerts] in jeton.toml: {}",
            Vec::from_iter(names).join(", ")
        ));
    }
    let subject = format!("{machine}: {}", headline(news));
    AdminNotice { subject, text: paragraphs.join("\n\n") + "\n" }
}

/// Returns the worst problem in a few words.
fn headline(news: &News<'_>) -> String {
    let new = news.new.iter().map(|problem| ("", problem));
    let lasting = news.lasting.iter().map(|problem| ("still: ", problem));
    let worst = new.chain(lasting).min_by_key(|(_, problem)| !problem.is_fault());
    let (mark, cause) = match (worst, news.over.first()) {
        (Some((mark, problem)), _) => (mark, problem.cause.as_str()),
        (None, over) => ("over: ", over.map_or("", |(_, cause)| cause)),
    };
    let others = (news.new.len() + news.lasting.len() + news.over.len()).saturating_sub(1);
    let more = if others == 0 { String::new() } else { format!(" (and {others} more)") };
    format!("{mark}{}{more}", shortened(&one_line(cause)))
}

/// Cuts `text` after a whole word.
fn shortened(text: &str) -> String {
    let Some((end, _)) = text.char_indices().nth(HEADLINE_LEN_MAX) else { return text.to_owned() };
    let start = text.get(..end).unwrap_or(text);
    format!("{} ...", start.rsplit_once(' ').map_or(start, |(words, _)| words))
}

fn distinct_names<'a>(problems: &[&'a ProblemInfo]) -> Vec<&'a str> {
    let mut names = Vec::from_iter(problems.iter().map(|problem| name_of(problem)));
    names.sort_unstable();
    names.dedup();
    names
}
