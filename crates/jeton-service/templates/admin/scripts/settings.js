// Changes the settings of a user, and the label of a device.
import { api, userPath } from "./api.js";
import { openForm, showOutcome } from "./dialogs.js";
import { $, deviceName, message, showToast, subject } from "./dom.js";
import { describeEarlier } from "./earlier_links.js";
import { swap } from "./lists.js";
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
    const warnings = describeEarlier(saved);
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

function reportSettings(opener, title, saved, hasNewLastDay, warnings) {
  if (saved.ends_only_links) {
    const end = `The links stop working on ${formatDate(new Date(saved.until))}.`;
    const task = "jeton cannot revoke an exported profile. On that day, revoke it at your VPN server.";
    if (hasNewLastDay) showOutcome(opener, title, [...warnings, message("p", "", end), message("p", "remark", task)]);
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
    if (warnings.length) showOutcome(opener, title, hasNewLastDay ? [...warnings, message("p", "", end)] : warnings);
    else showToast(`${title}.`, end);
    return;
  }
  const paragraphs = devices.map(([className, text, names]) => message("p", className, text, names.join(", ")));
  showOutcome(opener, title, [...warnings, message("p", "", end), ...paragraphs]);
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
