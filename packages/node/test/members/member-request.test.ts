import type { NodeId } from '@lockstep/kernel';
import { configurationOf } from '@lockstep/raft-log';
import type { LogMemberStatus, MemberRole, RaftStatus } from '@lockstep/raft-log';
import t from 'tap';

import { membershipChange } from '../../src/members/member-request.ts';

const id = (name: string): NodeId => name as NodeId;
const member = (name: string, port: number, part: MemberRole = 'voter'): LogMemberStatus => ({
  id: id(name),
  address: { host: '127.0.0.1', port },
  part,
  reachable: true,
  alive: true,
  standing: 'voter',
  matchIndex: 1,
  lag: 0,
});
const members = { members: [member('a', 1), member('b', 2), member('w', 3, 'witness')], raft: null };
const add = (name: string, host: string, port: number, witness = false) =>
  ({ type: 'add', id: id(name), address: { host, port }, witness }) as const;

t.test('requests to add, remove and promote members become changes of the configuration', (t) => {
  t.strictSame(membershipChange(add('d', '127.0.0.1', 4), members, false), {
    add: [{ id: 'd', role: 'voter', witness: false, address: '127.0.0.1:4' }],
  });
  t.strictSame(membershipChange(add('d', '10.0.0.4', 4, true), members, true), {
    add: [{ id: 'd', role: 'voter', witness: true, address: '10.0.0.4:4' }],
  });
  t.strictSame(membershipChange(add('b', '127.0.0.1', 9), members, false), { addresses: { b: '127.0.0.1:9' } });
  t.strictSame(membershipChange({ type: 'remove', id: id('a') }, members, false), { remove: ['a'] });
  t.strictSame(membershipChange({ type: 'promote', id: id('a') }, members, false), { promote: ['a'] });
  t.end();
});

t.test('a witness and a standby member keep their roles at a new address, with or without the option', (t) => {
  const status = { members: [...members.members, member('s', 5, 'standby')], raft: null };
  const moves = [add('w', '127.0.0.1', 9), add('w', '127.0.0.1', 9, true), add('s', '127.0.0.1', 9)];
  for (const move of [...moves, { ...add('s', '127.0.0.1', 9), standby: true }])
    t.strictSame(membershipChange(move, status, false), { addresses: { [move.id]: '127.0.0.1:9' } });
  t.end();
});

t.test('insecure, conflicting and redundant additions of members are refused', (t) => {
  const cases = [
    [add('d', '10.0.0.4', 4), /beyond loopback, .* cluster\.secretFile or cluster\.tls/],
    [add('d', '127.0.0.1', 2), /is already the address of node b/],
    [add('b', '127.0.0.1', 2), /node b is already a member, at 127\.0\.0\.1:2/],
    [add('b', '127.0.0.1', 9, true), /remove it first/],
    [{ ...add('w', '127.0.0.1', 9, true), standby: true }, /remove it first/],
  ] as const;
  for (const [change, reason] of cases) t.match(membershipChange(change, members, false), { why: 'refused', reason });
  t.end();
});

t.test('adding a member at an address that this node already uses updates the stored address', (t) => {
  const configuration = { ...configurationOf([id('a'), id('b')]), addresses: { a: '127.0.0.1:61619' } };
  const raft = { configuration: { index: 1, configuration } } as unknown as RaftStatus;
  t.strictSame(membershipChange(add('a', '127.0.0.1', 1), { ...members, raft }, false), {
    addresses: { a: '127.0.0.1:1' },
  });
  t.strictSame(membershipChange(add('b', '127.0.0.1', 2), { ...members, raft }, false), {
    addresses: { b: '127.0.0.1:2' },
  });
  t.match(membershipChange(add('a', '127.0.0.1', 61_619), { ...members, raft }, false), { why: 'refused' });
  t.end();
});
