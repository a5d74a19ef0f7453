// What the pages say about links that went astray, are refused, or were used meanwhile. An operator
// does all of it. The mail server refuses the addresses that begin with "gone".
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { close, confirm, make, outcome, row, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { collectErrors, runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  const errors = collectErrors(page);
  await signIn(page, `${options.adminUrl}/sign-in#${options.operator}`);
  const visit = (path) => page.goto(`${options.adminUrl}${path}`);
  const button = (name) => page.getByRole('main').getByRole('button', { name });
  const works = async (url) => (await page.request.get(url)).ok();
  const audit = (name) => auditState(page, options, name);
  const steps = [correctAUsedAddress, sendAgainTooLate, showRefusals, showAFailedEmail, repeatAnExpiredLink, revokeAUsedLink, renewAndLose];
  for (const step of steps) await step({ page, dialog: page.getByRole('dialog'), visit, button, works, audit, urls: options.urls });
  assert.deepEqual(errors, []);
});

async function correctAUsedAddress({ page, dialog, visit, button, works, audit, urls }) {
  assert.ok(await works(urls.anna));
  await visit('/users/anna');
  await row(page, 'Emailed to anna@exmaple.com').getByText('Used up').waitFor();
  await button('Edit settings').click();
  assert.equal(await dialog.getByLabel('Last day').isVisible(), false);
  await dialog.getByLabel('Email address').fill('anna@example.com');
  await dialog.getByRole('button', { name: 'Save' }).click();
  await dialog.getByText(/went to anna@exmaple.com was already used, and anna\.\w{8} can connect/).waitFor();
  await audit('corrected-address-with-a-used-link');
  await dialog.getByRole('button', { name: /^Revoke the device/ }).click();
  await page.locator('#question').getByRole('button', { name: 'Revoke' }).click();
  await row(page, /anna\.\w{8}/).getByText('Revoked').waitFor();
  await close(await outcome(page));
}

async function sendAgainTooLate({ dialog, visit, button, works, audit, urls }) {
  await visit('/users/bert');
  await button('Send again').click();
  await dialog.getByText('Emailed to bert@exmaple.com').waitFor();
  assert.ok(await works(urls.bert));
  await dialog.getByLabel(/^email to/i).fill('bert@example.com');
  await make(dialog);
  await dialog.getByText(/went to bert@exmaple.com was already used, and bert\.\w{8} can connect/).waitFor();
  await dialog.getByText('Renewal emails go there, too').waitFor();
  await audit('sent-again-after-a-use');
  await close(dialog);

  await visit('/users/beth');
  assert.ok(await works(urls.beth));
  await button('Send again').click();
  await dialog.getByText(/went to beth@exmaple.com was already used/).waitFor();
  await dialog.getByRole('button', { name: /^Revoke the device beth/ }).waitFor();
}

async function showRefusals({ page, dialog, visit, button, works, audit }) {
  await visit('/users/cleo');
  await row(page, 'not allowed autologin').getByText('Refused').waitFor();
  await audit('refused-link');
  await button('Send again').click();
  await dialog.getByText('may no longer have autologin').waitFor();
  assert.ok(await works((await make(dialog)).downloadUrl));

  await visit('/users/dana');
  await button('New Token URL').click();
  await dialog.getByLabel(/hours/i).fill('5000');
  const hint = await dialog.getByText(/^Until .*last day/).textContent();
  await make(dialog);
  const promised = await dialog.locator('[data-fact=expires]').textContent();
  assert.ok(hint.includes(promised), `${hint} and ${promised}`);
}

async function showAFailedEmail({ page, dialog, visit, button, audit }) {
  await visit('/users/dana');
  await button('New Token URL').click();
  await dialog.getByLabel(/^email to/i).fill('gone@example.com');
  await make(dialog);
  await dialog.getByText('was not emailed').waitFor();
  await row(page, /NOT emailed to gone@example.com.*no such user/).waitFor();
  await visit('/activity');
  await row(page, /failed to email a link for dana to gone@example.com.*no such user/).waitFor();
  await visit('/tokens?state=all');
  await audit('links-with-emails');
}

async function repeatAnExpiredLink({ page, dialog, visit, button }) {
  await visit('/tokens?state=all');
  await row(page, 'three tablets').getByText('Expired', { exact: true }).waitFor();
  await visit('/users/eve');
  await button('Send again').click();
  await dialog.waitFor();
  assert.equal(await dialog.getByLabel(/^uses/i).inputValue(), '3');
  assert.equal(await dialog.getByLabel(/^note/i).inputValue(), 'three tablets');
}

async function revokeAUsedLink({ page, dialog, visit, works, urls }) {
  await visit('/users/finn');
  assert.ok(await works(urls.finn));
  await confirm(row(page, 'Unused'), /^revoke/i);
  await dialog.getByText(/already used, and finn\.\w{8} can connect/).waitFor();
  await close(dialog);
}

async function renewAndLose({ page, dialog, visit, button, works, audit }) {
  const create = async (name, fields) => {
    await visit('/users/finn');
    await button(name).click();
    return (await make(dialog, fields)).downloadUrl;
  };
  const first = await create(/^Renew/);
  await create(/^Renew/);
  await dialog.getByText('Revoked 1 earlier link').waitFor();
  assert.equal(await works(first), false);

  const other = await create('New Token URL', { note: 'spare' });
  await visit('/users/finn');
  await button(/^Revoke finn/).click();
  await dialog.getByText('Its renewal link stops working').waitFor();
  assert.match((await dialog.getByRole('listitem').allTextContents()).join('|'), /^[^|]*spare[^|]*$/);
  await audit('lost-device-with-links');
  await dialog.getByRole('button', { name: 'Revoke' }).click();
  await page.locator('#outcome').waitFor();
  const verdict = await outcome(page);
  await verdict.getByText('finn still has 1 working link').waitFor();
  await verdict.getByRole('button', { name: 'Revoke the link' }).click();
  await verdict.getByText('Revoked 1 link').waitFor();
  assert.equal(await works(other), false);
}
