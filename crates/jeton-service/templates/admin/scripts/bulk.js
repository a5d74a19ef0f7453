// Actions on many users: comparing with a staff list, and mailing renewal links. Each shows the plan
// of the API first, and acts only when the reader agrees.
import { api, ApiError } from "./api.js";
import { ask, openForm, showOutcome } from "./dialogs.js";
import { $, errorLines, hasAppliance, message, showToast, subject, withUnit } from "./dom.js";
import { swap } from "./lists.js";
import { INVITATION_HOURS } from "./new_link.js";
import { reportRevocation } from "./outcome.js";
import { describeRow, forgetQuestions, readStaff, rowFinder } from "./staff_table.js";
import { formatDate } from "./times.js";

/** The most users that one request blocks. */
const BLOCKS_MAX = 60;

const SPARED = {
  kept: "Kept, as you asked",
  letter_case: "Kept, because your list contains the name in another letter case or spelling",
  listed_twice: "Kept, because your list contains them both as enabled and as disabled",
  pki_only: "Kept, because they only have a certificate from your PKI",
};

const SKIPPED = {
  live_link: "Skipped, because a renewal link is still valid",
  idle: "Skipped, because the user was not seen for 90 days and may have left",
  autologin_denied: "Skipped, because the user may no longer have autologin profiles",
  no_profile: "Skipped, because jeton has no profile for the user",
  no_later_expiry: "Skipped, because a new profile would not last longer",
  not_issuing: "Skipped, because jeton issues no certificates here",
  no_address: "Skipped, because the user has no email address",
  reminded: "Skipped, because the user was reminded less than a week ago",
};

/** Returns a paragraph that lists `names`, or no paragraph if there is no name. */
function listed(title, names, className = "remark") {
  return names.length ? [message("p", className, `${title}:`, names.join(", "))] : [];
}

/** Returns a paragraph for each reason among `entries`, which are pairs of a name and a reason. */
function byReason(titles, entries) {
  const reasons = new Set(entries.map(([, reason]) => reason));
  const namesWith = (wanted) => entries.filter(([, reason]) => reason === wanted).map(([name]) => name);
  return [...reasons].flatMap((reason) => listed(titles[reason] ?? reason, namesWith(reason)));
}

export function compareStaff(button) {
  const dialog = $("#staff");
  const split = (field, separator) => field.value.split(separator).map((name) => name.trim()).filter(Boolean);

  forgetQuestions();
  $("#staff-names").oninput = forgetQuestions;
  openForm(dialog, button, async (form) => {
    const { staff, disabled, addresses, remarks, leaving_rows: rows } = await readStaff(form);
    const plan = await api("POST", "staff-plans", {
      staff,
      disabled,
      addresses,
      keep: split(form.keep, ","),
      include_pki: form.pki.checked,
      at_most: form.most.value ? form.most.valueAsNumber : undefined,
    });
    if (plan.refusal) throw refusalError(plan);
    dialog.close();
    showStaffPlan(button, plan, remarks, rowFinder(rows));
  });
}

function refusalError(plan) {
  if (plan.refusal === "few_matches") {
    const text = `the list names only ${plan.matched} of ${withUnit(plan.users, "user")}`;
    return new ApiError(text, "check that the list is complete and contains user names");
  }
  const text = `this would block ${withUnit(plan.block.length, "user")}, and the limit is ${plan.at_most}`;
  return new ApiError(text, "check the list, or raise Block at most");
}

function showStaffPlan(opener, plan, remarks, rowOf) {
  const users = plan.block.map(({ user }) => user);
  const withCells = ({ user }) => (rowOf(user) ? `${user} (${describeRow(rowOf(user))})` : user);
  const isContradictory = ({ user, reason }) => reason !== "kept" && rowOf(user)?.contradicted_by;
  const details = [
    ...listed("Not on your list", plan.block.filter(({ disabled }) => !disabled).map(({ user }) => user), "problem"),
    ...listed("Marked as having left", plan.block.filter(({ disabled }) => disabled).map(withCells), "problem"),
    ...listed("Kept, because the row contradicts itself", plan.spared.filter(isContradictory).map(withCells)),
    ...listed("Blocked before, but not known to be out", plan.unfinished, "problem"),
    ...remarks.map((remark) => message("p", "soft", remark)),
    ...byReason(SPARED, plan.spared.filter((spared) => !isContradictory(spared)).map(({ user, reason }) => [user, reason])),
    ...listed("On your list, but still blocked", plan.listed_but_blocked),
    ...listed("No user matches", plan.unused_patterns),
    ...listed("Warning", plan.warnings),
  ];
  // A repeated block finishes what the first one has left.
  const all = [...users, ...plan.unfinished];
  if (all.length === 0) {
    showOutcome(opener, "No user needs to be blocked", details);
    return;
  }

  const action = users.length ? `Block ${withUnit(users.length, "user")}` : `Finish ${withUnit(all.length, "block")}`;
  ask(opener, {
    title: `${action}?`,
    text: hasAppliance()
      ? "jeton refuses their links. It cannot revoke exported profiles, so it then tells you what to revoke at your VPN server."
      : "jeton refuses their links and revokes their devices. Unblocking does not restore the devices.",
    details,
    action,
    send: () => blockAll(all),
    report: (results) => reportRevocation(opener, { users: all }, results),
  });
}

async function blockAll(users) {
  const results = [];
  for (let start = 0; start < users.length; start += BLOCKS_MAX) {
    try {
      const answer = await api("POST", "blocks", { users: users.slice(start, start + BLOCKS_MAX) });
      results.push(...answer.users);
    } catch (error) {
      throw new ApiError(`${error.message}; some of the users may be blocked already`, error.hint);
    }
  }
  return results;
}

export async function mailRenewals(button) {
  const { select, user } = button.dataset;
  const plan = await api("GET", `renewals?${new URLSearchParams(user ? { select, user } : { select })}`);
  const obstacle = ({ skipped, email }) => skipped ?? (email ? undefined : "no_address");
  const renewals = plan.devices.filter((renewal) => !obstacle(renewal));
  const reminders = (plan.reminders ?? []).filter((renewal) => !obstacle(renewal));
  const skipped = plan.devices.concat(plan.reminders ?? []).filter(obstacle);
  const lasts = (until) => (until ? ` (new profile valid until ${formatDate(new Date(until))})` : "");
  const describe = ({ device, email, profile_valid_until }) => `${device} to ${email}${lasts(profile_valid_until)}`;
  const details = [
    ...listed("To be emailed", renewals.map(describe)),
    ...listed("To be asked to sign in, without a renewal link", reminders.map(describe)),
    ...byReason(SKIPPED, skipped.map((renewal) => [renewal.device, obstacle(renewal)])),
    ...listed("Warning", plan.warnings),
  ];
  const count = renewals.length + reminders.length;
  if (count === 0) {
    showOutcome(button, "There is nothing to email", details);
    return;
  }

  const mails = withUnit(count, reminders.length ? "renewal notice" : "renewal link");
  const lifetime = `Each link works once within ${withUnit(INVITATION_HOURS / 24, "day")}. `;
  ask(button, {
    title: `Email ${mails}?`,
    text: `${renewals.length ? lifetime : ""}Keep this page open until the emails are sent.`,
    details,
    action: "Send",
    isHarmless: true,
    send: () => mailAll(renewals, reminders),
    report: ({ sent, error }) => {
      const problems = error ? [message("p", "problem", ...errorLines(error))] : [];
      showOutcome(button, `Emailed ${sent} of ${mails}`, problems);
      swap();
    },
  });
}

/** Mails a link for each renewal and then the reminders, and stops at the first error. */
async function mailAll(renewals, reminders) {
  let sent = 0;
  try {
    for (const { user, device, email } of renewals) {
      const request = { user, renews: device, exclusive: true, email, lifetime: INVITATION_HOURS * 3600 };
      const link = await api("POST", "tokens", request).catch((error) => {
        // Another run has renewed this device since the plan was shown.
        if (error.code !== "needless_renewal") throw error;
      });
      if (!link) continue;
      if (!link.mail.sent) {
        // While this link is valid, no renewal would send another one.
        await api("POST", "revocations", { token: link.id, expires_at: link.expires_at });
        throw new ApiError(`the email to ${email} failed: ${link.mail.problem}`, link.mail.hint);
      }
      sent += 1;
    }
    for (const { device } of reminders) {
      await mailReminder(device);
      sent += 1;
    }
  } catch (error) {
    return { sent, error };
  }
  return { sent };
}

async function mailReminder(device) {
  const { mail } = await api("POST", "renewals/reminders", { device, send: true });
  if (!mail.sent) throw new ApiError(`the email to ${mail.to} failed: ${mail.problem}`, mail.hint);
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
    send: () => mailReminder(id),
    report: () => showToast(`Emailed a reminder to ${email}.`),
  });
}
