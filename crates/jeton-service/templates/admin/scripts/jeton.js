// The behavior of the admin pages that HTML alone cannot provide: copying, confirming,
// changing without a reload, and times in the reader's zone. Each page comes from the server
// as HTML, and is swapped in again after every action. Changes go to /api/v1, which makes
// every decision. No module builds HTML from text.
import { handleFragment } from "./sign_in.js";
import { compareStaff } from "./bulk.js";
import { open } from "./dialogs.js";
import { $, busy, errorLines, showToast } from "./dom.js";
import { refresh, swapAfter } from "./lists.js";
import { addUser, chooseUser, newLink, renew, sendAgain } from "./new_link.js";
import * as owners from "./owners.js";
import { mailRenewals, remind } from "./renewals.js";
import * as revoking from "./revoking.js";
import * as settings from "./settings.js";
import { closeLinks, copy, discardLinks } from "./shown_link.js";
import { MINUTE_MS, updateTimes } from "./times.js";

/** What a button does, by its `data-task`. */
const tasks = {
  ...owners,
  ...revoking,
  ...settings,
  addUser,
  chooseUser,
  close: (button) => button.closest("dialog").close(),
  closeLinks,
  compareStaff,
  copy,
  discardLinks,
  explainNewUsers: (button) => open($("#new-users"), button),
  mailRenewals,
  newLink,
  refresh,
  remind,
  renew,
  sendAgain,
};

// One listener serves all buttons, because the content of the page is replaced.
document.addEventListener("click", async (event) => {
  const button = event.target.closest("button[data-task]:enabled");
  if (!button) return;
  try {
    await busy(button, () => tasks[button.dataset.task](button));
  } catch (error) {
    showToast(...errorLines(error), true);
    swapAfter(error);
  }
});

updateTimes();
setInterval(updateTimes, MINUTE_MS / 2);
await handleFragment();

// The warning about a stored address leads to the settings of its user.
if (location.search === "?settings") {
  history.replaceState(history.state, "", location.pathname);
  $("[data-task=editSettings]")?.click();
}
