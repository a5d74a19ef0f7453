// mira's laptop was renewed, and is then lost. Revoking its old profile leads to the new one.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { outcome, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const { link, older, newer } = options;
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  await signIn(page, link, '/downloads');
  const question = page.locator('#question');
  const agree = () => question.getByRole('button', { name: 'Revoke', exact: true }).click();

  await page.locator(`tr[data-id="${older}"]`).getByRole('button', { name: /^revoke/i }).click();
  await question.getByText(`The new profile ${newer} keeps working`).waitFor();
  await agree();
  const verdict = await outcome(page);
  assert.doesNotMatch(await verdict.getByRole('heading').innerText(), /laptop/);
  await auditState(page, options, 'verdict-with-a-successor');

  await verdict.getByRole('button', { name: `Revoke ${newer}` }).click();
  await agree();
  await verdict.getByRole('heading', { name: /"laptop" of mira/ }).waitFor();
});
