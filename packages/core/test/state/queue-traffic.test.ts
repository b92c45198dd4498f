import t from 'tap';

import { leaveReasons } from '../../src/index.ts';
import { QueueTraffic, TrafficTime } from '../../src/state/queues/queue-traffic.ts';

/** The rates of a queue whose messages leave only by acknowledgements. */
function ratesOf(inPerSecond: number, outPerSecond: number): QueueTraffic['rates'] {
  return { inPerSecond, outPerSecond, consumedPerSecond: outPerSecond, destroyedPerSecond: 0 };
}

t.test('rates are averages of the last five seconds', async (t) => {
  const time = new TrafficTime();
  const traffic = new QueueTraffic(time);
  const advance = (toMs: number, added: number, removed: number): void => {
    time.update(toMs);
    for (let i = 0; i < added; i++) traffic.countAdded();
    for (let i = 0; i < removed; i++) traffic.countRemoved('acknowledged');
  };
  advance(10_000, 1000, 0);
  t.same([traffic.totals.added, traffic.rates.inPerSecond], [0, 0], 'replayed messages do not count');
  time.isCounting = true;
  for (let ms = 10_000; ms < 20_000; ms += 100) advance(ms, 10, 5);
  time.update(20_000);
  t.same(traffic.rates, ratesOf(100, 50));
  time.update(22_500);
  t.same(traffic.rates, ratesOf(50, 25), 'there was no traffic in half of that time');
  time.update(25_000);
  t.same(traffic.rates, ratesOf(0, 0));
  advance(26_000, 5, 0);
  time.update(40_000);
  t.same(traffic.rates, ratesOf(0, 0), 'earlier traffic does not count');
});

t.test('destroyed, moved and outdated messages leave the queue, but are not consumed', async (t) => {
  const time = new TrafficTime();
  time.isCounting = true;
  const traffic = new QueueTraffic(time);
  for (const reason of [...leaveReasons, null]) for (let i = 0; i < 5; i++) traffic.countRemoved(reason);
  t.same(traffic.rates, { inPerSecond: 0, outPerSecond: 13, consumedPerSecond: 4, destroyedPerSecond: 6 });
  t.same(traffic.totals, { added: 0, removed: 65, moved: 15, destroyed: 30 });
});
