import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';
import { Scenario } from './support/features/scenario.ts';
import { firstPositions } from './support/first-positions.ts';
import { steps } from './support/features/steps.ts';
import type { Step } from './support/features/steps.ts';

// FEATURE_RUNS=100000 makes a longer search.
const numRuns = Number(process.env['FEATURE_RUNS'] ?? (isShortRun ? 50 : 300));

const base = { by: 0, selector: '', prefetch: 1, rank: 0, isExclusive: false, ackTimeoutMs: 0, noLocal: false };
const plain = { kind: 'x', priority: 4, group: '', closes: false, ttlMs: 0, delayMs: 0, persistence: 'yes' } as const;
const send = { do: 'send', by: 0, to: '/queue/short', ...plain, disturbed: null } as const;
const ack = { do: 'settle', by: 0, which: 0, first: 0, count: 1, outcome: 'ack' } as const;
/**
 * A transaction that sends to a full queue and acknowledges one of its messages. Random steps seldom reach this case.
 */
const swapInFullQueue: Step[] = [
  { do: 'subscribe', to: '/queue/short', ...base, disturbed: null },
  send,
  send,
  send,
  { do: 'commit', sends: [send], settled: ack, stale: false, disturbed: null },
];
const nackOfTopicInRefusedCommit: Step[] = [
  { do: 'subscribe', to: '/topic/t.x', ...base, disturbed: null },
  { ...send, to: '/topic/t.x' },
  send,
  send,
  send,
  { do: 'commit', sends: [send], settled: { ...ack, outcome: 'requeue' }, stale: false, disturbed: null },
];
const timed = { do: 'subscribe', to: '/queue/a', ...base, ackTimeoutMs: 200, disturbed: null } as const;
const toA = { ...send, to: '/queue/a' } as const;
const ackForNextMaster: Step[] = [
  { ...timed, prefetch: 2 },
  toA,
  toA,
  toA,
  { ...ack, disturbed: { applied: 0, reached: 0, kept: 0, to: 0 } },
];
const returnBeforeGroupOfStalled: Step[] = [
  { ...timed, prefetch: 2, selector: 'x' },
  { ...toA, group: 'g', closes: true },
  { ...timed, by: 1, ackTimeoutMs: 0 },
  { do: 'pass', ms: 250, disturbed: null },
  { ...toA, group: 'h' },
  { ...toA, group: 'g' },
  { ...toA, group: 'g' },
  { ...ack, first: 1, disturbed: { applied: 0, reached: 0, kept: 0, to: 0 } },
];
/** A worker gets two jobs after the first of them has lost that many connections. */
function jobsAfterLosses(losses: number): Step[] {
  const loss: Step[] = [timed, { do: 'end', by: 0, how: 'lost', disturbed: null }];
  return [toA, toA, ...Array.from({ length: losses }, () => loss).flat(), { ...timed, prefetch: 2 }];
}
const both = { to: '/queue/a,/queue/b' } as const;
/** A stalled consumer leaves a returned message to a full consumer, and must get the next one when that has expired. */
const expiryBeforeStalled: Step[] = [
  { ...send, ...both, kind: 'y', ttlMs: 2000, persistence: 'no' },
  { ...timed, ...both, selector: 'y', ackTimeoutMs: 0 },
  { ...send, ...both, group: 'g' },
  { ...timed, ...both },
  { ...timed, by: 2, to: '/queue/b', selector: 'y', rank: 5, ackTimeoutMs: 0 },
  { do: 'unsubscribe', by: 2, which: 0, disturbed: null },
];
const examples = [
  expiryBeforeStalled,
  swapInFullQueue,
  nackOfTopicInRefusedCommit,
  ackForNextMaster,
  returnBeforeGroupOfStalled,
  jobsAfterLosses(1),
  jobsAfterLosses(2),
].map((one): [number, Step[]] => [1, one]);

t.test('random requests and changes of master have the results that a simple model predicts', async () => {
  const property = fc.property(firstPositions, steps, (firstPosition, all) => {
    const scenario = new Scenario(firstPosition);
    for (const step of all) scenario.run(step);
    scenario.finish();
  });
  await fc.assert(property, { numRuns, examples });
});
