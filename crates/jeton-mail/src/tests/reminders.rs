//! The mails that ask users to sign in.

use jeton_api::json::renewals::RenewalReason;

use super::*;
use crate::RenewalNotice;
use crate::reminders::{Reminder, ReminderLock, send};

const PAGE: &str = "https://vpn.example.com/account";

fn reminder(user: &str) -> Reminder {
    let notice = RenewalNotice {
        device: "alice.4f3c2a10".to_owned(),
        platform: None,
        reason: RenewalReason::Due,
        expires_at: UnixSeconds::new(THEN + 86_400),
        label: "phone".parse().unwrap(),
    };
    let to = Destination::new(format!("{user}@b").parse().unwrap(), None, None);
    Reminder {
        user: user.parse().unwrap(),
        device: format!("{user}.1"),
        to: to.renewing(Some(notice)),
        result: None,
    }
}

#[test]
fn a_reminder_links_to_the_page_and_speaks_of_no_token() {
    let mailer = mailer("true");
    let letter =
        mailer.write_reminder(PAGE, &reminder("alice").to, UnixSeconds::new(THEN)).unwrap();
    let text = String::from_utf8_lossy(&letter.bytes).replace("=\r\n", "");

    assert_eq!([PAGE, "https://"].map(|link| text.matches(link).count()), [3, 3], "{text}");
    assert_eq!(text.matches("sign in with your company account").count(), 2, "{text}");
    for id in ["dont-share", "expires", "mail-how"] {
        assert!(!text.contains(&mailer.language().text(id)), "{id}: {text}");
    }
}

#[test]
fn a_refused_reminder_is_not_recorded_and_stops_no_other() {
    let mailer = mailer(r#"sh -c 'cat >/dev/null; case "$*" in *bob@b*) exit 67;; esac' sh"#);
    let mut reminders = ["alice", "bob", "carol"].map(reminder);
    let mut recorded = Vec::new();
    let record = |reminder: &Reminder| {
        recorded.push(reminder.device.clone());
        Ok(())
    };
    send(&mailer, PAGE, &mut reminders, &ManualClock::at(UnixSeconds::new(THEN)), record).unwrap();

    assert_eq!(recorded, ["alice.1", "carol.1"]);
    assert_eq!(reminders.map(|reminder| reminder.error().is_some()), [false, true, false]);
}

#[test]
fn only_one_run_at_a_time_has_the_lock() {
    let dir = tempfile::tempdir().unwrap();
    let take = || ReminderLock::take(Some(dir.path()));
    let first = take();
    assert!(first.is_some() && take().is_none());
}
