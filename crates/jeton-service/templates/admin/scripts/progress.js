// Shows in the open question how far a run of emails is, and notices when the reader closes it.
import { $, withUnit } from "./dom.js";

/** Screen readers hear of the progress at most this often. */
const SPOKEN_EVERY_MS = 10_000;

/** A shorter wait is not mentioned, because the text would only flicker. */
const NOTICEABLE_WAIT_MS = 1_000;

export class RunProgress {
  #dialog = $("#question");
  #shown = $("[data-progress]", this.#dialog);
  #spoken = $("[data-spoken]", this.#dialog);
  #send = $("[type=submit]", this.#dialog);
  #spokenAt = -Infinity;
  #total;
  #done = 0;
  #isEnded = false;
  /** Ends the wait that is under way, if there is one. */
  #wake;
  #onClose;

  /** Begins a run of `total` emails. Calls `onStopping` if the reader stops it during an email. */
  constructor(total, onStopping) {
    this.#total = total;
    this.#onClose = () => {
      this.end();
      if (this.#wake) this.#wake();
      else onStopping();
    };
    this.#dialog.addEventListener("close", this.#onClose);
    // Unlike `disabled`, this lets the button keep the focus.
    this.#send.setAttribute("aria-disabled", "true");
    this.#shown.hidden = false;
    this.#show();
  }

  /** The `close` event comes a moment after the dialog has closed, so this checks both. */
  get isStopped() {
    return this.#isEnded || !this.#dialog.open;
  }

  /** Counts an email as done, whatever its result is. */
  advance() {
    this.#done += 1;
    this.#show();
  }

  /** Waits for the limit of `perMinute` emails, or until the run is stopped. */
  async wait(milliseconds, perMinute) {
    if (milliseconds >= NOTICEABLE_WAIT_MS) {
      const seconds = withUnit(Math.round(milliseconds / 1_000), "second");
      // A long silence needs its reason, however recent the last announcement is.
      if (milliseconds >= SPOKEN_EVERY_MS) this.#spokenAt = -Infinity;
      this.#show(`Waiting ${seconds}, because jeton sends at most ${withUnit(perMinute, "email")} a minute.`);
    }
    await new Promise((resolve) => {
      this.#wake = resolve;
      setTimeout(resolve, milliseconds);
    });
    this.#wake = undefined;
    this.#show();
  }

  /** Leaves the dialog to the next question. */
  end() {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#dialog.removeEventListener("close", this.#onClose);
    this.#send.removeAttribute("aria-disabled");
    this.#shown.hidden = true;
    this.#spoken.textContent = "";
  }

  #show(remark = "Cancel stops the rest.") {
    if (this.#isEnded) return;
    const text = `${this.#done} of ${this.#total} done. ${remark}`;
    Object.assign($("progress", this.#shown), { max: this.#total, value: this.#done });
    $("p", this.#shown).textContent = text;
    if (performance.now() - this.#spokenAt >= SPOKEN_EVERY_MS) {
      this.#spoken.textContent = text;
      this.#spokenAt = performance.now();
    }
  }
}
