// An operator renews a device whose certificate expires soon, and revokes another one.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { close, confirm, make, outcome, row, signIn } from './console.mjs';
import { auditPages } from './page_audit.mjs';
import { collectErrors, runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  await auditPages(browser, options, views);
  const page = await (await newContext(browser)).newPage();
  const errors = collectErrors(page);
  await signIn(page, options.link);
  await page.getByRole('link', { name: 'Devices', exact: true }).click();
  await renew(page);
  await revoke(page);
  assert.deepEqual(errors, []);
});

async function* views(page, { adminUrl, link }) {
  await signIn(page, link);
  await page.goto(`${adminUrl}/downloads`);
  await row(page, 'bob').locator('[data-label="Last connection"]', { hasText: /Connected|ago/ }).waitFor();
  yield 'downloads-listed';
}

async function renew(page) {
  await row(page, 'alice').waitFor();
  await page.getByRole('link', { name: '1 device' }).click();
  await page.waitForURL(/state=expiring/);
  assert.equal(await row(page, 'alice').count(), 0);

  await row(page, 'bob').getByRole('button', { name: /^renew/i }).click();
  const dialog = page.getByRole('dialog');
  const { downloadUrl } = await make(dialog);
  await close(dialog);
  await row(page, 'Has a renewal link').waitFor();
  assert.ok((await page.request.get(downloadUrl)).ok());
  await page.getByLabel('State').selectOption('Valid');
  await row(page, 'bob').getByText('Replaced').waitFor();
}

async function revoke(page) {
  await confirm(row(page, 'alice'), /^revoke/i);
  const dialog = await outcome(page);
  // No VPN server runs in this test, and a stopped one reads the CRL before it admits a client.
  assert.match(await dialog.innerText(), /^The device .*alice.* can no longer connect/);
  await close(dialog);
  await row(page, 'alice').waitFor({ state: 'hidden' });
  await page.getByLabel('State').selectOption('All');
  await row(page, 'alice').getByText('Revoked', { exact: true }).waitFor();
}
