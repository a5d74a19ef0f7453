//! A model of access: random sequences of what administrators do, against the real decisions.
//!
//! The model keeps its own record of who has each certificate, and of what each command was meant to
//! do. `commands` calls the functions that the service calls, and applies their changes to a real
//! ledger state. `world` plays root, two PKIs and the VPN server. `invariants` compares both sides
//! after each step.
//!
//! The runs are the same each time. `JETON_SEED=7 JETON_RUNS=5000` tries others.

mod commands;
mod invariants;
mod world;

use std::cell::RefCell;
use std::collections::BTreeSet;

use jeton_core::token::UserName;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::{Config, RngAlgorithm, TestError, TestRng, TestRunner};

use self::world::World;
use crate::people::test_support::user;

const RUNS: u32 = 200;

const LOGINS: [&str; 4] = ["anna.berg", "karl.brandt", "mira.holt", "olga.weiss"];

/// How an administrator or a table writes a login.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Spelling {
    Exact,
    Comma,
    Pasted,
    UpperCase,
    WithDomain,
    Swapped,
}

impl Spelling {
    fn of(self, login: &str) -> UserName {
        user(&match self {
            Self::Exact => login.to_owned(),
            Self::Comma => format!("{login},"),
            Self::Pasted => format!("Somebody <{login}>"),
            Self::UpperCase => login.to_uppercase(),
            Self::WithDomain => format!("{login}@example.com"),
            Self::Swapped => [&login[..2], &login[3..4], &login[2..3], &login[4..]].concat(),
        })
    }

    /// Returns `true` if typing this is consent to end the access of the person.
    const fn is_consent(self) -> bool {
        !matches!(self, Self::WithDomain | Self::Swapped)
    }
}

/// The name that a command or a row has for a person.
#[derive(Clone, Copy, Debug)]
struct Mention {
    login: &'static str,
    spelling: Spelling,
}

impl Mention {
    fn text(self) -> UserName {
        self.spelling.of(self.login)
    }
}

/// A certificate that the install script issues.
#[derive(Clone, Debug)]
struct NewCertificate {
    pki: usize,
    common_name: &'static str,
    holder: &'static str,
    is_short: bool,
}

/// One thing that somebody does. An [`Index`] picks a certificate or a link among those that exist.
#[derive(Clone, Debug)]
enum Step {
    /// Gives a certificate its first owner, or corrects the owner.
    Assign {
        certificate: Index,
        owner: Mention,
        is_row: bool,
        agrees: bool,
    },
    /// Two administrators have seen the same owner, and each gives the certificate to one of `owners`.
    AssignAtOnce {
        certificate: Index,
        owners: [&'static str; 2],
        /// Whether they use two nodes, so that both requests are planned before either is recorded.
        is_race: bool,
    },
    /// Imports a row of an old table again, in a script.
    RepeatRow(Index),
    Block {
        who: Mention,
        is_row: bool,
    },
    Unblock(&'static str),
    SetLastDay(Mention),
    RemoveLastDay(&'static str),
    /// For each of [`LOGINS`], its spelling in the staff list, or `None` if the person has left.
    Sync([Option<Spelling>; 4]),
    Invite {
        login: &'static str,
        is_misdirected: bool,
    },
    Renew {
        device: Index,
        is_misdirected: bool,
    },
    UseLink {
        link: Index,
        is_short: bool,
    },
    CorrectAddress(&'static str),
    /// The person gets another address, for example after a marriage.
    ChangeAddress(&'static str),
    RevokeDevice(Index),
    Issue(NewCertificate),
    /// Revokes a certificate with easy-rsa or OpenSSL, which need not update the index and the CRL both.
    RevokeElsewhere {
        certificate: Index,
        in_index: bool,
        in_crl: bool,
    },
    PassTwentyHours,
}

#[derive(Clone, Debug)]
struct Run {
    /// Whether both PKIs count their serial numbers from 01.
    shares_serials: bool,
    certificates: Vec<NewCertificate>,
    /// Each step, and whether root acts on the requests before the next.
    steps: Vec<(Step, bool)>,
}

fn login() -> impl Strategy<Value = &'static str> {
    select(&LOGINS[..])
}

fn spelling() -> impl Strategy<Value = Spelling> {
    use Spelling::{Comma, Exact, Pasted, Swapped, UpperCase, WithDomain};
    select(&[Exact, Exact, Exact, Exact, Comma, Pasted, UpperCase, WithDomain, Swapped][..])
}

fn mention() -> impl Strategy<Value = Mention> {
    (login(), spelling()).prop_map(|(login, spelling)| Mention { login, spelling })
}

fn certificate() -> impl Strategy<Value = NewCertificate> {
    let other_name = prop_oneof![select(&["client1", "client2", "laptop"][..]), login()];
    let name = prop::option::of(other_name);
    (0..2_usize, name, login(), rarely()).prop_map(|(pki, name, holder, is_short)| NewCertificate {
        pki,
        common_name: name.unwrap_or(holder),
        holder,
        is_short,
    })
}

fn rarely() -> impl Strategy<Value = bool> {
    prop::bool::weighted(0.25)
}

fn step() -> impl Strategy<Value = Step> {
    let (index, flag) = (any::<Index>, any::<bool>);
    let staff = prop::array::uniform4(prop::option::weighted(0.75, spelling()));
    prop_oneof![
        8 => (index(), mention(), flag(), rarely()).prop_map(|(certificate, owner, is_row, refuses)| {
            Step::Assign { certificate, owner, is_row, agrees: !refuses }
        }),
        2 => (index(), [login(), login()], flag()).prop_map(|(certificate, owners, is_race)| {
            Step::AssignAtOnce { certificate, owners, is_race }
        }),
        2 => index().prop_map(Step::RepeatRow),
        3 => (mention(), flag()).prop_map(|(who, is_row)| Step::Block { who, is_row }),
        3 => login().prop_map(Step::Unblock),
        2 => mention().prop_map(Step::SetLastDay),
        1 => login().prop_map(Step::RemoveLastDay),
        2 => staff.prop_map(Step::Sync),
        3 => (login(), flag()).prop_map(|(login, is_misdirected)| Step::Invite { login, is_misdirected }),
        5 => (index(), flag()).prop_map(|(device, is_misdirected)| Step::Renew { device, is_misdirected }),
        8 => (index(), rarely()).prop_map(|(link, is_short)| Step::UseLink { link, is_short }),
        2 => login().prop_map(Step::CorrectAddress),
        2 => login().prop_map(Step::ChangeAddress),
        3 => index().prop_map(Step::RevokeDevice),
        1 => certificate().prop_map(Step::Issue),
        2 => (index(), flag(), flag()).prop_map(|(certificate, in_index, in_crl)| {
            Step::RevokeElsewhere { certificate, in_index: in_index || !in_crl, in_crl }
        }),
        2 => Just(Step::PassTwentyHours),
    ]
}

fn run() -> impl Strategy<Value = Run> {
    let steps = vec((step(), prop::bool::weighted(0.7)), 0..36);
    (rarely(), vec(certificate(), 0..5), steps).prop_map(|(shares_serials, certificates, steps)| {
        Run { shares_serials, certificates, steps }
    })
}

/// Plays `run`, and returns the events that it has reached.
fn play(run: &Run) -> Result<BTreeSet<&'static str>, TestCaseError> {
    let mut world = World::new(run.shares_serials);
    run.certificates.iter().for_each(|certificate| world.issue(certificate));
    for (step, is_root_quick) in &run.steps {
        world.pass(7);
        world.take(step, *is_root_quick)?;
        world.check()?;
    }
    Ok(world.events)
}

#[test]
fn no_sequence_of_commands_breaks_a_promise_about_access() {
    let cases = std::env::var("JETON_RUNS").map_or(RUNS, |runs| runs.parse().unwrap());
    let config =
        Config { cases, failure_persistence: None, max_shrink_iters: 2_000, ..Config::default() };
    let seed: u64 = std::env::var("JETON_SEED").map_or(0, |seed| seed.parse().unwrap());
    let random = TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_be_bytes().repeat(4));
    let events = RefCell::new(BTreeSet::new());
    let result = TestRunner::new_with_rng(config, random).run(&run(), |run| {
        let reached = play(&run)?;
        events.borrow_mut().extend(reached);
        Ok(())
    });
    match result {
        Ok(()) => {}
        Err(TestError::Fail(cause, run)) => panic!("{cause}\nThe shortest such run: {run:?}"),
        Err(error) => panic!("{error}"),
    }

    // An invariant proves nothing unless the runs reach its condition.
    let expected = [
        "a block is left undone",
        "a device came from a former address",
        "a device is no longer replaced",
        "a device is replaced",
        "a last day ends a certificate",
        "a misdirected link is revoked",
        "a near owner is corrected",
        "a renewal link of a former owner is revoked",
        "a second administrator is refused",
        "a successor under another name is a doubt",
        "a user with an assigned certificate is out",
        "an assignment frees a certificate",
        "an assignment revokes a certificate",
        "an outdated row is refused",
        "sync blocks a leaver",
        "the index and the server disagree",
    ];
    assert_eq!(events.into_inner(), expected.into());
}
