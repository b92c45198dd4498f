import type { HeaderList } from '@lockstep/client/connection';
import { toRabbitAddress } from '@lockstep/kernel';

import type { Dialect, Translator, TranslatorPorts } from './dialect.ts';
import { replyQueuesOf } from './rabbit-queues.ts';

/**
 * RabbitMQ's STOMP plugin. A queue there has several addresses, of which `RabbitQueues` finds one that works. Each
 * ERROR ends the connection.
 */
export const rabbitMq: Dialect = {
  prefersTransactions: false,
  hasSelectors: false,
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
  // An ordinary subscription would need a connection of its own, too.
  isDurableRefusal: () => false,
  isRequesterGone: () => false,
  durableHeaders,
  // RabbitMQ deletes only a subscription of the same connection.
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

/** The name of the queue begins like those that RabbitMQ chooses itself, to match the same permissions. */
function durableHeaders(name: string): HeaderList {
  return [
    ['durable', 'true'],
    ['auto-delete', 'false'],
    ['x-queue-name', `stomp-subscription-${name}`],
  ];
}

function createTranslator({ clock, codec, listed, mayReach, rabbitQueues }: TranslatorPorts): Translator {
  /** By destination. `rabbitQueues` may change an address at any time, and a connection keeps the first one. */
  const addresses = new Map<string, string>();
  const findAddress = (destination: string): string => rabbitQueues.addressOf(destination, clock.monotonicMs());
  const remoteReplyTo = (replyTo: string): string | null => rabbitQueues.remoteReplyTo(replyTo);
  const localReplyTo = (replyTo: string): string => rabbitQueues.localReplyTo(replyTo, listed);
  return {
    mark: '',
    installParser() {},
    addressOf: (destination) => addresses.getOrInsertComputed(destination, findAddress),
    prepareSend: () => true,
    send(client, message, head) {
      codec.sendRelayedMessage(client, message, { rabbitReplyTo: remoteReplyTo, replyAddress: null, ...head });
    },
    read(frame) {
      const content = codec.readRelayedMessage(frame, clock.wallMs(), localReplyTo, mayReach, null);
      return { content, contentDigest: '', digest: '' };
    },
    learnFromError: (reason) => rabbitQueues.learnFromError(reason, clock.monotonicMs()),
  };
}
