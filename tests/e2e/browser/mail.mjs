// Audits the mails as mailpit shows them, follows the German one to its profile, and mails a link
// from the admin page, which it prints.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { newContext } from './chromium.mjs';
import { close, make, openDialog, signIn } from './console.mjs';
import { faults } from './page_audit.mjs';
import { collectErrors, runScenario } from './scenario.mjs';

const ALL = ['minor', 'moderate', 'serious', 'critical'];

await runScenario(async (browser, options) => {
  const viewport = { width: 360, height: 740 };
  // The policies of the pages would block axe.
  const phone = await newContext(browser, { viewport, locale: 'de-DE', bypassCSP: true });
  const origins = new Set();
  phone.on('request', (request) => origins.add(new URL(request.url()).origin));
  const page = await phone.newPage();
  for (const [language, url] of Object.entries(options.mails)) {
    await page.goto(url);
    assert.equal(await page.locator('img').evaluate((logo) => logo.naturalWidth), 120);
    await audit(page, `mail-${language}`, options, ALL);
  }
  await download(page, options);
  origins.delete('null');
  assert.deepEqual([...origins].sort(), [options.mailpit, options.publicUrl]);
  await mailFromAdminPage(browser, options);
});

async function audit(page, name, { screenshots }, impacts) {
  const backgrounds = new Set();
  for (const colorScheme of ['light', 'dark']) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: join(screenshots, `${name}-${colorScheme}.png`), fullPage: true });
    assert.deepEqual(await faults(page, impacts), [], `${name}, ${colorScheme}`);
    backgrounds.add(await page.evaluate(() => getComputedStyle(document.body).backgroundColor));
  }
  assert.equal(backgrounds.size, 2, `${name} has a dark mode`);
}

async function download(page, options) {
  await page.goto(options.mails.de);
  await page.getByRole('link', { name: 'VPN einrichten' }).click();
  await page.waitForURL(/\/t\//);
  assert.equal(await page.locator('html').getAttribute('lang'), 'de');
  await page.getByText('Example Ltd').first().waitFor();
  await audit(page, 'mail-de-page', options, ALL);
  const saved = page.waitForEvent('download');
  await page.locator('form[method=post] button').first().click();
  await (await saved).saveAs(options.profile);
}

async function mailFromAdminPage(browser, options) {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  const errors = collectErrors(page);
  await signIn(page, options.link);
  const dialog = await openDialog(page, 'bob');
  await dialog.getByLabel('Email to').fill('b@example.com');
  await dialog.getByLabel('Language').selectOption({ label: 'Japanese' });
  await audit(page, 'mail-dialog', options);
  const { shareUrl } = await make(dialog);
  await dialog.getByText('accepted the email to b@example.com').waitFor();
  await page.screenshot({ path: join(options.screenshots, 'mail-dialog-sent.png') });
  await close(dialog);

  await fetch(`${options.mailpit}/api/v1/chaos`, {
    method: 'PUT',
    body: JSON.stringify({ Recipient: { ErrorCode: 550, Probability: 100 } }),
  });
  await openDialog(page, 'bob');
  await dialog.getByLabel('Email to').fill('c@example.com');
  await make(dialog);
  await dialog.getByRole('alert').filter({ hasText: /not emailed.*550/ }).waitFor();
  await page.screenshot({ path: join(options.screenshots, 'mail-dialog-failed.png') });
  assert.deepEqual(errors, []);
  console.log(shareUrl);
}
