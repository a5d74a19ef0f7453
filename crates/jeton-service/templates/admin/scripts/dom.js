// Finds elements and shows messages.

export const $ = (selector, root = document) => root.querySelector(selector);
export const $$ = (selector, root = document) => [...root.querySelectorAll(selector)];

export function withUnit(number, unit) {
  return `${number} ${unit}${number === 1 ? "" : "s"}`;
}

/** Ends a phrase with a period. The first letter stays, because it may be that of a user's name. */
export function asSentence(text) {
  // A period after a command would be copied with the command.
  return /[.?!`]$/.test(text) ? text : `${text}.`;
}

/** Creates an element with a text and a smaller hint. Commands in backticks become code. */
export function message(tag, className, text, hint) {
  const element = Object.assign(document.createElement(tag), { className });
  for (const [index, part] of text.split(/`([^`]+)`/).entries()) {
    element.append(index % 2 ? message("code", "", part) : part);
  }
  if (hint) element.append(message("small", "", hint));
  return element;
}

/** Returns a paragraph that lists `names`, or no paragraph if there is no name. */
export function listed(title, names, className = "remark", separator = ", ") {
  return names.length ? [message("p", className, `${title}:`, names.join(separator))] : [];
}

/** Returns a paragraph for the users whom a change that ends access may have meant, if there are any. */
export function nearUsers({ near = [] }) {
  return listed("These users have a similar name, and keep their access", near, "problem");
}

/** Returns a paragraph for each reason among `entries`, which are pairs of a name and a reason. */
export function byReason(titles, entries) {
  const reasons = new Set(entries.map(([, reason]) => reason));
  const namesWith = (wanted) => entries.filter(([, reason]) => reason === wanted).map(([name]) => name);
  return [...reasons].flatMap((reason) => listed(titles[reason] ?? reason, namesWith(reason)));
}

/** Shows a message for a while, in front of any dialog, and returns its element. Screen readers read it
 * out. It replaces an equal message. */
export function showToast(text, hint = "", isBad = false) {
  const toast = message("div", isBad ? "toast bad" : "toast", text, hint);
  const toasts = $("#toasts");
  $$(".toast").find((shown) => shown.isEqualNode(toast))?.remove();
  // What was shown last is in front.
  toasts?.togglePopover?.(false);
  toasts?.togglePopover?.(true);
  toasts?.append(toast);
  setTimeout(() => toast.remove(), isBad ? 20_000 : 6_000);
  return toast;
}

/** Returns the text and the hint of an error. */
export function errorLines(error) {
  return [`Error: ${asSentence(error.message)}`, error.hint && `Hint: ${asSentence(error.hint)}`];
}

/** Shows an error of the API in `element`. */
export function showError(element, error) {
  element.replaceChildren(message("span", "", ...errorLines(error)));
  element.hidden = false;
}

/** Runs `work` unless it is already running for `button`, which keeps the focus. */
export async function busy(button, work) {
  if (button.getAttribute("aria-busy") === "true") return;
  button.setAttribute("aria-busy", "true");
  try {
    await work();
  } finally {
    button.removeAttribute("aria-busy");
  }
}

/** Returns the data of the row or page that `button` belongs to. `user` is the exact name, and
 * `shown` is the name with escapes for invisible characters. */
export const subject = (button) => button.closest("[data-user]").dataset;

/** Returns the words for the device in the `data` of a row: its label and its user, or else its name. */
export const deviceName = ({ id, label, shown }) => (label ? `the device "${label}" of ${shown}` : `the device ${id}`);

/** Returns `true` if jeton delivers exported profiles, which it cannot revoke. */
export const hasAppliance = () => $("#main").dataset.hasAppliance === "true";
