// Creates a link, and finds out what has happened if jeton's answer is lost.
import { afterLostAnswer, api, ApiError } from "./api.js";
import { mailboxOf } from "./earlier_links.js";

/** How often one press of the button asks for a link. */
const ATTEMPTS = 2;

/** Returns the recorded links of `user`, in any state. */
export async function linksOf(user) {
  const { tokens } = await api("GET", `tokens?${new URLSearchParams({ user, state: "all" })}`).catch((error) => {
    // The request that creates the link says what is wrong with the name.
    if (error.code !== "request") throw error;
    return { tokens: [] };
  });
  return tokens;
}

/** The attempts of one dialog to create its link. They leave at most one link, and one email. */
export class LinkRequest {
  /** The user of the last attempt that got no answer. */
  attemptedUser;

  /** The IDs of the links that this user had before, until the outcome of that attempt is known. */
  #before;

  /** Returns the API's answer to `request`. If an attempt without an answer has emailed its link,
   * returns what the list says about that link, with `isLost`. */
  async send(request) {
    for (let attempt = 0; ; attempt += 1) {
      const emailed = await this.#settle();
      if (emailed) return emailed;
      if (attempt === ATTEMPTS) throw new ApiError("jeton's answers keep getting lost, so there is no new link", "check your connection, and try again");

      const before = (await linksOf(request.user)).map(({ id }) => id);
      try {
        return await api("POST", "tokens", request);
      } catch (error) {
        if (!error.isInDoubt) throw error;
        [this.attemptedUser, this.#before] = [request.user, before];
        await afterLostAnswer();
      }
    }
  }

  /** Returns the link of the attempt without an answer if it may be in a mailbox. Otherwise nobody has
   * seen that link, so this revokes it. */
  async #settle() {
    if (!this.#before) return undefined;
    try {
      const added = (await linksOf(this.attemptedUser)).filter(({ id }) => !this.#before.includes(id));
      const emailed = added.find(mailboxOf);
      if (emailed) {
        const { to, outcome } = emailed.email;
        return { ...emailed, isLost: true, mail: { to, sent: outcome === "sent", failure: { may_arrive: true } } };
      }
      // Of several new links, some are another operator's.
      if (added.length === 1) await api("POST", "revocations", { token: added[0].id, expires_at: added[0].expires_at });
      this.#before = undefined;
      return undefined;
    } catch (error) {
      const text = `${error.message}. The link of ${this.attemptedUser} may or may not exist`;
      throw Object.assign(new ApiError(text, "try again in this dialog, which first finds that out"), { isInDoubt: true });
    }
  }
}
