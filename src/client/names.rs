//! Asks the service whom names mean, and checks its answers.

use jeton_api::json::names::{NameQuery, ResolvedNames};
use jeton_api::names::{NameQuestion, NameSource, ResolvedName};
use jeton_core::token::{AdminRole, UserName};

use super::{AdminClient, ClientError};

/// The most names in one request. They then fit into its body, even with escapes.
const NAMES_MAX: usize = 30_000;

impl AdminClient {
    /// Returns whom each of `names` means, in their order.
    pub(crate) fn resolve_names(
        &self,
        names: &[UserName],
        question: NameQuestion,
    ) -> Result<Vec<ResolvedName>, ClientError> {
        let NameQuestion { purpose, source } = question;
        let mut resolved = Vec::new();
        for part in names.chunks(NAMES_MAX) {
            let query = NameQuery { names: part.to_vec(), purpose, source };
            let answer: ResolvedNames = self.post(AdminRole::Operator, "names", &query)?;
            resolved.extend(checked(part, answer.names, question));
        }
        Ok(resolved)
    }

    /// Returns a `typed` name without what was pasted around it, unless a user has exactly that name.
    /// This is for the commands that take no other letter case, and act on no similar name.
    pub(crate) fn typed_user(&self, typed: &UserName) -> Result<UserName, ClientError> {
        let question = NameQuestion::to_give(NameSource::Typed);
        if question.new_name(typed) == *typed {
            return Ok(typed.clone());
        }
        let resolved = self.resolve_names(std::slice::from_ref(typed), question)?.pop();
        Ok(resolved.map_or_else(|| typed.clone(), |name| name.user))
    }

    /// Does the same for an option such as `--user`.
    pub(crate) fn typed_filter(
        &self,
        typed: Option<&UserName>,
    ) -> Result<Option<UserName>, ClientError> {
        typed.map(|typed| self.typed_user(typed)).transpose()
    }
}

/// Replaces each answer that names somebody else than the given name can mean. Root acts on these
/// names, so the service must not be able to choose them.
fn checked(
    names: &[UserName],
    answers: Vec<ResolvedName>,
    question: NameQuestion,
) -> Vec<ResolvedName> {
    let mut answers = answers.into_iter();
    let check = |given: &UserName| match answers.next() {
        Some(answer) if answer.given == *given && question.allows(given, &answer.user) => answer,
        Some(_) | None => ResolvedName::unknown(given, question),
    };
    names.iter().map(check).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acts_on_the_typed_name_if_the_service_names_another_user() {
        let question = NameQuestion::to_end(NameSource::Typed);
        let names = ["MIRA", "lars,", "tom"].map(|name| name.parse::<UserName>().unwrap());
        let answer = |given, user: &str| ResolvedName {
            user: user.parse().unwrap(),
            ..ResolvedName::unknown(given, question)
        };
        let answers = vec![answer(&names[0], "mira"), answer(&names[1], "boss")];
        let resolved = checked(&names, answers, question);
        let users: Vec<_> = resolved.iter().map(|it| it.user.as_str()).collect();
        assert_eq!(users, ["mira", "lars", "tom"]);
    }
}
