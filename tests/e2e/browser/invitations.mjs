// The links of carol and dave have expired unused. jeton has an email address only for carol.
// The invitation of maria went to a mistyped address.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { close, make, row, signIn } from './console.mjs';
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

  const dialog = page.getByRole('dialog');
  const email = dialog.getByLabel(/^email to/i);
  await sendAgain('carol').click();
  assert.equal(await email.inputValue(), 'carol@example.com');
  await make(dialog);
  await dialog.getByText('accepted the email to carol@example.com. Renewal emails go there').waitFor();
  await close(dialog);
  await page.locator('[data-user=carol] button.quiet').waitFor();

  await sendAgain('dave').click();
  const { downloadUrl } = await make(dialog);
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
  await make(dialog);
  const { profile_type: kind, network } = await (await minted).json();
  assert.deepEqual([kind, network], ['autologin', '192.0.2.0/24']);
  await close(dialog);
  await page.getByRole('row').getByText('Revoked').waitFor();

  // The lifetime follows the address until the reader enters one.
  await page.getByRole('button', { name: 'New Token URL' }).click();
  const hours = dialog.getByLabel(/hours/i);
  assert.equal(await hours.inputValue(), '1');
  await email.fill('erin@example.com');
  assert.equal(await hours.inputValue(), '168');
  await hours.fill('1');
  await email.fill('erin@example.org');
  assert.equal(await hours.inputValue(), '1');

  await correctAnAddress(page, options);
  await editAnAddress(page, options);
  await mistypeAName(page, options);
  assert.deepEqual(errors, []);
});

async function correctAnAddress(page, options) {
  const dialog = page.getByRole('dialog');
  const email = dialog.getByLabel(/^email to/i);
  const sendAgain = page.getByRole('button', { name: 'Send again' });
  await page.goto(`${options.adminUrl}/users/maria`);
  await page.getByRole('button', { name: 'New Token URL' }).click();
  await email.fill('maria@example.com');
  await make(dialog);
  await dialog.getByRole('alert').filter({ hasText: 'still go to mario@example.com' }).waitFor();
  await auditState(page, options, 'link-to-another-address');
  await dialog.getByRole('link', { name: 'Change the stored address' }).click();
  await dialog.getByLabel('Email address').fill('maria@example.com');
  await dialog.getByRole('button', { name: 'Save' }).click();
  await dialog.getByText('Revoked 1 earlier link, which had gone to mario@example.com').waitFor();
  await auditState(page, options, 'replaced-address');
  await close(dialog);

  // No email leaves here, and the page is told that it has failed.
  await page.route('**/api/v1/tokens', async (route) => {
    const { email: to, language, replaces, ...request } = route.request().postDataJSON();
    const response = await route.fetch({ postData: JSON.stringify(request) });
    await route.fulfill({ response, json: { ...(await response.json()), mail: { to, sent: false, problem: 'refused' } } });
  }, { times: 1 });
  await sendAgain.click();
  await make(dialog);
  await dialog.getByText('Not revoked: 1 earlier link').waitFor();
  await close(dialog);

  await sendAgain.click();
  assert.equal(await email.inputValue(), 'maria@example.com');
  assert.equal(await dialog.getByRole('listitem').count(), 2);
  await auditState(page, options, 'send-again');
  await make(dialog);
  await dialog.getByText('Revoked 2 earlier links').waitFor();
  assert.equal(await dialog.getByRole('alert').count(), 0);
  await close(dialog);
}

/** A change of case is no change, and removing the address revokes its link. */
async function editAnAddress(page, options) {
  const dialog = page.getByRole('dialog');
  const save = async (address) => {
    await page.getByRole('button', { name: 'Edit settings' }).click();
    await dialog.getByLabel('Email address').fill(address);
    await dialog.getByRole('button', { name: 'Save' }).click();
  };
  await page.goto(`${options.adminUrl}/users/carol`);
  await save('Carol@example.com');
  await page.locator('#toasts').getByText('Saved the settings').waitFor();

  await save('');
  await dialog.getByText('Revoked 1 earlier link, which had gone to carol@example.com').waitFor();
  await close(dialog);
}

async function mistypeAName(page, options) {
  const dialog = page.getByRole('dialog');
  await page.goto(`${options.adminUrl}/users`);
  await page.getByRole('button', { name: 'Add user' }).click();
  await dialog.getByLabel('User name').fill('carlo');
  await make(dialog);
  await dialog.getByText(/carlo is not the user carol.*Revoke all links/).waitFor();
  await auditState(page, options, 'user-with-a-similar-name');
}
