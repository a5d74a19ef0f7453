// The dialog that shows a new link, once.
import { open } from "./dialogs.js";
import { $, $$, message, showError, showToast } from "./dom.js";
import { describeEarlier } from "./earlier_links.js";
import { formatDate } from "./times.js";

const linksDialog = $("#new-links");
const createDialog = $("#new-token");

/** Returns `false` if the server asks for no password, so that all kinds of profile work alike. */
export const hasPasswords = () => $("[data-part=kind]", createDialog).dataset.passwords === "true";

// Whether any of the shown links was copied.
let isCopied = false;

/** Closes the links, which cannot be shown again. Asks first if none was copied. */
export function closeLinks() {
  if (isCopied) linksDialog.close();
  else $("#leave").showModal();
}

/** Shows the links of a new token. They are not shown again. */
export function showLinks(token, opener) {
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

/** Adds the paragraph `remark` to the links of `token`, or shows it briefly if the reader has closed them. */
export function addRemark(token, remark) {
  if ($("[data-link]", linksDialog).value === token.share_url) $("[data-remarks]", linksDialog).append(remark);
  else showToast(remark.firstChild.textContent, "", remark.className !== "good");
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
    const fate = mail.failure?.may_arrive ? "may or may not have been emailed" : "was not emailed";
    showError(problem, { message: `The link works, but ${fate} to ${mail.to}: ${mail.problem}`, hint: mail.hint });
    if (isStored) $("[data-remarks]", linksDialog).append(message("p", "soft", "The address is stored:", stored));
  }
}

if (linksDialog) {
  addEventListener("beforeunload", (event) => {
    if (linksDialog.open && !isCopied) event.preventDefault();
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
