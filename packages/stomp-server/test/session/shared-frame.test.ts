import t from 'tap';
import { FrameWriter } from '../../src/codec/index.ts';
import { writeMessageFrame } from '../../src/session/deliveries/message-frame.ts';
import { writeSharedFrame } from '../../src/session/deliveries/shared-frame.ts';
import { delivery, SessionBench } from './support.ts';
import type { Effect } from '@lockstep/core';
import type { SessionId } from '@lockstep/kernel';
import type { StompVersion } from '../../src/codec/index.ts';

type Delivery = Extract<Effect, { type: 'deliver' }>;

const published = (body: string): Delivery =>
  delivery('s' as SessionId, { volatileId: 'v1-1', destination: '/topic/t', body }) as Delivery;

const usual = {
  delivery: published('one'),
  id: 'sub:0',
  ackId: null as string | null,
  destination: '/topic/t',
  version: '1.2' as StompVersion,
  frameEnd: 'nul' as 'nul' | 'nul-lf',
};

/** Writes the MESSAGE between two other frames. */
function written(write: typeof writeSharedFrame, subscriber: typeof usual): readonly (readonly Uint8Array[])[] {
  const writer = new FrameWriter(subscriber);
  writer.version = subscriber.version;
  writer.receipt('before');
  write(writer, subscriber.delivery, 'v1-1', subscriber.id, subscriber.ackId, subscriber.destination);
  writer.heartBeat();
  const { pendingBytes } = writer;
  const messages = subscriber.frameEnd === 'nul' ? writer.takeMessages() : [writer.take()];
  t.equal(Buffer.concat(messages.flat()).length, pendingBytes);
  return messages;
}

function textOf(messages: readonly (readonly Uint8Array[])[]): readonly string[] {
  return messages.map((chunks) => Buffer.concat(chunks).toString());
}

t.test('a subscriber that differs from the ones before gets its own frame', async (t) => {
  const differences: readonly Partial<typeof usual>[] = [
    { delivery: published('two') },
    { delivery: published('x'.repeat(20_000)) },
    { delivery: { ...usual.delivery, redelivered: true } },
    { delivery: { ...usual.delivery, deliveryCount: 2 } },
    { delivery: { ...usual.delivery, isGap: true } },
    { id: 'sub:1' },
    { ackId: 'v1-1' },
    { destination: '/exchange/e/t' },
    { version: '1.0' },
    { frameEnd: 'nul-lf' },
  ];
  for (const difference of differences) {
    const other = { ...usual, ...difference };
    const subscribers = [usual, usual, usual, other, other, other];
    t.same(
      subscribers.map((one) => textOf(written(writeSharedFrame, one))),
      subscribers.map((one) => textOf(written(writeMessageFrame, one))),
    );
  }
});

t.test('each subscriber of a message with a duplicate-id gets its own lockstep-copy-of', async (t) => {
  for (const settings of [
    { attributes: { duplicateId: 'k' } },
    { schedulePosition: 7, headerBlock: 'duplicate-id:k\n' },
  ]) {
    const first = delivery('s' as SessionId, { volatileId: 'v1-1', destination: '/topic/t', ...settings }) as Delivery;
    const copies = ['a', 'b', 'c', 'd'].map((session) => {
      const subscriber = { ...usual, delivery: { ...first, session: session as SessionId } };
      return /\nlockstep-copy-of:v1-1-(\w)-/.exec(textOf(written(writeSharedFrame, subscriber))[1]!)?.[1];
    });
    t.same(copies, ['a', 'b', 'c', 'd']);
  }
});

t.test('WebSocket subscribers that need the same frame share its bytes', async (t) => {
  const [, second, third] = [1, 2, 3].map(() => written(writeSharedFrame, usual)[1]![0]);
  t.equal(second, third);
});

t.test('sessions encode a topic message twice, however many they are', async (t) => {
  const effect = published('one');
  let encodings = 0;
  const { headerBlock } = effect.message;
  Object.defineProperty(effect.message, 'headerBlock', { get: () => (encodings++, headerBlock) });
  for (let i = 0; i < 5; i++) {
    const bench = SessionBench.connected('1.2').client('SUBSCRIBE', { id: 'sub-0', destination: '/topic/t' });
    bench.session.handleEffect(effect);
    t.match(bench.written(), [/^MESSAGE\nmessage-id:v1-1\nsubscription:sub-0\n[^]*\n\none$/]);
  }
  t.equal(encodings, 2);
});
