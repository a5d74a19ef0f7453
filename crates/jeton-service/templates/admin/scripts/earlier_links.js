// Says what has become of links that were replaced or revoked, and offers to revoke their devices.
import { message, withUnit } from "./dom.js";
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

/** Returns a warning that a link of `user` was used, with a button for each of its `devices`. */
export function usedLink(user, { mailed_to: to, devices = [] }) {
  const used = `The link${toWhom(to)} was already used`;
  const warning = devices.length
    ? plain("p", "problem", `${used}, and ${devices.join(" and ")} can connect.`, `Revoke the device unless it belongs to ${user}.`)
    : plain("p", "problem", `${used}, so someone has the profile of ${user}.`, `If that is not ${user}, replace the profile, and revoke it at your VPN server.`);
  const button = (id) => taskButton(`Revoke the device ${id}`, { task: "revokeDevice", id, user, shown: user, described: id });
  warning.append(...devices.map(button));
  return warning;
}

/** Returns paragraphs about the `earlier_links` in a response of the API, the used links first. */
export function describeEarlier({ user, earlier_links: links = [] }) {
  const having = (fate) => links.filter((link) => link.fate === fate);
  const revoked = having("revoked");
  const addresses = [...new Set(revoked.map(({ mailed_to: to }) => to).filter(Boolean))];
  const hint = addresses.length ? `Emailed to ${addresses.join(", ")}.` : "";
  const done = message("p", "good", `Revoked ${withUnit(revoked.length, "earlier link")}. `);
  done.append(hint);
  const stillWorks = ({ id, mailed_to: to }) => {
    const warning = plain("p", "remark", `The link ${id}${toWhom(to)} still works.`, to ? "jeton could not revoke it." : "jeton did not record where it went.");
    warning.append(taskButton("Revoke the link", { task: "revokeLink", id, user, shown: user }));
    return warning;
  };
  const used = links.filter((link) => link.used > 0).map((link) => usedLink(user, link));
  return [...used, ...having("works").map(stillWorks), ...(revoked.length ? [done] : [])];
}

/** Returns a list that names `links`, as the API lists them. */
export function listLinks(links) {
  const list = message("ul", "replaced", "");
  for (const { id, email, note, ends_at: end } of links) {
    const origin = email?.to && email.outcome !== "failed" ? `Emailed to ${email.to}, and works` : "Works";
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
