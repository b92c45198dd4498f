import { optionalHeader, headerRule } from './header-rule.ts';
import {
  booleanType,
  factorType,
  intMax,
  integerType,
  millisecondsType,
  choiceType,
  pullWaitType,
  textType,
} from './header-type.ts';
import type { AckMode, PullWait } from '@lockstep/core';
import type { HeaderTable } from './header-rule.ts';
import type { HeaderType } from './header-type.ts';

export interface DurableHeaders {
  readonly subscriptionName: string | null;
  readonly queueName: string | null;
  readonly isDurable: boolean;
  readonly isPersistent: boolean;
  readonly isDeletedWhenUnused: boolean | null;
}

const falseUnlessTrue: HeaderType<boolean> = {
  allowed: 'true, or anything else for false',
  parse: (value) => booleanType.parse(value) ?? false,
};

/** Headers by which a SUBSCRIBE or UNSUBSCRIBE identifies a durable subscription. */
export const durableHeaders: HeaderTable<DurableHeaders> = {
  subscriptionName: optionalHeader(
    [
      'activemq.subscriptionName',
      'durable-subscription-name',
      'durable-subscriber-name',
      'activemq.subcriptionName',
      'subscriptionName',
    ],
    textType(),
    'Name of the durable subscription of this `client-id`. ActiveMQ 4 spelled it `subcriptionName`.',
  ),
  queueName: optionalHeader(
    'x-queue-name',
    textType(),
    "RabbitMQ: for a topic, the name of a queue that receives the topic's messages. All consumers that name it share them. Without `auto-delete:false` it is deleted with its last consumer.",
  ),
  isDurable: headerRule(
    'durable',
    booleanType,
    false,
    'With `auto-delete:false`, for a topic: a durable subscription, named after the topic and `id`, as in RabbitMQ.',
  ),
  isPersistent: headerRule(
    'persistent',
    falseUnlessTrue,
    false,
    'Like `durable`. Some clients also send the `persistent` header of their messages here, with any value.',
  ),
  isDeletedWhenUnused: optionalHeader(
    'auto-delete',
    booleanType,
    'For a topic, `false` with `durable:true` or `x-queue-name`: a durable subscription. RabbitMQ: `true` for `/queue/NAME` deletes the queue with its last consumer: see [exclusive and auto-delete queues](../clients/queues.md#exclusive-and-auto-delete-queues).',
  ),
};

export interface SubscribeHeaders {
  readonly ackMode: AckMode;
  readonly prefetchCount: number | null;
  /** -1: no limit. */
  readonly windowBytes: number | null;
  readonly pull: PullWait | null;
  readonly selector: string;
  readonly isSelectorTyped: boolean;
  readonly isBrowser: boolean;
  readonly priority: number;
  readonly isExclusiveConsumer: boolean;
  readonly isExclusiveQueue: boolean;
  readonly isNoLocal: boolean;
  readonly isRetroactive: boolean;
  readonly pendingMessagesMax: number;
  readonly ackTimeoutMs: number;
  readonly isAckAutomatic: boolean;
  readonly maxDeliveries: number | null;
  readonly redeliveryDelayMs: number | null;
  readonly redeliveryBackoff: number | null;
  readonly isWorker: boolean;
  readonly queueType: 'classic' | 'quorum' | 'stream' | null;
}

/** Headers that control how a subscription is served. */
export const subscribeHeaders: HeaderTable<SubscribeHeaders> = {
  ackMode: headerRule(
    'ack',
    choiceType(['auto', 'client', 'client-individual']),
    'auto',
    'How messages are acknowledged: automatically when they are sent, by an ACK that includes all earlier ones, or individually.',
  ),
  prefetchCount: optionalHeader(
    ['prefetch-count', 'activemq.prefetchSize', 'prefetchSize'],
    integerType(0, 999_999_999_999_999),
    'Maximum number of unacknowledged messages; 1,000 by default. 0: no limit on their number with `ack:client`, otherwise 1,000. Their total size is always limited.',
  ),
  windowBytes: optionalHeader(
    'consumer-window-size',
    { ...integerType(-1, intMax), allowed: 'a number of bytes, or -1' },
    'Artemis: no further message is delivered while the unacknowledged ones have this size. 0: one message at a time; -1: like `prefetch-count:0`.',
  ),
  pull: optionalHeader(
    'lockstep-pull',
    pullWaitType,
    '[Pulls one message](../clients/queues.md#pull-one-message), and waits so long for it. Another SUBSCRIBE with the same `id` and `destination` pulls the next one. `none` asks for nothing. The subscription has no prefetch.',
  ),
  selector: headerRule(
    ['selector', 'activemq.selector'],
    textType(),
    '',
    'Receive only messages that match: see [selectors](../clients/selectors.md).',
  ),
  isSelectorTyped: headerRule(
    'lockstep-typed-selector',
    booleanType,
    false,
    'The selector [compares as JMS does](../clients/selectors.md#typed-selectors): a header is a string, unless `jms-types` declares its type.',
  ),
  isBrowser: headerRule(
    ['browser', 'activemq.browser'],
    booleanType,
    false,
    'Receive copies of the messages in the queue, then a MESSAGE with `browser:end`.',
  ),
  priority: headerRule(
    ['activemq.priority', 'x-priority'],
    integerType(-intMax, intMax),
    0,
    'Consumers with a higher priority receive messages first, while they have capacity.',
  ),
  isExclusiveConsumer: headerRule(
    ['activemq.exclusive', 'x-single-active-consumer'],
    booleanType,
    false,
    'Only this consumer receives messages of the queue. Others wait to take its place.',
  ),
  isExclusiveQueue: headerRule(
    'exclusive',
    booleanType,
    false,
    'RabbitMQ: only this connection can use `/queue/NAME`, which is deleted with it: see [exclusive and auto-delete queues](../clients/queues.md#exclusive-and-auto-delete-queues). For a durable or named subscription: like `activemq.exclusive`.',
  ),
  isNoLocal: headerRule(
    ['activemq.noLocal', 'no-local', 'noLocal'],
    booleanType,
    false,
    'For a topic: exclude messages that this connection sends. A durable or named subscription excludes those of its `client-id`; without one, it excludes nothing.',
  ),
  isRetroactive: headerRule(
    ['activemq.retroactive', 'retroactive'],
    booleanType,
    false,
    'For a topic that retains messages, and for a stream: receive the stored messages first.',
  ),
  pendingMessagesMax: headerRule(
    'activemq.maximumPendingMessageLimit',
    integerType(-intMax, intMax),
    0,
    'For a topic subscription that is not durable: only the newest messages, up to this number, wait behind the unacknowledged ones; older ones are dropped. 0 or less: the policy `slowSubscriber` of the topic applies.',
  ),
  ackTimeoutMs: headerRule(
    'ack-timeout',
    millisecondsType,
    0,
    'The oldest unacknowledged message [goes to another consumer](../clients/workers.md#acknowledgement-timeout) after this time; 0: never. The policy `ackTimeout` can shorten it.',
  ),
  isAckAutomatic: headerRule(
    'lockstep-auto-ack',
    booleanType,
    false,
    'For a library that acknowledges messages before its program sees them, and so only controls the flow with ACK. As with `ack:auto`, the policy `ackTimeout` does not apply.',
  ),
  maxDeliveries: optionalHeader(
    'max-deliveries',
    integerType(0, 999_999_999),
    'After this number of deliveries a message becomes a dead letter; 0: never. The default is the policy of the queue.',
  ),
  redeliveryDelayMs: optionalHeader(
    ['redelivery-delay', 'activemq.redeliveryDelay'],
    millisecondsType,
    'Delay before a message that this consumer returns is delivered again. The default is the policy of the queue, whose `redeliveryDelayMax` caps it.',
  ),
  redeliveryBackoff: optionalHeader(
    'redelivery-backoff',
    factorType,
    'The factor by which this delay grows with each redelivery.',
  ),
  isWorker: headerRule(
    'lockstep-worker',
    booleanType,
    false,
    'Asks for `lockstep-last-delivery`, and for a MESSAGE with `message-id:revoked` when an acknowledgement timeout returns messages. Answer the jobs that you have not started with `action:forget`. With `revoked-by:lease`, the node was cut off and another consumer takes over: stop the running jobs too. See [workers](../clients/workers.md#acknowledgement-timeout), and the effect on [crashes and timeouts](deliveries.md).',
  ),
  queueType: optionalHeader(
    'x-queue-type',
    choiceType(['classic', 'quorum', 'stream']),
    'RabbitMQ: `classic` and `quorum` queues behave the same here; `stream` declares a [stream](../clients/streams.md), also on a SEND.',
  ),
};
