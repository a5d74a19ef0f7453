// An admin cancels a slow email, and fails to add users. The mail server holds the email to slow@
// until the email to ben@ arrives, and refuses down@.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { close, make, openDialog, row, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  await signIn(page, options.link);
  await cancelSlowEmail(page, options);
  await failToAdd(page, options);
  await addWithoutMailServer(page);
});

async function cancelSlowEmail(page, options) {
  const dialog = await openDialog(page, 'anna');
  await dialog.getByLabel('Email to').fill('slow@example.com');
  const sent = page.waitForRequest((request) => request.method() === 'POST');
  await dialog.getByRole('button', { name: 'Create and email' }).click();
  await sent;
  await dialog.getByRole('button', { name: 'Cancel' }).click();

  await openDialog(page, 'ben');
  assert.equal(await dialog.getByLabel('Email to').inputValue(), '');
  const headers = { Authorization: `Bearer ${options.token}` };
  const data = { user: 'ben', email: 'ben@example.com' };
  await page.request.post(`${options.adminUrl}/api/v1/tokens`, { headers, data });
  await page.getByText(/new link of anna is revoked.*slow@example.com/).waitFor();
  assert.equal(await dialog.getByRole('heading').innerText(), 'New Token URL for ben');
  await auditState(page, options, 'canceled');

  await make(dialog);
  await dialog.getByRole('heading', { name: 'Token URL for ben' }).waitFor();
  await dialog.getByRole('button', { name: 'Done' }).click();
  await page.getByRole('button', { name: 'Back to the link' }).click();
  await close(dialog);
}

async function failToAdd(page, options) {
  const dialog = page.getByRole('dialog');
  const assertRefused = async (label, text) => {
    await dialog.getByRole('button', { name: 'Create' }).click();
    await dialog.locator('.field', { hasText: label }).getByRole('alert').getByText(text).waitFor();
  };
  await page.getByRole('button', { name: 'Add user' }).click();
  await dialog.getByText('More options').click();
  await dialog.getByLabel('Last day').fill(`${new Date().getFullYear() + 1}-01-31`);
  await dialog.getByLabel('User name').fill('x'.repeat(60));
  await assertRefused('User name', /^The name is too long.* 55 /);
  await auditState(page, options, 'name-too-long');
  await dialog.getByLabel('User name').fill('dora');
  await dialog.getByLabel('Network').fill('office');
  await assertRefused('Network', /^(?!.*(field|openapi))./);
  await dialog.getByRole('button', { name: 'Cancel' }).click();
}

async function addWithoutMailServer(page) {
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: 'Add user' }).click();
  await dialog.getByLabel('User name').fill('carla');
  await dialog.getByLabel('Email address').fill('down@example.com');
  await make(dialog);
  await dialog.getByText('was not emailed').waitFor();
  await close(dialog);
  await row(page, 'carla').getByText('down@example.com').first().waitFor();
}
