import type { ForwardedMessage } from '../../../links/forwarded-message.ts';
import { copyMessage } from '../../../model/copy-bytes.ts';
import type { LinkDropCause } from '../../../model/topic-drops.ts';
import type { PublishedMessage } from '../../../protocol/messages.ts';
import type { MasterContext } from '../../master-context.ts';
import { retainUnstored } from '../../streams/retain-unstored.ts';
import { MissedTopics } from './missed-topics.ts';

/** A topic message that does not go through the log, on its way to other brokers. Nobody changes its bytes. */
export interface UnstoredMessage {
  readonly message: ForwardedMessage;
  /** The message's place among the stored messages: it follows those up to this log position, and precedes the rest. */
  readonly after: number;
  /**
   * Whether the message may leave.
   *
   * - `pending`: not yet, because this broker is still distributing it, or applying the stored messages before it.
   * - `ready`: it may leave.
   * - `void`: never. Its producer's node has lost its lease, and publishes the message again if it returns.
   */
  readonly state: () => 'pending' | 'ready' | 'void';
}

/**
 * The topic messages that pass links without being stored in the log. Those of local producers leave through
 * `sendPublished`. Those from links go to local subscribers (`deliver`), and on to further brokers (`relay`).
 *
 * Within this broker, the `TopicDistribution` brings non-stored messages to all nodes in one order, and numbers them up
 * to `last`. Those up to `completed` are confirmed by every node, or committed in the log.
 *
 * Invariant: stored and non-stored messages reach a subscriber in the order in which the link has brought them. Suppose
 * that a link brings the stored message S1, the non-stored message N, and the stored message S2:
 *
 * - S1 is proposed at position 40. Each node of this broker delivers it when it applies that entry.
 * - N goes to the nodes at once, and would overtake S1. So N names position 40 (`#lastStoredPosition`) as the entry
 *   that must come before it.
 * - S2 could overtake N at a node that has not confirmed N (`#lastUnstoredNumber`). So the master first writes the
 *   unconfirmed messages to the log, and proposes S2 after them.
 */
export class UnstoredMessages {
  /**
   * Takes each non-stored message for other brokers, in order. Until `LocalBroker.connect` replaces this function, no
   * link is up, and the messages count as dropped.
   */
  send = ({ message }: UnstoredMessage): void => this.countDropped(message, 'link-down');
  /** The losses that `GapReporter` has yet to report. */
  readonly missed: MissedTopics = new MissedTopics();
  readonly #context: MasterContext;
  /** The log position of the last received topic message that is stored. */
  #lastStoredPosition = 0;
  /** The number in the `TopicDistribution` of the last received topic message that is not stored. */
  #lastUnstoredNumber = 0;
  /** The log position of the last new *interest*: an entry which says that another broker wants a topic. */
  #lastInterestPosition = 0;

  constructor(context: MasterContext) {
    this.#context = context;
  }

  /**
   * Notes the log position of a new interest. Non-stored messages that arrive later are delivered only after that
   * entry, because a client here may reply to them on the interest's topic.
   */
  noteInterest(position: number): void {
    this.#lastInterestPosition = position;
  }

  /**
   * Call it before a stored topic message is proposed. If a received non-stored message is unconfirmed, it writes the
   * unconfirmed messages to the log (`logIncomplete`). False: the log accepts nothing now, so the stored message waits.
   */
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
    // The message has no log position, so it takes an id from the same source as the broker's advisory messages.
    const received = { ...advisories.nextId(), stored: 0, destination, timestampMs, message: copyMessage(message) };
    const publication = { type: 'publish', ...received } as const;
    const after = Math.max(this.#lastStoredPosition, this.#lastInterestPosition);
    if (options.isWitnessFull()) {
      // A witness, a node that only stores the log, is running out of space, so the log must not grow. The distribution
      // might write the message to the log, and a non-stored message cannot be refused. So the message bypasses the
      // distribution, and goes straight to the attached nodes. It is dropped if it would overtake an earlier message.
      const isInOrder = distribution.completed === distribution.last && after <= state.applied;
      if (isInOrder) topicDispatcher.publish(publication);
      else this.countDropped({ destination, timestampMs, to: [[state.links.self.broker, 0]] }, 'link-full');
    } else distribution.add(publication, after);
    this.#lastUnstoredNumber = distribution.last;

    // A *stream* is a queue that keeps its messages for several readers. The topic's own stream may still store the
    // message. All other streams that collect the topic get a *gap*, which tells their readers of a missed message.
    const isRetained = retainUnstored(this.#context, destination, timestampMs, message);
    streams.noteMissed(destination, isRetained);
  }

  /**
   * Passes a topic message that is not stored on to the further brokers that it names. It leaves out a broker if the
   * links' filters stop the message on every way there.
   */
  relay(message: ForwardedMessage): void {
    const { state } = this.#context;
    const { destination, path } = message;
    const to = message.to.filter(([broker]) => !state.links.isExcluded(destination, broker, path));
    if (to.length === 0) return;
    const after = this.#lastStoredPosition;
    this.send({
      message: { ...message, ...copyMessage(message), to },
      after,
      // The earlier stored messages are in the forward queues only when their entries are applied.
      state: () => (after > state.applied ? 'pending' : 'ready'),
    });
  }

  /**
   * Hands a local producer's non-stored topic message to the links. Null: no other broker wants it. Call it directly
   * after adding the message to the `TopicDistribution`.
   *
   * The links hold the message back until its distribution has ended. The caller reports success by setting
   * `isComplete` in the result, and the links read the outcome as the message's `state`:
   *
   *   distribution   `isComplete`   state
   *   running        false          `pending`
   *   ended          true           `ready`
   *   ended          false          `void`
   *
   * So the caller must set `isComplete` in the same call in which the distribution ends. If a link asked in between, it
   * would take the message for void.
   */
  sendPublished({ destination, timestampMs, message }: PublishedMessage): { isComplete: boolean } | null {
    const { state, proposer, distribution } = this.#context;
    const { links } = state;
    // The number for each broker is 0, because only stored messages are numbered.
    const to = links.brokersFor(destination).map((broker) => [broker, 0] as const);
    if (to.length === 0) return null;
    const number = distribution.last;
    const result = { isComplete: false };
    this.send({
      message: { destination, timestampMs, ...message, path: [links.self.broker], origin: links.origin, to },
      after: proposer.position,
      state: () => {
        if (result.isComplete) return 'ready';
        return number > distribution.completed ? 'pending' : 'void';
      },
    });
    return result;
  }

  /** Counts a non-stored message as missed by each broker that it is addressed to. */
  countDropped(
    { destination, timestampMs, to }: Pick<ForwardedMessage, 'destination' | 'timestampMs' | 'to'>,
    cause: LinkDropCause,
  ): void {
    for (const [broker] of to) {
      this.#context.options.onTopicDrop(destination, cause, broker);
      this.missed.addMessage(broker, destination, timestampMs);
    }
  }

  /** Notes that the broker would miss a message of that topic or pattern that is published now. */
  noteMissedNow(broker: string, topic: string): void {
    this.missed.addMessage(broker, topic, Math.floor(this.#context.now()));
  }
}
