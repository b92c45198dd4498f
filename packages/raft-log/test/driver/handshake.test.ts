import { encodeText } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { AcceptHandshake, DialHandshake, makeProof } from '../../src/driver/peers/handshake.ts';
import type { HandshakeOutcome } from '../../src/driver/peers/handshake.ts';
import { encodeHello, encodeProof, parseHandshakeFrame } from '../../src/driver/peers/peer-hello.ts';
import type { PeerHello, LocalIdentity } from '../../src/driver/peers/peer-hello.ts';

const identity = (node: string): LocalIdentity => ({
  broker: 'east',
  node: node as NodeId,
  clusterId: null,
  state: 'blank',
  incarnation: `${node}1`,
  about: '',
  levels: { min: 1, max: 2 },
  level: 1,
  witness: false,
  run: `${node}-run`,
});
const nonce = (fill: number): Uint8Array => new Uint8Array(16).fill(fill);
const secret = encodeText('s');
const acceptAll = (): null => null;
const kind = 'raft' as const;
const hello: PeerHello = { ...identity('a'), kind, nonce: nonce(1) };
const body = (frame: Uint8Array | undefined): Uint8Array => (frame ?? new Uint8Array(4)).subarray(4);

function refusalOf(outcome: HandshakeOutcome | null): string | null {
  return outcome?.type === 'refused' ? outcome.refusal.code : null;
}

t.test('a handshake tells each side the identity of the other one', async (t) => {
  const dialler = new DialHandshake(identity('a'), kind, secret, nonce(1), acceptAll);
  const acceptor = new AcceptHandshake(identity('b'), secret, nonce(2), acceptAll);
  const answer = acceptor.step(body(dialler.opening[0]));
  const proof = dialler.step(body(answer.send[0]));
  t.same([answer.outcome, proof.outcome], [null, null]);
  const accepted = acceptor.step(body(proof.send[0]));
  t.match(accepted.outcome, { type: 'accepted', hello: { node: 'a', broker: 'east', kind: 'raft' } });
  t.match(dialler.step(body(accepted.send[0])).outcome, { type: 'accepted', hello: { node: 'b' } });
});

t.test('the acceptor accepts only a proof that the dialler made with the secret for this connection', async (t) => {
  const opened = (): { acceptor: AcceptHandshake; answer: Uint8Array } => {
    const acceptor = new AcceptHandshake(identity('b'), secret, nonce(2), acceptAll);
    return { acceptor, answer: body(acceptor.step(encodeHello(hello)).send[0]) };
  };
  const { answer } = opened();
  const parsed = parseHandshakeFrame(answer);
  const given = parsed?.type === 'answer' ? parsed : null;
  const signed = given?.signed ?? new Uint8Array(0);
  const otherHello = encodeHello({ ...hello, nonce: nonce(9) });
  const forged: [string, Uint8Array][] = [
    ['an empty proof', new Uint8Array(0)],
    ['a proof of zeros', new Uint8Array(32)],
    ["the acceptor's own proof", given?.proof ?? new Uint8Array(0)],
    ['a proof with another secret', makeProof(encodeText('t'), 'dialler', encodeHello(hello), signed)],
    ['a proof for another connection', makeProof(secret, 'dialler', otherHello, signed)],
  ];
  for (const [name, proof] of forged) {
    const { acceptor } = opened();
    t.equal(refusalOf(acceptor.step(encodeProof(proof)).outcome), 'secret', name);
  }
  const right = makeProof(secret, 'dialler', encodeHello(hello), signed);
  t.equal(opened().acceptor.step(encodeProof(right)).outcome?.type, 'accepted');
});

t.test('the dialler sends no proof to an acceptor without the secret', async (t) => {
  for (const other of [null, encodeText('t')]) {
    const dialler = new DialHandshake(identity('a'), kind, secret, nonce(1), acceptAll);
    const impostor = new AcceptHandshake(identity('b'), other, nonce(2), acceptAll);
    const step = dialler.step(body(impostor.step(body(dialler.opening[0])).send[0]));
    t.equal(refusalOf(step.outcome), 'secret');
    t.same(step.send, []);
  }
});

t.test('the acceptor validates a hello only after a valid proof', async (t) => {
  let validations = 0;
  const validate = (): { code: 'broker'; text: string } => {
    validations += 1;
    return { code: 'broker', text: 'not ours' };
  };
  const acceptor = new AcceptHandshake(identity('b'), secret, nonce(2), validate);
  acceptor.step(encodeHello(hello));
  t.equal(refusalOf(acceptor.step(encodeProof(new Uint8Array(32))).outcome), 'secret');
  t.equal(validations, 0);
});

t.test('a hello of another protocol version is refused with both version numbers', async (t) => {
  const bytes = Uint8Array.from(encodeHello(hello));
  bytes[6] = 3;
  const acceptor = new AcceptHandshake(identity('b'), secret, nonce(2), acceptAll);
  const step = acceptor.step(bytes.subarray(0, 20));
  t.match(step.outcome, { refusal: { code: 'version', text: /version 3 of the peer protocol, this node version 2/ } });
  const dialler = new DialHandshake(identity('a'), kind, secret, nonce(1), acceptAll);
  t.match(dialler.step(body(step.send[0])).outcome, { refusal: { code: 'version' }, byPeer: true });
});

t.test('a hello of the first layout is refused with the two ways to upgrade', async (t) => {
  const bytes = Uint8Array.from(encodeHello(hello));
  bytes[6] = 1;
  const step = new AcceptHandshake(identity('b'), secret, nonce(2), acceptAll).step(bytes);
  t.match(parseHandshakeFrame(body(step.send[0])), {
    refusal: { text: /run 0\.11\.0 on all nodes.* Or stop all nodes.* goes on alone$/ },
  });
});

t.test('the hello contains the feature levels, and additional fields at its end are ignored', async (t) => {
  const bytes = encodeHello({ ...hello, levels: { min: 2, max: 9 }, level: 3, witness: true });
  const longer = Uint8Array.from([...bytes.subarray(0, -1), 3, 7, 7, 7]);
  t.match(parseHandshakeFrame(longer), {
    hello: { levels: { min: 2, max: 9 }, level: 3, witness: true, run: 'a-run' },
  });
  const impossible = encodeHello({ ...hello, levels: { min: 3, max: 2 } });
  t.equal(parseHandshakeFrame(impossible), null);
});
