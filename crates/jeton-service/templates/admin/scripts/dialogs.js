// Opens dialogs, and sends their forms.
import { $, $$, busy, message, showError } from "./dom.js";
import { finder } from "./lists.js";

/** Opens `dialog`. When it closes, the browser returns the focus to `opener`. If that button was
 * replaced meanwhile, its successor gets the focus. */
export function open(dialog, opener) {
  const successor = finder(opener);
  const restoreFocus = () => {
    if (!opener.isConnected && !$("dialog[open]")) (successor() ?? $("#main")).focus();
  };
  dialog.addEventListener("close", restoreFocus, { once: true });
  dialog.showModal();
}

/** Opens a dialog with an empty form, and returns the form. The dialog shows the errors of `submit`. */
export function openForm(dialog, opener, submit) {
  const form = $("form", dialog);
  const problem = $("[data-problem]", dialog);
  const clearErrors = () => {
    problem.hidden = true;
    for (const input of $$("[aria-invalid]", form)) input.removeAttribute("aria-invalid");
  };

  form.reset();
  clearErrors();
  form.onsubmit = (event) => {
    event.preventDefault();
    busy($("[type=submit]", form), async () => {
      clearErrors();
      try {
        await submit(form);
      } catch (error) {
        // The reader may have closed the dialog while the request was under way.
        if (!dialog.open) open(dialog, opener);
        showError(problem, error);
        problem.scrollIntoView({ block: "nearest" });
      }
    });
  };
  open(dialog, opener);
  return form;
}

/** Asks a question. If the reader agrees, runs `send`, and then `report` with its result. */
export function ask(opener, { title, text, details = [], action, isHarmless = false, send, report }) {
  const dialog = $("#question");
  $("h2", dialog).textContent = title;
  $("[data-text]", dialog).textContent = text;
  $("[data-details]", dialog).replaceChildren(...details);
  // Each question has a button of its own, because that of a closed question may still be busy.
  const button = message("button", isHarmless ? "button main" : "button danger solid", action);
  button.type = "submit";
  $("[type=submit]", dialog).replaceWith(button);

  openForm(dialog, opener, async () => {
    const result = await send();
    // The dialog may show another question by now.
    if (button.isConnected) dialog.close();
    report(result);
  });
  $("[data-task=close]", dialog).focus();
}

/** Shows the result of an action until the reader closes it. Replaces the result that is shown. */
export function showOutcome(opener, title, paragraphs) {
  const dialog = $("#outcome");
  $("h2", dialog).textContent = title;
  $("[data-details]", dialog).replaceChildren(...paragraphs);
  if (dialog.open) return;
  open(dialog, opener);
  $("h2", dialog).focus();
}
