import type { ByteWriter } from '../model/commands/byte-writer.ts';
import { writeDeadLetters, writeDelays, writeSettlementGroup } from '../model/commands/encoder.ts';
import { outcomeCode } from '../model/commands/format.ts';
import { noConsumerAttributes } from '../model/consumer-attributes.ts';
import type { DestinationPolicy } from '../model/destination-policy.ts';
import type { DispatchConsumer } from './dispatch/queue-dispatch.ts';
import type { SettlementGroup } from '../stream/messages.ts';
import type { ConsumerAttributes } from '../model/consumer-attributes.ts';
import type { MasterPorts } from './master-ports.ts';

/** The decision about each message of one group. */
interface GroupDecisions {
  readonly requeued: number[];
  /** By the time before which they are not delivered. */
  readonly delayed: Map<number, number[]>;
  readonly dead: number[];
  readonly discarded: number[];
}

/**
 * Writes settlements into a command and applies the destinations' policies. Replicas that apply the command need no
 * policies.
 */
export class SettlementWriter {
  readonly #ports: MasterPorts;

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** `positions`: the settled messages of the group. `consumer`: the consumer that settles them, if it is known. */
  write(
    out: ByteWriter,
    { destination, outcome, delayMs }: SettlementGroup,
    positions: readonly number[],
    consumer: DispatchConsumer | null,
  ): void {
    const queue = this.#ports.names.bytesOf(destination);
    if (outcome === 'ack' || outcome === 'discard' || outcome === 'return') {
      writeSettlementGroup(out, queue, outcomeCode[outcome], positions, 0, positions.length);
      return;
    }
    const policy = this.#ports.options.policyOf(destination);
    const isRejected = outcome === 'dead-letter';
    const decisions: GroupDecisions = { requeued: [], delayed: new Map(), dead: [], discarded: [] };
    const terms = redeliveryPolicyOf(policy, consumer?.attributes ?? noConsumerAttributes, isRejected, delayMs);
    const nowMs = this.#ports.now();
    for (const position of positions) this.#decide(destination, position, terms, nowMs, decisions);
    const { requeued, delayed, dead, discarded } = decisions;
    writeSettlementGroup(out, queue, outcomeCode.requeue, requeued, 0, requeued.length);
    for (const [notBeforeMs, delayedPositions] of delayed) writeDelays(out, queue, notBeforeMs, delayedPositions);
    writeSettlementGroup(out, queue, outcomeCode.discard, discarded, 0, discarded.length);
    if (policy.deadLetterQueue === null) return;
    const to = this.#ports.names.bytesOf(policy.deadLetterQueue);
    writeDeadLetters(out, queue, to, isRejected ? 'rejected' : 'max-deliveries', dead);
  }

  /** A dead letter never moves again automatically, and neither does a message in the dead-letter queue itself. */
  #decide(
    destination: string,
    position: number,
    terms: RedeliveryPolicy,
    nowMs: number,
    decisions: GroupDecisions,
  ): void {
    const list = this.#ports.state.queues.get(destination)?.list;
    if (list === undefined || !list.find(position)) {
      // The message was settled in the meantime, so the entry has no effect.
      decisions.requeued.push(position);
      return;
    }
    const { deadLetterQueue } = terms.policy;
    const stays = list.deadLetter !== null || destination === deadLetterQueue;
    if (!stays && list.count + 1 >= terms.maxDeliveries) {
      (deadLetterQueue === null || list.found.isNonPersistent ? decisions.discarded : decisions.dead).push(position);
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
 * policy.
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
  if (rejected) return { policy, maxDeliveries: 0, delayMs: 0, backoff: 1, delayMaxMs: 0 };
  const deliveriesMax = maxDeliveries ?? policy.maxDeliveries;
  if (delayMs !== undefined) return { policy, maxDeliveries: deliveriesMax, delayMs, backoff: 1, delayMaxMs: Infinity };
  return {
    policy,
    maxDeliveries: deliveriesMax,
    delayMs: redeliveryDelayMs ?? policy.redeliveryDelayMs,
    backoff: redeliveryBackoff ?? policy.redeliveryBackoff,
    delayMaxMs: policy.redeliveryDelayMaxMs,
  };
}

/** Returns the delay of a message that was returned `timesBefore` times already, milliseconds. */
function redeliveryDelayOf({ delayMs, backoff, delayMaxMs }: RedeliveryPolicy, timesBefore: number): number {
  if (delayMs === 0) return 0;
  return Math.round(Math.min(delayMs * backoff ** timesBefore, Math.max(delayMs, delayMaxMs)));
}
