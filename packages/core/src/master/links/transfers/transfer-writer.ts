import { isNamedQueue, isTopic, RecentMap } from '@lockstep/kernel';

import { withoutOldExpiry } from '../../../links/forwarded-message.ts';
import type { ForwardedMessage } from '../../../links/forwarded-message.ts';
import type { ReceivedTransfer } from '../../../links/link-command.ts';
import { commandType, commandVersion } from '../../../model/commands/format.ts';
import { writeList, writeText } from '../../../model/commands/link-heads.ts';
import { receiveMessageCommand } from '../../../model/commands/links.ts';
import { encodeNotedRoute } from '../../../model/destinations/topic-route.ts';
import { toTopicDelivery } from '../../../protocol/to-topic-delivery.ts';
import { originOf } from '../../../state/queues/dead-letter-origins.ts';
import type { PricedMessage } from '../../limits/net-cost.ts';
import type { MasterContext } from '../../master-context.ts';
import type { LocalCapacityTracker } from '../demand/local-capacity-tracker.ts';
import type { BrokerGap } from '../topics/missed-topics.ts';
import type { UnstoredMessages } from '../topics/unstored-messages.ts';
import { LinkOverflows } from './link-overflows.ts';
import type { LinkOverflow } from './link-overflows.ts';
import type { TransferAdmission } from './transfer-admission.ts';

/**
 * The capacity of `#oversized`. If that set has forgotten a message, and the message is refused again, the topic's
 * streams get a second gap for the same message.
 */
const oversizedMax = 10_000;
const noQueues: readonly string[] = [];

/**
 * Writes the messages that arrive over links to the log. A *transfer* is such a message with its number on the link.
 * `TransferAdmission` decides which transfers are refused, and `UnstoredMessages` takes the topic messages that need no
 * entry.
 *
 * Invariant: each transfer becomes an entry, even if it is refused, because the log accepts the numbers only without a
 * gap. For example, 7 is for a full queue, and 8 for another one. The entry of 7 records only the refusal, and the
 * sender keeps that message. The entry of 8 stores its message.
 *
 * If a method returns false, nothing has happened, and the link must offer the same message again later.
 *
 * A transfer's `refusal` names what is at fault: its `destination` has no room, the `message` is too large, or its
 * temporary queue is `gone`.
 *
 * This class also logs *gaps*, which tell the subscribers of topics that they may have missed messages.
 */
export class TransferWriter {
  readonly #context: MasterContext;
  /** Learns of each message for a queue, because the credit that this broker grants depends on what has arrived. */
  readonly #capacity: LocalCapacityTracker;
  /** The time of the links. Unlike `#context.now`, which dates messages, it ignores `lockstep clocks set`. */
  readonly #steadyMs: () => number;
  readonly #admission: TransferAdmission;
  readonly #overflows: LinkOverflows;
  /** The topic messages that were refused for their size, by topic, origin and number. */
  readonly #oversized = new RecentMap<string>(oversizedMax);
  readonly #unstored: UnstoredMessages;

  constructor(
    context: MasterContext,
    admission: TransferAdmission,
    capacity: LocalCapacityTracker,
    unstored: UnstoredMessages,
    steadyMs: () => number,
  ) {
    this.#context = context;
    this.#capacity = capacity;
    this.#steadyMs = steadyMs;
    this.#admission = admission;
    this.#overflows = new LinkOverflows(context.options.monotonicMs);
    this.#unstored = unstored;
  }

  /** The full queues that have missed a topic message from a link within the last ten minutes. */
  get overflows(): readonly LinkOverflow[] {
    return this.#overflows.list();
  }

  /**
   * The present subscribers of topics in that virtual host may have missed messages of another broker. Each gets
   * `gap:true` with its first message that was sent at `fromMs` or later. False: the log accepts nothing now.
   */
  reportGap(host: string, fromMs: number): boolean {
    // Converts the time of the links into that of the messages.
    const sentFromMs = fromMs + this.#context.now() - this.#steadyMs();
    return this.#proposeGap(host, [], [sentFromMs]);
  }

  /**
   * Like `reportGap`, for the subscribers of some topics. They get `gap:true` twice: where the missed messages begin,
   * and after the last of them. The times come from another broker's clock, so they are capped at the present.
   */
  reportMissed({ host, topics, firstMs, lastMs }: BrokerGap): boolean {
    const nowMs = this.#context.now();
    return this.#proposeGap(host, [...topics], [Math.min(firstMs, nowMs), Math.min(lastMs, nowMs) + 1]);
  }

  /** `topics` empty: all of that host. `marksMs`: the first message sent at or after each of these times is marked. */
  #proposeGap(host: string, topics: readonly string[], marksMs: readonly number[]): boolean {
    const position = this.#context.proposer.proposeOne((out) => {
      out.byte(commandVersion);
      out.byte(commandType.linkGap);
      out.text(host);
      writeList(out, topics, (topic) => writeText(out, topic));
      writeList(out, marksMs, (ms) => out.number(Math.max(0, Math.floor(ms))));
    });
    // Later non-stored messages must not overtake the entry, or they would lack the mark.
    if (position !== null) this.#unstored.noteStored(position);
    return position !== null;
  }

  /**
   * Proposes the entry for one transfer, which stores the message or records its refusal. False: offer it again later.
   *
   * `received.refusal` is the earlier result of `TransferAdmission.refusalOf`. A transfer without one can still be
   * refused here.
   */
  receiveMessage(received: ReceivedTransfer): boolean {
    const { options, copier } = this.#context;
    const message = this.#resolveHome(withoutOldExpiry(received.message, options.policyOf));
    let transfer = message === received.message ? received : { ...received, message };
    const { destination, home } = message;

    // `route` is the destination as the log entry encodes it. For a topic, it lists the queues that select the message.
    // For the dead letter of a subscription (`home`), it notes the topic to which the message was first sent.
    let route = home?.topic ? encodeNotedRoute(destination, home.topic) : destination;
    let missedQueues = noQueues;
    if (isTopic(destination) && transfer.refusal === null) {
      const topicRoute = this.#routeTopic(message);
      if (topicRoute === null) return false;
      route = topicRoute;
      missedQueues = this.#context.router.missedQueues;
    }
    // `priced` describes the message for the limits: its size, its route, and the brokers for which it needs room.
    const priced = this.#admission.toPriced(message, route);
    // Only now are the message's queues known. If there is no room for it, the sender keeps it.
    if (transfer.refusal === null && this.#admission.staysAtSender(transfer, priced))
      transfer = { ...transfer, refusal: 'destination' };

    // Earlier messages are still on their way into a stream, and this one must not overtake them.
    if (copier.holdsBackMessages) return false;
    return this.#propose(transfer, priced, missedQueues);
  }

  /**
   * Tells the topic's *streams*, the queues that keep messages for several readers, that they miss a message that is
   * refused for its size. The sender tries that message again, but lets later messages overtake it.
   */
  #noteOversized({ destination, origin, to }: ForwardedMessage): void {
    const { state, streams } = this.#context;
    // Each entry of `to` is a broker, and the message's number for that broker.
    const ownNumber = to.find(([broker]) => broker === state.links.self.broker)?.[1];
    // No stream has stored the message, so all of them get the gap.
    const isRetained = false;
    if (ownNumber !== undefined && this.#oversized.add(`${destination} ${origin} ${ownNumber}`))
      streams.noteMissed(destination, isRetained);
  }

  /** Returns the destination that the log entry gets for a topic's message; null: the message must wait. */
  #routeTopic(message: ForwardedMessage): string | null {
    const { router } = this.#context;
    const { destination, timestampMs } = message;
    // The message waits while the topic's queues are about to change. Also, earlier topic messages that needed no entry
    // must enter the log first, or this stored one could overtake them.
    if (router.isRouteUncertain(destination) || !this.#unstored.logUnconfirmed()) return null;
    // The selectors need a message in the form of a delivery. It has no id yet, so its numbers are 0.
    const delivery = toTopicDelivery(0, 0, { stored: 0, destination, timestampMs, message });
    const brokers = message.to.map(([broker]) => broker);
    return router.routeReceived(destination, delivery, brokers);
  }

  /**
   * Proposes the entry that stores or refuses the message. `missedQueues`: the full queues that a topic's message does
   * not reach. False: the log accepts nothing now.
   */
  #propose(transfer: ReceivedTransfer, priced: PricedMessage, missedQueues: readonly string[]): boolean {
    const { options, limits, proposer, router } = this.#context;
    const { destination } = transfer.message;
    const route = priced.destination;
    let command = receiveMessageCommand(transfer, route, this.#steadyMs());
    // A message within its own limit can still be too large, because the command adds the message's path and the queues
    // that get it.
    const isCommandTooLarge = command.length > options.commandBytesMax;
    const loggedRefusal = isCommandTooLarge ? 'message' : transfer.refusal;
    if (isCommandTooLarge)
      command = receiveMessageCommand({ ...transfer, refusal: loggedRefusal }, route, this.#steadyMs());
    const isStored = loggedRefusal === null;

    // The proposer releases this reservation if the log does not accept the command.
    if (isStored) limits.reserve(priced);
    const position = proposer.propose([command]);
    if (position === null) return false;

    // The lanes need not know of a refusal for the command's size, because only a lack of room closes a lane.
    this.#admission.noteProposed(transfer, priced);
    if (loggedRefusal === 'message') this.#noteOversized(transfer.message);
    if (!isStored) return true;

    if (isTopic(destination)) {
      this.#unstored.noteStored(position);
      for (const queue of missedQueues) this.#overflows.count(queue, transfer.series.broker);
      // Counts the message as dropped for each of `missedQueues`.
      router.reportMissed();
    } else {
      this.#capacity.noteArrival(destination, position);
    }
    return true;
  }

  /**
   * A dead letter's original queue may exist at only one broker, like the queue of a durable subscription. Such a dead
   * letter names that broker and queue as its `home`. Returns the message with the home as its original destination. An
   * invalid home is removed instead.
   */
  #resolveHome(message: ForwardedMessage): ForwardedMessage {
    const { destination, deadLetter, home } = message;
    if (!home) return message;
    const originalDestination = isNamedQueue(destination) ? originOf(this.#context.state, home) : null;
    if (!deadLetter || originalDestination === null) return { ...message, home: null };
    return { ...message, deadLetter: { reason: deadLetter.reason, originalDestination } };
  }
}
