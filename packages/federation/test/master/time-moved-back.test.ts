// A hub holds messages for another broker, and restarts with an earlier time.
import t from 'tap';

import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const subscribers: Readonly<Record<string, (site: Site, destination: string) => void>> = {
  '/queue/q': (site, destination) => site.subscribe('s', destination),
  '/topic/t': (site, destination) => site.subscribeDurably('s', destination, 'kept'),
};

for (const [destination, subscribe] of Object.entries(subscribers))
  for (const backMs of [30_000, 900_000])
    t.test(`a hub passes on ${destination} after its time has moved back by ${backMs} ms`, async (t) => {
      const net = new Net('a', 'b', 'c');
      net.link('a', 'b', { statics: ['/queue/q'] });
      net.link('b', 'c');
      subscribe(net.at('c'), destination);
      // The time does not move back beyond the start of the last mastership.
      net.nowMs += 3_600_000;
      net.run();
      net.down.add('b-c');
      net.break('b-c', null);
      net.at('a').publish(destination, '1');
      net.run();
      t.same(net.at('c').given, []);

      const hub = net.at('b');
      Object.assign(hub.options, { wallMs: () => net.nowMs - backMs });
      hub.replace();
      net.down.clear();
      net.run(5000);
      t.same(net.at('c').given, ['s 1']);
    });
