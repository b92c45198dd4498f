import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import type { History } from '../../../src/driver/history.ts';
import { supportedLevels } from '../../../src/driver/levels.ts';
import { judgeMeeting } from '../../../src/driver/meetings/judge-meeting.ts';
import type { HelloMeeting, OwnSide, MeetingVerdict } from '../../../src/driver/meetings/types.ts';
import { encodeHello, nonceBytes, parseHandshakeFrame } from '../../../src/driver/peers/peer-hello.ts';
import type { NodeCondition, PeerHello } from '../../../src/driver/peers/peer-hello.ts';
import { formersMax } from '../../../src/driver/standby/takeover-notice.ts';
import { plainSide } from './own-side.ts';

const [a, b, c, d] = ['a', 'b', 'c', 'd'] as [NodeId, NodeId, NodeId, NodeId];

/** `condition` null: the node runs version 0.6. */
function helloOf(node: NodeId, clusterId: string | null, condition: Partial<NodeCondition> | null = {}): PeerHello {
  const unused = { broker: 'east', incarnation: '', about: '', level: 1, witness: false, run: '' };
  const state = clusterId === null ? 'blank' : 'founded';
  const nonce = new Uint8Array(nonceBytes);
  const hello = { ...unused, node, clusterId, state, nonce, kind: 'raft', levels: supportedLevels } as const;
  if (condition === null) return hello;
  return { ...hello, condition: { role: 'leaderless', restore: 'none', isStandby: false, ...condition } };
}

const upTo = (index: number, term = 3): History => ({ last: { index, term }, starts: [] });

/** Node b of the cluster x, with the committed configuration of entry 20. */
const member: OwnSide = {
  ...plainSide(helloOf(b, 'x')),
  configurationIndex: 20,
  members: [a, b, c],
  history: upTo(25),
  term: 3,
};

function meet(own: OwnSide, type: HelloMeeting['type'], hello: PeerHello): MeetingVerdict {
  return judgeMeeting(own, { type, hello, expected: null, isPeer: false });
}

const effectsOf = ({ effects }: MeetingVerdict): string => effects.map(({ type }) => type).join();

t.test('only a member with a committed configuration claims a removal', async (t) => {
  const codeOf = (own: Partial<OwnSide>): unknown => meet({ ...member, ...own }, 'call', helloOf(d, 'x')).refusal?.code;
  t.equal(codeOf({}), 'removed');
  t.equal(codeOf({ members: [a, c] }), 'node', 'a removed node');
  t.equal(codeOf({ history: upTo(19) }), 'node', 'before the commit');
  t.equal(codeOf({ hasCaughtUp: false }), 'node', 'a node that passes old configurations');
});

t.test('a removal is believed only from a later configuration', async (t) => {
  const believes = (own: Partial<OwnSide>, condition: Partial<NodeCondition> | null, history: History): boolean => {
    const meeting = { type: 'refusal', hello: helloOf(a, 'x', condition), history } as const;
    const [effect] = judgeMeeting({ ...member, ...own }, meeting).effects;
    return effect?.type === 'noteRefusal' && effect.isBelieved;
  };
  const learner = { hasCaughtUp: false, term: 4 };
  t.ok(believes({}, {}, upTo(30)));
  t.notOk(believes({}, {}, upTo(19)), 'a stale member');
  t.notOk(believes({}, { role: 'leader' }, upTo(19, 2)), 'a deposed leader');
  t.notOk(believes(learner, { role: 'follower' }, upTo(30, 4)), 'the addition may be later');
  t.notOk(believes(learner, { role: 'leader' }, upTo(30)));
  t.ok(believes(learner, { role: 'leader' }, upTo(30, 4)));
  t.notOk(believes({}, {}, upTo(30, 2)), 'a contradicting history');
  t.ok(believes({}, { role: 'leader' }, upTo(30, 2)));
});

t.test('silence ends the hold of a voter without a leader, and no other', async (t) => {
  const holds = [{}, { role: 'follower' } as const, { isStandby: true }, null].flatMap(
    (condition) => meet(plainSide(helloOf(b, null)), 'call', helloOf(a, 'x', condition)).effects,
  );
  t.same(
    holds,
    [true, false, false, false].map((endsWithSilence) => ({ type: 'holdFounding', endsWithSilence })),
  );
});

t.test('a node without a leader and current members hears a caller that has both', async (t) => {
  const caller = { ...helloOf(d, 'x', { role: 'follower' }), level: 2 };
  const empty = plainSide(helloOf(b, null));
  const catchingUp = { ...member, hasCaughtUp: false };
  const hears = (own: OwnSide, hello: Partial<PeerHello> = {}): boolean =>
    meet(own, 'call', { ...caller, ...hello }).refusal === null;
  t.ok(hears(empty));
  t.equal(effectsOf(meet(empty, 'call', caller)), 'holdFounding');
  t.ok(hears(catchingUp));
  t.notOk(hears(member), 'a voter refuses removed nodes');
  t.notOk(hears({ ...catchingUp, local: helloOf(b, 'x', { role: 'follower' }) }), 'its leader announces the members');
  t.notOk(hears(catchingUp, { clusterId: 'y' }), 'another cluster');
  t.notOk(hears(empty, { ...helloOf(d, 'x'), level: 2 }), 'the rest of a lost cluster');
  t.notOk(hears(empty, { kind: 'sessions' }), 'a greeting');
  t.notOk(hears(empty, { node: b }), 'its own id');
  t.notOk(hears(empty, { level: 1 }), 'a log without configurations');
});

t.test('only another restore closes a waiting node', async (t) => {
  const waiting = { ...plainSide(helloOf(b, 'y', { restore: 'waiting' })), formerClusters: ['x'] };
  const ask = (hello: PeerHello): string => effectsOf(meet(waiting, 'inquiry', hello));
  t.equal(ask(helloOf(a, 'z', { restore: 'waiting' })), 'stayClosed');
  t.equal(ask(helloOf(c, 'z', { restore: 'waiting' })), 'askAgain');
  t.equal(ask(helloOf(c, 'z', { restore: 'open' })), 'stayClosed', 'also during its election');
  t.equal(ask(helloOf(a, 'z', { restore: 'closed' })), '');
  t.equal(ask(helloOf(a, 'x', { restore: 'open' })), '', 'the rest of the lost cluster');
  t.equal(ask(helloOf(a, 'x', { role: 'leader' })), '');
  t.equal(ask(helloOf(a, 'z', null)), '');
  t.equal(effectsOf(meet(waiting, 'call', helloOf(a, 'z', { restore: 'open', role: 'leader' }))), '', 'a rehearsal');
});

t.test('a rehearsal only raises the alarm', async (t) => {
  const hello = helloOf(a, 'y', { restore: 'open', role: 'leader' });
  const rehearsal = { ...plainSide(hello), awaited: [b, c] };
  t.equal(effectsOf(meet(member, 'call', hello)), 'noteRival');
  t.ok(meet(rehearsal, 'inquiry', helloOf(b, 'x', { role: 'follower' })).refusal?.sendsProof);
  for (const other of [helloOf(b, null), helloOf(b, 'x'), helloOf(b, 'x', null)]) {
    const verdict = meet(rehearsal, 'inquiry', other);
    t.notOk(verdict.refusal!.sendsProof);
    t.notMatch(effectsOf(verdict), 'add');
  }
});

t.test('a hello has its condition after any notice', async (t) => {
  const clusterId = 'f'.repeat(32);
  const takeover = {
    number: 9,
    clusterId,
    formers: Array.from({ length: formersMax }, () => ({ clusterId, position: 1 })),
  };
  for (const notice of [{}, { takeover }, { replaces: { clusterId, address: 'a:1' } }]) {
    const hello = { ...helloOf(a, 'x', { role: 'leader', restore: 'open', isStandby: true }), ...notice };
    t.same(parseHandshakeFrame(encodeHello(hello)), { type: 'hello', hello });
  }
});
