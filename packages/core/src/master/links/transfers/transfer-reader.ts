import type { LogPosition } from '@lockstep/kernel';

import { isRenumbered, withExpiry } from '../../../links/forwarded-message.ts';
import type { ForwardedMessage } from '../../../links/forwarded-message.ts';
import type { OutgoingPort, UnstoredMessage } from '../../../links/link-port.ts';
import {
  readArrivedRedelivered,
  readMessage,
  readMessageOrigin,
  readOriginInQueue,
} from '../../../model/read-message.ts';
import type { LinkDropCause } from '../../../model/topic-drops.ts';
import type { PublishedMessage } from '../../../protocol/messages.ts';
import type { BoundCopy } from '../../../state/links/replicated-link-state.ts';
import { deliveriesIn, returnedFlag } from '../../../state/messages/message-chunk.ts';
import { findHome } from '../../../state/queues/dead-letter-origins.ts';
import type { MasterContext } from '../../master-context.ts';
import { MasterRecordReader, recordNotRead, recordUnreadable } from '../../messages/master-record-reader.ts';

/** A message's *path* lists the brokers that it has passed. Longer paths are cut to their last brokers. */
const pathBrokersMax = 32;

/**
 * Gives the links the messages that they send. There are two kinds, which share no state:
 *
 * - The links fetch a *stored* message. The replicated state has only its log position, so this takes three steps. For
 *   example, a link wants to send the message at position 70. `toForwarded` returns null, and the link calls `read`.
 *   The log then delivers the record to `handleRecords`. In the next turn, `toForwarded` returns the message.
 * - A topic message that is *not stored* is pushed to the links when it is published (`sendPublished`).
 */
export class MasterOutgoingPort implements OutgoingPort {
  /**
   * Takes each non-stored message for other brokers. Until `LinkPort.connect` replaces this function, no link is up,
   * and the messages count as dropped.
   */
  sendUnstored = ({ message }: UnstoredMessage): void => this.countDropped(message, 'link-down');
  readonly #context: MasterContext;
  /** The records that `read` has requested, until `toForwarded` takes them. */
  readonly #records: MasterRecordReader;

  constructor(context: MasterContext) {
    this.#context = context;
    this.#records = new MasterRecordReader(context.options.records);
  }

  /**
   * Builds the message that a link sends for a bound message. `recordNotRead` (null): call `read`, and ask again in a
   * later turn. `recordUnreadable` (undefined): the log cannot supply the message.
   *
   * The record has the message as it arrived at this broker. `copy` adds what has happened since: in `place` for a
   * message from an ordinary queue, or in `forward` for a message from forward queues. Exactly one of the two is set.
   */
  toForwarded(copy: BoundCopy): ForwardedMessage | null | undefined {
    const { state } = this.#context;
    const { destination, position, forward, place } = copy;
    const record = this.#records.take(position);
    if (record === recordNotRead || record === recordUnreadable) return record;
    const storedDeadLetter = place?.traits?.deadLetter ?? null;
    const message = readMessage(record, { position, destination, deadLetter: storedDeadLetter });

    const arrival = place === null ? readMessageOrigin(message) : readOriginInQueue(message);
    const path = [...arrival.path, state.links.self.broker].slice(-pathBrokersMax);
    const to = forward?.to ?? [];

    // The record of a present or former dead letter has an expiry time that does not apply any more.
    const attributes =
      place === null ? message.attributes : withExpiry(message.attributes, place.traits?.expiresAtMs ?? 0);

    return {
      destination,
      timestampMs: message.timestampMs,
      envelope: message.envelope,
      headerBlock: message.headerBlock,
      body: message.body,
      attributes,
      path,
      origin: forward?.origin ?? '',
      to,
      deliveries: deliveriesIn(place?.counts ?? 0),
      redelivered: this.#mayBeKnown(copy, message),
      deadLetter: message.deadLetter,
      // A dead letter's `home` names its original queue, if that exists at only one broker, like a subscription's.
      home: storedDeadLetter === null ? null : findHome(state, storedDeadLetter.originalDestination, message),
    };
  }

  /** Whether a consumer may have had the message already. */
  #mayBeKnown({ position, place, forward }: BoundCopy, message: ReturnType<typeof readMessage>): boolean {
    // A consumer here has had the message, and has returned it.
    const wasReturned = ((place?.counts ?? 0) & returnedFlag) !== 0;
    // The other reasons concern topic messages, whose receivers recognize a repetition by its number.
    if (forward === null) return wasReturned;
    // A receiver was restored, and may have forgotten the numbers of the messages up to this position.
    const mayBeForgotten = position <= this.#context.state.links.doubtfulThrough;
    // `isRenumbered`: a repair of this broker's log has changed the number, so a receiver cannot recognize the message.
    return wasReturned || mayBeForgotten || readArrivedRedelivered(message) || isRenumbered(forward.to);
  }

  read(copies: readonly BoundCopy[]): void {
    this.#records.request(copies.map(({ position }) => position));
  }

  /** Receives the records that `read` has requested from the log. */
  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#records.read(positions, records);
  }

  /**
   * Hands a non-stored topic message to the links. Null: no other broker wants it. Call it directly after the message
   * was added to the `TopicDistribution`, which sends it to this broker's own nodes. The links hold the message back
   * until that has ended, and learn the outcome from its `state`:
   *
   *   distribution   `isComplete` of the result   state
   *   running        false                        `pending`
   *   ended          true                         `ready`: the links send it
   *   ended          false                        `void`: the producer's node has lost its lease, and publishes the
   *                                               message again if it returns
   *
   * The caller must therefore set `isComplete` in the same call in which the distribution completes the message, before
   * any link asks for the state (`TopicReceiver.flush`).
   */
  sendPublished({ destination, timestampMs, message }: PublishedMessage): { isComplete: boolean } | null {
    const { state, proposer, distribution } = this.#context;
    const { links } = state;
    // The number for each broker is 0, because only stored messages are numbered.
    const to = links.brokersFor(destination).map((broker) => [broker, 0] as const);
    if (to.length === 0) return null;
    const number = distribution.last;
    const result = { isComplete: false };
    this.sendUnstored({
      message: { destination, timestampMs, ...message, path: [links.self.broker], origin: links.origin, to },
      after: proposer.position,
      state: () => {
        if (result.isComplete) return 'ready';
        return number > distribution.completed ? 'pending' : 'void';
      },
    });
    return result;
  }

  countDropped({ destination, to }: Pick<ForwardedMessage, 'destination' | 'to'>, cause: LinkDropCause): void {
    for (const [broker] of to) this.#context.options.onTopicDrop(destination, cause, broker);
  }
}
