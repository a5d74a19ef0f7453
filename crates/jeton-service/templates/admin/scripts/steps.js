// Shows the lines of a verdict, with a button for each step that the reader may take.
import { $, asSentence, message } from "./dom.js";

/** The text of the button for each action of the API, and its task in `jeton.js`. */
const BUTTONS = {
  revoke_device: ["Revoke", "revokeNamedDevice"],
  block: ["Block", "block"],
  unblock: ["Unblock", "unblock"],
  close_elsewhere: ["Mark as disabled:", "closeElsewhere"],
};

/** Returns a paragraph for each open way and each doubt of a verdict. */
export function verdictLines({ open_ways: ways, doubts, steps = [] }) {
  const wayLines = ways.map(({ cause, remedy }, index) => {
    const own = steps.filter((step) => step.open_way === index);
    return withControls(message("p", "problem", `Still open: ${asSentence(cause)}`, `What to do: ${asSentence(own[0]?.text ?? remedy)}`), own);
  });
  const doubtLines = doubts.map((doubt, index) => {
    const own = steps.filter((step) => step.doubt === index);
    return withControls(message("p", "remark", `Not checked: ${asSentence(own[0]?.text ?? doubt)}`), own);
  });
  const others = steps.filter((step) => step.text === undefined && mayTake(step));
  return [...wayLines, ...doubtLines, ...(others.length ? [withControls(message("p", "", ""), others)] : [])];
}

/** Returns `true` if the reader's role allows `step`. Only operators and admins get to see a verdict. */
const mayTake = ({ role }) => role !== "admin" || $("#main").dataset.role === "admin";

function withControls(line, steps) {
  if (steps.length === 0) return line;
  const controls = message("span", "tools steps", "");
  controls.append(...steps.filter(mayTake).map(control));
  line.append(steps.every(mayTake) ? "" : message("small", "", "Ask an admin to do that."), controls);
  return line;
}

/** Returns the button or the link for a step. */
export function control({ action, target }) {
  if (action === "assign") return Object.assign(message("a", "button small", "Assign owners"), { href: "/downloads?state=unassigned" });
  const [text, task] = BUTTONS[action];
  const button = Object.assign(message("button", "button small step", ""), { type: "button", textContent: `${text} ${target}` });
  Object.assign(button.dataset, { task }, action === "revoke_device" ? { id: target } : { user: target, shown: target });
  return button;
}
