// Creates the link of a dialog, at most once even if jeton's answers are lost.
import { api, ApiError } from "./api.js";

/** Returns the recorded links of `user`, in any state. */
export async function linksOf(user) {
  const { tokens } = await api("GET", `tokens?${new URLSearchParams({ user, state: "all" })}`).catch((error) => {
    // The request that creates the link says what is wrong with the name.
    if (error.code !== "request") throw error;
    return { tokens: [] };
  });
  return tokens;
}

/** The attempts of one dialog to create its link. They share an idempotency key, so they leave at most
 * one link and one email. */
export class LinkRequest {
  #key = crypto.randomUUID();

  /** The requests that got no answer, and may therefore have created the link. */
  #unanswered = [];

  /** Returns `true` if an earlier attempt may have created a link for `user`. */
  mayHaveAdded(user) {
    return this.#unanswered.some((request) => request.user === user);
  }

  /** Returns the API's answer to `request`. The link `hasEarlierSettings` if it may come from an attempt
   * before the reader changed the form. */
  async send(request) {
    try {
      const token = await api("POST", "tokens", { ...request, idempotency_key: this.#key });
      const differs = (earlier) => JSON.stringify(earlier) !== JSON.stringify(request);
      return { ...token, hasEarlierSettings: token.repeated && this.#unanswered.some(differs) };
    } catch (error) {
      if (error.code === "dead") {
        // The link of this key no longer works, so the next attempt must create another one.
        this.#key = crypto.randomUUID();
        throw error;
      }
      if (!error.isInDoubt) throw error;
      this.#unanswered.push(request);
      const text = `${error.message}. The link of ${request.user} may or may not exist`;
      throw Object.assign(new ApiError(text, "try again in this dialog, which shows that link if it exists"), { isInDoubt: true });
    }
  }
}
