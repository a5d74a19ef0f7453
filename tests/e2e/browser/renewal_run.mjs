// Mails renewal links for all of 50 devices. The mail server does not know the third address, loses the
// connection after the fifth email, and has a quota of eleven.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { close, outcome, row, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { collectErrors, runScenario } from './scenario.mjs';

const PHONE = { width: 360, height: 640 };

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  const errors = collectErrors(page);
  const dialog = page.getByRole('dialog');
  await signIn(page, options.link, '/downloads');
  await page.getByRole('button', { name: 'Email renewal links' }).click();
  await dialog.getByRole('heading', { name: 'Email 50 renewal links?' }).waitFor();
  await auditState(page, options, 'renewal-question');

  await page.setViewportSize(PHONE);
  const send = dialog.getByRole('button', { name: 'Send' });
  for (const part of [dialog.getByRole('heading'), send, dialog.getByRole('button', { name: 'Cancel' })]) {
    const { y, height } = await part.boundingBox();
    assert.ok(y >= 0 && y + height <= PHONE.height, `${await part.innerText()} is out of sight`);
  }
  const question = await dialog.innerText();
  assert.equal(question.match(/valid until/g).length, 1);

  await send.click();
  const result = await (await outcome(page)).innerText();
  await auditState(page, options, 'renewal-result');
  const [advice, failed, perhaps, untried] = result.split(/Not emailed:|Perhaps emailed|Not tried/);
  const users = (text) => [...text.matchAll(/ to user(\d+)@/g)].map(([, number]) => Number(number));
  assert.match(advice, /^Emailed 10 of 50 .*choose Email renewal links again/s);
  assert.deepEqual([users(failed), users(perhaps)], [[3, 13], [5]]);
  assert.deepEqual(users(untried), Array.from({ length: 37 }, (_, index) => 14 + index));
  await close(dialog);

  await row(page, 'user01').getByRole('button', { name: /^revoke/i }).click();
  await dialog.getByRole('heading', { name: /^Revoke the device work phone \(user01\S*\)\?$/ }).waitFor();
  assert.deepEqual(errors, []);
});
