// Assigns the certificates client1, client2, laptop and olga, beginning at the task on the overview.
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
  assert.equal(await page.getByText('no problems').count(), 0);
  await page.getByRole('link', { name: 'Assign owners' }).click();
  await auditState(page, options, 'owners-unassigned');

  await row(page, 'client1').getByRole('button', { name: 'Assign' }).click();
  await form.getByText(/^Issued .* No connection is known/).waitFor();
  assert.equal(await form.locator('datalist option[value="mira.holt"]').count(), 1);
  await form.getByRole('button', { name: 'Cancel' }).click();

  await assign('client2', 'mira.hotl');
  await question.getByRole('button', { name: 'Assign to mira.holt instead' }).waitFor();
  await auditState(page, options, 'owners-near');
  await question.getByRole('button', { name: 'Assign to mira.holt instead' }).click();
  await row(page, 'client2').waitFor({ state: 'detached' });

  await assign('client1', 'anna');
  await row(page, 'client1').waitFor({ state: 'detached' });

  // Assigning to a blocked user cannot be undone, so it asks first.
  await assign('laptop', 'gone');
  await question.getByRole('heading', { name: 'Revoke the certificate laptop?' }).waitFor();
  await auditState(page, options, 'owners-revoke');
  await question.getByRole('button', { name: 'Cancel' }).click();

  // The button covers only the certificates that the search has found.
  for (const [search, name] of [['olga', 'olga'], ['', 'laptop']]) {
    await page.getByRole('searchbox').fill(search);
    await page.getByRole('region', { name: 'List of devices' }).getByText('1 device', { exact: true }).waitFor();
    await row(page, name).waitFor();
    await page.getByRole('button', { name: 'Confirm as named' }).click();
    await question.getByRole('heading', { name: 'Assign 1 certificate as named?' }).waitFor();
    assert.match(await question.innerText(), new RegExp(`Not invited.*:\\s+${name}`));
    await question.getByRole('button', { name: 'Confirm as named' }).click();
    await row(page, name).waitFor({ state: 'detached' });
  }

  await page.goto(new URL('/overview', options.link).href);
  assert.equal(await page.getByRole('link', { name: 'Assign owners' }).count(), 0);
  assert.deepEqual(errors, []);
});
