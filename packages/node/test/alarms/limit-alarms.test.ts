import { InputBudget } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';
import { ConnectionCount } from '@lockstep/stomp-server';
import t from 'tap';

import { createClientLimitChecks, storeAlarms } from '../../src/alarms/limit-alarms.ts';

const disk = { pressure: 'none' } as const;

t.test('an alarm is raised when the index of waiting messages is nearly full, and another when it is full', (t) => {
  const codes = (indexBytes: number, master = true): readonly string[] =>
    storeAlarms({
      broker: { isMaster: master, replica: { indexBytes, storeBytes: 0 } },
      indexBytesMax: 1000,
      storeBytesMax: Infinity,
      disk,
    }).map(({ code, severity, remedy }) => `${code} ${severity} ${/limits\.indexBytes/.test(remedy)}`);
  t.same(codes(800), []);
  t.same(codes(801), ['index-filling warning true']);
  t.same(codes(968), ['index-filling warning true'], 'one more message fits');
  t.same(codes(969), ['index-full critical true']);
  t.same(codes(969, false), [], 'only the master raises the alarm');
  t.end();
});

t.test('an alarm is raised if waiting messages exceed the store limit before the disk does', (t) => {
  const codes = (pressure: 'none' | 'hard'): readonly string[] =>
    storeAlarms({
      broker: { isMaster: true, replica: { indexBytes: 0, storeBytes: 937 } },
      indexBytesMax: 1000,
      storeBytesMax: 1000,
      disk: { pressure },
    }).map(({ code }) => code);
  t.same(codes('none'), ['store-full']);
  t.same(codes('hard'), [], 'the alarm of the disk covers it');
  t.end();
});

t.test('alarms are raised for the heap, and for streams on a disk without a configured limit', (t) => {
  const reasons = (heapRatio: number, storeBytes: number): readonly string[] =>
    storeAlarms({
      broker: { isMaster: true, replica: { indexBytes: 0, storeBytes, streamUsage: { indexBytes: 0, storeBytes } } },
      indexBytesMax: Infinity,
      storeBytesMax: Infinity,
      diskBytesMax: 1000,
      heapRatio,
      disk,
    }).map(({ code, severity, reason }) => `${code} ${severity} ${/\d+% of [\w ]+/.exec(reason)![0]}`);
  t.same(reasons(0.8, 400), []);
  t.same(reasons(1, 450), [
    'heap-full critical 100% of their share of the heap',
    'streams-full warning 45% of the disk',
  ]);
  t.end();
});

t.test('an alarm is raised for a minute after a shared limit has turned a client away', (t) => {
  let now = 0;
  const clock = { monotonicMs: () => now } as Clock;
  const connections = new ConnectionCount(1);
  const budget = new InputBudget(100);
  const limits = { connections: 1, halfSentBytes: 100 };
  const finders = createClientLimitChecks(clock, { connections, budget }, limits);
  const look = (): readonly string[] => finders.flatMap((find) => find()).map(({ code }) => code);
  connections.acquire();
  t.ok(budget.reserve(100));
  t.same(look(), [], 'no client has been turned away yet');
  connections.acquire();
  t.same(look(), ['connections-full']);
  now = 30_000;
  t.notOk(budget.reserve(1));
  t.same(look(), ['connections-full', 'half-sent-full']);
  now = 60_000;
  t.same(look(), ['half-sent-full']);
  now = 90_000;
  t.same(look(), []);
  t.end();
});
