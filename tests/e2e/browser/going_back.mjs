// A recipient downloads a profile, goes back, and opens the link again. The first link has one use,
// and the second has three.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { fetchProfile, newPhone } from './company_account.mjs';
import { auditState } from './page_audit.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const [once, thrice] = options.shareUrls;
  const page = await newPhone(browser, { bypassCSP: true });
  const profiles = new Map();
  for (const link of options.shareUrls) {
    await page.goto(link);
    profiles.set(link, await fetchProfile(page));
    await page.goBack();
    assert.doesNotMatch(await page.getByRole('heading', { level: 1 }).innerText(), /used up/);
    assert.equal(await fetchProfile(page, 'link'), profiles.get(link));
  }

  await page.goto(thrice);
  await auditState(page, options, 'back-with-uses');
  await page.getByText('Each import or download spends one use').waitFor();
  const saved = page.waitForEvent('download');
  await page.getByRole('button', { name: 'Download for another device' }).click();
  assert.notEqual(await readFile(await (await saved).path(), 'utf8'), profiles.get(thrice));
  await page.goto(once);
  await auditState(page, options, 'back-without-uses');
  assert.equal(await fetchProfile(page, 'link'), profiles.get(once));

  const other = await newPhone(browser, { bypassCSP: true });
  await other.goto(once);
  await other.getByRole('heading', { name: 'This link is used up' }).waitFor();
  await other.getByText('If you have downloaded the file, it still works').waitFor();
  await auditState(other, options, 'used-up');
});
