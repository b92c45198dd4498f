import t from 'tap';
import { findViolation } from './trial.ts';

/**
 * More seeds: `PROTOCOL_SEEDS=5000 node
 * test/protocol/protocol.prop.long.test.ts`. One seed: `PROTOCOL_SEED=247` with `PROTOCOL_SEEDS=1`.
 */
const seeds = Number(process.env['PROTOCOL_SEEDS'] ?? 40);
const first = Number(process.env['PROTOCOL_SEED'] ?? 0);

/** Seeds that have found a bug. */
const known = [213, 1372];

/** Events that the seeds must reach together. Without them, the test proves little. */
const requiredEvents = [
  'elections',
  'brokenChannels',
  'crashes',
  'snapshots',
  'leaseExpiries',
  'expiriesWithUnacknowledged',
  'redeliveries',
  'secondConsumers',
  'acknowledgedLate',
  'refusals',
  'refusalsAfterRefusal',
];

t.test('faults between nodes and masters neither lose nor duplicate messages', (t) => {
  const seen: Record<string, number> = {};
  const all = [...known, ...Array.from({ length: seeds }, (_, i) => first + i)];
  for (const seed of all) t.equal(findViolation(seed, seen), null);
  if (seeds >= 40) for (const what of requiredEvents) t.ok((seen[what] ?? 0) > 0, `the seeds reach the event ${what}`);
  t.end();
});
