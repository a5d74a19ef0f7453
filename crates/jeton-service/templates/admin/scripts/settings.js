// Changes the settings of a user, and the label of a device.
import { api, userPath } from "./api.js";
import { openForm, showOutcome } from "./dialogs.js";
import { $, deviceName, message, showToast, subject, withUnit } from "./dom.js";
import { swap } from "./lists.js";
import { workingLinks } from "./new_link.js";
import { formatDate, lastDayBefore, untilFrom } from "./times.js";

export async function permit(button) {
  const data = subject(button);
  const allowed = data.autologin !== "true";
  await api("PUT", userPath(data.user, "autologin"), { allowed });

  data.autologin = allowed;
  button.setAttribute("aria-checked", allowed);
  showToast(`${data.shown} may ${allowed ? "now" : "no longer"} download autologin profiles.`);
  if (!button.isConnected) await swap();
}

export function editSettings(button) {
  const { user, shown, email, until, closedElsewhere, bound } = subject(button);
  const lastDay = until ? lastDayBefore(new Date(until)) : "";
  const wasClosed = closedElsewhere === "true";
  const dialog = $("#settings");

  const form = openForm(dialog, button, async (_, opening) => {
    // Only changes are sent: a last day may end at another time than this browser's midnight.
    const changes = {};
    if (form.email.value.trim() !== email) changes.email = form.email.value.trim() || null;
    if (form.until.value !== lastDay) changes.until = untilFrom(form.until);
    if (form.closed.checked !== wasClosed) changes.closed_elsewhere = form.closed.checked;
    if (form.account.value.trim()) changes.account = form.account.value.trim();
    if (form.unbind.checked) changes.account = null;
    if (Object.keys(changes).length === 0) return dialog.close();

    const saved = await api("POST", userPath(user, "settings"), changes);
    const isReplaced = email && "email" in changes && email.toLowerCase() !== changes.email?.toLowerCase();
    const warnings = isReplaced ? await warnOfEarlierLinks(user, email, changes.email) : [];
    await swap();
    opening.close();
    return reportSettings(button, `Saved the settings for ${shown}`, saved, "until" in changes, warnings);
  });
  form.email.value = email;
  form.until.value = lastDay;
  form.closed.checked = wasClosed;
  form.closed.closest(".field").hidden = closedElsewhere === undefined;
  form.account.closest(".field").hidden = bound !== "false";
  form.unbind.closest(".field").hidden = bound !== "true";
}

/**
 * Returns a paragraph about the links of `user` that may have gone to the `former` address, if any.
 * `present` is the new address, or `null` if the address was removed.
 */
async function warnOfEarlierLinks(user, former, present) {
  // The settings are saved, so a failed lookup only makes the warning less precise.
  const count = (await workingLinks(user).catch(() => undefined))?.length;
  if (count === 0) return [];
  const links = count === undefined ? "Links may still work" : `${withUnit(count, "link")} still ${count === 1 ? "works" : "work"}`;
  const list = Object.assign(message("a", "", "the user's links"), { href: "#links" });
  list.dataset.toLinks = "";
  const keep = present ? "This includes any link that was already sent to the new address, so keep that one. " : "";
  const advice = message("small", "", `${keep}If the former address was wrong, revoke the links that you sent there. See all of `);
  advice.append(list, ".");
  const warning = message("p", "remark", "");
  // `message` would take backticks in the address for code.
  warning.append(`${links}, and may have gone to the former address ${former}.`, advice);
  return [warning];
}

function reportSettings(opener, title, saved, hasNewLastDay, warnings) {
  if (saved.ends_only_links) {
    const end = `The links stop working on ${formatDate(new Date(saved.until))}.`;
    const task = "jeton cannot revoke an exported profile. On that day, revoke it at your VPN server.";
    if (hasNewLastDay) showOutcome(opener, title, [message("p", "", end), message("p", "remark", task), ...warnings]);
    else if (warnings.length) showOutcome(opener, title, warnings);
    else showToast(`${title}.`, end);
    return;
  }

  const end = saved.until ? `Access ends on ${formatDate(new Date(saved.until))}.` : "Access has no last day.";
  const devices = [
    ["remark", "jeton will then revoke these devices:", saved.will_revoke],
    ["problem", "jeton cannot revoke these certificates without `revoke_in_pki`:", saved.cannot_revoke],
    ["remark", "These devices stop working earlier. Renew those that still work; the others need a new link:", saved.ending_early],
  ].filter(([, , names]) => hasNewLastDay && names.length);
  if (devices.length === 0) {
    if (warnings.length) showOutcome(opener, title, hasNewLastDay ? [message("p", "", end), ...warnings] : warnings);
    else showToast(`${title}.`, end);
    return;
  }
  const paragraphs = devices.map(([className, text, names]) => message("p", className, text, names.join(", ")));
  showOutcome(opener, title, [message("p", "", end), ...paragraphs, ...warnings]);
}

export function editLabel(button) {
  const { id, label } = subject(button);
  const dialog = $("#label");
  $("h2", dialog).textContent = `Label for ${deviceName(subject(button))}`;

  const form = openForm(dialog, button, async (_, opening) => {
    await api("POST", "devices/labels", { name: id, label: form.text.value.trim() });
    await swap();
    opening.close();
  });
  form.text.value = label;
  form.text.select();
}
