// A signed-in user replaces a device and goes back. She then asks for another, and signs out.
import assert from 'node:assert/strict';
import { fetchProfile, newPhone } from './company_account.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, { publicUrl, cookie }) => {
  const page = await newPhone(browser);
  await page.context().addCookies([{ ...cookie, url: publicUrl }]);
  await page.goto(`${publicUrl}/account`);
  await page.getByText('Replace', { exact: true }).click();
  await page.getByRole('button', { name: 'Get the new profile' }).click();
  await page.waitForURL(/\/t\//);
  const usedLink = page.url();
  const profile = await fetchProfile(page);
  await page.goBack();
  assert.equal(await fetchProfile(page, 'link'), profile);

  await page.getByRole('link', { name: 'Show my devices' }).click();
  await page.getByRole('button', { name: 'Add this device' }).click();
  await page.getByRole('link', { name: 'Show my devices' }).click();
  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.getByText('You are signed out').waitFor();
  while (!page.url().includes('/t/')) await page.goBack();
  const refusal = page.getByRole('heading', { name: 'This link was revoked' });
  await refusal.waitFor();
  await page.goto(usedLink);
  await refusal.waitFor();
});
