// A user with a limit of one device adds, renames, replaces and revokes it. An operator signs in.
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { addDevice, download, newPhone, signInAs } from './company_account.mjs';
import { runScenario } from './scenario.mjs';

// jeton repeats a failed handshake after 5, 10 and 20 seconds.
const VERDICT_WITHIN_MS = 60_000;

await runScenario(async (browser, options) => {
  const secrets = new Set();
  for (const journey of [manageDevices, operate]) {
    const page = await newPhone(browser, { javaScriptEnabled: journey === operate });
    page.on('request', (request) => secrets.add(request.url().match(/(code=|\/t\/)([\w-]+)/)?.[2]));
    await journey(page, options);
    const cookies = await page.context().cookies();
    for (const cookie of cookies.filter(({ name }) => name.includes('jeton'))) {
      // Only the admin pages use plain HTTP.
      assert.ok((cookie.secure || journey === operate) && cookie.httpOnly, cookie.name);
      if (!cookie.name.includes('download')) secrets.add(cookie.value);
    }
    await page.context().close();
  }
  writeFileSync(join(options.directory, 'secrets'), [...secrets].join('\n'));
});

/** Waits until the test has looked at the tunnels. */
async function pause({ directory }, step) {
  console.log(`paused: ${step}`);
  while (!existsSync(join(directory, step))) await setTimeout(20);
}

/** Opens a form of the device, and sends it. */
async function change(page, action, label) {
  const form = page.locator('details').filter({ has: page.getByText(action, { exact: true }) });
  await form.locator('summary').click();
  if (label) await form.getByRole('textbox').fill(label);
  await form.getByRole('button').click();
}

async function manageDevices(page, options) {
  const labels = () => page.locator('.device h2').allTextContents();
  await page.goto(options.publicUrl);
  await signInAs(page, 'rtyler');
  await page.getByText('Signed in as rtyler').waitFor();
  await addDevice(page, 'phone', join(options.directory, 'old.ovpn'));
  assert.deepEqual(await labels(), ['phone']);
  await pause(options, 'added');

  await change(page, 'Rename', '<b>old</b> phone');
  await page.getByRole('status').waitFor();
  assert.deepEqual(await labels(), ['<b>old</b> phone']);
  await page.getByText('You have reached your limit').waitFor();
  assert.equal(await page.getByRole('button', { name: 'Add this device' }).count(), 0);
  await change(page, 'Replace', 'new phone');
  await page.waitForURL(/\/t\//);
  await pause(options, 'offered');
  await download(page, join(options.directory, 'new.ovpn'));
  assert.deepEqual(await labels(), ['new phone']);
  await pause(options, 'replaced');

  await change(page, 'Revoke');
  // A busy machine may not finish the handshake in time. The page judges again when it is reloaded.
  const verdict = page.getByText(/The device is revoked|revocation is recorded/);
  const deadline = Date.now() + VERDICT_WITHIN_MS;
  while ((await verdict.innerText()).includes('recorded') && Date.now() < deadline) {
    await setTimeout(500);
    await page.reload();
  }
  assert.match(await verdict.innerText(), /The device is revoked/);
  assert.deepEqual(await labels(), []);
  await pause(options, 'revoked');
}

async function operate(page, { adminUrl }) {
  await page.goto(`${adminUrl}/sign-in`);
  await signInAs(page, 'dwho');
  await page.waitForURL(/\/overview$/);
  assert.match(await page.locator('header').first().textContent(), /dwho/);
  await page.goto(`${adminUrl}/users/rtyler`);
  await page.getByText('new phone').first().waitFor();
}
