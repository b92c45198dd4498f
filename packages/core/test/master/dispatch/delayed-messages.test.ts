import t from 'tap';
import { DelayedMessages } from '../../../src/master/dispatch/delayed-messages.ts';
import { Timers } from '../../../src/time/timers.ts';

t.test('messages that were removed before they are due are forgotten', async (t) => {
  let now = 0;
  const timers = new Timers(() => now);
  const due: number[] = [];
  const isWaiting = (position: number): boolean => position % 500 === 0;
  const delayed = new DelayedMessages({ now: () => now, timers, onDue: (position) => due.push(position), isWaiting });
  for (let position = 1; position <= 1000; position++) delayed.add(position, 10_000 - position);
  t.equal(delayed.size, 1000);
  now = 1;
  timers.run();
  t.equal(delayed.size, 2);
  t.equal(timers.nextInMs, 8999);
  now = 10_000;
  timers.run();
  t.same([due, delayed.size, timers.nextInMs], [[1000, 500], 0, Infinity]);
});

t.test('many messages are checked and become due in several turns, and none is left out', async (t) => {
  let now = 0;
  const timers = new Timers(() => now);
  const due = new Set<number>();
  const onDue = (position: number): void => void due.add(position);
  const delayed = new DelayedMessages({ now: () => now, timers, onDue, isWaiting: () => true });
  for (let position = 1; position <= 10_000; position++) delayed.add(position, 100);
  now = 1;
  timers.run();
  delayed.add(1, 200);
  for (now = 2; now <= 100; now++) timers.run();
  t.equal(due.size, 2500);
  for (; now < 200; now++) timers.run();
  t.equal(due.size, 10_000);
  due.clear();
  timers.run();
  t.same([...due], [1], 'a message that was delayed again during the check is due at its new time');
});
