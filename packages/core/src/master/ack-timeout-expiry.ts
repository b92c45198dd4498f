import { ByteWriter } from '../model/commands/byte-writer.ts';
import { writeSettleHead } from '../model/commands/encoder.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { DispatchConsumer } from './dispatch/queue-dispatch.ts';
import type { Proposer } from './proposer.ts';
import type { SettlementGroup } from '../stream/messages.ts';
import type { SettlementWriter } from './settlement-writer.ts';

/**
 * Returns messages to their queue that a consumer held for longer than its `ack-timeout`. Each counts as a delivery.
 * Until such a consumer settles a message, it is served only when no other consumer has capacity.
 */
export class AckTimeoutExpiry {
  readonly #dispatcher: Dispatcher;
  readonly #settlements: SettlementWriter;
  readonly #proposer: Proposer;

  constructor(dispatcher: Dispatcher, settlements: SettlementWriter, proposer: Proposer) {
    this.#dispatcher = dispatcher;
    this.#settlements = settlements;
    this.#proposer = proposer;
  }

  returnOverdue(consumer: DispatchConsumer): void {
    if (consumer.isGone) return;
    const { queue } = consumer.queue;
    const positions = consumer.findOverdue(queue.list);
    if (positions.length > 0) {
      this.#settle(consumer, { consumer: consumer.key, destination: queue.name, outcome: 'requeue', positions });
      consumer.queue.serveLast(consumer);
    }
    consumer.ackTimeout?.restartTimer();
  }

  #settle(consumer: DispatchConsumer, group: SettlementGroup): void {
    const { destination, positions } = group;
    for (const position of positions) this.#dispatcher.startSettlement(consumer, destination, position, true);
    const out = new ByteWriter(0);
    writeSettleHead(out);
    this.#settlements.write(out, group, positions, consumer);
    if (this.#proposer.propose([out.view(0, out.length)]) !== null) return;
    // The log does not accept commands at present: the ack timeout of these messages starts again.
    for (const position of positions) this.#dispatcher.cancelSettlement(destination, position);
  }
}
