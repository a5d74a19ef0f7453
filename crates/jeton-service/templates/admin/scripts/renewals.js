// The questions before renewal links and reminders are emailed, and the results.
import { api, ApiError } from "./api.js";
import { ask, showOutcome } from "./dialogs.js";
import { asSentence, byReason, listed, message, showToast, subject, withUnit } from "./dom.js";
import { INVITATION_HOURS } from "./new_link.js";
import { RunProgress } from "./progress.js";
import { mailLink, mailReminder, MailRun } from "./renewal_run.js";
import { formatDate } from "./times.js";

const SKIPPED = {
  live_link: "Skipped, because a renewal link is still valid",
  unmailed_link: "Skipped, because a renewal link is still valid. jeton may not have emailed it, so use Renew if nobody has it",
  idle: "Skipped, because the user was not seen for 90 days and may have left",
  autologin_denied: "Skipped, because the user may no longer have autologin profiles",
  no_profile: "Skipped, because jeton has no profile for the user",
  assigned: "Skipped, because the certificate is assigned to a user who has none of their own name in the PKI",
  no_later_expiry: "Skipped, because a new profile would not last longer",
  not_issuing: "Skipped, because jeton issues no certificates here",
  no_address: "Skipped, because the user has no email address",
  name_rule: "Skipped, because of the VPN server's rules for the certificate's name",
  reminded: "Skipped, because the user was reminded less than a week ago",
  just_renewed: "Skipped, because the device was renewed in the last seven days. Use Renew to renew it again",
};

/** Returns why a device gets no email, if there is a reason. */
function obstacle({ skipped, email, unmailed_link: unmailedLink }) {
  if (email && unmailedLink) return "unmailed_link";
  return skipped ?? (email ? undefined : "no_address");
}

const describeRule = ({ device, rule }) => [`${device}: ${rule.cause}.`, rule.remedy && asSentence(rule.remedy)].filter(Boolean).join(" ");

const listSkipped = (skipped) => [
  ...byReason(SKIPPED, skipped.map((renewal) => [renewal.device, obstacle(renewal)])),
  ...listed("These rules apply", skipped.filter(({ rule }) => rule).map(describeRule), "remark", "\n\n"),
];

const describe = ({ device, email }) => `${device} to ${email}`;

export async function mailRenewals(button) {
  const { select, user } = button.dataset;
  const perMinute = Number(button.dataset.perMinute);
  const plan = await api("GET", `renewals?${new URLSearchParams(user ? { select, user } : { select })}`);
  const renewals = plan.devices.filter((renewal) => !obstacle(renewal));
  const reminders = (plan.reminders ?? []).filter((renewal) => !obstacle(renewal));
  const skipped = plan.devices.concat(plan.reminders ?? []).filter(obstacle);
  // These come before the recipients, who may fill many screens.
  const remarks = [...listSkipped(skipped), ...listed("Warning", plan.warnings)];
  const count = renewals.length + reminders.length;
  if (count === 0) {
    showOutcome(button, "There is nothing to email", remarks);
    return;
  }

  const mails = withUnit(count, reminders.length ? "renewal notice" : "renewal link");
  const sentences = [
    renewals.length && `Each link works once within ${withUnit(INVITATION_HOURS / 24, "day")}.`,
    count > perMinute && `jeton sends at most ${withUnit(perMinute, "email")} a minute.`,
    "Keep this page open until the emails are sent.",
  ];
  ask(button, {
    title: `Email ${mails}?`,
    text: sentences.filter(Boolean).join(" "),
    details: [
      ...remarks,
      ...listRenewals(renewals),
      ...listed("To be asked to sign in, without a renewal link", reminders.map(describe), "remark", "\n"),
    ],
    action: "Send",
    isHarmless: true,
    send: async () => {
      const sayStopping = () => showOutcome(button, "Stopping", [message("p", "", "Waiting for the email that is under way.")]);
      const progress = new RunProgress(count, sayStopping);
      const run = new MailRun(perMinute, progress);
      try {
        // A failure of the links does not hold back the reminders.
        return [...(await run.mailEach(renewals, mailLink)), ...(await run.mailEach(reminders, mailReminder))];
      } finally {
        progress.end();
      }
    },
    report: (results) => {
      const sent = results.filter(({ state }) => state === "sent").length;
      showOutcome(button, `Emailed ${sent} of ${mails}`, describeResults(results));
    },
  });
}

/** Lists who gets a link. The end that most new profiles share is stated once. */
function listRenewals(renewals) {
  const endOf = ({ profile_valid_until: until }) => (until ? `until ${formatDate(new Date(until))}` : "without an end");
  const counts = new Map();
  for (const end of renewals.map(endOf)) counts.set(end, (counts.get(end) ?? 0) + 1);
  const [usual] = [...counts.keys()].sort((a, b) => counts.get(b) - counts.get(a));

  const profiles = renewals.length === 1 ? "a new profile that is" : "new profiles that are";
  const title = `To be emailed, for ${profiles} valid ${usual}${counts.size > 1 ? " unless noted" : ""}`;
  const line = (renewal) => (endOf(renewal) === usual ? describe(renewal) : `${describe(renewal)} (${endOf(renewal)})`);
  return listed(title, renewals.map(line), "remark", "\n");
}

/** Returns paragraphs that say what to do next, and name everyone whom a run has missed. */
function describeResults(results) {
  const having = (...states) => results.filter(({ state }) => states.includes(state));
  const withProblem = (result) => `${describe(result)}: ${result.problem}`;
  const hasFailures = having("failed", "untried").length > 0;
  const isStopped = having("stopped").length > 0;
  const when = isStopped && !hasFailures ? "To email the rest" : "Once you have fixed the cause";
  const advice = `${when}, choose Email renewal links again. Nobody gets a second link.`;
  const hints = new Set(results.map(({ hint }) => hint).filter(Boolean));
  return [
    ...(hasFailures || isStopped ? [message("p", "", isStopped ? `The run was stopped. ${advice}` : advice)] : []),
    ...listed("Not emailed", having("failed").map(withProblem), "problem", "\n\n"),
    ...listed("Perhaps emailed. If the email does not arrive, use Renew", having("perhaps").map(withProblem), "problem", "\n\n"),
    ...[...hints].map((hint) => message("p", "soft", `Hint: ${asSentence(hint)}`)),
    ...listed("Not tried, because these emails would probably have failed too", having("untried").map(describe), "problem", "\n"),
    ...listed("Not emailed, because the run was stopped", having("stopped").map(describe), "remark", "\n"),
    ...listed("Skipped, because renewed or revoked meanwhile", having("needless").map(({ device }) => device)),
  ];
}

/** Shows where a user who signs in replaces a device, and offers to mail that address. */
export function remind(button) {
  const { id, shown, email } = subject(button);
  const title = `Renew ${id}`;
  const text = `${shown} replaces this device after signing in. A renewal link would bypass the sign-in provider.`;
  const details = listed("The URL to open on the device", [button.dataset.page]);
  if (!email || button.dataset.canMail !== "true") {
    showOutcome(button, title, [message("p", "", text), ...details]);
    return;
  }
  ask(button, {
    title,
    text,
    details,
    action: "Email a reminder",
    isHarmless: true,
    send: async () => {
      const mail = await mailReminder({ device: id });
      if (mail.sent) return mail;
      const fate = mail.failure.may_arrive ? "may or may not have gone out" : "failed";
      throw new ApiError(`the email to ${mail.to} ${fate}: ${mail.problem}`, mail.hint);
    },
    report: ({ to }) => showToast(`Emailed a reminder to ${to}.`),
  });
}
