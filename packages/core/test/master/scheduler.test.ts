import t from 'tap';
import { eventsFor } from '../../src/master/master-events.ts';
import { Scheduler } from '../../src/master/scheduler.ts';
import type { TaskSteps } from '../../src/master/scheduler.ts';
import { Timers } from '../../src/time/timers.ts';

/** A scheduler, and the record of the steps that its tasks take. */
class Bench {
  nowMs = 0;
  readonly timers = new Timers(() => this.nowMs);
  readonly scheduler = new Scheduler(this.timers, true);
  #done: string[] = [];

  constructor() {
    this.scheduler.setOrder([this.scheduler.slices]);
  }

  *steps(name: string, count: number, waitMs: number = 0): TaskSteps {
    for (let step = 1; step <= count; step++) {
      this.#done.push(name + step);
      yield waitMs > 0 ? { waitMs } : 1;
    }
  }

  /** The steps since the last call. */
  take(): string {
    return this.#done.splice(0).join(' ');
  }

  /** A node flushes several times in one turn. */
  turn(afterMs: number = 0): string {
    this.nowMs += afterMs;
    this.scheduler.turnBudget.renew();
    for (let flushes = 0; flushes < 3; flushes++) {
      this.timers.run();
      this.scheduler.flush(true);
    }
    return this.take();
  }
}

t.test('tasks without a pause begin at once, and then share one slice in each turn', async (t) => {
  const bench = new Bench();
  const pace = { costPerSlice: 2, pauseMs: 0 };
  const tasks = ['a', 'b'].map((name) => bench.scheduler.run(bench.steps(name, 5), pace));
  t.equal(bench.take(), 'a1 a2 b1 b2');
  t.ok(bench.scheduler.turnBudget.isLow, 'the next turn is requested');
  t.same([bench.turn(), bench.turn(), bench.turn(), bench.turn()], ['a3 a4', 'b3 b4', 'a5', 'b5']);
  t.ok(tasks.every(({ isDone }) => isDone));
  bench.turn();
  t.notOk(bench.scheduler.turnBudget.isLow, 'an idle master requests no turn');
});

t.test('a task pauses after a slice, and waits where a step says so', async (t) => {
  const bench = new Bench();
  bench.scheduler.run(bench.steps('a', 3), { costPerSlice: 2, pauseMs: 5 });
  bench.scheduler.run(bench.steps('w', 2, 200), { costPerSlice: 2, pauseMs: 5 });
  t.same(
    [bench.take(), bench.turn(4), bench.turn(1), bench.turn(194), bench.turn(1)],
    ['a1 a2 w1', '', 'a3', '', 'w2'],
  );
});

t.test('a cancelled task takes no further step', async (t) => {
  const bench = new Bench();
  for (const pauseMs of [0, 5]) bench.scheduler.run(bench.steps('a', 3), { costPerSlice: 1, pauseMs }).cancel();
  t.same([bench.take(), bench.turn(5), bench.turn(5)], ['a1 a1', '', '']);
});

t.test('wakeAfter causes a turn in which the part is flushed', async (t) => {
  const { scheduler, timers } = new Bench();
  let flushes = 0;
  const part = {
    hasWork: false,
    flush: () => {
      flushes++;
    },
  };
  scheduler.setOrder([part]);
  scheduler.flush(true);
  scheduler.wakeAfter(part, 0);
  t.equal(timers.nextInMs, 0);
  timers.run();
  scheduler.flush(true);
  scheduler.flush(true);
  t.equal(flushes, 2, 'once in the first turn, and once when it was woken');
});

t.test('an event goes to the parts that have its method, in their order', async (t) => {
  const heard: string[] = [];
  const part = (name: string) => ({
    name,
    handleConsumerLeft(queue: string) {
      heard.push(`${this.name} ${queue}`);
    },
  });
  const events = eventsFor([part('first'), {}, part('second')]);
  events.handlePolicyChange();
  events.handleConsumerLeft('/queue/a');
  t.same(heard, ['first /queue/a', 'second /queue/a']);
});
