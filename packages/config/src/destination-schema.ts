import {
  defaultBrokerOptions,
  defaultPolicy,
  DestinationPattern,
  explainSelectorError,
  hasInnerMultiLevelWildcard,
  parseSelector,
  Selector,
} from '@lockstep/core';
import type { z } from 'zod';
import {
  bareName,
  hasHostMark,
  isAdvisoryTopic,
  isNamedQueue,
  isNamedTopic,
  topicNamed,
  withDefaultKind,
} from '@lockstep/kernel';

import {
  durationKey,
  flagKey,
  matchingKey,
  valueKey,
  choiceKey,
  textKey,
  textOrNumberKey,
  timeKey,
  parseBytes,
  listKey,
  sectionKey,
  wholeNumberKey,
} from './leaves.ts';
import { entryHostKey } from './host-schema.ts';

export const patternAllowed =
  "'>' for all destinations, or a pattern such as /queue/orders.> or /topic/*.prices; * matches one level, > all further levels";

/** A key whose value is a destination pattern. */
export function patternKey(description: string): z.ZodType<string> {
  const isPattern = (text: string): boolean => DestinationPattern.parse(text) !== undefined && !hasHostMark(text);
  return matchingKey(patternAllowed, isPattern, description);
}

/** `zero`: the meaning of 0. */
function size(zero: string, description: string): z.ZodType<number> {
  const allowed = `a size, such as 64MiB, or a number of bytes; 0 means ${zero}`;
  return valueKey(textOrNumberKey(allowed), allowed, description, parseBytes);
}

function factor(description: string): z.ZodType<number> {
  const allowed = 'a number from 1 to 100, such as 2 or 1.5';
  return valueKey(textOrNumberKey(allowed), allowed, description, (given) => {
    const value = /^\d+(\.\d+)?$/.test(String(given)) ? Number(given) : NaN;
    return value >= 1 && value <= 100 ? value : undefined;
  });
}

const queueAllowed = 'a queue: /queue/NAME, or only NAME';

function queue(description: string): z.ZodType<string> {
  return valueKey(textKey(queueAllowed), queueAllowed, description, (given) => {
    const name = withDefaultKind('queue', String(given));
    return isNamedQueue(name) && !hasHostMark(name) && /^[^/\s,*>][^\s,*>]{0,200}$/.test(bareName(name))
      ? name
      : undefined;
  });
}

/** Whether the name is valid in an entry with `topics`, as the collecting queue or as one of its topics. */
export function hasValidBareName(name: string): boolean {
  return /^[^,\p{Cc}]{1,255}$/u.test(bareName(name));
}

const topicAllowed =
  'a topic or a pattern, such as /topic/orders or /topic/orders.>, with > only at the end; advisories are not stored';

const topic = valueKey(textKey(topicAllowed), topicAllowed, '', (given) => {
  const name = String(given);
  const isTopic = isNamedTopic(name) && !hasHostMark(name) && hasValidBareName(name) && !isAdvisoryTopic(name);
  return isTopic && !hasInnerMultiLevelWildcard(name) ? name : undefined;
});

const selectorAllowed = "a selector, such as `region = 'eu'`";

const selector = textKey(selectorAllowed)
  .superRefine((given, context) => {
    const parsed = parseSelector(String(given));
    if (parsed instanceof Selector) return;
    const [problem] = explainSelectorError(String(given), parsed).split('\n');
    context.addIssue({ code: 'custom', message: `must be ${selectorAllowed} (${problem})` });
  })
  .meta({
    description: 'With `topics`: the queue collects only the messages that this selects.',
    allowed: selectorAllowed,
  });

export const destinationKey = sectionKey('', {
  host: entryHostKey,
  match: patternKey('The destinations to which this entry applies.'),
  glob: flagKey(
    'Whether `match` can match within a level: `*` then stands for any characters, also dots, and `?` for one, as in `/queue/*-user*`.',
  ).prefault(false),
  maxDeliveries: wholeNumberKey(
    'no limit',
    'Number of failed deliveries after which a message becomes a dead letter. A SUBSCRIBE can set another limit with `max-deliveries`.',
  ).prefault(defaultPolicy.maxDeliveries),
  countLostConnections: flagKey(
    'Whether a lost connection counts as a failed delivery of its oldest unacknowledged message, which may have crashed the consumer. This never destroys a message: one that cannot become a dead letter stays in its queue.',
  ).prefault(defaultPolicy.countsLostConnections),
  ackTimeout: timeKey(
    'no limit',
    'The oldest unacknowledged message of a consumer goes to another one after this time. It applies to later SUBSCRIBE frames without `ack:auto`, which can set a shorter time with `ack-timeout`.',
  ).prefault(0),
  strictGroupOrder: flagKey(
    'Whether a message with `JMSXGroupID` waits until the one before it in its group has left the queue, also during a redelivery delay. Other groups go on: see docs/clients/groups.md#strict-order-in-groups.',
  ).prefault(defaultPolicy.hasStrictGroups),
  rateLimit: wholeNumberKey(
    'no limit',
    'Maximum number of deliveries in each `rateLimitPeriod`, to all consumers of a queue together: see docs/clients/queues.md#limit-the-deliveries-of-a-queue.',
  ).prefault(0),
  rateLimitPeriod: durationKey('1ms', 'The period of `rateLimit`.').prefault(defaultPolicy.ratePeriodMs),
  maxUnacknowledged: wholeNumberKey(
    'no limit',
    'Maximum number of messages that all consumers of a queue together hold without an acknowledgement.',
  ).prefault(0),
  alarmAfter: timeKey(
    'never',
    'How long a message can wait, or stay unacknowledged, before an alarm names the reason. Without it, only faults raise alarms: see docs/operate/monitoring.md#messages-that-do-not-move.',
  ).optional(),
  deadLetter: choiceKey(
    ['shared', 'individual', 'none'],
    '`shared`: all dead letters go to `deadLetterQueue`. `individual`: those of the queue NAME go to `/queue/DLQ.NAME`. `none`: they are dropped. A dead letter is never moved again automatically.',
  ).prefault('shared'),
  deadLetterQueue: queue('The dead letter queue for `deadLetter: shared`.').prefault(defaultPolicy.deadLetterQueue),
  redeliveryDelay: timeKey(
    'no delay',
    'Delay before a returned message is delivered again. A NACK or SUBSCRIBE can set another delay.',
  ).prefault(defaultPolicy.redeliveryDelayMs),
  redeliveryBackoff: factor('Factor by which `redeliveryDelay` grows with each redelivery.').prefault(
    defaultPolicy.redeliveryBackoff,
  ),
  redeliveryDelayMax: timeKey('no limit', 'Maximum delay before a redelivery, unless its NACK has a `delay`.').prefault(
    defaultPolicy.redeliveryDelayMaxMs,
  ),
  timeToLive: timeKey(
    'no limit',
    'Maximum time to live of messages. A SEND can set a shorter one with `ttl` or `expires`.',
  ).prefault(0),
  expired: choiceKey(
    ['asked', 'dead-letter', 'discard'],
    'Whether expired messages become dead letters or are dropped. With `asked`, only those sent with `persistent:true` become dead letters.',
  ).prefault(defaultPolicy.expired),
  maxMessages: wholeNumberKey('no limit', 'Maximum number of messages in a queue.').prefault(0),
  maxBytes: size('no limit', 'Maximum size of the messages in a queue, headers and bodies.').prefault(0),
  countUnacknowledged: flagKey(
    'Whether `maxMessages` and `maxBytes` include the messages that consumers hold. With `false`, only waiting messages count, as in RabbitMQ, and `whenFull` cannot be `wait`.',
  ).prefault(defaultPolicy.countsUnacknowledged),
  whenFull: choiceKey(
    ['wait', 'reject', 'reject-publish', 'drop-oldest', 'dead-letter'],
    'What happens when a SEND exceeds `maxMessages` or `maxBytes`. See docs/clients/flow-control.md.',
  ).prefault(defaultPolicy.whenFull),
  deleteIdle: timeKey(
    'never',
    'How long a durable subscription or a queue of a virtual topic can be unused before it is deleted with its messages. After an outage of a minute or more, the time starts again.',
  ).prefault(0),
  deleteIdleQueues: flagKey(
    'Whether `deleteIdle` also deletes plain queues, including dead letter queues, that have had no consumer for that time. Their time starts again with each new master. Paused queues and queues with `topics` stay.',
  ).prefault(defaultPolicy.deletesIdleQueue),
  collectVirtualTopic: flagKey(
    'Whether the queue of a virtual topic collects before its first SUBSCRIBE, as in ActiveMQ: at once if an entry names it, and otherwise as soon as it holds a message. Its consumers then need no permission for the topic.',
  ).prefault(defaultPolicy.collectsVirtualTopic),
  subscribeByName: flagKey(
    'Whether `x-queue-name:NAME` in a SUBSCRIBE to a topic names the queue NAME, as in RabbitMQ: the client then needs the permissions for this queue, and consumes the queue if the queue has `topics`. If the queue has no `topics`, the client gets a separate subscription, which takes the messages of the queue.',
  ).prefault(false),
  stream: flagKey('The queue is a stream, whose readers remove nothing: see docs/clients/streams.md.').prefault(
    defaultPolicy.isStream,
  ),
  retain: wholeNumberKey(
    'no such limit',
    'How many of the last messages a topic or a stream keeps. A topic with `retain`, `retainFor` or `retainBytes` retains messages for subscribers with `x-stream-offset` or `activemq.retroactive:true`.',
  ).prefault(defaultPolicy.retained),
  retainFor: timeKey('no such limit', 'How long a topic or a stream keeps a message.').prefault(0),
  retainBytes: size('no such limit', 'How many bytes of headers and bodies each topic or stream keeps.').prefault(0),
  slowSubscriber: choiceKey(
    ['disconnect', 'drop-oldest', 'drop-newest'],
    'For topics: what happens to a subscriber whose backlog exceeds `limits.topicBacklogBytes`.',
  ).prefault(defaultPolicy.whenSlow),
  sharedSubscriptions: flagKey(
    'For topics: whether several subscribers can share the messages of a durable subscription. With `false`, a second one gets an ERROR.',
  ).prefault(defaultPolicy.sharesDurable),
  topics: listKey(
    topic,
    `[${topicNamed('orders.>')}]`,
    'The queue that `match` names receives each message of these topics once, also without consumers. This key applies even if an earlier entry matches the queue.',
  ).optional(),
  selector: selector.optional(),
});

export const duplicatesKey = sectionKey(
  'A SEND that repeats a `duplicate-id` for the same destination gets its RECEIPT and has no other effect. The values of the master apply.',
  {
    ids: wholeNumberKey(
      'no detection',
      'How many ids the broker remembers, for all queues of a virtual host together. The oldest are forgotten first.',
    ).prefault(defaultBrokerOptions.duplicateIdsMax),
    age: durationKey('1s', 'How long the broker remembers an id. The time of an outage does not count.').prefault(
      defaultBrokerOptions.duplicateAgeMs,
    ),
  },
);

/** The only keys that apply to a queue `/forward/BROKER`. */
export const forwardKeys: ReadonlySet<string> = new Set(['maxMessages', 'maxBytes', 'whenFull']);
