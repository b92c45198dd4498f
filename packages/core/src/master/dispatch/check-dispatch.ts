import { assert } from '@lockstep/kernel';
import { PrefetchWindow } from '../../model/prefetch-window.ts';
import type { Queue } from '../../state/queues/queue.ts';
import { isSettling, noHolder, setAside } from './message-holder.ts';
import type { DispatchConsumer, QueueDispatch } from './queue-dispatch.ts';

/**
 * Compares the holders of a queue's messages with what its dispatch, consumers and groups count. It reads every
 * message, so only tests and the simulation call it. `rangeEnd`: the end of the queue's dispatch range.
 * @throws AssertionError for the first difference.
 */
export function checkDispatch(queue: Queue, dispatch: QueueDispatch | undefined, rangeEnd: number): void {
  assert(queue.listener === (dispatch ?? null), 'a queue does not report to its dispatch');
  const { list } = queue;
  const held = new Map<number, { messages: number; bytes: number }>();
  for (const { holderId } of dispatch?.consumers ?? []) held.set(holderId, { messages: 0, bytes: 0 });
  const groups = new Map<number, number>();
  let [inFlight, inFlightBytes, unreadable] = [0, 0, 0];
  for (let from = 0; list.findFrom(from); from = list.position + 1) {
    const { holder, size, group } = list;
    if (holder === noHolder) continue;
    inFlight++;
    inFlightBytes += size;
    if (holder === setAside) unreadable++;
    else if (group !== 0) groups.set(list.position, group);
    if (holder === setAside || isSettling(holder)) continue;
    const amount = held.get(holder);
    assert(amount !== undefined, 'a message is held by no consumer of its queue');
    amount.messages++;
    amount.bytes += size;
  }
  assert(inFlight === (dispatch?.inFlight.count ?? 0), 'the messages in flight are miscounted');
  if (dispatch === undefined) return;
  assert(inFlightBytes === dispatch.inFlight.bytes, 'the bytes in flight are miscounted');
  assert(unreadable === dispatch.inFlight.setAside, 'the messages that are set aside are miscounted');
  dispatch.picker.checkGroups(groups);
  dispatch.exclusive.checkCandidates();
  for (const consumer of dispatch.consumers) {
    const { messages, bytes } = held.get(consumer.holderId)!;
    assert(consumer.window.messages === messages, "a window does not count its consumer's messages");
    assert(consumer.window.bytes === bytes, "a window does not count its consumer's bytes");
    checkConsumer(consumer, dispatch);
    // Deliveries that a node has reported when it attached are exempt. The node may report a message that has meanwhile
    // left the queue and entered it again, and that message can lie beyond the range.
    const isBeyond = (position: number): boolean =>
      position >= rangeEnd && list.find(position) && !consumer.wasReported(list.deliveryNumber);
    assert(!consumer.isClient || !consumer.unacknowledged(list).some(isBeyond), 'a delivery lies beyond the range');
  }
}

function checkConsumer(consumer: DispatchConsumer, dispatch: QueueDispatch): void {
  assert(consumer.dispatch === dispatch && !consumer.isGone, 'a queue has a consumer that has left it');
  assert(!consumer.getsDeliveries || !consumer.isClosing, 'a closing consumer gets deliveries');
  // Links and shared windows call their consumers when they have capacity again.
  const hasOwnWindow = consumer.window.constructor === PrefetchWindow;
  const isReady =
    hasOwnWindow && consumer.getsDeliveries && consumer.window.hasCapacity && !dispatch.line.isRationed(consumer);
  assert(consumer.isListedReady || !isReady || dispatch.exclusive.excludes(consumer), 'a ready consumer is not listed');
}
