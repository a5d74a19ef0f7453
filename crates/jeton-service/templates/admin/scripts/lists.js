// Reloads and filters the content of a page without leaving the page.
import { signIn } from "./api.js";
import { $, $$, showToast } from "./dom.js";
import { updateTimes } from "./times.js";

/** A search starts when no key was pressed for this long. */
const TYPING_PAUSE_MS = 250;

let latestSwap = 0;

/** Replaces the list with that of `address` and keeps the focus. Returns `true` on
 * success. */
export async function swap(address = location.href) {
  const number = ++latestSwap;
  let response;
  try {
    response = await fetch(address, { headers: { Accept: "text/html" } });
  } catch {
    return showToast("jeton is not responding.", "Is it running, and are you connected?", true);
  }
  if (new URL(response.url).pathname === "/sign-in") return signIn();
  // A user is no longer listed once the last setting or link is gone.
  if (response.status === 404) return location.assign("/users");

  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  const list = $("#list", page);
  if (number !== latestSwap) return undefined;
  if (!list) return showToast($("main p", page)?.textContent ?? "That did not work.", "", true);
  const focused = document.activeElement;
  const findFocused = $("#list").contains(focused) ? finder(focused) : undefined;
  $("#list").replaceWith(document.adoptNode(list));
  updateTimes(list);
  $("#announcement").textContent = $(".count", list)?.textContent ?? "";
  if (findFocused) (findFocused() ?? $("#main")).focus();
  return true;
}

/** Returns a function that finds the same button in a reloaded list, by its row and its task. */
export function finder(element) {
  const key = (button) => {
    const { id, user } = button.closest("[data-user]")?.dataset ?? {};
    return JSON.stringify([button.dataset.task, id, user]);
  };
  const wanted = key(element);
  return () => $$("[data-task]").find((candidate) => key(candidate) === wanted);
}

export async function refresh() {
  if (await swap()) showToast("The page is up to date.");
}

for (const form of $$("form[data-live]")) {
  let timer;
  const load = () => {
    clearTimeout(timer);
    const query = new URLSearchParams(new FormData(form));
    for (const [key, value] of [...query]) if (!value.trim()) query.delete(key);
    const address = query.size ? `${form.getAttribute("action")}?${query}` : form.action;
    history.replaceState(null, "", address);
    return swap(address);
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
