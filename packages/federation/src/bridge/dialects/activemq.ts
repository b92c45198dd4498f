import { DestinationPattern, isComposite } from '@lockstep/core';
import { isDeletedTemporaryError, isTemporary, temporaryDestinationDemand } from '@lockstep/kernel';
import { encodeUtf8, joinKept } from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';
import { fetchedContentDigest, fetchedDuplicateKey } from '@lockstep/stomp-server/relay';

import { ActiveMqParser } from './activemq-parser.ts';
import type { Dialect, FetchedContent, Translator, TranslatorPorts } from './dialect.ts';
import { commonHeaders } from './header-rules.ts';
import type { RelayedContent } from './header-rules.ts';
import { readRelayedMessage } from './read-message.ts';
import type { Reading } from './read-message.ts';
import { isLockstepTemporary, replyToOf, saveReplyTo, sendRelayedMessage } from './send-message.ts';
import type { Sending } from './send-message.ts';

/** The form of ActiveMQ's own message ids. Any other id is the sender's choice, and equal messages may share it. */
const uniqueId = /^ID:.+(?::-?\d+){3}$/;
/** The end of the id of a message that ActiveMQ has got over STOMP, whose session has the number -1. */
const idOfStompSender = /:-1:\d+:\d+$/;
/** The error for a second connection with the same `client-id`. */
const nameInUse = /already connected/;
/**
 * The header line for a message whose body ActiveMQ may have left out. It begins with `x-`, because headers that begin
 * with `lockstep-` would not cross a link.
 */
const unknownBodyLine = encodeUtf8('x-lockstep-body:unknown\n');
/**
 * Each connection has a random *mark* of this many bytes in the ids of its subscriptions and receipts. `ActiveMqParser`
 * recognizes the start of a frame by the mark.
 */
const markBytes = 12;

/**
 * ActiveMQ Classic. Queues and topics have the same names there as here, and `ActiveMqReplies` translates temporary
 * destinations. A sender's JMS properties replace the headers of the same name in a MESSAGE, so the bridge cannot rely
 * on `destination`, `message-id` or `content-length` alone.
 */
export const activeMq: Dialect = {
  // ActiveMQ writes to its disk before each receipt.
  prefersTransactions: true,
  maySendSelector: true,
  hasDurableSubscriptions: true,
  returnsOnUnsubscribe: true,
  mayLimitDeliveries: false,
  hasStableIds: true,
  acceptsOneAckForCopies: true,
  // ActiveMQ closes the connection at an object message whose class it does not have or trust.
  closesAtUnconvertible: true,
  namesReceiptInErrors: true,

  replyPatternOf: () => temporaryDestinationDemand,
  isUniqueId: (id) => uniqueId.test(id),
  mayComeFrom(pattern, destination) {
    // ActiveMQ ignores the levels after a `>`.
    const effective = pattern.replace(/(?<=[./]>)\..*/s, '');
    return !isComposite(destination) && DestinationPattern.parse(effective)?.covers(destination) === true;
  },
  // After a refusal, an ordinary subscription on a shared connection serves the topic. `nameInUse` is not a refusal,
  // because that error lasts only until ActiveMQ notices that the previous connection is dead.
  isDurableRefusal: (reason) => !nameInUse.test(reason),
  isRequesterGone: (error) => isDeletedTemporaryError(error.header('message') ?? ''),
  // ActiveMQ also needs the name as the connection's `client-id`.
  durableHeaders: (name) => [['activemq.subscriptionName', name]],
  // ActiveMQ deletes only a subscription that has no consumer.
  prepareDeletion() {},
  createTranslator,
};

function createTranslator({ clock, random, mayReach, activeMqReplies }: TranslatorPorts): Translator {
  const mark = `.${random.bytes(markBytes).toBase64({ alphabet: 'base64url' })}`;
  const reading: Reading = {
    rules: commonHeaders,
    localReplyTo: (replyTo) => activeMqReplies.localReplyTo(replyTo),
    mayReach,
  };
  const sending: Sending = {
    rules: commonHeaders,
    replaceReplyTo(replyTo) {
      // The temporary destination at ActiveMQ that stands for `replyTo`; null: there is none.
      const address = activeMqReplies.addressOf(replyTo);
      // Without an address, no reply can reach a temporary destination of Lockstep, so consumers get no `reply-to`.
      return address !== null || isLockstepTemporary(replyTo) ? saveReplyTo(replyTo, address) : null;
    },
  };
  return {
    mark,
    installParser: (client, requestFrame) => client.replaceParser(new ActiveMqParser(mark, requestFrame)),
    addressOf: (destination) => destination,
    prepareSend(message, onReady) {
      const replyTo = replyToOf(message);
      return replyTo === null || !isTemporary(replyTo) || activeMqReplies.prepare(replyTo, onReady);
    },
    send(client, message, head) {
      // A reply goes to its requester's temporary destination.
      const destination = activeMqReplies.remoteNameOf(head.destination) ?? head.destination;
      sendRelayedMessage(client, message, { ...head, destination }, sending);
    },
    read: (frame) => inspect(frame, readRelayedMessage(frame, reading, clock.wallMs())),
    learnFromError: () => 'unknown',
  };
}

/**
 * Finds out whether the message may have lost its body. It also makes the digests by which the bridge tells a repeated
 * delivery from another message with the same id.
 */
function inspect(frame: Frame, content: RelayedContent): FetchedContent {
  // ActiveMQ gives only a bytes message a `content-length`.
  const lacksBody = frame.body.length === 0 && !frame.hasContentLength;
  const isBodyUnknown = lacksBody && mayBeStructured(frame);
  return {
    content: isBodyUnknown ? { ...content, headerBlock: joinKept([content.headerBlock, unknownBodyLine]) } : content,
    contentDigest: fetchedContentDigest(frame),
    digest: fetchedDuplicateKey(frame, content.headerBlock),
    lacksBody,
    isBodyUnknown,
    // ActiveMQ adds this header when it copies a message to another destination.
    isCopy: frame.header('original-destination') !== undefined,
  };
}

/**
 * Whether a MESSAGE without a body may stand for a map, an object or a stream. ActiveMQ writes the same frame for these
 * as for a JMS message that has no body. A STOMP sender can make them only with a `transformation`.
 */
function mayBeStructured(frame: Frame): boolean {
  const isTransformed = /^jms-(?:map|object)-/.test(frame.header('transformation') ?? '');
  return isTransformed || !idOfStompSender.test(frame.header('message-id') ?? '');
}
