// Shows the service's verdict about a block or the revocation of a device.
import { api } from "./api.js";
import { showOutcome } from "./dialogs.js";
import { $, errorLines, hasAppliance, message, showToast } from "./dom.js";
import { swap } from "./lists.js";
import { verdictLines } from "./steps.js";

/** How long the VPN servers have to confirm, in seconds. */
const WAIT_S = 15;

/** The most users of one request. */
const USERS_MAX = 60;

/** The verdicts, the worst first, each with the class of its lines. */
const STYLES = { open: "problem", unchecked: "remark", out: "good" };

/** Shows the verdicts in the `results` of the API. Unless all are `out`, it then waits for the VPN
 * servers, and asks again about the `users` or the `device`, which belongs to `owner` and is called `name`.
 * The `remarks` follow the verdicts. If the device `isReplaced`, they name its successors. */
export function reportRevocation(opener, revoked, results) {
  return followVerdicts(opener, { ...revoked, since: results[0].since }, describe(titled(revoked, results)));
}

/** Shows the verdicts about `users` once the VPN servers have answered. */
export function reportUsers(opener, users, since) {
  return followVerdicts(opener, { users, since }, { title: "Access of blocked users", lines: [] });
}

/** Shows the `first` outcome, and replaces it with the verdicts unless it says that all are out. */
async function followVerdicts(opener, revoked, first) {
  const { users, device, owner, since, remarks = [] } = revoked;
  const isDone = first.worst === "out";
  const waiting = message("p", "soft", "Waiting for the VPN servers.");
  showOutcome(opener, first.title, [...first.lines, ...remarks, ...(isDone ? [] : [waiting])]);
  swap();
  if (isDone) return;

  let last;
  try {
    last = describe(titled(revoked, await askAgain(users, device, since)));
  } catch (error) {
    last = { ...first, lines: [...first.lines, message("p", "remark", ...errorLines(error))] };
  }
  // Older profiles of the same phone have their Revoke buttons on the owner's page.
  const page = owner && `/users/${encodeURIComponent(owner)}`;
  if (page && last.worst === "unchecked" && page !== location.pathname) {
    last.lines.push(Object.assign(message("a", "", "Show this user's other devices"), { href: page }));
  }
  if (last.worst !== "out") last.lines.push(checkAgain(opener, revoked, last));
  // Bad news reopens the dialog, but never replaces the result of a later action.
  const isWorse = last.worst === "open" && first.worst !== "open";
  if ($("#outcome").open ? waiting.isConnected : isWorse) showOutcome(opener, last.title, [...last.lines, ...remarks]);
  else if (last.worst !== first.worst) showToast(`${last.title}.`, "", last.worst !== "out");
  swap();
}

/** Returns a button that asks for the verdicts again, while the `shown` ones stay in sight. */
function checkAgain(opener, revoked, shown) {
  const lines = [...shown.lines];
  const button = Object.assign(message("button", "button small", "Check again"), { type: "button" });
  button.onclick = () => {
    followVerdicts(opener, revoked, { ...shown, lines });
    $("#outcome h2").focus();
  };
  const paragraph = message("p", "", "");
  paragraph.append(button);
  return paragraph;
}

async function askAgain(users, device, since) {
  const ask = async (query) => (await api("POST", "verdicts", { ...query, since, wait: WAIT_S })).verdicts;
  if (device) return ask({ device });
  const verdicts = [];
  for (let start = 0; start < users.length; start += USERS_MAX) {
    verdicts.push(...(await ask({ users: users.slice(start, start + USERS_MAX) })));
  }
  return verdicts;
}

function titled({ users, device, name, isReplaced }, verdicts) {
  return verdicts.map((one, index) => ({ ...one, isReplaced, title: device ? deviceTitle(one, name) : userTitle(one, users[index]) }));
}

const userTitle = ({ verdict, summary }, user) => (verdict === "out" ? `${user} can no longer connect` : summary);

function deviceTitle({ verdict, summary }, name) {
  const subject = name[0].toUpperCase() + name.slice(1);
  if (verdict === "out") return `${subject} can no longer connect`;
  if (verdict === "open") return `${subject} can STILL connect`;
  return hasAppliance() ? summary : `${subject} is revoked, but jeton could not check everything`;
}

/** Returns the worst of the `verdicts`, its title, and the lines below that. */
function describe(verdicts) {
  const sorted = Object.keys(STYLES).flatMap((name) => verdicts.filter(({ verdict }) => verdict === name));
  const lines = sorted.flatMap((one, index) => {
    // The title of `out` leaves out what jeton has revoked, closed or spared.
    // The holder of a replaced profile still connects, which must not look like a lost device that is out.
    const facts = one.verdict === "out" && !one.isReplaced ? `${one.summary}.` : "";
    if (index > 0) return [message("p", STYLES[one.verdict], facts || `${one.title}.`), ...verdictLines(one)];
    return facts ? [message("p", "good", facts)] : verdictLines(one);
  });
  return { worst: sorted[0].verdict, title: sorted[0].title, lines };
}
