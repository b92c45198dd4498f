import { describeSelector } from '../../model/selector/typed-selector.ts';
import type { ConsumerDetails, DispatchDetails, HolderDetails } from '../../model/status.ts';
import type { QueueMessages } from '../../state/queues/queue-messages.ts';
import type { DispatchConsumer, QueueDispatch } from './queue-dispatch.ts';

/**
 * The state of a message, and the consumer that holds or settles it; `consumer` is null if there is no such consumer,
 * or if that consumer is gone.
 */
export interface MessageHolder {
  readonly state: HolderDetails['state'];
  readonly consumer: DispatchConsumer | null;
}

/** Returns the wall-clock time of a delivery by its number; null: unknown. */
type TimeOf = (delivery: number) => number | null;

function stateOf(consumer: DispatchConsumer): ConsumerDetails['state'] {
  const { receiver, isClosing, getsDeliveries, dispatch } = consumer;
  if (!receiver.isAttached) return 'away';
  if (isClosing) return 'leaving';
  if (!getsDeliveries) return 'joining';
  return dispatch.exclusive.isStandby(consumer) ? 'standby' : 'served';
}

function consumerDetails(consumer: DispatchConsumer, timeOf: TimeOf): ConsumerDetails {
  const { key, receiver, dispatch, window } = consumer;
  const oldestDelivery = consumer.oldestDelivery();
  return {
    node: receiver.node,
    consumer: key,
    state: stateOf(consumer),
    exclusive: consumer.attributes.exclusive && !dispatch.exclusive.isStandby(consumer),
    messages: window.messages,
    bytes: window.bytes,
    // A pulling consumer has room for one more message only while it waits for one.
    messagesMax: window.messagesMax - (consumer.pull?.grant === null && window.messages > 0 ? 1 : 0),
    bytesMax: window.bytesMax,
    isFull: !window.hasCapacity || dispatch.line.isRationed(consumer),
    ...(consumer.pull !== null && { pulls: true }),
    ...(window.pausedFor !== null && { runsAlone: window.pausedFor }),
    longestSinceMs: oldestDelivery === 0 ? null : timeOf(oldestDelivery),
    oldestDelivery,
    ...(consumer.settledAtMs > 0 && { settledAtMs: consumer.settledAtMs }),
    selector: describeSelector(consumer.attributes.selector),
    selectsNone: consumer.view.filter !== null && consumer.view.isDry,
    reserved: dispatch.picker.countReserved(consumer),
  };
}

/** Describes the dispatch state of a queue; `dispatch` undefined: the queue has no consumers and nothing in flight. */
export function describeDispatch(
  dispatch: QueueDispatch | undefined,
  depth: number,
  timeOf: TimeOf,
): Omit<DispatchDetails, 'awaited' | 'sinceMs' | 'expired' | 'delayed' | 'nextDueMs'> {
  if (dispatch === undefined) {
    return { ready: depth, settling: 0, setAside: 0, consumers: [] };
  }
  const clients = [...dispatch.consumers].filter(({ isClient }) => isClient);
  const consumers = clients.map((consumer) => consumerDetails(consumer, timeOf));
  const { count, settling, setAside, unacknowledged } = dispatch.inFlight;
  const blockedGroups = dispatch.picker.heads?.countBlocked() ?? 0;
  const details = { ready: depth - count, settling, setAside, consumers };
  const reachedLimit = dispatch.limit?.findReached(unacknowledged) ?? null;
  return { ...details, ...(blockedGroups > 0 && { blockedGroups }), ...(reachedLimit !== null && { reachedLimit }) };
}

/**
 * Describes the holder of the message that the list has just found. `groupOwner`: the consumer that owns the message's
 * group.
 */
export function describeHolder(
  list: QueueMessages,
  { state, consumer }: MessageHolder,
  groupOwner: DispatchConsumer | null,
  timeOf: TimeOf,
): HolderDetails {
  const described = state === 'ready' ? groupOwner : consumer;
  return {
    state,
    consumer: described === null ? null : consumerDetails(described, timeOf),
    sinceMs: state === 'ready' || list.deliveryNumber === 0 ? null : timeOf(list.deliveryNumber),
  };
}
