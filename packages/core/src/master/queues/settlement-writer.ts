import type { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeDeadLetters, writeDelays, writeRemovals, writeSettlementGroup } from '../../model/commands/encoder.ts';
import { outcomeCode } from '../../model/commands/format.ts';
import { noConsumerAttributes } from '../../model/consumer-attributes.ts';
import { deadLetterBytesOf, joinDeadLetterReason } from '../../model/dead-letter-reason.ts';
import { defaultPolicy } from '../../model/destination-policy.ts';
import type { DestinationPolicy } from '../../model/destination-policy.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { SettlementGroup } from '../../protocol/messages.ts';
import type { ConsumerAttributes } from '../../model/consumer-attributes.ts';
import type { MasterPorts } from '../master-ports.ts';
import type { LeaveReason } from '../../model/queue-account.ts';
import { isLastDelivery, lacksDeadLetter } from '../../state/queues/last-delivery.ts';
import { noHolder } from '../dispatch/message-holder.ts';

/**
 * A consumer can give an error text when it rejects a message. New dead letters keep this text while less than this
 * part of the heap's quota is in use.
 */
const errorsHeapShare = 0.25;

/**
 * The least redelivery delay of a rejected message that stays in its queue, for example because it is a dead letter
 * already. Without a delay, the same consumer would get and reject it again and again.
 */
const rejectedDelayMs = 1000;

/** `timeout`: like `requeue`, because the acknowledgement timeout has passed. */
interface WrittenGroup extends Pick<SettlementGroup, 'destination' | 'delayMs' | 'error'> {
  readonly outcome: SettlementGroup['outcome'] | 'timeout';
}

/** The decision about each message of one group. */
interface GroupDecisions {
  readonly requeued: number[];
  /** The positions of the delayed messages, by the time at which they may be delivered again. */
  readonly delayed: Map<number, number[]>;
  readonly dead: number[];
  readonly discarded: number[];
}

/**
 * Turns the outcome that a consumer asks for into the outcome that the log stores, by the destination's policy.
 * Replicas that apply the command therefore need no policies.
 *
 *   asked for                what is written
 *   ack, auto-ack, discard   The message is removed.
 *   cancel                   A delayed message is removed, unless it has been delivered.
 *   return                   It is ready again, at once or after the given delay. No delivery is counted.
 *   rollback                 It is ready again at once, and a delivery is counted.
 *   dead-letter              It has had its last delivery (`#decide`).
 *   lost                     Like `return`. With `countLostConnections`, it is noted as lost and goes to `#decide`,
 *                            or without `deadLetterOnLoss` is treated like `rollback`.
 *   any other                A delivery is counted, and `#decide` chooses between a redelivery and the end.
 */
export class SettlementWriter {
  readonly #ports: MasterPorts;

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** `positions`: the settled messages of the group. `consumer`: the consumer that settles them, if it is known. */
  write(
    out: ByteWriter,
    { destination, outcome, delayMs, error }: WrittenGroup,
    positions: readonly number[],
    consumer: DispatchConsumer | null,
  ): void {
    const queue = this.#ports.names.bytesOf(destination);
    if (outcome === 'return' && delayMs !== undefined)
      return writeDelays(out, queue, this.#ports.now() + delayMs, positions, 'postpone');
    if (outcome === 'ack' || outcome === 'discard' || outcome === 'return') {
      writeSettlementGroup(out, queue, outcomeCode[outcome], positions, 0, positions.length);
      return;
    }
    if (outcome === 'rollback')
      return writeSettlementGroup(out, queue, outcomeCode.requeue, positions, 0, positions.length);
    if (outcome === 'auto-ack') return this.writeRemovals(out, destination, 'autoAcknowledged', positions);
    if (outcome === 'cancel')
      return this.writeRemovals(out, destination, 'purged', this.#selectWaiting(destination, positions));
    const policy = this.#ports.options.policyOf(destination);
    if (outcome === 'lost') {
      const code = policy.countLostConnections ? outcomeCode.lose : outcomeCode.return;
      writeSettlementGroup(out, queue, code, positions, 0, positions.length);
      if (!policy.countLostConnections) return;
      if (!policy.deadLetterOnLoss)
        return writeSettlementGroup(out, queue, outcomeCode.requeue, positions, 0, positions.length);
    }
    // The remaining outcomes count a delivery, so each message needs its own decision. A lost message thus appears
    // twice in the command: above as lost, and below with its fate.
    const isRejected = outcome === 'dead-letter';
    const decisions: GroupDecisions = { requeued: [], delayed: new Map(), dead: [], discarded: [] };
    const attributes = consumer?.attributes ?? noConsumerAttributes;
    const terms = redeliveryPolicyOf(policy, attributes, isRejected, delayMs);
    // After a lost connection or a timeout, the next consumer must get the messages of groups and of an exclusive
    // consumer in order. A delay would break that order, so they are delayed only if the queue's policy has a delay.
    const hasFailed = outcome === 'lost' || outcome === 'timeout';
    const orderedTerms = hasFailed && policy.redeliveryDelay === 0 ? { ...terms, delayMs: 0 } : terms;
    const { list, traffic } = this.#ports.state.queues.get(destination) ?? {};
    const nowMs = this.#ports.now();
    for (const position of positions) {
      const isOrdered = attributes.exclusive || (list?.find(position) === true && list.group !== 0);
      this.#decide(destination, position, isOrdered ? orderedTerms : terms, outcome === 'lost', nowMs, decisions);
    }
    const { requeued, delayed, dead, discarded } = decisions;
    writeSettlementGroup(out, queue, outcomeCode.requeue, requeued, 0, requeued.length);
    for (const [notBeforeMs, delayedPositions] of delayed) writeDelays(out, queue, notBeforeMs, delayedPositions);
    for (const notBeforeMs of delayed.keys()) traffic?.noteRetry(notBeforeMs);
    writeSettlementGroup(out, queue, outcomeCode.discard, discarded, 0, discarded.length);
    // Without a dead letter queue, `#decide` has put no message into `dead`.
    if (policy.deadLetterQueue === null) return;
    const to = this.#ports.names.bytesOf(policy.deadLetterQueue);
    const kept = error !== undefined && this.#hasRoomFor(error, dead.length) ? error : undefined;
    writeDeadLetters(out, queue, to, joinDeadLetterReason(isRejected ? 'rejected' : 'max-deliveries', kept), dead);
  }

  /**
   * Counts the deliveries of a group if they have failed. Call it once the log has accepted the command, because a
   * refused command is written again. A released or postponed message has the outcome `return`.
   */
  countFailures({ destination, outcome }: WrittenGroup, deliveries: number): void {
    if (outcome === 'ack' || outcome === 'auto-ack' || outcome === 'return' || outcome === 'cancel') return;
    const { state, options } = this.#ports;
    if (deliveries === 0 || (outcome === 'lost' && !options.policyOf(destination).countLostConnections)) return;
    state.queues.get(destination)?.traffic.countFailed(deliveries, this.#ports.now());
  }

  /**
   * Whether the heap has room for the error text of these dead letters. The limits never refuse a dead letter, so the
   * texts are left out before they could fill the heap.
   */
  #hasRoomFor(error: string, messages: number): boolean {
    const { state, options } = this.#ports;
    const bytes = messages * deadLetterBytesOf(joinDeadLetterReason('', error));
    return state.costs.all.heapBytes + bytes <= options.heapBytesMax * errorsHeapShare;
  }

  /** Writes that the messages are removed for good. */
  writeRemovals(out: ByteWriter, queue: string, reason: LeaveReason, positions: readonly number[]): void {
    writeRemovals(out, this.#ports.names.bytesOf(queue), reason, positions);
  }

  /**
   * For the outcome `cancel`, with which a client deletes delayed messages that are not due yet. Leaves out the
   * messages that have become due and were dispatched after the client's node had selected them.
   */
  #selectWaiting(queue: string, positions: readonly number[]): readonly number[] {
    const list = this.#ports.state.queues.get(queue)?.list;
    return positions.filter(
      (position) => list?.find(position) === true && list.holder === noHolder && !list.wasDelivered,
    );
  }

  /**
   * Adds the message to one list of `decisions`. After its last delivery it becomes a dead letter, or is discarded if
   * it cannot be one. Otherwise it returns, perhaps with a delay. A lost connection never destroys a message.
   */
  #decide(
    destination: string,
    position: number,
    terms: RedeliveryPolicy,
    isLost: boolean,
    nowMs: number,
    decisions: GroupDecisions,
  ): void {
    const list = this.#ports.state.queues.get(destination)?.list;
    if (list === undefined || !list.find(position)) {
      // The message was settled in the meantime, so the entry has no effect.
      decisions.requeued.push(position);
      return;
    }
    const wouldBeDestroyed = lacksDeadLetter(list, terms.policy);
    const isLast = isLastDelivery(destination, list, list.count + 1, terms.policy, terms.maxDeliveries);
    if (isLast && !(wouldBeDestroyed && isLost)) {
      (wouldBeDestroyed ? decisions.discarded : decisions.dead).push(position);
      return;
    }
    const delayMs = redeliveryDelayOf(terms, list.count);
    if (delayMs === 0) decisions.requeued.push(position);
    else {
      const delayed = decisions.delayed.get(nowMs + delayMs);
      if (delayed === undefined) decisions.delayed.set(nowMs + delayMs, [position]);
      else delayed.push(position);
    }
  }
}

/**
 * The treatment of messages that a consumer returns. The consumer's own attributes take precedence over the queue's
 * policy, which only caps the delay.
 */
export interface RedeliveryPolicy {
  readonly policy: DestinationPolicy;
  /** 0: the message was rejected. */
  readonly maxDeliveries: number;
  /** Delay of the first redelivery, milliseconds. Each further delay is `backoff` times longer, up to `delayMaxMs`. */
  readonly delayMs: number;
  readonly backoff: number;
  readonly delayMaxMs: number;
}

/** `delayMs`: the delay that the client requested for these messages. */
function redeliveryPolicyOf(
  policy: DestinationPolicy,
  { maxDeliveries, redeliveryDelayMs, redeliveryBackoff }: ConsumerAttributes,
  rejected: boolean,
  delayMs: number | undefined,
): RedeliveryPolicy {
  const deliveriesMax = rejected ? 0 : (maxDeliveries ?? policy.maxDeliveries);
  if (delayMs !== undefined && !rejected)
    return { policy, maxDeliveries: deliveriesMax, delayMs, backoff: 1, delayMaxMs: Infinity };
  // A maximum that the policy sets itself also caps the delay that a consumer asks for. The default maximum does not:
  // it only stops the backoff from growing further.
  const hasOwnMax = policy.redeliveryDelayMax !== defaultPolicy.redeliveryDelayMax;
  // Null if the consumer has asked for no delay of its own, so that the policy's applies.
  const askedMs = redeliveryDelayMs && Math.min(redeliveryDelayMs, hasOwnMax ? policy.redeliveryDelayMax : Infinity);
  return {
    policy,
    maxDeliveries: deliveriesMax,
    delayMs: Math.max(askedMs ?? policy.redeliveryDelay, rejected ? rejectedDelayMs : 0),
    backoff: redeliveryBackoff ?? policy.redeliveryBackoff,
    delayMaxMs: policy.redeliveryDelayMax,
  };
}

/** Returns the delay of a message that was returned `timesBefore` times already, milliseconds. */
function redeliveryDelayOf({ delayMs, backoff, delayMaxMs }: RedeliveryPolicy, timesBefore: number): number {
  if (delayMs === 0) return 0;
  return Math.round(Math.min(delayMs * backoff ** timesBefore, Math.max(delayMs, delayMaxMs)));
}
