// An operator revokes a lost phone whose older profile is from the PKI, which only an admin may revoke.
import assert from 'node:assert/strict';
import { newContext } from './chromium.mjs';
import { confirm, outcome, row, signIn } from './console.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, { adminUrl, operator }) => {
  const page = await (await newContext(browser)).newPage();
  await signIn(page, `${adminUrl}/sign-in#${operator}`, '/downloads');
  await confirm(row(page, 'mira').filter({ hasNotText: 'Replaced' }), /^revoke/i);
  const verdict = await outcome(page);
  assert.match(await verdict.innerText(), /older profile mira\.pki.*Ask an admin/s);
  assert.deepEqual(await verdict.getByRole('button').allTextContents(), ['Check again', 'Done']);
});
