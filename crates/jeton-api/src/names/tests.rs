use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UserName;

use super::NameRelation::{Address, Domain, Identical, Imitation, LetterCase, Spelling, Suffix};
use super::{
    KnownUser, KnownUsers, NameCandidates, NameHistory, NameIndex, NameQuestion, NameSearch,
    NameSource, NameState, NamesByWords, without_domain,
};

fn user(name: &str) -> UserName {
    UserName::new(name).unwrap()
}

fn index(names: &str) -> NameIndex {
    NameIndex::of_names(&names.split(',').map(user).collect::<Vec<_>>())
}

#[test]
fn relates_two_names_in_both_directions() {
    for (name, known, expected) in [
        ("mira", "mira", Some(Identical)),
        ("MIRA", "mira", Some(LetterCase)),
        ("J\u{d6}RG", "j\u{f6}rg", Some(LetterCase)),
        ("Mira@Example.com", "mira@example.com", Some(LetterCase)),
        ("jorg", "j\u{f6}rg", Some(Spelling)),
        ("Joerg", "j\u{f6}rg", Some(Spelling)),
        ("jo\u{308}rg", "j\u{f6}rg", Some(Spelling)),
        ("lukasz", "\u{141}ukasz", Some(Spelling)),
        ("j?rg", "j\u{f6}rg", Some(Spelling)),
        ("J??rg", "j\u{f6}rg", Some(Spelling)),
        ("j\u{fffd}rg", "j\u{f6}rg", Some(Spelling)),
        ("??", "\u{5c71}\u{7530}", Some(Spelling)),
        ("mi\u{200b}ra ", "mira", Some(Spelling)),
        ("Mira Holt <mira@example.com>", "mira@example.com", Some(Spelling)),
        ("mailto:mira@example.com;", "mira", Some(Domain)),
        ("mira;", "mira", Some(Spelling)),
        ("Mira <holt@example.com>", "mira", None),
        ("j?rg", "jarg", None),
        ("j\u{e4}rg", "j\u{f6}rg", None),
        ("\u{5c71}", "\u{7530}", None),
        ("mira@example.com", "Mira", Some(Domain)),
        ("CORP\\mira", "mira", Some(Domain)),
        ("CORP\\mira", "mira@example.com", Some(Domain)),
        ("j?rg@example.com", "j\u{f6}rg", Some(Domain)),
        ("mira@example.com", "mira@example.org", None),
        ("mira@m?ller.test", "mira@m\u{fc}ller.test", Some(Spelling)),
        ("mira@mueller.test", "mira@m\u{fc}ller.test", Some(Spelling)),
        ("mira-laptop", "mira", Some(Suffix)),
        ("Mira_Phone.2", "mira", Some(Suffix)),
        ("mira.holt-laptop", "mira.holt@example.com", Some(Suffix)),
        ("mira-laptop", "mira-phone", None),
        ("miranda", "mira", None),
        ("mira2", "mira", None),
        ("rnira", "mira", Some(Imitation)),
        ("mira@examp1e.com", "mira@example.com", Some(Imitation)),
    ] {
        let relation = |name, known| index(known).find(name).first().map(|one| one.relation);
        assert_eq!(relation(name, known), expected, "{name} {known}");
        if UserName::new(name).is_ok() {
            assert_eq!(relation(known, name), expected, "{known} {name}");
        }
    }
}

#[test]
fn a_search_does_not_look_at_the_same_account_in_other_domains() {
    let mut names = NameCandidates::default();
    let others = (0..300).flat_map(|it| [format!("admin@c{it}.test"), format!("it-{it}@c7.test")]);
    for name in others.chain(["admin", "C7\\admin", "C8\\admin"].map(str::to_owned)) {
        names.add(&name, &name);
    }
    let found = names.find(&NameSearch::new("admin@c7.test"));
    assert_eq!(found, ["admin@c7.test", "admin", "C7\\admin", "C8\\admin"]);
    assert_eq!(names.find(&NameSearch::new("C7\\admin")).len(), 302);
}

fn contains(name: &str, asked: &str) -> bool {
    let mut names = NamesByWords::default();
    names.extend([&user(name)]);
    !names.containing(asked).is_empty()
}

/// Checks rows of a user, the names that contain the user, and names that do not.
fn assert_contained(rows: &[(&str, &str, &str)]) {
    for (asked, named, not_named) in rows {
        for (names, expected) in [(named, true), (not_named, false)] {
            for name in names.split(',').filter(|name| !name.is_empty()) {
                assert_eq!(contains(name, asked), expected, "{asked} in {name}");
            }
        }
    }
}

#[test]
fn finds_the_words_of_a_user_only_in_their_order_and_in_one_direction() {
    const HOLT: &str = "mira_holt,mira-holt,miraholt,MiraHolt-iPad,mira_holt_example_com,\
                        acme+mira.holt_2,2MIRAHOLT";
    const NOT_HOLT: &str = "mholt,holt_mira,iphone_mira,mira_x_holt,mira_holter,amira_holt";
    assert_contained(&[
        ("mira", "iphone_mira,acme-mira-laptop,iPhone Mira,mira-laptop", "kasimira,miranda"),
        ("mira", "MiraPhone,iPhoneMira,mira2,2mira,mira's,mi_ra,Mira", "MIRAPhone,PCMira,mira"),
        ("mira", "iphone_mira2", "iphone_kasimira,iphone_miranda,iphone_rnira"),
        ("mira.holt", HOLT, NOT_HOLT),
        ("mira.holt@example.com", HOLT, NOT_HOLT),
        ("MiraHolt", HOLT, NOT_HOLT),
        ("pc1", "pc-1,office-pc1,pc1a,PC_1_2", "pc10,pc01,pc,mypc1"),
        ("iphone_mira", "iPhoneMira", "mira,iphone"),
        ("---", "", "mira,mira---"),
    ]);
    assert_eq!(index("iphone_mira,mira_holt").find("mira.holt"), []);
}

#[test]
fn compares_words_in_any_spelling() {
    assert_contained(&[
        ("j\u{f6}rg", "iphone_joerg,JorgPhone,iphone_j?rg,J??RG2,Jo\u{308}rgPhone", "j\u{e4}rg_2"),
        ("j?rg", "iphone_j\u{f6}rg,iphone_j?rg", "iphone_jarg,iphone_jorg"),
        ("rg", "", "j?rg,J?RG,j\u{fffd}rg,q\u{308}rg"),
        ("ren\u{e9}", "Ren?Phone,Ren\u{e9}Phone,rene2", "ren?e,ren_2"),
        ("ren\u{e9}.\u{f6}z", "ren?_?z,Ren??z,rene_oez", "ren?_oz"),
        ("o\u{2019}brien", "o_brien,obrien,iphone_o?brien", "brien"),
        ("\u{5c71}\u{7530}", "pc_\u{5c71}\u{7530}2,pc_??", "pc_\u{5c71},pc_\u{7530}\u{4e2d}"),
    ]);
}

#[test]
fn a_domain_has_no_words_and_must_not_differ() {
    assert_contained(&[
        ("mira", "iphone_mira@example.com", "olga@vpn.mira.example"),
        ("mira@example.com", "iphone_mira,mira2@Example.com", "iphone_mira@example.org"),
    ]);
}

#[test]
fn finds_words_among_names_that_were_filed_at_different_times() {
    let mut names = NamesByWords::default();
    for batch in ["zoe_mira,miranda,mir", "", "a-mira,mirb,mira_holt,mira0,kasimira"] {
        names.extend(&Vec::from_iter(batch.split_terminator(',').map(user)));
    }
    let found = Vec::from_iter(names.containing("mira").into_iter().map(UserName::as_str));
    assert_eq!(found, ["a-mira", "mira0", "mira_holt", "zoe_mira"]);
}

#[test]
fn a_stored_address_relates_its_user_to_that_name() {
    let (mira, signed_in) = (user("mira"), user("m.holt@example.com"));
    let address: MailAddress = "M.Holt@example.com".parse().unwrap();
    let index = NameIndex::new([(&mira, Some(&address)), (&signed_in, None)]);
    let related =
        |name| index.related(name).iter().map(|one| (one.user, one.relation)).collect::<Vec<_>>();

    assert_eq!(related("m.holt@example.com"), [(&mira, Address)]);
    assert_eq!(related("mira"), [(&signed_in, Address)]);
    assert_eq!(related("m.holt"), [(&signed_in, Domain)]);
    assert_eq!(related("m.holt@example.org"), []);
}

#[test]
fn a_login_counts_only_if_one_user_fits() {
    for (login, users, expected) in [
        ("Mira", "mira,mira-laptop", Some("mira")),
        ("Mira", "mira,Mira", Some("Mira")),
        ("MIRA", "mira,Mira", None),
        ("mira", "mira@example.com,mira@example.org", None),
        ("mira-laptop", "mira", None),
    ] {
        assert_eq!(index(users).only_fit(login).map(UserName::as_str), expected, "{login}");
    }
}

#[test]
fn a_new_name_resembles_a_known_one_unless_only_digits_differ() {
    for (typed, users, expected) in [
        ("rosa.bianci", "bob,rosa.bianchi", Some("rosa.bianchi")),
        ("rosa_bianchi", "rosa.bianchi", Some("rosa.bianchi")),
        ("Rosa.Bainchi", "rosa.bianchi", Some("rosa.bianchi")),
        ("rnira", "mira", Some("mira")),
        ("Mira", "mina,mira", Some("mira")),
        ("anja", "anna", Some("anna")),
        ("anja", "anna,anja", None),
        ("pc2", "pc1", None),
        ("pc10", "pc1,pc", None),
        ("till-07-b", "till-12-b", None),
        ("latop2", "latop1,laptop2", Some("laptop2")),
        ("pco", "pc0", Some("pc0")),
        ("carol", "mira,bob", None),
    ] {
        let users = KnownUsers::new(users.split(',').map(|name| KnownUser {
            name: name.parse().unwrap(),
            address: None,
            state: NameState::Active,
            history: NameHistory::HadDevice,
            devices: 1,
            until: None,
        }));
        let name = users.resolve(&typed.parse().unwrap(), NameQuestion::to_give(NameSource::Typed));
        assert_eq!(name.suggestion().map(UserName::as_str), expected, "{typed}");
    }
}

#[test]
fn drops_either_kind_of_domain() {
    for name in ["anna", "anna@corp.test", "CORP\\anna"] {
        assert_eq!(without_domain(name), "anna");
    }
    assert_eq!(without_domain("@anna"), "@anna");
}
