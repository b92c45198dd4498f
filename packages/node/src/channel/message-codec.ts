import type { LogPosition } from '@lockstep/kernel';
import { decodeAttributes, encodeAttributes } from '@lockstep/core';
import type { MasterMessage, NodeMessage, PublishedMessage, SettlementGroup } from '@lockstep/core';

import { readAttach, writeAttach } from './attach-codec.ts';
import { decodeAdvisoryEvent, encodeAdvisoryEvent, unknownAdvisoryEvent } from './fact-codec.ts';
import type { ChannelFrameReader } from './channel-frame-reader.ts';
import type { ChannelFrameWriter } from './channel-frame-writer.ts';
import { SteppedTask } from './stepped-task.ts';
import { ABSENT } from './absent.ts';
import { readConsumerRequest, writeConsumerRequest } from './consumer-request-codec.ts';
import { readRefusal, writeRefusal } from './refusal-codec.ts';

/** The frame type in the first byte. Both directions share the list; numbers are never reused. */
const frame = {
  hello: 1,
  open: 2,
  attach: 3,
  propose: 4,
  settle: 5,
  commit: 6,
  subscribe: 7,
  unsubscribe: 8,
  interest: 9,
  nodePublish: 10,
  undeliverable: 11,
  release: 12,
  sync: 13,
  skip: 14,
  settleInMemory: 15,
  fact: 16,
  unbind: 20,
  living: 17,
  attached: 32,
  stale: 33,
  subscribed: 34,
  unsubscribed: 35,
  interested: 36,
  deliver: 37,
  masterPublish: 38,
  published: 39,
  window: 40,
  synced: 41,
  deliverFromMemory: 42,
  memory: 43,
  advised: 44,
  filled: 46,
  unbound: 50,
  contested: 45,
  time: 51,
  confirm: 60,
  confirmed: 61,
  hurry: 62,
  confirmRefusals: 63,
  refusalsConfirmed: 64,
  askAccepted: 75,
  accepted: 76,
} as const;

const outcomes: readonly SettlementGroup['outcome'][] = ['ack', 'requeue', 'dead-letter', 'discard', 'return', 'delay'];

/** Increased when frames change. A node that does not support the version closes the channel. */
const channelVersion = 5;

/** The first message of a node on a channel. */
export interface ChannelHello {
  readonly type: 'hello';
  readonly node: string;
  /** Identifies its process. */
  readonly run: string;
}

type Attach = Extract<NodeMessage, { type: 'attach' }>;
type ReadNodeMessage = NodeMessage | ChannelHello | null;

export function writeHello(out: ChannelFrameWriter, { node, run }: Omit<ChannelHello, 'type'>): void {
  out.begin(frame.hello);
  out.byte(channelVersion);
  out.text(node);
  out.text(run);
  out.end();
}

/** Returns null if the message has been written. Otherwise nothing else may be written to `out` until it has. */
export function writeNodeMessage(out: ChannelFrameWriter, message: NodeMessage): SteppedTask<null> | null {
  if (message.type === 'attach') return SteppedTask.start(writeAttachFrame(out, message));
  out.begin(frame[message.type === 'publish' ? 'nodePublish' : message.type]);
  writeNodeFields(out, message);
  out.end();
  return null;
}

function* writeAttachFrame(out: ChannelFrameWriter, message: Attach): Generator<void, null> {
  out.begin(frame.attach);
  yield* writeAttach(out, message);
  out.end();
  return null;
}

function writeNodeFields(out: ChannelFrameWriter, message: Exclude<NodeMessage, Attach>): void {
  switch (message.type) {
    case 'hurry':
    case 'askAccepted':
      return;
    case 'open':
      return out.text(message.run);
    case 'propose':
      out.number(message.number);
      out.number(message.lastCompleted);
      writeCommands(out, message.commands);
      return out.numbers(message.sessions);
    case 'settle':
      out.number(message.number);
      out.byte(message.canWait ? 1 : 0);
      return writeGroups(out, message.groups);
    case 'commit':
      out.number(message.number);
      out.number(message.session);
      out.text(message.sender);
      out.number(message.lastCompleted);
      writeCommands(out, message.commands);
      return writeGroups(out, message.groups);
    case 'subscribe':
      return writeConsumerRequest(out, message);
    case 'unsubscribe':
    case 'living':
      return out.number(message.consumer);
    case 'unbind':
      out.number(message.number);
      return out.text(message.queue);
    case 'interest':
      out.text(message.topic);
      return out.number(message.consumers);
    case 'release':
      out.number(message.consumer);
      return out.numbers(message.positions);
    case 'publish':
      out.number(message.from);
      out.text(message.sender);
      return writePublished(out, message);
    case 'sync':
    case 'confirmed':
    case 'refusalsConfirmed':
    case 'skip':
      return out.number(message.number);
    case 'settleInMemory':
      out.number(message.consumer);
      out.byte(outcomes.indexOf(message.outcome));
      out.float(message.delayMs ?? ABSENT);
      return out.floats(message.positions);
    case 'fact':
      return out.prefixed(encodeAdvisoryEvent(message.fact));
    case 'undeliverable':
      out.number(message.consumer);
      out.number(message.position);
      return out.number(message.size);
  }
}

/** Always writes the whole message and returns null. */
export function writeMasterMessage(out: ChannelFrameWriter, message: MasterMessage): null {
  out.begin(frame[message.type === 'publish' ? 'masterPublish' : message.type]);
  writeMasterFields(out, message);
  out.end();
  return null;
}

function writeMasterFields(out: ChannelFrameWriter, message: MasterMessage): void {
  switch (message.type) {
    case 'attached':
      out.number(message.applied);
      out.number(message.number);
      out.float(message.windowBytes);
      out.float(message.timeMs);
      return out.byte(message.leaseExpired ? 1 : 0);
    case 'time':
      return out.float(message.timeMs);
    case 'stale':
      return;
    case 'subscribed':
      out.number(message.consumer);
      return writeRefusal(out, message.refusal);
    case 'unsubscribed':
    case 'contested':
      return out.number(message.consumer);
    case 'unbound':
      out.number(message.number);
      return writeRefusal(out, message.refusal);
    case 'interested':
      return out.text(message.topic);
    case 'filled':
      return out.text(message.queue);
    case 'confirmRefusals':
    case 'accepted':
      return out.number(message.number);
    case 'synced':
    case 'confirm':
      out.number(message.number);
      return out.number(message.applied);
    case 'deliver':
      out.number(message.applied);
      out.numbers(message.consumers);
      out.numbers(message.positions);
      out.numbers(message.sizes);
      return out.numbers(message.counts);
    case 'publish':
      out.number(message.epoch);
      return writePublished(out, message);
    case 'published':
      out.number(message.number);
      return writeRefusal(out, message.refusal);
    case 'advised':
      return out.byte(message.on ? 1 : 0);
    case 'window':
      out.float(message.bytes);
      return out.text(message.reason);
    case 'deliverFromMemory':
      out.number(message.consumer);
      out.float(message.position);
      out.number(message.counts);
      out.number(message.epoch);
      return writePublished(out, message);
    case 'memory':
      return out.byte(message.isFull ? 1 : 0);
  }
}

function writeCommands(out: ChannelFrameWriter, commands: readonly Uint8Array[]): void {
  out.number(commands.length);
  for (const command of commands) out.prefixed(command);
}

function writeGroups(out: ChannelFrameWriter, groups: readonly SettlementGroup[]): void {
  out.number(groups.length);
  for (const { consumer, destination, outcome, delayMs = 0, positions } of groups) {
    out.number(consumer);
    out.text(destination);
    out.byte(outcomes.indexOf(outcome));
    if (outcome === 'delay') out.number(delayMs);
    out.numbers(positions);
  }
}

function writePublished(out: ChannelFrameWriter, published: PublishedMessage): void {
  const { number, stored, destination, timestampMs, message } = published;
  out.number(number);
  out.number(stored);
  out.text(destination);
  out.float(timestampMs);
  out.byte(message.envelope);
  out.prefixed(encodeAttributes(message.attributes));
  out.prefixed(message.headerBlock);
  out.prefixed(message.body);
}

/** Returns null if the bytes are not a valid message of a node. */
export function readNodeMessage(fields: ChannelFrameReader): ReadNodeMessage | SteppedTask<ReadNodeMessage> {
  const type = fields.byte();
  if (type === frame.attach) return SteppedTask.start(readAttachFrame(fields));
  const message = readNodeFields(fields, type);
  return fields.isComplete ? message : null;
}

function* readAttachFrame(fields: ChannelFrameReader): Generator<void, Attach | null> {
  const message = yield* readAttach(fields);
  return fields.isComplete ? message : null;
}

function readNodeFields(fields: ChannelFrameReader, type: number): ReadNodeMessage {
  switch (type) {
    case frame.hello:
      return fields.byte() === channelVersion ? { type: 'hello', node: fields.text(), run: fields.text() } : null;
    case frame.open:
      return { type: 'open', run: fields.text() };
    case frame.propose:
      return readPropose(fields);
    case frame.settle:
      return { type: 'settle', number: fields.number(), canWait: fields.byte() === 1, groups: readGroups(fields) };
    case frame.commit:
      return readCommit(fields);
    case frame.subscribe:
      return { type: 'subscribe', ...readConsumerRequest(fields) };
    case frame.unsubscribe:
      return { type: 'unsubscribe', consumer: fields.number() };
    case frame.unbind:
      return { type: 'unbind', number: fields.number(), queue: fields.text() };
    case frame.living:
      return { type: 'living', consumer: fields.number() };
    case frame.interest:
      return { type: 'interest', topic: fields.text(), consumers: fields.number() };
    case frame.release:
      return { type: 'release', consumer: fields.number(), positions: fields.numbers() };
    case frame.nodePublish:
      return { type: 'publish', from: fields.number(), sender: fields.text(), ...readPublished(fields) };
    case frame.sync:
      return { type: 'sync', number: fields.number() };
    case frame.hurry:
      return { type: 'hurry' };
    case frame.askAccepted:
      return { type: 'askAccepted' };
    case frame.confirmed:
      return { type: 'confirmed', number: fields.number() };
    case frame.refusalsConfirmed:
      return { type: 'refusalsConfirmed', number: fields.number() };
    case frame.skip:
      return { type: 'skip', number: fields.number() };
    case frame.settleInMemory: {
      const [consumer, outcome, delayMs] = [fields.number(), fields.oneOf(outcomes), fields.float()];
      const group = { consumer, outcome, positions: fields.list(() => fields.float()) };
      return { type: 'settleInMemory', ...group, ...(delayMs === ABSENT ? {} : { delayMs }) };
    }
    case frame.fact:
      return { type: 'fact', fact: fields.decoded(decodeAdvisoryEvent, unknownAdvisoryEvent) };
    case frame.undeliverable: {
      const [consumer, position, size] = [fields.number(), fields.number() as LogPosition, fields.number()];
      return { type: 'undeliverable', consumer, position, size };
    }
    default:
      return null;
  }
}

/** Returns null if the bytes are not a valid message of a master. */
export function readMasterMessage(fields: ChannelFrameReader): MasterMessage | null {
  const message = readMasterFields(fields);
  return fields.isComplete ? message : null;
}

function readMasterFields(fields: ChannelFrameReader): MasterMessage | null {
  switch (fields.byte()) {
    case frame.attached: {
      const [applied, number, windowBytes] = [fields.number(), fields.number(), fields.float()];
      const timeMs = fields.float();
      return { type: 'attached', applied, number, windowBytes, timeMs, leaseExpired: fields.oneOf([false, true]) };
    }
    case frame.time:
      return { type: 'time', timeMs: fields.float() };
    case frame.stale:
      return { type: 'stale' };
    case frame.subscribed:
      return { type: 'subscribed', consumer: fields.number(), refusal: readRefusal(fields) };
    case frame.unsubscribed:
      return { type: 'unsubscribed', consumer: fields.number() };
    case frame.unbound:
      return { type: 'unbound', number: fields.number(), refusal: readRefusal(fields) };
    case frame.contested:
      return { type: 'contested', consumer: fields.number() };
    case frame.interested:
      return { type: 'interested', topic: fields.text() };
    case frame.filled:
      return { type: 'filled', queue: fields.text() };
    case frame.synced:
      return { type: 'synced', number: fields.number(), applied: fields.number() };
    case frame.confirm:
      return { type: 'confirm', number: fields.number(), applied: fields.number() };
    case frame.confirmRefusals:
      return { type: 'confirmRefusals', number: fields.number() };
    case frame.accepted:
      return { type: 'accepted', number: fields.number() };
    case frame.deliver:
      return readDeliver(fields);
    case frame.masterPublish:
      return { type: 'publish', epoch: fields.number(), ...readPublished(fields) };
    case frame.published:
      return { type: 'published', number: fields.number(), refusal: readRefusal(fields) };
    case frame.advised:
      return { type: 'advised', on: fields.oneOf([false, true]) };
    case frame.window:
      return { type: 'window', bytes: fields.float(), reason: fields.text() };
    case frame.deliverFromMemory: {
      const [consumer, position, counts] = [fields.number(), fields.float(), fields.number()];
      return {
        type: 'deliverFromMemory',
        consumer,
        position,
        counts,
        epoch: fields.number(),
        ...readPublished(fields),
      };
    }
    case frame.memory:
      return { type: 'memory', isFull: fields.oneOf([false, true]) };
    default:
      return null;
  }
}

/** Both columns must have the same length. */
function readPropose(fields: ChannelFrameReader): NodeMessage | null {
  const [number, lastCompleted] = [fields.number(), fields.number()];
  const [commands, sessions] = [readCommands(fields), fields.numbers()];
  return sessions.length === commands.length ? { type: 'propose', number, lastCompleted, commands, sessions } : null;
}

function readCommit(fields: ChannelFrameReader): NodeMessage {
  const [number, session, sender, lastCompleted] = [fields.number(), fields.number(), fields.text(), fields.number()];
  const [commands, groups] = [readCommands(fields), readGroups(fields)];
  return { type: 'commit', number, session, sender, lastCompleted, commands, groups };
}

function readCommands(fields: ChannelFrameReader): Uint8Array[] {
  return fields.list(() => fields.prefixed());
}

function readGroups(fields: ChannelFrameReader): readonly SettlementGroup[] {
  return fields.list(() => {
    const [consumer, destination, outcome] = [fields.number(), fields.text(), fields.oneOf(outcomes)];
    if (outcome !== 'delay') return { consumer, destination, outcome, positions: fields.numbers() };
    return { consumer, destination, outcome, delayMs: fields.number(), positions: fields.numbers() };
  });
}

/** All columns must have the same length. */
function readDeliver(fields: ChannelFrameReader): MasterMessage | null {
  const applied = fields.number();
  const [consumers, positions] = [fields.numbers(), fields.numbers()];
  const [sizes, counts] = [fields.numbers(), fields.numbers()];
  const rows = consumers.length;
  if (positions.length !== rows || sizes.length !== rows || counts.length !== rows) return null;
  return { type: 'deliver', applied, consumers, positions, sizes, counts };
}

function readPublished(fields: ChannelFrameReader): PublishedMessage {
  const [number, stored] = [fields.number(), fields.number()];
  const [destination, timestampMs] = [fields.text(), fields.float()];
  const [envelope, attributes] = [fields.byte(), fields.decoded(decodeAttributes, null)];
  const [headerBlock, body] = [fields.prefixed(), fields.prefixed()];
  return { number, stored, destination, timestampMs, message: { envelope, headerBlock, body, attributes } };
}
