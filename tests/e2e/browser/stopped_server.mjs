// Stops and starts a real VPN server while two pages are open, and presses only Refresh.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { newContext, TIMEOUT_MS } from './chromium.mjs';
import { refresh, signIn } from './console.mjs';
import { runScenario } from './scenario.mjs';

await runScenario(async (browser, { link, serverPid, serverArguments }) => {
  const context = await newContext(browser);
  const [overview, users] = [await context.newPage(), await context.newPage()];
  await signIn(overview, link, '/overview');
  await users.goto(new URL('/users?q=mi', link).href);

  const alarms = (page) => page.getByRole('main').getByText(/Needs attention.*not running/).count();
  const refreshUntil = async (count) => {
    // The service notices the change a moment later.
    for (const started = performance.now(); (await alarms(overview)) !== count; await refresh(overview)) {
      assert.ok(performance.now() - started < TIMEOUT_MS, `${count} alarms`);
    }
    await refresh(users);
    assert.equal(await alarms(users), count);
    assert.equal(await users.getByLabel('Search').inputValue(), 'mi');
  };

  assert.equal(await alarms(overview), 0);
  process.kill(serverPid);
  await refreshUntil(1);
  assert.equal(await overview.getByText('no problems').count(), 0);
  const server = spawn('openvpn', serverArguments, { stdio: 'ignore' });
  try {
    await refreshUntil(0);
  } finally {
    server.kill();
  }
});
