import type { LogPosition } from '@lockstep/kernel';

import { isRenumbered, withExpiry } from '../../links/forwarded-message.ts';
import type { ForwardedMessage } from '../../links/forwarded-message.ts';
import type { OutgoingPort, UnstoredMessage } from '../../links/link-port.ts';
import { readArrivedRedelivered, readMessage, readMessageOrigin, readOriginInQueue } from '../../model/read-message.ts';
import type { LinkDropCause } from '../../model/topic-drops.ts';
import type { PublishedMessage } from '../../protocol/messages.ts';
import type { BoundCopy } from '../../state/links/replicated-link-state.ts';
import { deliveriesIn, returnedFlag } from '../../state/messages/message-chunk.ts';
import { findHome } from '../../state/queues/dead-letter-origins.ts';
import type { MasterContext } from '../master-context.ts';
import { MasterRecordReader, recordNotRead, recordUnreadable } from '../messages/master-record-reader.ts';

/** Longer paths are cut to their last brokers. */
const pathBrokersMax = 32;

/** Gives the links the messages that they send: stored ones from the log, and the others as they are published. */
export class MasterOutgoingPort implements OutgoingPort {
  /**
   * Takes each non-stored message for other brokers. Until `LinkPort.connect` replaces this function, no link is up,
   * and the messages count as dropped.
   */
  sendUnstored = ({ message }: UnstoredMessage): void => this.countDropped(message, 'link-down');
  readonly #context: MasterContext;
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

    const counts = place?.counts ?? 0;
    const wasReturned = (counts & returnedFlag) !== 0;
    // A subscriber at another broker may have had this topic message already: a receiver may have forgotten the
    // numbers up to `doubtfulThrough`, as after a restore, or the message has arrived here marked as redelivered.
    const isDoubtful = forward !== null && (position <= state.links.doubtfulThrough || readArrivedRedelivered(message));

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
      deliveries: deliveriesIn(counts),
      // `isRenumbered`: a repair of the log has given the message a new number, so a receiver that has it under the old
      // number cannot recognize it.
      redelivered: wasReturned || isDoubtful || isRenumbered(to),
      deadLetter: message.deadLetter,
      // A dead letter's `home` names its original queue, if that exists at only one broker, like a subscription's.
      home: storedDeadLetter === null ? null : findHome(state, storedDeadLetter.originalDestination, message),
    };
  }

  read(copies: readonly BoundCopy[]): void {
    this.#records.request(copies.map(({ position }) => position));
  }

  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#records.read(positions, records);
  }

  /**
   * Hands a non-stored topic message to the links. Call it directly after the message was added to the
   * `TopicDistribution`. The links send the message once the caller has set `isComplete` in the result. Null: no other
   * broker wants the message.
   *
   * The caller must set `isComplete` in the same call in which the distribution completes the message, before any link
   * asks for its `state` (`TopicReceiver.flush`). If the distribution has completed it and the flag is not set, the
   * producer's node has lost its lease. The message is then `void`: no link sends it, and that node publishes it again
   * if it returns.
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
