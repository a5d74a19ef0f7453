// Requests to /api/v1.

/** What to do on the pages, for the errors whose hint is about the API or the command line. */
const HINTS = {
  access_ended: "an admin can change the last day with Edit settings on the user's page",
  blocked: "an admin can choose Unblock on the user's page",
  no_address: "an admin can add one with Edit settings on the user's page",
  no_access: "the user's page says why",
  no_device: "",
  no_profile: "the user's page says why",
  no_user: "",
  request: "",
  role: "ask an admin",
};

/** How long jeton gets to finish a request whose answer was lost. */
const LOST_ANSWER_MS = 1_000;

/** The routes that create a link or send an email each time, unless they get an idempotency key. */
const NOT_REPEATABLE = ["tokens", "renewals/reminders"];

/** The routes that take a POST, but change nothing that a page shows. */
const READ_ONLY = ["staff-plans", "staff-tables", "verdicts"];

export class ApiError extends Error {
  constructor(message, hint, code) {
    super(message);
    this.hint = hint;
    this.code = code;
  }
}

/** An error that a form shows beside its `field`, which has the name that it has in the API. */
export class FieldError extends ApiError {
  constructor(field, message, hint, code) {
    super(message[0].toUpperCase() + message.slice(1), hint, code);
    this.field = field;
  }
}

/** Sends a request to the API. If the session has ended, goes to the sign-in page, which leads back
 * here. While a dialog is open, it throws instead, so that the dialog keeps its input.
 *
 * A request whose answer is lost is repeated once, unless a repeat would do something twice. An error
 * `isInDoubt` if jeton may have made the change. */
export async function api(method, path, body) {
  try {
    return await sendOnce(method, path, body);
  } catch (error) {
    const isRepeatable = !NOT_REPEATABLE.includes(path) || body.idempotency_key;
    if (!error.isInDoubt || !isRepeatable) throw error;
    await new Promise((resolve) => setTimeout(resolve, LOST_ANSWER_MS));
    // A refusal of the repeat does not say what the first request has done.
    return sendOnce(method, path, body).catch((refusal) => {
      throw Object.assign(refusal, { isInDoubt: true });
    });
  }
}

async function sendOnce(method, path, body) {
  const response = await fetch(`/api/v1/${path}`, {
    method,
    headers: body ? { "Content-Type": "application/json" } : {},
    body: body && JSON.stringify(body),
  }).catch(() => undefined);
  const result = await response?.json().catch(() => undefined);
  if (response?.status === 401) {
    if (!document.querySelector("dialog[open]")) return signIn();
    throw new ApiError("your session has ended", "open these pages in another tab and sign in there. Then try again here");
  }
  if (response?.ok && result) return result;
  if (result?.error) throw refusalOf(result.error);
  if (response && !response.ok && response.status < 500) throw new ApiError(`jeton returned status ${response.status}`);

  // The answer is missing, cut off, or that of a proxy.
  const isInDoubt = method !== "GET" && !READ_ONLY.includes(path) && !body?.dry_run;
  const text = `jeton is not responding${isInDoubt ? ", so it may or may not have done this" : ""}`;
  throw Object.assign(new ApiError(text, "is it running, and are you connected?"), { isInDoubt });
}

function refusalOf({ code, message, hint, field, concerns_one_user: concernsOneUser = false }) {
  const error = field ? new FieldError(field.name, field.message, undefined, code) : new ApiError(message, HINTS[code] ?? hint, code);
  return Object.assign(error, { concernsOneUser, isInDoubt: code === "outcome_unknown" });
}

/** Goes to the sign-in page. The promise never settles, so callers stop there. */
export function signIn() {
  const next = location.pathname + location.search;
  location.assign(`/sign-in?${new URLSearchParams({ next, why: "ended" })}`);
  return new Promise(() => {});
}

/** Returns the path of a user's resource. */
export const userPath = (user, resource) => `users/${encodeURIComponent(user)}/${resource}`;
