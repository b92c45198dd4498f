/** The console of a node with users requires a login, and has no buttons for actions that the user may not take. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Browser } from 'playwright-core';
import t from 'tap';
import type { Test } from 'tap';

import { connect } from '@lockstep/client';

import { freePorts } from '../../harness/free-ports.ts';
import { ProgramRun } from '../../harness/program-runs.ts';
import { looks, OpenConsole, startBrowser } from './open-console.ts';

/** Starts a node with two users: ann may use the shop's queues, and kim has all permissions. */
async function startWithUsers(
  t: Test,
  operatorsOnly = false,
): Promise<{ browser: Browser; adminPort: number; stompPort: number }> {
  const passwd = new ProgramRun(['passwd', 'ann', '--password', 'secret']);
  const password = (await passwd.ended).stdout.trim();
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-login-'));
  const config = join(directory, 'lockstep.yaml');
  const [stompPort = 0] = await freePorts(1);
  const settings = {
    data: 'data',
    listeners: [{ stomp: stompPort }],
    admin: { listen: '127.0.0.1:0', operatorsOnly },
    users: [
      { name: 'ann', password, groups: ['shop', 'everybody-who-may-read-the-newsletters'] },
      { name: 'kim', password, groups: ['operators'] },
    ],
    permissions: [
      { match: '/queue/orders.>', read: ['shop'], write: ['shop'] },
      { match: '/queue/a.queue.with.a.name.that.is.longer.than.the.screen.of.a.phone', read: ['shop'] },
      { match: '/topic/news', read: ['shop'] },
      { match: '>', read: ['operators'], write: ['operators'], admin: ['operators'] },
    ],
  };
  await writeFile(config, JSON.stringify(settings));
  const node = new ProgramRun(['start', '--config', config]);
  const browser = await startBrowser();
  t.teardown(async () => {
    await browser.close();
    node.child.kill('SIGKILL');
    await node.ended;
    await rm(directory, { recursive: true, force: true });
  });
  const { admin } = JSON.parse(await node.line(/"msg":"ready"/)) as { readonly admin: string };
  await node.line(/"role":"master"/);
  return { browser, stompPort, adminPort: Number(admin.split(':')[1]) };
}

async function logIn(opened: OpenConsole, user: string, passcode: string): Promise<void> {
  await opened.page.getByLabel('User').fill(user);
  await opened.page.getByLabel('Passcode').fill(passcode);
  await opened.press('Log in');
}

t.test('a user can log in and out, and sees only the buttons that the permissions allow', async (t) => {
  const { browser, adminPort, stompPort } = await startWithUsers(t);
  const opened = await OpenConsole.at(browser, { adminPort });
  const { page } = opened;
  await logIn(opened, 'ann', 'wrong');
  await page.getByRole('alert').getByText('no user ann with this passcode').waitFor();
  t.same(await opened.accessibilityProblems(), []);
  await logIn(opened, 'ann', 'secret');
  await page.getByRole('heading', { name: 'Overview' }).waitFor();
  await page.getByText('Messages per second').waitFor();

  const client = await connect(`tcp://ann:secret@127.0.0.1:${stompPort}`, { connectTimeoutMs: Infinity });
  await client.send('/queue/orders', 'an order');
  for (const [place, text, buttons] of [
    ['nodes', 'master', []],
    ['queues', 'orders', ['Send a message…']],
    ['connections', '127.0.0.1:', []],
    ['queue/orders', 'an order', ['Send…']],
    ['topic/news', 'Subscribers', []],
  ] as const) {
    await opened.go(place);
    await page.getByRole('main').getByText(text).first().waitFor();
    t.same(await page.getByRole('button', { name: /…/ }).allInnerTexts(), buttons, place);
  }
  await client.close();
  t.equal(await page.getByRole('link', { name: /^(Users|Permissions|Policies|Revisions)$/ }).count(), 0);

  await page.route('**/api/v1/session', (route) => route.abort());
  await opened.press('Log out');
  await page.getByRole('alert').getByText('You are still logged in: this node does not answer').waitFor();
  await page.unroute('**/api/v1/session');
  await opened.press('Log out');
  await page.getByLabel('Passcode').waitFor();
  // The node ends the event stream with the session, which may be before the page has reloaded.
  const refused = opened.browserErrors.filter((text) => !/status of 40[13]|INCOMPLETE_CHUNKED|ERR_FAILED/.test(text));
  t.same(refused, [], 'the only errors are about refused requests');
});

t.test(
  'with operatorsOnly, others learn why they are refused; the users page is accessible and fits all windows',
  async (t) => {
    const { browser, adminPort } = await startWithUsers(t, true);
    const refused = await OpenConsole.at(browser, { adminPort });
    await logIn(refused, 'ann', 'secret');
    await refused.page.getByRole('alert').getByText('user ann has neither admin nor watch permission').waitFor();
    await refused.close();
    for (const [look, options] of Object.entries(looks)) {
      const opened = await OpenConsole.at(browser, { adminPort }, options);
      await logIn(opened, 'kim', 'secret');
      await opened.page.getByText('Messages per second').waitFor();
      await opened.go('users');
      await opened.page.getByText('everybody-who-may-read-the-newsletters').first().waitFor();
      t.same(await opened.accessibilityProblems(), [], `${look}: no accessibility problems`);
      t.equal(await opened.overflow(), 0, `${look}: the page fits the window`);
      await opened.close();
    }
  },
);
