// Reloads and filters the content of a page without leaving the page.
import { signIn } from "./api.js";
import { $, $$, showToast } from "./dom.js";
import { updateTimes } from "./times.js";

/** A search starts when no key was pressed for this long. */
const TYPING_PAUSE_MS = 250;

const dialogsOf = (page) => $$("body > dialog, body > dialog [name]", page).map(({ id, name }) => id || name).join();

/** The dialogs and their fields as the service has sent them, before a script adds any. */
const loadedDialogs = dialogsOf(document);

/** The request for the page that was made last. */
let latest;

/** The fields of a search whose result is not shown yet, so that the address does not have them. */
let pendingSearch;

/** The last message about whether the page is up to date. */
let freshness;

/** Says whether the page is up to date, in place of the last such message. */
function showFreshness(text, hint, isBad) {
  freshness?.remove();
  freshness = showToast(text, hint, isBad);
}

/** Shows the present state of the page, or the result of a `search`, and keeps the focus. Returns
 * `true` on success.
 *
 * This is the only way in which a page changes, so call it after every action. */
export function swap(search = pendingSearch) {
  pendingSearch = search;
  const mine = fetchPage(search).then((found) => {
    // A later request may know of a later change.
    if (latest !== mine) return latest;
    pendingSearch = undefined;
    if (!found) return false;
    freshness?.remove();
    if (search) adopt(search, found.address);
    show(found.page);
    return true;
  });
  latest = mine;
  return mine;
}

/** Makes `address`, to which `search` has led, that of the page. */
function adopt(search, address) {
  // The service replaces a pasted link with its ID, which also has to appear in the form.
  if ((address.searchParams.get("q") ?? "") === search.get("q").trim()) history.replaceState(null, "", address);
  else location.replace(address);
}

/** Returns the page and its address. If there is none to show, tells the reader why, or leaves. */
async function fetchPage(search) {
  let response, text;
  try {
    // A search is posted, because it may contain a link, which must not appear in an address.
    const [url, method] = search ? [location.pathname, "POST"] : [location.href, "GET"];
    response = await fetch(url, { method, body: search, headers: { Accept: "text/html" } });
    text = await response.text();
  } catch {
    return showFreshness("jeton is not responding, so this page may be out of date.", "Is it running, and are you connected?", true);
  }
  if (new URL(response.url).pathname === "/sign-in") return afterDialogs(signIn);
  // A user is no longer listed once the last setting or link is gone.
  if (response.status === 404) return afterDialogs(() => location.assign("/users"));

  const page = new DOMParser().parseFromString(text, "text/html");
  if (response.ok) return { page, address: new URL(response.url) };
  return showFreshness("This page may be out of date.", $("main p", page)?.textContent ?? `jeton returned status ${response.status}.`, true);
}

/** Replaces the header and the content with those of `page`. */
function show(page) {
  // Other settings or another role bring other dialogs, and scripts hold on to the loaded ones.
  if (dialogsOf(page) !== loadedDialogs) afterDialogs(() => location.reload());

  const focused = document.activeElement;
  const findFocused = finder(focused);
  const [main, fresh] = [$("#main"), $("#main", page)];
  // The search form stays, because the reader may be typing.
  const form = $("form[data-live]", main);
  const parts = $$(":scope > :not(noscript)", fresh);
  const place = parts.findIndex((part) => part.matches("form[data-live]"));
  for (const part of $$(":scope > *", main)) if (part !== form) part.remove();
  main.prepend(...parts.filter((_, index) => index < place));
  main.append(...parts.filter((_, index) => index > place));
  Object.assign(main.dataset, fresh.dataset);
  $("body > header").replaceWith($("body > header", page));

  updateTimes();
  $("#announcement").textContent = $(".count", main)?.textContent ?? "";
  if (!focused.isConnected) (findFocused() ?? main).focus({ preventScroll: true });
}

/** Runs `leave` once no dialog is open, because a dialog may have input, or a link that is shown only once. */
function afterDialogs(leave) {
  const dialog = $("dialog[open]");
  if (dialog) dialog.addEventListener("close", () => afterDialogs(leave), { once: true });
  else leave();
}

/** Returns a function that finds the same button or link in a reloaded page, by its row and its purpose. */
export function finder(element) {
  const key = (control) => {
    const { id, user } = control.closest("[data-user]")?.dataset ?? {};
    return JSON.stringify([control.dataset.task, control.getAttribute("href"), id, user]);
  };
  const wanted = key(element);
  return () => $$("[data-task], a[href]").find((candidate) => key(candidate) === wanted);
}

/** Reloads the page after an action that jeton may have carried out. It also does so after a refusal,
 * because an outdated page may have offered the action. */
export function swapAfter(error) {
  if (error.isInDoubt || (error.code && !error.field)) swap();
}

export async function refresh() {
  if (await swap()) showFreshness("The page is up to date.");
}

// Back can bring up the page as it was when the reader left it.
addEventListener("pageshow", ({ persisted }) => persisted && $("body > header") && swap());

for (const form of $$("form[data-live]")) {
  let timer;
  const load = () => {
    clearTimeout(timer);
    return swap(new URLSearchParams(new FormData(form)));
  };
  form.addEventListener("input", ({ target }) => {
    clearTimeout(timer);
    timer = setTimeout(load, target.matches("select") ? 0 : TYPING_PAUSE_MS);
  });
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    load();
  });
}
