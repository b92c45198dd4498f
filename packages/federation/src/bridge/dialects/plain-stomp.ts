import type { Dialect, Translator, TranslatorPorts } from './dialect.ts';

/**
 * Any STOMP broker other than ActiveMQ and RabbitMQ. Nothing is known about it, so the bridge relies only on the
 * standard: destinations keep their names, and no message id is trusted.
 */
export const plainStomp: Dialect = {
  prefersTransactions: false,
  // A broker without selectors ignores the header.
  hasSelectors: true,
  // STOMP has no common form for them.
  hasDurableSubscriptions: false,
  returnsOnUnsubscribe: false,
  mayLimitDeliveries: true,
  hasStableIds: false,
  acceptsOneAckForCopies: false,
  closesAtUnconvertible: false,
  namesReceiptInErrors: true,

  replyPatternOf: () => null,
  isUniqueId: () => false,
  mayComeFrom: () => true,
  isDurableRefusal: () => false,
  isRequesterGone: () => false,
  // Only for deleting a subscription that the link has made at another address, or before its settings changed. The
  // broker may be an ActiveMQ that does not name itself.
  durableHeaders: (name) => [['activemq.subscriptionName', name]],
  prepareDeletion() {},
  createTranslator,
};

function createTranslator({ clock, codec, mayReach }: TranslatorPorts): Translator {
  return {
    mark: '',
    installParser() {},
    addressOf: (destination) => destination,
    prepareSend: () => true,
    send(client, message, head) {
      codec.sendRelayedMessage(client, message, { rabbitReplyTo: null, replyAddress: null, ...head });
    },
    read(frame) {
      const content = codec.readRelayedMessage(frame, clock.wallMs(), null, mayReach, null);
      return { content, contentDigest: '', digest: '' };
    },
    learnFromError: () => 'unknown',
  };
}
