import t from 'tap';

import { withBrokers } from './brokers.ts';
import { takeTurns } from './turns.ts';

t.test('all subjects warm up before they take turns, and one that fails gets no further turns', async (t) => {
  const calls: string[] = [];
  const results = await takeTurns(['a', 'b'], {
    runs: 3,
    warmUp: async (name) => calls.push(`warm-${name}`),
    measure: async (name, run) => {
      calls.push(`${name}${run}`);
      return name === 'a' && run === 1 ? null : run;
    },
  });
  t.equal(calls.join(' '), 'warm-a warm-b a0 b0 a1 b1 b2');
  t.same(Object.fromEntries(results), { a: [0], b: [0, 1, 2] });
});

t.test('the brokers that have started are stopped if a later start fails', async (t) => {
  let stops = 0;
  const measuring = withBrokers(async (keep) => {
    await keep(
      Promise.resolve({
        stop: async () => {
          stops++;
        },
      }),
    );
    await keep(Promise.reject(new Error('no start')));
  });
  await t.rejects(measuring, /no start/);
  t.equal(stops, 1);
});
