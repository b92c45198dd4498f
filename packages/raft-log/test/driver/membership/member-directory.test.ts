import { silentLogger } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { findOwnAddressCorrection } from '../../../src/driver/membership/automatic-changes.ts';
import { logConfiguredDifferences } from '../../../src/driver/membership/configured-differences.ts';
import { MemberDirectory } from '../../../src/driver/membership/member-directory.ts';
import { configurationOf } from '../../../src/node/index.ts';
import type { RaftStatus, Standing } from '../../../src/node/index.ts';
import { ManualClock } from '../storage/harness.ts';

const [a, b, c] = ['a', 'b', 'c'].map((name) => name as NodeId) as [NodeId, NodeId, NodeId];

function statusOf(standing: Standing): RaftStatus {
  const configuration = { index: 0, configuration: configurationOf([a, b]) };
  return {
    id: c,
    role: 'follower',
    term: 1,
    leader: a,
    standing,
    commitIndex: 1,
    lastIndex: 1,
    persistedIndex: 1,
    configuration,
    configurationCommitted: true,
    peers: [],
  };
}

const d = 'd' as NodeId;

t.test('a returning member learns of new peers from a configuration that still contains it', (t) => {
  const membership = membershipOfC([a, b, c]);
  const now = { ...configurationOf([a, d]), addresses: { d: 'd:7000' } };
  membership.noteAnnouncement(now, a);
  t.notOk(membership.peers.has(d), 'a configuration without this node is ignored');
  membership.noteAnnouncement({ ...now, voters: [a, c, d] }, a);
  t.same(membership.peers.get(d), { host: 'd', port: 7000 });
  t.end();
});

function membershipOfC(members: readonly NodeId[] = [a, b]): MemberDirectory {
  const membership = new MemberDirectory(
    { node: c, configured: [], listens: true },
    { clock: new ManualClock(), log: silentLogger, setPeers: () => {} },
  );
  membership.use(configurationOf(members));
  return membership;
}

t.test('a joining node with a snapshot from before its addition does not count as removed', (t) => {
  const joining = membershipOfC();
  joining.tick(statusOf('abstaining'));
  t.equal(joining.removed, false);
  const voted = membershipOfC();
  voted.tick(statusOf('voter'));
  t.equal(voted.removed, true, 'a node that had a vote was a member');
  t.end();
});

t.test('the other members with records are split into holders and witnesses', (t) => {
  const membership = membershipOfC([a, b, c]);
  membership.use({ ...configurationOf([a, b, c]), learners: [d], witnesses: [b] });
  t.same([membership.stateHolders, membership.witnesses], [[a, d], [b]]);
  membership.use({ ...configurationOf([a, b, c]), witnesses: [c] });
  t.same([membership.stateHolders, membership.witnesses], [[a, b], []], 'this node is not listed');
  t.end();
});

t.test('a single member replaces its own address in the log by the configured one', (t) => {
  const address = { host: '10.0.0.1', port: 61_619 };
  const changeOf = (voters: readonly NodeId[], addressInLog: string, listens = true): unknown => {
    const ports = { clock: new ManualClock(), log: silentLogger, setPeers: () => {} };
    const membership = new MemberDirectory({ node: a, configured: [{ id: a, address }], listens }, ports);
    const configuration = { ...configurationOf(voters), addresses: { a: addressInLog } };
    return findOwnAddressCorrection(membership, { ...statusOf('voter'), configuration: { index: 1, configuration } });
  };
  t.same(changeOf([a], '127.0.0.1:1'), { addresses: { a: '10.0.0.1:61619' } });
  t.equal(changeOf([a], '10.0.0.1:61619'), null);
  t.equal(changeOf([a, b], '127.0.0.1:1'), null, 'other members already use the address in the log');
  t.equal(changeOf([a], '127.0.0.1:1', false), null, 'a node that does not listen needs no address');
  t.end();
});

t.test('a different configured address is reported only if other members use the one in the log', (t) => {
  const warningsOf = (voters: readonly NodeId[]): readonly string[] => {
    const warnings: string[] = [];
    const log = { ...silentLogger, warn: (text: string) => void warnings.push(text) };
    const configured = [{ id: a, address: { host: '10.0.0.1', port: 61_619 } }];
    const ports = { clock: new ManualClock(), log, setPeers: () => {} };
    const membership = new MemberDirectory({ node: a, configured, listens: false }, ports);
    membership.use({ ...configurationOf(voters), addresses: { a: '127.0.0.1:1', b: '127.0.0.1:2' } });
    logConfiguredDifferences(membership, log);
    return warnings;
  };
  t.same(warningsOf([a]), []);
  t.match(warningsOf([a, b]), [/^the configuration gives node a the address 10\.0\.0\.1:61619, but the cluster uses /]);
  t.end();
});
