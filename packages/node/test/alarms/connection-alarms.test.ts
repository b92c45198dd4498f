import type { NodeId } from '@lockstep/kernel';
import type { LogMemberStatus } from '@lockstep/raft-log';
import t from 'tap';

import { ConnectionAlarms } from '../../src/alarms/connection-alarms.ts';
import type { AlarmCondition } from '../../src/alarms/types.ts';

const silent = { text: 'its address does not answer', isDistrust: false, isConnected: false };

interface Situation {
  readonly problem?: LogMemberStatus['connectionProblem'];
  readonly isMaster?: boolean;
  readonly isReachedByMaster?: boolean;
  readonly isConfirmed?: boolean;
}

/** Returns the alarms of node b about node c once the master has answered, and the number of questions to it. */
async function check(situation: Situation): Promise<{ alarms: readonly AlarmCondition[]; questions: number }> {
  const { problem, isMaster = false, isReachedByMaster = true, isConfirmed = true } = situation;
  const c = { id: 'c', ...(problem && { connectionProblem: problem }) } as LogMemberStatus;
  const view = { by: 'a' as NodeId, confirmed: isConfirmed, members: [{ ...c, alive: isReachedByMaster }] };
  const answer = Promise.resolve(view);
  let questions = 0;
  const connections = new ConnectionAlarms({
    node: 'b' as NodeId,
    isMaster: () => isMaster,
    members: () => [c],
    askMaster: () => {
      questions++;
      return answer;
    },
  });
  connections.check();
  await answer;
  return { alarms: connections.check(), questions };
}

t.test('a slave reports a member only if the master reaches it', async (t) => {
  t.match((await check({ problem: silent })).alarms, [{ code: 'members-disconnected', about: 'c', afterMs: 30_000 }]);
  t.same((await check({ problem: silent, isReachedByMaster: false })).alarms, [], 'a member that is being restarted');
  t.same((await check({ problem: silent, isConfirmed: false })).alarms, [], 'no master');
});

t.test('connected members and the master ask nobody', async (t) => {
  t.same(await check({}), { alarms: [], questions: 0 });
  t.same(await check({ problem: silent, isMaster: true }), { alarms: [], questions: 0 }, 'it has `member-down`');
});

t.test('any node reports a connected member that refuses new connections', async (t) => {
  const problem = { text: 'its certificate has expired', isDistrust: true, isConnected: true };
  for (const isMaster of [false, true]) {
    const alarms = [{ reason: /a new connection .*: its certificate has expired$/, remedy: /cluster\.tls\.ca/ }];
    t.match(await check({ problem, isMaster }), { alarms, questions: 0 });
  }
});
