// Helpers for the admin pages. They find elements by their visible text.
import assert from 'node:assert/strict';

/** Signs in with an admin link, and opens the page at `path`. */
export async function signIn(page, link, path = '/users') {
  await page.goto(link);
  await page.waitForURL(/\/overview$/);
  if (path !== '/overview') await page.goto(new URL(path, link).href);
}

/** Returns the row of a user or of a token. */
export function row(page, text) {
  return page.getByRole('row').filter({ hasText: text });
}

export async function openDialog(page, user) {
  await row(page, user).getByRole('button', { name: /new token url/i }).click();
  const dialog = page.getByRole('dialog');
  await dialog.waitFor();
  return dialog;
}

/** Makes a token in the open dialog and returns its links. */
export async function make(dialog, { kind, hours, uses, note } = {}) {
  if (kind) await dialog.getByRole('radio', { name: kind }).check();
  if (hours) await dialog.getByLabel(/hours/i).fill(String(hours));
  if (uses) await dialog.getByLabel(/^uses/i).fill(String(uses));
  if (note) await dialog.getByLabel(/note/i).fill(note);
  await dialog.getByRole('button', { name: /create/i }).click();
  return shownLinks(dialog);
}

/** Returns the links of the dialog by kind, also those that are folded away. */
export async function shownLinks(dialog) {
  await dialog.getByRole('button', { name: /copy/i }).first().waitFor();
  const found = await dialog.locator('input').evaluateAll((all) => all.map((f) => f.value));
  const one = (name, test) => {
    const links = found.filter(test);
    assert.equal(links.length, 1, `one ${name}`);
    return links[0];
  };
  return {
    importUrl: one('import link', (link) => link.startsWith('openvpn://import-profile/https://')),
    downloadUrl: one('https link', (link) => /^https:.*\?token=/.test(link)),
    shareUrl: one('share link', (link) => /^https:.*\/t\//.test(link)),
  };
}

/** Closes a dialog, even if it shows a link that was not copied. */
export async function close(dialog) {
  await dialog.getByRole('button', { name: /^done$/i }).click();
  const discard = dialog.page().getByRole('button', { name: 'Close without copying' });
  if (await discard.isVisible()) await discard.click();
  await dialog.waitFor({ state: 'hidden' });
}

/** Presses a button in `scope`, and the button with the same name in the question that follows. */
export async function confirm(scope, name) {
  await scope.getByRole('button', { name }).click();
  await scope.page().getByRole('dialog').getByRole('button', { name }).click();
}

/** Opens the page of a user from the list of users, and blocks the user. Returns the result. */
export async function block(page, user) {
  await row(page, user).getByRole('link', { name: user }).click();
  // This also waits for the scripts, without which the button does nothing.
  await page.waitForURL(`**/users/${user}`);
  await confirm(page.getByRole('main'), /^block/i);
  return outcome(page);
}

/** Unblocks the user whose page is open, and returns to the list of users. */
export async function unblock(page) {
  await confirm(page.getByRole('main'), /^unblock/i);
  await page.getByRole('main').getByRole('button', { name: /^block/i }).waitFor();
  await page.goto(new URL('/users', page.url()).href);
}

/** Waits until the VPN servers have answered. Returns the dialog with the result. */
export async function outcome(page) {
  const dialog = page.locator('#outcome');
  await dialog.filter({ hasNotText: 'Waiting for the VPN servers' }).waitFor();
  return dialog;
}

export function autologinSwitch(page, user) {
  return row(page, user).getByRole('switch', { name: /autologin/i });
}

/** Presses Refresh, and waits until the page is replaced. */
export async function refresh(page) {
  const button = await page.getByRole('button', { name: 'Refresh' }).elementHandle();
  await button.click();
  await button.waitForElementState('hidden');
}
