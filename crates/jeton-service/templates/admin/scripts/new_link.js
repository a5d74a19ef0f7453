// The dialogs that create a link, for a user, a new user or a renewal.
import { api, ApiError, FieldError, userPath } from "./api.js";
import { openForm, showOutcome } from "./dialogs.js";
import { $, $$, deviceName, message, showToast, subject, withUnit } from "./dom.js";
import { mailboxOf, usedLink } from "./earlier_links.js";
import { LinkRequest, linksOf } from "./link_request.js";
import { finder, swap } from "./lists.js";
import { addRemark, hasPasswords, showLinks } from "./shown_link.js";
import { formatDate, MINUTE_MS, untilFrom, updateTimes } from "./times.js";
import { checkNewName, findTypedUser, presentUser } from "./user_names.js";

/** How long a link is valid if its user does not expect it, in hours. */
export const INVITATION_HOURS = 7 * 24;

const createDialog = $("#new-token");
const createForm = $("#new-token form");

export async function newLink(button) {
  const { user, shown } = subject(button);
  openForUser(button, await presentUser(user), shown);
}

/** Asks whom a link is for. Accepts only existing users, so that a typo does not add one. */
export async function chooseUser(button) {
  const { users } = await api("GET", "users");
  const dialog = $("#whose-link");
  const suggestions = $("datalist", dialog);
  suggestions.replaceChildren();
  for (const { user, blocked } of users) if (!blocked) suggestions.append(new Option("", user));

  openForm(dialog, button, async (form, opening) => {
    const known = await findTypedUser(form.user.value.trim());
    if (!opening.isOpen()) return;
    opening.close();
    openForUser(button, known, known.user);
  });
}

function openForUser(button, known, shown) {
  const parts = hasPasswords() || known.autologin ? ["email", "kind"] : ["email"];
  openCreateDialog(button, { title: `New Token URL for ${shown}`, known, parts }, { identify: () => ({ user: known.user }) });
}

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

  const { user, shown } = subject(button);
  const known = await presentUser(user);
  const { kind, kindTitle, lostAutologin, network, uses, note, failedTo, failure = "" } = button.dataset;
  Object.assign($("[data-failure]", createDialog), { textContent: failure, hidden: !failure });
  const earlier = $$("li", $("template", button).content.cloneNode(true));
  const replaces = earlier.length
    ? `The new link replaces ${earlier.length === 1 ? "this unused link" : "these unused links"}, which jeton then revokes:`
    : "The new link replaces the one that no longer works.";
  const sentences = [
    lostAutologin === undefined ? kindTitle && `The profile type stays ${kindTitle}.` : `${shown} may no longer have autologin, so the profile type is now User-locked.`,
    createForm.email && known.email && "Another address corrects the stored one at once, even if the email fails.",
    replaces,
  ];
  $("[data-replaces]", createDialog).textContent = sentences.filter(Boolean).join(" ");
  $("[data-replaced]", createDialog).replaceChildren(...earlier);
  updateTimes(createDialog);

  const parts = ["email", "resending", ...(network === undefined ? ["unknown-network"] : [])];
  const settings = { title: `Send again to ${shown}`, known, failedTo, parts, hours: INVITATION_HOURS };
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

export async function renew(button) {
  const device = subject(button);
  const isGuest = button.dataset.isGuest === "true";
  const parts = ["email", "renewal", ...(isGuest ? ["guest"] : [])];
  const failedTo = button.closest("[data-failed-to]")?.dataset.failedTo;
  const settings = { title: `Renew ${deviceName(device)}`, known: await presentUser(device.user), failedTo, parts, hours: INVITATION_HOURS };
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
  const identify = async (request) => {
    let user = createForm.user.value.trim();
    const until = createForm.until ? untilFrom(createForm.until) : null;
    address = createForm.address?.value.trim() || null;
    // An earlier attempt whose answer was lost may have added the user.
    if (user !== added && !request.mayHaveAdded(user)) ({ user, similar } = await checkNewName(user, createForm.user));

    // No link may exist before the last day is stored. Emailing a link stores the address.
    const email = createForm.email ? null : address;
    if (until || email || user === added) {
      await api("POST", userPath(user, "settings"), { until, email }).catch((error) => {
        if (error.isInDoubt) added = user;
        throw error;
      });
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

// The lifetime of a link that is not emailed; `undefined` once the reader has entered a lifetime.
let usualHours;

// When the access of the dialog's user ends, which also ends the link.
let lastDay;

/** Opens the form with the optional `parts`, for a `known` user or else a new one. `identify` returns the fields that say whose link it is, and
 * `undo` takes back what it has stored, and a link that came too late. `finish` runs once the link is shown, and
 * may return a paragraph to show with it. */
function openCreateDialog(opener, { title, known = {}, failedTo, parts, hours = 1 }, { identify, undo = withdraw, finish }) {
  $("h2", createDialog).textContent = title;
  for (const part of $$("[data-part]", createDialog)) {
    part.hidden = !parts.includes(part.dataset.part);
    part.disabled = part.hidden;
  }
  $("details", createDialog).open = !parts.includes("user");
  $("[data-permission]", createDialog).disabled = !known.autologin;
  $("#why-not").hidden = known.autologin === true;

  const request = new LinkRequest();
  openForm(createDialog, opener, async (_, { isOpen }) => {
    const token = await createLink(request, identify, undo, isOpen);
    if (token) {
      showLinks(token, opener);
      if (token.hasEarlierSettings) addRemark(token, earlierSettingsWarning());
      const remark = await finish?.(token);
      if (remark) addRemark(token, remark);
    }
    swap();
  });
  usualHours = hours;
  lastDay = known.until;
  // An address is stored only once an email has reached it, so a failed one may be all that is known.
  if (createForm.email) createForm.email.value = known.email ?? failedTo ?? "";
  updateForm();
  createForm.hours.focus();
  createForm.hours.select();
}

// How many links are being created. Leaving the page would hide whether they exist.
let underWay = 0;

/** Creates the link that the form describes, and returns it. Returns nothing, and leaves no new link,
 * if the reader has canceled meanwhile. */
async function createLink(request, identify, undo, isWanted) {
  const fields = readForm();
  underWay += 1;
  try {
    let token;
    try {
      const whose = await identify(request);
      if (isWanted()) token = await request.send({ ...fields, ...whose });
    } catch (error) {
      // A link that may exist needs the last day of its user.
      if (!error.isInDoubt) await undo();
      throw error;
    }
    if (isWanted()) return token;
    await undo(token);
    return undefined;
  } finally {
    underWay -= 1;
  }
}

function earlierSettingsWarning() {
  const text = "An earlier attempt has created this link, so it may lack your later changes to the form.";
  return message("p", "remark", text, "If you need them, revoke this link on the user's page, and create another one.");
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

/** Returns the address to email the link to, if any. The form shows only one of the two fields. */
function recipient() {
  const { email, address } = createForm;
  return (email && (email.value || address.value).trim()) || undefined;
}

/** Returns the words for when the link in the form would stop working. */
function describeEnd() {
  const { hours, until: field } = createForm;
  const until = field?.value && field.checkValidity() ? untilFrom(field) : lastDay;
  if (!hours.validity.valid) return "";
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

if (createForm) {
  const names = new Intl.DisplayNames("en", { type: "language" });
  for (const option of $$("#language option")) {
    option.textContent = option.value ? names.of(option.value) : `As last time, or else ${names.of(option.dataset.usual)}`;
  }
  createForm.addEventListener("input", updateForm);
  addEventListener("beforeunload", (event) => {
    if (underWay > 0) event.preventDefault();
  });
}
