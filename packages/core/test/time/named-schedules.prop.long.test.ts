// Definitions race with runs: they wait on their way to the master and in the log, while time passes and masters change.
import { deepStrictEqual, ok } from 'node:assert';
import type { LogPosition } from '@lockstep/kernel';
import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';
import { Broker } from '../../src/index.ts';
import type { Request } from '../../src/index.ts';
import { checkState } from '../../src/state/check-state.ts';
import { defineSchedule } from '../support/named-schedules.ts';
import { Bench, noRecords } from '../support/test-bench.ts';

/** A broker whose node, master and log each move only when they are told to. */
class Race {
  readonly bench = new Bench();
  /** The due time of each run that has taken effect. */
  readonly runs: number[] = [];
  #toMaster: ReturnType<Broker['edge']['takeMessages']>[number][] = [];
  /** Starts from the last snapshot. */
  #copy: Broker | null = null;

  define(periodMs: number, body: string): void {
    const { bench } = this;
    bench.broker.edge.handle({ token: ++bench.token, ...defineSchedule({ periodMs, body }) } as Request, []);
    this.turn();
  }

  turn(): void {
    const { broker, options } = this.bench;
    broker.beginTurn();
    broker.flush([], true);
    this.#toMaster.push(...broker.edge.takeMessages());
    for (const message of broker.master!.takeMessages().get(options.node) ?? [])
      broker.edge.handleMasterMessage(message, []);
  }

  arrive(): void {
    const { broker, options } = this.bench;
    for (const message of this.#toMaster.splice(0)) ok(broker.master!.handleNodeMessage(options.node, message));
    this.turn();
  }

  apply(count: number): void {
    const { bench } = this;
    const { replica } = bench.broker;
    const depth = (): number => replica.state.queues.get('/queue/q')?.list.length ?? 0;
    for (const { position, bytes } of bench.log.commands.slice(bench.applied, bench.applied + count)) {
      const [[job], before] = [replica.listSchedules(), depth()];
      bench.broker.apply(position as LogPosition, bytes, bench.records, []);
      this.#copy?.apply(position as LogPosition, bytes, noRecords, []);
      bench.applied++;
      if (depth() > before) this.runs.push(job!.nextMs);
    }
    this.turn();
  }

  changeMaster(): void {
    this.#toMaster = [];
    this.bench.changeMaster();
  }

  /** Compares the copy with the broker, and replaces it. */
  snapshot(): void {
    const { broker, options } = this.bench;
    checkState(broker.replica.state);
    if (this.#copy !== null) deepStrictEqual(this.#copy.replica.digest(), broker.replica.digest());
    this.#copy = new Broker({ ...options, run: 'copy' });
    const restore = this.#copy.restore(() => {});
    for (const chunk of broker.replica.snapshot()) restore.write(chunk);
    restore.finish([]);
  }

  /** Does everything that is due. */
  rest(): void {
    for (let quiet = 0; quiet < 3; quiet++) {
      this.arrive();
      if (this.bench.applied < this.bench.log.commands.length) quiet = 0;
      this.apply(Infinity);
    }
  }
}

type Step = (race: Race) => void;

const named = (label: string, step: Step): Step => Object.assign(step, { [fc.toStringMethod]: () => label });

function steps(periods: readonly number[]): fc.Arbitrary<Step[]> {
  const step = fc.oneof(
    fc
      .tuple(fc.constantFrom(...periods), fc.constantFrom('a', 'b'))
      .map(([periodMs, body]) => named(`define ${periodMs} ${body}`, (race) => race.define(periodMs, body))),
    fc.constantFrom(1, 50, 99, 100, 250).map((ms) =>
      named(`pass ${ms}`, (race) => {
        race.bench.now += ms;
        race.turn();
      }),
    ),
    fc.constantFrom(1, 1, 2, 9).map((count) => named(`apply ${count}`, (race) => race.apply(count))),
    fc.constant(named('arrive', (race) => race.arrive())),
    fc.constantFrom(
      named('change master', (race) => race.changeMaster()),
      named('snapshot', (race) => race.snapshot()),
      named('rest', (race) => race.rest()),
    ),
  );
  return fc.array(step, { maxLength: 60, size: 'max' });
}

for (const periods of [[100], [100, 200, 400]]) {
  t.test(`no run is doubled, and none that all definitions share is skipped: periods ${periods.join()}`, async () => {
    const sharedMs = Math.max(...periods);
    const property = fc.property(steps(periods), (drawn) => {
      const race = new Race();
      const startMs = race.bench.now;
      race.define(100, 'a');
      for (const step of drawn) step(race);
      race.rest();
      race.snapshot();
      const { runs, bench } = race;
      ok(
        runs.every((dueMs, i) => dueMs % 100 === 0 && dueMs > (runs[i - 1] ?? startMs) && dueMs <= bench.now),
        runs.join(),
      );
      const count = Math.floor(bench.now / sharedMs) - Math.floor(startMs / sharedMs);
      deepStrictEqual(runs.filter((dueMs) => dueMs % sharedMs === 0).length, count, runs.join());
      deepStrictEqual(bench.broker.replica.listSchedules().length, 1);
    });
    await fc.assert(property, { numRuns: isShortRun ? 100 : 1000 });
  });
}
