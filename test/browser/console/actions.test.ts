/** Performs every action of the console once, and checks its warning and its result message. */
import t from 'tap';

import { lockstep } from '../../harness/program-runs.ts';
import { ProcessCluster } from '../../harness/process-cluster.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';
import { OpenConsole, startBrowser } from './open-console.ts';
import { createSampleData, send } from './sample-data.ts';

const cluster = await ProcessCluster.start();
const browser = await startBrowser();
t.teardown(async () => {
  await browser.close();
  await cluster.stop(!t.passing());
});
await cluster.settled();
const node = cluster.nodes[1]!;
const [producer, worker] = await createSampleData(cluster.nodes[0]!.stompPort);
const opened = await OpenConsole.at(browser, node);
const { page } = opened;

function operate(...args: readonly string[]): ReturnType<typeof lockstep> {
  return lockstep(...args, '--admin', `127.0.0.1:${node.adminPort}`);
}

async function depthOf(queue: string): Promise<number> {
  const answer = await fetch(`http://127.0.0.1:${node.adminPort}/api/v1/queues/${queue}`);
  return answer.ok ? ((await answer.json()) as { readonly depth: number }).depth : 0;
}

t.test('the queue page can send, pause, resume, move, purge and delete', async (t) => {
  await opened.go('queue/idle');
  await opened.press('Send…');
  await page.getByLabel('Body').fill(' two ');
  await page.getByLabel('Headers').fill('nonsense');
  await page.getByRole('button', { name: 'Send', exact: true }).click();
  t.match(
    await page.getByRole('dialog').getByRole('alert').innerText(),
    /NAME: VALUE.*nonsense/,
    'the dialog shows the error',
  );
  await page.getByLabel('Headers').fill('colour: red');
  t.equal((await opened.confirm('Send')).told, 'The message was sent to /queue/idle.');
  t.equal(await depthOf('idle'), 2);

  await opened.press('Pause…');
  t.match((await opened.confirm('Pause')).warned, /No messages are delivered until you resume the queue/);
  await page.getByText('paused', { exact: true }).waitFor();
  await opened.press('Resume');
  await page.getByText('/queue/idle is resumed.').waitFor();

  await opened.press('Move…');
  await page.getByLabel('To queue').fill('order');
  await page.getByLabel('Only those that match').fill("colour = 'red'");
  const moved = await opened.confirm('Move');
  t.match(moved.warned, /A dead letter .* can no longer be retried/);
  t.equal(moved.told, '1 message moved from /queue/idle to order.');
  await page.getByText(/^Warning: .queue.order was unknown.*did you mean .queue.orders/).waitFor();
  t.equal(await depthOf('order'), 1);

  await page.locator('.figures div', { hasText: /^Ready1$/ }).waitFor();
  await opened.press('Purge…');
  const purged = await opened.confirm('Purge');
  t.match(purged.warned, /1 message will be deleted\. This cannot be undone/);
  t.equal(purged.told, '1 message purged from /queue/idle.');
  t.equal(await depthOf('idle'), 0);

  await opened.go('queue/order');
  await opened.press('Delete…');
  const deleted = await opened.confirm('Delete');
  t.match(deleted.warned, /1 message will be deleted with it\. This cannot be undone/);
  t.equal(deleted.told, '/queue/order is deleted.');
  await page.getByRole('heading', { name: 'Queues', exact: true }).waitFor();
});

t.test('the console returns dead letters to their original queue', async (t) => {
  const frame = await worker!.frame('MESSAGE');
  worker!.say(`NACK\nid:${frame.headers['ack']}\naction:dead-letter\nreceipt:nack\n\n\0`);
  await worker!.receipt('nack');
  await opened.go('queues');
  await opened.press('Retry all dead letters…');
  t.equal((await opened.confirm('Retry all')).told, '1 dead letter moved back.');
  await opened.go('queue/orders');
  await opened.press('Retry dead letters…');
  t.equal((await opened.confirm('Retry')).told, '0 dead letters of /queue/orders moved back.');
});

t.test('a move leaves what does not fit, unless the operator ignores the limit', async (t) => {
  await operate('policies', 'set', '/queue/small', 'maxMessages=5', 'whenFull=drop-oldest', '--yes');
  producer!.say(send('/queue/many', 'x').repeat(7) + send('/queue/many', 'x', ['receipt:many']));
  await producer!.receipt('many');
  await opened.go('queue/many');
  await opened.press('Move…');
  await page.getByLabel('To queue').fill('small');
  await opened.press('Move');
  const alert = page.getByRole('dialog').getByRole('alert');
  await alert.getByText('5 messages moved').waitFor();
  t.match(await alert.innerText(), /eft 3 messages, because .queue.small is full \(maxMessages: 5\)/);
  t.same([await depthOf('many'), await depthOf('small')], [3, 5]);
  t.match(await operate('move', 'many', 'small'), { code: 4, stdout: /^0 messages moved/, stderr: /left 3 messages/ });
  await page.getByLabel('Ignore limits').check();
  await opened.press('Move');
  await page.getByText(/^Warning: 3 messages went beyond the limit .* destroys its oldest/).waitFor();
  t.equal(await depthOf('many'), 0);
});

t.test('a queue names the producer whose SENDs wait, and one that connects for each message', async (t) => {
  await operate('policies', 'set', '/queue/flooded', 'maxMessages=2', '--yes');
  const flooder = await RawClient.open(cluster.nodes[2]!.stompPort);
  flooder.say(`CONNECT\naccept-version:1.2\nhost:h\nclient-id:flooder\n\n\0${send('/queue/flooded', 'x').repeat(9)}`);
  await opened.go('queue/flooded');
  await page.getByRole('row', { name: /flooder.*waits/ }).waitFor();
  await page
    .getByText(/Waiting to send: session .*client-id flooder/)
    .first()
    .waitFor();
  await opened.go('connections?search=flooded');
  await page.getByRole('row', { name: /flooder.*waits/ }).waitFor();
  flooder.socket.destroy();

  await opened.go('queue/small');
  const row = page.getByRole('row', { name: /127.0.0.1 ended connections/ });
  await until('the producer without a connection', async () => {
    const once = await RawClient.connected(cluster.nodes[2]!.stompPort);
    once.say(`${send('/queue/small', 'x')}DISCONNECT\nreceipt:bye\n\n\0`);
    await once.receipt('bye');
    once.socket.destroy();
    return row.isVisible();
  });
  t.equal(await row.count(), 1);
});

t.test('a message sent from the topic page reaches the subscribers', async (t) => {
  await opened.go('topic/prices.gold');
  await opened.press('Send…');
  await page.getByLabel('Body').fill('1800');
  await opened.confirm('Send');
  const frame = await worker!.frameWhere('the price', ({ headers }) => headers['destination'] === '/topic/prices.gold');
  t.equal(frame.body.toString(), '1800');
});

t.test('the console can close a client connection', async (t) => {
  await opened.go('connections');
  const own = `127.0.0.1:${producer!.socket.localPort}`;
  await opened.press(`Close… ${own}`);
  const dialog = page.getByRole('dialog');
  t.match(await dialog.innerText(), /as if the network had failed/);
  await dialog.getByRole('button', { name: 'Close it' }).click();
  await producer!.end();
  await page.getByRole('button', { name: `Close… ${own}` }).waitFor({ state: 'detached' });
  // If the node answers late, the dialog is still open, though the connection is closed.
  await page.keyboard.press('Escape');
});

t.test('the console can transfer mastership, remove a node and add a node', async (t) => {
  await opened.go('nodes');
  const master = await cluster.settled();
  const next = cluster.nodes.find((one) => one !== master)!;
  await opened.press(`Make master… ${next.id}`);
  t.equal((await opened.confirm('Transfer')).told, `Node ${next.id} is master.`);
  await page.getByRole('button', { name: `Make master… ${master.id}` }).waitFor();
  const leaving = cluster.nodes.find((one) => one !== next && one !== node)!;
  await opened.press(`Remove… ${leaving.id}`);
  const removed = await opened.confirm('Remove');
  t.match(removed.warned, /leaves the broker/);
  await page.getByRole('button', { name: `Remove… ${leaving.id}` }).waitFor({ state: 'detached' });
  await opened.press('Add a node…');
  await page.getByLabel('Node id').fill('z');
  await page.getByLabel('Peer address').fill('127.0.0.1:1');
  t.equal((await opened.confirm('Add')).told, 'Node z is a member and is catching up.');
  await page.getByRole('button', { name: 'Remove… z' }).waitFor();
});

t.test('the first user ends no session, but makes the login necessary', async (t) => {
  await opened.go('users');
  await opened.press('Add a user…');
  await page.getByLabel('Name', { exact: true }).fill('first');
  await page.locator('[name=password]').fill('a long password');
  await opened.press('Show the effect');
  await page.getByRole('button', { name: 'Save', disabled: false }).click();
  await page.getByLabel('Passcode').waitFor();
  t.equal(await page.locator('.login .warn').innerText(), 'The broker now has users, so you must log in.');
});

t.test('the browser reported no errors during the actions', async (t) => {
  // During a change of master, the broker may refuse requests, and the browser reports that.
  const own = opened.browserErrors.filter((text) => !/status of (401|404|409|503)|INCOMPLETE_CHUNKED/.test(text));
  t.same(own, []);
});
