import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { patientSettings as settings } from '../harness/patient-settings.ts';
import { lockstep } from '../harness/program-runs.ts';
import { Network } from './network.ts';
import { Way } from './ways/way.ts';

t.test('after `lockstep recover` of a log without its end, links go on and no message id repeats', async (t) => {
  const network = await Network.start([
    { name: 'hub', settings },
    { name: 'branch', links: ['hub'], settings },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  const branch = network.broker('branch');
  const node = branch.nodes[0]!;
  const way = new Way('q', { near: node, far: network.broker('hub').nodes[0]! }, async () => {});
  t.teardown(() => way.close());
  const [subscriber, consumer] = [await way.consumer('far', {}, '/topic/t'), await way.consumer('far')];
  const ids: string[] = [];
  const work = async (round: string): Promise<void> => {
    const client = await way.consumer('near', { ack: 'auto' }, '/queue/local');
    // The topic's demand is the older one, so it is known when the queue's message has passed.
    await client.send(way.queue, round);
    await consumer.bodiesUpTo(round);
    await client.send('/topic/t', round);
    await subscriber.bodiesUpTo(round);
    await client.send('/queue/local', round);
    await client.bodiesUpTo(round);
    ids.push(client.messages.at(-1)!.headers['message-id']!);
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

/** Changes one byte of the body in the journal. */
function damage(data: string, body: string): void {
  for (const name of readdirSync(join(data, 'journal'))) {
    const path = join(data, 'journal', name);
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
