// Says what has become of links that were replaced or revoked, and offers to revoke their devices.
import { api } from "./api.js";
import { $$, message, withUnit } from "./dom.js";
import { formatDate } from "./times.js";

/** Creates an element whose text may contain backticks, as an address or a note can. */
function plain(tag, className, text, hint) {
  const element = message(tag, className, "", hint);
  element.prepend(text);
  return element;
}

/** Creates a button for a task of `jeton.js`, with the data that a row would give it. */
function taskButton(text, data) {
  const button = Object.assign(plain("button", "button small danger solid", text), { type: "button" });
  Object.assign(button.dataset, data);
  return button;
}

const toWhom = (to) => (to ? ` that went to ${to}` : "");

/** For each warning that has a button, returns its successor from the present details of its user. */
const successors = new WeakMap();

function renewable(warning, user, successor) {
  warning.dataset.warnsOf = user;
  successors.set(warning, successor);
  return warning;
}

/** Brings the warnings in the open dialogs up to date, after one of their buttons may have been used. */
export async function renewWarnings() {
  for (const warning of $$("dialog[open] [data-warns-of]")) {
    const details = await api("GET", `users/${encodeURIComponent(warning.dataset.warnsOf)}`).catch(() => undefined);
    const successor = details && successors.get(warning)(details);
    if (successor) warning.replaceWith(successor);
  }
}

/** Returns a warning that a link of `user` was used, with a button for each of its `devices`. */
export function usedLink(user, { mailed_to: to, devices = [] }) {
  const used = `The link${toWhom(to)} was already used`;
  if (devices.length === 0) {
    return plain("p", "problem", `${used}, so someone has the profile of ${user}.`, `If that is not ${user}, replace the profile, and revoke it at your VPN server.`);
  }
  const warning = plain("p", "problem", `${used}, and ${devices.join(" and ")} can connect.`, `Revoke the device unless it belongs to ${user}.`);
  const button = (id) => taskButton(`Revoke the device ${id}`, { task: "revokeDevice", id, user, shown: user, described: id });
  warning.append(...devices.map(button));
  return renewable(warning, user, (details) => {
    const left = devices.filter((id) => !details.devices.some(({ name, state }) => name === id && state === "revoked"));
    if (left.length === 0) return plain("p", "good", `${used}. Revoked ${devices.join(" and ")}.`);
    return left.length < devices.length && usedLink(user, { mailed_to: to, devices: left });
  });
}

/** Returns the address whose mailbox may have a link, as the API lists the link. */
export const mailboxOf = ({ email }) => (email?.outcome === "failed" ? undefined : email?.to);

/** Returns paragraphs about `earlier_links` and `used_elsewhere` in a response of the API, the used links first. */
export function describeEarlier({ user, mail, earlier_links: links = [], used_elsewhere: elsewhere = [] }) {
  const having = (fate) => links.filter((link) => link.fate === fate);
  const revoked = having("revoked");
  const addresses = [...new Set(revoked.map(({ mailed_to: to }) => to).filter(Boolean))];
  const origin = addresses.length ? `, which had gone to ${addresses.join(", ")}` : "";
  // Without the new email, the user has no link, which is no success.
  const done = plain("p", mail?.sent === false ? "soft" : "good", `Revoked ${withUnit(revoked.length, "earlier link")}${origin}.`);
  const stillWorks = ({ id, mailed_to: to }) => {
    const warning = plain("p", "remark", `The link ${id}${toWhom(to)} still works.`, to ? "jeton could not revoke it." : "jeton did not record where it went.");
    warning.append(taskButton("Revoke the link", { task: "revokeLink", id, user, shown: user }));
    const isRevoked = (link) => link.id === id && link.state === "revoked";
    return renewable(warning, user, (details) => details.links.some(isRevoked) && plain("p", "good", `Revoked the link ${id}.`));
  };
  const used = [...links.filter((link) => link.used > 0), ...elsewhere].map((link) => usedLink(user, link));
  return [...used, ...having("works").map(stillWorks), ...(revoked.length ? [done] : [])];
}

/** Returns a list that names `links`, as the API lists them. */
export function listLinks(links) {
  const list = message("ul", "replaced", "");
  for (const link of links) {
    const { id, note, ends_at: end } = link;
    const origin = mailboxOf(link) ? `Emailed to ${mailboxOf(link)}, and works` : "Works";
    list.append(plain("li", "", `${origin} until ${formatDate(new Date(end))}${note ? `: ${note}` : ""}`, `\`${id}\``));
  }
  return list;
}

/** Returns a warning that the links with these `ids` outlive a lost device of `user`, with a button. */
export function linksLeft(user, ids) {
  const text = `${user} still has ${withUnit(ids.length, "working link")}, which a lost device may find in its mailbox.`;
  const warning = plain("p", "remark", text, ids.join(", "));
  warning.append(taskButton(ids.length === 1 ? "Revoke the link" : "Revoke these links", { task: "revokeListedLinks", user, ids: ids.join(" ") }));
  return warning;
}
