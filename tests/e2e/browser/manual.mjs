// Takes the pictures of the manual. xtask/screenshots.py passes the options as JSON on stdin.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { devices } from 'playwright-core';
import { launch, newContext } from './chromium.mjs';
import { make, openDialog, signIn } from './console.mjs';

const MARGIN = 16;
const options = JSON.parse(readFileSync(0, 'utf8'));

/** Saves the page from its top to the end of the last element that `selector` finds. */
async function save(page, name, selector) {
  const box = await page.locator(selector).last().boundingBox();
  // For a picture of the full page, Chromium would stop emulating the touch screen of a phone.
  const usual = page.viewportSize();
  await page.setViewportSize({ ...usual, height: Math.ceil(box.y + box.height + MARGIN) });
  await page.screenshot({ path: join(options.directory, `${name}.png`) });
  await page.setViewportSize(usual);
}

const browser = await launch();
try {
  const open = async (settings) => (await newContext(browser, settings)).newPage();

  const phone = await open({ ...devices['Pixel 7'], deviceScaleFactor: 1 });
  await phone.goto(options.shareUrl);
  await save(phone, 'share', 'footer');

  const desktop = await open({ viewport: { width: 1280, height: 700 } });
  await signIn(desktop, options.link, '/overview');
  await save(desktop, 'overview', '.cards');
  await desktop.goto(`${options.adminUrl}/users/dave`);
  await save(desktop, 'user', 'table');
  for (const name of ['users', 'tokens', 'downloads']) {
    await desktop.goto(`${options.adminUrl}/${name}`);
    await save(desktop, name, 'table');
  }

  await desktop.goto(`${options.adminUrl}/users`);
  const dialog = await openDialog(desktop, 'grace');
  await make(dialog);
  await dialog.screenshot({ path: join(options.directory, 'new-link.png') });

  const paper = await open({ viewport: { width: 794, height: 700 } });
  await paper.goto(options.sheet);
  await save(paper, 'sheet', 'article');
} finally {
  await browser.close();
}
