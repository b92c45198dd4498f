import type { NodeId } from '@lockstep/kernel';
import { SimRandom } from '@lockstep/testkit';
import t from 'tap';

import { OperatorRequests } from '../../../src/driver/membership/operator-requests.ts';
import type { MemberChangeResult } from '../../../src/driver/membership/operator-requests.ts';

/** The leader of term 1 appends its removal as entry 5, and is a follower in term 2 at its next tick. */
function outcomeAfterResigning(commitIndex: number, termOfEntry: number): Promise<MemberChangeResult> {
  const raft = { role: 'leader', term: 1, commitIndex: 4, termAt: () => termOfEntry };
  const options = { random: new SimRandom('requests') };
  const context = { raft, options, clock: { monotonicMs: () => 0 }, changeMembership: () => 5 };
  const requests = new OperatorRequests(context as never, { statuses: [] } as never, {} as never, async () => false);
  const outcome = requests.change({ remove: ['a' as NodeId] });
  Object.assign(raft, { role: 'follower', term: 2, commitIndex });
  requests.tick();
  return outcome;
}

t.test('a former leader confirms a membership change only if its entry is committed', async (t) => {
  t.same(await outcomeAfterResigning(6, 1), { done: true });
  t.match(await outcomeAfterResigning(4, 1), { why: 'unknown' }, 'the entry is not committed');
  t.match(await outcomeAfterResigning(6, 2), { why: 'unknown' }, 'another leader has replaced the entry');
});
