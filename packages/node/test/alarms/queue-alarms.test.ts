import assert from 'node:assert';

import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { QueueAlarms } from '../../src/alarms/queue-alarms.ts';
import { feedOf } from '../queue-feed.ts';
import type { NamedCounters } from '../queue-feed.ts';

t.test('new dead letters raise an alarm, but those from before this mastership do not', async (t) => {
  const world = new SimWorld(1);
  const depths = new Map([['/queue/DLQ.old', 7]]);
  let isMaster = true;
  const alarms = new QueueAlarms({
    hasRemoteDemand: () => false,
    clock: world.host('a').start().clock,
    isMaster: () => isMaster,
    followQueues: () =>
      feedOf(() => [...depths].map(([name, depth]) => ({ name, depth, consumers: 0 }) as NamedCounters)),
    explainer: { examineQueue: () => assert.fail(), viewClients: () => assert.fail() },
    oldestOf: () => ({ position: 1, ageMs: 0 }),
    oldestDueOf: () => ({ position: 1, ageMs: 0 }),
    alarmAfterMs: () => 60_000,
    adviseAlarmAfter: () => null,
    isForDeadLetters: (queue) => queue.startsWith('/queue/DLQ'),
  });
  /** Returns the queues that have an alarm ten seconds later. */
  const next = async (): Promise<readonly (string | null)[]> => {
    alarms.check();
    await world.simulation.runUntil(world.simulation.nowMs + 10_000);
    return alarms.check().map(({ about }) => about);
  };
  t.same(await next(), []);
  depths.set('/queue/DLQ.new', 1);
  await next();
  t.same(await next(), ['/queue/DLQ.new']);
  isMaster = false;
  t.same(await next(), []);
  isMaster = true;
  t.same(await next(), []);
  t.same(await next(), [], 'the dead letters are older than this mastership');
});
