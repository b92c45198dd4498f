import t from 'tap';
import type { Test } from 'tap';

import type { RestartableServer } from '../compatibility/index.ts';
import type { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Collector, linkTo } from './bridged-broker.ts';
import { LinkedLockstep, numbered, sendBodies } from './bridged-network.ts';
import { client } from './links-with.ts';

/** Counts the durable subscriptions to a topic at the other broker. It must be created before they are. */
export type SubscriptionCounter = (t: Test, topic: string) => Promise<() => Promise<number>>;

const durableHeaders = (id: string): string => `id:${id}\ndurable:true\nauto-delete:false\n`;

/** Creates or resumes the durable subscription `id` here. */
export async function subscribeDurably(local: LinkedLockstep, id: string, topic: string): Promise<Collector> {
  const subscriber = await local.client();
  const collector = new Collector(subscriber);
  subscriber.say(`SUBSCRIBE\n${durableHeaders(id)}destination:${topic}\nack:client-individual\nreceipt:made\n\n\0`);
  await subscriber.receipt('made');
  return collector;
}

/** Resolves when the link brings the topic's messages. */
export async function untilLinked(sender: RawClient, topic: string, here: Collector): Promise<void> {
  const body = `probe ${topic}`;
  await until(`the link to subscribe to ${topic}`, async () => {
    await sendBodies(sender, topic, [body]);
    return here.bodies.includes(body);
  });
}

export function withoutProbes({ bodies }: Collector): readonly string[] {
  return bodies.filter((body) => !body.startsWith('probe'));
}

/** Defines the tests for the durable subscriptions that a link has at the other broker. */
export function testDurableTopicsWith(remote: RestartableServer, counterOf: SubscriptionCounter): void {
  t.test('durable subscribers here miss nothing while the link is down, and leave nothing behind', async (t) => {
    const topics = ['/topic/kept.ended', '/topic/kept.excluded', '/topic/kept.removed'] as const;
    const counts = await Promise.all(topics.map(async (topic) => counterOf(t, topic)));
    const untilCount = (i: number, count: number): Promise<unknown> =>
      until(`${count} subscriptions to ${topics[i]} there`, async () => (await counts[i]!()) === count);
    const destinations = [{ match: '/queue/collected', topics: [topics[2]] }];
    const local = await LinkedLockstep.start(t, remote, { duplex: true, include: topics }, { destinations });
    const sender = await client(t, remote);
    for (const i of [0, 1]) await subscribeDurably(local, `s${i}`, topics[i]!);
    for (const i of topics.keys()) await untilCount(i, 1);

    const broker = local.network.broker('local');
    await broker.kill(broker.nodes[0]!);
    for (const topic of topics) await sendBodies(sender, topic, numbered(20));
    broker.revive(broker.nodes[0]!);
    await local.network.linked('local');
    const first = await subscribeDurably(local, 's0', topics[0]);
    const collected = await Collector.of(await local.client(), '/queue/collected');
    await sendBodies(await local.client(), topics[0], ['from here']);
    await until('the backlogs', () => first.messages.length > 20 && collected.messages.length >= 20);
    await sendBodies(sender, topics[0], ['last']);
    await until('the last message', () => first.bodies.includes('last'));
    t.same(
      first.bodies.filter((body) => body !== 'from here'),
      [...numbered(20), 'last'],
    );
    t.equal(first.bodies.length, 22, 'a message from here does not return');
    t.same(collected.bodies, numbered(20));

    first.client.say(`UNSUBSCRIBE\n${durableHeaders('s0')}\n\0`);
    await untilCount(0, 0);
    await local.network.relink('local', [{ ...linkTo(remote, []), include: [topics[2]] }]);
    await untilCount(1, 0);
    t.equal(await counts[2]!(), 1, 'a change of the link keeps its other subscriptions');
    await local.network.relink('local', []);
    await untilCount(2, 0);
  });

  t.test('a subscriber that is not durable gets a gap after a short outage of the link', async (t) => {
    const topic = '/topic/missed';
    const local = await LinkedLockstep.start(t, remote, { duplex: true, include: [topic] });
    const sender = await client(t, remote);
    const here = await Collector.of(await local.client(), topic);
    await untilLinked(sender, topic, here);
    await sendBodies(sender, topic, ['before']);
    await until('the message before the outage', () => here.bodies.includes('before'));
    const countBefore = here.messages.length;

    await local.run('pause', 'remote');
    await until('the outage', async () => (await local.network.links('local'))[0]!.state !== 'open');
    await sendBodies(sender, topic, ['lost']);
    await local.run('resume', 'remote');
    await until('a message after the outage', async () => {
      await sendBodies(sender, topic, ['after']);
      return here.bodies.includes('after');
    });
    const [before, after] = here.messages.slice(countBefore - 1);
    t.same([before!.headers['gap'], after!.headers['gap']], [undefined, 'true']);
  });
}
