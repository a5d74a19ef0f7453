// Compares the users with a staff list. It shows the plan of the API first, and blocks users only when
// the reader agrees.
import { api, ApiError } from "./api.js";
import { ask, openForm, showOutcome } from "./dialogs.js";
import { $, byReason, hasAppliance, listed, message, withUnit } from "./dom.js";
import { reportRevocation } from "./outcome.js";
import { describeRow, forgetQuestions, readStaff, rowFinder } from "./staff_table.js";

/** The most users that one request blocks. */
const BLOCKS_MAX = 60;

const SPARED = {
  kept: "Kept, as you asked",
  letter_case: "Kept, because your list contains the name in another letter case or spelling",
  listed_twice: "Kept, because your list contains them both as enabled and as disabled",
  pki_only: "Kept, because they only have a certificate from before jeton",
  last_day: "Not on your list, but kept, because their last day is still to come",
  typo: "Not on your list, but kept, because the list contains a name that may be a typo of theirs",
  assigned: "Not on your list, but kept, because they only have certificates from before jeton, as a router does",
};

export function compareStaff(button) {
  const dialog = $("#staff");
  const split = (field, separator) => field.value.split(separator).map((name) => name.trim()).filter(Boolean);

  forgetQuestions();
  $("#staff-names").oninput = forgetQuestions;
  openForm(dialog, button, async (form, { isOpen }) => {
    const { staff, disabled, addresses, remarks, leaving_rows: rows } = await readStaff(form);
    if (!isOpen()) return;
    const plan = await api("POST", "staff-plans", {
      staff,
      disabled,
      addresses,
      keep: split(form.keep, ","),
      include_pki: form.pki.checked,
      at_most: form.most.value ? form.most.valueAsNumber : undefined,
    });
    if (!isOpen()) return;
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
  const undone = plan.spared.filter((spared) => spared.undone).map(({ user }) => user);
  const details = [
    ...listed("Not on your list", plan.block.filter(({ disabled }) => !disabled).map(({ user }) => user), "problem"),
    ...listed("Marked as having left", plan.block.filter(({ disabled }) => disabled).map(withCells), "problem"),
    ...listed("Kept, because the row contradicts itself", plan.spared.filter(isContradictory).map(withCells)),
    ...listed("Blocked before, but not known to be out", plan.unfinished, "problem"),
    ...listed("Blocked, but a certificate was issued to the name since, which jeton leaves alone", plan.reissued, "problem"),
    ...remarks.map((remark) => message("p", "soft", remark)),
    ...byReason(SPARED, plan.spared.filter((spared) => !isContradictory(spared)).map(({ user, reason, listed_as: cell }) => [cell ? `${user} (as ${cell})` : user, reason])),
    ...listed("May have left, but keep their access until you block them", undone, "problem"),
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
      throw new ApiError(`${error.message}; some of the users may be blocked already`, error.hint);
    }
  }
  return results;
}
