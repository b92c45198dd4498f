import type { Many, Scenario } from './scenario.ts';

/** Messages that may wait between producers and consumers that run at full speed. */
const backlogMax = 20_000;

const oneToOne = {
  producers: 1,
  consumers: 1,
  window: 0,
  rate: 0,
  bodyBytes: 256,
  auto: true,
  backlogMax,
};

const workQueue = { producers: 4, consumers: 4, window: 100, rate: 0, bodyBytes: 256, backlogMax };

const steady = { producers: 1, consumers: 1, window: 5000, bodyBytes: 256 };

/** Scenarios that compare systems. */
export const flows: readonly Scenario[] = [
  {
    name: 'one-to-one',
    what: '1 producer without receipts, 1 consumer that acknowledges nothing, 256 bytes, persistent',
    ...oneToOne,
  },
  { name: 'one-to-one-volatile', what: 'the same, persistent:false', ...oneToOne, volatile: true },
  {
    name: 'work-queue',
    what: '4 producers with 100 open receipts each, 4 consumers client-individual, 256 bytes, one queue',
    ...workQueue,
  },
  {
    name: 'one-at-a-time',
    what: '1 producer that waits for each receipt, 1 consumer client-individual, 256 bytes, both at a slave',
    ...workQueue,
    producers: 1,
    consumers: 1,
    window: 1,
    atSlave: true,
  },
  {
    name: 'fan-out',
    what: '1 publisher without receipts, 50 subscribers of its topic, 256 bytes; each delivery counts',
    ...oneToOne,
    consumers: 50,
    topic: true,
    backlogMax: 1000,
  },
  {
    name: 'latency',
    what: '1,000 msg/s from 1 producer with receipts, 1 consumer client-individual, 256 bytes',
    ...steady,
    rate: 1000,
  },
  { name: 'low-rate', what: 'the same at 100 msg/s', ...steady, rate: 100 },
  {
    name: 'large-64k',
    what: '1 producer with 16 open receipts, 1 consumer client-individual, 64 KiB',
    producers: 1,
    consumers: 1,
    window: 16,
    rate: 0,
    bodyBytes: 65_536,
    backlogMax: 64,
  },
  {
    name: 'large-1m',
    what: '1 producer with 4 open receipts, 1 consumer client-individual, 1 MiB',
    producers: 1,
    consumers: 1,
    window: 4,
    rate: 0,
    bodyBytes: 1_048_576,
    backlogMax: 8,
  },
];

/** A load whose clients use WebSocket. */
export interface BrowserScenario extends Scenario {
  readonly usesTls: boolean;
}

/** The two loads of browsers. `rate`: messages a second to the topic that they share. */
function browserLoads(suffix: string, consumers: number, usesTls: boolean, rate: number): readonly BrowserScenario[] {
  const both = { producers: 1, consumers, window: 0, bodyBytes: 256, topic: true, volatile: true, usesTls };
  const clients = `${consumers.toLocaleString('en')} WebSocket clients${usesTls ? ' with TLS' : ''}`;
  return [
    { name: `ws-shared${suffix}`, what: `${clients}, one topic, ${rate} msg/s; each delivery counts`, ...both, rate },
    {
      name: `ws-own${suffix}`,
      what: `${clients}, a topic for each, 1,000 msg/s in all`,
      ...both,
      rate: 1000,
      many: { of: 'topics', count: consumers },
    },
  ];
}

export const browsers: readonly BrowserScenario[] = [
  ...browserLoads('', 2000, false, 3),
  ...browserLoads('-tls', 2000, true, 3),
  ...browserLoads('-10k', 10_000, false, 1),
];

/** Such a scenario has no throughput to compare. */
export function hasFixedRate(scenario: string): boolean {
  return [...flows, ...browsers].some(({ name, rate }) => name === scenario && rate > 0);
}

/** Shows how the cost grows with one quantity. */
export interface Series {
  readonly name: string;
  readonly what: string;
  /** The name of that quantity. */
  readonly axis: string;
  readonly points: readonly { readonly at: number; readonly scenario: Scenario }[];
}

function series(
  name: string,
  what: string,
  axis: string,
  at: readonly number[],
  scenario: (at: number) => Omit<Scenario, 'name' | 'what'>,
): Series {
  return {
    name,
    what,
    axis,
    points: at.map((x) => ({ at: x, scenario: { name: `${name}-${x}`, what, ...scenario(x) } })),
  };
}

const many = (of: Many['of'], count: number): { readonly many: Many } => ({ many: { of, count } });

export const curves: readonly Series[] = [
  series(
    'queues',
    '4 producers with 100 open receipts each go through all queues in turn; 2 consumers of each queue',
    'queues',
    [1, 10, 100, 1000, 10_000],
    (count) => ({ ...workQueue, consumers: 2, ...many('queues', count) }),
  ),
  series(
    'wildcards',
    'subscriptions with a wildcard in their topic, of which each message matches one',
    'wildcard subscriptions',
    [1, 10, 100, 1000, 10_000],
    (count) => ({ ...workQueue, consumers: 1, topic: true, ...many('wildcards', count) }),
  ),
  series(
    'selectors',
    'consumers of one queue, each with a selector of its own, of which each message matches one',
    'selectors',
    [1, 10, 100, 1000],
    (count) => ({ ...workQueue, consumers: 1, ...many('selectors', count) }),
  ),
  series(
    'clients',
    'as many producers, with 100 open receipts each, as consumers, one queue',
    'producers, and consumers',
    [1, 2, 4, 8, 16, 32, 64],
    (count) => ({ ...workQueue, producers: count, consumers: count }),
  ),
  series(
    'bodies',
    '4 producers and 4 consumers of one queue, bodies of different size',
    'bytes of a body',
    [16, 256, 4096, 65_536, 1_048_576],
    (bodyBytes) => ({
      ...workQueue,
      bodyBytes,
      window: Math.max(2, Math.min(100, Math.round(2 ** 20 / bodyBytes))),
      backlogMax: Math.max(16, Math.min(backlogMax, Math.round(2 ** 24 / bodyBytes))),
    }),
  ),
  series(
    'transactions',
    '4 producers with 4 open COMMITs each, 4 consumers of one queue',
    'messages in a transaction',
    [1, 10, 100, 1000],
    (batch) => ({ ...workQueue, window: 4, batch }),
  ),
];
