//! The loop of the watch, with scripted comparisons and a paused clock.

use std::path::Path;

use jeton_access::access::test_support::Site;

use super::*;
use crate::node::config::Environment;
use crate::service::health::tests::service;

const MISSING: FindingName = FindingName::PkiRevocationsMissing;

/// A watch whose comparisons find the errors in `found`, and panic while that is `None`.
struct Scripted {
    watch: VpnWatch,
    service: Service,
    found: Arc<Mutex<Option<Vec<FindingName>>>>,
}

impl Scripted {
    fn new(names: &[FindingName]) -> Self {
        let (config, _) = Config::parse("", &Environment::default(), Path::new("/jeton.toml"));
        let found = Arc::new(Mutex::new(Some(names.to_vec())));
        let script = Arc::clone(&found);
        let examine: Examine = Arc::new(move |_, _| {
            let names = script.lock().clone().expect("the test asks for a panic");
            let findings = names.into_iter().map(|name| VpnFinding::fault(name, "cause", "remedy"));
            Examination { findings: findings.collect(), ..Examination::default() }
        });
        let watch = VpnWatch { examine, ..VpnWatch::new(&config) };
        Self { watch, service: service(&Site::new(), None), found }
    }

    /// Runs `story` after the first comparison, while the watch is kept.
    async fn run(&self, story: impl Future<Output = ()>) {
        self.watch.begin(&self.service).await;
        tokio::select! {
            biased;
            () = self.watch.keep(&self.service) => unreachable!(),
            () = story => {}
        }
    }

    /// Causes a comparison with this result.
    fn find(&self, names: Option<&[FindingName]>) {
        *self.found.lock() = names.map(<[_]>::to_vec);
        self.watch.follow(&self.watch.config.load());
    }

    async fn shown_after(&self, milliseconds: u64) -> Vec<FindingName> {
        sleep(Duration::from_millis(milliseconds)).await;
        self.service.findings.load().iter().map(|finding| finding.name).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn a_revocation_that_reaches_the_crl_in_time_is_never_shown_as_missing() {
    let site = Scripted::new(&[]);
    site.run(async {
        site.find(Some(&[MISSING]));
        assert_eq!(site.shown_after(2_900).await, []);
        site.find(Some(&[FindingName::CrlExpired]));
        assert_eq!(site.shown_after(10).await, [FindingName::CrlExpired]);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_revocation_that_stays_missing_is_shown_after_three_seconds() {
    let site = Scripted::new(&[]);
    site.run(async {
        site.find(Some(&[MISSING]));
        assert_eq!(site.shown_after(2_900).await, []);
        assert_eq!(site.shown_after(200).await, [MISSING]);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_panic_keeps_the_findings_and_is_reported_until_a_comparison_succeeds() {
    let site = Scripted::new(&[FindingName::CrlExpired]);
    site.run(async {
        for _ in 0..2 {
            site.find(None);
            let expected = [FindingName::CrlExpired, FindingName::ComparisonFailed];
            assert_eq!(site.shown_after(10).await, expected);
        }
        // No event causes the next attempt.
        *site.found.lock() = Some(Vec::new());
        assert_eq!(site.shown_after(10_000).await, []);
    })
    .await;
}

#[test]
fn compares_rarely_if_that_is_slow_or_events_announce_each_finding() {
    for (took_ms, may_change_unseen, seconds) in
        [(4, true, 10), (40, true, 20), (400, true, 60), (4, false, 60)]
    {
        let pause = refresh_pause(Duration::from_millis(took_ms), may_change_unseen);
        assert_eq!(pause.as_secs(), seconds);
    }
}
