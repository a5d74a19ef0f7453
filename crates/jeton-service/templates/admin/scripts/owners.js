// Assigns the certificates from before jeton to their owners.
import { api } from "./api.js";
import { ask, openForm, showOutcome } from "./dialogs.js";
import { $, asSentence, byReason, listed, message, showToast, subject, withUnit } from "./dom.js";
import { swap } from "./lists.js";
import { reportUsers } from "./outcome.js";

const LEFT_OUT = {
  odd_name: "Left out, because the common name is not a valid user name",
  blocked: "Left out, because the user of that name is blocked or past the last day",
  shared_name: "Left out, because several certificates have that common name",
  other_file_name: "Left out, because the file has another name",
  ca: "Left out, because the certificate is marked as a CA",
};

const send = (assignments, dryRun = false) => api("POST", "devices/owners", { assignments, dry_run: dryRun });

export function assign(button) {
  const dialog = $("#owner");
  $("h2", dialog).textContent = `Who has ${subject(button).id}?`;
  const form = openForm(dialog, button, async (_, opening) => {
    const assignments = [{ device: button.dataset.certificate, user: form.user.value.trim() }];
    const { devices: [planned], warnings } = await send(assignments, true);
    if (!opening.isOpen()) return undefined;
    if (!planned) throw new Error("enter the name of a user");
    const { user, common_name: name } = planned.device;
    const done = `The certificate ${name} now belongs to ${user}.`;
    if (!planned.revokes && warnings.length === 0) {
      const result = await send(assignments);
      opening.close();
      return report(button, result, done);
    }
    dialog.close();
    return ask(button, {
      title: planned.revokes ? `Revoke the certificate ${name}?` : `Assign the certificate ${name} to ${user}?`,
      text: planned.revokes ? `${user} is blocked or past the last day, so jeton revokes it. This cannot be undone.` : "",
      details: warnings.map((warning) => message("p", "remark", asSentence(warning))),
      action: planned.revokes ? "Assign and revoke" : "Assign",
      isHarmless: !planned.revokes,
      send: () => send(assignments),
      report: (result) => report(button, result, done),
    });
  });
  form.user.value = subject(button).user;
  form.user.select();
}

export async function confirmAsNamed(button) {
  const { devices } = await api("GET", "devices?unassigned=true");
  const clear = devices.filter((device) => !device.not_as_named);
  const leftOut = byReason(LEFT_OUT, devices.filter((device) => device.not_as_named).map((device) => [device.name, device.not_as_named]));
  if (clear.length === 0) return showOutcome(button, "No certificate can be confirmed as named", leftOut);
  const count = withUnit(clear.length, "certificate");
  return ask(button, {
    title: `Assign ${count} as named?`,
    text: "Each goes to the user of its own name. If one is named after no person, such as client1, assign that one first.",
    details: [...listed("Certificates", clear.map((device) => device.user), "soft"), ...leftOut],
    action: "Confirm as named",
    isHarmless: true,
    send: () => send(clear.map((device) => ({ device: device.certificate_id ?? device.name, user: device.user }))),
    report: (result) => report(button, result, `Assigned ${count}.`),
  });
}

function report(button, { recheck, since }, done) {
  showToast(done);
  return recheck.length > 0 ? reportUsers(button, recheck, since) : swap();
}
