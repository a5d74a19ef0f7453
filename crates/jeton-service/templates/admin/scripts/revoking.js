// Revokes links and devices, and blocks users.
import { api, userPath } from "./api.js";
import { ask, showOutcome } from "./dialogs.js";
import { $, deviceName, hasAppliance, message, nearUsers, showToast, subject, withUnit } from "./dom.js";
import { linksLeft, listLinks, renewWarnings, usedLink } from "./earlier_links.js";
import { swap } from "./lists.js";
import { reportRevocation } from "./outcome.js";
import { control } from "./steps.js";
import { formatDate } from "./times.js";
import { presentUser } from "./user_names.js";

function revokeLinks(button, { revocation, done, user, ...question }) {
  ask(button, {
    ...question,
    send: () => api("POST", "revocations", revocation),
    report: ({ used, devices, near }) => {
      renewWarnings();
      // The link may have been used since the page was loaded.
      if (devices) showOutcome(button, done.replace(/\.$/, ""), [usedLink(user, { devices })]);
      else if (near) showOutcome(button, done.replace(/\.$/, ""), nearUsers({ near }));
      else if (used === 0) showToast(done);
      else showToast(done, `${used ? "It was already used. " : ""}Devices that already have a profile can still connect.`);
    },
  });
}

export function revokeLink(button) {
  const { id, expires, user, shown } = subject(button);
  revokeLinks(button, {
    title: `Revoke this link of ${shown}?`,
    text: `The link ${id} stops working at once. This cannot be undone.`,
    action: "Revoke",
    revocation: { token: id, expires_at: expires },
    done: `Revoked a link of ${shown}.`,
    user,
  });
}

export function revokeUserLinks(button) {
  const { user, shown } = subject(button);
  revokeLinks(button, {
    title: `Revoke all links of ${shown}?`,
    text: "All existing links stop working, including links that were minted offline and are not listed. Later links work. This cannot be undone.",
    action: "Revoke all",
    revocation: { user },
    done: `Revoked all links of ${shown}.`,
  });
}

export function revokeBatch(button) {
  const { batch } = button.dataset;
  revokeLinks(button, {
    title: `Revoke the batch ${batch}?`,
    text: "All links that were minted in the same run stop working, including links that are not listed. This cannot be undone.",
    action: "Revoke all",
    revocation: { batch },
    done: `Revoked the batch ${batch}.`,
  });
}

const revokeEach = (ids) => Promise.all(ids.map((token) => api("POST", "revocations", { token })));

/** Revokes the links that the verdict about a lost device names. */
export async function revokeListedLinks(button) {
  const ids = button.dataset.ids.split(" ");
  const devices = (await revokeEach(ids)).flatMap((revoked) => revoked.devices ?? []);
  const done = message("p", "good", `Revoked ${withUnit(ids.length, "link")}.`);
  // The later verdict shows the same paragraph again, so change its content.
  const paragraph = Object.assign(button.closest("p"), { className: "stack" });
  paragraph.replaceChildren(...(devices.length ? [usedLink(button.dataset.user, { devices })] : []), done);
  $("#outcome h2").focus();
  await swap();
}

export async function revokeDevice(button) {
  const device = subject(button);
  const { id, user, shown, described } = device;
  // A link that renews the device ends with it.
  const { links, devices } = await api("GET", `users/${encodeURIComponent(user)}`);
  const { state, replaced_by: successors = [] } = devices.find(({ name }) => name === id) ?? {};
  // The label of a replaced profile stands for the whole device, which keeps its access.
  const isReplaced = state === "replaced" || successors.length > 0;
  // If such a device is lost, the question about its successor offers these links.
  const working = successors.length ? [] : links.filter((link) => !link.refusal && link.renews !== id);
  const hasRenewal = links.some(({ refusal, renews }) => !refusal && renews === id);
  const also = Object.assign(document.createElement("input"), { type: "checkbox" });
  const choice = message("label", "check", "");
  choice.append(also, ` Also revoke ${working.length === 1 ? "this link" : "these links"}, which a lost device may find in its mailbox`);
  ask(button, {
    title: `Revoke the ${isReplaced ? "old profile" : "device"} ${described}?`,
    text: hasAppliance()
      ? `jeton cannot revoke an exported profile. It marks the certificate as lost, and tells you what to do at your VPN server. All devices of ${shown} share this certificate. This cannot be undone.`
      : `jeton asks the VPN servers to refuse and disconnect it. ${hasRenewal ? "Its renewal link stops working, too. " : ""}Other devices of ${shown} keep working. This cannot be undone.`,
    details: [
      ...(isReplaced ? [successorsStay(successors)] : []),
      ...(working.length ? [message("p", "", `${withUnit(working.length, "link")} of this user will keep working:`), listLinks(working), choice] : []),
    ],
    action: "Revoke",
    send: async () => {
      // The links come first, so that none can add a device after the verdict.
      if (also.checked) await revokeEach(working.map((link) => link.id));
      return api("POST", "devices/revocations", { device: id }).catch((error) => {
        if (also.checked) error.message = `the links are revoked, but for the device, ${error.message}`;
        throw error;
      });
    },
    report: (result) => {
      renewWarnings();
      // The device may have been renewed, or its successor revoked, while the question was open.
      const left = result.replaced_by ?? [];
      if (left.length > 0 || (isReplaced && successors.length === 0)) {
        const old = { device: result.device, name: `the old profile ${result.device}`, owner: user, isReplaced: true };
        return reportRevocation(button, { ...old, remarks: [withRevokeButtons(successorsStay(left), left)] }, [result]);
      }
      const remarks = result.links.length ? [linksLeft(user, result.links)] : [];
      return reportRevocation(button, { device: result.device, name: deviceName(device), owner: user, remarks }, [result]);
    },
  });
}

/** Returns a paragraph that the `successors` of an old profile keep working. The ledger may not know their names. */
function successorsStay(successors) {
  const paragraph = message("p", "", "");
  const names = successors.length ? ` ${successors.join(" and ")}` : "";
  paragraph.textContent = successors.length > 1
    ? `The new profiles${names} keep working. If the device is lost, revoke them too.`
    : `The new profile${names} keeps working. If the device is lost, revoke it too.`;
  return paragraph;
}

function withRevokeButtons(paragraph, devices) {
  const controls = message("span", "tools steps", "");
  controls.append(...devices.map((target) => control({ action: "revoke_device", target })));
  if (devices.length) paragraph.append(controls);
  return paragraph;
}

/** Revokes a device of which `button` has only the name. */
export async function revokeNamedDevice(button) {
  const { devices: [device] } = await api("GET", `devices?${new URLSearchParams({ name: button.dataset.id })}`);
  const { name, user, common_name: commonName } = device;
  const label = device.label || (commonName !== user && commonName) || device.inherited_label || "";
  Object.assign(button.dataset, { user, shown: user, label, described: label ? `${label} (${name})` : name });
  await revokeDevice(button);
}

export function closeElsewhere(button) {
  const { user, shown } = subject(button);
  ask(button, {
    title: `Have you disabled the access of ${shown} elsewhere?`,
    text: "jeton cannot check a password or an exported profile, so it takes your word for it.",
    action: "Yes, it is disabled",
    isHarmless: true,
    send: async () => {
      await api("POST", userPath(user, "settings"), { closed_elsewhere: true });
      return (await api("POST", "verdicts", { users: [user], wait: 0 })).verdicts;
    },
    report: (verdicts) => reportRevocation(button, { users: [user] }, verdicts),
  });
}

export function block(button) {
  const { user, shown } = subject(button);
  ask(button, {
    title: `Block ${shown}?`,
    text: hasAppliance()
      ? `jeton refuses all links of ${shown}. It cannot revoke an exported profile, so it then tells you what to revoke at your VPN server.`
      : `jeton refuses all links of ${shown} and revokes their devices. Unblocking does not restore the devices. jeton then checks whether ${shown} has any remaining access.`,
    action: "Block",
    send: () => api("PUT", userPath(user, "blocked"), { blocked: true }).catch((error) => verdictAfter(error, user)),
    report: (result) => reportRevocation(button, { users: [user], remarks: nearUsers(result) }, [result]),
  });
}

/** Returns the verdict about `user` if the block has taken effect despite its `error`, or else throws that. */
async function verdictAfter(error, user) {
  const known = error.isInDoubt && (await presentUser(user).catch(() => undefined));
  if (!known?.blocked) throw error;
  return (await api("POST", "verdicts", { users: [user], wait: 0 })).verdicts[0];
}

export function unblock(button) {
  const { user, shown, email, until } = subject(button);
  const lastDay = until ? [message("p", "remark", `The last day stays, and so access ends on ${formatDate(new Date(until))}.`)] : [];
  const keep = Object.assign(document.createElement("input"), { type: "checkbox" });
  const label = message("label", "check", "");
  const field = message("div", "field", "");
  field.append(label);
  label.append(keep, ` This is the same person, so keep the email address ${email}`);
  ask(button, {
    title: `Unblock ${shown}?`,
    text: `Links that were created after the block will work. Older links ${hasAppliance() ? "" : "and revoked devices "}stay revoked.`,
    details: [...lastDay, ...(email ? [field] : [])],
    action: "Unblock",
    isHarmless: true,
    send: () => api("PUT", userPath(user, "blocked"), { blocked: false, keep_email: keep.checked }),
    report: ({ removed_email: removed }) => showToast(`Unblocked ${shown}.`, removed && `Removed the email address ${removed}.`),
  });
}

export function confirmLastDay(button) {
  const { user, shown } = subject(button);
  ask(button, {
    title: `Has the last day of ${shown} really passed?`,
    text: `The server's clock jumped past this date. If you confirm, jeton ${hasAppliance() ? "lists what you have to revoke for" : "revokes the devices of"} ${shown}. This cannot be undone.`,
    action: hasAppliance() ? "Confirm" : "Revoke the devices",
    send: () => api("POST", "last-days/confirmations", { users: [user] }),
    report: ({ users: [access], since }) => {
      if (access) reportRevocation(button, { users: [user] }, [{ ...access, since }]);
      else showToast(`The last day of ${shown} no longer waits for a confirmation.`);
    },
  });
}
