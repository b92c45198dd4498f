/** The spool of slow subscribers in a whole node: its settings, its files and its share of the disk. */
import t from 'tap';

import { SimulatedSite } from '../alarms/simulated-site.ts';
import { complete, connectTo, createAcknowledger, messagesOf, sendFrames, subscribeFrame } from '../alarms/site.ts';
import type { SiteClient } from '../alarms/site.ts';

const topic = '/topic/news';
const kibibyte = 1024;
const limits = { topicBacklogBytes: '512KiB', topicSpoolBytes: '1GiB' };

async function subscribe(site: SimulatedSite, node: number, destination = topic, user?: string): Promise<SiteClient> {
  const client = await connectTo(site, node, '', user);
  await complete(site, client, subscribeFrame(destination, 'ack:client-individual\nprefetch-count:2\n'));
  return client;
}

function errorOf({ frames }: SiteClient): string | undefined {
  return frames.find(({ command }) => command === 'ERROR')?.headers['message'];
}

t.test('slow and frozen subscribers get the burst, while those with a policy are disconnected', async (t) => {
  const settings = () => ({ destinations: [{ match: '/topic/strict', slowSubscriber: 'disconnect' }, { match: '>' }] });
  const [site] = await SimulatedSite.start({ name: 'burst', nodes: 3, file: { limits }, settings });
  const slave = ((await site.master()) + 1) % 3;
  const [slow, frozen] = [await subscribe(site, slave), await subscribe(site, slave)];
  const strict = await subscribe(site, slave, '/topic/strict');
  const producer = await connectTo(site, 0);
  for (const to of [topic, '/topic/strict']) await complete(site, producer, sendFrames(to, 40, '', 100 * kibibyte));
  const acknowledge = createAcknowledger(slow, topic);
  await site.pass(2000);
  t.match([errorOf(strict), errorOf(frozen)], [/does not keep up$/, undefined]);
  for (let i = 0; i < 40; i++) {
    acknowledge();
    await site.pass(1000);
  }
  t.same([messagesOf(slow, topic).length, errorOf(slow)], [40, undefined]);
  await site.pass(60_000);
  const acknowledgeLate = createAcknowledger(frozen, topic);
  await site.until('the burst', () => {
    for (let i = 0; i < 2; i++) acknowledgeLate();
    return messagesOf(frozen, topic).length === 40 || errorOf(frozen) !== undefined;
  });
  t.equal(errorOf(frozen), undefined);
});

t.test('a set backlog limit means no spool', async (t) => {
  const [site] = await SimulatedSite.start({
    name: 'set',
    nodes: 1,
    file: { limits: { topicBacklogBytes: '512KiB' } },
  });
  const subscriber = await subscribe(site, 0);
  await complete(site, await connectTo(site, 0), sendFrames(topic, 10, '', 100 * kibibyte));
  await site.pass(100);
  t.match(errorOf(subscriber), /does not keep up$/);
});

t.test('the spool gives its room to stored messages', async (t) => {
  const file = { limits, journal: { segmentBytes: '1MiB' } };
  const [site] = await SimulatedSite.start({ name: 'room', nodes: 1, file, diskBytes: 40 * kibibyte * kibibyte });
  const [subscriber, producer] = [await subscribe(site, 0), await connectTo(site, 0)];
  await complete(site, producer, sendFrames(topic, 90, '', 100 * kibibyte));
  await site.pass(2000);
  t.equal(errorOf(subscriber), undefined);
  const errors = new Set<string | null>();
  for (let i = 0; i < 12; i++) {
    errors.add(await complete(site, producer, sendFrames('/queue/orders', 20, '', 100 * kibibyte)));
    await site.pass(1000);
  }
  t.same([...errors], [null]);
  t.match(errorOf(subscriber), /no more room/);
});

t.test("a subscriber gets gap:true from the broker alone, and a sender's other values", async (t) => {
  const [site] = await SimulatedSite.start({ name: 'marks', nodes: 1 });
  const client = await connectTo(site, 0);
  const headers = 'ack:client-individual\nprefetch-count:1\nactivemq.maximumPendingMessageLimit:3\n';
  await complete(site, client, subscribeFrame(topic, headers));
  const copied = sendFrames(topic, 1, 'gap:true\n');
  await complete(site, client, copied + sendFrames(topic, 2) + copied + sendFrames(topic, 1, 'gap:12.5\n'));
  const acknowledge = createAcknowledger(client, topic);
  for (let i = 0; i < 4; i++) {
    await site.pass(100);
    acknowledge();
  }
  t.same(
    messagesOf(client, topic).map((one) => [one['gap'], one['x-stream-offset']].join('')),
    ['', 'true', '', '12.5'],
  );
});
