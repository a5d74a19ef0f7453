// Mails renewal links for seven devices from the PKI, to a server that refuses each email alike.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { outcome, signIn } from './console.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, { link }) => {
  const page = await (await newContext(browser)).newPage();
  await signIn(page, link, '/downloads?state=pki');
  await page.getByRole('button', { name: 'Email renewal links' }).click();
  const send = page.getByRole('dialog').getByRole('button', { name: 'Send' });
  await send.waitFor();
  await send.click();

  const [advice, failed, untried] = (await (await outcome(page)).innerText()).split(/Not emailed:|Not tried/);
  assert.match(advice, /^Emailed 0 of 7 .*choose Email renewal links again/s);
  assert.deepEqual([failed, untried].map((text) => text.match(/@example\.com/g).length), [5, 2]);
});
