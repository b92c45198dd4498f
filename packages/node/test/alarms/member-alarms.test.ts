import type { NodeId } from '@lockstep/kernel';
import type { LogMemberStatus } from '@lockstep/raft-log';
import t from 'tap';

import { memberAlarms } from '../../src/alarms/member-alarms.ts';

t.test('a removed node raises an alarm about its removal, not about a missing majority', (t) => {
  const facts = {
    node: 'a' as NodeId,
    isMaster: false,
    isNew: false,
    members: [],
    waiting: { forMs: 60_000, closedInMs: null, clients: 0 },
  };
  t.match(memberAlarms({ ...facts, removed: null }), [{ code: 'no-majority' }]);
  t.match(memberAlarms({ ...facts, removed: { kind: 'replicated' } }), [
    { code: 'removed', reason: /^node a was removed/ },
  ]);
  t.equal(memberAlarms({ ...facts, removed: { kind: 'replicated' } }).length, 1);
  const [unknown] = memberAlarms({ ...facts, removed: { kind: 'unknown' } });
  t.match(unknown, { severity: 'warning', remedy: /`lockstep restore DATA --admin URL`/ });
  const [missing] = memberAlarms({ ...facts, removed: { kind: 'missing', fromIndex: 7 } });
  t.match(missing, { severity: 'critical', remedy: /`lockstep restore DATA --admin URL`/ });
  for (const { remedy, isLogged } of [unknown!, missing!])
    t.same([/delete/.test(remedy), isLogged], [false, undefined]);
  t.end();
});

t.test('a node that waits to be added asks for that, not for the start of members that run', (t) => {
  const waiting = { forMs: 60_000, closedInMs: null, clients: 0 };
  const [alarm] = memberAlarms({
    node: 'd' as NodeId,
    isMaster: false,
    isNew: true,
    removed: null,
    members: [],
    waiting,
  });
  t.match(alarm, { reason: /^node d is not a member/, remedy: /`lockstep members add d=HOST:PORT`/ });
  t.end();
});

t.test('the alarm about a missing master names the remedy for a majority without data', (t) => {
  const members = ['a', 'b'].map((id) => ({ id: id as NodeId, part: 'voter', alive: true }) as LogMemberStatus);
  const waiting = { forMs: 60_000, closedInMs: null, clients: 0 };
  const alarms = memberAlarms({ node: 'a' as NodeId, isMaster: false, isNew: false, members, removed: null, waiting });
  t.match(alarms, [
    { code: 'no-majority', remedy: /members that have lost their data have no vote.* `lockstep restore DATA`/ },
  ]);
  t.end();
});

t.test('a witness that is left alone advises a backup, because it cannot be restored', (t) => {
  const members = ['a', 'b', 'w'].map(
    (id) => ({ id: id as NodeId, part: 'voter', alive: id === 'w' }) as LogMemberStatus,
  );
  const waiting = { forMs: 60_000, closedInMs: null, clients: 0 };
  const node = 'w' as NodeId;
  const alarms = memberAlarms({
    node,
    isMaster: false,
    isNew: false,
    isWitness: true,
    members,
    removed: null,
    waiting,
  });
  t.match(alarms, [{ remedy: /lost for good, stop all nodes, restore a backup .* latest messages from the witness/ }]);
  t.end();
});

t.test('`member-down` says when one more failure would stop the broker', (t) => {
  const reasonsWith = (changes: Readonly<Record<string, Partial<LogMemberStatus>>>): readonly string[] => {
    const members = ['a', 'b', 'c', 'd', 'e'].map(
      (id) => ({ id, part: 'voter', alive: true, standing: 'voter', lag: 0, ...changes[id] }) as LogMemberStatus,
    );
    const facts = { node: 'a' as NodeId, isMaster: true, isNew: false, members, removed: null, waiting: null };
    return memberAlarms(facts).map(({ reason }) => reason);
  };
  const down = { alive: false };
  const risk = '; only 3 of 5 voters are left, so one more failure or restart stops the broker';
  t.same(reasonsWith({ e: down }), ["the master can't reach node e"]);
  t.same(reasonsWith({ d: down, e: down }), [
    `the master can't reach node d${risk}`,
    `the master can't reach node e${risk}`,
  ]);
  t.same(reasonsWith({ d: { standing: 'abstaining' }, e: down }), [`the master can't reach node e${risk}`]);
  t.same(reasonsWith({ d: { part: 'learner' }, e: { ...down, part: 'learner' } }), ["the master can't reach node e"]);
  t.end();
});

t.test('a node that the members accept, but do not call, is told to check its address', (t) => {
  const connectionProblem = { text: '', isDistrust: false, isConnected: false };
  const members = ['a', 'b', 'c'].map(
    (id) =>
      ({
        id,
        part: 'voter',
        reachable: true,
        alive: true,
        ...(id !== 'c' && { connectionProblem }),
      }) as LogMemberStatus,
  );
  const waiting = { forMs: 60_000, closedInMs: null, clients: 0 };
  for (const isNew of [true, false]) {
    const [alarm] = memberAlarms({ node: 'c' as NodeId, isMaster: false, isNew, members, removed: null, waiting });
    t.match(alarm, { code: 'no-majority', reason: /connects to a and b, but gets no connection in return/ });
    t.notMatch(alarm!.remedy, /members add|restore/);
  }
  t.end();
});
