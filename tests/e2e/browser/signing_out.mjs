// A signed-in user replaces a device and goes back. She then asks for another, loses her session,
// signs in again, and signs out.
import assert from 'node:assert/strict';
import { fetchProfile, newPhone } from './company_account.mjs';
import { auditState } from './page_audit.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const { publicUrl } = options;
  const [first, second] = options.cookies.map((cookie) => ({ ...cookie, url: publicUrl }));
  const page = await newPhone(browser, { bypassCSP: true });
  await page.context().addCookies([first]);
  await page.goto(`${publicUrl}/account`);
  await page.getByText('Replace', { exact: true }).click();
  await page.getByRole('button', { name: 'Get the new profile' }).click();
  await page.waitForURL(/\/t\//);
  const usedLink = page.url();
  await page.getByText(/This link replaces the device phone \(alice\./).waitFor();
  await auditState(page, options, 'replace-link');
  const profile = await fetchProfile(page);
  await page.goBack();
  assert.equal(await fetchProfile(page, 'link'), profile);

  const other = await newPhone(browser, { bypassCSP: true });
  await other.goto(usedLink);
  await other.getByText('show your devices and choose').waitFor();
  await other.getByRole('link', { name: 'Show my devices' }).waitFor();
  await auditState(other, options, 'replace-link-used');

  await page.getByRole('link', { name: 'Show my devices' }).click();
  await page.getByRole('button', { name: 'Add this device' }).click();
  await page.waitForURL(/\/t\//);
  await page.context().addCookies([second]);
  await page.getByRole('link', { name: 'Show my devices' }).click();
  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.getByText('You are signed out').waitFor();
  while (!page.url().includes('/t/')) await page.goBack();
  const refusal = page.getByRole('heading', { name: 'This link was revoked' });
  await refusal.waitFor();
  await page.goto(usedLink);
  await refusal.waitFor();
});
