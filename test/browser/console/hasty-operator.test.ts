/** A hasty administrator uses the console of a slave while clients go on. No action does more than was confirmed. */
import t from 'tap';

import type { SettingsView } from '@lockstep/api';
import type { MembersAnswer, QueueAdminView } from '@lockstep/node';

import { ask, connectToHost, get, startWithHosts } from '../../cluster/virtual-host-support.ts';
import { lockstep } from '../../harness/commands.ts';
import type { Ended } from '../../harness/program-runs.ts';
import type { ReceiptClient } from '../../harness/receipt-client.ts';
import { until } from '../../harness/until.ts';
import { OpenConsole, startBrowser } from './open-console.ts';

t.setTimeout(0);

const permissions = [
  ...[
    ['shop', 'shop'],
    ['lab', 'lab'],
    ['/', 'default'],
  ].map(([host, group]) => {
    const groups = [group, 'ops'];
    return { host, match: '>', read: groups, write: groups, admin: groups };
  }),
  { match: '>', admin: ['ops'] },
];
const virtualHosts = ['shop', 'lab'].map((name) => ({ name, groups: [name, 'ops'] }));
const cluster = await startWithHosts(3, { permissions, virtualHosts });
const browser = await startBrowser();
t.teardown(async () => {
  await browser.close();
  await cluster.stop(!t.passing());
});
const firstMaster = await cluster.settled();
const node = cluster.nodes.find((one) => one !== firstMaster)!;
const producer = await connectToHost(node, 'dee', '/');
const opened = await OpenConsole.at(browser, node);
await opened.logIn('root', 'guest');
const { page } = opened;
const dialog = page.getByRole('dialog');

async function fill(destination: string, count: number, client: ReceiptClient = producer): Promise<void> {
  await Promise.all(Array.from({ length: count }, () => client.confirm('SEND', { destination }, '0123456789')));
}

async function depthOf(queue: string, host = '/'): Promise<number | undefined> {
  return (await get<Partial<QueueAdminView>>(node, 'root', `/api/v1/queues/${encodeURIComponent(queue)}?host=${host}`))
    .depth;
}

function run(...words: readonly string[]): Promise<Ended> {
  return lockstep(...words, '--admin', `http://root:guest@127.0.0.1:${node.adminPort}`);
}

function readSettings(): Promise<SettingsView> {
  return get(node, 'root', '/api/v1/settings');
}

async function entriesFor(section: string, match: string): Promise<readonly unknown[]> {
  return ((await readSettings()).document[section] as readonly { match: string }[]).filter(
    (one) => one.match === match,
  );
}

async function fillInLimit(match: string, maxMessages: number, host?: string): Promise<void> {
  await opened.go('policies', host);
  await opened.press('Add a policy…');
  await dialog.locator('[name=match]').fill(match);
  await dialog.locator('[name=whenFull]').selectOption('drop-oldest');
  await dialog.locator('[name=maxMessages]').fill(String(maxMessages));
}

function shows(text: string | RegExp): Promise<void> {
  return dialog.getByText(text).first().waitFor();
}

/** Opens a dialog of a queue's page, and waits for its preview. */
async function preview(queue: string, button: string, text: string | RegExp): Promise<void> {
  await opened.go(queue);
  await opened.press(button);
  await shows(text);
}

t.test('neither Enter nor a double click confirms a change', async (t) => {
  await fill('/queue/hasty', 50);
  const { revision } = await readSettings();
  await fillInLimit('/queue/hasty', 5);
  for (let i = 0; i < 2; i++) {
    await page.keyboard.press('Enter');
    await shows('45 messages are destroyed');
  }
  await dialog.getByRole('button', { name: 'Show the effect' }).dblclick();
  await shows('45 messages are destroyed');
  // The dialog grows with its review, so the second half of a double click can hit any button.
  await dialog.getByRole('button', { name: 'Save', disabled: false }).dispatchEvent('click', { detail: 2 });
  await opened.press('Cancel');
  t.same([(await readSettings()).revision, await depthOf('hasty')], [revision, 50]);
});

t.test('a change whose loss has grown asks again, and can accept further growth', async (t) => {
  await fill('/queue/busy', 10);
  await fillInLimit('/queue/busy', 10);
  await opened.press('Show the effect');
  await shows('1 queue changes');
  await fill('/queue/busy', 90);
  await dialog.getByRole('button', { name: 'Save', disabled: false }).press('Enter');
  await shows('90 messages are destroyed');
  await page.keyboard.press('Enter');
  await shows('Nothing was done');
  t.same(await opened.accessibilityProblems(), []);
  t.equal(await depthOf('busy'), 100);
  await fill('/queue/busy', 5);
  await page.getByLabel('Also destroy what arrives meanwhile').check();
  await opened.confirm('Save');
  await until('the limit to apply', async () => (await depthOf('busy')) === 10);
});

t.test('a purge ends at its preview, and says what it frees', async (t) => {
  await fill('/queue/purged', 3);
  await preview('queue/purged', 'Purge…', /^3 messages will be deleted.*It frees 30 B/);
  await fill('/queue/purged', 50);
  t.equal((await opened.confirm('Purge')).told, '3 messages purged from /queue/purged.');
  t.equal(await depthOf('purged'), 50);
});

t.test('a purge asks again if a consumer has returned messages that were to stay', async (t) => {
  await fill('/queue/held', 5);
  const worker = await connectToHost(node, 'dee', '/');
  await worker.subscribe('/queue/held', { ack: 'client-individual', 'prefetch-count': 2 });
  await until('two deliveries', () => worker.bodies.length === 2);
  await preview('queue/held', 'Purge…', /^3 messages will be deleted.*stay: 2/);
  await worker.leave();
  await opened.press('Purge');
  await shows(/^5 messages will be deleted/);
  t.equal(await depthOf('held'), 5);
  await opened.confirm('Purge');
});

t.test('an emptied queue stays in the list, and its deletion asks again for new messages', async (t) => {
  await opened.go('queues');
  await page.getByRole('link', { name: 'held', exact: true }).click();
  await opened.press('Delete…');
  await shows('It is empty');
  await fill('/queue/held', 50);
  await opened.press('Delete');
  await shows('50 messages will be deleted with it');
  t.equal(await depthOf('held'), 50);
  await fill('/queue/held', 1);
  await page.getByLabel('Also destroy what arrives meanwhile').check();
  t.equal((await opened.confirm('Delete')).told, '/queue/held is deleted.');
  t.equal(await depthOf('held'), undefined);
});

t.test('a purge in progress cannot be cancelled, and says so', async (t) => {
  await fill('/queue/slow', 2);
  await preview('queue/slow', 'Purge…', '2 messages will be deleted');
  const isPurge = ({ pathname }: URL): boolean => pathname.endsWith('slow/messages');
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  await page.route(isPurge, (route) => released.then(() => route.continue()));
  await opened.press('Purge');
  await shows('It cannot be cancelled any more');
  t.ok(await dialog.getByRole('button', { name: 'Cancel' }).isDisabled());
  for (let i = 0; i < 3; i++) await page.keyboard.press('Escape');
  t.ok(await dialog.isVisible());
  release();
  await page.getByText('2 messages purged from /queue/slow.').waitFor();
});

t.test('a first message creates its queue, and is stored once if its answer is lost', async (t) => {
  await opened.go('queues');
  await opened.press('Send a message…');
  await dialog.locator('[name=queue]').fill('first');
  await dialog.getByLabel('Body').fill('{"id":9007199254740993}');
  await page.route('**/*first/messages', (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await opened.press('Send');
  await shows('the broker recognises a repetition');
  t.equal(await depthOf('first'), 1);
  await opened.confirm('Send');
  t.equal(await depthOf('first'), 1);

  await opened.go('queue/first');
  await page.getByRole('table', { name: 'Messages in /queue/first' }).locator('tbody').getByRole('button').click();
  t.equal(await dialog.locator('pre').innerText(), '{\n  "id": 9007199254740993\n}');
  await opened.press('Close');
  await opened.go('queue/second');
  await opened.press('Send…');
  await opened.confirm('Send');
  t.equal(await depthOf('second'), 1);
});

t.test('the same body in a new dialog is a new message, also after a lost answer', async (t) => {
  await opened.go('queue/again');
  await opened.press('Send…');
  await page.route('**/*again/messages', (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await opened.press('Send');
  await shows('the broker recognises a repetition');
  await opened.press('Cancel');
  t.match(await run('purge', 'again'), { stdout: /^1 message purged/ });
  await opened.press('Send…');
  await opened.confirm('Send');
  t.equal(await depthOf('again'), 1);
});

t.test('a dialog that is closed and opened again at once appears', async (t) => {
  await opened.go('queue/first');
  for (const opener of ['.head .actions button', '.messages tbody button']) {
    await page.locator(opener).first().click();
    await dialog.waitFor();
    await page.evaluate(`document.querySelector('dialog').dataset.old = 'yes';
      document.querySelector('dialog').close();
      document.querySelector('${opener}').click()`);
    await t.resolves(page.locator('dialog[open]:not([data-old])').waitFor(), opener);
    await page.keyboard.press('Escape');
    await page.locator('dialog').waitFor({ state: 'detached' });
  }
});

t.test('a new policy or permission belongs to the selected host', async (t) => {
  await fill('/queue/orders', 50);
  await fill('/queue/orders', 12, await connectToHost(node, 'ann', 'shop'));
  await fillInLimit('/queue/orders', 10, 'shop');
  await opened.press('Show the effect');
  t.match((await opened.confirm('Save')).warned, '2 messages are destroyed');
  await until('the limit to apply', async () => (await depthOf('orders', 'shop')) === 10);
  t.equal(await depthOf('orders'), 50);
  await opened.go('permissions', 'shop');
  await opened.press('Add a permission…');
  await dialog.locator('[name=match]').fill('/queue/news');
  await dialog.locator('[name=read]').fill('shop');
  await opened.press('Show the effect');
  await opened.confirm('Save');
  t.strictSame(await entriesFor('permissions', '/queue/news'), [
    { host: 'shop', match: '/queue/news', read: ['shop'] },
  ]);
});

t.test('an entry moves to another host, unless that has one with the same pattern', async (t) => {
  const body = { section: 'destinations', name: '/queue/orders', action: 'add', values: { maxDeliveries: 3 } };
  await ask(node, 'root', 'POST', '/api/v1/settings/entries', body);
  await opened.go('policies');
  await opened.press('Edit… /queue/orders');
  await dialog.locator('[name=host]').fill('shop');
  await opened.press('Show the effect');
  await shows(/already have the policy .* with host .shop/);
  await dialog.locator('[name=host]').fill('lab');
  await opened.press('Show the effect');
  await opened.confirm('Save');
  t.strictSame(await entriesFor('destinations', '/queue/orders'), [
    { host: 'shop', match: '/queue/orders', maxMessages: 10, whenFull: 'drop-oldest' },
    { host: 'lab', match: '/queue/orders', maxDeliveries: 3 },
  ]);
});

t.test('rights in a virtual host that does not admit the user are marked', async (t) => {
  t.match(await run('permissions', 'set', '/queue/lent', 'read=shop', '--host', 'lab', '--yes'), { code: 0 });
  await opened.go('users');
  const marked = page.getByRole('listitem').filter({ hasText: 'cannot log in there' });
  t.match(await marked.first().innerText(), /^.queue.lent \(host lab\) read/);
  t.equal(await marked.filter({ hasText: 'host shop' }).count(), 0);
});

t.test('an earlier password returns only if the user asks for it', async (t) => {
  const { revision } = await readSettings();
  const body = { section: 'users', name: 'bob', action: 'change', password: 'fresh', values: { groups: ['lab', 'x'] } };
  await ask(node, 'root', 'POST', '/api/v1/settings/entries', body);
  const logsIn = async (): Promise<boolean> => (await ask(node, 'bob', 'GET', '/api/v1/hosts')).status === 200;
  await preview('revisions', `Restore… ${revision}`, 'The users keep their present ones');
  t.notMatch((await opened.confirm('Restore')).warned, /Changes user bob.*password/);
  t.notOk(await logsIn());
  // The user ticks the box while the preview for the empty box is on its way.
  await page.route('**/api/v1/settings', async (route) => {
    if (route.request().method() === 'POST') await page.getByLabel('Restore the earlier passwords').check();
    await route.continue();
  });
  await opened.press(`Restore… ${revision}`);
  t.match((await opened.confirm('Restore')).warned, /earlier password logs in again as bob.*bob: earlier password/s);
  t.ok(await logsIn());
  await page.unroute('**/api/v1/settings');
});

t.test('each copy of a message has its own explanation, and its topic is listed', async (t) => {
  const consumer = await connectToHost(node, 'dee', '/');
  const [failing, healthy] = ['a', 'b'].map((name) => `/queue/Consumer.${name}.VirtualTopic.sales`) as [string, string];
  // The queue of dead letters is then the first one in which the broker finds the message.
  await fill('/queue/ActiveMQ.DLQ', 1);
  for (const queue of [failing, healthy]) await consumer.subscribe(queue, { ack: 'client-individual' });
  await consumer.confirm('UNSUBSCRIBE', { id: healthy });
  await producer.send('/topic/VirtualTopic.sales', 'a sale');
  await consumer.confirm('NACK', { id: (await consumer.message('a sale')).headers['ack']!, requeue: 'false' });
  await consumer.leave();
  await opened.go(healthy.slice(1));
  await page
    .getByRole('table', { name: `Messages in ${healthy}` })
    .locator('tbody')
    .getByRole('button')
    .click();
  t.notMatch(await dialog.locator('.explain').innerText(), /dead letter/i);
  await opened.press('Close');
  await preview(healthy.slice(1), 'Purge…', /^1 message will be deleted.*It frees 0 B/);
  await opened.press('Cancel');
  await opened.go('topics');
  t.match(await page.getByRole('row', { name: /^VirtualTopic.sales/ }).innerText(), /\t0\t2\t/);
});

t.test('a durable subscription with a subscriber is not called deleted', async (t) => {
  const subscriber = await connectToHost(node, 'dee', '/', { 'client-id': 'desk' });
  await subscriber.subscribe('/topic/news', { 'activemq.subscriptionName': 'reader', ack: 'client' });
  await fill('/topic/news', 1);
  await opened.go('subscriptions');
  await page.getByRole('link', { name: /reader/ }).click();
  await page.getByRole('button', { name: 'Purge…' }).waitFor();
  t.equal(await page.getByRole('button', { name: 'Send…' }).count(), 0);
  await opened.press('Delete…');
  await shows(/cannot be deleted: it would go on collecting \/topic\/news/);
  t.ok(await dialog.getByRole('button', { name: 'Delete' }).isDisabled());
  const name = decodeURIComponent(new URL(page.url()).hash.slice(1));
  t.match(await run('delete', name, '--force'), {
    stdout: `1 message of ${name} deleted`,
    stderr: 'still exists and goes on collecting /topic/news, because a consumer is connected',
  });
  await subscriber.leave();
  await opened.press('Show the effect');
  t.match(await opened.confirm('Delete'), { warned: /subscription ends/, told: /is deleted\.$/ });
});

t.test('the messages of an absent durable subscriber wait in its topic', async (t) => {
  const subscriber = await connectToHost(node, 'dee', '/', { 'client-id': 'shop.eu' });
  await subscriber.subscribe('/topic/stock', { 'activemq.subscriptionName': 'reader' });
  await subscriber.leave();
  await fill('/topic/stock', 7);
  await opened.go('topics');
  await t.resolves(page.getByRole('row', { name: /^stock 0 1 \S+ \S+ 7 70 B/ }).waitFor());
});

t.test('a durable subscription is found and shown by its client-id', async (t) => {
  await opened.go('subscriptions?search=shop.eu');
  t.equal(await page.getByRole('link', { name: 'shop.eu.reader' }).getAttribute('title'), '/dsub/shop_2eeu.reader');
});

t.test('a queue with a consumer is not called deleted', async (t) => {
  const consumer = await connectToHost(node, 'dee', '/');
  await consumer.subscribe('/queue/used', { ack: 'client' });
  await fill('/queue/used', 2);
  await preview('queue/used', 'Delete…', 'The queue remains for as long as it has consumers');
  t.equal((await opened.confirm('Delete')).told, '2 messages of /queue/used deleted. It still exists.');
  await consumer.leave();
});

t.test('a dead letter of an ended subscription has no button to retry it', async (t) => {
  const subscriber = await connectToHost(node, 'dee', '/', { 'client-id': 'gone' });
  await subscriber.subscribe('/topic/late', { 'activemq.subscriptionName': 'reader', ack: 'client-individual' });
  await producer.send('/topic/late', 'an orphan');
  await subscriber.confirm('NACK', { id: (await subscriber.message('an orphan')).headers['ack']!, requeue: 'false' });
  await subscriber.leave();
  t.match(await run('delete', '/dsub/gone.reader'), { code: 0 });
  await opened.go('queue/ActiveMQ.DLQ');
  await page
    .getByRole('row', { name: /an orphan/ })
    .getByRole('button')
    .click();
  await dialog.getByRole('button', { name: 'Delete this message…' }).waitFor();
  t.equal(await dialog.getByRole('button', { name: /Retry/ }).count(), 0);
  await opened.press('Close');
});

t.test('the page of the API sends a request, and a change only after a question', async (t) => {
  await opened.go('api', 'shop');
  const open = async (request: string) => {
    const operation = page.locator('details', { has: page.locator('summary', { hasText: request }) });
    await operation.locator('summary').click();
    await operation.getByLabel('name', { exact: true }).fill('orders');
    await operation.getByRole('button', { name: 'Send the request' }).click();
    return operation;
  };
  const reading = await open('GET /api/v1/queues/{name}/contents');
  t.match(await reading.locator('.answer').innerText(), '"ready": 10');
  const url = `http://127.0.0.1:${node.adminPort}/api/v1/queues/orders/contents?host=shop`;
  t.equal(await reading.locator('.curl').innerText(), `curl -u 'root' '${url}'`);
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await reading.getByRole('button', { name: 'Copy as curl' }).click();
  await page.getByText('The line is copied').waitFor();
  t.match(await page.evaluate('navigator.clipboard.readText()'), url);
  t.same(await opened.accessibilityProblems(), []);
  await open('DELETE /api/v1/queues/{name}/messages Delete all');
  await shows('This is a real request');
  t.equal(await depthOf('orders', 'shop'), 10);
  t.equal((await opened.confirm('Send')).told, 'Status 200.');
  t.equal(await depthOf('orders', 'shop'), 0);
});

t.test('a member that answers keeps its address, and a stopped one moves', async (t) => {
  const added = await cluster.join('d');
  const address = `127.0.0.1:${added.peerPort}`;
  const command = (to: string) => run('members', 'add', `d=${to}`);
  const member = async () =>
    (await get<MembersAnswer>(node, 'root', '/api/v1/members')).members.find(({ id }) => id === 'd');
  t.match(await command(address), { code: 0 });
  await until('node d to vote', async () => (await member())?.part === 'voter');
  t.match(await command('127.0.0.1:1'), { stderr: /node d is already a member, at .*, and it answers/ });
  await opened.go('nodes');
  await opened.press('Add a node…');
  await page.getByLabel('Node id').fill('d');
  await page.getByLabel('Peer address').fill('127.0.0.1:1');
  await opened.press('Add');
  await shows('and it answers');
  t.match(await member(), { address });
  await cluster.kill(added);
  t.match((await opened.confirm('Add')).told, 'Node d keeps its role, and has the address 127.0.0.1:1');
  await opened.press('Remove… d');
  await opened.confirm('Remove');
  await until('node d to leave', async () => (await member()) === undefined);
});

t.test('a purge keeps its limit while the master changes, and the new master knows the emptied queues', async (t) => {
  await fill('/queue/failing-over', 3);
  await preview('queue/failing-over', 'Purge…', '3 messages will be deleted');
  await fill('/queue/failing-over', 50);
  await cluster.kill(firstMaster);
  await opened.confirm('Purge');
  t.equal(await depthOf('failing-over'), 50);
  for (const user of ['root', 'dee'])
    t.match(await get(node, user, '/api/v1/queues?emptied=true&search=slow'), {
      items: [{ name: '/queue/slow', depth: 0 }],
    });
  t.same(
    opened.browserErrors.filter((text) => !text.startsWith('Failed to load resource')),
    [],
  );
});

t.test('a user of only the default host is shown no page that it may not read', async (t) => {
  const ordinary = await OpenConsole.at(browser, node);
  await ordinary.logIn('dee', 'guest');
  await ordinary.page.getByRole('link', { name: 'purged', exact: true }).waitFor();
  t.notMatch(await ordinary.page.getByRole('navigation').innerText(), /Overview|Nodes|Network/);
  t.same(ordinary.browserErrors, []);
});
