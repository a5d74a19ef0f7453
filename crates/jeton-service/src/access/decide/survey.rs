//! The tunnels of all servers at one moment, each with its owner. Pure.

use std::collections::HashMap;

use jeton_core::text::plain_text::one_line;
use jeton_core::token::UserName;

use crate::access::decide::verdict::TunnelCheck;
use crate::api::connections::{SocketState, Tunnel};
use crate::people::connections::{
    GATE_STATUS, ServerTunnels, TunnelClaim, TunnelOwner, TunnelOwners,
};
use crate::people::{People, Person};

/// The most tunnels of one server that a verdict names.
const NAMED_MAX: usize = 3;

pub(crate) struct TunnelSurvey<'a> {
    people: &'a People,
    pub(crate) servers: &'a [ServerTunnels],
    tunnels: Vec<SurveyedTunnel<'a>>,
    /// The positions in `tunnels` of those that may be each user's; under `None`, any user's.
    by_user: HashMap<Option<&'a UserName>, Vec<usize>>,
}

pub(crate) struct SurveyedTunnel<'a> {
    pub(crate) server: &'a str,
    pub(crate) tunnel: &'a Tunnel,
    owner: TunnelOwner<'a>,
}

impl<'a> TunnelSurvey<'a> {
    pub(crate) fn new(people: &'a People, servers: &'a [ServerTunnels]) -> Self {
        let owners = TunnelOwners::new(people);
        let mut survey = Self { people, servers, tunnels: Vec::new(), by_user: HashMap::new() };
        for list in servers {
            for tunnel in list.tunnels.iter().flat_map(|tunnels| tunnels.iter()) {
                let owner = owners.owner(list.naming, tunnel);
                let users: Vec<_> = match &owner {
                    TunnelOwner::Among(persons) | TunnelOwner::Resembles(persons) => {
                        persons.iter().map(|person| Some(&person.name)).collect()
                    }
                    TunnelOwner::Anyone => vec![None],
                };
                for user in users {
                    survey.by_user.entry(user).or_default().push(survey.tunnels.len());
                }
                survey.tunnels.push(SurveyedTunnel { server: &list.server, tunnel, owner });
            }
        }
        survey
    }

    /// Returns the tunnels that are to `user` what `claim` says, also the closed ones.
    pub(crate) fn claimed(&self, user: &UserName, claim: TunnelClaim) -> Vec<&SurveyedTunnel<'a>> {
        let known = self.people.user(user).map(|person| Some(&person.name));
        let anyones = (claim == TunnelClaim::Possible).then_some(None);
        let positions = known.into_iter().chain(anyones).filter_map(|key| self.by_user.get(&key));
        let tunnels = positions.flatten().filter_map(|position| self.tunnels.get(*position));
        tunnels.filter(|one| one.owner.claim(user, self.people) == Some(claim)).collect()
    }

    /// Returns the users who must be out, each with a tunnel that is or was theirs.
    pub(crate) fn intruders(&self) -> Vec<(&'a Person, &SurveyedTunnel<'a>)> {
        let mut found = Vec::new();
        for one in &self.tunnels {
            let TunnelOwner::Among(persons) = &one.owner else { continue };
            if persons.iter().all(|person| !person.has_access(self.people.now)) {
                let shut_out = persons.iter().filter(|person| person.must_be_out());
                found.extend(shut_out.map(|person| (*person, one)));
            }
        }
        found
    }

    /// Returns what each server's list says about those tunnels of `user` that `counts` accepts.
    pub(crate) fn checks(
        &self,
        user: &UserName,
        counts: impl Fn(&Tunnel) -> bool,
    ) -> Vec<TunnelCheck> {
        let claims = [TunnelClaim::Own, TunnelClaim::Possible];
        let claimed = claims.map(|claim| (claim, self.claimed(user, claim)));
        let check = |list: &ServerTunnels| {
            let mut left = Vec::new();
            for (claim, tunnels) in &claimed {
                let here = tunnels.iter().filter(|one| one.server == list.server);
                let up = here.map(|one| one.tunnel).filter(|one| !one.is_closed && counts(one));
                left.extend(describe(user, *claim, &up.collect::<Vec<_>>()));
            }
            // That file is no server: its server has a check of its own, or is a doubt.
            let is_file = list.server == GATE_STATUS;
            let socket = if is_file { Some(SocketState::Answered) } else { list.socket.clone() };
            TunnelCheck { server: list.server.clone(), socket, left }
        };
        self.servers.iter().map(check).collect()
    }
}

fn describe(user: &UserName, claim: TunnelClaim, tunnels: &[&Tunnel]) -> Option<String> {
    if tunnels.is_empty() {
        return None;
    }
    if claim == TunnelClaim::Own {
        return Some(format!("{user} is still connected"));
    }

    let name = |tunnel: &&Tunnel| match &tunnel.name {
        Some(name) => format!("`{}`", one_line(name)),
        None => "one without a name".to_owned(),
    };
    let mut names: Vec<_> = tunnels.iter().take(NAMED_MAX).map(name).collect();
    names.dedup();
    if tunnels.len() > NAMED_MAX {
        names.push(format!("{} more", tunnels.len() - NAMED_MAX));
    }
    Some(format!(
        "a tunnel of {user} may remain, because jeton cannot tell whose these are: {}; a restart of \
         the server closes them",
        names.join(", ")
    ))
}

#[cfg(test)]
mod tests {
    use jeton_ledger::{AccessChange, Command, RequestId};
    use jeton_openvpn::server::TunnelNames::{self, CommonName, Login, OtherFields};

    use super::*;
    use crate::people::tests::{Office, user};

    /// Returns what one tunnel is to the blocked mira, and whether jeton closes it.
    fn claim(others: &[&str], naming: TunnelNames, name: &str, login: &str) -> &'static str {
        let mut office = Office::new();
        for name in others.iter().chain(&["mira", "olga"]) {
            office.pki(name, 100, None);
        }
        let change = AccessChange::Block { user: user("mira"), at: office.now };
        office.apply(Command::ChangeAccess { request_id: RequestId([9; 16]), change });
        let people = office.view();

        let given = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let tunnel = Tunnel { name: given(name), login: given(login), ..Tunnel::default() };
        let lists =
            [ServerTunnels { naming, tunnels: Some([tunnel].into()), ..ServerTunnels::default() }];
        let survey = TunnelSurvey::new(&people, &lists);
        let left = survey.checks(&user("mira"), |_| true).remove(0).left;
        match (survey.intruders().len(), left.len()) {
            (1, 1) => "closed",
            (0, 1) => "may remain",
            (0, 0) => "another's",
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn closes_only_a_tunnel_that_no_user_with_access_may_have() {
        for (others, naming, name, login, expected) in [
            (&[][..], CommonName, "mira", "", "closed"),
            (&[], CommonName, "mira.4f3c2a10", "", "closed"),
            (&["Mira"], CommonName, "mira", "", "closed"),
            (&["Mira"], CommonName, "Mira", "", "another's"),
            (&[], CommonName, "Mira", "", "may remain"),
            (&[], CommonName, "mira-laptop", "", "another's"),
            (&["mira.4f3c2a10"], CommonName, "mira.4f3c2a10", "", "another's"),
            (&["client"], CommonName, "client", "Mira", "closed"),
            (&["client"], CommonName, "client", "olga", "another's"),
            (&[], Login, "CORP\\MIRA", "", "closed"),
            (&[], Login, "mira@example.com", "", "closed"),
            (&["Mira"], Login, "Mira", "Mira", "may remain"),
            (&["mira@example.com"], Login, "mira", "mira", "may remain"),
            (&[], Login, "Olga", "Olga", "another's"),
            (&[], Login, "mira.keller", "", "may remain"),
            (&[], Login, "", "", "may remain"),
            (&[], OtherFields, "Sales_Mira@example.com", "", "closed"),
        ] {
            assert_eq!(claim(others, naming, name, login), expected, "{name} beside {others:?}");
        }
    }
}
