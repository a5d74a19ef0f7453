// Downloads that go wrong. Each of the two pairs of links has one with one use and one with three.
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { fetchProfile, newPhone } from './company_account.mjs';
import { runScenario } from './scenario.mjs';

const heading = (page) => page.getByRole('heading', { level: 1 }).innerText();
const freeButton = (page) => page.getByRole('link', { name: 'Download the file again' });

/** Presses the button of the open page, and cuts the download before it reaches jeton. */
async function cutDownload(page) {
  await page.route('**/profile.ovpn', (route) => route.abort('connectionreset'), { times: 1 });
  const failed = page.waitForEvent('requestfailed', (request) => request.url().endsWith('.ovpn'));
  await page.getByRole('button', { name: 'Download the file' }).click();
  await failed;
  await page.waitForURL(/^chrome-error:/).catch(() => {});
}

/** Makes the browser's download `seconds` older. Its ID has the time after two bytes. */
async function backdateDownload(page, seconds) {
  const [cookie] = await page.context().cookies();
  const madeAt = (parseInt(cookie.value.slice(4, 12), 16) - seconds).toString(16);
  const value = cookie.value.slice(0, 4) + madeAt + cookie.value.slice(12);
  await page.context().addCookies([{ ...cookie, value }]);
}

async function pressesTooLate(browser, link, lastHeading) {
  const page = await newPhone(browser);
  await page.goto(link);
  await cutDownload(page);
  await backdateDownload(page, 95);
  await page.goto(link);
  await fetchProfile(page);

  await page.goto(link);
  const seconds = Number((await page.getByRole('main').innerText()).match(/ends in (\d+) second/)[1]);
  assert.ok(seconds <= 25, `${seconds} seconds`);
  await setTimeout(seconds * 1000);
  page.on('download', () => assert.fail('a late repeat has delivered a profile'));
  await Promise.all([page.waitForEvent('load'), freeButton(page).click()]);
  await page.getByText('The offer to repeat the download has ended.').waitFor();
  for (const onward of await page.getByRole('link', { name: 'Continue' }).all()) {
    await onward.click();
    await page.waitForURL(link);
  }
  assert.match(await heading(page), lastHeading);
  assert.equal(await freeButton(page).count(), 0);
}

async function isBeatenElsewhere(browser, link, lastHeading) {
  const [page, other] = [await newPhone(browser), await newPhone(browser)];
  await page.goto(link);
  await cutDownload(page);
  await other.goto(link);
  await fetchProfile(other);

  await page.goBack();
  assert.equal(page.url(), link);
  assert.match(await heading(page), lastHeading);
  assert.equal(await freeButton(page).count(), 0);
}

await runScenario(async (browser, { late, cut }) => {
  const headings = [/used up/, /VPN profile for/];
  await Promise.all(late.map((link, at) => pressesTooLate(browser, link, headings[at])));
  for (const [at, link] of cut.entries()) await isBeatenElsewhere(browser, link, headings[at]);
});
