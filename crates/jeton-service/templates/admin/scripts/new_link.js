// The dialogs that create a link, for a user, a new user or a renewal, and show it once.
import { api, ApiError, FieldError, userPath } from "./api.js";
import { open, openForm } from "./dialogs.js";
import { $, $$, deviceName, message, showError, showToast, subject, withUnit } from "./dom.js";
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
  openCreateDialog(button, { title, email, parts, mayAutologin }, { identify: () => ({ user }) });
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
    showToast("That invitation is no longer waiting.", "The page is now up to date.");
    return;
  }

  const { user, shown, email } = subject(button);
  const { kind, kindTitle, network, uses, note } = button.dataset;
  const earlier = $$("li", $("template", button).content.cloneNode(true));
  const replaces = earlier.length
    ? `The new link replaces ${earlier.length === 1 ? "this unused link" : "these unused links"}, which jeton then revokes:`
    : "The new link replaces the one that no longer works.";
  $("[data-replaces]", createDialog).textContent = kindTitle ? `The profile type stays ${kindTitle}. ${replaces}` : replaces;
  $("[data-replaced]", createDialog).replaceChildren(...earlier);
  updateTimes(createDialog);

  const parts = ["email", "resending", ...(network === undefined ? ["unknown-network"] : [])];
  const settings = { title: `Send again to ${shown}`, email, parts, hours: INVITATION_HOURS, replaced: earlier.map(({ dataset }) => dataset.id) };
  openCreateDialog(button, settings, { identify: () => ({ user, profile_type: kind }), finish: (token) => revokeEarlier(earlier, token) });
  createForm.uses.value = uses;
  createForm.note.value = note;
  createForm.network.value = network ?? "";
  // On a small screen, this scrolls the address into view.
  createForm.email?.focus();
}

/** Revokes the `earlier` links, unless the email with the new `token` has failed. Returns what to tell the reader. */
async function revokeEarlier(earlier, token) {
  if (earlier.length === 0) return undefined;
  const notRevoked = (count, why) => message("p", "remark", `Not revoked: ${withUnit(count, "earlier link")}. You can revoke links on the user's page.`, why);
  if (token.mail?.sent === false) return notRevoked(earlier.length, "jeton keeps them if the new link was not emailed.");

  const revoke = ({ dataset }) => api("POST", "revocations", { token: dataset.id, expires_at: dataset.expires });
  const failures = (await Promise.allSettled(earlier.map(revoke))).filter(({ status }) => status === "rejected");
  if (failures.length) return notRevoked(failures.length, failures[0].reason.message);
  return message("p", "good", `Revoked ${withUnit(earlier.length, "earlier link")}.`);
}

export function renew(button) {
  const device = subject(button);
  const isGuest = button.dataset.isGuest === "true";
  const parts = ["email", "renewal", ...(isGuest ? ["guest"] : [])];
  const settings = { title: `Renew ${deviceName(device)}`, email: device.email, parts, hours: INVITATION_HOURS };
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
    const user = createForm.user.value.trim();
    const until = createForm.until ? untilFrom(createForm.until) : null;
    address = createForm.address?.value.trim() || null;
    if (user !== added) similar = await checkNewName(user);

    // No link may exist before the last day is stored. Emailing a link stores the address.
    const email = createForm.email ? null : address;
    if (until || email || user === added) {
      await api("POST", userPath(user, "settings"), { until, email });
      added = user;
    }
    return { user };
  };
  const undo = async () => {
    if (added && (await removeUser(added))) added = undefined;
  };
  const finish = async ({ user, mail }) => {
    const notSaved = mail?.sent === false ? await saveAddress(user, address) : undefined;
    return similar ? similarNameWarning(user, similar) : notSaved;
  };
  openCreateDialog(button, { title: "Add user", parts, hours: INVITATION_HOURS }, { identify, undo, finish });
  createForm.user.focus();
}

/** Removes the settings of a new user who got no link. Returns `true` if that has worked. */
async function removeUser(user) {
  try {
    // A request that seemed to fail may have created a link, and then the last day must stay.
    if ((await workingLinks(user)).length > 0) throw new ApiError("a link was created");
    await api("POST", userPath(user, "settings"), { until: null, email: null });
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

/** Keeps a new colleague from getting the identity of an existing user. Returns the user whom a typo
 * may have turned into `name`, if any. */
async function checkNewName(name) {
  const { users, did_you_mean: meant } = await api("GET", `users?${new URLSearchParams({ related: name })}`).catch((error) => {
    // The request that adds the user says what is wrong with the name.
    if (error.code !== "request") throw error;
    return { users: [] };
  });
  const known = users.find(({ user }) => user.toLowerCase() === name.toLowerCase());
  if (!known) return meant?.user;
  const hint = "Choose another name. If this is the same person, use New Token URL in the list of users";
  throw new FieldError("user", `The user ${known.user} already exists`, hint);
}

// The lifetime of a link that is not emailed; `undefined` once the reader has entered a lifetime.
let usualHours;

/** Opens the form with the optional `parts`. `identify` returns the fields that say whose link it is, and
 * `undo` takes back what it has stored if no link comes of it. `finish` runs once the link is shown, and
 * may return a paragraph to show with it. It also deals with the links whose IDs are in `replaced`. */
function openCreateDialog(opener, { title, parts, email = "", hours = 1, mayAutologin = false, replaced = [] }, { identify, undo, finish }) {
  $("h2", createDialog).textContent = title;
  for (const part of $$("[data-part]", createDialog)) {
    part.hidden = !parts.includes(part.dataset.part);
    part.disabled = part.hidden;
  }
  $("details", createDialog).open = !parts.includes("user");
  $("[data-permission]", createDialog).disabled = !mayAutologin;
  $("#why-not").hidden = mayAutologin;

  openForm(createDialog, opener, async (_, { isOpen }) => {
    const { token, earlier } = await createLink(identify, undo, isOpen);
    if (token) {
      showLinks(token, opener, earlier.filter((id) => !replaced.includes(id)));
      const remark = await finish?.(token);
      if (remark && $("[data-link]", linksDialog).value === token.share_url) $("[data-remarks]", linksDialog).replaceChildren(remark);
      // The reader has closed the dialog already.
      else if (remark) showToast(remark.firstChild.textContent, "", remark.className !== "good");
    }
    swap();
  });
  usualHours = hours;
  if (createForm.email) createForm.email.value = email;
  updateForm();
  createForm.hours.focus();
  createForm.hours.select();
}

// How many links are being created. Leaving the page would hide whether they exist.
let underWay = 0;

/** Creates the link that the form describes, and returns it with the IDs of its user's `earlier` links.
 * Returns no `token`, and leaves no working link, if the reader has canceled meanwhile. */
async function createLink(identify, undo, isWanted) {
  const fields = readForm();
  underWay += 1;
  try {
    const request = { ...fields, ...(await identify()) };
    const earlier = request.email ? await workingLinks(request.user) : [];
    const token = isWanted() ? await api("POST", "tokens", request) : undefined;
    if (isWanted()) return { token, earlier };
    if (token) await withdraw(token);
  } catch (error) {
    await undo?.();
    throw error;
  } finally {
    underWay -= 1;
  }
  await undo?.();
  return {};
}

/** Revokes a link whose dialog was canceled too late to stop it, and says so. */
async function withdraw({ id, user, expires_at, mail, stored_email: stored }) {
  const emailed = mail?.sent || mail?.failure?.may_arrive ? `The email to ${mail.to} was already on its way.` : "";
  try {
    await api("POST", "revocations", { token: id, expires_at });
  } catch (error) {
    throw new ApiError(`the canceled link of ${user} still works, because ${error.message}. ${emailed}`.trim(), "revoke it on the user's page");
  }
  const address = stored && stored === mail?.to ? " That is also the user's stored address." : "";
  showToast(`Canceled: the new link of ${user} is revoked.`, emailed + address, emailed !== "");
}

/** Returns the IDs of the links of `user` that still work. */
export async function workingLinks(user) {
  const { tokens } = await api("GET", `tokens?${new URLSearchParams({ user })}`).catch((error) => {
    // The request that creates the link says what is wrong with the name.
    if (error.code !== "request") throw error;
    return { tokens: [] };
  });
  return tokens.map(({ id }) => id);
}

/** Returns the address to email the link to, if any. The form shows only one of the two fields. */
function recipient() {
  const { email, address } = createForm;
  return (email && (email.value || address.value).trim()) || undefined;
}

/** Shows until when the link will be valid, and whether it will be mailed. */
function updateForm(event) {
  const { hours, uses, unlimited } = createForm;
  if (event?.target === hours) usualHours = undefined;
  // An email may be read days later, so the lifetime follows the address until the reader chooses one.
  if (usualHours !== undefined) hours.value = recipient() ? INVITATION_HOURS : usualHours;

  const end = new Date(Date.now() + hours.valueAsNumber * 60 * MINUTE_MS);
  $("#hours-hint").textContent = hours.validity.valid ? `Until ${formatDate(end)}` : "";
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

/** Follows a `link` in a dialog to the list of a user's links, if that list is on this page. */
export function showUserLinks(event, link) {
  if (link.pathname !== location.pathname) return;
  event.preventDefault();
  const dialog = link.closest("dialog");
  const reveal = () => {
    $("#links").focus({ preventScroll: true });
    $("#links").scrollIntoView();
  };
  // Closing returns the focus to the button that has opened the dialog, so this has to come after it.
  dialog.addEventListener("close", reveal, { once: true });
  if (dialog === linksDialog) closeLinks();
  else dialog.close();
}

/** Shows the links of a new token. They are not shown again. `earlier` has the IDs of its user's other links. */
function showLinks(token, opener, earlier) {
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
  fact("expires", formatDate(new Date(token.expires_at)));
  fact("profile", token.profile_valid_until ? formatDate(new Date(token.profile_valid_until)) : "Unknown");
  fact("id", token.id);
  const image = new DOMParser().parseFromString(token.qr_svg, "image/svg+xml").documentElement;
  image.setAttribute("role", "img");
  image.setAttribute("aria-label", "QR code that imports this profile into OpenVPN Connect");
  $("[data-qr]", linksDialog).replaceChildren(document.adoptNode(image));
  $("details", linksDialog).open = false;
  $("[data-lost-key]", linksDialog).hidden = !token.delivers_lost_key;
  $("[data-remarks]", linksDialog).replaceChildren();
  showMail(token, earlier);
  // A link that was mailed is not lost when the dialog closes.
  isCopied = token.mail?.sent === true;
  createDialog.close();
  open(linksDialog, opener);
  $("h2", linksDialog).focus();
}

/** Says what became of the mail of a new token, if there was one. */
function showMail({ id, user, mail, stored_email: stored }, earlier) {
  const mailed = $("[data-mailed]", linksDialog);
  const problem = $("[data-not-mailed]", linksDialog);
  mailed.hidden = !mail?.sent;
  $("[data-unsent]", linksDialog).hidden = !mailed.hidden;
  const isStored = stored?.toLowerCase() === mail?.to.toLowerCase();
  const warning = $("[data-other-address]", linksDialog);
  warning.hidden = !stored || isStored;
  $("[data-fact=stored]", warning).textContent = stored ?? "";
  const userPage = `/users/${encodeURIComponent(user)}`;
  $("a", warning).href = `${userPage}?settings`;
  // If the stored address is wrong, those links are in a stranger's mailbox.
  const others = $("[data-earlier]", warning);
  others.hidden = earlier.length === 0;
  $("[data-fact=earlier]", others).textContent = earlier.length === 1 ? "An earlier link still works" : `${earlier.length} earlier links still work`;
  $("[data-fact=kept]", others).textContent = id;
  $("a", others).href = `${userPage}#links`;
  const renewals = isStored ? " Renewal emails go there, too." : "";
  mailed.textContent = mail?.sent ? `The mail server has accepted the email to ${mail.to}.${renewals}` : "";
  problem.hidden = true;
  if (mail && !mail.sent) {
    showError(problem, { message: `The link works, but was not emailed: ${mail.problem}`, hint: mail.hint });
  }
}

if (createForm) {
  const names = new Intl.DisplayNames("en", { type: "language" });
  for (const option of $$("#language option")) option.textContent = names.of(option.value);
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
