import { optionalHeader, headerRule } from './header-rule.ts';
import { booleanType, millisecondsType, choiceType, textType } from './header-type.ts';
import type { NackAction } from '@lockstep/core';
import type { HeaderTable } from './header-rule.ts';

export interface NackHeaders {
  readonly action: NackAction | 'release' | 'postpone' | 'forget' | 'keep' | null;
  readonly delayMs: number | null;
  readonly isRequeued: boolean;
  readonly error: string | null;
}

export const drainHeaders: HeaderTable<{ readonly drains: boolean; readonly lastSeen: string | null }> = {
  drains: headerRule(
    'drain',
    booleanType,
    false,
    'The subscription gets no more messages, and the client can still settle those that it has: see [stop a worker](../clients/workers.md#stop-a-worker). Another UNSUBSCRIBE ends it. Without effect with `ack:auto`.',
  ),
  lastSeen: optionalHeader(
    'lockstep-last-seen',
    textType(),
    'The `message-id` of the last message that the application has seen, or `none`. Later messages [return without a mark](../clients/queues.md#return-unseen-messages). Without effect with `ack:auto`.',
  ),
};

/** How a NACK asks the broker to handle the message. */
export const nackHeaders: HeaderTable<NackHeaders> = {
  action: optionalHeader(
    'action',
    choiceType(['requeue', 'delay', 'dead-letter', 'discard', 'release', 'postpone', 'forget', 'keep', 'rollback']),
    'Return the message to its place in the queue (the default), return it after `delay`, move it to the dead letters, or discard it. `release` returns it at once, and counts no delivery. `postpone` does the same after `delay`. `forget` answers the [notice `revoked`](../clients/workers.md#acknowledgement-timeout), also in a transaction at once, and has no effect on a delivery that the notice has not listed. `keep` settles nothing: the client [will settle the message later](../clients/queues.md#keep-messages-beyond-the-prefetch), and it no longer counts for the prefetch. `rollback` is for clients that limit redeliveries themselves: the message returns at once and counts a delivery, but does not become a dead letter by that.',
  ),
  delayMs: optionalHeader(
    'delay',
    millisecondsType,
    'How long a returned message is not delivered. It needs no `action`.',
  ),
  isRequeued: headerRule(
    'requeue',
    booleanType,
    true,
    'RabbitMQ: without `action`, `false` means `action:dead-letter`.',
  ),
  error: optionalHeader(
    'error',
    textType(),
    'Why the consumer has failed. If this NACK makes a dead letter, the first 960 bytes become its `dead-letter-error`. A colon or a backslash counts twice.',
  ),
};
