// The keys of a policy. Each is declared only here. The schema and the reference of the configuration, and the
// types and defaults of policies, are derived from this table (docs/internals/recipes.md).
import { sharedDeadLetterQueue } from '@lockstep/kernel';

/**
 * What a key applies to.
 * - `all`: queues, topics and the queues `/forward/BROKER`. No other scope includes these forward queues.
 * - `topics-and-streams`: a limit of retention
 * - `entry`: the entry of `destinations` itself. Such a key is not part of the policy.
 */
type PolicyScope = 'all' | 'queues-and-topics' | 'queues' | 'topics' | 'topics-and-streams' | 'entry';

/**
 * What the value 0 means, in the words of the manual. In a `DestinationPolicy`, `no limit` and `never` become Infinity,
 * and the others stay 0.
 */
export type MeaningOfZero = 'no limit' | 'never' | 'no delay' | 'no such limit';

export type PolicyValue = boolean | number | string | undefined;

/** The type of a key decides which values it accepts, and how they are shown. */
type KeyType =
  | { readonly type: 'flag' }
  | {
      readonly type: 'choice';
      readonly choices: readonly string[];
    }
  /** A whole number. `unit`: the noun that follows it in the preview of a change; null: none. */
  | { readonly type: 'count'; readonly unit: 'message' | 'delivery' | null; readonly zero: MeaningOfZero }
  /** Milliseconds. */
  | { readonly type: 'time'; readonly zero: MeaningOfZero }
  /** Milliseconds, at least 1. */
  | { readonly type: 'period' }
  /** Bytes. */
  | { readonly type: 'size'; readonly zero: MeaningOfZero }
  /** A number from 1 to 100. */
  | { readonly type: 'factor' }
  /** The name of a queue: `/queue/…`. */
  | { readonly type: 'queue' };

export type PolicyKey = KeyType & {
  /** Undefined: the key has no value unless an entry sets it. */
  readonly default: PolicyValue;
  readonly scope: PolicyScope;
  /** The text for the reference and the JSON Schema. */
  readonly description: string;
};

const table = {
  glob: {
    type: 'flag',
    default: false,
    scope: 'entry',
    description:
      'Whether `match` can match within a level: `*` then stands for any characters, also dots, and `?` for one, as in `/queue/*-user*`.',
  },
  maxDeliveries: {
    type: 'count',
    unit: 'delivery',
    zero: 'no limit',
    default: 6,
    scope: 'queues-and-topics',
    description:
      'Number of failed deliveries after which a message becomes a dead letter. A SUBSCRIBE can set another limit with `max-deliveries`.',
  },
  countLostConnections: {
    type: 'flag',
    default: true,
    scope: 'queues-and-topics',
    description:
      'Whether a lost connection counts as a failed delivery of its oldest unacknowledged message, which may have crashed the consumer. This never destroys a message: one that cannot become a dead letter stays in its queue.',
  },
  ackTimeout: {
    type: 'time',
    zero: 'no limit',
    default: 0,
    scope: 'queues-and-topics',
    description:
      'The oldest unacknowledged message of a consumer goes to another one after this time. It applies to later SUBSCRIBE frames without `ack:auto`, which can set a shorter time with `ack-timeout`.',
  },
  strictGroupOrder: {
    type: 'flag',
    default: false,
    scope: 'queues-and-topics',
    description:
      'Whether a message with `JMSXGroupID` waits until the one before it in its group has left the queue, also during a redelivery delay. Other groups go on: see docs/clients/groups.md#strict-order-in-groups.',
  },
  rateLimit: {
    type: 'count',
    unit: null,
    zero: 'no limit',
    default: 0,
    scope: 'queues-and-topics',
    description:
      'Maximum number of deliveries in each `rateLimitPeriod`, to all consumers of a queue together: see docs/clients/queues.md#limit-the-deliveries-of-a-queue.',
  },
  rateLimitPeriod: {
    type: 'period',
    default: 1000,
    scope: 'queues-and-topics',
    description: 'The period of `rateLimit`.',
  },
  maxUnacknowledged: {
    type: 'count',
    unit: null,
    zero: 'no limit',
    default: 0,
    scope: 'queues-and-topics',
    description: 'Maximum number of messages that all consumers of a queue together hold without an acknowledgement.',
  },
  alarmAfter: {
    type: 'time',
    zero: 'never',
    default: undefined,
    scope: 'queues-and-topics',
    description:
      'How long a message can wait, or stay unacknowledged, before an alarm names the reason. Without it, only faults raise alarms: see docs/operate/monitoring.md#messages-that-do-not-move.',
  },
  deadLetter: {
    type: 'choice',
    choices: ['shared', 'individual', 'none'],
    default: 'shared',
    scope: 'queues-and-topics',
    description:
      '`shared`: all dead letters go to `deadLetterQueue`. `individual`: those of the queue NAME go to `/queue/DLQ.NAME`. `none`: they are dropped. A dead letter is never moved again automatically.',
  },
  deadLetterQueue: {
    type: 'queue',
    default: sharedDeadLetterQueue as string,
    scope: 'queues-and-topics',
    description: 'The dead letter queue for `deadLetter: shared`.',
  },
  deadLetterNonPersistent: {
    type: 'flag',
    default: false,
    scope: 'queues-and-topics',
    description:
      'Whether messages with `persistent:false` become dead letters too, instead of being dropped. Expired ones also need `expired: dead-letter`.',
  },
  deadLetterOnLoss: {
    type: 'flag',
    default: true,
    scope: 'queues-and-topics',
    description:
      "Whether a lost connection that `countLostConnections` counts can be a message's last delivery. With `false`, the message returns at once, as in ActiveMQ, and the redelivery policy of a transacted JMS session decides by the count.",
  },
  redeliveryDelay: {
    type: 'time',
    zero: 'no delay',
    default: 0,
    scope: 'queues-and-topics',
    description: 'Delay before a returned message is delivered again. A NACK or SUBSCRIBE can set another delay.',
  },
  redeliveryBackoff: {
    type: 'factor',
    default: 1,
    scope: 'queues-and-topics',
    description: 'Factor by which `redeliveryDelay` grows with each redelivery.',
  },
  redeliveryDelayMax: {
    type: 'time',
    zero: 'no limit',
    default: 3_600_000,
    scope: 'queues-and-topics',
    description: 'Maximum delay before a redelivery, unless its NACK has a `delay`.',
  },
  timeToLive: {
    type: 'time',
    zero: 'no limit',
    default: 0,
    scope: 'queues-and-topics',
    description: 'Maximum time to live of messages. A SEND can set a shorter one with `ttl` or `expires`.',
  },
  expired: {
    type: 'choice',
    choices: ['asked', 'dead-letter', 'discard'],
    default: 'asked',
    scope: 'queues-and-topics',
    description:
      'Whether expired messages become dead letters or are dropped. With `asked`, only those sent with `persistent:true` become dead letters.',
  },
  maxMessages: {
    type: 'count',
    unit: 'message',
    zero: 'no limit',
    default: 0,
    scope: 'all',
    description: 'Maximum number of messages in a queue.',
  },
  maxBytes: {
    type: 'size',
    zero: 'no limit',
    default: 0,
    scope: 'all',
    description: 'Maximum size of the messages in a queue, headers and bodies.',
  },
  countUnacknowledged: {
    type: 'flag',
    default: true,
    scope: 'queues-and-topics',
    description:
      'Whether `maxMessages` and `maxBytes` include the messages that consumers hold. With `false`, only waiting messages count, as in RabbitMQ, and `whenFull` cannot be `wait`.',
  },
  whenFull: {
    type: 'choice',
    choices: ['wait', 'reject', 'reject-publish', 'drop-oldest', 'dead-letter'],
    default: 'wait',
    scope: 'all',
    description: 'What happens when a SEND exceeds `maxMessages` or `maxBytes`. See docs/clients/flow-control.md.',
  },
  deleteIdle: {
    type: 'time',
    zero: 'never',
    default: 0,
    scope: 'queues-and-topics',
    description:
      'How long a durable subscription or a queue of a virtual topic can be unused before it is deleted with its messages. After an outage of a minute or more, the time starts again.',
  },
  deleteIdleQueues: {
    type: 'flag',
    default: false,
    scope: 'queues',
    description:
      'Whether `deleteIdle` also deletes plain queues, including dead letter queues, that have had no consumer for that time. Their time starts again with each new master. Paused queues and queues with `topics` stay.',
  },
  collectVirtualTopic: {
    type: 'flag',
    default: false,
    scope: 'queues',
    description:
      'Whether the queue of a virtual topic collects before its first SUBSCRIBE, as in ActiveMQ: at once if an entry names it, and otherwise as soon as it holds a message. Its consumers then need no permission for the topic.',
  },
  subscribeByName: {
    type: 'flag',
    default: false,
    scope: 'queues',
    description:
      'Whether `x-queue-name:NAME` in a SUBSCRIBE to a topic names the queue NAME, as in RabbitMQ: the client then needs the permissions for this queue, and consumes the queue if the queue has `topics`. If the queue has no `topics`, the client gets a separate subscription, which takes the messages of the queue.',
  },
  stream: {
    type: 'flag',
    default: false,
    scope: 'queues',
    description: 'The queue is a stream, whose readers remove nothing: see docs/clients/streams.md.',
  },
  retain: {
    type: 'count',
    unit: 'message',
    zero: 'no such limit',
    default: 0,
    scope: 'topics-and-streams',
    description:
      'How many of the last messages a topic or a stream keeps. A topic with `retain`, `retainFor` or `retainBytes` retains messages for subscribers with `x-stream-offset` or `activemq.retroactive:true`.',
  },
  retainFor: {
    type: 'time',
    zero: 'no such limit',
    default: 0,
    scope: 'topics-and-streams',
    description: 'How long a topic or a stream keeps a message.',
  },
  retainBytes: {
    type: 'size',
    zero: 'no such limit',
    default: 0,
    scope: 'topics-and-streams',
    description: 'How many bytes of headers and bodies each topic or stream keeps.',
  },
  slowSubscriber: {
    type: 'choice',
    choices: ['disconnect', 'drop-oldest', 'drop-newest'],
    default: undefined,
    scope: 'topics',
    description:
      'For topics: what happens to a subscriber whose backlog exceeds `limits.topicBacklogBytes`. Without this key, further messages wait on the disk, up to `limits.topicSpoolBytes`.',
  },
  sharedSubscriptions: {
    type: 'flag',
    default: false,
    scope: 'topics',
    description:
      'For topics: whether several subscribers can share the messages of a durable subscription. With `false`, a second one gets an ERROR.',
  },
} as const;

type Table = typeof table;

export type PolicyKeyName = keyof Table;

/** The names of the keys whose row has these properties, such as `{ scope: 'all' }`. */
export type PolicyKeysWith<Properties> = {
  [Name in PolicyKeyName]: Table[Name] extends Properties ? Name : never;
}[PolicyKeyName];

type ValueOf<Row> = Row extends { readonly choices: readonly (infer Choice)[] }
  ? Choice
  : Row extends { readonly type: 'flag' }
    ? boolean
    : Row extends { readonly type: 'queue' }
      ? string
      : number;

/** A value for each key, as it is configured. */
export type PolicyValues = {
  readonly [Name in PolicyKeyName]: ValueOf<Table[Name]> | Extract<Table[Name]['default'], undefined>;
};

/** The rows of the table. This type checks that each row is complete, and that its default is a value of the key. */
export const policyKeys: { readonly [Name in PolicyKeyName]: PolicyKey & { readonly default: PolicyValues[Name] } } =
  table;

/** In the order in which the reference and the admin API list the keys. */
export const policyKeyNames = Object.keys(table) as readonly PolicyKeyName[];

/** Returns an object with one property for each key. The caller ensures that each value has its type in `Result`. */
export function mapPolicyKeys<Result extends Record<PolicyKeyName, unknown>>(
  valueOf: (key: PolicyKey, name: PolicyKeyName) => unknown,
): Result {
  return Object.fromEntries(policyKeyNames.map((name) => [name, valueOf(policyKeys[name], name)])) as Result;
}

export const defaultPolicyValues: PolicyValues = mapPolicyKeys<PolicyValues>((key) => key.default);
