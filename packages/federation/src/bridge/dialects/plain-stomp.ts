import type { Dialect, Translator, TranslatorPorts } from './dialect.ts';
import { commonHeaders } from './header-rules.ts';
import { readRelayedMessage } from './read-message.ts';
import type { Reading } from './read-message.ts';
import { isLockstepTemporary, saveReplyTo, sendRelayedMessage } from './send-message.ts';
import type { Sending } from './send-message.ts';

/**
 * Any STOMP broker other than ActiveMQ and RabbitMQ. Nothing is known about it, so the bridge relies only on the
 * standard: destinations keep their names, and no message id is trusted.
 */
export const plainStomp: Dialect = {
  prefersTransactions: false,
  // A broker without selectors ignores the header.
  maySendSelector: true,
  // STOMP defines no headers for durable subscriptions.
  hasDurableSubscriptions: false,
  // The cautious choices: close a connection to return its messages, and expect a limit on deliveries.
  returnsOnUnsubscribe: false,
  mayLimitDeliveries: true,
  hasStableIds: false,
  // These two are peculiarities of ActiveMQ.
  acceptsOneAckForCopies: false,
  closesAtUnconvertible: false,
  namesReceiptInErrors: true,

  replyPatternOf: () => null,
  isUniqueId: () => false,
  mayComeFrom: () => true,
  isDurableRefusal: () => false,
  isRequesterGone: () => false,
  // This dialect makes no durable subscriptions, but may have to delete one that the link has made at another address,
  // or with earlier settings. The likely case is an ActiveMQ that does not name itself, so this is ActiveMQ's header.
  durableHeaders: (name) => [['activemq.subscriptionName', name]],
  prepareDeletion() {},
  createTranslator,
};

/** The remote broker cannot reply to Lockstep's temporary destinations, so such a `reply-to` is left out. */
const sending: Sending = {
  rules: commonHeaders,
  replaceReplyTo: (replyTo) => (isLockstepTemporary(replyTo) ? saveReplyTo(replyTo, null) : null),
};

function createTranslator({ clock, mayReach }: TranslatorPorts): Translator {
  const reading: Reading = { rules: commonHeaders, localReplyTo: (replyTo) => replyTo, mayReach };
  return {
    // The standard parser needs no mark in the ids of subscriptions.
    mark: '',
    installParser() {},
    addressOf: (destination) => destination,
    prepareSend: () => true,
    send: (client, message, head) => sendRelayedMessage(client, message, head, sending),
    // Digests only help to recognize repeated messages, which needs stable ids.
    read: (frame) => ({ content: readRelayedMessage(frame, reading, clock.wallMs()), contentDigest: '', digest: '' }),
    learnFromError: () => 'unknown',
  };
}
