import { fc } from '@lockstep/testkit';
import type { MessageKey } from '../../../src/index.ts';

/** A change of master while a request is in flight, after `applied` entries. The next `kept` entries are still committed. */
export interface Disturbance {
  readonly applied: number;
  /** The number of nodes that get the old master's last messages. */
  readonly reached: number;
  readonly kept: number;
  readonly to: number;
}

export interface SendStep {
  readonly do: 'send';
  readonly by: number;
  readonly to: string;
  readonly kind: string;
  readonly priority: number;
  readonly group: string;
  readonly closes: boolean;
  readonly ttlMs: number;
  readonly delayMs: number;
  readonly persistence: 'yes' | 'no' | 'unsaid';
  /** It applies only to a single queue without a limit. */
  readonly key?: MessageKey | undefined;
}

export interface SubscribeStep {
  readonly do: 'subscribe';
  readonly by: number;
  readonly to: string;
  readonly selector: string;
  readonly prefetch: number;
  readonly rank: number;
  readonly isExclusive: boolean;
  readonly ackTimeoutMs: number;
  readonly noLocal: boolean;
}

export interface SettleStep {
  readonly do: 'settle';
  readonly by: number;
  readonly which: number;
  readonly first: number;
  readonly count: number;
  readonly outcome: 'ack' | 'discard' | 'requeue' | 'delay' | 'dead-letter';
}

export type Step = { readonly disturbed: Disturbance | null } & (
  | SendStep
  | SubscribeStep
  | SettleStep
  | {
      readonly do: 'commit';
      readonly sends: readonly SendStep[];
      readonly settled: SettleStep;
      readonly stale: boolean;
    }
  | { readonly do: 'unsubscribe'; readonly by: number; readonly which: number }
  | { readonly do: 'endDurable'; readonly by: number; readonly name: string }
  | { readonly do: 'end'; readonly by: number; readonly how: 'clean' | 'lost' }
  | { readonly do: 'browse'; readonly by: number; readonly queue: string }
  | { readonly do: 'pause'; readonly queue: string }
  | { readonly do: 'pass'; readonly ms: number }
  | { readonly do: 'restore'; readonly slave: number }
);

const by = fc.nat({ max: 3 });
const few = fc.nat({ max: 3 });
const queue = fc.constantFrom('/queue/a', '/queue/a', '/queue/b', '/queue/last', '/queue/short');

function mostly<T>(usual: T, ...others: readonly T[]): fc.Arbitrary<T> {
  return fc.oneof({ weight: 4, arbitrary: fc.constant(usual) }, { weight: 1, arbitrary: fc.constantFrom(...others) });
}

/** `temporary N`: the temporary queue of client N. */
const target = fc.oneof(
  { weight: 6, arbitrary: queue },
  { weight: 3, arbitrary: fc.constantFrom('/topic/t.x', '/topic/t.y', '/topic/VirtualTopic.v') },
  { weight: 2, arbitrary: fc.constantFrom('/queue/a,/queue/b', '/queue/b,/topic/t.x', '/queue/a,temporary 1') },
  { weight: 1, arbitrary: fc.constantFrom('temporary 0', 'temporary 1') },
);

const key: fc.Arbitrary<MessageKey> = fc.record({
  action: fc.constantFrom('keep', 'replace', 'replace', 'remove'),
  name: mostly('k', 'l'),
  alias: mostly('', 'm'),
});

const send: fc.Arbitrary<SendStep> = fc.record({
  do: fc.constant('send' as const),
  by,
  to: target,
  kind: fc.constantFrom('x', 'y'),
  priority: mostly(4, 0, 9),
  group: mostly('', 'g', 'h'),
  closes: mostly(false, true),
  ttlMs: mostly(0, 150, 2000),
  delayMs: mostly(0, 100, 1000),
  persistence: mostly('unsaid' as const, 'no' as const, 'yes' as const),
  key: fc.option(key, { freq: 2, nil: undefined }),
});

/** `durable N TOPIC`, `own`: the client's temporary queue. */
const source = fc.oneof(
  { weight: 6, arbitrary: queue },
  {
    weight: 3,
    arbitrary: fc.constantFrom('/topic/t.x', '/topic/t.*', '/topic/>', '/queue/Consumer.A.VirtualTopic.v', 'own'),
  },
  { weight: 2, arbitrary: fc.constantFrom('durable d /topic/t.x', 'durable d /topic/>', 'durable e /topic/t.*') },
  { weight: 1, arbitrary: fc.constant('/queue/ActiveMQ.DLQ') },
  {
    weight: 2,
    arbitrary: fc.constantFrom('/queue/a,/queue/b', '/queue/*', '/queue/>,/topic/t.x', '/queue/b,/topic/t.*'),
  },
);

const settle: fc.Arbitrary<SettleStep> = fc.record({
  do: fc.constant('settle' as const),
  by,
  which: few,
  first: few,
  count: fc.integer({ min: 1, max: 4 }),
  outcome: fc.constantFrom('ack', 'ack', 'ack', 'requeue', 'requeue', 'delay', 'dead-letter', 'discard'),
});

const subscribe: fc.Arbitrary<SubscribeStep> = fc.record({
  do: fc.constant('subscribe' as const),
  by,
  to: source,
  selector: mostly('', 'x', 'y'),
  prefetch: fc.integer({ min: 1, max: 4 }),
  rank: mostly(0, 5),
  isExclusive: mostly(false, false, true),
  ackTimeoutMs: mostly(0, 200),
  noLocal: fc.boolean(),
});

const disturbed = fc.option(fc.record({ applied: few, reached: few, kept: few, to: fc.nat({ max: 2 }) }), { freq: 6 });

function step<T extends object>(weight: number, arbitrary: fc.Arbitrary<T>) {
  return { weight, arbitrary: fc.tuple(arbitrary, disturbed).map(([one, by]) => ({ ...one, disturbed: by })) };
}

const anyStep: fc.Arbitrary<Step> = fc.oneof(
  step(12, send),
  step(5, subscribe),
  step(10, settle),
  step(
    3,
    fc.record({
      do: fc.constant('commit' as const),
      sends: fc.array(send, { maxLength: 3 }),
      settled: settle,
      stale: mostly(false, true),
    }),
  ),
  step(1, fc.record({ do: fc.constant('unsubscribe' as const), by, which: few })),
  step(1, fc.record({ do: fc.constant('endDurable' as const), by, name: fc.constantFrom('d', 'e') })),
  step(1, fc.record({ do: fc.constant('end' as const), by, how: fc.constantFrom('clean' as const, 'lost' as const) })),
  step(1, fc.record({ do: fc.constant('browse' as const), by, queue })),
  step(1, fc.record({ do: fc.constant('pause' as const), queue })),
  step(4, fc.record({ do: fc.constant('pass' as const), ms: fc.constantFrom(50, 100, 250, 3000) })),
  step(1, fc.record({ do: fc.constant('restore' as const), slave: fc.nat({ max: 1 }) })),
);

export const steps: fc.Arbitrary<Step[]> = fc.array(anyStep, { minLength: 1, maxLength: 60, size: 'max' });
