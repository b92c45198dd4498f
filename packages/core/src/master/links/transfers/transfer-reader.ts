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
 * number on the link. The replicated state has only its log position, so its headers and body must be read from the
 * log.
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
   * The record has the message as it arrived at this broker. `copy` adds what has happened since, in exactly one of two
   * fields:
   *
   * - `place`, for a queue's message. `place.counts` packs the number of deliveries and some flags.
   * - `forward`, for a topic's message or a reply, which has waited here for particular brokers.
   */
  toForwarded(copy: BoundCopy): ForwardedMessage | null | undefined {
    const { state } = this.#context;
    const { destination, position, forward, place } = copy;
    const record = this.#records.take(position);
    if (record === recordNotRead || record === recordUnreadable) return record;
    // If the message is a dead letter, this has the reason and its original queue.
    const storedDeadLetter = place?.traits?.deadLetter ?? null;
    const message = readMessage(record, { position, destination, deadLetter: storedDeadLetter });

    // `arrival.path` lists the brokers before this one.
    const arrival = place === null ? readMessageOrigin(message) : readOriginInQueue(message);
    const path = [...arrival.path, state.links.self.broker].slice(-pathBrokersMax);
    // The brokers that a topic's message is for, each with the message's number for that broker. `forward.origin` has
    // assigned these numbers. A queue's message has no such brokers, and an empty origin.
    const to = forward?.to ?? [];

    // A queue's message may expire at another time than its record says, for example if it is or was a dead letter.
    // `place.traits` has the valid time; 0: never. `withExpiry` returns the same object if the time is unchanged.
    const attributes =
      place === null ? message.attributes : withExpiry(message.attributes, place.traits?.expiresAtMs ?? 0);
    // `datedExpiryBit` tells the receiver that a queue's `timeToLive` has set the time, and not the producer.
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
      redelivered: this.#mayBeRedelivery(copy, message),
      deadLetter: message.deadLetter,
      // A dead letter's `home` names its original queue, if that exists at only one broker, like a subscription's.
      home: storedDeadLetter === null ? null : findHome(state, storedDeadLetter.originalDestination, message),
    };
  }

  /** Whether a consumer may have had the message already. */
  #mayBeRedelivery({ position, place, forward }: BoundCopy, message: ReturnType<typeof readMessage>): boolean {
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
