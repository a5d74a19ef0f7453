// An admin corrects addresses with Send again, and is interrupted. The links of ida and jan went to
// mistyped addresses, and the email to lea has failed. The link of max had a network limit, and was
// revoked by a correction before the service restarted. The mail server is down for down@, refuses
// gone@, and holds the email to slow@ until the email to release@ arrives.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { close, make, outcome, row, shownLinks, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  await signIn(page, options.link);
  const dialog = page.getByRole('dialog');
  const sendAgain = async (user) => {
    await page.goto(`${options.adminUrl}/users/${user}`);
    await page.getByRole('button', { name: 'Send again' }).click();
    await dialog.waitFor();
  };
  const emailTo = async (address) => {
    await dialog.getByLabel(/^email to/i).fill(address);
    return make(dialog);
  };
  const works = async (url) => (await page.request.get(url)).ok();
  const steps = [correctWithoutMailServer, revokeAStranger, repeatAFailedEmail, keepANetworkLimit, escapeASlowEmail, createWithoutSession];
  for (const step of steps) await step({ page, dialog, sendAgain, emailTo, works, options });
});

async function correctWithoutMailServer({ page, dialog, sendAgain, emailTo, works, options }) {
  await sendAgain('ida');
  await emailTo('down@example.com');
  await dialog.getByText('was not emailed').waitFor();
  assert.match(await dialog.innerText(), /not emailed to down@[^]*Revoked 1 earlier link, which had gone to ida@exmaple.com/);
  assert.equal(await dialog.locator('.good:visible').count(), 0);
  await dialog.getByText('The address is stored').waitFor();
  assert.equal(await dialog.getByText('Not revoked').count(), 0);
  await auditState(page, options, 'corrected-without-mail-server');
  assert.equal(await works(options.urls.ida), false);

  await close(dialog);
  await page.getByRole('button', { name: 'Send again' }).click();
  await dialog.waitFor();
  assert.equal(await dialog.getByLabel(/^email to/i).inputValue(), 'down@example.com');
}

async function revokeAStranger({ page, sendAgain, emailTo, works, options }) {
  await sendAgain('jan');
  assert.ok(await works(options.urls.jan));
  const { downloadUrl } = await emailTo('jan@example.com');
  const [result, question] = [page.locator('#new-links'), page.locator('#question')];
  await result.getByRole('button', { name: /^Revoke the device/ }).click();
  await question.waitFor();
  assert.match(await question.innerText(), /keep working:\s+Emailed to jan@example.com/);
  await question.getByRole('button', { name: 'Revoke' }).click();
  await page.locator('#outcome').waitFor();
  const verdict = await outcome(page);
  assert.match(await verdict.innerText(), /still has 1 working link/);
  await close(verdict);

  await result.getByText(/already used. Revoked jan\.\w{8}/).waitFor();
  assert.doesNotMatch(await result.innerText(), /can connect|Revoke the/);
  await close(result);
  await row(page, 'Its link went to jan@exmaple.com').getByText('Revoked').waitFor();
  assert.ok(await works(downloadUrl));
}

async function repeatAFailedEmail({ dialog, sendAgain, emailTo }) {
  await sendAgain('lea');
  await dialog.getByText('NOT emailed to gone@example.com').waitFor();
  await emailTo('lea@example.com');
  await dialog.getByText('Revoked 1 earlier link').waitFor();
  assert.doesNotMatch(await dialog.innerText(), /gone@/);
}

async function keepANetworkLimit({ page, dialog, sendAgain }) {
  await sendAgain('max');
  const minted = page.waitForResponse('**/api/v1/tokens');
  await make(dialog);
  assert.equal((await (await minted).json()).network, '192.0.2.0/24');
  await close(dialog);
}

async function escapeASlowEmail({ page, dialog, options }) {
  await page.goto(`${options.adminUrl}/users`);
  await page.getByRole('button', { name: 'Add user' }).click();
  await dialog.getByLabel('User name').fill('nora');
  await dialog.getByLabel('Email address').fill('slow@example.com');
  await dialog.getByText('More options').click();
  await dialog.getByLabel('Last day').fill(`${new Date().getFullYear() + 1}-01-31`);
  const sent = page.waitForRequest('**/api/v1/tokens');
  await dialog.getByRole('button', { name: 'Create and email' }).click();
  await sent;
  await page.keyboard.press('Escape');

  const headers = { Authorization: `Bearer ${options.token}` };
  await page.request.post(`${options.adminUrl}/api/v1/tokens`, { headers, data: { user: 'max', email: 'release@example.com' } });
  const toast = page.getByText(/Canceled: nora was not added.*slow@example.com/);
  assert.doesNotMatch(await toast.innerText(), /stored/);
}

async function createWithoutSession({ page, dialog, options }) {
  await page.goto(`${options.adminUrl}/users`);
  await page.getByRole('button', { name: 'Add user' }).click();
  await dialog.getByLabel('User name').fill('otto');
  const cookies = await page.context().cookies();
  await page.context().clearCookies();
  await dialog.getByRole('button', { name: 'Create' }).click();
  await dialog.getByRole('alert').getByText('Your session has ended').waitFor();
  assert.equal(await dialog.getByLabel('User name').inputValue(), 'otto');

  await page.context().addCookies(cookies);
  await dialog.getByRole('button', { name: 'Create' }).click();
  await shownLinks(dialog);
}
