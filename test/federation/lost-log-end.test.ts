import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { patientSettings as settings } from '../harness/patient-settings.ts';
import { lockstep } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import { Way } from './ways/way.ts';

/** Starts the brokers `hub` and `branch`, and the link between them. */
async function startLinked(t: Test) {
  const network = await Network.start([
    { name: 'hub', settings },
    { name: 'branch', links: ['hub'], settings },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  const branch = network.broker('branch');
  const [near, line] = [branch.nodes[0]!, network.linkProxies.get('branch>hub')!];
  const way = new Way('q', { near, far: network.broker('hub').nodes[0]! }, async () => {});
  t.teardown(() => way.close());
  return { network, branch, near, line, way };
}

t.test('after `lockstep recover` of a log without its end, links go on and no message id repeats', async (t) => {
  const { network, branch, near: node, way } = await startLinked(t);
  const [subscriber, consumer] = [await way.consumer('far', {}, '/topic/t'), await way.consumer('far')];
  const ids: string[] = [];
  const work = async (round: string): Promise<void> => {
    const client = await way.consumer('near', { ack: 'auto' }, '/queue/local');
    // The topic's demand was announced before the queue's, so it is known once the queue's message has arrived.
    await client.send(way.queue, round);
    await consumer.bodiesUpTo(round);
    await client.send('/topic/t', round);
    await subscriber.bodiesUpTo(round);
    await client.send('/queue/local', round);
    await client.bodiesUpTo(round);
    ids.push(client.messages.at(-1)!.headers['message-id']!);
    // A copy of the data with a message in transfer would send it again.
    await until('the receipts of the hub', async () => (await network.links('branch'))[0]?.bound === 0);
    await client.send('/queue/kept', round);
    await client.leave();
  };
  const restart = async (change: () => Promise<void> | void): Promise<void> => {
    await branch.kill(node);
    await change();
    branch.revive(node);
    await network.linked('branch');
  };
  await work('first');
  await restart(() => cpSync(node.data, `${node.data}-old`, { recursive: true }));
  await work('lost');
  await restart(async () => {
    rmSync(node.data, { recursive: true });
    cpSync(`${node.data}-old`, node.data, { recursive: true });
    t.match(await lockstep('recover', node.data, '--sole-member', '--yes'), { code: 0 });
    t.match(await lockstep('verify', node.data), { code: 0 });
  });
  await work('recovered');
  await restart(() => {});
  t.same([consumer.bodies, subscriber.bodies], ['first lost recovered', 'first lost recovered']);
  t.ok(Number(ids[2]) > Number(ids[1]) + 1_000_000, `new ids are far behind the lost ones: ${ids.join(', ')}`);
  t.equal(await (await way.consumer('near', {}, '/queue/kept')).bodiesUpTo('recovered'), 'first recovered');
});

t.test(
  'the topic messages that an old copy has confirmed arrive after the restore that its link advises',
  async (t) => {
    const { network, branch, near: node, way } = await startLinked(t);
    const subscriber = await way.consumer('far', { 'x-queue-name': 'kept', 'auto-delete': 'false' }, '/topic/t');
    const consumer = await way.consumer('far');
    await (await way.connect('near')).send(way.queue, 'first');
    await consumer.next();
    const publish = async (round: string): Promise<readonly string[]> => {
      const producer = await way.connect('near');
      const bodies = Array.from({ length: 20 }, (_, i) => `${round}${i}`);
      for (const body of bodies) await producer.send('/topic/t', body);
      await producer.leave();
      return bodies;
    };
    await branch.kill(node);
    cpSync(node.data, `${node.data}-old`, { recursive: true });
    branch.revive(node);
    await network.linked('branch');
    const original = await publish('a');
    await subscriber.bodiesUpTo('a19');
    await branch.kill(node);
    rmSync(node.data, { recursive: true });
    cpSync(`${node.data}-old`, node.data, { recursive: true });
    branch.revive(node);
    await until(
      'the advice',
      async () => (await network.links('branch'))[0]?.lastError?.reason.includes('restore') === true,
    );
    const ofCopy = await publish('b');
    await branch.kill(node, 'SIGTERM');
    t.match(await lockstep('restore', node.data, '--yes'), { code: 0 });
    branch.revive(node);
    await network.linked('branch');
    await (await way.connect('near')).send('/topic/t', 'last');
    t.equal(await subscriber.bodiesUpTo('last'), [...original, ...ofCopy, 'last'].join(' '));
    t.equal(subscriber.messages.at(-2)!.headers['redelivered'], 'true');
  },
);

/** Changes one byte of the text in each file. */
function damage(data: string, body: string): void {
  for (const entry of readdirSync(data, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (!entry.isFile() || path.includes('before-repair')) continue;
    const bytes = readFileSync(path);
    const at = bytes.indexOf(body);
    if (at !== -1) writeFileSync(path, bytes.fill('?', at, at + 1));
  }
}

t.test('`lockstep repair` at either end of a link loses only the damaged message, and the link goes on', async (t) => {
  const network = await Network.start([
    { name: 'hub', settings },
    { name: 'branch', links: ['hub'], settings },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  const [near, far] = [network.broker('branch').nodes[0]!, network.broker('hub').nodes[0]!];
  const way = new Way('q', { near, far }, async () => {});
  t.teardown(() => way.close());
  const transfer = async (...bodies: readonly string[]): Promise<string> => {
    const [consumer, producer] = [await way.consumer('far'), await way.consumer('near', {}, '/queue/none')];
    for (const body of bodies) await producer.send(way.queue, body);
    const received = await consumer.bodiesUpTo(bodies.at(-1)!);
    await Promise.all([consumer.leave(), producer.leave()]);
    return received;
  };
  const repair = async (name: string, body: string): Promise<void> => {
    const broker = network.broker(name);
    const node = broker.nodes[0]!;
    await broker.kill(node, 'SIGTERM');
    damage(node.data, body);
    t.match(await lockstep('repair', node.data, '--yes'), { code: 0, stdout: /at most 1 message lost/ });
    broker.revive(node);
    await network.linked('branch');
  };
  await transfer('body-1', 'body-2', 'body-3', 'body-4');
  await repair('hub', 'body-2');
  t.equal(await transfer('body-5', 'body-6', 'body-7'), 'body-1 body-3 body-4 body-5 body-6 body-7');
  await repair('branch', 'body-6');
  t.equal(await transfer('body-8'), 'body-1 body-3 body-4 body-5 body-6 body-7 body-8');
});

t.test('`lockstep repair` of a `bind` entry loses no message in transfer, and marks the repeated ones', async (t) => {
  const { network, branch, near, line, way } = await startLinked(t);
  const [consumer, producer] = [await way.consumer('far'), await way.connect('near')];
  const countBound = async (): Promise<number | undefined> => (await network.links('branch'))[0]?.bound;
  const sendTen = async (transaction: string): Promise<readonly string[]> => {
    const bodies = Array.from({ length: 10 }, (_, i) => `${transaction}${i}`);
    await producer.ask('BEGIN', { transaction });
    for (const body of bodies) await producer.send(way.queue, body, { transaction });
    await producer.ask('COMMIT', { transaction });
    return bodies;
  };
  await producer.send(way.queue, 'first');
  await consumer.next();
  await until('the first answer', async () => (await countBound()) === 0);
  line.mute('far');
  const received = await sendTen('a');
  await consumer.bodiesUpTo('a9');
  line.mute('near');
  const unsent = await sendTen('b');
  await until('20 messages in transfer', async () => (await countBound()) === 20);
  await branch.kill(near, 'SIGTERM');
  line.cut();
  line.heal();
  // These bytes begin the entry that binds ten messages: its kind, the link's name, and the number of messages.
  damage(near.data, '\x07\x03hub\x0a');
  t.match(await lockstep('repair', near.data, '--yes'), {
    code: 0,
    stdout: /probably an entry of kind link[^]*may arrive again/,
  });
  branch.revive(near);
  await consumer.bodiesUpTo('b9');
  // Rarely, the first ten messages are bound in two entries. The damage then hits the entry that binds the unsent
  // messages.
  const repeated = consumer.messages.slice(11, -10);
  t.equal(consumer.bodies, ['first', ...received, ...(repeated.length > 0 ? received : []), ...unsent].join(' '));
  t.same(
    repeated.filter(({ headers }) => headers['redelivered'] !== 'true'),
    [],
  );
});

t.test(
  '`lockstep repair` removes only the damaged ones of the messages that a snapshot keeps for a link',
  async (t) => {
    const { network, branch, near, line, way } = await startLinked(t);
    const [subscriber, consumer] = [await way.consumer('far', {}, '/topic/t'), await way.consumer('far')];
    const producer = await way.connect('near');
    await producer.send(way.queue, 'first');
    await consumer.next();
    await until('the first answer', async () => (await network.links('branch'))[0]?.bound === 0);
    line.mute('near');
    for (const i of [1, 2, 3]) await producer.send(way.queue, `queue-${i}`);
    for (const i of [1, 2, 3]) await producer.send('/topic/t', `topic-${i}`);
    await until('6 messages in transfer', async () => (await network.links('branch'))[0]?.bound === 6);
    await branch.kill(near, 'SIGTERM');
    line.cut();
    line.heal();
    // `recover` replaces the log by a snapshot.
    t.match(await lockstep('recover', near.data, '--sole-member', '--yes'), { code: 0 });
    for (const body of ['queue-2', 'topic-2']) damage(near.data, body);
    t.match(await lockstep('repair', near.data, '--yes'), { code: 0, stdout: /at most 2 messages lost/ });
    branch.revive(near);
    t.equal(await consumer.bodiesUpTo('queue-3'), 'first queue-1 queue-3');
    t.equal(await subscriber.bodiesUpTo('topic-3'), 'topic-1 topic-3');
  },
);
