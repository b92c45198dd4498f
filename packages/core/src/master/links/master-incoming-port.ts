import { forwardQueueName, isNamedQueue, isTemporaryQueue, isTopic } from '@lockstep/kernel';

import { withoutOldExpiry } from '../../links/forwarded-message.ts';
import type { ForwardedMessage } from '../../links/forwarded-message.ts';
import type { IncomingPort, LinkOverflow, ReceivedTransfer } from '../../links/link-port.ts';
import type { RefusedNumber, SharedRefusal, TransferRefusal } from '../../links/received-series.ts';
import type { SeriesId } from '../../links/series-id.ts';
import { enqueueCommand } from '../../model/commands/encoder.ts';
import { receiveMessageCommand } from '../../model/commands/links.ts';
import { copyMessage } from '../../model/copy-bytes.ts';
import { encodeNotedRoute } from '../../model/destinations/topic-route.ts';
import { hasFeature } from '../../model/features.ts';
import { RecentSet } from '../../model/recent-set.ts';
import type { Refusal } from '../../model/requests.ts';
import { toTopicDelivery } from '../../protocol/to-topic-delivery.ts';
import { originOf } from '../../state/queues/dead-letter-origins.ts';
import { OlderSenders } from '../../upgrade/refused-order.ts';
import type { PricedMessage } from '../limits/net-cost.ts';
import type { MasterContext } from '../master-context.ts';
import { retainUnstored } from '../streams/retain-unstored.ts';
import { ClosedLanes } from './closed-lanes.ts';
import { LinkOverflows } from './link-overflows.ts';
import type { LocalDemandTracker } from './local-demand-tracker.ts';
import type { MasterOutgoingPort } from './master-outgoing-port.ts';
import { findSharedLanes } from './shared-lanes.ts';

const onlyHere = { includesThisBroker: true, others: [] };
/**
 * The capacity of `#overtaken`. If that set has forgotten a message, and the message is refused again, the topic's
 * streams get a second gap for the same message.
 */
const overtakenMax = 10_000;

/** False for a sender of an older version, whose order `OlderSenders` keeps. */
function marksRetries({ isRetry }: ReceivedTransfer): boolean {
  return isRetry !== undefined;
}

/** Only topic messages for this broker's own queues share lanes. */
function mayShareLanes({ sharesLanes, message }: ReceivedTransfer, { addressees }: PricedMessage): boolean {
  return sharesLanes === true && addressees!.includesThisBroker && isTopic(message.destination);
}

/**
 * Takes the messages that arrive over links. A stored message becomes an entry of the log, even if it is refused: the
 * entry then uses up its number, and the sender keeps the message. A `TransferRefusal` names what is at fault: the
 * `message` is too large, its `destination` has no room, or its temporary queue is `gone`. A topic message or a reply
 * names its receiving brokers in `to`; for a queue's message that list is empty. `IncomingPort` describes each public
 * method.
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
export class MasterIncomingPort implements IncomingPort {
  readonly #context: MasterContext;
  readonly #localDemand: LocalDemandTracker;
  readonly #outgoing: MasterOutgoingPort;
  readonly #now: () => number;
  readonly #closedLanes = new ClosedLanes();
  readonly #olderSenders = new OlderSenders();
  readonly #overflows: LinkOverflows;
  /** The topic messages that were refused for their size, by topic, origin and number. */
  readonly #overtaken = new RecentSet<string>(overtakenMax);
  /** The log position of the last received topic message that is stored. */
  #lastStoredPosition = 0;
  /** The number in the `TopicDistribution` of the last received topic message that is not stored. */
  #lastUnstoredNumber = 0;
  /** The log position of the last new interest. */
  #lastInterestPosition = 0;

  constructor(
    context: MasterContext,
    localDemand: LocalDemandTracker,
    outgoing: MasterOutgoingPort,
    now: () => number,
  ) {
    this.#context = context;
    this.#localDemand = localDemand;
    this.#outgoing = outgoing;
    this.#now = now;
    this.#overflows = new LinkOverflows(context.options.monotonicMs);
  }

  /**
   * Notes the log position of a new interest. Non-stored messages that arrive later are delivered only after that
   * entry, because a client here may reply to them on the interest's topic.
   */
  noteInterest(position: number): void {
    this.#lastInterestPosition = position;
  }

  get overflows(): readonly LinkOverflow[] {
    return this.#overflows.list();
  }

  findLimit({ destination, size }: { destination: string; size: number }): Refusal | null {
    return this.#context.limits.refusalOfReceived({ destination, size, addressees: onlyHere });
  }

  refusalOf({ destination, headerBlock, body, to }: ForwardedMessage): TransferRefusal | null {
    const limit = this.findLimit({ destination, size: headerBlock.length + body.length });
    if (limit?.code === 'too-large') return 'message';
    if (this.#isAbandoned(destination)) return 'gone';
    // `receiveMessage` decides about an addressed message, because it knows which queues get it.
    return limit === null || to.length > 0 ? null : 'destination';
  }

  receiveMessage(received: ReceivedTransfer): boolean {
    const { options, copier } = this.#context;
    const message = this.#withOrigin(withoutOldExpiry(received.message, options.policyOf));
    let transfer = message === received.message ? received : { ...received, message };
    const { destination, home } = message;

    // Here, `route` is the destination as the log entry encodes it, and no path over links. For a topic, it lists the
    // queues that select the message.
    let route = home?.topic ? encodeNotedRoute(destination, home.topic) : destination;
    if (isTopic(destination) && transfer.refusal === null) {
      const topicRoute = this.#routeTopic(message);
      if (topicRoute === null) return false;
      route = topicRoute;
    }
    const priced = this.#toPriced(message, route);
    if (transfer.refusal === null && this.#staysAtSender(transfer, priced))
      transfer = { ...transfer, refusal: 'destination' };

    // See `RecordCopier.holdsBackMessages`.
    if (copier.holdsBackMessages) return false;
    return this.#propose(transfer, priced);
  }

  sharedRefusals(series: SeriesId, refused: readonly RefusedNumber[]): readonly SharedRefusal[] {
    return this.#closedLanes.listShared(series, refused);
  }

  /**
   * Describes the message for the limits. It needs room only for the brokers to which it is addressed, even if further
   * brokers want its topic.
   */
  #toPriced({ destination, headerBlock, body, to, path }: ForwardedMessage, route: string): PricedMessage {
    const { links } = this.#context.state;
    const size = headerBlock.length + body.length;
    if (to.length === 0) return { destination: route, size, addressees: onlyHere };
    const brokers = to.map(([broker]) => broker);
    const others = brokers.filter((one) => one !== links.self.broker && !links.isExcluded(destination, one, path));
    return {
      destination: route,
      size,
      addressees: { includesThisBroker: brokers.includes(links.self.broker), others },
    };
  }

  /** True if the message must be refused for now: there is no room, or it would overtake a refused one. */
  #staysAtSender(transfer: ReceivedTransfer, priced: PricedMessage): boolean {
    if (mayShareLanes(transfer, priced) && this.#closedLanes.findShared(transfer).length > 0) return true;
    if (marksRetries(transfer)) return this.#closedLanes.holdsBack(transfer) || this.#lacksRoom(transfer, priced);
    const isFull = this.#lacksRoom(transfer, priced);
    return transfer.message.to.length === 0 ? isFull : this.#olderSenders.refuses(transfer, isFull);
  }

  #sharedLanesClosedBy(transfer: ReceivedTransfer, priced: PricedMessage): readonly string[] {
    if (transfer.refusal !== 'destination' || !mayShareLanes(transfer, priced)) return [];
    const closed = this.#closedLanes.findShared(transfer);
    return closed.length > 0 ? closed : findSharedLanes(this.#context, priced);
  }

  #lacksRoom({ message: { destination, to } }: ReceivedTransfer, priced: PricedMessage): boolean {
    const { limits, options } = this.#context;
    const { forwards } = limits;
    if (to.length === 0) return options.hasQueueLimits() && forwards.refusesQueued(destination, priced.size);
    if (limits.refusalOfReceived(priced) !== null) return true;
    return priced.addressees!.others.some((broker) =>
      forwards.refusesTransit(forwardQueueName(destination, broker), destination, priced.size),
    );
  }

  /**
   * Records a gap in the topic's streams for a message that is refused for its size. The sender tries that message
   * again, but lets later messages overtake it.
   */
  #noteOvertaken({ destination, origin, to }: ForwardedMessage): void {
    const { state, streams } = this.#context;
    const mine = to.find(([broker]) => broker === state.links.self.broker);
    if (mine !== undefined && this.#overtaken.add(`${destination} ${origin} ${mine[1]}`))
      streams.noteMissed(destination, false);
  }

  /** Returns the destination that the log entry gets for a topic's message; null: the message must wait. */
  #routeTopic(message: ForwardedMessage): string | null {
    const { router, distribution } = this.#context;
    const { destination, timestampMs } = message;
    if (router.isRouteUncertain(destination)) return null;
    const couldOvertake = this.#lastUnstoredNumber > distribution.completed;
    if (couldOvertake) {
      const areEarlierLogged = distribution.logIncomplete();
      if (!areEarlierLogged) return null;
    }
    const delivery = toTopicDelivery(0, 0, { stored: 0, destination, timestampMs, message });
    const brokers = message.to.map(([broker]) => broker);
    return router.routeReceived(destination, delivery, brokers);
  }

  /** Proposes the entry that stores or refuses the message. False: the log accepts nothing now. */
  #propose(transfer: ReceivedTransfer, priced: PricedMessage): boolean {
    const { options, limits, proposer, router } = this.#context;
    const { destination } = transfer.message;
    const route = priced.destination;
    let { refusal } = transfer;
    let command = receiveMessageCommand(transfer, route, this.#now(), hasFeature(options, 'linkHistory'));
    // A message within its own limit can still be too large, because the command adds the message's path and the queues
    // that get it.
    if (command.length > options.commandBytesMax) {
      refusal = 'message';
      command = receiveMessageCommand({ ...transfer, refusal }, route, this.#now(), false);
    }

    if (refusal === null) limits.reserve(priced);
    const position = proposer.propose([command]);
    if (position === null) return false;

    if (marksRetries(transfer)) this.#closedLanes.note(transfer, this.#sharedLanesClosedBy(transfer, priced));
    if (refusal === 'message') this.#noteOvertaken(transfer.message);
    if (refusal !== null) return true;
    if (isTopic(destination)) {
      this.#lastStoredPosition = position;
      for (const queue of router.missedQueues) this.#overflows.count(queue, transfer.series.broker);
      router.reportMissed();
    } else {
      this.#localDemand.noteArrival(destination, position);
    }
    return true;
  }

  /** Gives a topic message that is not stored to this broker's subscribers. */
  deliverUnstored({ destination, timestampMs, ...message }: ForwardedMessage): void {
    const { advisories, topicDispatcher, distribution, streams, options, state } = this.#context;
    const received = { ...advisories.nextId(), stored: 0, destination, timestampMs, message: copyMessage(message) };
    const publication = { type: 'publish', ...received } as const;
    const after = Math.max(this.#lastStoredPosition, this.#lastInterestPosition);
    if (options.isWitnessFull()) {
      // The log must not grow, and this message cannot be refused. So only the attached nodes get it, unless it would
      // overtake an earlier one.
      const isInOrder = distribution.completed === distribution.last && after <= state.applied;
      if (isInOrder) topicDispatcher.publish(publication, false);
      else options.onTopicDrop(destination, 'link-full', state.links.self.broker);
    } else if (distribution.isConfirmed) {
      distribution.add(publication, after);
    } else {
      // Some node runs an earlier version. This message is numbered in the same series as the advisories, and that node
      // would drop it if an advisory with a higher number arrived first. So the message goes out at once.
      topicDispatcher.publish(publication, false);
    }
    this.#lastUnstoredNumber = distribution.last;

    const isRetained = retainUnstored(this.#context, destination, timestampMs, message);
    streams.noteMissed(destination, isRetained);
  }

  /** Passes a topic message that is not stored on to the further brokers that it names. */
  relayUnstored(message: ForwardedMessage): void {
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

  /**
   * Takes a queue's message of which the sender keeps no copy. False: the log accepts nothing now; true: it is stored
   * or dropped.
   */
  enqueueUnnumbered(message: ForwardedMessage): boolean {
    const { limits, proposer } = this.#context;
    const { destination, timestampMs, headerBlock, body } = message;
    const received = { destination, size: headerBlock.length + body.length };
    const limit = limits.refusalOfReceived(received);
    // The sender has kept no copy, so a refusal would lose the message. A full queue or host therefore takes the
    // message all the same, and the link's credit bounds the excess.
    const isDropped = limit !== null && limit.code !== 'queue-full' && limit.code !== 'host-full';
    if (isDropped) return true;
    limits.reserve(received);
    const position = proposer.propose([enqueueCommand(destination, timestampMs, message)]);
    if (position === null) return false;
    this.#localDemand.noteArrival(destination, position);
    return true;
  }

  /**
   * Stores a dead letter's `home` as its original destination, or drops the `home` if it is invalid or the feature
   * level is too low.
   */
  #withOrigin(message: ForwardedMessage): ForwardedMessage {
    const { destination, deadLetter, home } = message;
    if (!home) return message;
    const isKept = isNamedQueue(destination) && hasFeature(this.#context.options, 'deadLetterHomes');
    const originalDestination = isKept ? originOf(this.#context.state, home) : null;
    if (!deadLetter || originalDestination === null) return { ...message, home: null };
    return { ...message, deadLetter: { reason: deadLetter.reason, originalDestination } };
  }

  /** The queue is a temporary one of this broker, and its owner is gone. */
  #isAbandoned(queue: string): boolean {
    const { links, temporaryQueues } = this.#context.state;
    return isTemporaryQueue(queue) && !links.hasRemoteDemand(queue) && !temporaryQueues.accepts(queue);
  }
}
