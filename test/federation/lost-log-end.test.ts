import { cpSync, rmSync } from 'node:fs';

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
