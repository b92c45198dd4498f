// A hub refuses messages in transit again and again, while logs are slow, connections break and masters change.
import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { Net } from './sites.ts';

t.setTimeout(600_000);

const site = fc.constantFrom('sender', 'hub');
const step = fc.oneof(
  { weight: 8, arbitrary: fc.record({ type: fc.constant('apply'), site, count: fc.integer({ min: 1, max: 12 }) }) },
  {
    weight: 4,
    arbitrary: fc.record({ type: fc.constant('publish'), to: fc.nat(2), count: fc.integer({ min: 1, max: 6 }) }),
  },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('wait'), ms: fc.constantFrom(60, 200) }) },
);
const fault = fc.record({ type: fc.constantFrom('break', 'fail-over', 'stall'), site });
const steps = fc.array(fc.oneof({ weight: 25, arbitrary: step }, { weight: 1, arbitrary: fault }), {
  minLength: 100,
  maxLength: 150,
});

const destinations = ['/topic/t', '/topic/u', '/queue/q'];

/**
 * The hub and two branches want the topics, and only the queue of one branch is small. The hub's own queue is small
 * too.
 */
function startNetwork(inFlightMax: number): Net {
  const net = new Net('sender', 'hub', 'branch', 'other');
  net.link('sender', 'hub', { inFlightMax, refusalPause: { ms: 50, msMax: 100 }, statics: ['/queue/q'] });
  net.link('hub', 'branch');
  net.link('hub', 'other');
  net.at('hub').policies.set('/forward/branch', { maxMessages: 4, whenFull: 'reject', rejectsTopics: true });
  net.at('hub').policies.set('/queue/q', { maxMessages: 4, whenFull: 'reject' });
  for (const name of ['branch', 'other']) net.at(name).subscribeDurably('s', '/topic/t,/topic/u', 'd');
  net.at('branch').subscribe('c', '/queue/q');
  net.run();
  return net;
}

type Step = typeof steps extends fc.Arbitrary<(infer One)[]> ? One : never;

function disturb(net: Net, one: Step): void {
  if (one.type === 'apply') net.at(one.site).apply(one.count);
  else if (one.type === 'wait') net.nowMs += one.ms;
  // After a second without a commit, the receiver asks for the transfers again.
  else if (one.type === 'stall') net.nowMs += 1500;
  else if (one.type === 'break') net.break('sender-hub', null);
  else if (one.type === 'fail-over') net.at(one.site).changeMaster(false);
}

t.test('the messages of a destination keep their order although the next broker refuses them for a time', async () => {
  const property = fc.property(fc.constantFrom(5, 12, 100), steps, (inFlightMax, chosen) => {
    const net = startNetwork(inFlightMax);
    const sent: string[] = [];
    net.at('sender').isStopped = true;
    net.at('hub').isStopped = true;
    for (const one of chosen) {
      disturb(net, one);
      if (one.type === 'publish')
        for (let i = 0; i < one.count; i++) {
          const destination = destinations[one.to]!;
          const body = `${destination.at(-1)}${sent.length}`;
          net.at('sender').publish(destination, body);
          sent.push(`${body.startsWith('q') ? 'c' : 's'} ${body}`);
        }
      net.run(10);
    }

    for (const one of net.sites.values()) one.isStopped = false;
    const wanted = { branch: sent, other: sent.filter((line) => line.startsWith('s')) };
    for (const [name, lines] of Object.entries(wanted)) {
      const { given } = net.at(name);
      for (let left = 600; left > 0 && given.length < lines.length; left--) net.run(100);
      if (byDestination(given) !== byDestination(lines))
        throw new Error(`of ${lines.length} messages, these arrived at ${name}: ${byDestination(given)}`);
    }
  });
  await fc.assert(property, { numRuns: isShortRun ? 15 : 200, endOnFailure: true });
});

/**
 * The hub has a small queue for all orders, and one with strict groups. `rival`: who else wants the orders, a broker
 * behind the hub or a small queue of all topics.
 */
function startSmallQueues(inFlightMax: number, rival: 'none' | 'broker' | 'queue'): Net {
  const net = new Net('sender', 'hub', 'other');
  const hub = net.at('hub');
  net.link('sender', 'hub', { inFlightMax, refusalPause: { ms: 50, msMax: 100 }, statics: ['/queue/strict'] });
  net.link('hub', 'other');
  const small = { maxMessages: 4, whenFull: 'reject', rejectsTopics: true } as const;
  hub.policies.set('/queue/orders', small).set('/queue/all', { ...small, maxMessages: 6 });
  hub.policies.set('/queue/strict', { maxBytes: 30, whenFull: 'reject', strictGroupOrder: true });
  net.at('sender').policies.set('/queue/strict', { strictGroupOrder: true });
  hub.collectors = [
    { queue: '/queue/orders', topic: '/topic/order.>', selector: '' },
    { queue: '/queue/all', topic: rival === 'queue' ? '/topic/>' : '/topic/news', selector: '' },
  ];
  if (rival === 'broker') net.at('other').subscribeDurably('s', '/topic/order.1,/topic/order.2', 'd');
  net.run();
  hub.broker.master!.handlePolicyChange();
  for (const name of ['orders', 'all', 'strict']) hub.subscribe(name, `/queue/${name}`);
  net.run();
  return net;
}

/** Publishes an order, a piece of news or a group's message, and returns the delivery that must follow. */
function publishKind(net: Net, kind: number, number: number): string {
  const [consumer, letter, destination] = [
    ['orders', 'o', `/topic/order.${number % 5}`],
    ['all', 'n', '/topic/news'],
    ['strict', 'abc'[number % 3]!, '/queue/strict'],
  ][kind] as [string, string, string];
  net.at('sender').publish(destination, `${letter}${number}`, consumer === 'strict' ? { group: letter } : null);
  return `${consumer} ${letter}${number}`;
}

t.test('a full queue gets the messages of all its topics in order, and those of each strict group', async () => {
  const rivals = fc.constantFrom('none', 'broker', 'queue');
  const property = fc.property(fc.constantFrom(5, 12, 100), rivals, steps, (inFlightMax, rival, chosen) => {
    const net = startSmallQueues(inFlightMax, rival);
    const hub = net.at('hub');
    const sent: string[] = [];
    net.at('sender').isStopped = true;
    hub.isStopped = true;
    for (const one of chosen) {
      disturb(net, one);
      if (one.type === 'publish') for (let i = 0; i < one.count; i++) sent.push(publishKind(net, one.to, sent.length));
      net.run(10);
    }

    for (const one of net.sites.values()) one.isStopped = false;
    for (let left = 600; left > 0 && !sent.every((line) => hub.given.includes(line)); left--) net.run(100);
    for (const flow of ['orders o', 'all n', 'strict a', 'strict b', 'strict c']) {
      const ofFlow = (lines: readonly string[]): string => lines.filter((line) => line.startsWith(flow)).join();
      if (ofFlow(hub.given) !== ofFlow(sent))
        throw new Error(`of ${ofFlow(sent)}, these arrived: ${ofFlow(hub.given)}`);
    }
  });
  await fc.assert(property, { numRuns: isShortRun ? 15 : 200, endOnFailure: true });
});

function byDestination(lines: readonly string[]): string {
  return lines.toSorted((one, other) => one.charCodeAt(2) - other.charCodeAt(2)).join();
}
