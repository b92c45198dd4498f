import { SimWorld } from '@lockstep/testkit';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { LeadershipTransferWait } from '../../../src/driver/cluster/leadership-transfer-wait.ts';

const self = 'a' as NodeId;
const other = 'b' as NodeId;
const electionMs = 100;

/** Starts a transfer. */
function startTransfer(): {
  transfer: LeadershipTransferWait;
  outcome: () => Promise<boolean | null>;
  pass: (ms: number) => Promise<void>;
} {
  const world = new SimWorld(1);
  const { clock } = world.host('a').start();
  const transfer = new LeadershipTransferWait(self, clock, electionMs);
  let hasTransferred: boolean | null = null;
  void transfer.start(() => {}).then((result) => (hasTransferred = result));
  const outcome = async (): Promise<boolean | null> => {
    await Promise.resolve();
    await Promise.resolve();
    return hasTransferred;
  };
  const pass = async (ms: number): Promise<void> => {
    let over = false;
    clock.setTimer(ms, () => (over = true));
    while (!over) await world.simulation.step();
  };
  return { transfer, outcome, pass };
}

t.test('a leadership transfer is complete when another member leads and serves', async (t) => {
  const { transfer, outcome } = startTransfer();
  transfer.check(self, true, false);
  t.equal(await outcome(), null, 'this member still leads');
  transfer.check(null, false, false);
  t.equal(await outcome(), null, 'no member leads');
  transfer.check(other, false, false);
  t.equal(await outcome(), null, 'the new leader does not serve yet');
  transfer.check(other, true, false);
  t.equal(await outcome(), true);
});

t.test('a leadership transfer fails if this member still leads after the time limit', async (t) => {
  const { transfer, outcome, pass } = startTransfer();
  await pass(electionMs);
  transfer.check(self, true, false);
  t.equal(await outcome(), null);
  await pass(electionMs);
  transfer.check(self, true, false);
  t.equal(await outcome(), false);
});

t.test('a leadership transfer waits for a limited time until the new leader serves', async (t) => {
  const { transfer, outcome, pass } = startTransfer();
  await pass(2 * electionMs);
  transfer.check(other, false, false);
  t.equal(await outcome(), null);
  await pass(3 * electionMs);
  transfer.check(other, false, false);
  t.equal(await outcome(), true, 'leadership has moved nevertheless');
});

t.test('a leadership transfer fails at once if no other member is left', async (t) => {
  const { transfer, outcome } = startTransfer();
  transfer.check(self, true, true);
  t.equal(await outcome(), false);
});
