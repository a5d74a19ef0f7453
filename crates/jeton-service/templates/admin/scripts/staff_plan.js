// Words the plan for a staff list. Each name leads to its user, and each doubt has the controls that
// settle it.
import { ApiError } from "./api.js";
import { listed, message, withUnit } from "./dom.js";
import { formatDate } from "./times.js";

/** Returns the error that says why `plan` is refused. */
export function refusalError(plan) {
  if (plan.refusal === "few_matches") {
    const text = `the list names only ${plan.matched} of ${withUnit(plan.users, "user")}`;
    return new ApiError(text, "check that the list is complete and contains user names. The fields below choose another column, or keep users such as routers");
  }
  const text = `this would block ${withUnit(plan.block.length, "user")}, and the limit is ${plan.at_most}`;
  return new ApiError(text, "check that all of them have left, and then raise Block at most");
}

export class PlanView {
  #plan;
  #remarks;
  /** The rows of the table, by their line. */
  #rows;
  #withForm;

  /** `table` is the parsed list. `withForm` returns to the form, and passes it to its argument. */
  constructor(plan, table, withForm) {
    [this.#plan, this.#withForm] = [plan, withForm];
    this.#remarks = table.remarks.map((remark) => message("p", "soft", remark));
    this.#rows = new Map(table.rows.map((row) => [row.line, row]));
  }

  /** Returns the paragraphs about a plan that may be carried out. */
  details() {
    const plan = this.#plan;
    const isKept = ({ undone, warning }) => !undone && !warning;
    return [
      ...userList("To be blocked", plan.block.map(leaverLine), "problem"),
      ...userList("Blocked before, but not known to be out", plan.unfinished.map(bareLine), "problem"),
      ...this.leftOver(),
      ...userList("Kept", plan.spared.filter(isKept).map((spared) => this.#sparedLine(spared))),
      ...this.#remarks,
      ...userList("On your list, but still blocked", plan.listed_but_blocked.map(bareLine)),
      ...listed("No user matches", plan.unused_patterns),
      paragraphOf(button("Back to the list", () => this.#withForm((form) => form.staff.focus()))),
    ];
  }

  /** Returns the paragraphs about what carrying out the plan does not settle. */
  leftOver() {
    const { spared, reissued, warnings } = this.#plan;
    const linesWhere = (test) => spared.filter(test).map((one) => this.#sparedLine(one));
    return [
      ...userList("Unchanged until you decide", linesWhere(({ undone }) => undone), "problem"),
      ...userList("Blocked, but a certificate was issued to the name since, which jeton leaves alone", reissued.map(bareLine), "problem"),
      ...userList("Warning: unchanged, although the list says otherwise", linesWhere(({ undone, warning }) => warning && !undone)),
      ...listed("Warning", warnings),
    ];
  }

  /** Returns the paragraphs about a refused plan. */
  refusal() {
    const { refusal, block } = this.#plan;
    const raise = this.#compareButton(`Raise the limit to ${block.length}`, (form) => {
      form.most.value = block.length;
    });
    return [
      ...userList("This list would block", block.map(leaverLine)),
      ...this.#remarks,
      ...(refusal === "too_many_blocks" ? [paragraphOf(raise)] : []),
    ];
  }

  #sparedLine(spared) {
    const line = userLine(spared.user, this.#cause(spared));
    const controls = this.#controls(spared);
    if (spared.reason === "unclear_row") controls.push(button(`Show line ${spared.line}`, () => this.#withForm((form) => selectLine(form.staff, spared.line))));
    if (controls.length) line.append(toolsOf(controls));
    return line;
  }

  /** Returns why a user is spared. The API's `cause` is for the command line: for some reasons, it names
   * options and commands, or has a date in the server's time zone. */
  #cause({ reason, cause, undone, warning, until, line }) {
    const row = this.#rows.get(line);
    switch (reason) {
      case "kept":
        return warning ? "matches Also keep, although the list marks this user as having left" : "matches Also keep";
      case "pki_only":
        return "not in the list, but has only older certificates, whose names may not be logins";
      case "last_day":
        return `${undone ? "not in the list, but" : "has never been in the list, and"} has access until ${dateOf(until)}`;
      case "earlier_last_day":
        return `has access only until ${dateOf(until)}, which is earlier than the list says`;
      case "unclear_row":
        return `line ${line} has an unknown status or an unreadable cell`;
      case "listed_twice":
        if (row?.meaning !== "notice" || !row.until) return cause;
        return `${row.cause} (line ${line}); ${undone ? `by the list, access would end on ${dateOf(row.until)}` : "the stored last day is no later"}`;
      default:
        return cause;
    }
  }

  #controls({ user, reason, undone, warning, line }) {
    const settings = Object.assign(newTabLink(`${pageOf(user)}?settings`, "Edit the last day"), { className: "button small" });
    if (reason === "earlier_last_day") return [labeled(settings, `of ${user}`)];
    if (reason === "pki_only") {
      return [this.#compareButton("Include such users", (form) => Object.assign(form.pki, { checked: true }))];
    }
    if (!undone && !warning) return [];

    const block = labeled(button("Block"), user);
    Object.assign(block.dataset, { task: "block", user, shown: user });
    const keep = this.#compareButton("Keep", (form) => {
      form.keep.value = [form.keep.value.trim(), user].filter(Boolean).join(", ");
    });
    // In Also keep, these characters would make a pattern of the name, or split it.
    const canKeep = undone && !/[*?,]/.test(user);
    const hasDate = reason === "last_day" || this.#rows.get(line)?.meaning === "notice";
    return [block, canKeep && labeled(keep, user), hasDate && labeled(settings, `of ${user}`)].filter(Boolean);
  }

  /** Returns a button that makes a `change` to the form, and compares again. */
  #compareButton(text, change) {
    return button(text, () =>
      this.#withForm((form) => {
        change(form);
        form.requestSubmit();
      }),
    );
  }
}

function selectLine(field, number) {
  const lines = field.value.split("\n");
  const end = lines.slice(0, number).join("\n").length;
  field.setSelectionRange(end - (lines[number - 1]?.length ?? 0), end);
  field.focus();
}

const dateOf = (time) => formatDate(new Date(time));

const pageOf = (user) => `/users/${encodeURIComponent(user)}`;

/** Returns a link that leaves this page, and the list in its form, as they are. */
const newTabLink = (href, text) => Object.assign(document.createElement("a"), { href, target: "_blank", textContent: text });

const button = (text, onclick = null) => Object.assign(message("button", "button small", text), { type: "button", onclick });

/** Adds the words that tell `control` from those of other users, for screen readers. */
function labeled(control, words) {
  control.append(Object.assign(message("span", "sr", ""), { textContent: ` ${words}` }));
  return control;
}

function toolsOf(controls) {
  const tools = message("span", "tools steps", "");
  tools.append(...controls);
  return tools;
}

function paragraphOf(control) {
  const paragraph = message("p", "", "");
  paragraph.append(control);
  return paragraph;
}

function userLine(user, cause) {
  const line = message("small", "", cause ? `: ${cause}` : "");
  line.prepend(newTabLink(pageOf(user), user));
  return line;
}

const bareLine = (user) => userLine(user);

const leaverLine = ({ user, cause }) => userLine(user, cause);

/** Returns a paragraph with these `lines`, or none if there is no line. */
function userList(title, lines, className = "remark") {
  if (lines.length === 0) return [];
  const paragraph = message("p", className, `${title}:`);
  for (const line of lines) paragraph.append(line);
  return [paragraph];
}
