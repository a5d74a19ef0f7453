// Mails renewal links for 60 devices, with a limit of 30 a minute. One connection to the mail server fails.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { collectErrors, runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  const errors = collectErrors(page);
  const question = page.locator('#question');
  await signIn(page, options.link, '/downloads');
  await page.getByRole('button', { name: 'Email renewal links' }).click();
  await question.getByText('at most 30 emails a minute').waitFor();
  await question.getByRole('status').evaluate((status) => {
    window.spoken = [];
    new MutationObserver(() => window.spoken.push(status.textContent)).observe(status, { childList: true });
  });

  await question.getByRole('button', { name: 'Send' }).click();
  const wait = question.locator('[data-progress]').getByText(/^30 of 60 done\. Waiting \d+ seconds/);
  await wait.waitFor();
  await auditState(page, options, 'renewal-waiting');
  await page.setViewportSize({ width: 320, height: 568 });
  for (const part of [wait, question.getByRole('button', { name: 'Cancel' })]) {
    const { y, height } = await part.boundingBox();
    assert.ok(y >= 0 && y + height <= 568, `${await part.innerText()} is out of sight`);
  }

  await page.getByRole('heading', { name: 'Emailed 59 of 60' }).waitFor({ timeout: 180_000 });
  const spoken = (await page.evaluate(() => window.spoken)).filter(Boolean);
  assert.ok(spoken.length < 15 && spoken.some((text) => text.includes('Waiting')), spoken.join('\n'));
  assert.deepEqual(errors, []);
});
