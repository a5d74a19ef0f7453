// Changes the settings of a user, and the label of a device.
import { api, userPath } from "./api.js";
import { openForm, showOutcome } from "./dialogs.js";
import { $, $$, deviceName, listed, message, nearUsers, showToast, subject } from "./dom.js";
import { describeEarlier } from "./earlier_links.js";
import { finder, swap } from "./lists.js";
import { formatDate, lastDayBefore, untilFrom, updateTimes } from "./times.js";

export async function permit(button) {
  const { user, shown, autologin } = subject(button);
  const allowed = autologin !== "true";
  const near = nearUsers(await api("PUT", userPath(user, "autologin"), { allowed }));
  await swap();
  const done = `${shown} may ${allowed ? "now" : "no longer"} download autologin profiles`;
  const remains = allowed ? "" : "Profiles that were downloaded before keep working until you revoke them.";
  if (near.length) showOutcome(button, done, [...near, message("p", "", remains)]);
  else showToast(`${done}.`, remains);
}

export async function editSettings(pressed) {
  // The form must begin with the present settings, and name the links that exist now.
  const findButton = finder(pressed);
  const button = (await swap()) && findButton();
  if (!button) return;

  const { user, shown, email, until, closedElsewhere, bound } = subject(button);
  const lastDay = until ? lastDayBefore(new Date(until)) : "";
  const wasClosed = closedElsewhere === "true";
  const dialog = $("#settings");
  const dormant = $$("li", $("#dormant-links").content.cloneNode(true));

  const form = openForm(dialog, button, async (_, opening) => {
    // Only changes are sent: a last day may end at another time than this browser's midnight.
    const changes = {};
    if (form.email.value.trim() !== email) changes.email = form.email.value.trim() || null;
    if (form.until.value !== lastDay) changes.until = untilFrom(form.until);
    if (form.closed.checked !== wasClosed) changes.closed_elsewhere = form.closed.checked;
    if (form.account.value.trim()) changes.account = form.account.value.trim();
    if (form.unbind.checked) changes.account = null;
    if (form.revoke.checked) changes.revoke_links = true;
    if (Object.keys(changes).length === 0) return dialog.close();

    const saved = await api("POST", userPath(user, "settings"), changes);
    const warnings = [
      ...nearUsers(saved),
      ...describeEarlier(saved),
      ...listed("These old links work again", saved.revived_links ?? []),
    ];
    await swap();
    opening.close();
    return reportSettings(button, `Saved the settings for ${shown}${changes.revoke_links ? ", and revoked all links" : ""}`, saved, "until" in changes, warnings);
  });
  form.email.value = email;
  form.until.value = lastDay;
  $("[data-dormant]", form).hidden = dormant.length === 0;
  $("[data-dormant] ul", form).replaceChildren(...dormant);
  updateTimes(form);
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
    ["problem", "The last day does not end these devices, because a certificate was renewed under another name. If this user has one, send a new link, and then revoke it:", saved.stray_successors ?? []],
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
