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
 * here. While a dialog is open, it throws instead, so that the dialog keeps its input. */
export async function api(method, path, body) {
  let response;
  try {
    response = await fetch(`/api/v1/${path}`, {
      method,
      headers: body ? { "Content-Type": "application/json" } : {},
      body: body && JSON.stringify(body),
    });
  } catch {
    throw new ApiError("jeton is not responding", "is it running, and are you connected?");
  }
  const result = await response.json().catch(() => ({}));
  if (response.status === 401) {
    if (!document.querySelector("dialog[open]")) return signIn();
    throw new ApiError("your session has ended", "open these pages in another tab and sign in there. Then try again here");
  }
  if (response.ok) return result;
  const error = result.error ?? {};
  const failure = error.field
    ? new FieldError(error.field.name, error.field.message, undefined, error.code)
    : new ApiError(error.message ?? `jeton returned status ${response.status}`, HINTS[error.code] ?? error.hint, error.code);
  throw Object.assign(failure, { concernsOneUser: error.concerns_one_user === true });
}

/** Goes to the sign-in page. The promise never settles, so callers stop there. */
export function signIn() {
  const next = location.pathname + location.search;
  location.assign(`/sign-in?${new URLSearchParams({ next, why: "ended" })}`);
  return new Promise(() => {});
}

/** Returns the path of a user's resource. */
export const userPath = (user, resource) => `users/${encodeURIComponent(user)}/${resource}`;
