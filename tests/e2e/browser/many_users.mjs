// Audits the lists of people with `count` users, and turns their pages.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { row, signIn } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const { adminUrl, link, count } = options;
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  await signIn(page, link, '/overview');
  await auditState(page, options, `overview-with-${count}`);
  await page.goto(`${adminUrl}/users`);
  await page.getByText(`${count.toLocaleString('en')} users`, { exact: true }).waitFor();
  await auditState(page, options, `users-with-${count}`);
  if (count === 0) return;

  await page.getByRole('link', { name: 'Next page' }).click();
  await row(page, 'user0050').waitFor();
  assert.equal(await row(page, 'user0049').count(), 0);
  await assertWorksOnPhone(page);

  await page.goto(`${adminUrl}/downloads`);
  for (const number of [2, 3]) {
    await page.getByRole('link', { name: 'Next page' }).click();
    await page.waitForURL(new RegExp(`page=${number}`));
    await page.getByText(`Page ${number} of 3`).waitFor();
  }
  assert.equal(await page.getByRole('rowheader').count(), 20);
  await auditState(page, options, `devices-with-${count}`);
});

/** Sorts and searches on a small screen, which must show several users at once. */
async function assertWorksOnPhone(page) {
  const screen = { width: 360, height: 740 };
  await page.setViewportSize(screen);
  await page.getByRole('link', { name: 'Sort by User' }).click();
  await page.waitForURL(/sort=-user/);
  const fifth = await row(page, 'user1995').boundingBox();
  assert.ok(fifth.y + fifth.height <= screen.height, `the fifth user ends at ${fifth.y + fifth.height}`);

  await page.getByLabel('Search').fill('777');
  await page.getByRole('main').getByText('2 users', { exact: true }).waitFor();
  assert.deepEqual(await page.getByRole('rowheader').allInnerTexts(), ['user1777', 'user0777']);
}
