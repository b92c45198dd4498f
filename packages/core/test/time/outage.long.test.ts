import t from 'tap';
import { ClockBench, day, hour } from '../support/clock-bench.ts';
import { deliveries, end, everywhere, send, settle, subscribe, tags } from '../support/test-bench.ts';
import type { UnsentRequest } from '../support/test-bench.ts';

const q = '/queue/q';
const virtual = '/queue/Consumer.A.VirtualTopic.x';

function exists({ bench }: ClockBench): boolean {
  return bench.broker.replica.topicOf(virtual) !== null;
}

t.test('an outage restarts the idle time of a queue, but a change of master does not', async (t) => {
  const clocks = new ClockBench(0, everywhere({ deleteIdle: day }));
  const { bench } = clocks;
  bench.do(subscribe('c', 1, virtual), end('c', 'clean'), send('p', '/topic/VirtualTopic.x', 'm'));
  clocks.restart(10 * day);
  bench.pass(20 * hour);
  t.ok(exists(clocks));
  // The next masters know the start of the idle time from the log, and a change of master does not extend it.
  for (const hours of [2, 2, 4]) {
    bench.changeMaster();
    bench.pass(hours * hour);
  }
  t.ok(exists(clocks), 'the idle time in the log may be a quarter of deleteIdle behind');
  bench.pass(3 * hour);
  t.notOk(exists(clocks));
});

t.test('short restarts do not extend the idle time of a queue', async (t) => {
  const clocks = new ClockBench(0, everywhere({ deleteIdle: day }));
  const { bench } = clocks;
  bench.do(subscribe('c', 1, virtual), end('c', 'clean'));
  for (let i = 0; i < 31; i++) {
    bench.pass(hour);
    bench.do(send('p', q, 'm'));
    clocks.restart(5000);
  }
  t.notOk(exists(clocks));
});

t.test('a duplicate is detected after an outage of three hours', async (t) => {
  const clocks = new ClockBench();
  const { bench } = clocks;
  const message: UnsentRequest = send('p', q, 'm', { duplicateId: 'one' });
  bench.do(message);
  clocks.restart(3 * hour);
  bench.do(message);
  t.equal(bench.broker.status.describeQueue(q).depth, 1);
  bench.pass(hour);
  bench.do(message);
  t.equal(bench.broker.status.describeQueue(q).depth, 2, 'the id is forgotten later');
});

const secondFaults: Readonly<Record<string, (clocks: ClockBench) => void>> = {
  'a change of master': ({ bench }) => void bench.changeMaster(),
  'a short restart': (clocks) => clocks.restart(5000),
  'a second outage': (clocks) => clocks.restart(hour),
};

for (const [name, fault] of Object.entries(secondFaults)) {
  t.test(`a duplicate is detected after an outage that ${name} follows`, async (t) => {
    const clocks = new ClockBench();
    const { bench } = clocks;
    const message: UnsentRequest = send('p', q, 'm', { duplicateId: 'one' });
    bench.do(message);
    clocks.restart(3 * hour);
    bench.pass(60_000);
    fault(clocks);
    bench.do(message);
    t.equal(bench.broker.status.describeQueue(q).depth, 1);
    bench.pass(hour);
    bench.do(message);
    t.equal(bench.broker.status.describeQueue(q).depth, 2, 'the id is forgotten later');
  });
}

t.test('a duplicate is detected after the clock was set back', async (t) => {
  const clocks = new ClockBench(30 * day);
  const { bench } = clocks;
  const message: UnsentRequest = send('p', q, 'm', { duplicateId: 'one' });
  bench.do(message);
  clocks.offMs = 0;
  t.ok(bench.broker.setTime());
  bench.do(message);
  t.equal(bench.broker.status.describeQueue(q).depth, 1);
});

t.test('after a suspension, a master processes ACKs before acknowledgement timeouts', async (t) => {
  const { bench } = new ClockBench();
  const delivered = bench.do(
    subscribe('c', 1, q, 10, 1e6, { ackTimeoutMs: 1000 }),
    send('p', q, 'm'),
    subscribe('d', 1, q),
  );
  bench.now += 60_000;
  t.same(deliveries(bench.do()), []);
  bench.do(settle('c', 1, 'ack', tags(delivered)));
  t.same(deliveries(bench.pass(5000)), []);
  t.equal(bench.broker.status.describeQueue(q).depth, 0);
});
