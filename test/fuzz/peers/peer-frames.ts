import type { NodeId } from '@lockstep/kernel';
import { entryKind, makeEntry } from '@lockstep/raft-log/offline';
import { DialHandshake, encodeMessage } from '@lockstep/raft-log/trials';
import type { LocalIdentity, PeerMessage } from '@lockstep/raft-log/trials';
import type { SimRandom } from '@lockstep/testkit';

export const secret: Uint8Array = Buffer.from('the secret of the cluster');
export const firstPayload = 'entry ';
const [from, to] = ['b', 'a'] as [NodeId, NodeId];

export function identityOf(name: string): LocalIdentity {
  return {
    broker: 'east',
    node: name as NodeId,
    clusterId: 'x1',
    state: 'founded',
    incarnation: `${name}1`,
    about: '',
    levels: { min: 1, max: 2 },
    level: 2,
    witness: false,
    run: `${name} 1`,
  };
}

function drawMessage(random: SimRandom): PeerMessage {
  const count = (): number => random.pick([0, 1, random.below(100), 2 ** 32, Number.MAX_SAFE_INTEGER]);
  const raft = { from, to, term: count() };
  const bytes = random.bytes(random.below(200));
  const entries = Array.from({ length: random.below(4) }, (_, i) =>
    makeEntry(i + 1, 1, entryKind.command, Buffer.from(`${firstPayload}${i + 1}`.padEnd(random.below(300), '.'))),
  );
  const choices: readonly PeerMessage[] = [
    { type: 'append', ...raft, previousIndex: 0, previousTerm: 0, commitIndex: count(), entries },
    { type: 'append', ...raft, previousIndex: 0, previousTerm: 0, commitIndex: count(), entries },
    {
      type: 'heartbeat',
      ...raft,
      commitIndex: count(),
      round: count(),
      admitIndex: null,
      releasedIndex: count(),
      isNotice: random.chance(0.5),
    },
    { type: 'voteRequest', ...raft, lastIndex: count(), lastTerm: count(), transfer: random.chance(0.5) },
    { type: 'appendReply', ...raft, matchIndex: count(), reject: null, standing: 'voter' },
    {
      type: 'announce',
      state: 'founded',
      clusterId: random.pick(['x1', 'x1', 'x2']),
      configuration: bytes,
      history: [],
    },
    { type: 'prepare', clusterId: 'x1', witnesses: [from] },
    { type: 'snapshotOffer', term: count(), index: count(), snapshotTerm: count(), bytes: count() },
    { type: 'snapshotPiece', index: count(), offset: count(), bytes },
    { type: 'recordsWant', request: count(), from: count(), to: count(), bytesMax: count() },
    {
      type: 'records',
      request: count(),
      from: count(),
      next: count(),
      appliedIndex: count(),
      lacking: [count()],
      bytes,
      checksum: count(),
    },
    { type: 'ask', request: count(), body: bytes },
    { type: 'alive' },
  ];
  return random.pick(choices);
}

function damage(random: SimRandom, frame: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(frame);
  const at = random.below(copy.length);
  switch (random.below(6)) {
    case 0:
      return copy.subarray(0, at);
    case 1:
      return Buffer.concat([copy.subarray(0, at), random.bytes(1 + random.below(9)), copy.subarray(at)]);
    case 2:
      copy.set(random.bytes(Math.min(4, copy.length)), 0);
      return copy;
    case 3:
      return Buffer.concat([copy.subarray(0, at), copy]);
    default:
      copy[at] = copy[at]! ^ (1 << random.below(8));
      return copy;
  }
}

/** Returns the next bytes to send, given all bytes received so far; null at the end. */
export type PeerSource = (received: Uint8Array) => Uint8Array | null;

/** A member that authenticates itself, and then sends damaged frames or frames in the wrong order. */
export function memberSource(random: SimRandom): PeerSource {
  const kind = random.chance(0.9) ? 'raft' : 'sessions';
  const handshake = new DialHandshake(identityOf('b'), kind, secret, random.bytes(16), () => null);
  const damageRate = random.pick([0, 0, 0.05, 0.3]);
  let left = 3 + random.below(20);
  let step = 0;
  return (received) => {
    if (left-- === 0) return null;
    let frame: Uint8Array | undefined;
    if (step === 0) frame = handshake.opening[0];
    else if (step === 1 && received.length > 4) frame = handshake.step(received.subarray(4)).send[0];
    step++;
    frame ??= Buffer.concat(encodeMessage(drawMessage(random)));
    return random.chance(damageRate) ? damage(random, frame) : frame;
  };
}

function proofFrame(proof: Uint8Array): Uint8Array {
  return Buffer.concat([Buffer.from([0, 0, 0, 2 + proof.length, 3, proof.length]), proof]);
}

/** A program that does not know the secret. It repeats what it receives, and sends messages without waiting for permission. */
export function unauthenticatedSource(random: SimRandom): PeerSource {
  const handshake = new DialHandshake(identityOf('b'), 'raft', random.bytes(8), random.bytes(16), () => null);
  let left = 1 + random.below(8);
  let isFirst = true;
  return (received) => {
    if (left-- === 0) return null;
    const opening = handshake.opening[0]!;
    const proof = received.subarray(-32);
    const choices = [
      opening,
      received,
      proofFrame(proof),
      proofFrame(random.bytes(32)),
      Buffer.concat(encodeMessage(drawMessage(random))),
      random.bytes(random.below(100)),
    ];
    const frame = isFirst && random.chance(0.8) ? opening : random.pick(choices);
    isFirst = false;
    return frame.length > 0 && random.chance(0.2) ? damage(random, frame) : Uint8Array.from(frame);
  };
}
