import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeDeadLetters, writeSettleHead } from '../../model/commands/encoder.ts';
import type { DeadLetters } from '../../model/commands/settlements-reader.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { SettlementWriter } from './settlement-writer.ts';
import type { MasterPorts } from '../master-ports.ts';
import type { LeaveReason } from '../../model/queue-account.ts';

/** Above this number, messages become dead letters only at a client's request. The others wait in their queues. */
const pendingCopiesMax = 20_000;

/** Settles messages without a request of their consumer. */
export class MasterSettlements {
  readonly #ports: MasterPorts;
  readonly #dispatcher: Dispatcher;
  readonly #writer: SettlementWriter;

  constructor(ports: MasterPorts, dispatcher: Dispatcher, writer: SettlementWriter) {
    this.#writer = writer;
    this.#ports = ports;
    this.#dispatcher = dispatcher;
  }

  /**
   * Removes the messages for a reason, or makes them dead letters without counting a delivery. Messages that
   * a consumer holds or that are gone are skipped. Returns the number of settled messages; null: the log does not
   * accept commands at present, and nothing has changed.
   */
  propose(queue: string, positions: readonly number[], fate: LeaveReason | DeadLetters): number | null {
    if (typeof fate !== 'string' && positions.length > 0 && this.#ports.state.copies.size > pendingCopiesMax)
      return null;
    const settling = positions.filter((position) => this.#dispatcher.startSettlement(null, queue, position));
    if (settling.length === 0) return 0;
    const out = new ByteWriter(0);
    writeSettleHead(out);
    const { names } = this.#ports;
    if (typeof fate === 'string') this.#writer.writeRemovals(out, queue, fate, settling);
    else writeDeadLetters(out, names.bytesOf(queue), names.bytesOf(fate.to), fate.reason, settling, 'expire');
    if (this.#ports.proposer.propose([out.view(0, out.length)]) !== null) return settling.length;
    for (const position of settling) this.#dispatcher.cancelSettlement(queue, position);
    return null;
  }

  /**
   * Returns messages to their queue that the consumer held for longer than its `ack-timeout`. Each counts as a delivery.
   * Until such a consumer settles a message, it is served only when no other consumer has capacity.
   */
  returnOverdue(consumer: DispatchConsumer): void {
    if (consumer.isGone) return;
    const { name: destination, list } = consumer.queue.queue;
    const positions = consumer.findOverdue(list);
    if (positions.length > 0) {
      for (const position of positions) this.#dispatcher.startSettlement(consumer, destination, position, true);
      const group = { consumer: consumer.key, destination, outcome: 'requeue' as const, positions };
      const proposed = this.#ports.proposer.proposeOne((out) => {
        writeSettleHead(out);
        this.#writer.write(out, group, positions, consumer);
      });
      // The log does not accept commands at present: the ack timeout of these messages starts again.
      if (proposed === null) for (const position of positions) this.#dispatcher.cancelSettlement(destination, position);
      consumer.queue.serveLast(consumer);
    }
    consumer.ackTimeout?.restartTimer();
  }
}
