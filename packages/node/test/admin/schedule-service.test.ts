import type { ScheduleRemoval, Mastership, StoredSchedule } from '@lockstep/core';
import type { Clock } from '@lockstep/kernel';
import t from 'tap';

import { ScheduleService } from '../../src/admin/schedule-service.ts';
import { RequestNetwork } from '../requests/request-network.ts';

/** The service of a master with schedule 17, whose removal takes `turns` turns. Infinity: it never finishes. */
function serviceOf(turns: number): ScheduleService {
  let nowMs = 0;
  const clock = {
    monotonicMs: () => nowMs,
    setTimer: (ms: number, done: () => void) => {
      nowMs += ms;
      done();
      return { cancel: () => {} };
    },
  } as unknown as Clock;
  const removal = { advance: () => turns-- <= 0 } as unknown as ScheduleRemoval;
  const broker = {
    mastershipNumber: 1,
    master: { queueAdmin: { removeSchedules: () => removal } as unknown as Mastership['queueAdmin'] },
    replica: { listSchedules: () => [{ position: 17, size: 1, nextMs: 5 }] as unknown as readonly StoredSchedule[] },
  };
  return new ScheduleService({
    clock,
    broker,
    records: { readPayloads: async () => [] },
    wake: () => {},
    requests: new RequestNetwork().join('a'),
  });
}

t.test('the master removes a job and answers when the removal is complete', async (t) => {
  t.same(await serviceOf(3).remove('17'), { done: true });
  t.match(await serviceOf(0).remove('18'), { done: false, why: 'not-found', reason: /^there is no schedule 18/ });
  t.match(await serviceOf(Infinity).remove('17'), { done: false, why: 'busy' });
});

t.test('a job cannot be removed without a master, and a job with an unreadable record is not listed', async (t) => {
  const network = new RequestNetwork();
  network.master = null;
  const without = new ScheduleService({
    clock: {} as Clock,
    broker: { master: { queueAdmin: null } } as never,
    records: { readPayloads: async () => [] },
    wake: () => {},
    requests: network.join('a'),
  });
  t.match(await without.remove('17'), { done: false, why: 'no-leader' });
  t.same(await serviceOf(0).list(), [], 'the record of job 17 cannot be read');
});
