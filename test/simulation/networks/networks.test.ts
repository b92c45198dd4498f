import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { listLosses } from './network-checks.ts';
import type { NetworkHistory } from './network-history.ts';
import { runNetwork } from './run-network.ts';
import type { NetworkOptions } from './run-network.ts';

/** Runs that reach the states in which links have had most faults, whatever their seeds. */
const chosen: readonly NetworkOptions[] = [
  { seed: 1, choices: { shape: 'pair', faults: ['slowLink', 'crash', 'breakLink'], intervention: null } },
  { seed: 2, choices: { shape: 'pair', faults: ['slowLink'], intervention: 'repair' } },
  { seed: 3, choices: { shape: 'pair', faults: ['slowLink'], intervention: 'restore' } },
  { seed: 4, choices: { shape: 'ring', faults: ['cutLink', 'pauseLink', 'kill'], intervention: 'release' } },
];

/** The states that the runs must reach together. */
const rareStates = [
  'consumers moved',
  'subscribers moved',
  'queue messages delivered elsewhere',
  'queue messages delivered where they were sent',
  'topic messages delivered elsewhere',
  'non-persistent messages passed',
  'requests with a reply',
  'transfers repeated',
  'transfers back to a broker on the path',
  'series ended',
  'links closed: paused',
  'networks of one-way links',
  'networks with filters',
  'forwards expired',
  'repairs that affect links',
  'crashes of machines with unsynced writes',
  'leaders whose process ended',
  'cutLink',
  'release',
  'restore',
];

/** The most messages in a transaction of a `ProducerScript`. */
const transactionMax = 4;

/**
 * Tests the check itself: removes all deliveries from a finished history, and returns the confirmed messages of queues
 * that the check still does not report as lost.
 */
function findUnnoticed(history: NetworkHistory): readonly string[] {
  const { events } = history;
  const noticed = new Set(
    listLosses(events.filter(({ type }) => type !== 'delivered')).map((line) => line.split(' ')[0]),
  );
  const ofQueues = events.flatMap((event) =>
    event.type === 'confirmed' && !history.isOfTopic(event.id) ? [event.id] : [],
  );
  return ofQueues.filter((id) => !noticed.has(id));
}

t.setTimeout(1_800_000);

t.test('a network delivers every message once, while links break and masters fail', async (t) => {
  const unseen = new Set(isShortRun ? [] : rareStates);
  const run = async (options: NetworkOptions): Promise<void> => {
    const onPassed = (history: NetworkHistory): void => {
      const unnoticed = findUnnoticed(history);
      t.same(
        unnoticed.filter((id) => !history.isExcused(id)),
        [],
        'the loss of any message without an excuse is noticed',
      );
      if (history.repairs.length > 0)
        t.ok(
          unnoticed.length <= transactionMax * history.repairs.length,
          'a repair excuses the loss of one transaction at most',
        );
    };
    const { violation, seen, faults } = await runNetwork({ ...options, onPassed });
    t.equal(violation, null, `${JSON.stringify(options)}: ${violation?.detail ?? 'no violation'}`);
    for (const [name, times] of Object.entries({ ...seen, ...faults })) if (times > 0) unseen.delete(name);
  };
  for (const options of isShortRun ? chosen.slice(0, 2) : chosen) await run(options);
  // Any change of the broker's code changes all runs, so no seed is sure to reach a rare state, or to meet a bug again.
  // Further seeds run until all states are reached. Every second one draws its own shape and faults.
  for (let seed = 1000; unseen.size > 0 && seed < 1060; seed++)
    await run(seed % 2 === 0 ? { seed } : { ...chosen[(seed >> 1) % chosen.length]!, seed });
  t.same([...unseen], [], 'the runs reached every rare state');
});

t.test('the same seed gives the same run', async (t) => {
  const first = await runNetwork(chosen[1]!);
  t.same(await runNetwork(chosen[1]!), first);
  t.ok(first.seen['transfers'], 'the run transferred messages');
});
