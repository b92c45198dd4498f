import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeSettleHead } from '../../model/commands/encoder.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import { keyWithoutFlag } from '../dispatch/message-groups.ts';
import { noHolder } from '../dispatch/message-holder.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { MasterPorts } from '../master-ports.ts';
import type { SettlementWriter } from './settlement-writer.ts';

/** The most messages that one command takes back from a stalled consumer. */
const returnedMax = 4000;

/** The message on which a client hangs, and the consumer that has got it. */
type Culprit = NonNullable<NonNullable<DispatchConsumer['ackTimeout']>['hangsOn']>;

/**
 * Takes back the messages that a consumer has held beyond its `ack-timeout`. The class has no state of its own: it
 * notes its decisions in the subscription's `AckTimeout`.
 *
 * A message becomes a dead letter after too many *counted* deliveries. A timeout therefore counts only against the
 * message that has probably caused it, and not against those that wait behind it in the client's buffer.
 *
 * For example, the only consumer of a queue holds the messages A, B and C, and hangs in its handler for A:
 *
 *   timeout   taken back   counted   afterwards
 *   first     A, B, C      A         The consumer is stalled. It gets the messages again, because there is no other.
 *   later     A            A         B and C stay, since the same client would get them again. A ends as a dead letter.
 */
export class OverdueDeliveries {
  readonly #ports: MasterPorts;
  readonly #dispatcher: Dispatcher;
  readonly #writer: SettlementWriter;

  constructor(ports: MasterPorts, dispatcher: Dispatcher, writer: SettlementWriter) {
    this.#ports = ports;
    this.#dispatcher = dispatcher;
    this.#writer = writer;
  }

  /**
   * Handles the timeout of the consumer's oldest message. There are three cases:
   *
   * 1. The client has settled other messages meanwhile, so only this one is stuck, and returns (`#takeBackJob`).
   * 2. The client has settled nothing, so it *hangs*. All messages of its subscription return, and its consumers
   *    *stall*: they come last in their queues. Only one message, the *culprit*, counts a delivery (`#takeBackAll`).
   * 3. It still hangs at a later timeout, and no other consumer could take its messages. They stay, and only the
   *    culprit counts another delivery (`#countAgain`), so that it becomes a dead letter in the end.
   */
  returnOverdue(consumer: DispatchConsumer): void {
    const ackTimeout = consumer.ackTimeout!;
    const { queue, picker, consumers } = consumer.dispatch;
    const position = consumer.unacknowledged(queue.list)[0]!;
    // Deliveries that were left open at an earlier timeout return together. The client may have dropped them with its
    // buffer, and would otherwise get each of them again only after a timeout of its own.
    const wasKept = consumer.oldestDelivery() <= ackTimeout.keptThrough;
    if (ackTimeout.hasSettledOthers && !wasKept) return this.#takeBackJob(consumer, position);
    // If the client already hangs on a message, the timeout counts against that message, and not against later
    // deliveries.
    const { hangsOn } = ackTimeout;
    const culprit = hangsOn !== null && this.#isStillQueued(hangsOn) ? hangsOn : { consumer, position };
    const holders = [...new Set(ackTimeout.deliveries.values())] as DispatchConsumer[];
    if (hangsOn !== null && wouldGetAllAgain(holders)) {
      ackTimeout.hangsOn = culprit;
      ackTimeout.keptThrough = this.#dispatcher.lastDelivery;
      return this.#countAgain(culprit.consumer as DispatchConsumer, culprit.position);
    }
    // A stalled consumer still gets new messages, to test whether it has recovered. If such a first delivery times out,
    // the message is not to blame. The delivery is not counted, so that the message keeps all its attempts for the
    // healthy consumers.
    const isNew = queue.list.find(position) && !queue.list.wasDelivered;
    const isTest = hangsOn !== null && isNew && [...consumers].some((other) => picker.isHealthy(other));
    for (const holder of holders) {
      const counted = holder === culprit.consumer && !isTest ? culprit.position : 0;
      if (this.#takeBackAll(holder, counted)) ackTimeout.hangsOn = culprit;
    }
  }

  /** Whether the message is still in its queue, and has not expired. */
  #isStillQueued({ consumer, position }: Culprit): boolean {
    const { list } = consumer.dispatch.queue;
    return list.find(position) && (list.expiresAtMs || Infinity) > this.#ports.now();
  }

  /**
   * Takes the overdue message from a consumer that still settles others. A `lockstep-worker` also loses its other
   * messages of the same group, which wait behind that job and would time out next. Any other consumer keeps them,
   * because it would not learn of the loss.
   */
  #takeBackJob(consumer: DispatchConsumer, job: number): void {
    const { dispatch, receiver } = consumer;
    const { list } = dispatch.queue;
    const groupOf = (position: number): number => (list.find(position) ? keyWithoutFlag(list.group) : 0);
    const revokes = consumer.client === 'worker' && receiver.isAttached;
    const group = revokes ? groupOf(job) : 0;
    const positions = group === 0 ? [job] : consumer.unacknowledged(list).filter((one) => groupOf(one) === group);
    if (!this.#takeBack(consumer, positions, (position) => position === job)) return;
    if (revokes) receiver.revoke?.(consumer.key, this.#ports.proposer.position, positions);
    if (group !== 0) dispatch.picker.moveGroup(consumer, group);
    dispatch.line.moveToEnd(consumer);
  }

  /**
   * Counts another delivery of the message that the consumer hangs on. After a redelivery delay, that message may be
   * ready, and wait for room in the consumer's full window. A delivery is counted even then. Otherwise the message
   * would never become a dead letter, and nothing would ever leave that window.
   */
  #countAgain(consumer: DispatchConsumer, position: number): void {
    const { list, name, paused } = consumer.dispatch.queue;
    if (!list.find(position)) return;
    const isDue = list.holder === noHolder && list.notBeforeMs <= this.#ports.now();
    const isOnlyConsumer = !consumer.isGone && consumer.dispatch.consumers.size === 1;
    const waitsForRoom = isDue && isOnlyConsumer && !paused && this.#dispatcher.canDispatch(name);
    if (waitsForRoom || list.holder === consumer.holderId) this.#takeBack(consumer, [position], () => true);
  }

  /** Only the message at the position `counted` counts a delivery; 0: none does. False: nothing was taken back. */
  #takeBackAll(consumer: DispatchConsumer, counted: number): boolean {
    const { dispatch, receiver } = consumer;
    const positions = consumer.unacknowledged(dispatch.queue.list);
    // A detached node gets no `revoked` message. It learns only from a higher delivery count that its client has lost a
    // message, so all messages then count a delivery.
    const revokes = receiver.isAttached;
    const counts = (position: number): boolean => position === counted || !revokes;
    if (positions.length === 0 || !this.#takeBack(consumer, positions, counts)) return false;
    if (revokes) receiver.revoke?.(consumer.key, this.#ports.proposer.position);
    dispatch.stall(consumer);
    consumer.ackTimeout!.stalled.add(consumer);
    return true;
  }

  /**
   * Proposes to return the messages to their queue. False: the log does not accept commands at present. The consumer
   * then keeps the messages, and their timeout starts again.
   */
  #takeBack(consumer: DispatchConsumer, positions: readonly number[], counts: (position: number) => boolean): boolean {
    const destination = consumer.dispatch.queue.name;
    for (const position of positions) this.#dispatcher.startSettlement(consumer, destination, position, true);
    const commands: Uint8Array[] = [];
    for (let from = 0; from < positions.length; from += returnedMax) {
      const part = positions.slice(from, from + returnedMax);
      const out = new ByteWriter(0);
      writeSettleHead(out);
      const counted = part.filter(counts);
      const others = part.filter((position) => !counts(position));
      this.#writer.write(out, { destination, outcome: 'timeout' }, counted, consumer);
      this.#writer.write(out, { destination, outcome: 'return' }, others, consumer);
      commands.push(out.view(0, out.length));
    }
    const isProposed = this.#ports.proposer.propose(commands) !== null;
    if (isProposed) this.#writer.countFailures({ destination, outcome: 'timeout' }, positions.filter(counts).length);
    else for (const position of positions) this.#dispatcher.cancelSettlement(destination, position);
    return isProposed;
  }
}

/**
 * True if the consumers of a subscription hold several messages, and no other consumer could take any of them. If the
 * messages were taken back, the same client would get them all again, which would only add copies to its buffer.
 */
function wouldGetAllAgain(consumers: readonly DispatchConsumer[]): boolean {
  const holders = consumers.filter(({ isGone, window }) => !isGone && window.messages > 0);
  const messages = holders.reduce((sum, { window }) => sum + window.messages, 0);
  return messages > 1 && holders.every(({ dispatch }) => dispatch.consumers.size === 1);
}
