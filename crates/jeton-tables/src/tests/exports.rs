//! The exports of directories. Each file in `exports/` has the column names of a product, and the
//! invented people Mira, Jon and Kim. Jon's account is disabled, where the export can say so.

use super::{assert_refused, assert_remark, options, orders, users};
use crate::account_state::AccountState::{self, Disabled, Enabled, Unclear};
use crate::people_table::PeopleTable;

const AD_USERS: &str = include_str!("exports/ad-users.csv");
const ENTRA_USERS: &str = include_str!("exports/entra-users.csv");
const GOOGLE_MEMBERS: &str = include_str!("exports/google-members.csv");
const KEYCLOAK_USERS: &str = include_str!("exports/keycloak-users.csv");
const OKTA_REPORT: &str = include_str!("exports/okta-password-health.csv");

/// Each export, what follows the first name in its logins, and the state of Jon's account.
pub(super) const EXPORTS: [(&str, &str, AccountState); 13] = [
    (ENTRA_USERS, "@corp.test", Disabled),
    (include_str!("exports/entra-members.csv"), "@corp.test", Enabled),
    (include_str!("exports/microsoft-365-users.csv"), "@corp.test", Disabled),
    (include_str!("exports/google-users.csv"), "@corp.test", Disabled),
    (GOOGLE_MEMBERS, "@corp.test", Enabled),
    (include_str!("exports/google-groups.csv"), "@corp.test", Disabled),
    (OKTA_REPORT, "@corp.test", Disabled),
    (include_str!("exports/okta-members.csv"), "@corp.test", Disabled),
    (include_str!("exports/ad-members.csv"), "", Enabled),
    (include_str!("exports/ad-csvde.csv"), "", Disabled),
    (KEYCLOAK_USERS, "", Disabled),
    (include_str!("exports/jumpcloud-users.csv"), "", Disabled),
    (include_str!("exports/jumpcloud-members.csv"), "", Disabled),
];

fn people(text: &str, user_column: Option<&str>) -> Vec<(String, AccountState)> {
    let table = PeopleTable::parse(text.as_bytes(), &options(user_column)).expect(text);
    table.check(|_| false, |_, _| Vec::new()).expect(text);
    let people = table.people().map(Result::unwrap);
    people.map(|(person, _)| (person.user.to_string(), person.account)).collect()
}

fn staff(domain: &str, jon: AccountState) -> [(String, AccountState); 3] {
    [("mira", Enabled), ("jon", jon), ("kim", Enabled)]
        .map(|(name, state)| (format!("{name}{domain}"), state))
}

#[test]
fn reads_the_people_of_each_export_and_its_variants() {
    for (export, domain, jon) in EXPORTS {
        for text in [
            export.to_owned(),
            format!("\u{feff}{}", export.replace('\n', "\r\n")),
            format!("Staff, December\n\n{export}\n"),
            export.replace(',', "\t"),
            export.replace(',', ";").replace("True", "WAHR").replace("False", "FALSCH"),
        ] {
            assert_eq!(people(&text, None), staff(domain, jon), "{text}");
        }

        let orders = orders(export.as_bytes(), None).expect(export);
        assert_eq!(orders.count, if jon == Disabled { 2 } else { 3 }, "{export}");
        assert_remark(&orders, "The users are in the column");
        if jon == Disabled {
            assert_remark(&orders, "have left or are disabled: jon");
        }
    }
}

#[test]
fn asks_which_login_of_active_directory_is_the_user() {
    assert_refused(AD_USERS.as_bytes(), "may be the user: `SamAccountName`, `UserPrincipalName`");
    assert_eq!(people(AD_USERS, Some("samaccountname")), staff("", Disabled));
}

#[test]
fn knows_the_marks_of_disabled_accounts() {
    for (columns, cells, state) in [
        ("Block sign in (Yes/No) [accountEnabled] Required", "Yes", Disabled),
        ("Block sign in (Yes/No) [accountEnabled] Required", "No", Enabled),
        ("Soft deletion time stamp", "2026-11-01 08:00:00Z", Disabled),
        ("deletedDateTime", "null", Enabled),
        ("Status [READ ONLY]", "Archived", Disabled),
        ("suspended,archived", "False,True", Disabled),
        ("enabled,status", "true,Deactivated", Disabled),
        ("status", "Pending user action", Enabled),
        ("enabled", "f", Disabled),
        ("enabled", "0", Disabled),
        ("enabled", "", Enabled),
        ("enabled", "#N/A", Unclear),
        ("userAccountControl", "514", Disabled),
        ("userAccountControl", "514.0", Disabled),
        ("userAccountControl", "528", Enabled),
        ("MFA status", "Disabled", Enabled),
    ] {
        let text = format!("login,{columns}\njon,{cells}\n");
        assert_eq!(people(&text, None), [("jon".to_owned(), state)], "{text}");
    }
    assert_remark(&orders(b"user,enabled\njon,soon\n", None).unwrap(), "cannot tell");
}

#[test]
fn never_takes_display_names_silently() {
    for header in ["User,Login", "user,login", "User Name,Email", "User,Email"] {
        let text = format!("{header}\nMira Holt,mira@corp.test\nAdmin,admin@corp.test\n");
        assert_refused(text.as_bytes(), "display names, such as `Mira Holt`");
        assert_eq!(users(&orders(text.as_bytes(), Some("1")).unwrap()), ["Mira Holt", "Admin"]);
    }
    for text in ["user,email\nMira Holt,mira@corp.test\n", "Username\nMira Holt\n", "Mira Holt\n"] {
        let orders = orders(text.as_bytes(), None).unwrap();
        assert_eq!(users(&orders), ["Mira Holt"]);
        assert_remark(&orders, "look like display names");
    }

    let one_word = orders(b"User,Login\nMira,mira@corp.test\n", None).unwrap();
    assert_remark(&one_word, "The users are in the column `User`");
    let one_of_three = orders(b"login,mail\nmira,\nfront desk,\njon,\n", None).unwrap();
    assert!(!one_of_three.remarks.all().concat().contains("display"));
}

/// In Google's export of a group, the first member can look like a header.
#[test]
fn never_takes_a_person_for_the_header() {
    let unknown = GOOGLE_MEMBERS.replace("Member Email", "Mitglied");
    assert_refused(unknown.as_bytes(), "line 1 has no column `user`");
    assert_eq!(people(&unknown, Some("2")), staff("@corp.test", Enabled));
    assert_refused(b"Who,Role,Kind\nmira,MEMBER,USER\njon,OWNER,USER\n", "line 1 has no column");

    // kcadm.sh writes no header.
    for export in [KEYCLOAK_USERS, GOOGLE_MEMBERS] {
        let (_header, body) = export.split_once('\n').unwrap();
        for user_column in [None, Some("1")] {
            let error = orders(body.as_bytes(), user_column).err().unwrap();
            assert!(error.contains("the header is missing"), "{error}");
        }
    }
}

#[test]
fn passes_over_groups_and_devices_only_in_exports() {
    let members = orders(GOOGLE_MEMBERS.as_bytes(), None).unwrap();
    assert_remark(&members, "may not list their members: line 5 (`sales@corp.test`), line 6");
    for (text, user) in [
        ("group,type,role,email\nv,GROUP,MEMBER,s@x.test\nv,USER,MEMBER,m@x.test\n", "m@x.test"),
        ("@odata.type,upn\n#microsoft.graph.user,mira\n#microsoft.graph.device,\n", "mira"),
        ("user,objectClass\nrouter,computer\n", "router"),
        ("login,type\nrouter,device\n", "router"),
    ] {
        assert_eq!(users(&orders(text.as_bytes(), None).expect(text)), [user]);
    }
}

#[test]
fn names_the_cause_if_an_export_has_no_usable_names() {
    assert_refused(b"displayName,mail,securityEnabled\nVPN,vpn@corp.test,True\n", "lists groups");
    assert_refused(b"sAMAccountName,objectClass\nPC-7$,computer\n", "not a user's account");
    assert_refused(b"sAMAccountName\nX'6ac3b66e'\n", "csvde -u");
    assert_refused(b"User Name,Email,User Group Name\n,mira@corp.test,VPN\n", "name is empty");
    assert_refused(b"[ {\n  \"username\" : \"mira\"\n} ]\n", "it is JSON");
}

#[test]
fn addresses_people_by_the_columns_of_their_export() {
    for (export, column) in
        [(OKTA_REPORT, "Login"), (GOOGLE_MEMBERS, "Member Email"), (ENTRA_USERS, "mail")]
    {
        let orders = orders(export.as_bytes(), None).unwrap();
        let mira = orders.rows().next().unwrap().unwrap().recipient;
        assert_eq!(mira.email.as_deref(), Some("mira@corp.test"));
        assert_eq!(mira.name.as_deref(), Some("Mira Holt"));
        assert_eq!(orders.email_column, column);
    }

    let guest = orders(b"User principal name\nkim_home.test#EXT#@corp.test\n", None).unwrap();
    assert_eq!(guest.rows().next().unwrap().unwrap().recipient.email, None);
}
