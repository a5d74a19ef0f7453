// An admin loses jeton's answers, acts on pages that are out of date, and searches.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { close, confirm, make, row, signIn } from './console.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser)).newPage();
  await signIn(page, options.link);
  const visit = (path) => page.goto(`${options.adminUrl}${path}`);
  const button = (name) => page.getByRole('main').getByRole('button', { name });
  const post = async (path, data) => {
    const headers = { Authorization: `Bearer ${options.token}` };
    return (await page.request.post(`${options.adminUrl}/api/v1/${path}`, { headers, data })).json();
  };
  // jeton carries out the next requests for `path`, but the page gets no answer.
  const loseAnswer = (path, times = 1) => page.route(`**/api/v1/${path}`, (route) => route.fetch().then(() => route.abort()), { times });
  const steps = [addUsers, addDuringAnOutage, blockUsers, renewARevokedDevice, findAPastedLink, findACertificate];
  for (const step of steps) await step({ page, dialog: page.getByRole('dialog'), visit, button, post, loseAnswer });
});

async function addUsers({ dialog, button, loseAnswer }) {
  await loseAnswer('tokens');
  await button('Add user').click();
  await dialog.getByLabel('User name').fill('nora');
  await dialog.getByLabel('Email address').fill('nora@example.com');
  await dialog.getByRole('button', { name: 'Create' }).click();
  await dialog.getByText('accepted the email to nora@example.com').waitFor();
  await close(dialog);
}

// The second attempt shows the dialog's own link, and leaves alone the one that a colleague has made.
async function addDuringAnOutage({ dialog, button, post, loseAnswer }) {
  await loseAnswer('tokens', 2);
  await button('Add user').click();
  await dialog.getByLabel('User name').fill('otto');
  await dialog.getByRole('button', { name: 'Create' }).click();
  await dialog.getByText('The link of otto may or may not exist').waitFor();
  const other = await post('tokens', { user: 'otto' });
  assert.notEqual((await make(dialog)).shareUrl, other.share_url);
  await close(dialog);
}

async function blockUsers({ page, visit, loseAnswer }) {
  for (const [user, times] of [['ben', 1], ['cleo', 2]]) {
    await visit(`/users/${user}`);
    await loseAnswer(`users/${user}/blocked`, times);
    await confirm(page.getByRole('main'), /^block/i);
    await page.locator('#outcome').getByRole('heading', { name: user }).waitFor();
    await page.locator('main [data-task=unblock]').waitFor();
  }
}

async function renewARevokedDevice({ page, dialog, visit, button, post }) {
  await visit('/users/olga');
  await post('users/olga/settings', { email: 'olga@example.com' });
  await button(/^Renew/).click();
  await dialog.waitFor();
  assert.equal(await dialog.getByLabel(/^email to/i).inputValue(), 'olga@example.com');
  await post('devices/revocations', { device: 'olga', wait: 0 });
  await dialog.getByRole('button', { name: 'Create' }).click();
  await dialog.getByRole('alert').getByText(/revoked/).waitFor();
  await page.locator('main [data-task=renew]').waitFor({ state: 'detached' });
}

async function findAPastedLink({ page, dialog, visit, button, post }) {
  const { id, token, share_url: link } = await post('tokens', { user: 'olga', note: 'pasted' });
  await post('revocations', { token: id });
  const addresses = [];
  page.on('request', (request) => addresses.push(request.url()));
  await visit('/tokens');
  await page.getByLabel('Search').fill(link);
  await row(page, 'pasted').getByText('Revoked').waitFor();
  await page.waitForURL(`**/tokens?state=all&q=${id}`);
  assert.equal(await page.getByLabel('Search').inputValue(), id);

  await button('New Token URL').click();
  for (const [typed, error] of [[link, 'This is a link, not a user name'], ['Olga', 'Did you mean olga?']]) {
    await dialog.getByLabel('Who is the link for?').fill(typed);
    await page.keyboard.press('Enter');
    await dialog.getByText(error).waitFor();
  }
  assert.deepEqual(addresses.filter((address) => address.includes(token.slice(0, 40))), []);
}

async function findACertificate({ page, visit, post }) {
  await post('devices/owners', { assignments: [{ device: 'client7', user: 'otto' }] });
  await visit('/users');
  await page.getByLabel('Search').fill('client7');
  await page.waitForURL(/q=client7/);
  assert.deepEqual(await page.getByRole('rowheader').allInnerTexts(), ['otto']);
}
