import { NodeClock } from '../src/node-clock.ts';
import t from 'tap';

t.test('a timer does not fire early, not even by a fraction of a millisecond', async (t) => {
  const clock = new NodeClock();
  let turning = true;
  const turn = (): void => {
    if (turning) clock.atTurnEnd(turn);
  };
  turn();
  for (let i = 0; i < 60; i++) {
    const start = clock.monotonicMs();
    await new Promise<void>((resolve) => {
      clock.setTimer(1 + (i % 5) * 0.3, resolve);
    });
    t.ok(clock.monotonicMs() - start >= 1 + (i % 5) * 0.3);
  }
  turning = false;
});

t.test('timers in the distant future or in the past cause no warning of Node.js', async (t) => {
  const clock = new NodeClock();
  const warnings: string[] = [];
  const onWarning = (warning: Error): void => void warnings.push(warning.name);
  process.on('warning', onWarning);
  const timer = clock.setTimer(1e11, () => {});
  await new Promise<void>((resolve) => {
    clock.setTimer(3, resolve);
  });
  await new Promise<void>((resolve) => {
    clock.setTimer(-3, resolve);
  });
  timer.cancel();
  process.off('warning', onWarning);
  t.same(warnings, []);
});

t.test('callbacks at the end of a turn can add others to it, up to a limit', async (t) => {
  const clock = new NodeClock();
  let ends = 0;
  let turning = true;
  const end = (): void => {
    ends++;
    if (turning) clock.atTurnEnd(end);
  };
  clock.atTurnEnd(end);
  const endsOfTurn = (): Promise<number> => new Promise((resolve) => setImmediate(() => resolve(ends)));
  const first = await endsOfTurn();
  t.ok(first > 1 && first < 10, `${first} in the first turn`);
  t.ok((await endsOfTurn()) > first, 'the others run in later turns');
  turning = false;
});

t.test('the end of a turn includes the promises that it resolves, and nothing later', async (t) => {
  const clock = new NodeClock();
  const events: string[] = [];
  await new Promise<void>((resolve) => {
    const write = async (): Promise<void> => {
      setImmediate(() => {
        events.push('next turn');
        clock.atTurnEnd(() => resolve(void events.push('its end')));
        void Promise.resolve().then(() => events.push('its promise'));
      });
      for (let i = 0; i < 20; i++) await Promise.resolve();
      clock.atTurnEnd(() => events.push('answer'));
    };
    clock.atTurnEnd(() => void write());
  });
  t.same(events, ['answer', 'next turn', 'its promise', 'its end']);
});

t.test('an error of a chained callback is an uncaught exception', async (t) => {
  const clock = new NodeClock();
  const error = new Error('a broken invariant');
  const caught = new Promise((resolve) => process.setUncaughtExceptionCaptureCallback(resolve));
  t.teardown(() => process.setUncaughtExceptionCaptureCallback(null));
  clock.atTurnEnd(() =>
    clock.atTurnEnd(() => {
      throw error;
    }),
  );
  t.equal(await caught, error);
});
