// An admin adds dora, edits her settings, and blocks users. erik and finn have a device from jeton,
// and mira has a certificate of the PKI.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { block, close, make, outcome, row, signIn, unblock } from './console.mjs';
import { auditState } from './page_audit.mjs';
import { collectErrors, runScenario } from './scenario.mjs';

const YEAR = new Date().getFullYear() + 2;
const IPHONE = 'Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Safari/604.1';
const KINDS = /profile type|user-locked|autologin/i;

await runScenario(async (browser, options) => {
  const page = await (await newContext(browser, { bypassCSP: true })).newPage();
  const errors = collectErrors(page);
  await signIn(page, options.link, '/overview');
  await addUser(page, options);
  await search(page);
  await editUser(page, options);
  await assertViewerSeesNoAddress(page, options);
  await blockWithEachAnswer(page, options);
  await blockWithAWayIn(page, options);
  await compareStaff(page, options);
  assert.deepEqual(errors, []);
});

async function addUser(page, options) {
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: 'Add user' }).click();
  // A pasted name stands for its address, which this answer shows as taken.
  await page.route(/related=anna%40example\.com$/, (route) => route.fulfill({ json: { users: [{ user: 'anna@example.com' }] } }));
  await dialog.getByLabel('User name').fill('Anna Holt <anna@example.com>');
  await page.keyboard.press('Enter');
  await dialog.getByText('The user anna@example.com already exists').waitFor();

  await dialog.getByLabel('User name').fill('Mira');
  await page.keyboard.press('Enter');
  await dialog.getByText('The user mira already exists').waitFor();
  assert.equal(await dialog.locator('input:visible').count(), 2);
  await auditState(page, options, 'add-user');

  await dialog.getByLabel('Email address').fill('d@example.com');
  await dialog.getByText('More options').click();
  assert.doesNotMatch(await dialog.innerText(), KINDS);
  await auditState(page, options, 'add-user-options');

  await dialog.getByLabel('User name').fill('dora');
  await dialog.getByLabel('Last day').fill(`${YEAR}-01-31`);
  const { downloadUrl } = await make(dialog, { note: 'phone' });
  await close(dialog);
  const invited = page.getByRole('region', { name: /^invited/i }).getByRole('link', { name: 'dora' });
  await invited.waitFor();

  assert.ok((await page.request.get(downloadUrl, { headers: { 'User-Agent': IPHONE } })).ok());
  await page.getByRole('button', { name: 'Refresh' }).click();
  await invited.waitFor({ state: 'hidden' });
}

async function search(page) {
  await page.getByRole('link', { name: 'Users', exact: true }).click();
  await page.waitForURL(/users$/);
  await page.getByLabel('Search').fill('dor');
  await row(page, 'erik').waitFor({ state: 'hidden' });
  assert.deepEqual(await page.getByRole('rowheader').allInnerTexts(), ['dora\nd@example.com']);
  assert.equal(await page.getByRole('switch').count(), 0, 'without passwords, autologin is no column');
}

async function editUser(page, options) {
  const dialog = page.getByRole('dialog');
  await page.getByRole('link', { name: 'dora' }).click();
  await page.getByText(`31 Jan ${YEAR}, 24:00 CET`).first().waitFor();
  await row(page, 'iOS').getByRole('button', { name: /^label/i }).click();
  await dialog.getByRole('textbox').fill('work phone');
  await page.keyboard.press('Enter');
  await row(page, 'work phone').waitFor();

  await page.getByRole('button', { name: 'Edit settings' }).click();
  assert.equal(await dialog.getByLabel('Last day').inputValue(), `${YEAR}-01-31`);
  await dialog.getByLabel('Last day').fill(`${YEAR}-06-30`);
  assert.equal(await dialog.getByLabel('Email address').inputValue(), 'd@example.com');
  await dialog.getByLabel('Email address').fill('dora@example.com');
  await auditState(page, options, 'settings');
  await dialog.getByRole('button', { name: 'Save' }).click();
  await dialog.getByText('need a new link').waitFor();
  await close(dialog);
  await page.locator(`time[datetime="${YEAR}-06-30T22:00:00Z"]`).first().waitFor();
  await page.getByText('dora@example.com').waitFor();
  await auditState(page, options, 'user');
  for (const path of ['users/dora', 'downloads', 'tokens?state=all', 'activity']) {
    await page.goto(`${options.adminUrl}/${path}`);
    assert.doesNotMatch(await page.getByRole('main').innerText(), KINDS, path);
  }
}

async function assertViewerSeesNoAddress(page, { adminUrl, viewer }) {
  for (const path of ['overview', 'users', 'users/dora', 'downloads', 'activity']) {
    const headers = { Authorization: `Bearer ${viewer}` };
    const html = await (await page.request.get(`${adminUrl}/${path}`, { headers })).text();
    assert.ok(html.includes('dora') && !html.includes('dora@'), path);
  }
}

/** Stands in for the second answer of the service, since no VPN server runs here. */
function answerWith(page, verdict) {
  const json = { verdicts: [{ open_ways: [], doubts: [], ...verdict }] };
  return page.route('**/api/v1/verdicts', (route) => route.fulfill({ json }));
}

/** Makes the first answer to a block `unchecked`, because the page asks no further after `out`. */
function doubtAtFirst(page) {
  return page.route('**/api/v1/users/erik/blocked', async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, json: { ...(await response.json()), verdict: 'unchecked' } });
  });
}

async function blockWithEachAnswer(page, { adminUrl }) {
  await page.goto(`${adminUrl}/users`);
  await doubtAtFirst(page);
  const ways = [{ cause: 'old CRL', remedy: 'restart' }];
  for (const [verdict, expected] of [
    [{ verdict: 'open', summary: 'erik is in', open_ways: ways }, /^erik is in\s+Still open.*old CRL.*restart/is],
    [{ verdict: 'unchecked', summary: 'erik may be in', doubts: ['no socket'] }, /^erik may be in\s+Not checked.*no socket/is],
    [{ verdict: 'out', summary: 'erik is out' }, /^erik can no longer connect\s+erik is out\.\s+\w+\s*$/],
  ]) {
    await answerWith(page, verdict);
    const dialog = await block(page, 'erik');
    assert.match(await dialog.innerText(), expected);
    await close(dialog);
    await unblock(page);
  }
  await page.unrouteAll();
}

/** Asserts that the way in comes first. */
async function blockWithAWayIn(page, options) {
  const dialog = await block(page, 'mira');
  assert.match(await dialog.innerText(), /^mira can STILL connect\s+Still open.*What to do/s);
  await auditState(page, options, 'block-with-a-way-in');
  await close(dialog);
  await page.getByRole('link', { name: 'Activity of mira' }).click();
  await row(page, 'olga blocked mira').waitFor();

  for (const path of ['users/mira', 'overview']) {
    await page.goto(`${options.adminUrl}/${path}`);
    await page.getByText(/^Error: .*mira/).first().waitFor();
  }
  await auditState(page, options, 'overview-with-a-fault');
}

async function compareStaff(page, options) {
  const dialog = page.getByRole('dialog');
  const compare = async (names) => {
    await dialog.getByLabel('User names').fill(names);
    await dialog.getByRole('button', { name: 'Compare' }).click();
  };
  await page.goto(`${options.adminUrl}/users`);
  await page.getByRole('button', { name: 'Compare with staff list' }).click();
  await compare('CORP\\dora');
  await dialog.getByText('if your VPN users have no domain').waitFor();
  await compare('someone');
  await dialog.getByText('the list names only 0 of').waitFor();
  await dialog.getByRole('link', { name: 'finn' }).waitFor();
  await auditState(page, options, 'staff-list');

  await compare('"dora"\n Erik \n');
  await dialog.getByLabel('Is the first line').selectOption('user');
  await dialog.getByRole('button', { name: 'Compare' }).click();
  await dialog.getByRole('button', { name: 'Block 1 user' }).waitFor();

  // A last day from elsewhere spares finn, although the open plan blocks him.
  const headers = { Authorization: `Bearer ${options.token}` };
  const setLastDay = (until) => page.request.post(`${options.adminUrl}/api/v1/users/finn/settings`, { headers, data: { until } });
  await setLastDay(`${YEAR}-01-31T23:00:00Z`);
  await dialog.getByRole('button', { name: 'Block 1 user' }).click();
  await dialog.getByText(`finn: has never been in the list, and has access until 31 Jan ${YEAR}, 24:00 CET`).waitFor();
  await setLastDay(null);

  // jeton has remembered that dora was on the confirmed list.
  await dialog.getByRole('button', { name: 'Back to the list' }).click();
  await compare('user\nerik\nfinn\n');
  await dialog.getByText(/^Unchanged until you decide:\s*dora: not in the list, but has access until/).waitFor();
  await page.keyboard.press('Escape');

  await page.getByRole('button', { name: 'Compare with staff list' }).click();
  await compare('user\ndora\nerik\nfnin\n');
  await dialog.getByText(/^Unchanged until you decide:\s*finn: not in the list, but fnin may be a typo/).waitFor();
  await page.keyboard.press('Escape');

  await page.getByRole('button', { name: 'Compare with staff list' }).click();
  await compare('user,team\ndora,IT\nerik,IT\n,Sales\n');
  await dialog.getByText('finn: not in the list, but line 4 has no readable name').waitFor();
  await page.keyboard.press('Escape');

  await page.getByRole('button', { name: 'Compare with staff list' }).click();
  await compare('Login\tCDI\tStatut\tMotif\ndora\t1\tActif\t\nErik\t0\tSorti\tCongé\nFinn\t1\tSorti\t\n');
  await dialog.getByLabel('Which column says who has left?').selectOption({ label: 'Statut' });
  await dialog.getByLabel('"Actif"').selectOption('active');
  await dialog.getByLabel('"Sorti"').selectOption('leaving');
  await auditState(page, options, 'staff-question');
  await dialog.getByRole('button', { name: 'Compare' }).click();
  await dialog.getByText(/^Blocked before, but not known to be out:\s*mira$/).waitFor();
  await dialog.getByText('finn: Statut is Sorti (line 4)').waitFor();
  await dialog.getByText('erik: Statut is Sorti, but Motif is Congé (line 3)').waitFor();
  await auditState(page, options, 'staff-plan');

  // Cancel keeps the list and the answers.
  await dialog.getByRole('button', { name: 'Cancel' }).click();
  await page.getByRole('button', { name: 'Compare with staff list' }).click();
  await dialog.getByRole('button', { name: 'Compare' }).click();
  await dialog.getByRole('button', { name: 'Block 1 user' }).click();
  const result = await outcome(page);
  assert.match(await result.innerText(), /mira can STILL connect/);
  await close(result);
  await row(page, 'finn').getByText('Blocked', { exact: true }).waitFor();
}
