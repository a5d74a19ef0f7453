use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UserName;

use super::NameRelation::{Address, Domain, Identical, Imitation, LetterCase, Spelling, Suffix};
use super::{NameIndex, PrefixedNames, without_domain};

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
        ("j?rg", "jarg", None),
        ("j\u{e4}rg", "j\u{f6}rg", None),
        ("\u{5c71}", "\u{7530}", None),
        ("mira@example.com", "Mira", Some(Domain)),
        ("CORP\\mira", "mira", Some(Domain)),
        ("CORP\\mira", "mira@example.com", Some(Domain)),
        ("j?rg@example.com", "j\u{f6}rg", Some(Domain)),
        ("mira@example.com", "mira@example.org", None),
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
fn finds_a_name_after_a_prefix_only_between_separators_and_in_one_direction() {
    for (name, asked, expected) in [
        ("iphone_mira", "mira", true),
        ("Office-Client-gateway-mira", "mira", true),
        ("acme-mira-laptop", "mira", true),
        ("iPhone Mira", "mira", true),
        ("acme+mira.holt_2", "mira.holt", true),
        ("iphone_joerg", "j\u{f6}rg", true),
        ("iphone_j?rg", "j\u{f6}rg", true),
        ("iphone_mira", "mira@example.com", true),
        ("iphone_mira@example.com", "mira", true),
        ("iphone_mira@example.com", "mira@example.com", true),
        ("iphone_mira@example.org", "mira@example.com", false),
        ("olga@vpn.mira.example", "mira", false),
        ("kasimira", "mira", false),
        ("iphone_kasimira", "mira", false),
        ("iphone_miranda", "mira", false),
        ("iphone_mira2", "mira", false),
        ("iphone_rnira", "mira", false),
        ("iphone_mira", "mira.holt", false),
        ("mira", "iphone_mira", false),
        ("mira-laptop", "mira", false),
    ] {
        let mut names = PrefixedNames::default();
        names.add(&user(name));
        assert_eq!(names.containing(asked).len(), usize::from(expected), "{name} {asked}");
    }
    assert_eq!(index("iphone_mira").find("mira"), []);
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
fn offers_related_names_before_typos() {
    for (typed, users, expected) in [
        ("mira", "mira,mira-laptop,Mira,mina", "Mira,mira-laptop"),
        ("mria", "mira,maria,bob", "maria,mira"),
        ("carol", "mira,bob", ""),
    ] {
        let index = index(users);
        let near: Vec<_> = index.near(typed).into_iter().map(UserName::as_str).collect();
        assert_eq!(near.join(","), expected);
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
        ("anne", "anna", Some("anna")),
        ("anne", "anna,anne", None),
        ("pc2", "pc1", None),
        ("pc10", "pc1,pc", None),
        ("till-07-b", "till-12-b", None),
        ("latop2", "latop1,laptop2", Some("laptop2")),
        ("pco", "pc0", Some("pc0")),
        ("carol", "mira,bob", None),
    ] {
        let index = index(users);
        assert_eq!(index.look_alike(typed, || true).map(UserName::as_str), expected, "{typed}");
    }
}

#[test]
fn drops_either_kind_of_domain() {
    for name in ["anna", "anna@corp.test", "CORP\\anna"] {
        assert_eq!(without_domain(name), "anna");
    }
    assert_eq!(without_domain("@anna"), "@anna");
}
