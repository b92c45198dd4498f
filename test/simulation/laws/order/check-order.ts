/**
 * A connection's frames take effect in their order. The steps send one frame after the other to `rome`. This check
 * repeats them at `paris` in bursts, without waiting, and compares the two brokers after each burst.
 */
import type { ClientCommand } from '@lockstep/stomp-server/codec';

import type { Backstage } from '../backstage.ts';
import { marksIn, shapeOf } from '../law-check.ts';
import type { LawCheck, Message, Peer, Scene, SentFrame } from '../law-check.ts';
import type { LawPeer } from '../law-peer.ts';
import type { BrokerName } from '../run.ts';

const rule = 'the frames of a connection take effect in their order';
const answersWaitMs = 2000;
const settleMs = 100;

interface Burst {
  /** In the original run, each of these frames has got its RECEIPT before the next one was sent. */
  readonly frames: readonly SentFrame[];
  readonly expected: readonly string[];
  /** The frame behind the burst, whose ERROR has ended the connection. */
  readonly refused: SentFrame | null;
}

export function checkOrder(scene: Scene, stage: Backstage): LawCheck {
  const bursts: Burst[] = [];
  let frames: SentFrame[] = [];
  let expected: readonly string[] = [];
  /** False after a frame has got no answer within its step, because the next frame may then have overtaken it. */
  let isSequential = true;
  const received = new Map<Peer, Message[]>();
  const endBurst = (refused: SentFrame | null): void => {
    if (frames.length > 0 || refused !== null) bursts.push({ frames, expected, refused });
    frames = [];
  };
  const describe = (broker: BrokerName): readonly string[] => {
    const peer = scene.peers.findLast((one) => one.broker === broker);
    stage.broker(broker).noteQueues();
    return [...describeQueues(scene, broker), ...(peer?.isOpen ? describeCopies(peer, received.get(peer)!) : [])];
  };
  return {
    received: (peer, frame) => void received.set(peer, [...(received.get(peer) ?? []), frame]),
    stepEnded({ kind }) {
      const peer = scene.peers.at(-1);
      if (!isSequential || peer === undefined) return;
      if (kind !== 'frame') return endBurst(null);
      const frame = peer.sent.at(-1)!;
      if (!peer.isOpen) return endBurst(frame);
      isSequential = received.get(peer)!.some((one) => isReceiptOf(frame, one));
      if (!isSequential) return;
      frames.push(frame);
      expected = describe('rome');
    },
    async act() {
      endBurst(null);
      for (const burst of bursts) {
        const peer = await stage.connect('burst', { ...scene.run.clients['ann1']!, broker: 'paris' });
        if (peer === null) return;
        const difference = (await playBurst(stage, peer, burst.frames)) ?? compare(burst, describe('paris'));
        if (difference !== null) return scene.report({ rule, shape: shapeOf(difference), detail: difference });
        if (burst.frames.length > 1) stage.count('burst');
        if (burst.refused === null) continue;
        await playBurst(stage, peer, [burst.refused]);
        peer.close();
        await stage.pass(settleMs);
      }
    },
  };
}

function isReceiptOf(frame: SentFrame, { command, headers }: Message): boolean {
  return command === 'RECEIPT' && headers['receipt-id'] === frame.headers['receipt'];
}

/** Returns why a frame has no RECEIPT; null: each has one. */
async function playBurst(stage: Backstage, peer: LawPeer, frames: readonly SentFrame[]): Promise<string | null> {
  for (const { command, headers, body } of frames) peer.send(command as ClientCommand, headers, body);
  const isAnswered = (): boolean => frames.every((frame) => peer.received.some((one) => isReceiptOf(frame, one)));
  await stage.world.simulation.runUntil(() => !peer.isOpen || isAnswered(), answersWaitMs);
  await stage.pass(settleMs);
  if (isAnswered()) return null;
  return `in a burst, a frame gets no RECEIPT: ${peer.received.at(-1)?.headers['message'] ?? 'no answer'}`;
}

function compare({ frames, expected }: Burst, actual: readonly string[]): string | null {
  const lacking = expected.find((line) => !actual.includes(line));
  const extra = actual.find((line) => !expected.includes(line));
  if (frames.length === 0 || (lacking ?? extra) === undefined) return null;
  return `after single frames: ${lacking ?? 'nothing'}; after a burst: ${extra ?? 'nothing'}`;
}

function describeQueues(scene: Scene, broker: BrokerName): readonly string[] {
  return [...(scene.queues(broker).after?.values() ?? [])].flatMap(({ name, declared, depth, consumers }) => {
    const statements = Object.entries(declared).map(
      ([kind, text]) => kind + text.replace(/,?(?:owner|position):[^,}]*/g, ''),
    );
    if (depth + consumers + statements.length === 0) return [];
    return `${name} has ${depth} messages, ${consumers} consumers and [${statements.toSorted().join()}]`;
  });
}

/**
 * Describes what the open subscriptions to a single topic, and the browsers, have received. Other subscriptions are
 * left out, because they share or return their messages.
 */
function describeCopies({ sent }: Peer, received: readonly Message[]): readonly string[] {
  return sent.flatMap((frame, index) => {
    const { id, destination = '', browser, ...others } = frame.headers;
    const isCopying = browser === 'true' || /^\/topic\/[\w.*#>]+$/.test(destination);
    if (
      frame.command !== 'SUBSCRIBE' ||
      !isCopying ||
      Object.keys(others).some((name) => !/^(?:ack|receipt)$/.test(name))
    )
      return [];
    const isLast = sent.every(({ headers }, later) => later <= index || headers['id'] !== id);
    // An id that is used again does not tell to which subscription a message belongs.
    const isFirst = sent.findIndex(({ headers }) => headers['id'] === id) === index;
    if (!isLast) return [];
    const from = isFirst ? 0 : Number(frame.headers['receipt']);
    const own = received.filter(({ headers }) => headers['subscription'] === id);
    const marks = marksIn(own.map(({ body }) => body).join()).filter((mark) => mark >= from);
    return `subscription ${id} to ${destination} has got [${marks.toSorted((one, other) => one - other).join()}]`;
  });
}
