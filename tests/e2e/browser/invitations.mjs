// The links of carol and dave have expired unused. jeton has an email address only for carol.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { close, make, row, shownLinks, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { collectErrors, runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  const errors = collectErrors(page);
  const sendAgain = (user) => page.getByRole('button', { name: `Send again to ${user}` });

  await signIn(page, options.link, '/users');
  await row(page, 'carol').getByText('Invitation expired').waitFor();
  await auditState(page, options, 'users-with-expired-invitations');
  await page.goto(`${options.adminUrl}/users/dave`);
  await sendAgain('dave').waitFor();
  await auditState(page, options, 'user-with-an-expired-invitation');
  await page.goto(`${options.adminUrl}/overview`);
  await auditState(page, options, 'overview-with-expired-invitations');

  await sendAgain('carol').click();
  await page.getByText('Emailed a new link for carol to carol@example.com').waitFor();
  await page.locator('[data-user=carol] [data-earlier]').waitFor();

  await sendAgain('dave').click();
  const dialog = page.getByRole('dialog');
  const { downloadUrl } = await shownLinks(dialog);
  await close(dialog);
  assert.ok((await page.request.get(downloadUrl)).ok());

  await page.goto(`${options.adminUrl}/tokens`);
  await page.getByRole('button', { name: 'New Token URL' }).click();
  const name = page.getByLabel('Who is the link for?');
  await name.fill('dav');
  await name.press('Enter');
  await dialog.getByText('There is no user dav').waitFor();
  await auditState(page, options, 'link-for-an-unknown-user');
  await name.fill('dave');
  await name.press('Enter');
  await make(dialog, { note: 'second laptop' });
  await close(dialog);
  await row(page, 'second laptop').getByRole('link', { name: 'dave' }).waitFor();

  // erin's link still works. It is for autologin, and for one network.
  await page.goto(`${options.adminUrl}/users/erin`);
  const minted = page.waitForResponse((response) => response.url().endsWith('/api/v1/tokens'));
  await sendAgain('erin').click();
  const { profile_type: kind, network } = await (await minted).json();
  assert.deepEqual([kind, network], ['autologin', '192.0.2.0/24']);
  await shownLinks(dialog);
  await close(dialog);
  await page.getByRole('row').getByText('Revoked').waitFor();

  // The lifetime follows the address until the reader enters one.
  await page.getByRole('button', { name: 'New Token URL' }).click();
  const [hours, email] = [dialog.getByLabel(/hours/i), dialog.getByLabel(/^email to/i)];
  assert.equal(await hours.inputValue(), '1');
  await email.fill('erin@example.com');
  assert.equal(await hours.inputValue(), '168');
  await hours.fill('1');
  await email.fill('erin@example.org');
  assert.equal(await hours.inputValue(), '1');
  assert.deepEqual(errors, []);
});
