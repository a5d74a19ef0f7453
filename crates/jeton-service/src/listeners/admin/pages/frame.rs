//! The header of each page: the section, who is signed in, and until when. Also what applies to
//! this server.

use actix_web::HttpRequest;
use jeton_api::json::people::ProblemInfo;
use jeton_api::texts::humanize::Titled as _;
use jeton_core::problem::Problem;
use jeton_core::profile::Passwords;
use jeton_core::token::{AdminRole, ProfileKind, UnixSeconds};
use jeton_mint::time::Moment;
use jiff::tz::TimeZone;

use super::error::PageError;
use super::link::{NODES, OVERVIEW, SECTIONS, SERVER, Section, own_address};
use crate::listeners::admin::listener::{Holder, StaleViewer};
use crate::listeners::admin::{AdminError, AdminListener, Sessions};

/// The header of a page, and the permissions of its reader.
pub(super) struct Frame {
    pub(super) section: Section,
    pub(super) name: String,
    pub(super) role: AdminRole,
    pub(super) expires: Moment,
    /// The time that decides what has expired.
    pub(super) now: UnixSeconds,
    /// Whether this machine shares its ledger with no other.
    pub(super) is_alone: bool,
    /// Whether the VPN server asks for passwords. If not, all kinds of profile work alike.
    pub(super) has_passwords: bool,
    /// Whether jeton delivers exported profiles, which it cannot revoke.
    pub(super) has_appliance: bool,
    /// The name of this machine's time zone, in which the command line sets last days.
    pub(super) zone: String,
    /// The programs that have stopped. Every page shows them first.
    pub(super) outages: Vec<Problem>,
    /// The most urgent problem, unless the page lists the problems itself.
    pub(super) notice: Option<ProblemInfo>,
}

impl Frame {
    /// Authorizes a request for `section`. Without a valid session, the error redirects to the
    /// sign-in page, which leads back.
    pub(super) fn enter(
        request: &HttpRequest,
        listener: &AdminListener,
        section: Section,
    ) -> Result<Self, PageError> {
        let entered = listener.enter(request, AdminRole::Viewer).map(StaleViewer::from);
        Self::new(request, listener, section, entered)
    }

    /// Authorizes a request as [`enter`](Self::enter) does, but also on a node whose knowledge of
    /// revocations may be stale.
    pub(super) fn enter_stale(
        request: &HttpRequest,
        listener: &AdminListener,
        section: Section,
    ) -> Result<Self, PageError> {
        Self::new(request, listener, section, listener.enter_to_look(request))
    }

    fn new(
        request: &HttpRequest,
        listener: &AdminListener,
        section: Section,
        entered: Result<StaleViewer, AdminError>,
    ) -> Result<Self, PageError> {
        if let Err(AdminError::NoToken | AdminError::NotAdmitted | AdminError::Time(_)) = entered {
            let address = request.uri().path_and_query().map_or("", |address| address.as_str());
            return Err(PageError::SignIn {
                next: own_address(address).unwrap_or_default().to_owned(),
                had_session: Sessions::has_cookie(request),
            });
        }
        let reader = entered?;
        let Holder { name, role, expires_at, .. } = reader.holder();
        let now = listener.service.now();
        let expires = Moment::end(*expires_at, now);
        let is_alone = listener.service.cluster.members_known_here().members.len() == 1;
        let lists_problems = [OVERVIEW, NODES, SERVER].contains(&section);
        let notice = if lists_problems { None } else { listener.service.urgent_problem() };
        Ok(Self {
            notice: notice.map(ProblemInfo::from),
            outages: listener.service.outages(),
            zone: TimeZone::system().iana_name().unwrap_or("UTC").to_owned(),
            section: if is_alone && section == NODES { SERVER } else { section },
            name: name.to_string(),
            role: *role,
            expires,
            now,
            is_alone,
            has_appliance: listener.service.access.has_appliance(),
            has_passwords: listener.service.redeemer.profiles.passwords() != Passwords::None,
        })
    }

    /// Returns the sections that the header links to.
    pub(super) fn sections(&self) -> Vec<Section> {
        let other = if self.is_alone { NODES } else { SERVER };
        SECTIONS.into_iter().filter(|section| *section != other).collect()
    }

    /// Returns the name of a kind of profile, unless it is the usual one of a server without
    /// passwords.
    pub(super) fn kind_title(&self, kind: &ProfileKind) -> Option<&'static str> {
        (self.has_passwords || *kind != ProfileKind::UserLocked).then(|| kind.title())
    }

    /// Returns a time in words, relative to the time of the page.
    pub(super) fn moment(&self, at: &UnixSeconds) -> Moment {
        Moment::end(*at, self.now)
    }

    /// Returns `true` if the reader may mint and revoke.
    pub(super) fn is_operator(&self) -> bool {
        self.role >= AdminRole::Operator
    }

    /// Returns `true` if the reader may block users and change their settings.
    pub(super) fn is_admin(&self) -> bool {
        self.role >= AdminRole::Admin
    }
}
