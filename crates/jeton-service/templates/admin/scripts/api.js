// Requests to /api/v1.

export class ApiError extends Error {
  constructor(message, hint, code) {
    super(message);
    this.hint = hint;
    this.code = code;
  }
}

/** Sends a request to the API. If the session has ended, goes to the sign-in page, which
 * leads back here. */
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
  if (response.status === 401) return signIn();
  if (response.ok) return result;
  const error = result.error ?? {};
  throw new ApiError(error.message ?? `jeton returned status ${response.status}`, error.hint, error.code);
}

/** Goes to the sign-in page. The promise never settles, so callers stop there. */
export function signIn() {
  const next = location.pathname + location.search;
  location.assign(`/sign-in?${new URLSearchParams({ next, why: "ended" })}`);
  return new Promise(() => {});
}

/** Returns the path of a user's resource. */
export const userPath = (user, resource) => `users/${encodeURIComponent(user)}/${resource}`;
