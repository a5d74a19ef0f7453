//! The names that jeton, directories and people give to columns, each as [`key`] returns it.

/// The columns that override an option of the command line.
pub(super) const OPTIONS: [&str; 5] =
    ["profile_type", "expires", "uses", "network", "access_until"];

/// The columns that jeton writes into tables. Here they mean nothing: each order makes a new link.
pub(super) const WRITTEN: &str = "id key_id batch used uses_left state note issued_at expires_at \
    import_url download_url share_url token autologin profile kinds problem download made_at \
    not_after serial node ended_at last_seen";

/// The name with which a person signs in: in Entra ID, Okta, Active Directory, LDAP and databases.
pub(super) const LOGIN: &str = "users username usernames usename userprincipalname upn \
    samaccountname login loginname userlogin logonname userlogonname signinname uid accountname \
    vpnuser benutzer benutzername benutzerprinzipalname anmeldename utilisateur nomdutilisateur \
    identifiant usuario usu\u{e1}rio nombredeusuario utente nomeutente gebruiker gebruikersnaam \
    u\u{17c}ytkownik anv\u{e4}ndarnamn oktausername profilelogin";

/// A person's address, the most certain name first.
pub(super) const EMAIL: &str = "email mail emailaddress primaryemail primaryemailaddress useremail \
    primarysmtpaddress mailaddress workemail emails emailadresse mailadresse emailadres courriel \
    adresseemail adressemail correo correoelectr\u{f3}nico memberemail profileemail";

/// The columns that name the users only in a table that has neither a login nor an address.
pub(super) const IDENTIFIER: &str = "userid account";

/// An address, if the table has no column of [`EMAIL`].
pub(super) const ADDRESS_AS_LOGIN: &str =
    "userprincipalname upn login userlogin username user oktausername profilelogin";

pub(super) const FULL_NAME: &str =
    "displayname userdisplayname fullname name anzeigename membername userfullname";
pub(super) const FIRST_NAME: &str =
    "firstname givenname userfirstname vorname pr\u{e9}nom profilefirstname";
pub(super) const LAST_NAME: &str =
    "lastname surname familyname userlastname sn nachname nom profilelastname";
pub(super) const LANGUAGE: &str =
    "language preferredlanguage lang locale userlocale sprache langue idioma";

/// The columns by which Okta's reports are recognized.
const OKTA_REPORT: &str =
    "oktausername activationdate authenticationsource lastpasswordchange mfafactor";

/// Further words that head a list, and that no person has as a name.
const HEADINGS: &str = "id names namen nombre people persons person personen employee employees \
    staff members member mitarbeiter kennung recipients accounts logins";

/// Returns a name in lower case, with only its letters and digits, and without a remark in
/// brackets, as in Google's `Email Address [Required]`.
pub(super) fn key(name: &str) -> String {
    // No name of a column is that long, and a label such as `User:` is none.
    if name.len() > 200 || name.ends_with(':') {
        return String::new();
    }
    let name = name.split_once(" [").map_or(name, |(name, _remark)| name);
    let is_joint = |c: &char| " _-.'\u{2019}\u{a0}*".contains(*c);
    name.chars().filter(|c| !is_joint(c)).flat_map(char::to_lowercase).collect()
}

/// Returns `true` if `key` is one of `names`.
pub(super) fn is_in(names: &str, key: &str) -> bool {
    !key.is_empty() && names.split(' ').any(|name| name == key)
}

/// Returns the place among `keys` of the first of `names` that is there.
pub(super) fn find(names: &str, keys: &[String]) -> Option<usize> {
    names.split(' ').find_map(|name| keys.iter().position(|key| key == name))
}

/// Returns `true` if a column with this key may name the users.
pub(super) fn may_be_user(key: &str) -> bool {
    ["user", LOGIN, EMAIL, IDENTIFIER].iter().any(|names| is_in(names, key))
}

/// Returns `true` if `key` is the name of a column, rather than of a person.
pub(super) fn is_known(key: &str) -> bool {
    let names = [
        "profiletype expires uses network accessuntil",
        FULL_NAME,
        FIRST_NAME,
        LAST_NAME,
        HEADINGS,
    ];
    may_be_user(key) || names.iter().any(|names| is_in(names, key))
}

/// Returns `true` if a column with this key has a login, an address or a name.
pub(super) fn is_about_person(key: &str) -> bool {
    [LOGIN, EMAIL, FULL_NAME, FIRST_NAME, LAST_NAME].iter().any(|names| is_in(names, key))
}

/// Returns `true` if `name` is jeton's own name for the expiry of a link or a device.
pub(super) fn is_own_expiry(name: &str) -> bool {
    is_in("expires expires_at not_after ended_at", name)
}

/// Returns `true` for the header of a report from Okta, whose column `User` has the display name.
pub(super) fn is_okta_report(keys: &[String]) -> bool {
    find(OKTA_REPORT, keys).is_some() && find("login oktausername", keys).is_some()
}
