// Random mixes of stored and other messages, over healthy links with small windows.
import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { Net } from './sites.ts';

/** Each pair of letters is a link. The producer is at `a`, and all other brokers subscribe. */
const topologies = ['ab bc', 'ab ba', 'ab bc ac'];
const kinds = ['stored', 'transient', 'queue', 'subscribe', 'end', 'stop', 'continue', 'step', 'wait'] as const;

const networks = fc.record({
  topology: fc.constantFrom(...topologies),
  lines: fc.array(fc.record({ inFlightMax: fc.integer({ min: 1, max: 6 }), delayMs: fc.nat(30) }), {
    minLength: 3,
    maxLength: 3,
  }),
  events: fc.array(fc.tuple(fc.constantFrom(...kinds), fc.nat(11)), { maxLength: 200, size: 'max' }),
});

t.test('every subscriber gets all messages once, and in order', async () => {
  const property = fc.property(networks, ({ topology, lines, events }) => {
    const net = new Net(...new Set(topology.match(/\w/gu)));
    for (const [i, [from, to]] of topology.split(' ').entries()) {
      net.link(from!, to!, { inFlightMax: lines[i]!.inFlightMax });
      net.lines.set(`${from}-${to}`, { delayMs: lines[i]!.delayMs, bytesPerSecond: Infinity });
    }
    const sites = [...net.sites.values()];
    const [a, subscribers] = [net.at('a'), sites.slice(1)];
    for (const site of subscribers) site.subscribe('s', '/topic/>');
    sites.at(-1)!.subscribe('worker', '/queue/q', 5);
    net.run(500);
    const sent: string[] = [];
    const sessions: (() => void)[] = [];
    for (const [i, [kind, choice]] of events.entries()) {
      const [site, topic] = [sites[choice % sites.length]!, `/topic/t${i % 2}`];
      if (kind === 'stored' || kind === 'transient') {
        a.publish(topic, String(i), { persistence: kind === 'stored' ? 'yes' : 'no' });
        sent.push(`s ${i}`);
      } else if (kind === 'queue') a.publish('/queue/q', String(i));
      else if (kind === 'subscribe') {
        site.subscribe(`other${i}`, topic);
        sessions.push(() => site.end(`other${i}`));
      } else if (kind === 'end') sessions.shift()?.();
      else if (kind === 'stop' || kind === 'continue') site.isStopped = kind === 'stop';
      else if (kind === 'wait') net.run(10);
      else net.step();
    }
    for (const site of sites) site.isStopped = false;
    // A window of one message needs a round trip for each.
    net.run(500 + 30 * events.length);
    return subscribers.every(({ given }) => given.filter((line) => line.startsWith('s ')).join() === sent.join());
  });
  await fc.assert(property, { numRuns: isShortRun ? 8 : 40, endOnFailure: true });
});
