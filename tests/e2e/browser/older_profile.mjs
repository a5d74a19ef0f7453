// An admin revokes a lost phone, and then its older profile with the button in the verdict.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { confirm, outcome, row, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  await signIn(page, options.link, '/downloads');
  await confirm(row(page, 'mira').filter({ hasNotText: 'Replaced' }), /^revoke/i);
  const verdict = await outcome(page);
  assert.doesNotMatch(await verdict.innerText(), /jeton device revoke/);
  await auditState(page, options, 'verdict-with-a-button');

  await verdict.getByRole('button', { name: 'Check again' }).click();
  await outcome(page);
  await verdict.getByRole('button', { name: `Revoke ${options.older}` }).click();
  await page.locator('#question').getByRole('button', { name: 'Revoke', exact: true }).click();
  await verdict.getByRole('heading', { name: /can no longer connect/ }).waitFor();
});
