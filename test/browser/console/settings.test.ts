/** An administrator changes users, permissions and policies in the console of a slave. */
import { createHash } from 'node:crypto';

import type { Page } from 'playwright-core';
import t from 'tap';

import type { SettingsView } from '@lockstep/api';
import { connect } from '@lockstep/client';

import { ProcessCluster } from '../../harness/process-cluster.ts';
import { until } from '../../harness/until.ts';
import { looks, OpenConsole, startBrowser } from './open-console.ts';

t.setTimeout(0);

const launch = { variables: { LOCKSTEP_USERS: 'rescue:secret:ops' } };
const cluster = await ProcessCluster.start({ nodes: 2, launch, login: 'rescue:secret' });
const browser = await startBrowser();
t.teardown(async () => {
  await browser.close();
  await cluster.stop();
});
const master = await cluster.settled();
const slave = cluster.nodes.find((node) => node !== master)!;

async function post(path: string, body: object): Promise<void> {
  await until(`POST ${path}`, async () => {
    const response = await cluster.ask(master, `/api/v1/${path}`, { method: 'POST', body });
    if (response.status === 400) throw new Error(await response.text());
    return response.ok;
  });
}

async function sectionOf(key: string): Promise<unknown> {
  return ((await (await cluster.ask(master, '/api/v1/settings')).json()) as SettingsView).document[key];
}

async function logIn(options?: object): Promise<OpenConsole> {
  const opened = await OpenConsole.at(browser, slave, options);
  await opened.page.getByLabel('User').fill('rescue');
  await opened.page.getByLabel('Passcode').fill('secret');
  await opened.press('Log in');
  await opened.page.getByRole('heading', { name: 'Overview' }).waitFor();
  return opened;
}

/** Fills the open dialog, and returns the effect that it then shows. */
async function review(page: Page, fields: Readonly<Record<string, string>>): Promise<string> {
  for (const [name, text] of Object.entries(fields)) await page.locator(`dialog [name=${name}]`).fill(text);
  if (Object.keys(fields).length > 0) await page.getByRole('button', { name: 'Show the effect' }).click();
  return page.locator('.review').innerText();
}

const salt = Buffer.from('salt');
const rabbitMqHash = Buffer.concat([salt, createHash('sha256').update(salt).update('old').digest()]).toString('base64');
const permissions = [
  { match: '/queue/orders.>', read: ['shop', 'ops'], write: ['shop', 'ops'] },
  { match: '>', read: ['ops'], write: ['ops'], admin: ['ops'] },
];
const users = [{ name: 'legacy', password: `rabbit_password_hashing_sha256$${rabbitMqHash}`, groups: ['shop'] }];
await post('settings', { document: { users, permissions } });
const opened = await logIn();
const { page } = opened;

t.test('a user is added, and local users and hashes of RabbitMQ are marked', async (t) => {
  await opened.go('users');
  await page.getByText(/1 user still has a hash of RabbitMQ.*: legacy/).waitFor();
  await opened.press('Add a user…');
  t.match(
    await review(page, { name: 'ann', groups: 'shop, news', password: ' a b ' }),
    'Adds user ann: groups [shop, news]',
  );
  t.equal((await opened.confirm('Save')).told, 'Revision 2 is in force.');
  await page.getByRole('button', { name: 'Edit… ann' }).waitFor();
  const local = page.getByRole('row', { name: /rescue/ });
  t.match(await local.innerText(), 'local');
  t.equal(await local.getByRole('button').count(), 0);
});

t.test('a change shows its effect first, and a click saves only what was shown', async (t) => {
  const login = { login: 'ann', passcode: ' a b ', connectTimeoutMs: Infinity };
  await using ann = await connect(cluster.failoverUri, login);
  for (const queue of ['orders.new', 'orders.paid']) await ann.send(`/queue/${queue}`, '');
  await opened.go('permissions');
  await opened.press('Edit… /queue/orders.>');
  t.match(await review(page, { write: 'ops' }), '2 queues change, 1 connected client loses access');
  t.same(await sectionOf('permissions'), permissions);
  t.match(await review(page, { write: 'ops, audit' }), 'write [shop, ops] → [ops, audit]');
  await opened.confirm('Save');
  await t.rejects(ann.send('/queue/orders.new', ''), /no write permission/);
});

t.test('a change that would lock everybody out is refused in the dialog', async (t) => {
  await opened.press('Remove… >');
  t.match(await page.getByRole('dialog').getByText('could administer').innerText(), 'Nobody could administer');
  await opened.press('Cancel');
});

t.test('after a conflict, the dialog shows the other change, and both are kept', async (t) => {
  await opened.go('policies');
  await opened.press('Add a policy…');
  await page.locator('dialog [name=whenFull]').selectOption('reject');
  t.match(await review(page, { match: '/queue/orders.>', maxMessages: '1000' }), '2 queues change');
  await opened.confirm('Save');
  await opened.press('Edit… /queue/orders.>');
  await review(page, { timeToLive: '1h' });
  const other = { section: 'destinations', name: '/queue/orders.>', action: 'change', values: { maxMessages: 5 } };
  await post('settings/entries', other);
  await opened.press('Save');
  t.match(await page.locator('.conflict').innerText(), /to revision 5.*maxMessages 1000 → 5/s);
  const policy = { match: '/queue/orders.>', maxMessages: 5, whenFull: 'reject' };
  t.strictSame(await sectionOf('destinations'), [policy]);
  await opened.confirm('Save');
  t.strictSame(await sectionOf('destinations'), [{ ...policy, timeToLive: '1h' }]);
});

t.test('the history names the authors, and an earlier revision can be restored', async (t) => {
  await opened.go('revisions');
  t.match(await page.getByRole('row', { name: /in force/ }).innerText(), /by rescue.*timeToLive 1h/s);
  await opened.press('Restore… 5');
  t.match(await review(page, {}), 'timeToLive 1h → none');
  t.equal((await opened.confirm('Restore')).told, 'Revision 7 is in force.');
  const errors = opened.browserErrors.filter((text) => !/status of 40[09]/.test(text));
  t.same(errors, []);
});

t.test('a change that opens the broker needs a confirmation', async (t) => {
  const destinations = await sectionOf('destinations');
  await post('settings', { document: { users }, allowOpen: true });
  await post('settings', { document: { users, permissions, destinations } });
  await opened.go('users');
  await opened.go('revisions');
  await page.getByRole('button', { name: 'Restore… 8' }).waitFor();
  await opened.press('Restore… 8');
  t.match(await review(page, {}), 'removes all permissions');
  await opened.press('Restore');
  t.equal(await page.locator('dialog [name=allowOpen]:invalid').count(), 1);
  t.same(await sectionOf('permissions'), permissions);
  await page.getByLabel('I know that this can open the broker').check();
  t.same(await opened.accessibilityProblems(), []);
  t.equal((await opened.confirm('Restore')).told, 'Revision 10 is in force.');
  t.equal(await sectionOf('permissions'), undefined);
  await post('settings', { document: { users, permissions, destinations } });
});

t.test('the review names the messages that a limit destroys, and the page of the queue counts them', async (t) => {
  await using admin = await connect(cluster.failoverUri, {
    login: 'rescue',
    passcode: 'secret',
    connectTimeoutMs: Infinity,
  });
  for (let i = 0; i < 3; i++) await admin.send('/queue/full', '');
  await opened.go('policies');
  await opened.press('Add a policy…');
  await page.locator('dialog [name=whenFull]').selectOption('drop-oldest');
  t.match(
    await review(page, { match: '/queue/full', maxMessages: '1' }),
    /\/queue\/full has 3 messages: 2 messages are destroyed.*maxMessages: no limit → 1 message/s,
  );
  await opened.confirm('Save');
  await opened.go('queue/full');
  t.match(await page.getByRole('row', { name: /^Displaced/ }).innerText(), /Displaced\s+2\s/);
});

t.test('the review of the first virtual host names the clients that it would refuse, and can keep them', async (t) => {
  const login = { login: 'rescue', passcode: 'secret', host: 'broker.example', connectTimeoutMs: Infinity };
  await using client = await connect(cluster.failoverUri, login);
  await client.send('/queue/orders.new', '');
  await opened.go('hosts');
  await opened.press('Add a virtual host…');
  t.match(await review(page, { name: 'shop', groups: 'ops' }), /Clients and links.*host:broker\.example is refused/s);
  await opened.press(/^Keep .*host:broker\.example/);
  await page.locator('.review', { hasNotText: 'is refused' }).waitFor();
  await opened.confirm('Save');
  t.ok(((await sectionOf('hosts')) as readonly string[]).includes('broker.example'));
  await page.getByRole('combobox', { name: 'Virtual host' }).waitFor();
});

t.test('the review names the rights and keys that a narrower entry takes away', async (t) => {
  await opened.go('permissions');
  await opened.press('Add a permission…');
  t.match(
    await review(page, { match: '/queue/orders.new', read: 'billing' }),
    /Side effects.*The groups shop and ops lose read and write for \/queue\/orders\.new/s,
  );
  await opened.press('Cancel');
  await opened.go('policies');
  await opened.press('Add a policy…');
  t.match(
    await review(page, { match: '/queue/orders.new', maxDeliveries: '3' }),
    /Side effects.*\/queue\/orders\.new loses maxMessages \(5 messages\)/s,
  );
  await opened.press('Cancel');
});

t.test('the lists show the policy of each queue, and the version of each node', async (t) => {
  await opened.go('queues');
  t.match(await page.getByRole('row', { name: /^orders\.paid/ }).innerText(), '/queue/orders.>');
  t.match(await page.getByRole('row', { name: /^full/ }).innerText(), '/queue/full');
  await opened.go('nodes');
  const { version } = await until('the status', () => cluster.status(master));
  const cells = page.getByRole('table', { name: 'Nodes' }).getByRole('cell', { name: version, exact: true });
  await cells.nth(1).waitFor();
  t.equal(await cells.count(), 2);
});

t.test('the pages and the review are accessible, and fit a phone', async (t) => {
  const phone = await logIn(looks['phone, dark']);
  for (const place of ['users', 'permissions', 'revisions', 'policies']) {
    await phone.go(place);
    await phone.page
      .getByRole('button', { name: /^(Edit|Restore)…/ })
      .first()
      .waitFor();
    t.same([await phone.accessibilityProblems(), await phone.overflow()], [[], 0], place);
  }
  await phone.press('Edit… /queue/orders.>');
  await review(phone.page, { maxMessages: '7' });
  t.same(await phone.accessibilityProblems(), []);
});

t.test('a login is tested, with its steps and permissions', async (t) => {
  const phone = await logIn(looks['phone, dark']);
  await phone.go('users');
  await phone.press('Test a login…');
  await phone.page.getByRole('dialog').getByLabel('Name').fill('legacy');
  for (const [passcode, result] of [
    ['wrong', /The login is refused.*password failed: the password is wrong/s],
    ['old', /The login of legacy is accepted.*groups: shop.*\/queue\/orders.> /s],
  ] as const) {
    await phone.page.getByLabel('Password or token').fill(passcode);
    await phone.press('Test');
    t.match(await phone.page.locator('.review').innerText(), result);
    t.same([await phone.accessibilityProblems(), await phone.overflow()], [[], 0]);
  }
});
