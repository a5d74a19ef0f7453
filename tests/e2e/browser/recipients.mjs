// The pages of recipients at a phone's width: the share page in every language, and all pages in
// German and Arabic. They have no accessibility violation, and load nothing from another host.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { newContext } from './chromium.mjs';
import { faults } from './page_audit.mjs';
import { runScenario } from './scenario.mjs';

const IMPACTS = ['minor', 'moderate', 'serious', 'critical'];
const IN_APP = 'Mozilla/5.0 (Linux; Android 14; wv) AppleWebKit/537.36 Chrome/130.0 Mobile Safari/537.36';

await runScenario(async (browser, options) => {
  const found = [];
  const phone = { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true };
  const shoot = (page, name) =>
    page.screenshot({ path: join(options.screenshots, `recipient-${name}.png`), fullPage: true });

  const open = async (more) => {
    const page = await (await newContext(browser, { ...phone, ...more })).newPage();
    page.on('request', (request) => {
      const url = request.url();
      if (!url.startsWith(options.publicUrl) && !/^(data|file):/.test(url)) found.push(url);
    });
    page.on('console', (message) => {
      if (message.text().includes('Content Security Policy')) found.push(message.text());
    });
    return page;
  };
  const audit = async (page, name) => {
    assert.ok(await page.locator('.site img').evaluate((logo) => logo.naturalWidth > 0), name);
    await shoot(page, name);
    found.push(...(await faults(page, IMPACTS)).map((fault) => `${name}: ${fault}`));
  };

  const page = await open({ locale: undefined });
  for (const language of options.languages) {
    await page.setExtraHTTPHeaders({ 'Accept-Language': language });
    await page.goto(options.shareUrl);
    assert.equal(await page.locator('html').getAttribute('lang'), language);
    await page.locator('summary').click();
    assert.equal(await page.locator('.address').innerText(), options.downloadUrl);
    const isWide = () => document.documentElement.scrollWidth > 360;
    assert.equal(await page.evaluate(isWide), false, language);
    await shoot(page, `share-${language}`);
  }

  for (const [locale, colorScheme] of [['de', 'dark'], ['ar', 'light']]) {
    const page = await open({ locale, colorScheme, userAgent: IN_APP });
    await page.goto(options.downloadUrl);
    await page.locator('summary').click();
    await audit(page, `in-app-${locale}`);
    const download = page.waitForEvent('download');
    await page.locator('form button').click();
    assert.equal((await download).suggestedFilename(), 'alice.ovpn');
    await audit(page, `download-${locale}`);
    await page.goto(options.deadUrl);
    assert.equal(await page.locator('main a').first().getAttribute('href'), 'tel:+4930123456');
    await audit(page, `dead-${locale}`);
    await page.goto(`${options.publicUrl}/openvpn-api/profile`);
    await audit(page, `paste-${locale}`);
  }

  const paper = await open({ viewport: { width: 800, height: 900 }, isMobile: false });
  await paper.goto(options.sheetUrl);
  await shoot(paper, 'sheet');
  found.push(...(await faults(paper)).map((fault) => `sheet: ${fault}`));
  assert.deepEqual(found, []);
});
