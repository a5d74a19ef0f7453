// Puts buttons in place of the commands that a verdict recommends.
import { $$, message } from "./dom.js";

/** The text of the button for each action of the API, and its task in `jeton.js`. */
const BUTTONS = {
  revoke_device: ["Revoke", "revokeNamedDevice"],
  block: ["Block", "block"],
  unblock: ["Unblock", "unblock"],
  close_elsewhere: ["Mark as disabled:", "closeElsewhere"],
};

/** Replaces the command of each of a verdict's `steps` in its `lines`. Returns the lines. */
export function withButtons(lines, steps) {
  for (const code of lines.flatMap((line) => $$("code", line))) {
    const step = steps.find(({ command }) => command === code.textContent);
    if (!step) continue;
    code.previousSibling.data = code.previousSibling.data.replace(/run $/, "choose ");
    code.replaceWith(control(step));
  }
  return lines;
}

function control({ action, target }) {
  if (action === "assign") return Object.assign(message("a", "", "Assign"), { href: "/downloads?state=unassigned" });
  const [text, task] = BUTTONS[action];
  const button = Object.assign(message("button", "button small step", ""), { type: "button", textContent: `${text} ${target}` });
  Object.assign(button.dataset, { task }, action === "revoke_device" ? { id: target } : { user: target, shown: target });
  return button;
}
