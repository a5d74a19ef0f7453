// A stranger has used mira's renewal link. Once that device is revoked, hers can be renewed again.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { close, confirm, make, outcome, signIn } from './console.mjs';
import { collectErrors, runScenario } from './scenario.mjs';

await runScenario(async (browser, { link, own, strangers }) => {
  const page = await (await newContext(browser)).newPage();
  const errors = collectErrors(page);
  await signIn(page, link, '/downloads');
  // The row of a successor names its predecessor, too.
  const row = (name) => page.locator(`tr[data-id="${name}"]`);
  const renew = row(own).getByRole('button', { name: /^renew/i });
  await row(own).getByText('Replaced', { exact: true }).waitFor();
  assert.equal(await renew.count(), 0);

  await confirm(row(strangers), /^revoke/i);
  await close(await outcome(page));
  await row(own).getByText('Valid', { exact: true }).waitFor();

  await renew.click();
  const dialog = page.getByRole('dialog');
  await make(dialog);
  await close(dialog);
  await row(own).getByText('Has a renewal link').waitFor();
  assert.deepEqual(errors, []);
});
