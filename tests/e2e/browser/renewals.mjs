// Mails the renewal links: first to a mail server that refuses them, then to one that accepts them.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { close, outcome, signIn } from './console.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, { link, mailpit }) => {
  const page = await (await newContext(browser)).newPage();
  await signIn(page, link, '/downloads?state=pki');
  for (const [Probability, expected] of [[100, /^Emailed 0 of 1 .*550/s], [0, /^Emailed 1 of 1 /]]) {
    const body = JSON.stringify({ Recipient: { ErrorCode: 550, Probability } });
    await fetch(`${mailpit}/api/v1/chaos`, { method: 'PUT', body });
    await page.getByRole('button', { name: /^email/i }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Send' }).click();
    const dialog = await outcome(page);
    assert.match(await dialog.innerText(), expected);
    await close(dialog);
  }

  await page.getByRole('button', { name: /^email/i }).click();
  const text = await (await outcome(page)).innerText();
  assert.match(text, /^There is nothing to email.*still valid:\s+mira.*no email address:\s+noah/s);
});
