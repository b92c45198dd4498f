// The origins of a forward queue's backlog share its line: ADR 0061.
import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const numbered = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, i) => `${prefix}${i}`);

function bodiesOf(site: Site, prefix = ''): string[] {
  return site.given.map((line) => line.split(' ')[1]!).filter((body) => body.startsWith(prefix));
}

function runUntil(net: Net, isDone: () => boolean): void {
  for (let left = 1200; left > 0 && !isDone(); left--) net.run(100);
}

/** Lyon wants all topics, and has a slow line to the hub. `more`: brokers behind Lyon, which want them too. */
function star(bytesPerSecond: number, ...more: readonly string[]): Net {
  const net = new Net('hub', 'nice', 'metz', 'lyon', ...more);
  for (const name of ['nice', 'metz', 'lyon']) net.link(name, 'hub');
  for (const name of more) net.link(name, 'lyon');
  for (const name of ['lyon', ...more]) net.at(name).subscribeDurably('s', '/topic/>', 'd');
  net.run();
  net.lines.set('lyon-hub', { delayMs: 20, bytesPerSecond });
  return net;
}

/** Publishes what takes a line of 200 kB/s three seconds. */
function publishBacklog(site: Site, prefix: string): void {
  for (const body of numbered(prefix, 60)) site.publish(`/topic/${prefix}`, body.padEnd(10_000));
  site.net.run(10);
}

t.test('the messages of a broker do not wait behind the backlogs of two others', (t) => {
  const net = star(200_000);
  const lyon = net.at('lyon');
  publishBacklog(net.at('hub'), 'h');
  publishBacklog(net.at('metz'), 'm');
  for (const body of numbered('n', 20)) net.at('nice').publish('/topic/n', body);
  runUntil(net, () => bodiesOf(lyon, 'n').length === 20);
  t.ok(lyon.given.length - 20 < 45, `they have followed ${lyon.given.length - 20} of 120 messages`);
  runUntil(net, () => bodiesOf(lyon, 'h').length === 60);
  t.ok(bodiesOf(lyon, 'm').length > 20, 'the two backlogs share the line');
  runUntil(net, () => lyon.given.length === 140);
  t.same(
    ['h', 'm', 'n'].map((prefix) => bodiesOf(lyon, prefix)),
    [numbered('h', 60), numbered('m', 60), numbered('n', 20)],
  );
  t.end();
});

for (const [name, broker, topic] of [
  ['its own broker', 'hub', '/topic/other'],
  ['its own topic', 'nice', '/topic/h'],
] as const)
  t.test(`a message does not overtake the backlog of ${name}`, (t) => {
    const net = star(200_000);
    const lyon = net.at('lyon');
    publishBacklog(net.at('hub'), 'h');
    net.at(broker).publish(topic, 'late');
    net.run(10);
    net.at('metz').publish('/topic/m', 'unrelated');
    runUntil(net, () => lyon.given.length === 62);
    t.equal(bodiesOf(lyon).at(-1), 'late');
    t.ok(bodiesOf(lyon).indexOf('unrelated') < 45);
    t.end();
  });

t.test('two brokers behind the line share the copies of all origins', (t) => {
  const net = star(200_000, 'vienne');
  let transfers = 0;
  net.tamper = (from, message) => {
    if (from.name === 'hub' && message.type === 'handOver') transfers++;
    return [message];
  };
  publishBacklog(net.at('hub'), 'h');
  publishBacklog(net.at('metz'), 'm');
  runUntil(net, () => net.at('vienne').given.length === 120);
  t.same([net.at('lyon').given.length, net.at('vienne').given.length, transfers], [120, 120, 120]);
  t.end();
});

const origins = ['hub', 'nice', 'metz'];
const publication = fc.record({
  type: fc.constant('publish'),
  origin: fc.constantFrom(...origins),
  isShared: fc.nat(9).map((one) => one === 0),
  count: fc.integer({ min: 1, max: 12 }),
  bytes: fc.constantFrom(20, 20_000),
});
const step = fc.oneof(
  { weight: 6, arbitrary: publication },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('wait') }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constantFrom('refuse', 'break', 'fail-over') }) },
);

t.test('each topic keeps the order of the hub through refusals, broken connections and fail-overs', async () => {
  const property = fc.property(fc.array(step, { minLength: 20, maxLength: 30 }), (steps) => {
    const net = star(200_000);
    const lyon = net.at('lyon');
    const sent: string[] = [];
    for (const one of steps) {
      if (one.type === 'publish') {
        const topic = one.isShared ? 'shared' : one.origin;
        for (let i = 0; i < one.count; i++) {
          const body = `${topic}${sent.length}`;
          net.at(one.origin).publish(`/topic/${topic}`, body.padEnd(one.bytes));
          sent.push(body);
        }
      } else if (one.type === 'refuse') lyon.full = 'the disk is full';
      else if (one.type === 'break') net.break('lyon-hub', null);
      else if (one.type === 'fail-over') net.at('hub').changeMaster(false);
      net.run(one.type === 'publish' ? 10 : 600);
      lyon.full = null;
      // While Lyon is unreachable, its copies wait at their origins, and would then reach the hub in any order.
      if (one.type === 'publish' && one.isShared && one.origin !== 'hub')
        runUntil(net, () => net.at(one.origin).forwardCount === 0);
    }

    runUntil(net, () => lyon.given.length >= sent.length);
    for (const topic of [...origins, 'shared']) {
      const arrived = bodiesOf(lyon, topic).join();
      if (arrived !== sent.filter((body) => body.startsWith(topic)).join()) throw new Error(`Lyon has got ${arrived}`);
    }
  });
  await fc.assert(property, { numRuns: isShortRun ? 5 : 100, endOnFailure: true });
});
