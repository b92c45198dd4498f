import t from 'tap';

import { Net } from './sites.ts';

const queue = '/queue/q';
/** With its header, a message has 1,000 bytes. */
const body = 'x'.repeat(498);

function chain(...names: readonly string[]): Net {
  const net = new Net(...names);
  for (const [i, name] of names.slice(1).entries()) net.link(names[i]!, name, { inFlightMax: 4000 });
  net.run();
  return net;
}

for (const names of [
  ['a', 'b'],
  ['a', 'hub', 'b'],
]) {
  t.test(
    `a high priority and another queue overtake the backlog on a slow line, over ${names.length - 1} links`,
    (t) => {
      const net = chain(...names);
      net.lines.set(`${names.at(-2)}-b`, { delayMs: 10, bytesPerSecond: 200_000 });
      const [a, b] = [net.at('a'), net.at('b')];
      b.subscribe('worker', queue);
      b.subscribe('other', '/queue/other');
      for (let i = 0; i < 4000; i++) a.publish(queue, body, { priority: 0 });
      net.run(5000);
      t.ok(b.given.length > 900, `the line is busy: ${b.given.length} of 1,000`);
      a.publish(queue, 'urgent', { priority: 9 });
      a.publish('/queue/other', 'quiet');
      net.run(1000);
      t.same(b.given.filter((one) => !one.endsWith(body)).toSorted(), ['other quiet', 'worker urgent']);
      t.end();
    },
  );
}

t.test('a long, fast line carries more with each round trip', (t) => {
  const net = chain('a', 'b');
  net.lines.set('a-b', { delayMs: 400, bytesPerSecond: Infinity });
  net.at('b').subscribe('worker', queue, 4000);
  net.run(1000);
  for (let i = 0; i < 4000; i++) net.at('a').publish(queue, body);
  net.run(9 * 800);
  t.equal(net.at('b').given.length, 4000);
  t.end();
});

t.test('credit ends with the demand', (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  net.run();
  const [a, b] = [net.at('a'), net.at('b')];
  b.subscribe('first', queue, 50);
  for (let i = 0; i < 3; i++) a.publish(queue, 'm');
  net.run();
  b.end('first');
  net.run();
  b.subscribe('second', queue, 2);
  net.run();
  t.equal(a.links!.remoteDemand(queue)[0]!.room, 2);
  for (let i = 0; i < 200; i++) a.publish(queue, 'm');
  net.run();
  t.equal(b.given.length, 203);
  t.end();
});

t.test('a turn does not look at the queues that are wanted over links, idle or busy', (t) => {
  const net = chain('a', 'hub', 'b');
  const queues = Array.from({ length: 1200 }, (_, i) => `/queue/q${i}`);
  for (const name of queues) net.at('b').subscribe(`hoarder-${name}`, name, 1);
  for (const name of queues.slice(600)) for (let i = 0; i < 3; i++) net.at('a').publish(name, 'm');
  net.run();
  t.equal(net.at('b').given.length, 600);
  for (const site of net.sites.values()) {
    // Every question about a queue's credit or capacity reads the time.
    const reads = t.capture(site.broker.master!.links!, 'now', () => net.nowMs);
    site.publish('/queue/local', 'm');
    site.turn();
    const count = reads().length;
    t.ok(count < 50, `${site.name}: ${count} questions`);
  }
  t.end();
});

t.test('consumers that share a prefetch window all get credit', (t) => {
  const net = chain('a', 'b');
  net.at('b').subscribe('worker', '/queue/x.*', 1);
  for (let i = 0; i < 300; i++) net.at('a').publish(`/queue/x.${i % 150}`, 'm');
  net.run(1000);
  t.equal(net.at('b').given.length, 300);
  t.end();
});

t.test('a link counts the messages that were accepted', (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b', { statics: [queue] });
  net.at('b').policies.set(queue, { maxMessages: 5, whenFull: 'reject' });
  net.run();
  for (let i = 0; i < 30; i++) net.at('a').publish(queue, 'm');
  net.run(1000);
  t.match([net.at('a').links!.details[0], net.at('b').links!.details[0]], [{ handedOver: 5 }, { taken: 5 }]);
  t.end();
});
