// Renews the short certificate of the guest gus, and unblocks erik and finn, who have addresses.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { row, shownLinks, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  const dialog = page.getByRole('dialog');
  const lasting = dialog.getByLabel('Renew for the full lifetime');
  await signIn(page, options.link, '/users/mira');
  await row(page, 'mira.pki-').getByRole('button', { name: 'Renew' }).click();
  await dialog.waitFor();
  assert.equal(await lasting.isVisible(), false);

  await page.goto(`${options.adminUrl}/users/gus`);
  await row(page, 'gus.pki-').getByRole('button', { name: 'Renew' }).click();
  await dialog.getByRole('button', { name: 'Create' }).click();
  await dialog.getByText('Set a last day first, or select').waitFor();
  await auditState(page, options, 'renew-a-guest');
  await lasting.check();
  await dialog.getByRole('button', { name: 'Create' }).click();
  await shownLinks(dialog);

  for (const [user, isSamePerson] of [['erik', false], ['finn', true]]) {
    await page.goto(`${options.adminUrl}/users/${user}`);
    await page.getByRole('main').getByRole('button', { name: /^unblock/i }).click();
    await dialog.getByLabel(`keep the email address ${user}@example.com`).setChecked(isSamePerson);
    await auditState(page, options, 'unblock');
    await dialog.getByRole('button', { name: 'Unblock' }).click();
    await page.getByText(`Unblocked ${user}.`).waitFor();
  }
});
