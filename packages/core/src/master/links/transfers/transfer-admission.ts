import { forwardQueueName, isTemporaryQueue, isTopic } from '@lockstep/kernel';

import type { ForwardedMessage } from '../../../links/forwarded-message.ts';
import type { ReceivedTransfer } from '../../../links/link-command.ts';
import type { RefusedNumber, SharedRefusal, TransferRefusal } from '../../../links/received-series.ts';
import type { SeriesId } from '../../../links/series-id.ts';
import type { Refusal } from '../../../model/requests.ts';
import type { PricedMessage } from '../../limits/net-cost.ts';
import type { MasterContext } from '../../master-context.ts';
import { ClosedLanes } from './closed-lanes.ts';
import { findSharedLanes } from './shared-lanes.ts';

/** The addressees of a message that needs room only in this broker's own queues, and none for other brokers. */
const onlyHere = { includesThisBroker: true, others: [] };

/**
 * Whether the sender keeps lanes in order. Such a sender says of each transfer whether it is a *retry*, which opens a
 * closed lane again. The bridge to another product says neither, so its refusals close no lanes.
 */
function senderHasLanes({ isRetry }: ReceivedTransfer): boolean {
  return isRetry !== undefined;
}

/** A topic's message or a reply names its receiving brokers in `to`. A queue's message names none. */
function isForQueue({ to }: ForwardedMessage): boolean {
  return to.length === 0;
}

/** Only topic messages for this broker's own queues share lanes. */
function mayShareLanes({ message }: ReceivedTransfer, { addressees }: PricedMessage): boolean {
  return addressees!.includesThisBroker && isTopic(message.destination);
}

/**
 * Decides whether this broker stores a *transfer*, a numbered message from a link, or refuses it, so that the sender
 * keeps the message. The transfers of one destination for one broker form a *lane*. The topics that feed one queue also
 * form a *shared lane*. A refusal for lack of room *closes* a lane, which then refuses later transfers too.
 *
 * A `TransferRefusal` names what is at fault: the `message` is too large, its `destination` has no room, or its
 * temporary queue is `gone`.
 *
 * A transfer takes these steps. The link asks `refusalOf`, which needs no routing. `TransferWriter` routes the
 * message, asks `staysAtSender`, proposes the entry, and calls `noteProposed`.
 *
 * Invariant: no message overtakes an earlier one of its lane that was refused for lack of room. For example, a full
 * queue refuses the transfer 5. The transfer 6 is then refused too, even if a consumer has made room meanwhile.
 */
export class TransferAdmission {
  readonly #context: MasterContext;
  readonly #closedLanes = new ClosedLanes();

  constructor(context: MasterContext) {
    this.#context = context;
  }

  /** Returns the error of the limit that keeps a message of that size out of the destination here; null: none does. */
  findLimit({ destination, size }: { destination: string; size: number }): Refusal | null {
    return this.#context.limits.refusalOfReceived({ destination, size, addressees: onlyHere });
  }

  /**
   * The first check of a received message. Returns the reason for refusing it, or null. After null, `staysAtSender` may
   * still refuse the message.
   */
  refusalOf(message: ForwardedMessage): TransferRefusal | null {
    const { destination, headerBlock, body } = message;
    const limit = this.findLimit({ destination, size: headerBlock.length + body.length });
    if (limit?.code === 'too-large') return 'message';
    if (this.#isAbandoned(destination)) return 'gone';
    // `staysAtSender` decides about a message that names brokers, because only routing shows which queues get it.
    const lacksRoom = limit !== null && isForQueue(message);
    return lacksRoom ? 'destination' : null;
  }

  /** Returns the shared lanes that these refusals have closed, for the answer to the sender. */
  sharedRefusals(series: SeriesId, refused: readonly RefusedNumber[]): readonly SharedRefusal[] {
    return this.#closedLanes.listShared(series, refused);
  }

  /**
   * Describes the message for the limits, which compute its *price*, the room that it takes. It needs room only for the
   * brokers to which it is addressed, even if further brokers want its topic.
   *
   * `route`: the destination as the log entry encodes it, which for a topic lists the queues that get the message. The
   * result always has `addressees`, and the methods that take `priced` rely on that.
   */
  toPriced({ destination, headerBlock, body, to, path }: ForwardedMessage, route: string): PricedMessage {
    const { links } = this.#context.state;
    const size = headerBlock.length + body.length;
    // A queue's message names no brokers.
    if (to.length === 0) return { destination: route, size, addressees: onlyHere };
    const brokers = to.map(([broker]) => broker);
    // `isExcluded`: the links' filters stop the message on every way to that broker, so it needs no room for it.
    const others = brokers.filter((one) => one !== links.self.broker && !links.isExcluded(destination, one, path));
    return {
      destination: route,
      size,
      addressees: { includesThisBroker: brokers.includes(links.self.broker), others },
    };
  }

  /** True if the message must be refused at present: a closed lane holds it back, or there is no room. */
  staysAtSender(transfer: ReceivedTransfer, priced: PricedMessage): boolean {
    if (!senderHasLanes(transfer)) return this.#lacksRoom(transfer, priced);
    // `findShared` checks the shared lanes, and `holdsBack` the transfer's own. Both let a retry pass.
    if (mayShareLanes(transfer, priced) && this.#closedLanes.findShared(transfer).length > 0) return true;
    return this.#closedLanes.holdsBack(transfer) || this.#lacksRoom(transfer, priced);
  }

  /** Call it when the log has accepted the entry that stores or refuses the transfer. It opens and closes lanes. */
  noteProposed(transfer: ReceivedTransfer, priced: PricedMessage): void {
    if (senderHasLanes(transfer)) this.#closedLanes.note(transfer, this.#sharedLanesClosedBy(transfer, priced));
  }

  /**
   * Returns the shared lanes that the transfer's refusal closes. If closed shared lanes have held the transfer back,
   * the refusal closes the same lanes again. Otherwise it closes one for each full queue that would get the message.
   */
  #sharedLanesClosedBy(transfer: ReceivedTransfer, priced: PricedMessage): readonly string[] {
    if (transfer.refusal !== 'destination' || !mayShareLanes(transfer, priced)) return [];
    const closed = this.#closedLanes.findShared(transfer);
    return closed.length > 0 ? closed : findSharedLanes(this.#context, priced);
  }

  #lacksRoom({ message }: ReceivedTransfer, priced: PricedMessage): boolean {
    const { limits, options } = this.#context;
    const { destination } = message;
    // `forwards` has the limits for messages that only pass through this broker.
    const { forwards } = limits;
    // A queue's message has already passed the limits that keep new messages out (`refusalOf`). But a full queue with
    // `drop-oldest` would destroy a waiting message for it. If other links are going to take the waiting messages, the
    // new one is refused instead, and nothing is lost.
    if (isForQueue(message)) return options.hasQueueLimits() && forwards.refusesQueued(destination, priced.size);
    // A topic's message or a reply must pass the limits that keep new messages out.
    if (limits.refusalOfReceived(priced) !== null) return true;
    // It is also refused if a *forward queue*, in which it would wait for a further broker, would lose a message.
    return priced.addressees!.others.some((broker) =>
      forwards.refusesTransit(forwardQueueName(destination, broker), destination, priced.size),
    );
  }

  /** The queue is a temporary one, and its owner is neither here nor at a broker that is known to want it. */
  #isAbandoned(queue: string): boolean {
    const { links, temporaryQueues } = this.#context.state;
    return isTemporaryQueue(queue) && !links.hasRemoteDemand(queue) && !temporaryQueues.accepts(queue);
  }
}
