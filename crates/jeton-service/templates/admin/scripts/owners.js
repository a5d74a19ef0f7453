// Assigns the older certificates to their owners.
import { api } from "./api.js";
import { ask, openForm, showOutcome } from "./dialogs.js";
import { $, asSentence, busy, byReason, listed, message, showError, showToast, subject, withUnit } from "./dom.js";
import { swap } from "./lists.js";
import { reportUsers } from "./outcome.js";
import { formatDate } from "./times.js";

const LEFT_OUT = {
  odd_name: "Left out, because the common name is not a valid user name",
  blocked: "Left out, because the user of that name is blocked or past the last day",
  shared_name: "Left out, because several certificates have that common name",
  other_file_name: "Left out, because the file has another name",
  ca: "Left out, because the certificate is marked as a CA",
};

const send = (assignments, dryRun = false) => api("POST", "devices/owners", { assignments, dry_run: dryRun });

/** Gives `device` to `user`, unless its owner changes while a dialog is open. */
const assignment = (device, user) => ({ device: device.certificate_id ?? device.name, user, expected_owner: device.unassigned ? null : device.user });

/** Returns what helps to recognize the certificate `device`. */
function facts({ valid_from: from, expires_at: expiry, connected, last_seen: seen }) {
  const date = from ? `Issued ${formatDate(new Date(from))}` : `Expires ${formatDate(new Date(expiry))}`;
  if (connected) return `${date}. It is connected now.`;
  return `${date}. ${seen ? `Last connected ${formatDate(new Date(seen))}` : "No connection is known"}.`;
}

export async function assign(button) {
  const query = new URLSearchParams({ user: subject(button).user, all: true });
  const [{ devices }, { users }] = await Promise.all([api("GET", `devices?${query}`), api("GET", "users")]);
  const device = devices.find((one) => one.certificate_id === button.dataset.certificate);
  if (!device) {
    showToast("This certificate has changed since the page was loaded.");
    await swap();
    return;
  }

  const dialog = $("#owner");
  $("h2", dialog).textContent = `Who has ${device.common_name}?`;
  $("[data-facts]", dialog).textContent = facts(device);
  const suggestions = $("datalist", dialog);
  suggestions.replaceChildren();
  for (const { user, blocked } of users) if (!blocked) suggestions.append(new Option("", user));

  const form = openForm(dialog, button, (_, opening) => assignTo(button, device, form.user.value.trim(), opening));
  // The name of a certificate without an owner is only a guess at a user.
  form.user.value = device.unassigned ? "" : device.user;
  form.user.select();
}

/** Assigns `device` to the user who was `typed`, after a question if it needs one. */
async function assignTo(button, device, typed, opening) {
  const assignments = [assignment(device, typed)];
  const { devices: [planned], questions, warnings } = await send(assignments, true);
  if (!opening.isOpen()) return;
  if (!planned) throw new Error("enter the name of a user");
  const { user, common_name: name } = planned.device;
  const done = `The certificate ${name} now belongs to ${user}.`;
  if (questions.length + warnings.length === 0) {
    const result = await send(assignments);
    opening.close();
    await report(button, result, done);
    return;
  }

  opening.close();
  const offers = questions.filter(({ meant }) => meant).map(({ meant }) => offer(button, device, meant));
  ask(button, {
    title: planned.revokes ? `Revoke the certificate ${name}?` : `Assign the certificate ${name} to ${user}?`,
    text: planned.revokes ? "This cannot be undone." : "",
    details: [...remarks(questions, warnings), ...offers],
    action: planned.revokes ? "Assign and revoke" : "Assign",
    isHarmless: !planned.revokes,
    send: () => send(assignments),
    report: (result) => report(button, result, done),
  });
}

const remarks = (questions, warnings) => [...questions.map(({ text }) => text), ...warnings].map((text) => message("p", "remark", asSentence(text)));

/** Returns a button in the question, which assigns `device` to the user who may be `meant` instead. */
function offer(opener, device, meant) {
  const dialog = $("#question");
  const button = Object.assign(message("button", "button", ""), { type: "button", textContent: `Assign to ${meant} instead` });
  const isOpen = () => dialog.open && button.isConnected;
  const opening = { isOpen, close: () => isOpen() && dialog.close() };
  const showFailure = (error) => showError($("[data-problem]", dialog), error);
  button.onclick = () => busy(button, () => assignTo(opener, device, meant, opening).catch(showFailure));
  const paragraph = document.createElement("p");
  paragraph.append(button);
  return paragraph;
}

export async function confirmAsNamed(button) {
  const matching = button.dataset.certificates && new Set(button.dataset.certificates.split(" "));
  const all = await api("GET", "devices?unassigned=true");
  const devices = all.devices.filter((device) => !matching || matching.has(device.certificate_id));
  const clear = devices.filter((device) => !device.not_as_named);
  const leftOut = byReason(LEFT_OUT, devices.filter((device) => device.not_as_named).map((device) => [device.name, device.not_as_named]));
  if (clear.length === 0) return showOutcome(button, "No certificate can be confirmed as named", leftOut);

  const assignments = clear.map((device) => assignment(device, device.user));
  const { questions, warnings } = await send(assignments, true);
  const notInvited = clear.filter((device) => device.not_invited).map((device) => device.user);
  const count = withUnit(clear.length, "certificate");
  return ask(button, {
    title: `Assign ${count} as named?`,
    text: "Each goes to the user of its own name. If one is named after no person, such as client1, assign that one first.",
    details: [
      ...listed("Certificates", clear.map((device) => device.user), "soft"),
      ...listed("Not invited, so each may be a second name of someone who is", notInvited),
      ...remarks(questions, warnings),
      ...leftOut,
    ],
    action: "Confirm as named",
    isHarmless: true,
    send: () => send(assignments),
    report: (result) => report(button, result, `Assigned ${count}.`),
  });
}

function report(button, { devices, recheck, since, revoked_links: links }, done) {
  // The verdict about an owner who must be out names these devices itself.
  const strays = devices.filter((one) => one.stray_successors && !one.revokes).map(straySuccessors);
  showToast(done, links.length ? `Revoked ${withUnit(links.length, "renewal link")} of the former owner.` : "");
  if (strays.length > 0) showOutcome(button, done.replace(/\.$/, ""), strays);
  return recheck.length > 0 && strays.length === 0 ? reportUsers(button, recheck, since) : swap();
}

/** Returns a warning about the devices that have replaced an assigned certificate under another name. */
function straySuccessors({ device: { user, common_name: name }, stray_successors: devices }) {
  const warning = message("p", "remark", "", `If ${user} has such a device, send ${user} a new link, and then revoke it.`);
  warning.prepend(`The certificate ${name} was renewed under another name, so a block of ${user} does not revoke ${devices.join(" and ")}.`);
  for (const id of devices) {
    const button = Object.assign(message("button", "button small danger", ""), { type: "button", textContent: `Revoke ${id}` });
    Object.assign(button.dataset, { task: "revokeNamedDevice", id });
    warning.append(button);
  }
  return warning;
}
