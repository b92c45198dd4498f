import {
  branchActions,
  concernsPart,
  decodeAttributes,
  emptyReasons,
  encodeAttributes,
  refusalCodeOf,
  refusalNumbers,
} from '@lockstep/core';
import type {
  AdvisoryEvent,
  AttachedConsumer,
  BranchOrder,
  ConsumerAttributes,
  ConsumerRequest,
  MasterMessage,
  NodeMessage,
  PublishedMessage,
  Refusal,
  SettlementGroup,
  TopicInterest,
} from '@lockstep/core';
import { decodeTextStrictly, encodeText, parseJsonOrNull } from '@lockstep/kernel';
import type { LogPosition, NetworkReader } from '@lockstep/kernel';

import type { ChannelFrameWriter } from './channel-frame-writer.ts';
import { SteppedTask } from './channel.ts';
import { byte, bytes, encoded, flag, float, floatOr, list, nullable, number, oneOf, struct, text } from './fields.ts';
import type { FrameField, Fields } from './fields.ts';
import { packRequest, unpackRequest } from './packed-request.ts';
import type { PackedRequest } from './packed-request.ts';

/** The first message of a node on a channel. */
export interface ChannelHello {
  readonly type: 'hello';
  readonly node: string;
  /** Identifies its process. */
  readonly run: string;
}

type Attach = Extract<NodeMessage, { type: 'attach' }>;
type ReadNodeMessage = NodeMessage | ChannelHello | null;

/**
 * For each message: the first byte of its frame, and its fields or an encoding by hand. Both directions share the
 * numbers, which are never reused.
 */
type Layouts<Message extends { readonly type: string }> = {
  readonly [One in Message as One['type']]: readonly [
    frame: number,
    layout: Fields<Omit<One, 'type'>> | FrameField<One>,
  ];
};

const helloFrame = 1;
const attachFrame = 3;
/** Increased when frames change. A node that does not support the version closes the channel. */
const channelVersion = 5;
/**
 * Number of consumers or topics that are written or read in one turn of the event loop. Takes at most some 10 ms of CPU
 * time, even in a process that has just started.
 */
const attachItemsPerTurn = 1000;

const numbers = list(number);
const commands = list(bytes);
const outcomes: readonly SettlementGroup['outcome'][] = [
  'ack',
  'requeue',
  'dead-letter',
  'discard',
  'return',
  'delay',
  'auto-ack',
  'lost',
  'cancel',
];
const outcome = oneOf(outcomes);
/**
 * `error` and a text can precede the outcome of a group. `postpone` stands
 * for `return` with a delay.
 */
const outcomeOrError = oneOf([...outcomes, 'error', 'postpone', 'rollback'] as const);

/** Only a group with the outcome `delay` or `postpone` has a delay. */
const groups = list<SettlementGroup>({
  write(out, group) {
    out.number(group.consumer);
    out.text(group.destination);
    if (group.outcome === 'return' && group.delayMs !== undefined) {
      outcomeOrError.write(out, 'postpone');
      out.number(group.delayMs);
      out.numbers(group.positions);
      return;
    }
    // A rollback makes no dead letter, so it needs no `error`.
    if (group.error !== undefined && group.outcome !== 'rollback') {
      outcomeOrError.write(out, 'error');
      out.text(group.error);
    }
    outcomeOrError.write(out, group.outcome);
    if (group.outcome === 'delay') out.number(group.delayMs ?? 0);
    out.numbers(group.positions);
  },
  read(frame) {
    const [consumer, destination, first] = [frame.number(), frame.text(), outcomeOrError.read(frame)];
    if (first === 'postpone')
      return { consumer, destination, outcome: 'return', delayMs: frame.number(), positions: frame.numbers() };
    const error = first === 'error' ? { error: frame.text() } : null;
    const result = first === 'error' ? outcome.read(frame) : first;
    if (result !== 'delay') return { consumer, destination, outcome: result, positions: frame.numbers(), ...error };
    return { consumer, destination, outcome: result, delayMs: frame.number(), positions: frame.numbers(), ...error };
  },
});

type BranchPart = Pick<BranchOrder, 'part' | 'cause'>;

const branchHead = struct<Omit<BranchOrder, keyof BranchPart>>({
  action: oneOf(branchActions),
  host: text,
  login: text,
  xid: text,
});
const branchPart = struct<BranchPart>({ part: text, cause: text });

/** This field can end a `commit`. */
const branch: FrameField<BranchOrder | undefined> = {
  write(out, order) {
    if (order === undefined) return;
    branchHead.write(out, order);
    if (concernsPart(order)) branchPart.write(out, order);
  },
  read(frame) {
    if (frame.isComplete) return undefined;
    const head = branchHead.read(frame);
    return { ...head, ...(concernsPart(head) ? branchPart.read(frame) : { part: '', cause: '' }) };
  },
};

/** 0 for no refusal, else the number of its code plus one, and the text. */
const refusal: FrameField<Refusal | null> = {
  write(out, value) {
    out.byte(value === null ? 0 : 1 + refusalNumbers[value.code]);
    if (value !== null) out.text(value.message);
  },
  read(frame) {
    const first = frame.byte();
    if (first === 0) return null;
    const code = refusalCodeOf(first - 1);
    return code === undefined ? frame.invalidate(null) : { code, message: frame.text() };
  },
};

/** The fields of a request that follow `consumer`, `client` and `destination`. */
const consumerTerms = struct<Omit<PackedRequest, 'consumer' | 'client' | 'pull' | 'destination'>>({
  prefetchMessages: number,
  prefetchBytes: number,
  window: number,
  declaration: nullable(struct({ topic: text, selector: text, notFrom: text })),
  attributes: nullable(
    struct<ConsumerAttributes>({
      priority: float,
      exclusive: flag,
      maxDeliveries: floatOr(null),
      redeliveryDelayMs: floatOr(null),
      redeliveryBackoff: floatOr(null),
      selector: text,
      ackTimeoutMs: float,
    }),
  ),
});

/** No destination has this name. */
const pullMark = 'pull';

/**
 * Encodes a consumer's request. The request can have a `client`. The frame then has an empty
 * text, the client and the destination, where it otherwise has only the destination. The number 0 stands for the client
 * `worker`, because no session has that key. `pullMark` and `pull` can precede all that.
 */
const consumerRequest: FrameField<ConsumerRequest> = {
  write(out, request) {
    out.number(request.consumer);
    if (request.pull !== undefined) {
      out.text(pullMark);
      out.number(request.pull);
    }
    if (request.client !== undefined) {
      out.text('');
      out.number(request.client === 'worker' ? 0 : request.client);
    }
    out.text(request.destination);
    consumerTerms.write(out, packRequest(request));
  },
  read(frame) {
    const consumer = frame.number();
    const mark = frame.text();
    const pull = mark === pullMark ? { pull: frame.number() } : null;
    const first = pull === null ? mark : frame.text();
    const client = first === '' ? { client: frame.number() || ('worker' as const) } : null;
    const destination = client === null ? first : frame.text();
    return unpackRequest({ consumer, ...pull, ...client, destination, ...consumerTerms.read(frame) });
  },
};

/** An empty list follows the positions, because version 0.11.0 reads a second list there. */
const held: FrameField<readonly number[]> = {
  write(out, positions) {
    numbers.write(out, positions);
    numbers.write(out, []);
  },
  read(frame) {
    const positions = numbers.read(frame);
    return numbers.read(frame).length === 0 ? positions : frame.invalidate(positions);
  },
};
const attachedConsumer: FrameField<AttachedConsumer> = {
  write(out, consumer) {
    consumerRequest.write(out, consumer);
    held.write(out, consumer.held);
  },
  read: (frame) => ({ ...consumerRequest.read(frame), held: held.read(frame) }),
};
const texts = list(text);
/** An empty text and the selectors can precede the topic. */
const interest: FrameField<TopicInterest> = {
  write(out, { topic, consumers, selectors }) {
    if (selectors !== undefined) {
      out.text('');
      texts.write(out, selectors);
    }
    out.text(topic);
    out.number(consumers);
  },
  read(frame) {
    const first = frame.text();
    if (first !== '') return { topic: first, consumers: frame.number() };
    return { selectors: texts.read(frame), topic: frame.text(), consumers: frame.number() };
  },
};

const attributes = encoded(encodeAttributes, decodeAttributes, null);
const published: Fields<PublishedMessage> = {
  number,
  stored: number,
  destination: text,
  timestampMs: float,
  message: struct<PublishedMessage['message']>({ envelope: byte, attributes, headerBlock: bytes, body: bytes }),
};

const event = encoded(encodeEvent, decodeEvent, { kind: 'Connection', destination: null, details: {} });

/** Encoded by hand for speed, because every SEND at a slave needs this message. Both columns have the same length. */
const propose: FrameField<Extract<NodeMessage, { type: 'propose' }>> = {
  write(out, message) {
    out.number(message.number);
    out.number(message.lastCompleted);
    commands.write(out, message.commands);
    out.numbers(message.sessions);
  },
  read(frame) {
    const [first, lastCompleted] = [frame.number(), frame.number()];
    const [sent, sessions] = [commands.read(frame), frame.numbers()];
    if (sessions.length !== sent.length) frame.invalidate(null);
    return { type: 'propose', number: first, lastCompleted, commands: sent, sessions };
  },
};

/** By hand, like `propose`. All columns have the same length. */
const deliver: FrameField<Extract<MasterMessage, { type: 'deliver' }>> = {
  write(out, { applied, consumers, positions, sizes, counts }) {
    out.number(applied);
    for (const column of [consumers, positions, sizes, counts]) out.numbers(column);
  },
  read(frame) {
    const [applied, consumers, positions] = [frame.number(), frame.numbers(), frame.numbers()];
    const [sizes, counts, rows] = [frame.numbers(), frame.numbers(), consumers.length];
    if (positions.length !== rows || sizes.length !== rows || counts.length !== rows) frame.invalidate(null);
    return { type: 'deliver', applied, consumers, positions, sizes, counts };
  },
};

const fromNode = codecOf<Exclude<NodeMessage, Attach>>({
  open: [2, { run: text }],
  propose: [4, propose],
  settle: [5, { number, canWait: flag, groups }],
  commit: [6, { number, session: number, sender: text, lastCompleted: number, commands, groups, branch }],
  subscribe: [
    7,
    { write: consumerRequest.write, read: (frame) => ({ type: 'subscribe', ...consumerRequest.read(frame) }) },
  ],
  unsubscribe: [8, { consumer: number }],
  interest: [9, { write: interest.write, read: (frame) => ({ type: 'interest', ...interest.read(frame) }) }],
  publish: [10, { from: number, sender: text, ...published }],
  undeliverable: [11, { consumer: number, position: number as unknown as FrameField<LogPosition>, size: number }],
  release: [12, { consumer: number, positions: numbers }],
  sync: [13, { number }],
  advisoryEvent: [16, { event }],
  ownerConnected: [17, { consumer: number }],
  unbind: [20, { number, queue: text }],
  confirmed: [61, { number }],
  expedite: [62, {}],
  askAccepted: [75, {}],
  refusalsConfirmed: [64, { number }],
  refusedSession: [77, { session: number }],
  receipted: [85, { session: number, number }],
  withdraw: [78, { consumer: number, positions: numbers }],
  drain: [95, { consumer: number, held: numbers }],
  drainWorker: [110, { consumer: number, held: numbers }],
  settledLate: [112, { consumer: number }],
  pressure: [125, { freezesWindows: flag, refusesConsumers: flag }],
  grant: [126, { pull: number }],
  endGrant: [127, { pull: number }],
  giveBack: [129, { consumer: number, position: number }],
  keep: [130, { consumer: number, positions: numbers }],
  drainUnseen: [131, { consumer: number, held: numbers }],
  undeclare: [132, { number, queue: text, position: number }],
});

const fromMaster = codecOf<MasterMessage>({
  attached: [32, { applied: number, number, windowBytes: float, timeMs: float, leaseExpired: flag }],
  stale: [33, {}],
  subscribed: [34, { consumer: number, refusal }],
  unsubscribed: [35, { consumer: number }],
  interested: [36, { topic: text }],
  deliver: [37, deliver],
  publish: [38, { epoch: number, ...published }],
  published: [39, { number, refusal }],
  window: [40, { bytes: float, reason: text }],
  synced: [41, { number, applied: number }],
  advised: [44, { on: flag }],
  contested: [45, { consumer: number }],
  unbound: [50, { number, refusal }],
  time: [51, { timeMs: float }],
  confirm: [60, { number, applied: number }],
  confirmRefusals: [63, { number }],
  accepted: [76, { number }],
  revoked: [111, { consumer: number, applied: number }],
  revokedSome: [113, { consumer: number, applied: number, positions: numbers }],
  grantEnded: [128, { pull: number, applied: number, isEmpty: flag, reason: nullable(oneOf(emptyReasons)) }],
});

export function writeHello(out: ChannelFrameWriter, { node, run }: Omit<ChannelHello, 'type'>): void {
  out.begin(helloFrame);
  out.byte(channelVersion);
  out.text(node);
  out.text(run);
  out.end();
}

/**
 * Returns null if the message has been written. Otherwise nothing else may be written to `out` until the returned task
 * has finished.
 */
export function writeNodeMessage(out: ChannelFrameWriter, message: NodeMessage): SteppedTask<null> | null {
  return message.type === 'attach' ? SteppedTask.start(writeAttach(out, message)) : fromNode.write(out, message);
}

/** Always writes the whole message and returns null. */
export function writeMasterMessage(out: ChannelFrameWriter, message: MasterMessage): null {
  return fromMaster.write(out, message);
}

/** Returns null if the bytes are not a valid message of a node. */
export function readNodeMessage(frame: NetworkReader): ReadNodeMessage | SteppedTask<ReadNodeMessage> {
  const type = frame.byte();
  if (type === attachFrame) return SteppedTask.start(readAttach(frame));
  if (type !== helloFrame) return fromNode.read(frame, type);
  const [version, node, run] = [frame.byte(), frame.text(), frame.text()];
  return version === channelVersion && frame.isComplete ? { type: 'hello', node, run } : null;
}

/** Returns null if the bytes are not a valid message of a master. */
export function readMasterMessage(frame: NetworkReader): MasterMessage | null {
  return fromMaster.read(frame, frame.byte());
}

function codecOf<Message extends { readonly type: string }>(layouts: Layouts<Message>) {
  const byType = new Map<string, { readonly first: number; readonly field: FrameField<Message> }>();
  const byFirstByte = new Map<number, FrameField<Message>>();
  const rows = Object.entries(layouts as Readonly<Record<string, readonly [number, object]>>);
  for (const [type, [first, layout]] of rows) {
    const name: FrameField<string> = { write() {}, read: () => type };
    const field = ('read' in layout ? layout : struct({ type: name, ...layout })) as FrameField<Message>;
    byType.set(type, { first, field });
    byFirstByte.set(first, field);
  }
  return {
    write(out: ChannelFrameWriter, message: Message): null {
      const { first, field } = byType.get(message.type)!;
      out.begin(first);
      field.write(out, message);
      out.end();
      return null;
    },
    read(frame: NetworkReader, first: number): Message | null {
      const message = byFirstByte.get(first)?.read(frame) ?? null;
      return frame.isComplete ? message : null;
    },
  };
}

/** A node with many clients has long lists, so each step runs in its own turn. */
function* writeAttach(out: ChannelFrameWriter, message: Attach): Generator<void, null> {
  out.begin(attachFrame);
  out.number(message.epoch);
  out.number(message.attachedAt);
  yield* writeInSteps(out, attachedConsumer, message.consumers);
  yield* writeInSteps(out, interest, message.topics);
  out.end();
  return null;
}

function* writeInSteps<Item>(
  out: ChannelFrameWriter,
  field: FrameField<Item>,
  items: readonly Item[],
): Generator<void> {
  out.number(items.length);
  for (const [index, item] of items.entries()) {
    field.write(out, item);
    if ((index + 1) % attachItemsPerTurn === 0) yield;
  }
}

function* readAttach(frame: NetworkReader): Generator<void, Attach | null> {
  const [epoch, attachedAt] = [frame.number(), frame.number()];
  const consumers = yield* frame.listInSteps(attachItemsPerTurn, () => attachedConsumer.read(frame));
  const topics = yield* frame.listInSteps(attachItemsPerTurn, () => interest.read(frame));
  return frame.isComplete ? { type: 'attach', epoch, attachedAt, consumers, topics } : null;
}

/** Uses JSON, because events are rare and have many forms. */
function encodeEvent({ kind, destination, details, host }: AdvisoryEvent): Uint8Array {
  return encodeText(
    JSON.stringify([kind, destination, Object.entries(details), ...(host === undefined ? [] : [host])]),
  );
}

/** Returns undefined if the bytes are not a valid event. */
function decodeEvent(bytes: Uint8Array): AdvisoryEvent | undefined {
  const fields = parseJsonOrNull(decodeTextStrictly(bytes) ?? '');
  if (!Array.isArray(fields)) return undefined;
  const [kind, destination, details] = fields as readonly unknown[];
  const isDestination = destination === null || typeof destination === 'string';
  // Kinds of later versions are accepted, because their advisory topics exist as well.
  if (typeof kind !== 'string' || !isDestination || !Array.isArray(details) || !details.every(isDetail))
    return undefined;
  const host = (fields as readonly unknown[])[3];
  const event = { kind: kind as AdvisoryEvent['kind'], destination, details: Object.fromEntries(details) };
  return typeof host === 'string' ? { ...event, host } : event;
}

function isDetail(entry: unknown): entry is readonly [string, string | number | boolean | null] {
  if (!Array.isArray(entry) || entry.length !== 2) return false;
  const [name, value] = entry as readonly unknown[];
  return typeof name === 'string' && (value === null || typeof value !== 'object');
}
