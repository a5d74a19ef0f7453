// Takes the manual's picture of a long list on a phone. xtask/screenshots.py passes the options as
// JSON on stdin.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { launch } from './chromium.mjs';
import { newPhone } from './company_account.mjs';
import { signIn } from './console.mjs';

const { link, directory } = JSON.parse(readFileSync(0, 'utf8'));
const browser = await launch();
try {
  const page = await newPhone(browser);
  await signIn(page, link);
  await page.screenshot({ path: join(directory, 'users-phone.png') });
} finally {
  await browser.close();
}
