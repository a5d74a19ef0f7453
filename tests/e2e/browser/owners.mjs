// Assigns the certificates client1, laptop and olga, beginning at the task on the overview.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { row, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { collectErrors, runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  const errors = collectErrors(page);
  const [form, question] = [page.locator('#owner'), page.locator('#question')];
  const assign = async (name, owner) => {
    await row(page, name).getByRole('button', { name: 'Assign' }).click();
    await form.getByLabel('Owner').fill(owner);
    await form.getByRole('button', { name: 'Assign' }).click();
  };
  await signIn(page, options.link, '/overview');
  await page.getByRole('link', { name: 'Assign owners' }).click();
  await auditState(page, options, 'owners-unassigned');

  await assign('client1', 'anna');
  await row(page, 'client1').waitFor({ state: 'detached' });

  // Assigning to a blocked user cannot be undone, so it asks first.
  await assign('laptop', 'gone');
  await question.getByRole('heading', { name: 'Revoke the certificate laptop?' }).waitFor();
  await auditState(page, options, 'owners-revoke');
  await question.getByRole('button', { name: 'Cancel' }).click();

  await page.getByRole('button', { name: 'Confirm as named' }).click();
  await question.getByText('olga').waitFor();
  await question.getByRole('button', { name: 'Confirm as named' }).click();
  await row(page, 'olga').waitFor({ state: 'detached' });

  await page.goto(new URL('/overview', options.link).href);
  assert.equal(await page.getByRole('link', { name: 'Assign owners' }).count(), 0);
  assert.deepEqual(errors, []);
});
