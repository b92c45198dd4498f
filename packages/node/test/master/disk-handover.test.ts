import { silentLogger } from '@lockstep/kernel';
import type { Clock, NodeId } from '@lockstep/kernel';
import type { DiskState, LogMemberStatus } from '@lockstep/raft-log';
import t from 'tap';

import { DiskHandover } from '../../src/master/disk-handover.ts';
import { RequestNetwork } from '../requests/request-network.ts';

type Pressure = DiskState['pressure'];

/** The master a, and three slaves, of which c is behind and d does not know the question. */
class Bench {
  own: Pressure = 'hard';
  isMaster = true;
  readonly others: Record<string, Pressure> = { b: 'none', c: 'none' };
  readonly transfers: string[] = [];
  #nowMs = 0;
  #timers: { readonly dueMs: number; readonly callback: () => void }[] = [];
  readonly handover: DiskHandover;

  constructor() {
    const lags: Readonly<Record<string, number>> = { a: 0, b: 2, c: 5, d: 0 };
    const setTimer = (delayMs: number, callback: () => void): { cancel: () => void } => {
      const timer = { dueMs: this.#nowMs + delayMs, callback };
      this.#timers.push(timer);
      return { cancel: () => void (this.#timers = this.#timers.filter((one) => one !== timer)) };
    };
    const network = new RequestNetwork();
    for (const id of ['b', 'c', 'd'])
      network.nodes.set(id, async () => (id in this.others ? { pressure: this.others[id] } : null));
    this.handover = new DiskHandover({
      node: 'a' as NodeId,
      clock: { setTimer } as unknown as Clock,
      log: silentLogger,
      requests: network.join('a'),
      members: () =>
        Object.entries(lags).map(([id, lag]) => ({ id, part: 'voter', alive: true, lag }) as LogMemberStatus),
      isMaster: () => this.isMaster,
      pressure: () => this.own,
      transfer: async (to) => void this.transfers.push(to),
    });
  }

  async pass(ms: number): Promise<void> {
    for (const endMs = this.#nowMs + ms; ;) {
      const next = this.#timers.toSorted((a, b) => a.dueMs - b.dueMs)[0];
      if (next === undefined || next.dueMs > endMs) {
        this.#nowMs = endMs;
        return;
      }
      this.#nowMs = next.dueMs;
      this.#timers = this.#timers.filter((one) => one !== next);
      next.callback();
      await new Promise(setImmediate);
    }
  }
}

t.test('a master whose disk stays full hands over to the member with space and the most log entries', async (t) => {
  const bench = new Bench();
  bench.handover.update();
  await bench.pass(9000);
  t.same(bench.transfers, []);
  await bench.pass(2000);
  t.same(bench.transfers, ['b']);
});

t.test('a member whose disk is filling takes over only if no other has space', async (t) => {
  const bench = new Bench();
  bench.others['b'] = 'soft';
  bench.handover.update();
  await bench.pass(11_000);
  bench.others['c'] = 'hard';
  await bench.pass(30_000);
  t.same(bench.transfers, ['c', 'b']);
});

t.test('a master stays if its disk has space again, or if all disks are full', async (t) => {
  const bench = new Bench();
  bench.handover.update();
  await bench.pass(5000);
  bench.own = 'soft';
  bench.handover.update();
  await bench.pass(20_000);
  bench.own = 'hard';
  bench.others['b'] = bench.others['c'] = 'hard';
  bench.handover.update();
  await bench.pass(60_000);
  t.same(bench.transfers, []);
  bench.others['c'] = 'none';
  await bench.pass(30_000);
  t.same(bench.transfers, ['c'], 'it asks again');
  bench.isMaster = false;
  bench.handover.update();
  await bench.pass(60_000);
  t.same(bench.transfers, ['c']);
});

t.test('a master with a slow disk does not hand over to a full one', async (t) => {
  const bench = new Bench();
  bench.own = 'none';
  await bench.handover.leaveSlowDisk('d' as NodeId);
  await bench.handover.leaveSlowDisk('b' as NodeId);
  bench.others['b'] = 'hard';
  await bench.handover.leaveSlowDisk('b' as NodeId);
  bench.others['c'] = 'hard';
  await bench.handover.leaveSlowDisk('b' as NodeId);
  t.same(bench.transfers, ['d', 'b', 'c']);
});
