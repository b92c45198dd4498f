import type { HeaderList } from '@lockstep/client/connection';
import { toRabbitAddress } from '@lockstep/kernel';

import type { Dialect, Translator, TranslatorPorts } from './dialect.ts';
import { rabbitHeaders } from './rabbit-headers.ts';
import { replyQueuesOf } from './rabbit-queues.ts';
import { readRelayedMessage } from './read-message.ts';
import type { Reading } from './read-message.ts';
import { isLockstepTemporary, saveReplyTo, sendRelayedMessage } from './send-message.ts';
import type { Sending } from './send-message.ts';

/**
 * RabbitMQ's STOMP plugin. A queue there has several addresses, of which `RabbitQueues` finds one that works. Each
 * ERROR ends the connection.
 */
export const rabbitMq: Dialect = {
  prefersTransactions: false,
  maySendSelector: false,
  hasDurableSubscriptions: true,
  returnsOnUnsubscribe: false,
  // Quorum queues have a delivery limit.
  mayLimitDeliveries: true,
  hasStableIds: false,
  acceptsOneAckForCopies: false,
  closesAtUnconvertible: false,
  namesReceiptInErrors: false,

  replyPatternOf: replyQueuesOf,
  isUniqueId: () => false,
  mayComeFrom: () => true,
  // Falling back to a non-durable subscription would gain nothing, because it needs a connection of its own too.
  isDurableRefusal: () => false,
  isRequesterGone: () => false,
  durableHeaders,
  // RabbitMQ deletes a durable subscription only if this connection has subscribed to it.
  prepareDeletion(client, { name, topic }) {
    client.write('SUBSCRIBE', [
      ['id', name],
      ...durableHeaders(name),
      ['destination', toRabbitAddress(topic)],
      ['ack', 'client'],
      ['prefetch-count', '1'],
    ]);
  },
  createTranslator,
};

/**
 * RabbitMQ keeps a durable subscription in a queue. Its name begins like the names that RabbitMQ chooses itself, so
 * that the same permissions apply.
 */
function durableHeaders(name: string): HeaderList {
  return [
    ['durable', 'true'],
    ['auto-delete', 'false'],
    ['x-queue-name', `stomp-subscription-${name}`],
  ];
}

function createTranslator({ clock, listed, mayReach, rabbitQueues }: TranslatorPorts): Translator {
  /** By destination. `rabbitQueues` may change an address at any time, and a connection keeps the first one. */
  const addresses = new Map<string, string>();
  const findAddress = (destination: string): string => rabbitQueues.addressOf(destination, clock.monotonicMs());
  const reading: Reading = {
    rules: rabbitHeaders,
    localReplyTo: (replyTo) => rabbitQueues.localReplyTo(replyTo, listed),
    mayReach,
  };
  const sending: Sending = {
    rules: rabbitHeaders,
    replaceReplyTo(replyTo) {
      // Null: RabbitMQ would refuse the value, or no reply could reach the destination from there.
      const address = isLockstepTemporary(replyTo) ? null : rabbitQueues.remoteReplyTo(replyTo);
      if (address === null) return saveReplyTo(replyTo, null);
      return address === replyTo ? null : [['reply-to', address]];
    },
  };
  return {
    mark: '',
    installParser() {},
    addressOf: (destination) => addresses.getOrInsertComputed(destination, findAddress),
    prepareSend: () => true,
    send: (client, message, head) => sendRelayedMessage(client, message, head, sending),
    // Digests only help to recognize repeated messages, which needs stable ids.
    read: (frame) => ({ content: readRelayedMessage(frame, reading, clock.wallMs()), contentDigest: '', digest: '' }),
    learnFromError: (reason) => rabbitQueues.learnFromError(reason, clock.monotonicMs()),
  };
}
