//! The schemas of the ledger's types, for the document of the admin API.

use jeton_core::openapi::{class_of, text};
use jeton_core::schemas;
use jeton_core::text::plain_text::STEERING;

use crate::{
    Cursor, DownloadCursor, EmailOutcome, LinkRefusal, MemberRole, NodeId, Note, StateFilter,
    TokenState,
};

schemas! {
    NodeId, "NodeId": text("The id of a node among those that share its ledger.")
        .pattern(Some("^[0-9a-f]{16}$"))
        .examples(["0123456789abcdef"]);
    MemberRole, "MemberRole": text(
            "A voter counts for the majority; a learner receives the log and forwards uses.",
        )
        .enum_values(Some(MemberRole::ALL.map(MemberRole::as_str)));
    TokenState, "TokenState": text("The state of a token.")
        .enum_values(Some(TokenState::ALL.map(TokenState::as_str)));
    LinkRefusal, "LinkRefusal": text("Why a link is refused.")
        .enum_values(Some(LinkRefusal::ALL.map(LinkRefusal::as_str)));
    EmailOutcome, "EmailOutcome": text(
            "Whether the mail server has accepted an email. One that is `unknown` may arrive.",
        )
        .enum_values(Some(EmailOutcome::ALL.map(EmailOutcome::as_str)));
    StateFilter, "StateFilter": text("The states of the tokens to list.")
        .enum_values(Some(StateFilter::ALL.map(StateFilter::as_str)));
    Cursor, "Cursor": text("A position in a list. Clients should not interpret it.")
        .pattern(Some(r"^[0-9]{1,19}\.[0-9a-f]{8}\.[A-Za-z0-9_-]{21}[AQgw]$"));
    DownloadCursor, "DownloadCursor": text(
            "A position in the list of devices. Clients should not interpret it.",
        )
        .pattern(Some(concat!(
            r"^(0|[1-9][0-9]{0,18})\.[0-9a-f]{8}\.[A-Za-z0-9_-]{21}[AQgw]",
            r"\.(0|[1-9][0-9]{0,8})$",
        )));
    Note, "Note": text(
            "A note beside a token: one line, without characters that change how text is displayed.",
        )
        .max_length(Some(Note::LEN_MAX))
        .pattern(Some(format!("^[^{}]*$", class_of(&STEERING))))
        .examples(["for her phone"]);
}
