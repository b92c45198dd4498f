import { emptyAccount } from '@lockstep/core';
import type { QueueCounters } from '@lockstep/core';
import type { Clock, NodeId } from '@lockstep/kernel';
import t from 'tap';

import { createWaitingClientsCheck } from '../../src/alarms/client-alarms.ts';
import { StalledQueues } from '../../src/alarms/stalled-queues.ts';
import { queueReasons } from '../../src/explain/queue-reasons.ts';
import { nodeReasons } from '../../src/explain/topic-reasons.ts';
import { consumer, facts, nowMs, queue, view } from '../explain/bench.ts';

type Details = ReturnType<typeof queue>;

class Bench {
  examined = 0;
  readonly stalled: StalledQueues;
  #monotonicMs = 0;

  constructor(detailsOf: (name: string) => Details) {
    this.stalled = new StalledQueues({
      clock: { monotonicMs: () => this.#monotonicMs } as Clock,
      explainer: {
        examineQueue: (name) => {
          this.examined++;
          const details = { ...detailsOf(name), name };
          return { queue: details, summary: '', reasons: queueReasons(details, facts(), null), nowMs };
        },
        viewClients: async () => [],
      },
      oldestOf: () => ({ position: 1, ageMs: 600_000 }),
      oldestDueOf: () => ({ position: 1, ageMs: 600_000 }),
      alarmAfterMs: (name) => (name.startsWith('/forward/') ? Infinity : 60_000),
      adviseAlarmAfter: () => null,
      isForDeadLetters: () => false,
    });
  }

  add(name: string, depth: number, consumers: number): void {
    this.stalled.observe(name, { depth, consumers, isStream: false } as QueueCounters);
  }

  /** Returns the alarms after that many checks. */
  check(times: number): readonly string[] {
    for (let i = 0; i < times; i++, this.#monotonicMs += 10_000) Array.from(this.stalled.check());
    return this.stalled.findings.map(({ code, about }) => `${code} ${about}`);
  }
}

t.test('unreadable messages, and consumers that are outpaced, raise alarms when they last', async (t) => {
  let depth = 100;
  const bench = new Bench((name) =>
    name === '/queue/damaged'
      ? queue(1, { setAside: 1 })
      : {
          ...queue(++depth, { ready: depth, consumers: [consumer({ messages: 5 })] }),
          inPerSecond: 20,
          outPerSecond: 10,
          consumedPerSecond: 10,
        },
  );
  bench.add('/queue/damaged', 1, 0);
  bench.add('/queue/outpaced', 100, 1);
  t.same(bench.check(3), []);
  t.same(bench.check(1), ['consumers-slow /queue/outpaced', 'queue-blocked /queue/damaged']);
  bench.add('/queue/damaged', 0, 0);
  t.same(bench.check(1), ['consumers-slow /queue/outpaced']);
});

t.test('with very many queues, work and alarms are bounded, and a stuck consumer is still found', async (t) => {
  const stuck = queue(2, { ready: 1, consumers: [consumer({ messages: 10, isFull: true, longestSinceMs: 0 })] });
  const bench = new Bench((name) => (name === '/queue/stuck' ? stuck : queue(5, { ready: 5 })));
  for (let i = 0; i < 20_000; i++) bench.add(`/queue/empty.${i}`, 0, 1);
  bench.check(1);
  t.equal(bench.examined, 0, 'empty queues cost nothing');
  for (let i = 0; i < 20_000; i++) bench.add(`/queue/absent.${i}`, 5, 0);
  bench.add('/queue/stuck', 2, 1);
  const alarms = bench.check(4);
  t.equal(alarms.length, 21);
  t.ok(alarms.includes('consumer-stuck /queue/stuck'));
  t.ok(bench.examined < 1000, `${bench.examined} queues were examined`);
});

t.test('a node that is behind raises an alarm unless it catches up', async (t) => {
  let [timeMs, applied] = [0, 0];
  const explainer = {
    examineNode: (committed: number) =>
      nodeReasons({ nodes: [view({ applied, waitsForApply: true })], applied: committed }),
  };
  const clock = { monotonicMs: () => (timeMs += 20_000) } as Clock;
  const check = createWaitingClientsCheck('b' as NodeId, clock, explainer, () => ({ committed: 9000, applied }));
  for (; applied < 4000; applied += 1000) t.same(check(), []);
  t.same([check(), check()], [[], []]);
  t.match(check(), [{ code: 'clients-wait', about: 'b', reason: /^node b is 5000 entries behind/ }]);
});

t.test('acknowledgements on their way are not a blockage while others take effect', async (t) => {
  let acknowledged = 0;
  const bench = new Bench((name) => {
    const { entered, left } = emptyAccount();
    const account = { entered, left: { ...left, acknowledged: name === '/queue/busy' ? ++acknowledged : 0 } };
    return { ...queue(1, { settling: 1 }), account };
  });
  bench.add('/queue/busy', 1, 1);
  bench.add('/queue/blocked', 1, 1);
  t.same(bench.check(10), ['queue-blocked /queue/blocked']);
});

t.test('deep queues whose consumers make progress do not hide a consumer that hangs', async (t) => {
  let delivery = 0;
  const bench = new Bench((name) => {
    const [depth, oldestDelivery] = name === '/queue/stuck' ? [1, 1] : [100, ++delivery];
    return queue(depth, { consumers: [consumer({ messages: depth, longestSinceMs: nowMs - 60_000, oldestDelivery })] });
  });
  for (let i = 0; i < 30; i++) bench.add(`/queue/slow.${i}`, 100, 1);
  bench.add('/queue/stuck', 1, 1);
  t.same(bench.check(4), ['consumer-stuck /queue/stuck']);
});

t.test('topic messages for another broker raise an alarm only while their backlog grows', async (t) => {
  const bound = [{ link: 'far', broker: 'far', messages: 1 }] as unknown as Details['bound'];
  let depth = 5000;
  const bench = new Bench((name) => ({
    ...queue(++depth, { ready: depth }),
    bound,
    ...(name === '/forward/slow' && { growth: { messages: 1000, spanMs: 120_000 } }),
  }));
  bench.add('/forward/slow', depth, 0);
  bench.add('/forward/away', depth, 0);
  t.same(bench.check(4), ['link-stuck /forward/slow']);
});

t.test('a growing backlog of 1,000 messages raises an alarm although its reason raises none', async (t) => {
  let delivery = 0;
  const bench = new Bench((name) => {
    const ready = name === '/queue/long' ? 1000 : 900;
    const consumers = [consumer({ messages: 1, longestSinceMs: nowMs, oldestDelivery: ++delivery })];
    // The only reason is `consumer-joining`, which raises no alarm while consumers take messages.
    consumers.push(consumer({ consumer: 8, state: 'joining' }));
    const { entered, left } = emptyAccount();
    const account = { entered, left: { ...left, acknowledged: delivery } };
    return { ...queue(ready + 1, { ready, consumers }), account, growth: { messages: 500, spanMs: 150_000 } };
  });
  bench.add('/queue/long', 1001, 2);
  bench.add('/queue/short', 901, 2);
  t.same(bench.check(6), ['consumers-slow /queue/long']);
});
