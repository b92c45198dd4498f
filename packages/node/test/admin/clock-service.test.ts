import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { clockDifferenceAlarms } from '../../src/alarms/clock-alarms.ts';
import { ClockService } from '../../src/admin/clock-service.ts';
import { RequestNetwork, voters } from '../requests/request-network.ts';

const hour = 3_600_000;

class FakeBroker {
  readonly isMaster: boolean;
  readonly replica = { expiringMessages: 0 };
  readonly time: { aheadMs: number; readonly now: () => number };
  isBusy = false;

  constructor(isMaster: boolean, aheadMs: number) {
    this.isMaster = isMaster;
    this.time = { aheadMs, now: () => 100 * hour + this.time.aheadMs };
  }

  setTime(): boolean {
    if (!this.isBusy) this.time.aheadMs = 0;
    return !this.isBusy;
  }
}

/** The services of a master a and a slave b, which ask each other. */
function bench(aheadMs: number): {
  readonly broker: FakeBroker;
  readonly slave: ClockService;
  readonly network: RequestNetwork;
} {
  const network = new RequestNetwork();
  const serviceOf = (name: string, broker: FakeBroker): ClockService => {
    const node = name as NodeId;
    return new ClockService({
      node,
      requests: network.join(node, () => voters('a', 'b')),
      broker,
      clock,
      wake: () => {},
    });
  };
  const clock = { wallMs: (): number => 100 * hour };
  const broker = new FakeBroker(true, aheadMs);
  serviceOf('a', broker);
  return { broker, slave: serviceOf('b', new FakeBroker(false, aheadMs)), network };
}

t.test('a slave lists the clocks of all nodes and has the master set the broker’s time', async (t) => {
  const { broker, slave, network } = bench(2 * hour);
  t.same(await slave.list(), {
    items: [
      { node: 'b', isMaster: false, clockMs: 100 * hour, brokerMs: 102 * hour },
      { node: 'a', isMaster: true, clockMs: 100 * hour, brokerMs: 102 * hour },
    ],
    missing: [],
  });
  t.same(await slave.set({ force: false }), { done: true, byMs: -2 * hour });
  t.equal(broker.time.aheadMs, 0);
  broker.isBusy = true;
  t.match(await slave.set({ force: false }), { done: false, why: 'busy' });
  network.replyWith('a', null);
  t.match(await slave.set({ force: false }), { why: 'no-leader', reason: /^no master has answered/ });
  network.master = null;
  t.match(await slave.set({ force: false }), {
    why: 'no-leader',
    reason: /^no master has answered/,
  });
});

t.test('setting the time forward requires force if messages could expire', async (t) => {
  const { broker, slave } = bench(-3 * hour);
  broker.replica.expiringMessages = 12;
  t.match(await slave.set({ force: false }), {
    done: false,
    why: 'refused',
    reason: /12 messages with a time to live/,
  });
  t.equal(broker.time.aheadMs, -3 * hour);
  t.same(await slave.set({ force: true }), { done: true, byMs: 3 * hour });
});

t.test('an alarm is raised when a clock and the broker’s time differ by a minute', async (t) => {
  t.same(clockDifferenceAlarms(59_000), []);
  t.match(clockDifferenceAlarms(29 * 24 * hour), [
    { code: 'clock-differs', reason: /is 696 h ahead of this machine's clock$/ },
  ]);
  t.match(clockDifferenceAlarms(-2 * hour), [{ reason: /is 2 h behind this machine's clock$/ }]);
});
