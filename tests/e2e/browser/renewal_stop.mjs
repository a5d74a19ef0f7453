// Stops runs of renewal links for twelve devices from the PKI, with a limit of four a minute.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { close, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { collectErrors, runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  const errors = collectErrors(page);
  const [question, outcome] = [page.locator('#question'), page.locator('#outcome')];
  const progress = question.locator('[data-progress]');
  const start = async () => {
    await page.getByRole('button', { name: 'Email renewal links' }).click();
    await question.waitFor();
    assert.ok(await progress.isHidden());
    await question.getByRole('button', { name: 'Send' }).click();
  };
  const assertStopped = async (sent, total) => {
    await outcome.getByRole('heading', { name: `Emailed ${sent} of ${total} ` }).waitFor();
    const [advice, missed] = (await outcome.innerText()).split('because the run was stopped');
    assert.match(advice, /The run was stopped\. To email the rest/);
    assert.equal(missed.match(/@example\.com/g).length, total - sent);
  };
  /** Holds back the second request for a link. Returns once it is under way, with a function that releases it. */
  const startAndHold = async () => {
    let count = 0;
    let hold;
    const held = new Promise((resolve) => (hold = resolve));
    await page.route('**/api/v1/tokens', (route) => (++count === 2 ? hold(route) : route.continue()), { times: 2 });
    await start();
    const route = await held;
    await progress.getByText(/^1 of \d+ done/).waitFor();
    return () => route.continue();
  };
  await signIn(page, options.link, '/downloads?state=pki');

  let release = await startAndHold();
  await auditState(page, options, 'renewal-under-way');
  await question.getByRole('button', { name: 'Cancel' }).click();
  await outcome.getByRole('heading', { name: 'Stopping' }).waitFor();
  await release();
  await assertStopped(2, 12);
  await auditState(page, options, 'renewal-stopped');
  await close(outcome);

  // A question that is asked before the last email has ended is neither ignored nor closed.
  release = await startAndHold();
  await page.keyboard.press('Escape');
  await close(outcome);
  await page.getByRole('button', { name: /^revoke/i }).first().click();
  await question.getByRole('heading', { name: /^Revoke the device/ }).waitFor();
  assert.equal(await question.locator('[type=submit]').getAttribute('aria-busy'), null);
  await release();
  await assertStopped(2, 10);
  await close(outcome);
  await question.getByRole('button', { name: 'Cancel' }).click();

  await start();
  await progress.getByText(/^4 of 8 done\. Waiting/).waitFor();
  await page.keyboard.press('Escape');
  await assertStopped(4, 8);
  assert.deepEqual(errors, []);
});
