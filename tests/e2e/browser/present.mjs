// Each action reloads the page, so that everything that depends on the change is current.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { make, refresh, row, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { runScenario } from './scenario.mjs';

const isFocused = (control) => control.evaluate((element) => element === document.activeElement);

await runScenario(async (browser, options) => {
  const context = await newContext(browser, { bypassCSP: true });
  const page = await context.newPage();
  await signIn(page, options.link, '/users/cleo');
  await takeAutologinAway(page);
  await meetAnOutdatedButton(page, options);
  await removeALastDay(page, options);
  await keepALinkWhenTheSessionEnds(page, options);
});

async function takeAutologinAway(page) {
  const autologin = page.getByRole('switch');
  await autologin.click();
  await row(page, 'kiosk').getByText('Refused').waitFor();
  assert.equal(await autologin.getAttribute('aria-checked'), 'false');
  assert.ok(await isFocused(autologin));
  await page.keyboard.press('Enter');
  await row(page, 'kiosk').getByText('Unused').waitFor();

  await refresh(page);
  assert.ok(await isFocused(page.getByRole('button', { name: 'Refresh' })));
}

async function meetAnOutdatedButton(page, { adminUrl, token }) {
  await page.goto(`${adminUrl}/users/dana`);
  const headers = { Authorization: `Bearer ${token}` };
  assert.ok((await page.request.put(`${adminUrl}/api/v1/users/dana/blocked`, { headers, data: { blocked: true } })).ok());
  await page.getByRole('button', { name: 'New Token URL' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Create' }).click();
  await page.getByRole('dialog').getByRole('alert').getByText('blocked').waitFor();
  await page.locator('main [data-task=unblock]').waitFor();
  assert.equal(await page.getByText('Access until').count(), 0);
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Unblock' }).click();
  await page.getByRole('dialog').getByText('The last day stays').waitFor();
}

async function removeALastDay(page, options) {
  for (const [user, state] of [['erik', 'Unused'], ['finn', 'Revoked']]) {
    await page.goto(`${options.adminUrl}/users/${user}`);
    await page.getByRole('button', { name: 'Edit settings' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByRole('listitem').getByText('old laptop').waitFor();
    await auditState(page, options, 'links-that-work-again');
    await dialog.getByLabel('Last day').fill('');
    if (state === 'Revoked') await dialog.getByLabel('Revoke all existing links').check();
    await dialog.getByRole('button', { name: 'Save' }).click();
    await page.locator('main tr', { hasText: 'old laptop' }).getByText(state, { exact: true }).waitFor();
    if (state === 'Unused') await dialog.getByText('These old links work again').waitFor();
  }
}

async function keepALinkWhenTheSessionEnds(page, { adminUrl }) {
  await page.goto(`${adminUrl}/users/cleo`);
  await page.route('**/api/v1/tokens', async (route) => {
    const response = await route.fetch();
    await page.context().clearCookies();
    await route.fulfill({ response });
  });
  await page.getByRole('button', { name: 'New Token URL' }).click();
  const reloaded = page.waitForResponse(/\/sign-in/);
  await make(page.getByRole('dialog'));
  await (await reloaded).finished();
  await page.getByRole('button', { name: 'Done' }).click();
  await page.getByRole('button', { name: 'Close without copying' }).click();
  await page.waitForURL(/sign-in\?next=%2Fusers%2Fcleo/);
}
