// Compares the users with a staff list. It shows the plan of the API first, and blocks users only when
// the reader agrees.
import { api, ApiError } from "./api.js";
import { ask, openForm, showOutcome } from "./dialogs.js";
import { $, $$, hasAppliance, message, withUnit } from "./dom.js";
import { reportRevocation } from "./outcome.js";
import { PlanView, refusalError } from "./staff_plan.js";
import { followTable, forgetQuestions, readStaff } from "./staff_table.js";

/** The most users that one request blocks. */
const BLOCKS_MAX = 60;

/** Opens the form. It keeps the list and the answers until a plan is carried out, because the reader
 * may have to settle something elsewhere first. */
export function compareStaff(opener) {
  const dialog = $("#staff");
  showRefusal([]);
  $("#staff-names").oninput = ({ target }) => followTable(target.value);
  $("#staff-ask-again button").onclick = () => {
    forgetQuestions();
    $("#staff-names").focus();
  };
  const submit = async (form, { isOpen, close }) => {
    showRefusal([]);
    const options = readOptions(form);
    const table = await readStaff(form);
    if (!isOpen()) return;
    const comparison = new Comparison(opener, table, options);
    const plan = await comparison.firstPlan();
    if (!isOpen()) return;
    if (plan.refusal) {
      showRefusal(comparison.view(plan).refusal());
      throw refusalError(plan);
    }
    close();
    comparison.show(plan);
  };
  return openForm(dialog, opener, submit, { keepsInput: true });
}

function showRefusal(paragraphs) {
  const box = $("#staff-refused");
  box.replaceChildren(...paragraphs);
  box.hidden = paragraphs.length === 0;
}

function readOptions({ keep, pki, most }) {
  return {
    keep: keep.value.split(",").map((name) => name.trim()).filter(Boolean),
    include_pki: pki.checked,
    at_most: most.value ? most.valueAsNumber : undefined,
  };
}

/** Returns the users to block. A repeated block finishes what the first one has left. It would also revoke
 * a reissued certificate, so those users are not included. */
const usersToBlock = (plan) => [...plan.block.map(({ user }) => user), ...plan.unfinished];

const needsDecision = (plan) => plan.reissued.length > 0 || plan.spared.some(({ undone }) => undone);

/** One staff list, from its first plan to its blocks. */
class Comparison {
  #opener;
  #table;
  #options;

  constructor(opener, table, options) {
    [this.#opener, this.#table, this.#options] = [opener, table, options];
  }

  /** Returns the plan to show. If there is nothing to confirm, the comparison is complete, so jeton
   * remembers the list. */
  async firstPlan() {
    const plan = await this.#plan({ remember: false });
    return plan.refusal || usersToBlock(plan).length > 0 ? plan : this.#plan({ remember: true });
  }

  #plan({ remember }) {
    const { staff, disabled, addresses, address_owners, rows, has_leaving_dates } = this.#table;
    return api("POST", "staff-plans", { staff, disabled, addresses, address_owners, rows, has_leaving_dates, ...this.#options, remember });
  }

  view(plan) {
    return new PlanView(plan, this.#table, (change) => this.#returnToForm(change));
  }

  /** Shows `plan` below the `notes`, and asks whether to carry it out. */
  show(plan, notes = []) {
    const details = [...notes, ...this.view(plan).details()];
    const all = usersToBlock(plan);
    if (all.length === 0) {
      showOutcome(this.#opener, needsDecision(plan) ? "Some users need your decision" : "No user needs to be blocked", details);
      return;
    }

    const action = plan.block.length ? `Block ${withUnit(plan.block.length, "user")}` : `Finish ${withUnit(all.length, "block")}`;
    ask(this.#opener, {
      title: `${action}?`,
      text: hasAppliance()
        ? "jeton refuses their links. It cannot revoke exported profiles, so it then tells you what to revoke at your VPN server."
        : "jeton refuses their links and revokes their devices. Unblocking does not restore the devices.",
      details,
      action,
      send: (opening) => this.#carryOut(all, opening),
      report: (outcome) => outcome && this.#report(outcome),
    });
  }

  /** Blocks the `confirmed` users, unless the list calls for other blocks by now. The plan may have been
   * open for hours, and a block cannot be undone. Returns nothing if the reader cancels in time. */
  async #carryOut(confirmed, { isOpen }) {
    const plan = await this.#plan({ remember: true });
    if (!isOpen()) return undefined;
    const users = usersToBlock(plan);
    const isSame = !plan.refusal && new Set(users).symmetricDifference(new Set(confirmed)).size === 0;
    return { plan, results: isSame ? await blockAll(users) : undefined };
  }

  #report({ plan, results }) {
    if (plan.refusal) {
      this.#returnToForm((form) => form.requestSubmit());
    } else if (!results) {
      const note = message("p", "remark", "The users have changed since the last plan, so jeton has blocked no one.", "This is the new plan.");
      this.show(plan, [Object.assign(note, { role: "alert" })]);
    } else {
      if (!needsDecision(plan)) clearForm();
      reportRevocation(this.#opener, { users: usersToBlock(plan), remarks: this.view(plan).leftOver() }, results);
    }
  }

  /** Opens the form in place of the open dialog, and passes it to `change`. */
  #returnToForm(change) {
    for (const dialog of $$("dialog[open]")) dialog.close();
    change(compareStaff(this.#opener));
  }
}

function clearForm() {
  $("#staff form").reset();
  forgetQuestions();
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
