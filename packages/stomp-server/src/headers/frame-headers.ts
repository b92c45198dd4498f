import { headerRule, optionalHeader } from './header-rule.ts';
import { booleanType, choiceType, textType } from './header-type.ts';
import { temporaryActionHeader } from './temporary-headers.ts';
import type { HeaderRule, HeaderTable } from './header-rule.ts';

/** A header that the specifications define or that is read elsewhere; the rule serves only the reference. */
function documented(names: string | readonly string[], allowed: string, meaning: string): HeaderRule<unknown> {
  return optionalHeader(names, { ...textType(), allowed }, meaning);
}

const receipt = documented('receipt', 'text', 'Requests a RECEIPT with this `receipt-id`.');

/** The header with which a SEND, ACK or NACK joins a transaction. */
export const transactionHeaders: HeaderTable<{ transaction: unknown }> = {
  transaction: documented('transaction', 'text', 'The frame takes effect with the COMMIT of this transaction.'),
};

export const connectFrame: readonly HeaderRule<unknown>[] = [
  documented(
    'accept-version',
    'versions, separated by commas',
    'The supported versions. The highest common one is used; 1.0 without this header.',
  ),
  documented(
    'host',
    'text',
    'The virtual host: `/`, or one of `virtualHosts` or of the aliases in `hosts`, if any are set.',
  ),
  documented('login', 'text', 'Name of the user.'),
  documented('passcode', 'text', 'Password of the user.'),
  documented(
    'heart-beat',
    'two numbers of milliseconds',
    'The intervals at which the client can send heart-beats and wants to receive them; 0: never.',
  ),
  documented(
    'client-id',
    'text of up to 255 bytes',
    'Identifies the client. Only one connection at a time can use it. Durable subscriptions belong to it.',
  ),
  documented('request-id', 'text', 'ActiveMQ and Artemis: CONNECTED has this value as `response-id`.'),
  optionalHeader(
    'on-refusal',
    choiceType(['close', 'continue']),
    'With `continue`, the ERROR for a frame with a `receipt` [leaves the connection open](../clients/errors.md#keep-the-connection-open).',
  ),
  receipt,
];

/** Headers of a SEND that its receivers get. */
export const envelopeHeaders: HeaderTable<Record<'replyTo' | 'userId' | 'timestamp' | 'correlationId', unknown>> = {
  replyTo: documented(
    'reply-to',
    'a destination',
    'Forwarded. `/temp-queue/NAME` is replaced by a name to which the receiver can reply: see [request and reply](../clients/request-reply.md).',
  ),
  userId: documented(
    'user-id',
    'the `login` of the connection',
    'Forwarded, and added for a [restricted user](../operate/permissions.md#restricted-users). Any other name is refused, so receivers can trust it, unless the broker has no users or a [link](links.md#links-to-other-products) brings the message. In a [message that is sent on](../clients/workers.md#send-a-received-message-again), it becomes `original-user-id`.',
  ),
  timestamp: documented('timestamp', 'text', "Forwarded instead of the broker's own timestamp."),
  correlationId: documented('correlation-id', 'text', 'Forwarded. The replies to a request for statistics repeat it.'),
};

/** The header with which a SUBSCRIBE chooses the format of statistics. */
export const formatHeaders: HeaderTable<{ transformation: unknown }> = {
  transformation: documented(
    'transformation',
    'text',
    'ActiveMQ: with `jms-map-json` or `jms-json`, [statistics](../clients/request-reply.md#ask-for-the-size-of-a-queue) come as JSON. Other messages stay as they were sent.',
  ),
};

// The lists below have the headers that only address a frame or ask for its receipt. Every other header belongs in a
// `HeaderTable`, so that `header-matrix.ts` says what the header does in each kind of destination.

export const sendFrame: readonly HeaderRule<unknown>[] = [
  documented('destination', 'one or more names, separated by commas', 'Where the message is sent. Required.'),
  documented('content-length', 'a number of bytes', 'Length of the body. Without it the body ends at the first NUL.'),
  documented(
    '_AMQ_ResourceName',
    'text',
    'Artemis: refused in a SEND to `activemq.management`. Use the [admin API](admin-api.md).',
  ),
  temporaryActionHeader,
  receipt,
];

export const subscribeFrame: readonly HeaderRule<unknown>[] = [
  documented('destination', 'one or more names or patterns, separated by commas', 'What to receive. Required.'),
  documented('id', 'text', 'Name of the subscription on this connection. Required in 1.1 and 1.2.'),
  receipt,
];

/** It changes no deletion that succeeds, so it is in no table of uses. */
export const strictDeletionHeader: HeaderRule<boolean> = headerRule(
  'lockstep-strict',
  booleanType,
  false,
  'With `true`, the deletion of a durable subscription is refused if it does not exist, or if this connection still consumes it.',
);

export const unsubscribeFrame: readonly HeaderRule<unknown>[] = [
  documented(
    'id',
    'text',
    'The subscription that ends. If none has this `id`, those with this `destination` end. Any other `id` has no effect.',
  ),
  documented('destination', 'a name', 'STOMP 1.0: identifies the subscription instead of `id`.'),
  strictDeletionHeader,
  receipt,
];

export const settleFrame: readonly HeaderRule<unknown>[] = [
  documented('id', 'text', 'STOMP 1.2: `ack` of the MESSAGE.'),
  documented('message-id', 'text', 'STOMP 1.0 and 1.1: `message-id` of the MESSAGE.'),
  documented(
    'subscription',
    'text',
    'STOMP 1.1: `subscription` of the MESSAGE. Without it all subscriptions are searched.',
  ),
  receipt,
];

export const transactionFrame: readonly HeaderRule<unknown>[] = [
  documented('transaction', 'text', 'Name of the transaction on this connection. Required.'),
  receipt,
];

/** The headers of the broker's frames, with their meaning. */
export const brokerFrames: readonly (readonly [frame: string, headers: readonly (readonly [string, string])[]])[] = [
  [
    'MESSAGE',
    [
      ['message-id', 'Identifies the message in the logical broker. The same on redelivery.'],
      ['subscription', '`id` of the SUBSCRIBE.'],
      [
        'ack',
        'STOMP 1.2, unless `ack:auto`: `id` for ACK and NACK. With `ack:client`, each delivery from a queue has a value of its own. In 1.1, only if the connection holds the same message from another queue: this value as `message-id` then names the delivery.',
      ],
      ['destination', 'The queue or topic to which the message was sent.'],
      ['content-length', 'Length of the body. For clients of 1.0 and 1.1 only if the SEND had it.'],
      ['redelivered', '`true` if a client may have received the message before.'],
      ['delivery-count', 'Number of deliveries, including this one.'],
      [
        'lockstep-last-delivery',
        'With `lockstep-worker`: `true` if the message leaves its queue or its plain topic subscription when this delivery fails, because it has reached its limit of deliveries. Never for dead letters and streams.',
      ],
      ['lockstep-ack-timeout', 'With `lockstep-worker`: the acknowledgement timeout in milliseconds, if there is one.'],
      ['timestamp', "When the broker received the message, in milliseconds since 1970, or the sender's own timestamp."],
      ['persistent', '`true` if the message is on disk and was not sent with `persistent:false`.'],
      ['priority', '0 to 9.'],
      ['expires', 'When the message expires, in milliseconds since 1970. Omitted if it does not expire.'],
      ['dead-letter-reason', 'Dead letters only: why the message became one.'],
      [
        'lockstep-dead-letter-redelivered',
        'Dead letters only: `true` if a consumer may have received it as one before.',
      ],
      ['dead-letter-error', 'Dead letters only: `error` of the last NACK, or the refusal of the reply.'],
      ['x-lockstep-route', '`withheld`: the message is in a queue `A::Q`, and its sender may not write to `Q`.'],
      ['original-destination', "Dead letters and messages in a virtual topic's queue: where the message was sent."],
      ['scheduledJobId', 'Repeated messages only: identifies the schedule for `AMQ_SCHEDULER_ACTION:REMOVE`.'],
      [
        'lockstep-copy-of',
        'Messages with a `duplicate-id` only: lets a client send the message again with the same headers.',
      ],
      [
        'lockstep-message-key',
        'The [key](../clients/keys.md#keys-in-stomp) that the message has in this queue. SEND ignores it.',
      ],
      ['x-stream-offset', 'For the reader of a [stream](../clients/streams.md): the same as `message-id`.'],
      ['gap', '`true` if this reader of a stream, or subscriber of a topic, may have missed messages before this one.'],
      ['browser', '`end`: there are no more messages to browse.'],
      ['lockstep-pull', '`empty`: there is no message for the [pull](../clients/queues.md#pull-one-message).'],
      [
        'lockstep-pull-reason',
        'Why a pull has got none of the waiting messages: the queue is `paused`, or at its `rate-limit` or `max-unacknowledged`; the consumer is on `standby`; or it must first settle messages, after a timeout or a crash (`held`) or because the node is short of `memory`.',
      ],
    ],
  ],
  [
    'CONNECTED',
    [
      ['version', 'The STOMP version in use.'],
      ['session', "Identifies the connection, also in the broker's log."],
      ['server', '`lockstep/` and the version of the program.'],
      ['heart-beat', 'The intervals at which the broker sends heart-beats and expects them, in milliseconds.'],
      ['response-id', '`request-id` of CONNECT, if it has one.'],
      ['on-refusal', '`continue`, if CONNECT has asked for it.'],
      ['max-body-bytes', 'With `on-refusal`: `limits.bodyBytes`. A larger frame closes the connection.'],
      ['max-header-bytes', 'The same for `limits.headerBytes`.'],
      ['max-headers', 'The same for `limits.headers`.'],
      ['lockstep-keys', 'With `on-refusal`: `true` if the user is not restricted.'],
      ['failover', 'A URI with all nodes, for clients that support fail-over.'],
    ],
  ],
  [
    'RECEIPT',
    [
      ['receipt-id', '`receipt` of the frame.'],
      [
        'lockstep-key-result',
        'For a SEND with a [key](../clients/keys.md#keys-in-stomp): `stored`, `kept`, `removed`, `present`, `outdated` or `absent`.',
      ],
      ['lockstep-key-alias', 'With `kept`: the alias of the message that has the key, if it has one.'],
      [
        'lockstep-dead-letter-queue',
        'For a [request for dead letters](destinations.md#retry-and-remove-dead-letters) with `find`: the queue that gets them.',
      ],
      ['lockstep-changed', 'With `retry` or `remove`: the number of dead letters that have left that queue.'],
      ['lockstep-stayed', 'With `retry`: the number of dead letters that could not return.'],
      ['x-stream-offset', 'For a SUBSCRIBE to a stream: the offset at which the reader starts.'],
      [
        'x-stream-origin',
        'Names the history to which the offsets belong. All nodes give the same value, which can change at a restart.',
      ],
      ['gap', '`true` if messages may be missing between that offset and the first message.'],
      [
        'throttled',
        'Destination and reason, if the producer is blocked: see [flow control](../clients/flow-control.md).',
      ],
    ],
  ],
  [
    'ERROR',
    [
      ['message', 'The error, in one line. The body says how to correct it.'],
      ['receipt-id', '`receipt` of the frame that was refused.'],
      ['error-code', 'The cause, as a stable [code for programs](../clients/errors.md#error-codes).'],
      ['max-subscriptions', 'After a SUBSCRIBE beyond a limit of subscriptions: that limit.'],
      ['refused', 'The connection stays open. `temporary`: the same frame may pass later. Otherwise `permanent`.'],
      ['version', 'After a CONNECT without a common version: the versions that the broker supports.'],
    ],
  ],
];
