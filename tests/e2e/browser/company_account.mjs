// Helpers for the pages of users who sign in at a provider of harness/real_providers.py.
import { readFile } from 'node:fs/promises';
import { devices } from 'playwright-core';
import { newContext } from './chromium.mjs';

/** Returns a page of a new phone. */
export async function newPhone(browser, options = {}) {
  const screen = { viewport: { width: 360, height: 740 }, deviceScaleFactor: 1 };
  const context = await newContext(browser, { ...devices['Pixel 7'], ...screen, ...options });
  return context.newPage();
}

/** Follows the open page's link to the provider, signs in there, and waits for the way back. */
export async function signInAs(page, user) {
  const { origin } = new URL(page.url());
  await page.locator('a[href*="/account/sign-in"], a[href*="/sign-in/provider"]').click();
  await page.locator('[name=user]').fill(user);
  await page.locator('[name=password]').fill(user);
  await page.locator('[name=password]').press('Enter');
  await page.waitForURL((url) => url.origin === origin);
}

/** Presses the button or link with the text *Download the file*, and returns the file's text. */
export async function fetchProfile(page, role = 'button') {
  const saved = page.waitForEvent('download');
  await page.getByRole(role, { name: 'Download the file' }).click();
  return readFile(await (await saved).path(), 'utf8');
}

/** Presses the button of the share page, saves the profile, and opens the list of devices. */
export async function download(page, path) {
  await page.waitForURL(/\/t\//);
  const saved = page.waitForEvent('download');
  await page.getByRole('button', { name: 'Download the file' }).click();
  await (await saved).saveAs(path);
  await page.goto(new URL('/account', page.url()).href);
}

export async function addDevice(page, label, path) {
  await page.getByRole('textbox', { name: 'Name of the device' }).fill(label);
  await page.getByRole('button', { name: 'Add this device' }).click();
  await download(page, path);
}
