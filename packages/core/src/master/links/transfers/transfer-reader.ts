import type { LogPosition } from '@lockstep/kernel';

import { isRenumbered, withExpiry } from '../../../links/forwarded-message.ts';
import type { ForwardedMessage } from '../../../links/forwarded-message.ts';
import { datedExpiryBit } from '../../../model/dated-expiry.ts';
import {
  readArrivedRedelivered,
  readMessage,
  readMessageOrigin,
  readOriginInQueue,
} from '../../../model/read-message.ts';
import type { BoundCopy } from '../../../state/links/replicated-link-state.ts';
import { deliveriesIn, returnedFlag } from '../../../state/messages/message-chunk.ts';
import { findHome } from '../../../state/queues/dead-letter-origins.ts';
import type { MasterContext } from '../../master-context.ts';
import { MasterRecordReader, recordNotRead, recordUnreadable } from '../../messages/master-record-reader.ts';

/** A message's *path* lists the brokers that it has passed. Longer paths are cut to their last brokers. */
const pathBrokersMax = 32;

/**
 * Builds the messages that a link sends. A message is *bound* to the link by then: it has left its queue, and has a
 * number in the link's series. The replicated state has only its log position, so its headers and body must be read
 * from the log.
 *
 * For example, a link wants to send the message at position 70. `toForwarded` returns null, and the link calls `read`.
 * The log then delivers the record to `handleRecords`. In the next turn, `toForwarded` returns the message.
 */
export class TransferReader {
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
   * message from an ordinary queue, or in `forward` for a message from forward queues. Exactly one of the two is set. A
   * *forward queue* has the topic messages and replies that wait for one other broker. `place.counts` packs the number
   * of deliveries and some flags.
   */
  toForwarded(copy: BoundCopy): ForwardedMessage | null | undefined {
    const { state } = this.#context;
    const { destination, position, forward, place } = copy;
    const record = this.#records.take(position);
    if (record === recordNotRead || record === recordUnreadable) return record;
    // A *dead letter* is a message that was moved out of its queue. This has the reason and that queue; null: not one.
    const storedDeadLetter = place?.traits?.deadLetter ?? null;
    const message = readMessage(record, { position, destination, deadLetter: storedDeadLetter });

    // `arrival.path` lists the brokers before this one. `to` has the brokers that a topic's message is for, each with
    // the message's number for it. `origin` is the broker that has assigned these numbers. A queue's message has
    // neither.
    const arrival = place === null ? readMessageOrigin(message) : readOriginInQueue(message);
    const path = [...arrival.path, state.links.self.broker].slice(-pathBrokersMax);
    const to = forward?.to ?? [];

    // The record of a present or former dead letter has an expiry time that does not apply any more. `place.traits` has
    // the valid one; 0: none.
    const attributes =
      place === null ? message.attributes : withExpiry(message.attributes, place.traits?.expiresAtMs ?? 0);
    // Any other time than the record's comes from the `timeToLive` of a queue that collects a topic.
    const isRedated = attributes !== message.attributes;

    return {
      destination,
      timestampMs: message.timestampMs,
      envelope: isRedated ? message.envelope | datedExpiryBit : message.envelope,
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

  /** Starts to read the records of these messages from the log. The broker runs another turn when they have arrived. */
  read(copies: readonly BoundCopy[]): void {
    this.#records.request(copies.map(({ position }) => position));
  }

  /** Receives the records that `read` has requested from the log. */
  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#records.read(positions, records);
  }
}
