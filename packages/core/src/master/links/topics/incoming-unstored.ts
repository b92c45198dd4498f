import type { ForwardedMessage } from '../../../links/forwarded-message.ts';
import { copyMessage } from '../../../model/copy-bytes.ts';
import type { MasterContext } from '../../master-context.ts';
import { retainUnstored } from '../../streams/retain-unstored.ts';
import type { MasterOutgoingPort } from '../transfers/transfer-reader.ts';

/**
 * Passes on the topic messages that links bring and the log does not store, in order with those that it does store.
 *
 * Topic messages reach subscribers in two ways, and must keep their order across both. Suppose that a link brings the
 * stored message S1, the non-stored message N, and the stored message S2:
 *
 * - S1 is proposed at position 40. Each node delivers it when it applies that entry.
 * - N goes to the nodes at once, and would overtake S1. So it names position 40 (`#lastStoredPosition`) as the entry
 *   that must come before it.
 * - S2 could overtake N at a node that has not confirmed N (`#lastUnstoredNumber`). So the master first writes the
 *   unconfirmed messages to the log, and proposes S2 after them.
 */
export class IncomingUnstored {
  readonly #context: MasterContext;
  readonly #outgoing: MasterOutgoingPort;
  /** The log position of the last received topic message that is stored. */
  #lastStoredPosition = 0;
  /** The number in the `TopicDistribution` of the last received topic message that is not stored. */
  #lastUnstoredNumber = 0;
  /** The log position of the last new interest. */
  #lastInterestPosition = 0;

  constructor(context: MasterContext, outgoing: MasterOutgoingPort) {
    this.#context = context;
    this.#outgoing = outgoing;
  }

  /**
   * Notes the log position of a new interest. Non-stored messages that arrive later are delivered only after that
   * entry, because a client here may reply to them on the interest's topic.
   */
  noteInterest(position: number): void {
    this.#lastInterestPosition = position;
  }

  /** Call it before a stored topic message is proposed. False: the log accepts nothing now, so that message waits. */
  logUnconfirmed(): boolean {
    const { distribution } = this.#context;
    return this.#lastUnstoredNumber <= distribution.completed || distribution.logIncomplete();
  }

  /** Call it when a stored topic message has been proposed at that position. */
  noteStored(position: number): void {
    this.#lastStoredPosition = position;
  }

  /** Gives a topic message that is not stored to this broker's subscribers. */
  deliver({ destination, timestampMs, ...message }: ForwardedMessage): void {
    const { advisories, topicDispatcher, distribution, streams, options, state } = this.#context;
    const received = { ...advisories.nextId(), stored: 0, destination, timestampMs, message: copyMessage(message) };
    const publication = { type: 'publish', ...received } as const;
    const after = Math.max(this.#lastStoredPosition, this.#lastInterestPosition);
    if (options.isWitnessFull()) {
      // The log must not grow, and this message cannot be refused. So only the attached nodes get it, unless it would
      // overtake an earlier one.
      const isInOrder = distribution.completed === distribution.last && after <= state.applied;
      if (isInOrder) topicDispatcher.publish(publication);
      else options.onTopicDrop(destination, 'link-full', state.links.self.broker);
    } else distribution.add(publication, after);
    this.#lastUnstoredNumber = distribution.last;

    // The topic's own stream may still store the message. All other streams that collect the topic get a gap.
    const isRetained = retainUnstored(this.#context, destination, timestampMs, message);
    streams.noteMissed(destination, isRetained);
  }

  /** Passes a topic message that is not stored on to the further brokers that it names. */
  relay(message: ForwardedMessage): void {
    const { state } = this.#context;
    const { destination, path } = message;
    const to = message.to.filter(([broker]) => !state.links.isExcluded(destination, broker, path));
    if (to.length === 0) return;
    const after = this.#lastStoredPosition;
    this.#outgoing.sendUnstored({
      message: { ...message, ...copyMessage(message), to },
      after,
      // The earlier stored messages are in the forward queues only when their entries are applied.
      state: () => (after > state.applied ? 'pending' : 'ready'),
    });
  }
}
