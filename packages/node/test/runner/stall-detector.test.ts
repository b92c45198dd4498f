import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { StallDetector } from '../../src/runner/stall-detector.ts';

class Watch {
  readonly world: SimWorld = new SimWorld(1);
  readonly detector: StallDetector;
  waiting = true;
  applied = 7;
  stalls = 0;

  constructor() {
    this.detector = new StallDetector({
      clock: this.world.host('a').start().clock,
      waitMs: 1000,
      isWaiting: () => this.waiting,
      appliedIndex: () => this.applied,
      onStalled: () => this.stalls++,
    });
  }

  async pass(ms: number): Promise<void> {
    await this.world.simulation.runUntil(this.world.simulation.nowMs + ms);
  }

  apply(): void {
    this.applied++;
    this.detector.notifyProgress();
  }
}

t.test('a stall starts after a time without applied entries and ends with the next entry', async (t) => {
  const watch = new Watch();
  watch.detector.startChecks();
  await watch.pass(999);
  t.notOk(watch.detector.isStalled);
  await watch.pass(50);
  t.ok(watch.detector.isStalled);
  watch.detector.startChecks();
  await watch.pass(5000);
  t.equal(watch.stalls, 1, 'the stall is reported once');
  watch.apply();
  t.notOk(watch.detector.isStalled);
  watch.detector.startChecks();
  await watch.pass(1050);
  t.equal(watch.stalls, 2);
});

t.test('a node that makes slow progress is not stalled', async (t) => {
  const watch = new Watch();
  watch.detector.startChecks();
  for (let i = 0; i < 10; i++) {
    await watch.pass(900);
    watch.apply();
  }
  t.equal(watch.stalls, 0);
  // The detector continues without another call.
  await watch.pass(2000);
  t.equal(watch.stalls, 1);
});

t.test('a stall is detected soon after the waiting time', async (t) => {
  const watch = new Watch();
  watch.detector.startChecks();
  await watch.pass(10);
  watch.apply();
  await watch.pass(990);
  t.equal(watch.stalls, 0);
  await watch.pass(260);
  t.equal(watch.stalls, 1);
});

t.test('a node without waiting requests is not stalled', async (t) => {
  const watch = new Watch();
  watch.detector.startChecks();
  watch.waiting = false;
  await watch.pass(5000);
  watch.detector.startChecks();
  await watch.pass(5000);
  t.equal(watch.stalls, 0);
});

t.test('a reset ends a stall and stops the checks until the next start', async (t) => {
  const watch = new Watch();
  watch.detector.startChecks();
  await watch.pass(900);
  watch.detector.reset();
  await watch.pass(5000);
  t.equal(watch.stalls, 0);
  watch.detector.startChecks();
  await watch.pass(1050);
  t.ok(watch.detector.isStalled);
  watch.detector.reset();
  t.notOk(watch.detector.isStalled);
});

t.test('a log that stands still is a stall without any request, also across new connections', async (t) => {
  const watch = new Watch();
  const check = async (isPending: boolean, ...progress: readonly number[]): Promise<boolean> => {
    for (const steps of progress) {
      await watch.pass(500);
      watch.detector.reset();
      watch.detector.checkLog({ isPending, steps });
    }
    return watch.detector.isStalled;
  };
  t.notOk(await check(false, 1, 1, 1, 1), 'an idle log');
  t.notOk(await check(true, 1, 1, 2, 2, 3, 3), 'a slow log');
  t.ok(await check(true, 3, 3, 3));
  t.equal(watch.stalls, 1);
  t.notOk(await check(true, 4));
});
