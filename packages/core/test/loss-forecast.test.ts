import t from 'tap';
import { defaultPolicy, forecastLosses } from '../src/index.ts';
import type { DestinationPolicy, LossForecast } from '../src/index.ts';
import { Bench, end, send, settle, subscribe, tags } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

/** A broker whose policy for all destinations except the dead letter queue can change. */
class ChangingBench {
  readonly bench: Bench;
  #policy: DestinationPolicy;

  constructor(policy: Partial<DestinationPolicy> = {}) {
    this.#policy = { ...defaultPolicy, ...policy };
    const policyOf = (name: string): DestinationPolicy => (name.includes('DLQ') ? defaultPolicy : this.#policy);
    this.bench = new Bench({ policyOf, hasQueueLimits: () => true });
  }

  forecast(change: Partial<DestinationPolicy>): LossForecast {
    const everywhere = (policy: DestinationPolicy) => ({
      rules: [],
      policyOf: () => policy,
      collectsTopics: () => false,
    });
    const steps = forecastLosses(
      this.bench.broker,
      everywhere(this.#policy),
      everywhere({ ...this.#policy, ...change }),
    );
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  /** Makes the change. Returns the depths of the queues a moment later. */
  apply(change: Partial<DestinationPolicy>): Record<string, number> {
    this.#policy = { ...this.#policy, ...change };
    this.bench.broker.master!.handlePolicyChange();
    this.bench.pass(1000);
    this.bench.pass(1000);
    return Object.fromEntries(this.bench.broker.status.queues().map(({ name, depth }) => [name, depth]));
  }
}

const many = (count: number, request: (i: number) => UnsentRequest): UnsentRequest[] =>
  Array.from({ length: count }, (_, i) => request(i));

t.test('a lower maxMessages destroys the forecast number of messages, and none that a consumer holds', async (t) => {
  const changing = new ChangingBench();
  changing.bench.do(...many(50, () => send('p', '/queue/a', 'x')), ...many(50, () => send('p', '/queue/b', 'x')));
  changing.bench.do(subscribe('c', 1, '/queue/b', 45));
  t.match(changing.forecast({ maxMessages: 10 }), { count: 0 }, 'producers wait instead');
  const change = { maxMessages: 10, whenFull: 'drop-oldest' } as const;
  t.match(changing.forecast(change), {
    destroyed: 45,
    deadLettered: 0,
    isEstimate: false,
    losses: [
      { queue: '/queue/a', key: 'maxMessages', present: 50, destroyed: 40, isConditional: false },
      { queue: '/queue/b', destroyed: 5 },
    ],
  });
  t.same(changing.apply(change), { '/queue/a': 10, '/queue/b': 45 });
});

t.test('a lower maxBytes makes dead letters, but destroys non-persistent messages', async (t) => {
  const changing = new ChangingBench();
  const body = (i: number): string => 'x'.repeat(i < 4 ? 10_000 : 100);
  changing.bench.do(...many(10, (i) => send('p', '/queue/a', body(i), i === 1 ? { persistence: 'no' } : null)));
  const change = { maxBytes: changing.bench.broker.status.messageTotals.bytes / 3, whenFull: 'dead-letter' } as const;
  t.match(changing.forecast(change).losses, [{ key: 'maxBytes', destroyed: 1, deadLettered: 2 }]);
  t.same(changing.apply(change), { '/queue/a': 7, '/queue/ActiveMQ.DLQ': 2 });
});

t.test('deleteIdle destroys an idle subscription at once, and endangers one that was used recently', async (t) => {
  const changing = new ChangingBench();
  const { bench } = changing;
  const [idle, recent, used] = ['idle', 'recent', 'used'].map((name) => `/queue/Consumer.${name}.VirtualTopic.t`);
  bench.do(subscribe('a', 1, idle!), end('a', 'clean'), subscribe('b', 1, recent!), subscribe('c', 1, used!));
  bench.do(...many(3, () => send('p', '/topic/VirtualTopic.t', 'x')));
  for (let i = 0; i < 30; i++) bench.pass(1000);
  bench.do(end('b', 'clean'));
  t.match(changing.forecast({ deleteIdle: 10_000 }), {
    count: 2,
    destroyed: 3,
    losses: [
      { queue: idle, key: 'deleteIdle', isConditional: false },
      { queue: recent, destroyed: 3, isConditional: true },
    ],
  });
  t.same(changing.apply({ deleteIdle: 10_000 }), { [recent!]: 3, [used!]: 3 });
});

t.test('a lower retain destroys retained messages', async (t) => {
  const changing = new ChangingBench({ retain: 5 });
  for (let i = 0; i < 5; i++) changing.bench.do(send('p', '/topic/t', 'x'));
  t.match(changing.forecast({ retain: 2 }).losses, [{ queue: '/retained/t', key: 'retain', destroyed: 3 }]);
  t.match(changing.forecast({ retain: 0 }), { destroyed: 5 });
  t.match(changing.forecast({ maxMessages: 1, whenFull: 'drop-oldest' }), { count: 0 });
});

t.test('expired, deadLetter and maxDeliveries cause conditional losses, and timeToLive none', async (t) => {
  const changing = new ChangingBench();
  const { bench } = changing;
  bench.do(send('p', '/queue/a', 'x', { expiresAtMs: 1e9, persistence: 'yes' }), send('p', '/queue/a', 'y'));
  bench.do(settle('c', 1, 'requeue', tags(bench.do(subscribe('c', 1, '/queue/a')))), end('c', 'clean'));
  for (const change of [{ expired: 'discard' }, { deadLetterQueue: null }] as const)
    t.match(changing.forecast(change), {
      destroyed: 0,
      losses: [{ key: 'expired', destroyed: 1, isConditional: true }],
    });
  t.match(changing.forecast({ maxDeliveries: 2 }).losses, [{ deadLettered: 2, isConditional: true }]);
  t.match(changing.forecast({ maxDeliveries: 3 }), { count: 0 });
  t.match(changing.forecast({ timeToLive: 1 }), { count: 0 });
  t.same(changing.apply({ timeToLive: 1 }), { '/queue/a': 2 });
});

t.test('the end of deadLetterNonPersistent is a conditional loss of the messages that will expire', async (t) => {
  const changing = new ChangingBench();
  changing.apply({ expired: 'dead-letter', deadLetterNonPersistent: true });
  for (const persistence of ['yes', 'no'] as const)
    changing.bench.do(send('p', '/queue/a', 'x', { expiresAtMs: 1e9, persistence }));
  t.match(changing.forecast({ expired: 'dead-letter', deadLetterNonPersistent: false }).losses, {
    length: 1,
    0: { key: 'expired', destroyed: 1, isConditional: true },
  });
});

t.test('of many queues, the largest losses are listed and all are added up', async (t) => {
  const changing = new ChangingBench();
  changing.bench.do(...many(301, (i) => send('p', `/queue/q${i === 300 ? 77 : i % 100}`, 'x')));
  const { losses, count, destroyed } = changing.forecast({ maxMessages: 1, whenFull: 'drop-oldest' });
  t.same([losses.length, losses[0]!.queue, count, destroyed], [20, '/queue/q77', 100, 201]);
});
