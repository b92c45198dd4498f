import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { decodeMessage, encodeMessage } from '../../../src/driver/peers/message-codec.ts';
import type { PeerMessage } from '../../../src/driver/peers/messages.ts';
import { makeEntry, parseRecordsOrNull } from '../../../src/driver/storage/index.ts';

const from = 'a' as NodeId;
const to = 'b' as NodeId;
const header = { from, to, term: 9 };
const bytes = Buffer.of(7, 8);
const configuration = {
  voters: [from],
  votersOutgoing: [],
  votersNext: [from],
  learners: [],
  witnesses: [],
  addresses: {},
  level: 2,
};

/** Released versions read these bytes, so they must never change. */
const frames: readonly (readonly [hex: string, message: PeerMessage])[] = [
  ['0000000700059401090203', { type: 'preVoteRequest', ...header, lastIndex: 2, lastTerm: 3 }],
  ['000000060004930209c3', { type: 'preVoteReply', ...header, granted: true }],
  [
    '00000010000e950309cb427000000000000003c3',
    { type: 'voteRequest', ...header, lastIndex: 2 ** 40, lastTerm: 3, transfer: true },
  ],
  ['000000060004930409c2', { type: 'voteReply', ...header, granted: false }],
  [
    '0000002b000796050902030101220000009a1eaf750300000000000000040000000000000001010000000000000708',
    {
      type: 'append',
      ...header,
      previousIndex: 2,
      previousTerm: 3,
      commitIndex: 1,
      entries: [makeEntry(3, 4, 1, bytes)],
    },
  ],
  [
    '0000000f000d97060902a5766f746572c00000',
    { type: 'appendReply', ...header, matchIndex: 2, standing: 'voter', reject: null },
  ],
  [
    '00000014001297060902aa6162737461696e696e67030405',
    {
      type: 'appendReply',
      ...header,
      matchIndex: 2,
      standing: 'abstaining',
      reject: { previousIndex: 3, hintIndex: 4, hintTerm: 5 },
    },
  ],
  [
    '0000000900079607090203c005',
    { type: 'heartbeat', ...header, commitIndex: 2, round: 3, admitIndex: null, releasedIndex: 5, isNotice: false },
  ],
  [
    '0000000a00089707090203040501',
    { type: 'heartbeat', ...header, commitIndex: 2, round: 3, admitIndex: 4, releasedIndex: 5, isNotice: true },
  ],
  ['0000000c000a94080902a5766f746572', { type: 'heartbeatReply', ...header, round: 2, standing: 'voter' }],
  ['000000050003920909', { type: 'timeoutNow', ...header }],
  [
    '000000170015960a09020301c40d980191a1619091a16190909002',
    { type: 'shape', ...header, index: 2, shapeTerm: 3, configuration: { index: 1, configuration } },
  ],
  ['0000000400029114', { type: 'alive' }],
  [
    '0000001500139515a7666f756e646564a163c4020708920102',
    { type: 'announce', state: 'founded', clusterId: 'c', configuration: bytes, history: [1, 2] },
  ],
  ['0000000900079316a16391a162', { type: 'prepare', clusterId: 'c', witnesses: [to] }],
  ['0000000600049217a163', { type: 'prepared', clusterId: 'c' }],
  ['000000080006951801020304', { type: 'snapshotOffer', term: 1, index: 2, snapshotTerm: 3, bytes: 4 }],
  ['00000006000493190102', { type: 'snapshotWant', index: 1, offset: 2 }],
  ['000000080004931a01020708', { type: 'snapshotPiece', index: 1, offset: 2, bytes }],
  ['000000060004931b01c3', { type: 'snapshotDone', index: 1, installed: true }],
  ['000000080006951c01020304', { type: 'recordsWant', request: 1, from: 2, to: 3, bytesMax: 4 }],
  [
    '0000000d0009971d010203049105060708',
    { type: 'records', request: 1, from: 2, next: 3, appliedIndex: 4, lacking: [5], checksum: 6, bytes },
  ],
  ['000000050003921e01', { type: 'snapshotWorking', index: 1 }],
  ['000000070003921f010708', { type: 'ask', request: 1, body: bytes }],
  ['0000000700039220010708', { type: 'answer', request: 1, body: bytes }],
];

function decode(bodyHex: string): PeerMessage | null {
  return decodeMessage(Buffer.from(bodyHex, 'hex'), from, to, parseRecordsOrNull);
}

t.test('each message has its fixed bytes', async (t) => {
  for (const [hex, message] of frames) {
    t.equal(Buffer.concat(encodeMessage(message)).toString('hex'), hex, `writes ${message.type}`);
    t.same(decode(hex.slice(8)), message, `reads ${message.type}`);
  }
});

t.test('fields that older members do not send have defaults, and unknown ones are ignored', async (t) => {
  const heartbeat = { type: 'heartbeat', ...header, commitIndex: 2, round: 3, admitIndex: null };
  t.same(decode('00069507090203c0'), { ...heartbeat, releasedIndex: 0, isNotice: false });
  t.same(decode('00049216a163'), { type: 'prepare', clusterId: 'c', witnesses: [] });
  t.same(decode('000493090901'), { type: 'timeoutNow', ...header });
});

t.test('an invalid message is refused', async (t) => {
  t.equal(decode('00029109'), null, 'a missing field');
  t.equal(decode('00039209ff'), null, 'a negative number');
  t.equal(decode('000392090900'), null, 'raw bytes that no field takes');
  t.equal(decode('0003921309'), null, 'an unknown tag');
});
