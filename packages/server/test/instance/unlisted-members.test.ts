import type { NodeId } from '@lockstep/kernel';
import type { LogMemberStatus, MemberAddress, MemberRole } from '@lockstep/raft-log';
import t from 'tap';

import { unlistedMemberAlarms } from '../../src/instance/unlisted-members.ts';

type Member = LogMemberStatus & MemberAddress;

const member = (id: string, part: MemberRole = 'voter'): Member =>
  ({ id, part, address: { host: id, port: 1 } }) as Member;
const [a, b] = [member('a'), member('b')];

t.test('a node warns while its file would let it found a second broker', async (t) => {
  const status = { node: 'a' as NodeId, members: [a, b], removed: false };
  const alone = { members: [a], witness: false };
  t.match(unlistedMemberAlarms(alone, status), [{ code: 'members-unlisted', remedy: /--members a=a:1,b=b:1/ }]);
  t.same(unlistedMemberAlarms({ ...alone, members: [a, b] }, status), []);
  t.same(unlistedMemberAlarms(alone, { ...status, members: [a] }), [], 'a single node');
  t.same(unlistedMemberAlarms(alone, { ...status, members: [a, member('s', 'standby')] }), []);
  t.same(unlistedMemberAlarms(alone, { ...status, removed: true }), []);
  t.same(unlistedMemberAlarms({ ...alone, witness: true }, status), []);
});
