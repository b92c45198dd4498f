import t from 'tap';

import { LinkFilter } from '@lockstep/core';

import type { BrokerLink } from '../../src/broker-links.ts';
import { Net } from './sites.ts';
import type { Site } from './sites.ts';

/** A link's settings, and whether the queue has a consumer at `b`. */
const settings: readonly (Partial<BrokerLink> & { readonly name: string; readonly isConsumed: boolean })[] = [
  { name: 'default settings', isConsumed: true },
  { name: 'a static queue', isConsumed: false, statics: ['/queue/q'] },
  { name: 'a static pattern', isConsumed: false, statics: ['/queue/>'] },
  { name: 'an include filter', isConsumed: true, filter: new LinkFilter({ include: ['/queue/q'], exclude: [] }) },
  { name: 'preferLocal: false', isConsumed: true, preferLocal: false },
  { name: 'bytesPerSecond', isConsumed: true, bytesPerSecondMax: 100 },
  { name: 'messageBytes', isConsumed: true, messageBytesMax: 100 },
  { name: 'prefetch', isConsumed: true, inFlightMax: 1 },
];

const changes: Readonly<Record<string, (site: Site) => void>> = {
  'a transfer of leadership': (site) => site.changeMaster(false),
  'the death of the master': (site) => site.changeMaster(true),
  'a restart': (site) => site.replace(),
};

/** Messages that are at `b`, consumed or not. */
function countAt(net: Net): number {
  const { given, records } = net.at('b');
  return given.length + records.size;
}

for (const { name, isConsumed, ...options } of settings) {
  t.test(`a link with ${name} transfers new and waiting messages after each kind of change of master`, async (t) => {
    for (const [what, change] of Object.entries(changes)) {
      const net = new Net('a', 'b');
      net.link('a', 'b', options);
      if (isConsumed) net.at('b').subscribe('c', '/queue/q');
      net.run();
      net.at('a').publish('/queue/q', '1');
      net.run(1000);
      t.equal(countAt(net), 1, `before ${what}`);
      net.down.add('a-b');
      net.break('a-b', null);
      net.run();
      net.at('a').publish('/queue/q', '2');
      net.run();
      change(net.at('a'));
      net.down.clear();
      net.run(3000);
      t.equal(countAt(net), 2, `the message that waited during ${what}`);
      net.at('a').publish('/queue/q', '3');
      net.run(1000);
      t.equal(countAt(net), 3, `after ${what}`);
      t.equal(net.at('a').records.size, 0);
    }
  });
}

t.test('a link transfers the waiting messages of an added static queue, and none after its removal', async (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  net.run();
  net.at('a').publish('/queue/q', '1');
  net.run();
  t.equal(countAt(net), 0);
  const [plan] = net.at('a').plans;
  const { links } = net.at('a');
  links!.add({ ...plan!, statics: ['/queue/q'] });
  net.run(1000);
  t.equal(countAt(net), 1);
  links!.add(plan!);
  net.run(1000);
  net.at('a').publish('/queue/q', '2');
  net.run(1000);
  t.equal(countAt(net), 1);
  t.equal(net.at('a').records.size, 1);
});
