import { deepStrictEqual } from 'node:assert';

import { priorityMax } from '@lockstep/core';
import type { AdvisoryEvent, ConsumerAttributes, MasterMessage, MessageAttributes, NodeMessage } from '@lockstep/core';
import { NetworkReader } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import { FrameReader } from '@lockstep/raft-log';
import { concatBytes, fc } from '@lockstep/testkit';
import t from 'tap';

import { ChannelFrameWriter } from '../../src/channel/channel-frame-writer.ts';
import {
  readMasterMessage,
  readNodeMessage,
  writeHello,
  writeMasterMessage,
  writeNodeMessage,
} from '../../src/channel/message-codec.ts';

const natural = fc.oneof(
  fc.nat({ max: 300 }),
  fc.maxSafeNat(),
  fc.constantFrom(2 ** 28 - 1, 2 ** 28, 2 ** 35, Number.MAX_SAFE_INTEGER),
);
const text = fc.string({ unit: 'binary', maxLength: 40 });
/** Some of them are so long that the writer does not copy them. */
const bytes = fc.oneof(
  fc.uint8Array({ maxLength: 50 }),
  fc.nat({ max: 20_000 }).map((length) => new Uint8Array(length).fill(length)),
);
const naturals = fc.array(natural, { maxLength: 8 });
const consumerAttributes = objectOf<ConsumerAttributes>({
  priority: fc.integer(),
  exclusive: fc.boolean(),
  maxDeliveries: fc.option(fc.nat()),
  redeliveryDelayMs: fc.option(fc.nat()),
  redeliveryBackoff: fc.option(fc.nat().map((tenths) => tenths / 10)),
  selector: text,
  ackTimeoutMs: natural,
});
const subscription = {
  consumer: natural,
  destination: text.map((name) => `/${name}`),
  prefetchMessages: natural,
  prefetchBytes: natural,
  window: natural,
  attributes: fc.option(consumerAttributes),
  declaration: fc.constant(null),
};
const group = { consumer: natural, destination: text, positions: naturals };
const groups = fc.array(
  fc.oneof(
    objectOf({
      ...group,
      outcome: fc.constantFrom('ack' as const, 'requeue', 'dead-letter', 'discard', 'return', 'rollback'),
    }),
    objectOf({ ...group, outcome: fc.constant('delay' as const), delayMs: natural }),
  ),
  { maxLength: 4 },
);
const commands = fc.array(bytes, { maxLength: 5 });
const sent = fc.array(fc.tuple(bytes, natural), { maxLength: 5 }).map((rows) => ({
  commands: rows.map(([command]) => command),
  sessions: rows.map(([, session]) => session),
}));
const interest = { topic: text.filter((topic) => topic !== ''), consumers: natural };
const selective = { ...interest, selectors: fc.array(text, { maxLength: 3 }) };
const topics = fc.array(fc.oneof(objectOf(interest), objectOf(selective)), { maxLength: 3 });
const attributes = objectOf<MessageAttributes>({
  priority: fc.option(fc.nat({ max: priorityMax })),
  expiresAtMs: natural,
  ttlMs: fc.constant(0),
  group: text,
  groupSequence: fc.integer(),
  duplicateId: text,
  persistence: fc.constantFrom('yes', 'no', 'unsaid'),
  schedule: fc.option(objectOf({ delayMs: natural, periodMs: natural, repeat: natural, cron: text })),
});
const published = {
  number: natural,
  stored: natural,
  destination: text,
  timestampMs: fc.double({ noNaN: true }),
  message: objectOf({
    envelope: fc.nat({ max: 255 }),
    headerBlock: bytes,
    body: bytes,
    attributes: fc.option(attributes),
  }),
};

function objectOf<Fields>(fields: { [Key in keyof Fields]: fc.Arbitrary<Fields[Key]> }): fc.Arbitrary<Fields> {
  return fc.record(fields, { noNullPrototype: true });
}

function typed<Type extends string>(type: Type): fc.Arbitrary<Type> {
  return fc.constant(type);
}

const nodeMessage: fc.Arbitrary<NodeMessage> = fc.oneof(
  objectOf({ type: typed('open'), run: text }),
  objectOf({
    type: typed('attach'),
    epoch: natural,
    attachedAt: natural,
    consumers: fc.array(objectOf({ ...subscription, held: naturals }), { maxLength: 4 }),
    topics,
  }),
  fc
    .tuple(natural, natural, sent)
    .map(([number, lastCompleted, columns]) => ({ type: 'propose' as const, number, lastCompleted, ...columns })),
  objectOf({ type: typed('settle'), number: natural, groups, canWait: fc.boolean() }),
  objectOf({
    type: typed('commit'),
    number: natural,
    session: natural,
    sender: text,
    lastCompleted: natural,
    commands,
    groups,
  }),
  objectOf({ type: typed('subscribe'), ...subscription }),
  objectOf({ type: typed('unsubscribe'), consumer: natural }),
  objectOf({ type: typed('ownerConnected'), consumer: natural }),
  objectOf({ type: typed('interest'), ...interest }),
  objectOf({ type: typed('interest'), ...selective }),
  objectOf({ type: typed('release'), consumer: natural, positions: naturals }),
  objectOf({ type: typed('withdraw'), consumer: natural, positions: naturals }),
  objectOf({ type: typed('publish'), from: natural, sender: text, ...published }),
  objectOf({ type: typed('unbind'), number: natural, queue: text }),
  objectOf({ type: typed('sync'), number: natural }),
  objectOf({ type: typed('expedite') }),
  objectOf({ type: typed('askAccepted') }),
  objectOf({ type: typed('pressure'), freezesWindows: fc.boolean(), refusesConsumers: fc.boolean() }),
  objectOf({ type: typed('drain'), consumer: natural, held: naturals }),
  objectOf({ type: typed('drainWorker'), consumer: natural, held: naturals }),
  objectOf({ type: typed('drainUnseen'), consumer: natural, held: naturals }),
  objectOf({ type: typed('keep'), consumer: natural, positions: naturals }),
  objectOf({ type: typed('giveBack'), consumer: natural, position: natural }),
  objectOf({ type: typed('grant'), pull: natural }),
  objectOf({ type: typed('endGrant'), pull: natural }),
  objectOf({ type: typed('settledLate'), consumer: natural }),
  objectOf({ type: typed('refusalsConfirmed'), number: natural }),
  objectOf({ type: typed('refusedSession'), session: natural }),
  objectOf({ type: typed('receipted'), session: natural, number: natural }),
  objectOf({ type: typed('confirmed'), number: natural }),
  objectOf({
    type: typed('advisoryEvent'),
    event: objectOf<AdvisoryEvent>({
      kind: fc.constantFrom('Consumer', 'FULL'),
      destination: fc.option(text),
      details: fc.dictionary(text, fc.oneof(text, fc.integer(), fc.boolean(), fc.constant(null)), {
        noNullPrototype: true,
      }),
    }),
  }),
  objectOf({
    type: typed('undeliverable'),
    consumer: natural,
    position: natural.map((position) => position as LogPosition),
    size: natural,
  }),
);

const refusal = objectOf({
  code: fc.constantFrom(
    'store-full' as const,
    'overloaded',
    'no-such-message',
    'too-large',
    'bad-destination',
    'behind-refused',
  ),
  message: text,
});
const columns = fc.array(fc.tuple(natural, natural, natural, natural), { maxLength: 20 }).map((rows) => ({
  consumers: rows.map(([consumer]) => consumer),
  positions: rows.map(([, position]) => position),
  sizes: rows.map(([, , size]) => size),
  counts: rows.map(([, , , count]) => count),
}));

const masterMessage: fc.Arbitrary<MasterMessage> = fc.oneof(
  objectOf({
    type: typed('attached'),
    applied: natural,
    number: natural,
    windowBytes: fc.oneof(natural, fc.constant(Infinity)),
    leaseExpired: fc.boolean(),
    timeMs: natural,
  }),
  objectOf({ type: typed('stale') }),
  objectOf({ type: typed('time'), timeMs: natural }),
  objectOf({ type: typed('subscribed'), consumer: natural, refusal: fc.option(refusal) }),
  objectOf({ type: typed('unsubscribed'), consumer: natural }),
  objectOf({ type: typed('contested'), consumer: natural }),
  objectOf({ type: typed('revoked'), consumer: natural, applied: natural }),
  objectOf({ type: typed('interested'), topic: text }),
  objectOf({ type: typed('accepted'), number: natural }),
  objectOf({ type: typed('confirmRefusals'), number: natural }),
  objectOf({ type: typed('confirm'), number: natural, applied: natural }),
  objectOf({ type: typed('synced'), number: natural, applied: natural }),
  fc.tuple(natural, columns).map(([applied, rows]) => ({ type: 'deliver' as const, applied, ...rows })),
  objectOf({ type: typed('publish'), epoch: natural, ...published }),
  objectOf({ type: typed('published'), number: natural, refusal: fc.option(refusal) }),
  objectOf({ type: typed('unbound'), number: natural, refusal: fc.option(refusal) }),
  objectOf({ type: typed('advised'), on: fc.boolean() }),
  objectOf({ type: typed('window'), bytes: natural, reason: text }),
);

/** Returns the frames that a reader finds in a stream that arrives in pieces, cut at the given places. */
function frames(chunks: readonly Uint8Array[], cuts: readonly number[]): Uint8Array[] {
  const stream = concatBytes([...chunks]);
  const reader = new FrameReader(1024 * 1024);
  const found: Uint8Array[] = [];
  const places = [...new Set([0, ...cuts.map((cut) => cut % (stream.length + 1)), stream.length])].toSorted(
    (a, b) => a - b,
  );
  for (const [i, from] of places.entries()) {
    reader.push(stream.subarray(from, places[i + 1] ?? stream.length));
    for (let frame = reader.next(); frame !== null; frame = reader.next()) {
      if (frame === 'too-large') throw new Error('too large');
      found.push(frame);
    }
  }
  return found;
}

const cuts = fc.array(fc.nat(), { maxLength: 6 });

t.test('messages of nodes are decoded unchanged, however the stream is split', async (t) => {
  await fc.assert(
    fc.property(fc.array(nodeMessage, { maxLength: 6 }), cuts, (messages, places) => {
      const out = new ChannelFrameWriter();
      for (const message of messages) writeNodeMessage(out, message);
      const read = frames(out.take(), places).map((frame) => readNodeMessage(new NetworkReader(frame)));
      deepStrictEqual(read, messages);
    }),
  );
  t.pass();
});

t.test('messages of the master are decoded unchanged, however the stream is split', async (t) => {
  await fc.assert(
    fc.property(fc.array(masterMessage, { maxLength: 6 }), cuts, (messages, places) => {
      const out = new ChannelFrameWriter();
      for (const message of messages) writeMasterMessage(out, message);
      const read = frames(out.take(), places).map((frame) => readMasterMessage(new NetworkReader(frame)));
      deepStrictEqual(read, messages);
    }),
  );
  t.pass();
});

t.test('a frame writer does not modify chunks that it has returned', async (t) => {
  const out = new ChannelFrameWriter();
  const taken: [before: Uint8Array, chunk: Uint8Array][] = [];
  for (let i = 0; i < 30; i++) {
    const commands = [new Uint8Array(3000).fill(i)];
    writeNodeMessage(out, { type: 'propose', number: i, lastCompleted: 0, commands, sessions: [1] });
    for (const chunk of out.take()) taken.push([chunk.slice(), chunk]);
  }
  for (const [before, chunk] of taken) t.strictSame(chunk, before);
});

t.test('truncated and overlong frames decode to null, and random bytes cause no exception', async (t) => {
  const hello = new ChannelFrameWriter();
  writeHello(hello, { node: 'a', run: 'r' });
  const [helloFrame] = frames(hello.take(), []);
  t.strictSame(readNodeMessage(new NetworkReader(helloFrame!)), { type: 'hello', node: 'a', run: 'r' });
  t.equal(readNodeMessage(new NetworkReader(Uint8Array.of(1, 9, 1, 65, 1, 65))), null, 'a hello of another version');
  const uneven = new ChannelFrameWriter();
  writeNodeMessage(uneven, { type: 'propose', number: 1, lastCompleted: 0, commands: [], sessions: [1] });
  t.equal(readNodeMessage(new NetworkReader(frames(uneven.take(), [])[0]!)), null, 'columns of different lengths');
  await fc.assert(
    fc.property(nodeMessage, masterMessage, fc.nat(), fc.nat({ max: 255 }), (fromNode, fromMaster, cut, byte) => {
      const out = new ChannelFrameWriter();
      writeNodeMessage(out, fromNode);
      writeMasterMessage(out, fromMaster);
      const [first, second] = frames(out.take(), []);
      for (const [frame, read] of [
        [first!, readNodeMessage],
        [second!, readMasterMessage],
      ] as const) {
        deepStrictEqual(read(new NetworkReader(frame.subarray(0, cut % frame.length))), null);
        deepStrictEqual(read(new NetworkReader(concatBytes([frame, Uint8Array.of(byte)]))), null);
      }
    }),
  );
  await fc.assert(
    fc.property(fc.nat({ max: 50 }), fc.uint8Array({ maxLength: 60 }), (type, rest) => {
      const frame = Uint8Array.of(type, ...rest);
      readNodeMessage(new NetworkReader(frame));
      readMasterMessage(new NetworkReader(frame));
    }),
  );
  t.pass();
});
