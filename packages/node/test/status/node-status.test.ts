import type { NodeStatus } from '@lockstep/api';
import { BlockedProducers } from '@lockstep/core';
import type { BrokerId, NodeId } from '@lockstep/kernel';
import { configurationOf } from '@lockstep/raft-log';
import type { LeadershipState, MemberRole, PeerProgress, RaftStatus, ReplicatedLogStatus } from '@lockstep/raft-log';
import { silentLogger } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import { supportedLevels } from '@lockstep/raft-log';
import t from 'tap';

import { nodeStatus, readiness } from '../../src/status/node-status.ts';

const [a, b, c] = ['a', 'b', 'c'] as [NodeId, NodeId, NodeId];
const leading: LeadershipState = { leading: true, role: 'leader', leader: a, term: 3 };
const following: LeadershipState = { leading: false, role: 'follower', leader: b, term: 3 };

function peer(id: NodeId, more: Partial<PeerProgress> = {}): PeerProgress {
  return { id, state: 'replicate', matchIndex: 9, standing: 'voter', alive: true, caughtUp: false, ...more };
}

function logStatus(raft: Partial<RaftStatus>, more: Partial<ReplicatedLogStatus> = {}): ReplicatedLogStatus {
  const indices = { commitIndex: 9, lastIndex: 10, persistedIndex: 10 };
  const full: RaftStatus = {
    id: a,
    role: 'leader',
    term: 3,
    leader: a,
    standing: 'voter',
    ...indices,
    configuration: { index: 0, configuration: configurationOf([a, b, c]) },
    configurationCommitted: true,
    peers: [],
    ...raft,
  };
  const members = [a, b, c].map((id, i) => {
    const base = { id, address: { host: '127.0.0.1', port: i + 1 }, part: 'voter' as const, reachable: true };
    const progress = full.peers.find((one) => one.id === id);
    const own = { alive: true, standing: full.standing, matchIndex: 10, lag: 0 };
    if (id === a) return { ...base, ...own };
    if (progress === undefined) return { ...base, alive: true, standing: null, matchIndex: null, lag: null };
    const { alive, standing, matchIndex } = progress;
    return { ...base, alive, standing, matchIndex, lag: 1 };
  });
  const rest = {
    clusterId: 'x',
    state: 'founded',
    waitingFor: [],
    leading: full.role === 'leader',
    appliedIndex: 9,
    level: 2,
    removed: false,
  } as const;
  return { node: a, ...rest, raft: full, members, ...more };
}

function statusOf(log: ReplicatedLogStatus, leadership: LeadershipState | null): NodeStatus {
  const options = { broker: 'paris' as BrokerId, node: a, version: '1' };
  return nodeStatus({
    options,
    log,
    leadership,
    connections: 2,
    producers: new BlockedProducers(new SimWorld(1).host('a').start().clock, silentLogger),
    droppedReplies: 0,
    failover: 'failover:(x)',
    waiting: null,
    disk: null,
    leaders: [],
  });
}

t.test('a master reports the progress, role and reachability of all members', async (t) => {
  const peers = [peer(b, { standing: 'abstaining' }), peer(c, { alive: false, matchIndex: 4 })];
  t.strictSame(statusOf(logStatus({ peers }), leading), {
    featureLevel: { inUse: 2, supported: supportedLevels.max, heldBy: [] },
    broker: 'paris',
    node: 'a',
    role: 'master',
    master: 'a',
    term: 3,
    commitIndex: 9,
    lastIndex: 10,
    members: [
      { id: 'a', address: '127.0.0.1:1', role: 'master', matchIndex: 10, lagEntries: 0, alive: true },
      { id: 'b', address: '127.0.0.1:2', role: 'learner', matchIndex: 9, lagEntries: 1, alive: true },
      { id: 'c', address: '127.0.0.1:3', role: 'slave', matchIndex: 4, lagEntries: 1, alive: false },
    ],
    producers: { held: 0, parkedBytes: 0, holds: 0, refused: {} },
    version: '1',
    connections: 2,
    droppedReplies: 0,
    failover: 'failover:(x)',
    disk: null,
    masters: [],
  });
});

t.test('a new master does not know the progress of a member that has been down since before', async (t) => {
  const peers = [peer(b, { matchIndex: 0 }), peer(c, { alive: false, matchIndex: 0 })];
  t.match(statusOf(logStatus({ peers }), leading).members, [
    { id: 'a', matchIndex: 10, lagEntries: 0 },
    { id: 'b', matchIndex: 0, lagEntries: 1 },
    { id: 'c', matchIndex: null, lagEntries: null, alive: false },
  ]);
});

t.test('a slave reports whether other members are alive, but not their progress', async (t) => {
  const status = statusOf(logStatus({ role: 'follower', leader: b }), following);
  t.match(status, { role: 'slave', master: 'b' });
  t.strictSame(status.members[1], {
    id: 'b',
    address: '127.0.0.1:2',
    role: 'master',
    matchIndex: null,
    lagEntries: null,
    alive: true,
  });
});

t.test('every node reports learners and witnesses as such, including itself', async (t) => {
  const log = logStatus({ role: 'follower', leader: b });
  const [own, , third] = log.members;
  const seen = (parts: readonly [MemberRole, MemberRole]): readonly string[] => {
    const members = [{ ...own!, part: parts[0] }, log.members[1]!, { ...third!, part: parts[1] }];
    const status = statusOf({ ...log, members }, following);
    return [status.role, ...status.members.map(({ role }) => role)];
  };
  t.strictSame(seen(['voter', 'learner']), ['slave', 'slave', 'master', 'learner']);
  t.strictSame(seen(['joining', 'leaving']), ['learner', 'learner', 'master', 'slave']);
  t.strictSame(seen(['witness', 'joining']), ['witness', 'witness', 'master', 'learner']);
});

const serving = { waiting: null, slaveClients: 'serve' } as const;

t.test('the readiness of a node says that it was removed or has to be added', async (t) => {
  const without = { role: 'follower', leader: null } as const;
  t.match(readiness(logStatus(without, { removed: true }), null, serving), {
    ready: false,
    reason: 'no longer a member of the broker',
  });
  const waiting = {
    ...without,
    standing: 'abstaining',
    configuration: { index: 0, configuration: configurationOf([]) },
  } as const;
  t.match(readiness(logStatus(waiting), null, serving), {
    ready: false,
    reason: '`lockstep members add` makes it a member',
  });
});

t.test('a master that has not heard from a majority reports itself as a candidate', async (t) => {
  const log = logStatus({}, { leading: false });
  const status = statusOf(log, leading);
  t.match(status, { role: 'candidate', master: null });
  t.equal(status.members[0]?.role, 'candidate');
  t.strictSame(readiness(log, leading, serving), {
    ready: false,
    reason: 'this node was elected master but has not heard from a majority of the members recently',
  });
});

t.test('the readiness of a node says how many clients wait for a master, how long, and what is missing', async (t) => {
  const waiting = { clients: 3, forMs: 4_000, closedInMs: 16_000 };
  const without = logStatus({ role: 'follower', leader: null, peers: [peer(b, { alive: false })] });
  const needed = 'a majority of the members, with their data, is needed to elect one (2 of 3)';
  const wait = '; 3 clients of this node wait for a master, and are disconnected in 16 s';
  t.strictSame(readiness(without, null, { ...serving, waiting }), {
    ready: false,
    reason: `no master is known for 4.0 s: ${needed}; b can't be reached from here: if no election succeeds, check the logs of the members${wait}`,
    waiting,
  });
  const alone = logStatus({ role: 'follower', leader: null, peers: [b, c].map((id) => peer(id, { alive: false })) });
  const one = { clients: 1, forMs: 60_000, closedInMs: null };
  t.match(readiness(alone, null, { ...serving, waiting: one }), {
    reason: `no master is known for 60 s: ${needed}; b and c can't be reached from here: start the missing members; if they are lost for good, stop this node and run \`lockstep restore DATA\`; 1 client of this node waits for a master`,
  });
  const nobody = { clients: 0, forMs: 1, closedInMs: null };
  t.match(readiness(alone, null, { ...serving, waiting: nobody }).reason, /`lockstep restore DATA`$/);
  const known = readiness(logStatus({ role: 'follower', leader: b }), following, { ...serving, waiting });
  t.match(known, {
    ready: false,
    waiting,
    reason: /^clients wait: this node is not attached to the new master, b, yet; 3 clients/,
  });
  t.strictSame(readiness(logStatus({ role: 'follower', leader: b }), following, serving), {
    ready: true,
    reason: 'slave of b',
  });
});

t.test('the readiness of a node without a master says what an election needs', async (t) => {
  const voter = readiness(logStatus({ role: 'follower', leader: null }), null, serving);
  t.match(voter, { ready: false, reason: 'a majority of the members, with their data, is needed' });
  const emptied = readiness(logStatus({ role: 'follower', leader: null, standing: 'abstaining' }), null, serving);
  t.match(emptied, { ready: false, reason: 'start the members that still have their data' });
});
