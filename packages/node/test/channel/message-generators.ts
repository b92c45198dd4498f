/**
 * Generators of all messages of the channel. This file does not compile while a member of a union, or a field of a
 * message, lacks its generator.
 */
import {
  branchActions,
  concernsPart,
  emptyReasons,
  encodeDeclaration,
  priorityMax,
  refusalNumbers,
} from '@lockstep/core';
import type {
  AdvisoryEvent,
  BranchOrder,
  ConsumerAttributes,
  ConsumerRequest,
  DeclaringScope,
  MasterMessage,
  MessageAttributes,
  MessageSchedule,
  NodeMessage,
  PublishedMessage,
  Refusal,
  SettlementGroup,
  TopicInterest,
} from '@lockstep/core';
import type { LogPosition } from '@lockstep/kernel';
import { fc } from '@lockstep/testkit';

/** A generator for each field, also for the optional ones. */
type FieldGenerators<Struct> = { readonly [Key in keyof Required<Struct>]: fc.Arbitrary<Struct[Key]> };

/** For each value of the tag: the generators of the member's other fields, or one generator if they depend on each other. */
type MemberGenerators<Union extends Record<Tag, string>, Tag extends string> = {
  readonly [Member in Union as Member[Tag]]: FieldGenerators<Omit<Member, Tag>> | fc.Arbitrary<Omit<Member, Tag>>;
};

/** A field whose generator returns undefined is left out, as the codec does. */
function objectOf<Struct>(fields: FieldGenerators<Struct>): fc.Arbitrary<Struct> {
  return fc
    .record(fields as Readonly<Record<string, fc.Arbitrary<unknown>>>)
    .map((all) => Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined)) as Struct);
}

function unionOf<Union extends Record<Tag, string>, Tag extends string>(
  tag: Tag,
  members: MemberGenerators<Union, Tag>,
): fc.Arbitrary<Union> {
  const tagged = Object.entries(members as Readonly<Record<string, object>>).map(([name, member]) => {
    const fields: fc.Arbitrary<object> = member instanceof fc.Arbitrary ? member : objectOf<object>(member);
    return fields.map((others) => ({ [tag]: name, ...others }) as Union);
  });
  return fc.oneof(...tagged);
}

function keyOf<Key extends string>(record: Readonly<Record<Key, unknown>>): fc.Arbitrary<Key> {
  return fc.constantFrom(...(Object.keys(record) as Key[]));
}

function optional<Value>(value: fc.Arbitrary<Value>): fc.Arbitrary<Value | undefined> {
  return fc.option(value, { nil: undefined, freq: 2 });
}

const absent = fc.constant(undefined);
const flag = fc.boolean();
const natural = fc.oneof(
  fc.nat({ max: 300 }),
  fc.maxSafeNat(),
  fc.constantFrom(2 ** 28 - 1, 2 ** 28, 2 ** 35, Number.MAX_SAFE_INTEGER),
);
const positive = natural.filter((number) => number > 0);
const naturals = fc.array(natural, { maxLength: 8 });
const text = fc.string({ unit: 'binary', maxLength: 40 });
const texts = fc.array(text, { maxLength: 3 });
/** Names of destinations and connections have no line feed. */
const name = text.map((any) => any.replaceAll('\n', ''));
const queue = name.map((bare) => `/queue/${bare}`);
const topic = name.map((bare) => `/topic/${bare}`);
/** Some of them are so long that the writer does not copy them. */
const bytes = fc.oneof(
  fc.uint8Array({ maxLength: 50 }),
  fc.nat({ max: 20_000 }).map((length) => new Uint8Array(length).fill(length)),
);

const scope = keyOf<DeclaringScope>({ any: true, new: true, none: true });
const declaration = unionOf<NonNullable<ConsumerRequest['declaration']>, 'kind'>('kind', {
  binding: { queue, topic, selector: text, notFrom: text },
  exclusive: { queue, owner: name, isAutoDelete: flag },
  'auto-delete': { queue },
  collector: { queue, topic, selector: text, timeToLiveMs: optional(positive) },
  expiry: { queue, unusedMs: natural, scope },
  stream: {
    queue,
    ageMs: natural,
    bytesMax: natural,
    isByPolicy: flag,
    topic: fc.oneof(topic, fc.constant('')),
    hasTopicLimits: optional(fc.constant(true)),
    scope,
  },
  'durable-owner': { queue, login: text, groups: optional(texts) },
  temporary: { queue, login: text, owner: name },
});
const consumerAttributes = objectOf<ConsumerAttributes>({
  priority: fc.integer(),
  exclusive: flag,
  maxDeliveries: fc.option(fc.nat()),
  redeliveryDelayMs: fc.option(fc.nat()),
  redeliveryBackoff: fc.option(fc.nat().map((tenths) => tenths / 10)),
  selector: text,
  ackTimeoutMs: natural,
});
const consumerFields: FieldGenerators<ConsumerRequest> = {
  consumer: natural,
  destination: text.map((bare) => `/${bare}`),
  prefetchMessages: natural,
  prefetchBytes: natural,
  window: natural,
  attributes: fc.option(consumerAttributes),
  declaration: fc.constant(null),
  login: absent,
  client: optional(fc.oneof(positive, fc.constant('worker' as const))),
  pull: optional(natural),
};
const consumer = objectOf<ConsumerRequest>(consumerFields);
/** A consumer with a login or a scope has no attributes, because its frame has no room for another selector. */
const consumerRequest = fc.oneof(
  consumer,
  fc.tuple(consumer, declaration).map(([request, wanted]) => ({
    ...request,
    destination: encodeDeclaration(wanted).key,
    declaration: wanted,
    attributes: 'scope' in wanted ? null : request.attributes,
  })),
  objectOf<ConsumerRequest>({
    ...consumerFields,
    destination: text.map((clientId) => `/client/${clientId}`),
    attributes: fc.constant(null),
    login: fc.option(text),
  }),
);
const attachedConsumer = fc.tuple(consumerRequest, naturals).map(([request, held]) => ({ ...request, held }));

type Outcome = SettlementGroup['outcome'];
type GroupByOutcome = { [One in Outcome]: Omit<SettlementGroup, 'outcome'> & { readonly outcome: One } }[Outcome];

const group = { consumer: natural, destination: text, positions: naturals, delayMs: absent, error: optional(text) };
const groups = fc.array(
  unionOf<GroupByOutcome, 'outcome'>('outcome', {
    ack: group,
    'auto-ack': group,
    requeue: group,
    'dead-letter': group,
    discard: group,
    lost: group,
    cancel: group,
    delay: { ...group, delayMs: natural },
    return: { ...group, delayMs: optional(natural), error: absent },
    rollback: { ...group, error: absent },
  }),
  { maxLength: 4 },
);
const branch = objectOf<BranchOrder>({
  action: fc.constantFrom(...branchActions),
  host: text,
  login: text,
  xid: text,
  part: text,
  cause: text,
}).map((order) => (concernsPart(order) ? order : { ...order, part: '', cause: '' }));
const commands = fc.array(bytes, { maxLength: 5 });
const proposal = fc
  .tuple(natural, natural, fc.array(fc.tuple(bytes, natural), { maxLength: 5 }))
  .map(([number, lastCompleted, rows]) => ({
    number,
    lastCompleted,
    commands: rows.map(([command]) => command),
    sessions: rows.map(([, session]) => session),
  }));
const interest = objectOf<TopicInterest>({
  topic: text.filter((any) => any !== ''),
  consumers: natural,
  selectors: optional(texts),
});
/** The attributes have a codec of their own, with its own test in `core`. */
const messageAttributes = objectOf<MessageAttributes>({
  priority: fc.option(fc.nat({ max: priorityMax })),
  expiresAtMs: natural,
  ttlMs: fc.constant(0),
  group: text,
  groupSequence: fc.integer(),
  duplicateId: text,
  persistence: keyOf<MessageAttributes['persistence']>({ yes: true, no: true, unsaid: true }),
  schedule: fc.option(
    objectOf<MessageSchedule>({
      delayMs: natural,
      dueAtMs: absent,
      named: absent,
      periodMs: natural,
      repeat: natural,
      cron: text,
    }),
  ),
  key: absent,
});
const published: FieldGenerators<PublishedMessage> = {
  number: natural,
  stored: natural,
  destination: text,
  timestampMs: fc.double({ noNaN: true }),
  message: objectOf<PublishedMessage['message']>({
    envelope: fc.nat({ max: 255 }),
    headerBlock: bytes,
    body: bytes,
    attributes: fc.option(messageAttributes),
  }),
};
/** The codec writes any kind as its text. */
const event = objectOf<AdvisoryEvent>({
  kind: fc.constantFrom('Consumer', 'FULL'),
  destination: fc.option(text),
  host: optional(text),
  details: fc.dictionary(text, fc.oneof(text, fc.integer(), flag, fc.constant(null)), { noNullPrototype: true }),
});

export const nodeMessage: fc.Arbitrary<NodeMessage> = unionOf<NodeMessage, 'type'>('type', {
  open: { run: text },
  attach: {
    epoch: natural,
    attachedAt: natural,
    consumers: fc.array(attachedConsumer, { maxLength: 4 }),
    topics: fc.array(interest, { maxLength: 3 }),
  },
  propose: proposal,
  settle: { number: natural, groups, canWait: flag },
  commit: {
    number: natural,
    session: natural,
    sender: text,
    lastCompleted: natural,
    commands,
    groups,
    branch: optional(branch),
  },
  subscribe: consumerRequest,
  unsubscribe: { consumer: natural },
  ownerConnected: { consumer: natural },
  interest,
  release: { consumer: natural, positions: naturals },
  withdraw: { consumer: natural, positions: naturals },
  publish: { from: natural, sender: text, ...published },
  unbind: { number: natural, queue: text },
  undeclare: { number: natural, queue: text, position: natural },
  sync: { number: natural },
  expedite: {},
  askAccepted: {},
  pressure: { freezesWindows: flag, refusesConsumers: flag },
  drain: { consumer: natural, held: naturals },
  drainWorker: { consumer: natural, held: naturals },
  drainUnseen: { consumer: natural, held: naturals },
  keep: { consumer: natural, positions: naturals },
  giveBack: { consumer: natural, position: natural },
  grant: { pull: natural },
  endGrant: { pull: natural },
  settledLate: { consumer: natural },
  refusalsConfirmed: { number: natural },
  refusedSession: { session: natural },
  receipted: { session: natural, number: natural },
  confirmed: { number: natural },
  advisoryEvent: { event },
  undeliverable: { consumer: natural, position: natural.map((position) => position as LogPosition), size: natural },
});

const refusal = fc.option(objectOf<Pick<Refusal, 'code' | 'message'>>({ code: keyOf(refusalNumbers), message: text }));
const deliveries = fc
  .tuple(natural, fc.array(fc.tuple(natural, natural, natural, natural), { maxLength: 20 }))
  .map(([applied, rows]) => ({
    applied,
    consumers: rows.map(([key]) => key),
    positions: rows.map(([, position]) => position),
    sizes: rows.map(([, , size]) => size),
    counts: rows.map(([, , , count]) => count),
  }));

export const masterMessage: fc.Arbitrary<MasterMessage> = unionOf<MasterMessage, 'type'>('type', {
  attached: {
    applied: natural,
    number: natural,
    windowBytes: fc.oneof(natural, fc.constant(Infinity)),
    leaseExpired: flag,
    timeMs: natural,
  },
  stale: {},
  time: { timeMs: natural },
  subscribed: { consumer: natural, refusal },
  unsubscribed: { consumer: natural },
  contested: { consumer: natural },
  revoked: { consumer: natural, applied: natural },
  revokedSome: { consumer: natural, applied: natural, positions: naturals },
  grantEnded: { pull: natural, applied: natural, isEmpty: flag, reason: fc.option(fc.constantFrom(...emptyReasons)) },
  interested: { topic: text },
  accepted: { number: natural },
  confirmRefusals: { number: natural },
  confirm: { number: natural, applied: natural },
  synced: { number: natural, applied: natural },
  deliver: deliveries,
  publish: { epoch: natural, ...published },
  published: { number: natural, refusal },
  unbound: { number: natural, refusal },
  advised: { on: flag },
  window: { bytes: natural, reason: text },
});
