//! The judgment against a model of OpenVPN, which knows more than jeton can see.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use jeton_api::json::ways_in::{PkiObstacle, WayInKind};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{PkiDevice, PkiSerial};
use jeton_openvpn::findings::{EasyRsaRecipe, FormerCa, ServerAdmission, UnnamedServer};
use jeton_openvpn::pki::{OlderDetails, UnindexedCertificate};
use jeton_openvpn::server::Restart;
use proptest::collection::vec;
use proptest::prelude::*;

use crate::access::decide::facts::{
    AccessFacts, HeldCertificate, HeldDevice, HeldProfile, Holdings, PkiRevoking,
};

const CA_REPLACED_AT: UnixSeconds = UnixSeconds::new(1_000_000);

/// What a profile of the user has to show.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Origin {
    PresentCa,
    FormerCa,
    Pki,
    ForeignCa,
    Fingerprint,
    Password,
}

#[derive(Clone, Debug)]
struct Credential {
    origin: Origin,
    /// Whether jeton can connect it with the user: by the ledger, a file or the user's profile.
    is_visible: bool,
    is_revoked_in_index: bool,
    /// For each server, whether its files have it as revoked, or no longer have its fingerprint.
    is_withdrawn: [bool; 2],
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Trait {
    OnlyFingerprints,
    CertificateOptional,
    TrustsForeignCa,
    TrustsFormerCa,
    LostFormerCrl,
    /// The running server has an earlier configuration, which may admit anyone.
    NotRestarted,
}

#[derive(Clone, Debug)]
struct Site {
    servers: Vec<Vec<Trait>>,
    credentials: Vec<Credential>,
    is_index_readable: bool,
    is_password_closed: bool,
}

fn serial(number: usize) -> PkiSerial {
    PkiSerial::from_bytes(&(number + 1).to_be_bytes()).unwrap()
}

fn pki_dir() -> PathBuf {
    "/pki".into()
}

impl Site {
    /// Returns `true` if a credential connects after the servers have confirmed the block.
    fn admits_user(&self) -> bool {
        self.servers.iter().enumerate().any(|(at, traits)| {
            let has = |wanted| traits.contains(&wanted);
            self.credentials.iter().any(|credential| {
                let is_valid = !credential.is_withdrawn[at] || has(Trait::NotRestarted);
                let by_ca = !has(Trait::OnlyFingerprints);
                match credential.origin {
                    Origin::PresentCa => false,
                    Origin::FormerCa => {
                        by_ca
                            && has(Trait::TrustsFormerCa)
                            && (is_valid || has(Trait::LostFormerCrl))
                    }
                    Origin::Pki => by_ca && is_valid,
                    Origin::ForeignCa => by_ca && has(Trait::TrustsForeignCa) && is_valid,
                    Origin::Fingerprint => !by_ca && is_valid,
                    Origin::Password => has(Trait::CertificateOptional) && !self.is_password_closed,
                }
            })
        })
    }

    fn with_origin(&self, origin: Origin) -> impl Iterator<Item = (PkiSerial, &Credential)> {
        let numbered = self.credentials.iter().enumerate().map(|(at, held)| (serial(at), held));
        numbered.filter(move |(_, held)| held.origin == origin)
    }

    fn admission(&self, at: usize) -> ServerAdmission {
        let has = |wanted| self.servers[at].contains(&wanted);
        let withdrawn = |origin| -> BTreeSet<_> {
            let all = self.with_origin(origin);
            all.filter(|(_, held)| held.is_withdrawn[at]).map(|(serial, _)| serial).collect()
        };
        let mut server = ServerAdmission {
            name: format!("server{at}.conf"),
            has_ca: !has(Trait::OnlyFingerprints),
            password_line: has(Trait::CertificateOptional).then(|| "line 9".to_owned()),
            restart: if has(Trait::NotRestarted) { Restart::Unknown } else { Restart::NotNeeded },
            ..ServerAdmission::default()
        };
        if server.has_ca {
            server.trust.add_pki(pki_dir(), withdrawn(Origin::Pki));
        }
        if has(Trait::TrustsForeignCa) {
            server.trust.add_unlisted("Other CA");
        }
        if !has(Trait::LostFormerCrl) {
            server.trust.add_former(FormerCa {
                name: "jeton CA".to_owned(),
                used_until: CA_REPLACED_AT,
                revoked: withdrawn(Origin::FormerCa),
                is_revoked: !has(Trait::TrustsFormerCa),
                is_discarded: false,
            });
        }

        for (serial, held) in self.with_origin(Origin::Fingerprint) {
            if server.has_ca || held.is_withdrawn[at] {
                continue;
            }
            server.fingerprints.insert(serial.to_string(), "/server.conf".into());
            if held.is_visible {
                server.files.fingerprint_owners.insert(serial.to_string(), ["mira".into()].into());
            } else {
                server.files.unverified_fingerprints += 1;
            }
        }
        server
    }

    fn facts(&self) -> AccessFacts {
        AccessFacts {
            servers: (0..self.servers.len()).map(|at| self.admission(at)).collect(),
            knows_pki: self.is_index_readable,
            can_revoke_downloads: true,
            ca_since: Some(CA_REPLACED_AT),
            ..AccessFacts::default()
        }
    }

    fn holdings(&self) -> Holdings {
        let mut devices = Vec::new();
        for (origin, created_at) in [
            (Origin::FormerCa, CA_REPLACED_AT.minus(9)),
            (Origin::PresentCa, CA_REPLACED_AT.plus(9)),
        ] {
            for (serial, _) in self.with_origin(origin) {
                devices.push(HeldDevice { name: format!("mira.{serial}"), serial, created_at });
            }
        }

        let mut certificates = Vec::new();
        if self.is_index_readable {
            certificates.extend(self.with_origin(Origin::Pki).map(|(serial, held)| {
                HeldCertificate {
                    serial,
                    not_after: UnixSeconds::default(),
                    pki: Some(pki_dir()),
                    is_revoked: held.is_revoked_in_index,
                    is_requested: true,
                    older: OlderDetails::default(),
                    has_namesake: false,
                }
            }));
        }

        let in_profile = self.with_origin(Origin::ForeignCa).find(|(_, held)| held.is_visible);
        Holdings {
            fingerprints: Vec::new(),
            discarded: Vec::new(),
            user: UserName::new("mira").unwrap(),
            devices,
            certificates,
            unindexed: Vec::new(),
            profile: in_profile.map(|(serial, _)| HeldProfile::Certificate {
                serial,
                not_after: UnixSeconds::default(),
                fingerprint: String::new(),
            }),
            is_password_closed: self.is_password_closed,
        }
    }

    /// Returns a site with one server and one credential.
    fn single(origin: Origin, traits: &[Trait], is_withdrawn: bool) -> Self {
        let credential = Credential {
            origin,
            is_visible: true,
            is_revoked_in_index: is_withdrawn,
            is_withdrawn: [is_withdrawn; 2],
        };
        Self {
            servers: vec![traits.to_vec()],
            credentials: vec![credential],
            is_index_readable: true,
            is_password_closed: is_withdrawn,
        }
    }
}

fn sites() -> impl Strategy<Value = Site> {
    use Trait::{
        CertificateOptional, LostFormerCrl, NotRestarted, OnlyFingerprints, TrustsForeignCa,
        TrustsFormerCa,
    };
    let origins = prop::sample::select(vec![
        Origin::PresentCa,
        Origin::FormerCa,
        Origin::Pki,
        Origin::ForeignCa,
        Origin::Fingerprint,
        Origin::Password,
    ]);
    let traits = vec![
        OnlyFingerprints,
        CertificateOptional,
        TrustsForeignCa,
        TrustsFormerCa,
        LostFormerCrl,
        NotRestarted,
    ];
    let credential = (origins, any::<(bool, bool, [bool; 2])>()).prop_map(
        |(origin, (is_visible, is_revoked_in_index, is_withdrawn))| Credential {
            origin,
            is_visible,
            is_revoked_in_index,
            is_withdrawn,
        },
    );
    let servers = vec(prop::sample::subsequence(traits, 0..=2), 1..=2);
    (servers, vec(credential, 1..4), prop::bool::weighted(0.9), any::<bool>()).prop_map(
        |(servers, credentials, is_index_readable, is_password_closed)| Site {
            servers,
            credentials,
            is_index_readable,
            is_password_closed,
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(10_000))]

    #[test]
    fn no_profile_connects_unless_a_way_is_open_or_a_doubt_is_reported(site in sites()) {
        let access = site.facts().judge(&site.holdings());
        let is_shut_out = access.open_ways.is_empty() && access.doubts.is_empty();
        prop_assert!(!(is_shut_out && site.admits_user()));
    }
}

#[test]
fn names_each_way_until_it_is_closed() {
    for (origin, traits, kind, doubts) in [
        (Origin::PresentCa, &[][..], None, 0),
        (Origin::Pki, &[], Some(WayInKind::PkiCertificate), 0),
        (Origin::FormerCa, &[Trait::TrustsFormerCa], Some(WayInKind::FormerCa), 1),
        (Origin::Fingerprint, &[Trait::OnlyFingerprints], Some(WayInKind::Fingerprint), 0),
        (Origin::Password, &[Trait::CertificateOptional], Some(WayInKind::Password), 0),
    ] {
        for (is_withdrawn, expected) in [(false, kind), (true, None)] {
            let site = Site::single(origin, traits, is_withdrawn);
            let access = site.facts().judge(&site.holdings());
            let kinds: Vec<_> = access.open_ways.iter().map(|way| way.kind).collect();
            assert_eq!(kinds, expected.as_slice(), "{site:?}");
            assert_eq!(access.doubts.len(), doubts, "{site:?}");
            assert_eq!(site.admits_user(), expected.is_some(), "{site:?}");
        }
    }
}

#[test]
fn doubts_a_device_of_a_revoked_ca_unless_each_server_has_it_in_a_crl() {
    for (is_withdrawn, second_server, doubts) in [
        (false, vec![], 1),
        (true, vec![], 0),
        (true, vec![Trait::TrustsFormerCa, Trait::LostFormerCrl], 1),
    ] {
        let mut site = Site::single(Origin::FormerCa, &[], is_withdrawn);
        site.servers.push(second_server);
        let access = site.facts().judge(&site.holdings());
        assert_eq!((access.open_ways.len(), access.doubts.len()), (0, doubts), "{site:?}");
    }
}

#[test]
fn chooses_the_command_that_can_revoke_the_certificate() {
    let obstacle = |needs_approval| {
        let serials = vec![serial(0)];
        PkiRevoking::Running(vec![PkiObstacle {
            serials,
            needs_approval,
            ..PkiObstacle::default()
        }])
    };
    let by_hand = "cd / && easyrsa revoke mira && finish";
    for (revoking, file, command, closing) in [
        (PkiRevoking::Off, "mira", by_hand, false),
        (
            PkiRevoking::Off,
            "laptop",
            "JETON_OPENVPN_REVOKE_IN_PKI=true jeton device revoke 01",
            false,
        ),
        (PkiRevoking::Silent, "mira", "jeton device revoke 01", false),
        (PkiRevoking::Running(Vec::new()), "mira", "jeton device revoke 01", true),
        (obstacle(true), "mira", "jeton enforce approve --yes", false),
        (obstacle(false), "mira", by_hand, false),
    ] {
        let site = Site::single(Origin::Pki, &[], false);
        let mut facts = AccessFacts { revoking, ..site.facts() };
        facts.servers[0].trust.pki_mut().easy_rsa = Some(EasyRsaRecipe {
            enter: "cd /".to_owned(),
            call: "easyrsa".to_owned(),
            finish: vec!["finish".to_owned()],
            issued: Arc::new([file.to_owned()].into()),
        });

        let way = facts.judge(&site.holdings()).open_ways.remove(0);
        assert_eq!(way.remedy, format!("as root, run `{command}`"));
        assert_eq!(way.closing, closing, "{command}");
    }
}

#[test]
fn recommends_no_command_that_is_bound_to_be_refused() {
    const ONCE: &str = "as root, run `JETON_OPENVPN_REVOKE_IN_PKI=true jeton device revoke 01`";
    const EASY_RSA: &str = "as root, run `cd / && easyrsa revoke mira`";
    const BY_HAND: &str = "revoke the certificate 01 with the tools of the PKI in";
    let obstacle = |needs_approval| {
        let serials = vec![serial(0)];
        PkiRevoking::Running(vec![PkiObstacle {
            serials,
            needs_approval,
            ..PkiObstacle::default()
        }])
    };
    // The columns after the first: whether the PKI is a user's, and whether a command has failed.
    for (revoking, is_of_user, has_failed, has_easy_rsa, expected) in [
        (PkiRevoking::Off, false, false, false, ONCE),
        (PkiRevoking::Off, true, false, false, BY_HAND),
        (PkiRevoking::Off, true, false, true, EASY_RSA),
        (PkiRevoking::Off, false, true, false, BY_HAND),
        (PkiRevoking::Silent, true, false, true, EASY_RSA),
        (PkiRevoking::Silent, false, true, true, EASY_RSA),
        (PkiRevoking::Silent, false, true, false, BY_HAND),
        (PkiRevoking::Running(Vec::new()), true, false, false, BY_HAND),
        (obstacle(false), false, false, false, BY_HAND),
        (obstacle(true), false, true, false, BY_HAND),
    ] {
        let site = Site::single(Origin::Pki, &[], false);
        let refused = BTreeSet::from([serial(usize::from(!has_failed))]);
        let mut facts = AccessFacts { revoking, refused, ..site.facts() };
        facts.servers[0].trust.pki_mut().is_of_user = is_of_user;
        facts.servers[0].trust.pki_mut().easy_rsa = has_easy_rsa.then(|| EasyRsaRecipe {
            enter: "cd /".to_owned(),
            call: "easyrsa".to_owned(),
            finish: Vec::new(),
            issued: Arc::new(["mira".to_owned()].into()),
        });

        let remedy = facts.judge(&site.holdings()).open_ways.remove(0).remedy;
        assert!(remedy.starts_with(expected), "{:?}: {remedy}", facts.revoking);
    }
}

#[test]
fn counts_a_server_that_no_setting_names() {
    for (origin, refuses_only, ways) in [
        (Origin::PresentCa, Some(BTreeSet::new()), 1),
        (Origin::Pki, Some(BTreeSet::new()), 1),
        (Origin::PresentCa, Some([serial(0)].into()), 0),
        (Origin::PresentCa, None, 0),
    ] {
        let site = Site::single(origin, &[], true);
        let unnamed = vec![UnnamedServer { refuses_only, ..UnnamedServer::default() }];
        let access = AccessFacts { unnamed, ..site.facts() }.judge(&site.holdings());
        assert_eq!((access.open_ways.len(), access.doubts.len()), (ways, 1), "{access:?}");
    }
}

#[test]
fn doubts_a_shared_profile_until_the_password_is_closed() {
    for (is_closed, doubts) in [(false, 1), (true, 0)] {
        let site = Site::single(Origin::PresentCa, &[], is_closed);
        let mut facts = site.facts();
        facts.servers[0].sharing_line = Some("line 9".to_owned());
        let access = facts.judge(&site.holdings());
        assert_eq!((access.open_ways.len(), access.doubts.len()), (0, doubts), "{access:?}");
    }
}

#[test]
fn leaves_a_certificate_without_an_entry_to_the_administrator() {
    let site = Site::single(Origin::PresentCa, &[], true);
    let mut holdings = site.holdings();
    for (not_after, expiry) in
        [(1_800_000_001, "270115080000Z"), (2_524_608_001, "20500101000000Z")]
    {
        let (user, not_after) = (holdings.user.clone(), UnixSeconds::new(not_after));
        let certificate = PkiDevice { serial: serial(7), user, not_after };
        holdings.unindexed = vec![UnindexedCertificate {
            certificate,
            pki: pki_dir(),
            file: "/pki/08.pem".into(),
            older: OlderDetails::default(),
        }];
        let way = site.facts().judge(&holdings).open_ways.remove(0);
        assert_eq!((way.serial, way.closing), (None, false));
        assert!(way.remedy.contains(&format!(r"'R\t{expiry}\t%s\t08\t")), "{way:?}");
    }

    let mut facts = site.facts();
    facts.servers[0].trust.revoke(serial(7));
    assert_eq!(facts.judge(&holdings).open_ways, []);
}
