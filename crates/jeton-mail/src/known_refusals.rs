//! The refusals that jeton recognizes by their text. Pure.
//!
//! Sources: RFC 3463; "Gmail SMTP errors and codes"; Exchange Online's "Continuous error throttling for
//! SMTP AUTH submissions" and its list of non-delivery reports; "Amazon SES SMTP issues"; Postfix.

/// Which mails a refusal concerns.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum RefusalScope {
    /// All mails, for hours or longer, even if the reply's code calls it temporary.
    Quota,
    /// All mails, for minutes.
    Rate,
    /// All mails, until an operator changes the account or the settings.
    Account,
    /// The mails to this recipient.
    Recipient,
    /// The recipient if the reply names only that address, and the account otherwise.
    NamedAddress,
    /// Only repetition shows whether other mails are refused, too.
    Unclear,
}

#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) struct KnownRefusal {
    /// The reply has one of these texts, in lower case. Blanks around a status code match it whole.
    pub(super) signs: &'static [&'static str],
    pub(super) scope: RefusalScope,
    pub(super) cause: &'static str,
    pub(super) hint: &'static str,
}

pub(super) const SENDER_REFUSED: KnownRefusal = KnownRefusal {
    signs: &[" 5.1.7 ", " 5.1.8 ", " 5.7.60 ", "sendasdenied", "sender address rejected"],
    scope: RefusalScope::Account,
    cause: "the sender is refused",
    hint: "set `mail.from` to an address that `mail.user`, or this machine, may send as",
};

pub(super) const LOGIN_NEEDED: KnownRefusal = KnownRefusal {
    signs: &[" 5.7.57 ", "authentication required", "not authenticated"],
    scope: RefusalScope::Account,
    cause: "the server needs a login",
    hint: "set `mail.user` and `mail.password_file`",
};

pub(super) const GREYLISTED: KnownRefusal = KnownRefusal {
    signs: &["greylist", "graylist", "grey-list", "gray-list", "postgrey"],
    scope: RefusalScope::Recipient,
    cause: "the server delays email from new senders (greylisting)",
    hint: "try again in a few minutes, or raise `mail.retry_time_s`",
};

/// The first match counts, so the words of one provider come before general words and codes.
pub(super) const KNOWN_REFUSALS: &[KnownRefusal] = &[
    KnownRefusal {
        signs: &["basic authentication is not supported", "basic authentication is disabled"],
        scope: RefusalScope::Account,
        cause: "Microsoft 365 accepts no password for SMTP",
        hint: "log in with OAuth (XOAUTH2): set `mail.token_url`, `mail.client_id` and `mail.scope`, \
               or `mail.token_command`",
    },
    KnownRefusal {
        signs: &[" 5.7.139 ", "smtpclientauthentication is disabled"],
        scope: RefusalScope::Account,
        cause: "Microsoft 365 refuses the login",
        hint: "turn on Authenticated SMTP (SMTP AUTH) for this mailbox, which OAuth needs too. If it \
               is on, the password is wrong or a policy forbids passwords: use OAuth (XOAUTH2)",
    },
    KnownRefusal {
        signs: &["5.7.3 authentication unsuccessful"],
        scope: RefusalScope::Account,
        cause: "Microsoft 365 refuses the login",
        hint: "check `mail.user` and its secret. For OAuth, the application needs the permission \
               SMTP.SendAsApp and access to this mailbox, and `mail.scope` is \
               https://outlook.office365.com/.default",
    },
    KnownRefusal {
        signs: &[
            " 5.7.14 ",
            "application-specific password",
            "invalidsecondfactor",
            "webloginrequired",
        ],
        scope: RefusalScope::Account,
        cause: "Google accepts no account password for SMTP",
        hint: "create an app password and put it into `mail.password_file`, or use OAuth (XOAUTH2) \
               by `mail.token_command`",
    },
    KnownRefusal {
        signs: &["badcredentials", "username and password not accepted"],
        scope: RefusalScope::Account,
        cause: "Google refuses the login",
        hint: "`mail.user` is the whole address. Google needs an app password instead of the \
               account's password, or an OAuth token with the scope https://mail.google.com/",
    },
    KnownRefusal {
        signs: &["535 authentication credentials invalid", "not subscribed to ses"],
        scope: RefusalScope::Account,
        cause: "the login is refused",
        hint: "check `mail.user` and its password. Amazon SES needs the SMTP credentials of the \
               region in `mail.host`, not an AWS access key",
    },
    KnownRefusal {
        signs: &["too many login attempts", "too many sign-in attempts"],
        scope: RefusalScope::Quota,
        cause: "the account has logged in too often",
        hint: "wait an hour, and look for other programs that log in with this account",
    },
    GREYLISTED,
    // The texts of these replies speak of limits or of authentication, but concern one recipient.
    KnownRefusal {
        signs: &[
            " 5.2.121 ",
            " 5.2.122 ",
            "receiving mail too quickly",
            "receiving mail at a rate",
            "receiving email too quickly",
            "receiving email at a rate",
            "recipient thread limit",
        ],
        scope: RefusalScope::Recipient,
        cause: "the recipient is getting too many emails",
        hint: "try this recipient again later",
    },
    KnownRefusal {
        signs: &[
            " 5.7.12 ",
            " 5.7.124 ",
            " 5.7.133 ",
            " 5.7.134 ",
            " 5.7.135 ",
            " 5.7.136 ",
            " 5.7.321 ",
            " 5.7.507 ",
            " 5.7.513 ",
            " 5.7.703 ",
            "for public folder",
            "for rcpt domain",
            "resolver.rst.",
            "suppression list",
        ],
        scope: RefusalScope::Recipient,
        cause: "a policy refuses email to this recipient",
        hint: "use another address, or ask the recipient's mail administrator to allow `mail.from`",
    },
    KnownRefusal {
        signs: &[" 5.2.251 ", " 5.2.253 ", " 5.2.254 ", " 5.2.255 ", "sender throttled"],
        scope: RefusalScope::Quota,
        cause: "Microsoft 365 has throttled the account after repeated errors",
        hint: "fix the error that the reply names. Then wait until Microsoft lifts the throttling, or \
               send from another mailbox",
    },
    KnownRefusal {
        signs: &[
            " 4.7.28 ",
            " 4.7.500 ",
            "peak smtp relay limit",
            "sending rate exceeded",
            "submission rate",
            "rate limited",
            "concurrent connections",
            "too many concurrent",
            "sender thread limit",
            "access denied, please try again later",
        ],
        scope: RefusalScope::Rate,
        cause: "the server limits how fast the account may send",
        hint: "wait a few minutes, and lower `mail.per_minute`",
    },
    KnownRefusal {
        signs: &[
            " 5.1.90 ",
            " 5.4.5 ",
            " 5.7.232 ",
            " 5.7.233 ",
            " 5.7.236 ",
            "submissionquotaexceeded",
            "submission quota exceeded",
            "sending limit exceeded",
            "sending quota exceeded",
            "daily message quota",
            "daily smtp relay",
            "refusequota",
        ],
        scope: RefusalScope::Quota,
        cause: "the account has reached its sending limit",
        hint: "wait until the provider allows more, which can take a day",
    },
    KnownRefusal {
        signs: &["submission.exception:quotaexceeded"],
        scope: RefusalScope::Quota,
        cause: "the mailbox of the sending account is full",
        hint: "make room in that mailbox: Microsoft 365 keeps each email in its Sent Items",
    },
    KnownRefusal {
        signs: &[
            " 5.7.501 ",
            " 5.7.705 ",
            " 5.7.750 ",
            "bad outbound sender",
            "banned sender",
            "outboundspam",
            "due to abuse",
            "mail sending denied",
            "sending paused",
            "sending suspended",
            "sending is paused",
        ],
        scope: RefusalScope::Quota,
        cause: "the provider has blocked the account from sending",
        hint: "look for the reason in the provider's admin console, and have the block lifted",
    },
    KnownRefusal {
        signs: &["invalidlicense", "cannot open mailbox", "mailbox logon failure"],
        scope: RefusalScope::Account,
        cause: "Microsoft 365 cannot use the mailbox of the sending account",
        hint: "check that `mail.user` has a mailbox and a license for Exchange Online",
    },
    KnownRefusal {
        signs: &["address is not verified"],
        scope: RefusalScope::NamedAddress,
        cause: "Amazon SES has not verified an address",
        hint: "verify `mail.from` in this region of SES. While the account is in the sandbox, verify \
               each recipient too, or request production access",
    },
    KnownRefusal {
        signs: &["not authorized to perform"],
        scope: RefusalScope::NamedAddress,
        cause: "the account's policy at Amazon SES does not allow the email",
        hint: "allow ses:SendRawEmail for `mail.user` on the identity that the reply names",
    },
    KnownRefusal {
        signs: &["invalid credentials for relay", "mail relay denied"],
        scope: RefusalScope::Account,
        cause: "the server does not relay for this machine",
        hint: "log in with `mail.user`, or add this machine's address to Google's SMTP relay service. \
               `mail.from` must be in a domain of that account",
    },
    SENDER_REFUSED,
    KnownRefusal {
        signs: &[
            " 5.7.23 ",
            " 5.7.26 ",
            " 5.7.509 ",
            " 5.7.515 ",
            "spf authentication",
            "dkim authentication",
            "dmarc record",
        ],
        scope: RefusalScope::Account,
        cause: "the server cannot verify the sender's domain",
        hint: "send through a server that the SPF, DKIM and DMARC records of `mail.from` allow",
    },
    KnownRefusal {
        signs: &[" 5.7.29 ", "starttls", "encryption required"],
        scope: RefusalScope::Account,
        cause: "the server needs an encrypted connection",
        hint: "set `mail.security = \"starttls\"`",
    },
    LOGIN_NEEDED,
    // Recipients in the server's own domains may still pass.
    KnownRefusal {
        signs: &[
            " 5.7.64 ",
            "relay access denied",
            "relaying",
            "relay not permitted",
            "relay denied",
            "unable to relay",
            "not permitted to relay",
            "not allowed to relay",
        ],
        scope: RefusalScope::Unclear,
        cause: "the server does not relay for this machine",
        hint: "log in with `mail.user` and `mail.password_file`, or have the server allow this \
               machine's address",
    },
    KnownRefusal {
        signs: &[
            " 5.7.25 ",
            " 5.7.28 ",
            " 5.7.506 ",
            " 5.7.708 ",
            "banned sending ip",
            "blocked using",
            "directly to our servers",
            "unusual rate of unsolicited",
            "very low reputation",
            "helo command rejected",
            "client host rejected",
        ],
        scope: RefusalScope::Account,
        cause: "the server refuses this machine",
        hint: "log in with `mail.user`, or have the server allow this machine, which greets with the \
               host of `public_url`",
    },
    KnownRefusal { signs: &["storedrv.deliver", "invalidrecipients"], ..RECIPIENT_REFUSED },
    KnownRefusal {
        signs: &["storedrv.submission"],
        scope: RefusalScope::Unclear,
        cause: "Microsoft 365 cannot send from the account's mailbox",
        hint: "check the mailbox of `mail.user` in the Exchange admin center",
    },
    KnownRefusal {
        signs: &["554 5.2.2 mailbox full"],
        scope: RefusalScope::Unclear,
        cause: "a mailbox is full",
        hint: "at Microsoft 365, make room in the mailbox of the sending account. Other servers mean \
               the recipient's mailbox",
    },
    KnownRefusal {
        signs: &[" 4.2.2 ", " 5.2.2 ", "mailbox full", "mailbox is full"],
        scope: RefusalScope::Recipient,
        cause: "the recipient's mailbox is full",
        hint: "ask the recipient to make room, or use another address",
    },
    RECIPIENT_REFUSED,
];

const RECIPIENT_REFUSED: KnownRefusal = KnownRefusal {
    signs: &[
        " 5.1.1 ",
        " 5.1.2 ",
        " 5.1.3 ",
        " 5.1.4 ",
        " 5.1.5 ",
        " 5.1.6 ",
        " 5.1.10 ",
        " 5.2.1 ",
        " 5.4.1 ",
        " 5.7.504 ",
        " 5.7.505 ",
        "user unknown",
        "unknown user",
        "no such user",
        "unknown recipient",
        "invalid recipient",
        "recipient not found",
        "mailbox unavailable",
        "unrouteable address",
        "invalid rcpt to",
        "illegal address",
        "invalid domain name",
        "address blacklisted",
    ],
    scope: RefusalScope::Recipient,
    cause: "the recipient is refused",
    hint: "check the recipient's address",
};
