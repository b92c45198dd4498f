import t from 'tap';

import { formatFlowAdvice, chooseFlowRemedy } from '../../src/explain/consumer-text.ts';
import type { FlowRemedy } from '../../src/explain/consumer-text.ts';

interface Case {
  readonly name: string;
  readonly rates: readonly [inPerSecond: number, outPerSecond: number];
  /** Consumers, and messages that they hold together. */
  readonly with: readonly [consumers: number, held: number];
  readonly remedy: FlowRemedy;
  readonly says: RegExp;
}

const cases: readonly Case[] = [
  {
    name: 'four more consumers are recommended for one that works for 100 ms on each message',
    rates: [49, 10],
    with: [1, 1],

    remedy: 'consumers',
    says: /^49 messages per second arrive, and 10 leave: start 4 more consumers, or make this/,
  },
  {
    name: 'more consumers are recommended for a slow one that already has a large prefetch window',
    rates: [49, 10],
    with: [1, 1000],
    remedy: 'consumers',
    says: /start 4 more consumers/,
  },
  {
    name: 'one more consumer is recommended for three that are slightly too slow',
    rates: [40, 33],
    with: [3, 30],
    remedy: 'consumers',
    says: /start 1 more consumer, or make these faster$/,
  },
  {
    name: 'a larger prefetch-count is recommended for a fast consumer that waits for each message',
    rates: [900, 400],
    with: [1, 1],
    remedy: 'prefetch',
    says: /^900 .* 400 leave: .*larger prefetch-count$/,
  },
  {
    name: 'nothing is recommended for a consumer that keeps up except for noise',
    rates: [10.4, 10],
    with: [1, 10],
    remedy: 'none',
    says: /keep up/,
  },
  {
    name: 'nothing is recommended for a shrinking backlog',
    rates: [0, 2.5],
    with: [1, 10],
    remedy: 'none',
    says: /^0 messages per second arrive, and 2.5 leave/,
  },
  {
    name: 'a consumer that acknowledges nothing is told to acknowledge',
    rates: [49, 0],
    with: [1, 10],
    remedy: 'acknowledge',
    says: /^It must acknowledge/,
  },
  {
    name: 'several consumers that acknowledge nothing are told to acknowledge',
    rates: [0, 0],
    with: [2, 10],
    remedy: 'acknowledge',
    says: /^They must acknowledge/,
  },
];

for (const { name, rates, with: consuming, remedy, says } of cases) {
  t.test(name, (t) => {
    const [[inPerSecond, outPerSecond], [consumers, held]] = [rates, consuming];
    const flow = { inPerSecond, outPerSecond, consumers, held };
    t.equal(chooseFlowRemedy(flow), remedy);
    t.match(formatFlowAdvice(flow), says);
    t.end();
  });
}
