// Compares the users with a staff list. It shows the plan of the API first, and blocks users only when
// the reader agrees.
import { api, ApiError } from "./api.js";
import { ask, openForm, showOutcome } from "./dialogs.js";
import { $, hasAppliance, listed, message, withUnit } from "./dom.js";
import { reportRevocation } from "./outcome.js";
import { forgetQuestions, readStaff } from "./staff_table.js";

/** The most users that one request blocks. */
const BLOCKS_MAX = 60;

export function compareStaff(button) {
  const dialog = $("#staff");
  const split = (field, separator) => field.value.split(separator).map((name) => name.trim()).filter(Boolean);

  forgetQuestions();
  $("#staff-names").oninput = forgetQuestions;
  openForm(dialog, button, async (form, { isOpen }) => {
    const { staff, disabled, addresses, rows, has_leaving_dates: hasDates, remarks } = await readStaff(form);
    if (!isOpen()) return;
    const plan = await api("POST", "staff-plans", {
      staff,
      disabled,
      addresses,
      rows,
      has_leaving_dates: hasDates,
      keep: split(form.keep, ","),
      include_pki: form.pki.checked,
      at_most: form.most.value ? form.most.valueAsNumber : undefined,
    });
    if (!isOpen()) return;
    if (plan.refusal) throw refusalError(plan);
    dialog.close();
    showStaffPlan(button, plan, remarks);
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

/** Returns a paragraph with a line for each of the users in `entries`, or none if there is no user. */
function withCauses(title, entries, className = "remark") {
  if (entries.length === 0) return [];
  const paragraph = message("p", className, `${title}:`);
  for (const { user, cause } of entries) {
    const line = message("small", "", cause);
    line.prepend(`${user}: `);
    paragraph.append(line);
  }
  return [paragraph];
}

function showStaffPlan(opener, plan, remarks) {
  const users = plan.block.map(({ user }) => user);
  const undone = plan.spared.filter((spared) => spared.undone);
  const details = [
    ...withCauses("To be blocked", plan.block, "problem"),
    ...listed("Blocked before, but not known to be out", plan.unfinished, "problem"),
    ...withCauses("Unchanged until you decide", undone, "problem"),
    ...listed("Blocked, but a certificate was issued to the name since, which jeton leaves alone", plan.reissued, "problem"),
    ...withCauses("Kept", plan.spared.filter((spared) => !spared.undone)),
    ...remarks.map((remark) => message("p", "soft", remark)),
    ...listed("On your list, but still blocked", plan.listed_but_blocked),
    ...listed("No user matches", plan.unused_patterns),
    ...listed("Warning", plan.warnings),
  ];
  // A repeated block finishes what the first one has left. It would also revoke a reissued certificate.
  const all = [...users, ...plan.unfinished];
  if (all.length === 0) {
    const needsDecision = undone.length > 0 || plan.reissued.length > 0;
    showOutcome(opener, needsDecision ? "Some users need your decision" : "No user needs to be blocked", details);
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
      throw Object.assign(new ApiError(`${error.message}; some of the users may be blocked already`, error.hint), { isInDoubt: true });
    }
  }
  return results;
}
