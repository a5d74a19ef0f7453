// The dialogs that create a link, for a user, a new user or a renewal, and show it once.
import { api, ApiError, FieldError, userPath } from "./api.js";
import { open, openForm, showOutcome } from "./dialogs.js";
import { $, $$, deviceName, message, showError, showToast, subject, withUnit } from "./dom.js";
import { describeEarlier, mailboxOf, usedLink } from "./earlier_links.js";
import { finder, swap } from "./lists.js";
import { formatDate, MINUTE_MS, untilFrom, updateTimes } from "./times.js";

/** How long a link is valid if its user does not expect it, in hours. */
export const INVITATION_HOURS = 7 * 24;

const linksDialog = $("#new-links");
const createDialog = $("#new-token");
const createForm = $("#new-token form");

export function newLink(button) {
  const { user, shown, email, autologin } = subject(button);
  openForUser(button, { user, shown, email, mayAutologin: autologin === "true" });
}

/** Asks whom a link is for. Accepts only existing users, so that a typo does not add one. */
export async function chooseUser(button) {
  const { users } = await api("GET", "users");
  const dialog = $("#whose-link");
  const suggestions = $("datalist", dialog);
  suggestions.replaceChildren();
  for (const { user, blocked } of users) if (!blocked) suggestions.append(new Option("", user));

  openForm(dialog, button, (form) => {
    const name = form.user.value.trim();
    const known = users.find(({ user }) => user === name);
    if (!known) throw new FieldError("user", `There is no user ${name}`, "Choose a name from the list, or use Add user on the Users page");
    dialog.close();
    openForUser(button, { user: name, shown: name, email: known.email ?? "", mayAutologin: known.autologin });
  });
}

function openForUser(button, { user, shown, email, mayAutologin }) {
  const title = `New Token URL for ${shown}`;
  const parts = hasPasswords() || mayAutologin ? ["email", "kind"] : ["email"];
  openCreateDialog(button, { title, user, email, parts, mayAutologin }, { identify: () => ({ user }) });
}

/** Returns `false` if the server asks for no password, so that all kinds of profile work alike. */
const hasPasswords = () => $("[data-part=kind]", createDialog).dataset.passwords === "true";

/** Replaces a user's invitations. The dialog always comes first, because an email is often missing
 * for the reason that the stored address is wrong. */
export async function sendAgain(pressed) {
  // The user may have got or used a link since the page was loaded.
  const findButton = finder(pressed);
  if (!(await swap())) return;
  const button = findButton();
  if (!button) {
    await explainEndedInvitation(pressed);
    return;
  }

  const { user, shown, email } = subject(button);
  const { kind, kindTitle, lostAutologin, network, uses, note } = button.dataset;
  const earlier = $$("li", $("template", button).content.cloneNode(true));
  const replaces = earlier.length
    ? `The new link replaces ${earlier.length === 1 ? "this unused link" : "these unused links"}, which jeton then revokes:`
    : "The new link replaces the one that no longer works.";
  const sentences = [
    lostAutologin === undefined ? kindTitle && `The profile type stays ${kindTitle}.` : `${shown} may no longer have autologin, so the profile type is now User-locked.`,
    createForm.email && email && "Another address corrects the stored one at once, even if the email fails.",
    replaces,
  ];
  $("[data-replaces]", createDialog).textContent = sentences.filter(Boolean).join(" ");
  $("[data-replaced]", createDialog).replaceChildren(...earlier);
  updateTimes(createDialog);

  const parts = ["email", "resending", ...(network === undefined ? ["unknown-network"] : [])];
  const settings = { title: `Send again to ${shown}`, user, email, parts, hours: INVITATION_HOURS };
  const identify = () => {
    if (network === undefined && !createForm.network.value.trim() && !createForm.anywhere.checked) {
      throw new FieldError("network", "The earlier link may have had a network limit", "Enter the network, or select Works from anywhere");
    }
    return { user, profile_type: kind, replaces: true };
  };
  const finish = ({ mail, earlier_links: ended = [] }) => {
    const kept = earlier.filter(({ dataset }) => !ended.some(({ id }) => id === dataset.id));
    const text = `Not revoked: ${withUnit(kept.length, "earlier link")}. You can revoke links on the user's page.`;
    return mail?.sent === false && kept.length > 0 && message("p", "remark", text, "Until the new link is emailed, jeton revokes only the links that went to another address.");
  };
  openCreateDialog(button, settings, { identify, finish });
  createForm.uses.value = uses;
  createForm.note.value = note;
  createForm.network.value = network ?? "";
  // On a small screen, this scrolls the address into view.
  createForm.email?.focus();
}

/** Says why the invitation of the outdated button `pressed` is gone. A stranger may have used it. */
async function explainEndedInvitation(pressed) {
  const { user } = subject(pressed);
  const ids = $$("li", $("template", pressed).content).map(({ dataset }) => dataset.id);
  const { links, devices } = await api("GET", `users/${encodeURIComponent(user)}`);
  const used = links.filter(({ id, used: count }) => count > 0 && ids.includes(id));
  const warnings = used.flatMap((link) => {
    const own = devices.filter(({ download, state }) => download?.startsWith(`${link.id}/`) && state !== "revoked");
    return own.length ? [usedLink(user, { mailed_to: mailboxOf(link), devices: own.map(({ name }) => name) })] : [];
  });
  const title = "That invitation is no longer waiting";
  if (warnings.length) showOutcome(pressed, title, warnings);
  else showToast(`${title}.`, "The page is now up to date.");
}

export function renew(button) {
  const device = subject(button);
  const isGuest = button.dataset.isGuest === "true";
  const parts = ["email", "renewal", ...(isGuest ? ["guest"] : [])];
  const settings = { title: `Renew ${deviceName(device)}`, user: device.user, email: device.email, parts, hours: INVITATION_HOURS };
  const identify = () => {
    const { lasting } = createForm;
    if (isGuest && !lasting.checked) throw new FieldError("lasting", "This is a guest's device", "Set a last day first, or select Renew for the full lifetime");
    return { user: device.user, renews: device.id, include_guests: isGuest };
  };
  openCreateDialog(button, settings, { identify });
}

export function addUser(button) {
  // The user whose settings are stored, but who has no link yet.
  let added;
  // The address in the form, and the existing user whose name is nearly the new one.
  let address, similar;
  const parts = hasPasswords() ? ["user", "kind"] : ["user"];
  const identify = async () => {
    let user = createForm.user.value.trim();
    const until = createForm.until ? untilFrom(createForm.until) : null;
    address = createForm.address?.value.trim() || null;
    if (user !== added) ({ user, similar } = await checkNewName(user));

    // No link may exist before the last day is stored. Emailing a link stores the address.
    const email = createForm.email ? null : address;
    if (until || email || user === added) {
      await api("POST", userPath(user, "settings"), { until, email });
      added = user;
    }
    return { user };
  };
  const undo = async (token) => {
    const user = token?.user ?? added;
    if (token) await revokeCanceled(token);
    if (!user || !(await removeUser(user))) return;
    added = undefined;
    if (token) showToast(`Canceled: ${user} was not added.`, onItsWay(token) && `${onItsWay(token)} Its link is revoked.`, onItsWay(token) !== "");
  };
  const finish = async ({ user, mail }) => {
    const notSaved = mail?.sent === false ? await saveAddress(user, address) : undefined;
    return similar ? similarNameWarning(user, similar) : notSaved;
  };
  openCreateDialog(button, { title: "Add user", parts, hours: INVITATION_HOURS }, { identify, undo, finish });
  createForm.user.focus();
}

/** Removes all that makes a user of a new name. Returns `true` if that has worked. */
async function removeUser(user) {
  try {
    // A request that seemed to fail may have created a link, and then the last day must stay.
    const links = await linksOf(user);
    if (links.some(({ used }) => used > 0)) throw new ApiError("the link was already used");
    if (links.some(({ refusal }) => !refusal)) throw new ApiError("a link was created");
    // Revoking only the link would leave an invitation that has ended.
    if (links.length > 0) await api("POST", "revocations", { user });
    await api("POST", userPath(user, "settings"), { email: null, ...(createForm.until && { until: null }) });
    return true;
  } catch (error) {
    showToast(`${user} stays in the list of users.`, `That is because ${error.message}.`, true);
    return false;
  }
}

/** Stores the address of a new user whose email has failed. Returns a warning if that fails, too. */
async function saveAddress(user, email) {
  try {
    await api("POST", userPath(user, "settings"), { email });
    return undefined;
  } catch (error) {
    return message("p", "remark", `The address ${email} is not saved.`, error.message);
  }
}

function similarNameWarning(user, similar) {
  const text = `Warning: jeton knows a user with a similar name: ${user} is not the user ${similar}.`;
  return message("p", "remark", text, `If that is the same person, choose Revoke all links on the page of ${user}, and use New Token URL for ${similar}.`);
}

/** Keeps a new colleague from getting the identity of an existing user. Returns the name of the new
 * `user`, and the `similar` user whom a typo may have turned into it, if any. */
async function checkNewName(name) {
  const { users, did_you_mean: meant, pasted_address: pasted } = await api("GET", `users?${new URLSearchParams({ related: name })}`).catch((error) => {
    // The request that adds the user says what is wrong with the name.
    if (error.code !== "request") throw error;
    return { users: [] };
  });
  if (pasted) {
    createForm.user.value = pasted;
    return checkNewName(pasted);
  }
  const known = users.find(({ user }) => user.toLowerCase() === name.toLowerCase());
  if (!known) return { user: name, similar: meant?.user };
  const hint = "Choose another name. If this is the same person, use New Token URL in the list of users";
  throw new FieldError("user", `The user ${known.user} already exists`, hint);
}

// The lifetime of a link that is not emailed; `undefined` once the reader has entered a lifetime.
let usualHours;

/** Opens the form with the optional `parts`. `identify` returns the fields that say whose link it is, and
 * `undo` takes back what it has stored, and a link that came too late. `finish` runs once the link is shown, and
 * may return a paragraph to show with it. */
function openCreateDialog(opener, { title, user, parts, email = "", hours = 1, mayAutologin = false }, { identify, undo = withdraw, finish }) {
  $("h2", createDialog).textContent = title;
  for (const part of $$("[data-part]", createDialog)) {
    part.hidden = !parts.includes(part.dataset.part);
    part.disabled = part.hidden;
  }
  $("details", createDialog).open = !parts.includes("user");
  $("[data-permission]", createDialog).disabled = !mayAutologin;
  $("#why-not").hidden = mayAutologin;

  openForm(createDialog, opener, async (_, { isOpen }) => {
    const token = await createLink(identify, undo, isOpen);
    if (token) {
      showLinks(token, opener);
      const remark = await finish?.(token);
      if (remark && $("[data-link]", linksDialog).value === token.share_url) $("[data-remarks]", linksDialog).append(remark);
      // The reader has closed the dialog already.
      else if (remark) showToast(remark.firstChild.textContent, "", remark.className !== "good");
    }
    swap();
  });
  usualHours = hours;
  lookUpLastDay(user);
  if (createForm.email) createForm.email.value = email;
  updateForm();
  createForm.hours.focus();
  createForm.hours.select();
}

// How many links are being created. Leaving the page would hide whether they exist.
let underWay = 0;

/** Creates the link that the form describes, and returns it. Returns nothing, and leaves no new link,
 * if the reader has canceled meanwhile. */
async function createLink(identify, undo, isWanted) {
  const fields = readForm();
  underWay += 1;
  try {
    let token;
    try {
      const request = { ...fields, ...(await identify()) };
      if (isWanted()) token = await api("POST", "tokens", request);
    } catch (error) {
      await undo();
      throw error;
    }
    if (isWanted()) return token;
    await undo(token);
    return undefined;
  } finally {
    underWay -= 1;
  }
}

/** Revokes the link of a dialog that was canceled too late to stop it, if there is one, and says so. */
async function withdraw(token) {
  if (!token) return;
  const { user, mail, stored_email: stored, earlier_links: earlier = [] } = token;
  const devices = earlier.flatMap((link) => link.devices);
  const used = devices.length ? `An earlier link was used, and ${devices.join(" and ")} can connect.` : "";
  // The earlier links are gone by now, so this email is all that the user has.
  if (mail?.sent && earlier.length > 0) {
    showToast(`Too late to cancel: the new link of ${user} has replaced the earlier ones.`, `It was emailed to ${mail.to}. ${used}`.trim(), true);
    return;
  }
  await revokeCanceled(token);
  const hint = [
    earlier.some(({ fate }) => fate === "revoked") && "So are the links that it had already replaced.",
    onItsWay(token),
    stored && stored === mail?.to && `The user's stored address is ${stored}.`,
    used,
  ].filter(Boolean);
  showToast(`Canceled: the new link of ${user} is revoked.`, hint.join(" "), hint.length > 0);
}

const onItsWay = ({ mail }) => (mail?.sent || mail?.failure?.may_arrive ? `The email to ${mail.to} was already on its way.` : "");

async function revokeCanceled(token) {
  try {
    await api("POST", "revocations", { token: token.id, expires_at: token.expires_at });
  } catch (error) {
    throw new ApiError(`the canceled link of ${token.user} still works, because ${error.message}. ${onItsWay(token)}`.trim(), "revoke it on the user's page");
  }
}

/** Returns the recorded links of `user`, in any state. */
async function linksOf(user) {
  const { tokens } = await api("GET", `tokens?${new URLSearchParams({ user, state: "all" })}`).catch((error) => {
    // The request that creates the link says what is wrong with the name.
    if (error.code !== "request") throw error;
    return { tokens: [] };
  });
  return tokens;
}

/** Returns the address to email the link to, if any. The form shows only one of the two fields. */
function recipient() {
  const { email, address } = createForm;
  return (email && (email.value || address.value).trim()) || undefined;
}

// The last day of the dialog's user. Its `until` is `undefined` while unknown, and `null` if there is none.
let lastDay;

/** Finds out when the access of `user` ends, because no link works longer. A new user has no stored day. */
async function lookUpLastDay(user) {
  const asked = { until: user ? undefined : null };
  lastDay = asked;
  if (!user) return;
  const limits = await api("GET", "access-limits").catch(() => undefined);
  if (limits) asked.until = limits.last_days.find((end) => end.user === user)?.until ?? null;
  updateForm();
}

/** Returns the words for when the link in the form would stop working. */
function describeEnd() {
  const { hours, until: field } = createForm;
  const until = field?.value && field.checkValidity() ? untilFrom(field) : lastDay.until;
  if (!hours.validity.valid || until === undefined) return "";
  const expiry = new Date(Date.now() + hours.valueAsNumber * 60 * MINUTE_MS);
  return until && new Date(until) < expiry ? `Until ${formatDate(new Date(until))}, when the user's last day ends` : `Until ${formatDate(expiry)}`;
}

/** Shows until when the link will be valid, and whether it will be mailed. */
function updateForm(event) {
  const { hours, uses, unlimited } = createForm;
  if (event?.target === hours) usualHours = undefined;
  // An email may be read days later, so the lifetime follows the address until the reader chooses one.
  if (usualHours !== undefined) hours.value = recipient() ? INVITATION_HOURS : usualHours;

  $("#hours-hint").textContent = describeEnd();
  $("[type=submit]", createForm).textContent = recipient() ? "Create and email" : "Create";
  uses.disabled = unlimited.checked;
}

/** Returns the request for the form, without the user. Throws if a field is invalid. */
function readForm() {
  const { user, until, hours, uses, unlimited } = createForm;
  for (const [field, text] of [
    [user, "Enter a user name"],
    [until, "Enter a complete date as the last day, or leave the field empty"],
    [hours, `The hours must be a number from ${hours.min} to ${hours.max}`],
    [uses, "The uses must be a whole number, at least 1"],
  ]) {
    if (field && !field.checkValidity()) throw new FieldError(field.dataset.sentAs ?? field.name, text);
  }

  const values = new FormData(createForm);
  const optional = (name) => values.get(name)?.trim() || undefined;
  return {
    profile_type: optional("profile_type"),
    lifetime: Math.max(1, Math.round(hours.valueAsNumber * 3600)),
    uses: unlimited.checked ? "unlimited" : uses.valueAsNumber,
    note: optional("note"),
    network: optional("network"),
    email: recipient(),
    language: recipient() && optional("language"),
  };
}

// Whether any of the shown links was copied.
let isCopied = false;

/** Closes the links, which cannot be shown again. Asks first if none was copied. */
export function closeLinks() {
  if (isCopied) linksDialog.close();
  else $("#leave").showModal();
}

/** Shows the links of a new token. They are not shown again. */
function showLinks(token, opener) {
  const fact = (name, text) => {
    $(`[data-fact=${name}]`, linksDialog).textContent = text;
  };
  $("[data-name]", linksDialog).textContent = token.user;
  for (const input of $$("[data-link]", linksDialog)) {
    input.value = token[input.dataset.link];
    input.scrollLeft = 0;
  }
  fact("kind", $(`[value="${token.profile_type}"]`, createDialog).parentElement.querySelector("strong").textContent);
  $("[data-fact=kind]", linksDialog).parentElement.hidden = !hasPasswords() && token.profile_type === "user-locked";
  fact("uses", token.uses === 1 ? "once" : `${token.uses ?? "any number of"} times`);
  fact("expires", formatDate(new Date(token.ends_at)));
  fact("profile", token.profile_valid_until ? formatDate(new Date(token.profile_valid_until)) : "Unknown");
  fact("id", token.id);
  const image = new DOMParser().parseFromString(token.qr_svg, "image/svg+xml").documentElement;
  image.setAttribute("role", "img");
  image.setAttribute("aria-label", "QR code that imports this profile into OpenVPN Connect");
  $("[data-qr]", linksDialog).replaceChildren(document.adoptNode(image));
  $("details", linksDialog).open = false;
  $("[data-lost-key]", linksDialog).hidden = !token.delivers_lost_key;
  const address = token.changes_address ? [message("p", "remark", "The VPN address changes with the new profile, because PiVPN's fixed address belongs to the old certificate's name.")] : [];
  $("[data-remarks]", linksDialog).replaceChildren(...address, ...describeEarlier(token));
  showMail(token);
  // A link that was mailed is not lost when the dialog closes.
  isCopied = token.mail?.sent === true;
  createDialog.close();
  open(linksDialog, opener);
  $("h2", linksDialog).focus();
}

/** Says what became of the mail of a new token, if there was one. */
function showMail({ user, mail, stored_email: stored }) {
  const mailed = $("[data-mailed]", linksDialog);
  const problem = $("[data-not-mailed]", linksDialog);
  mailed.hidden = !mail?.sent;
  $("[data-unsent]", linksDialog).hidden = !mailed.hidden;
  const isStored = stored?.toLowerCase() === mail?.to.toLowerCase();
  const warning = $("[data-other-address]", linksDialog);
  warning.hidden = !stored || isStored;
  $("[data-fact=stored]", warning).textContent = stored ?? "";
  $("a", warning).href = `/users/${encodeURIComponent(user)}?settings`;
  const renewals = isStored ? " Renewal emails go there, too." : "";
  mailed.textContent = mail?.sent ? `The mail server has accepted the email to ${mail.to}.${renewals}` : "";
  problem.hidden = true;
  if (mail && !mail.sent) {
    showError(problem, { message: `The link works, but was not emailed: ${mail.problem}`, hint: mail.hint });
    if (isStored) $("[data-remarks]", linksDialog).append(message("p", "good", "The address is stored:", stored));
  }
}

if (createForm) {
  const names = new Intl.DisplayNames("en", { type: "language" });
  for (const option of $$("#language option")) {
    option.textContent = option.value ? names.of(option.value) : `As last time, or else ${names.of(option.dataset.usual)}`;
  }
  createForm.addEventListener("input", updateForm);
  addEventListener("beforeunload", (event) => {
    if (underWay > 0 || (linksDialog.open && !isCopied)) event.preventDefault();
  });
  linksDialog.addEventListener("copy", () => {
    isCopied = true;
  });
  // Chromium fires a cancelable `cancel` event only once in a row, so handle the key too.
  linksDialog.addEventListener("keydown", (event) => {
    if (event.key !== "Escape") return;
    event.preventDefault();
    closeLinks();
  });
  linksDialog.addEventListener("cancel", (event) => {
    if (event.target !== linksDialog) return;
    event.preventDefault();
    closeLinks();
  });
  linksDialog.addEventListener("close", () => {
    for (const input of $$("[data-link]", linksDialog)) input.value = "";
    $("[data-qr]", linksDialog).replaceChildren();
    $("[data-copy-status]", linksDialog).textContent = "";
    for (const button of $$("[data-copy]", linksDialog)) button.textContent = "Copy";
  });
}

export function discardLinks() {
  $("#leave").close();
  linksDialog.close();
}

export async function copy(button) {
  const input = document.getElementById(button.dataset.copy);
  const name = button.getAttribute("aria-label").replace("Copy ", "");
  const status = $("[data-copy-status]", linksDialog);
  status.textContent = "";
  const isWritten = await navigator.clipboard?.writeText(input.value).then(
    () => true,
    () => false,
  );
  if (!isWritten) {
    input.focus();
    input.select();
    status.textContent = `This browser does not let the page copy. The ${name} is selected, so you can copy it yourself.`;
    return;
  }
  isCopied = true;
  button.textContent = "Copied";
  status.textContent = `Copied the ${name}.`;
  setTimeout(() => {
    button.textContent = "Copy";
  }, 2_500);
}
