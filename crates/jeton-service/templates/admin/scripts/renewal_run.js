// Emails renewal links or reminders one after the other. It goes on and stops for the same reasons as
// `jeton device renew --mail`, but tries each email only once, because the reader is waiting.
import { api, ApiError } from "./api.js";
import { INVITATION_HOURS } from "./new_link.js";
import { MINUTE_MS } from "./times.js";

/** Emails a renewal link. Returns the API's report on the email. */
export async function mailLink({ user, device, email }) {
  const request = { user, renews: device, exclusive: true, email, lifetime: INVITATION_HOURS * 3600 };
  const { id, expires_at, mail } = await api("POST", "tokens", { ...request, idempotency_key: crypto.randomUUID() });
  if (!mail.sent && !mail.failure.may_arrive) {
    // While this link is valid, no renewal would send another one.
    await api("POST", "revocations", { token: id, expires_at }).catch((error) => {
      const text = `${mail.problem}, and the link is not revoked: ${error.message}`;
      throw new ApiError(text, `revoke the link ${id} under Links`, "unsent_link");
    });
  }
  return mail;
}

/** Emails a reminder to sign in. Returns the API's report on the email. */
export async function mailReminder({ device }) {
  return (await api("POST", "renewals/reminders", { device, send: true })).mail;
}

/** One run of emails. It sends at most `perMinute` in any minute, and reports to a `RunProgress`. */
export class MailRun {
  #perMinute;
  #progress;
  /** When each attempt at the mail server ended. The server has seen that email by then. */
  #endedAt = [];

  constructor(perMinute, progress) {
    this.#perMinute = perMinute;
    this.#progress = progress;
  }

  /** Sends each of `renewals` with `send`. Returns them with a `state`, which is "sent", "needless",
   * "perhaps", "failed", "untried", or "stopped" if the reader has stopped the run. After a failure,
   * they also have a `problem` and a `hint`. */
  async mailEach(renewals, send) {
    const results = [];
    const withRest = (state) => [...results, ...renewals.slice(results.length).map((renewal) => ({ ...renewal, state }))];
    // The equal refusals since the last email that was sent.
    let streak = { count: 0 };
    for (const renewal of renewals) {
      await this.#keepToRate();
      if (this.#progress.isStopped) return withRest("stopped");

      const { stopAfter, pattern, isSkipped, ...result } = await attempt(renewal, send);
      if (!isSkipped) this.#endedAt.push(performance.now());
      this.#progress.advance();
      results.push({ ...renewal, ...result });
      if (result.state === "sent") streak = { count: 0 };
      // A problem of one recipient says nothing about the account, so it leaves the streak alone.
      if (!stopAfter) continue;
      streak = { pattern, count: pattern === streak.pattern ? streak.count + 1 : 1 };
      if (streak.count >= stopAfter) break;
    }
    return withRest("untried");
  }

  async #keepToRate() {
    const oldest = this.#endedAt.at(-this.#perMinute);
    if (oldest === undefined) return;
    const left = Math.ceil(oldest + MINUTE_MS - performance.now());
    if (left > 0 && !this.#progress.isStopped) await this.#progress.wait(left, this.#perMinute);
  }
}

/** Tries one email. The result `isSkipped` if jeton has certainly not contacted the mail server. */
async function attempt(renewal, send) {
  try {
    const { sent, problem, hint, failure } = await send(renewal);
    if (sent) return { state: "sent" };
    const { may_arrive: mayArrive, stop_after: stopAfter, pattern } = failure;
    return { state: mayArrive ? "perhaps" : "failed", problem, hint, stopAfter, pattern };
  } catch ({ code, message: problem, hint, concernsOneUser }) {
    // Another run has renewed this device since the plan was shown.
    if (code === "needless_renewal") return { state: "needless", isSkipped: true };
    if (concernsOneUser) return { state: "failed", problem, hint, isSkipped: true };
    // Without an answer from jeton, nobody knows whether the email has left.
    return { state: code ? "failed" : "perhaps", problem, hint, stopAfter: 1 };
  }
}
