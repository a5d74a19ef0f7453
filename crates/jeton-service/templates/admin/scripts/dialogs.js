// Opens dialogs, and sends their forms.
import { $, $$, asSentence, busy, errorLines, message, showError, showToast } from "./dom.js";
import { finder, swap, swapAfter } from "./lists.js";
import { updateTimes } from "./times.js";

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

/** Opens a dialog, and returns its form, which is empty unless it `keepsInput`. The dialog shows the
 * errors of `submit`.
 *
 * The reader may close the dialog while `submit` waits, and open it for something else. So after an
 * `await`, `submit` must not read the form, and must reach the dialog only through its second argument:
 * `isOpen` says whether the dialog still shows this form, and `close` closes it only then. */
export function openForm(dialog, opener, submit, { keepsInput = false } = {}) {
  const form = $("form", dialog);
  const title = $("h2", dialog).textContent;
  // Each opening has a button of its own, because that of an earlier opening may still be busy.
  const earlier = $("[type=submit]", form);
  const button = Object.assign(message("button", earlier.className, earlier.textContent), { type: "submit" });
  earlier.replaceWith(button);
  const isOpen = () => dialog.open && button.isConnected;
  const opening = { isOpen, close: () => isOpen() && dialog.close() };

  if (!keepsInput) form.reset();
  clearErrors(form);
  form.onsubmit = (event) => {
    event.preventDefault();
    busy(button, async () => {
      clearErrors(form);
      try {
        await submit(form, opening);
      } catch (error) {
        // The form comes back with what the reader has entered, unless another has taken its place.
        if (button.isConnected && !$("dialog[open]")) open(dialog, opener);
        if (isOpen()) showFormError(form, error);
        else showToast(`Failed: ${title}`, errorLines(error).filter(Boolean).join(" "), true);
        swapAfter(error);
      }
    });
  };
  open(dialog, opener);
  return form;
}

function clearErrors(form) {
  $("[data-problem]", form).hidden = true;
  for (const input of $$("[aria-invalid]", form)) {
    input.removeAttribute("aria-invalid");
    input.removeAttribute("aria-errormessage");
  }
  $("#field-error")?.remove();
}

/** Shows `error` below the field that it is about, or else at the top of the form. */
function showFormError(form, error) {
  const fields = $$("input:enabled", form).filter((input) => !input.closest("[hidden]"));
  const field = fields.find(({ name, dataset }) => (dataset.sentAs ?? name) === error.field);
  if (!field) {
    const problem = $("[data-problem]", form);
    showError(problem, error);
    updateTimes(form);
    problem.scrollIntoView({ block: "nearest" });
    return;
  }
  const text = message("p", "field-error", asSentence(error.message), error.hint && asSentence(error.hint));
  field.closest(".field, [data-part], form").append(Object.assign(text, { id: "field-error", role: "alert" }));
  field.setAttribute("aria-invalid", "true");
  field.setAttribute("aria-errormessage", text.id);
  field.closest("details")?.setAttribute("open", "");
  field.focus();
  text.scrollIntoView({ block: "nearest" });
}

/** Asks a question. If the reader agrees, runs `send` and then `report` with its result, and reloads the page.
 * `send` gets the same second argument as the `submit` of `openForm`. */
export function ask(opener, { title, text, details = [], action, isHarmless = false, send, report }) {
  const dialog = $("#question");
  $("h2", dialog).textContent = title;
  $("[data-text]", dialog).textContent = text;
  $("[data-details]", dialog).replaceChildren(...details);
  Object.assign($("[type=submit]", dialog), { className: isHarmless ? "button main" : "button danger solid", textContent: action });

  openForm(dialog, opener, async (_, opening) => {
    const result = await send(opening);
    opening.close();
    report(result);
    await swap();
  });
  $("[data-task=close]", dialog).focus();
}

/** Shows the result of an action until the reader closes it. Replaces the result that is shown. */
export function showOutcome(opener, title, paragraphs) {
  const dialog = $("#outcome");
  $("h2", dialog).textContent = title;
  $("[data-details]", dialog).replaceChildren(...paragraphs);
  updateTimes(dialog);
  if (dialog.open) return;
  open(dialog, opener);
  $("h2", dialog).focus();
}
