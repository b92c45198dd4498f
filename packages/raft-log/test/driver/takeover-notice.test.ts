import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { encodeHello, parseHandshakeFrame } from '../../src/driver/peers/peer-hello.ts';
import type { PeerHello } from '../../src/driver/peers/peer-hello.ts';
import { formersMax, keptPosition, nextNotice, sharedPosition } from '../../src/driver/standby/takeover-notice.ts';
import type { TakeoverNotice } from '../../src/driver/standby/takeover-notice.ts';

const idOf = (number: number): string => String(number).padStart(32, '0');

function noticeAfter(takeovers: number): TakeoverNotice {
  const former = { clusterId: idOf(takeovers - 1), position: takeovers * 1e9 };
  return nextNotice(takeovers === 1 ? undefined : noticeAfter(takeovers - 1), former, idOf(takeovers));
}

t.test('the longest notice fits into a hello, and does not change its other fields', async (t) => {
  const hello: PeerHello = {
    broker: 'b',
    node: 'a' as NodeId,
    clusterId: idOf(9),
    state: 'founded',
    incarnation: 'i',
    about: '',
    levels: { min: 1, max: 5 },
    level: 5,
    witness: false,
    run: 'r',
    kind: 'raft',
    nonce: new Uint8Array(16),
  };
  const takeover = noticeAfter(9);
  t.equal(takeover.formers.length, formersMax);
  const [plain, extended] = [encodeHello(hello), encodeHello({ ...hello, takeover })];
  t.same(parseHandshakeFrame(extended), { type: 'hello', hello: { ...hello, takeover } });
  t.same(extended.subarray(0, plain.length - 1), plain.subarray(0, -1));
  t.equal(extended[plain.length - 1], extended.length - plain.length, 'older programs skip this many bytes');
  const named = { ...hello, takeover: { ...takeover, leader: { id: 'd' as NodeId, address: '[::1]:61619' } } };
  t.same(parseHandshakeFrame(encodeHello(named)), { type: 'hello', hello: named });
});

t.test('a notice replaces earlier clusters too, and tells a rival from a successor', async (t) => {
  const [first, second] = [noticeAfter(1), noticeAfter(2)];
  t.same(
    [0, 1, 2].map((number) => keptPosition(second, idOf(number))),
    [1e9, 2e9, null],
  );
  const rival = nextNotice(undefined, { clusterId: idOf(0), position: 7 }, 'rival');
  t.same(
    [first, second, rival].map((other) => sharedPosition(second, other)),
    [null, null, 7],
  );
});
