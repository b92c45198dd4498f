import { chosenNameOf } from '@lockstep/kernel';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import type { SimNode } from '../sim-cluster.ts';
import { ScriptedCluster } from './scripted-cluster.ts';
import type { ScriptedClient } from './scripted-cluster.ts';

const name = '/named-temp-queue/ID:host.example-40123-1700000000000-1:1:1';
const list = { id: 'list', destination: '/session/temporary-destinations' };
const claim = (destination = name): Record<string, string> => ({ destination, 'lockstep-temporary': 'claim' });
const deletion = (destination = name): Record<string, string> => ({ destination, 'lockstep-temporary': 'delete' });

async function holder(run: ScriptedCluster, node: SimNode, destination = name): Promise<ScriptedClient> {
  const client = await run.connect(node);
  client.send('SEND', claim(destination));
  await run.request(client, 'SUBSCRIBE', { id: '0', destination, ack: 'client-individual' });
  return client;
}

/** Returns the ERROR for the last of these frames, from a new connection. */
async function refusalOf(
  run: ScriptedCluster,
  ...frames: readonly Parameters<ScriptedClient['send']>[]
): Promise<string | undefined> {
  const client = await run.connect(run.nodes.findLast(({ node }) => node !== null)!);
  for (const frame of frames) client.send(...frame);
  client.send('BEGIN', { transaction: 'last', receipt: 'last' });
  await run.until('an answer', () => client.error !== undefined || client.hasReceipt('last'));
  client.stop();
  return client.error;
}

/** Returns the name that a responder sees. */
async function fullNameOf(run: ScriptedCluster, requester: ScriptedClient, chosen = name): Promise<string> {
  const responder = await run.connect(run.nodes[0]);
  await run.request(responder, 'SUBSCRIBE', { id: '0', destination: '/topic/asked' });
  requester.send('SEND', { destination: '/topic/asked', 'reply-to': chosen });
  await run.until('the request', () => responder.messages.length > 0);
  responder.stop();
  return responder.messages[0]!.header('reply-to')!;
}

function changesOf({ messages }: ScriptedClient): readonly string[] {
  return messages.map((one) => `${one.header('lockstep-temporary')} ${one.header('lockstep-temporary-destination')}`);
}

/** The declarations, queues and accounts of all running nodes. */
function leftovers(run: ScriptedCluster): readonly string[] {
  return run.cluster.nodes.flatMap(({ node }) => {
    const state = node?.broker.replica.state;
    if (state === undefined) return [];
    const declared = Array.from(state.declarations.all(), ({ key }) => key);
    return [...declared, ...[...state.queues.keys()].filter((queue) => queue.includes('temp'))];
  });
}

t.test('a claim at another node closes the old connection, and finds the replies', async (t) => {
  const run = await ScriptedCluster.start();
  const [master, one, other] = run.nodes;
  const old = await holder(run, one);
  const fullName = await fullNameOf(run, old);
  t.equal(chosenNameOf(fullName), name);
  const responder = await run.connect(master);
  await run.request(responder, 'SEND', { destination: fullName }, 'held');
  await run.until('the reply', () => old.messages.length > 0);
  t.equal(old.messages[0]!.header('destination'), name);

  const next = await holder(run, other);
  await run.request(responder, 'SEND', { destination: name }, 'by its chosen name');
  await run.until('both replies', () => next.messages.length === 2);
  t.same(next.bodies.toSorted(), ['by its chosen name', 'held']);
  t.match(old.error, /was claimed by another connection/);
  t.equal(await fullNameOf(run, next), fullName);
  await run.pass(70_000);
  t.equal(await refusalOf(run, ['SEND', { destination: name }]), undefined, 'a held name does not expire');
});

t.test('a name outlives its node and the master, until nobody has claimed it for a minute', async (t) => {
  const run = await ScriptedCluster.start();
  const [master, one, other] = run.nodes;
  const listener = await run.connect(other);
  await run.request(listener, 'SUBSCRIBE', list);
  const old = await holder(run, master);
  await run.request(old, 'SEND', claim('/named-temp-queue/abandoned'));
  const fullName = await fullNameOf(run, old);
  old.stop();
  run.cluster.kill(master);
  const responder = await run.connect(one);
  await run.request(responder, 'SEND', { destination: fullName, 'lockstep-temporary': 'check' }, 'meanwhile');
  await run.request(responder, 'SEND', { destination: '/named-temp-queue/abandoned' }, 'never read');
  await run.pass(30_000);
  const next = await holder(run, other);
  await run.until('the reply', () => next.bodies.includes('meanwhile'));
  await run.pass(60_000);
  t.same(changesOf(listener), [
    `created ${name}`,
    'created /named-temp-queue/abandoned',
    'deleted /named-temp-queue/abandoned',
  ]);

  await run.request(next, 'DISCONNECT', {});
  t.match(await refusalOf(run, ['SEND', { destination: name }]), /does not exist/);
  t.match(await refusalOf(run, ['SEND', { destination: fullName, 'lockstep-temporary': 'check' }]), /does not exist/);
  await run.request(responder, 'SEND', { destination: fullName }, 'a late reply is dropped');
  await run.request(responder, 'SEND', { destination: name, 'lockstep-temporary': 'optional' }, 'and so is this one');
  await run.pass(2000);
  t.same(leftovers(run), []);
});

t.test('frames without a pause take effect in order, and a new destination has a new secret', async (t) => {
  const run = await ScriptedCluster.start();
  const client = await run.connect(run.nodes[1]);
  client.send('SEND', claim());
  client.send('SEND', { destination: name }, 'deleted with the first one');
  const first = await fullNameOf(run, client);
  client.send('SEND', deletion());
  client.send('SEND', claim());
  client.send('SEND', { destination: name }, 'second');
  client.send('SUBSCRIBE', { id: '0', destination: name });
  await run.until('a message', () => client.messages.length > 0);
  t.same(client.bodies, ['second']);
  t.not(await fullNameOf(run, client), first);

  const listener = await run.connect(run.nodes[2]);
  await run.request(listener, 'SUBSCRIBE', list);
  t.same(changesOf(listener), [`created ${name}`], 'the list precedes the RECEIPT');
  listener.send('UNSUBSCRIBE', { id: 'list' });
  await run.request(listener, 'SUBSCRIBE', list);
  t.same(changesOf(listener), [`created ${name}`, `created ${name}`]);

  const topic = '/named-temp-topic/news';
  const subscriber = await holder(run, run.nodes[2], topic);
  client.send('SEND', { destination: topic }, 'news');
  await run.until('the news', () => subscriber.bodies.includes('news'));

  const subscribe = { id: '0', destination: name };
  const other = '/named-temp-queue/other';
  t.match(await refusalOf(run, ['SUBSCRIBE', subscribe]), /not a temporary destination of this connection/);
  t.match(await refusalOf(run, ['SEND', deletion()]), /not a temporary destination of this connection/);
  t.match(await refusalOf(run, ['SEND', claim(`/named-temp-queue/${'x'.repeat(250)}`)]), /bytes too long/);
  t.match(await refusalOf(run, ['SEND', { ...claim(other), transaction: 't' }]), /in a transaction/);
  t.match(await refusalOf(run, ['SEND', { destination: other, 'lockstep-temporary': 'x' }]), /bad lockstep-temporary/);
  client.send('SEND', deletion());
  await run.until('the ERROR', () => client.error !== undefined);
  t.match(client.error, /still has a subscription/);
});

t.test("at the master too, a SEND follows its client's unanswered claim or deletion", async (t) => {
  const run = await ScriptedCluster.start();
  const client = await run.connect(run.nodes[0]);
  client.send('SEND', claim());
  client.send('SEND', { destination: name, receipt: 'claimed' });
  await run.until('an answer', () => client.error !== undefined || client.hasReceipt('claimed'));
  t.equal(client.error, undefined);
  client.send('SEND', deletion());
  client.send('SEND', { destination: name, receipt: 'deleted' });
  await run.until('an answer', () => client.error !== undefined || client.hasReceipt('deleted'));
  t.match(client.error, /does not exist/);
});

t.test('a client that leaves right after its DISCONNECT leaves nothing behind', async (t) => {
  const run = await ScriptedCluster.start();
  const client = await holder(run, run.nodes[1]);
  client.send('SEND', { destination: name }, 'in flight');
  client.send('DISCONNECT', {});
  await run.pass(2);
  client.stop();
  await run.pass(2000);
  t.same(leftovers(run), []);
});

t.test('a strict deletion is refused for an unknown or an active durable subscription', async (t) => {
  const run = await ScriptedCluster.start();
  const durable = { id: 'd', destination: '/topic/t', durable: 'true', 'auto-delete': 'false' };
  const strict = { ...durable, 'lockstep-strict': 'true' };
  t.match(await refusalOf(run, ['UNSUBSCRIBE', strict]), /there is no such durable subscription/);
  t.equal(await refusalOf(run, ['UNSUBSCRIBE', durable]), undefined);
  t.match(await refusalOf(run, ['SUBSCRIBE', durable], ['UNSUBSCRIBE', strict]), /has a subscriber/);
  await run.request(await run.connect(run.nodes[2]), 'UNSUBSCRIBE', strict);
  t.match(await refusalOf(run, ['UNSUBSCRIBE', strict]), /there is no such durable subscription/);
});

t.test('the names of a connection, and those that a user leaves behind, are limited', async (t) => {
  const run = await ScriptedCluster.start();
  const claimMany = async (prefix: string, count: number): Promise<ScriptedClient> => {
    const client = await run.connect(run.nodes[1]);
    for (let i = 1; i < count; i++) client.send('SEND', claim(`/named-temp-queue/${prefix}-${i}`));
    await run.request(client, 'SEND', claim(`/named-temp-queue/${prefix}-0`));
    return client;
  };
  const first = await claimMany('first', 100);
  first.send('SEND', claim());
  await run.until('the ERROR', () => first.error !== undefined);
  t.match(first.error, /more than 100 named temporary destinations/);
  if (isShortRun) return;
  await run.pass(2000);
  for (let i = 0; i < 100; i++) (await claimMany(`later${i}`, 100)).stop();
  await run.pass(3000);
  t.equal(leftovers(run).length, 3 * 10_000);
  t.notMatch(leftovers(run).join(), /first/);
  await run.pass(65_000);
  t.same(leftovers(run), []);
});
