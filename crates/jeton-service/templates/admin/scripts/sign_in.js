// Signs in with an admin link.
import { $, showToast } from "./dom.js";

// An admin link has its token in the fragment. On every page, the fragment must leave
// the address bar and the history of this tab.
let fragment = takeFragment();

function takeFragment() {
  const text = location.hash.slice(1);
  if (text) history.replaceState(history.state, "", location.pathname + location.search);
  return text;
}

/** Returns `true` if a fragment is a token rather than an anchor of the page. */
function isToken(text) {
  return /^[\w-]{80,}$/.test(text);
}

addEventListener("hashchange", () => {
  if (!isToken(location.hash.slice(1))) return;
  fragment = takeFragment();
  handleFragment();
});

const signInForm = $("form[data-sign-in]");

/** Handles the token or the marker in the fragment of the address. */
export function handleFragment() {
  if (signInForm) return signInByLink();
  if (isToken(fragment) || fragment === "signed-in") showSignedInUser();
  return undefined;
}

/** Shows who is signed in. A link never replaces a session: anyone could have sent it. */
function showSignedInUser() {
  const name = $(".who strong")?.textContent;
  if (name) showToast(`You are signed in as ${name}.`, "Sign out to use another link.", true);
}

/** Signs in with the token of the link, unless there is a session. */
async function signInByLink() {
  const hasToken = isToken(fragment);
  // Leaves an error message on screen.
  if (!hasToken && $("#problem")) return;
  // A browser that follows a link from another site sends no cookie, so this page can
  // appear despite a session.
  const page = await fetch(location.href, { redirect: "manual" }).catch(() => undefined);
  if (page?.type === "opaqueredirect") {
    const next = signInForm.elements.next.value || "/overview";
    location.replace(hasToken ? `${next}#signed-in` : next);
    return;
  }
  await page?.text();
  if (!hasToken) return;
  signInForm.elements.token.value = fragment;
  signInForm.requestSubmit();
}
