/** The backlog of a branch meets small queues at the hub. */
import type { Alarm } from '@lockstep/node';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import { alarmOf, bodiesOf, cut, numbered, run, send, subscribe, subscribeFor } from './outage-steps.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const strict = { match: '/queue/strict', strictGroupOrder: true };
const refusing = { maxMessages: 500, whenFull: 'reject-publish' };
const destinations = [
  { match: '/queue/orders', topics: ['/topic/order.>', '/topic/shipped'], ...refusing },
  { match: '/queue/devices', topics: ['/topic/device.>'], ...refusing },
  { ...strict, maxBytes: 10_000, whenFull: 'reject' },
];
/** The topics differ in their numbers of messages, so separate lanes would not stay in step. */
const events = ['order.created', 'order.item', 'order.item', 'order.item', 'order.paid', 'shipped'];

async function start(t: Test): Promise<{ network: Network; news: RawClient }> {
  const network = await Network.start([
    { name: 'hub', settings: { destinations } },
    { name: 'branch', links: ['hub'], settings: { destinations: [strict] } },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  return { network, news: await subscribeFor(network, 'hub', '/topic/news', ['branch']) };
}

/** Sends numbers at the branch while its link is down, and returns them. */
async function sendBacklog(network: Network, count: number, headersOf: (i: number) => string): Promise<string[]> {
  const heal = await cut(network, 'branch', 'hub');
  const client = await RawClient.connected(network.port('branch'));
  const bodies = numbered('', count);
  client.say(bodies.map((body, i) => `SEND\n${headersOf(i)}\nreceipt:${body}\n\n${body.padEnd(100)}\0`).join(''));
  await until('the receipts', () => client.count('RECEIPT') === count);
  client.drop();
  heal();
  return bodies;
}

async function receive(network: Network, queue: string, count: number): Promise<string[]> {
  const worker = await subscribe(network.port('hub'), queue);
  await until(`the backlog of ${queue}`, () => worker.count('MESSAGE') >= count);
  return bodiesOf(worker);
}

/** Sorts numbers by their topic or group, and keeps the order within each. */
function byRemainder(bodies: readonly string[], divisor: number): string[] {
  return bodies.toSorted((one, other) => (Number(one) % divisor) - (Number(other) % divisor));
}

const toEvent = (i: number): string => `destination:/topic/${events[i % events.length]}`;

async function checkStrictGroups(t: Test, network: Network): Promise<void> {
  const [count, groups] = [isShortRun ? 400 : 1500, 50];
  const sent = await sendBacklog(network, count, (i) => `destination:/queue/strict\nJMSXGroupID:g${i % groups}`);
  t.same(byRemainder(await receive(network, '/queue/strict', count), groups), byRemainder(sent, groups));
}

t.test('the topics of a full queue keep their order, and so do strict groups', async (t) => {
  const { network } = await start(t);
  const sent = await sendBacklog(network, 1800, toEvent);
  t.same(await receive(network, '/queue/orders', sent.length), sent);
  await checkStrictGroups(t, network);
});

t.test('3,000 topics of a full queue have one alarm, and another topic passes', async (t) => {
  const { network, news } = await start(t);
  await sendBacklog(network, 3000, (i) => `destination:/topic/device.${i}`);
  await send(network.port('branch'), '/topic/news', ['passes']);
  await until('the news', () => bodiesOf(news).includes('passes'));
  const alarm = await alarmOf(network, 'branch', 'link-refused');
  t.match(alarm, { about: '/topic/device.>', remedy: '`lockstep explain /topic/device.500`' });
  const alarms = (await network.ask('branch', '/api/v1/alarms')) as readonly Alarm[];
  t.equal(alarms.filter(({ code }) => code === 'link-refused').length, 1);
  t.match(await run(network, 'hub', 'explain', '/topic/device.500'), '/queue/devices');
  t.match(await run(network, 'branch', 'explain', '/topic/device.2999'), 'refuses messages of /topic/device.>');
});
