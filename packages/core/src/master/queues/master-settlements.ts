import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeDeadLetters, writeSettleHead } from '../../model/commands/encoder.ts';
import type { DeadLetters } from '../../model/commands/settlements-reader.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import type { SettlementWriter } from './settlement-writer.ts';
import type { MasterPorts } from '../master-ports.ts';
import type { LeaveReason } from '../../model/queue-account.ts';

/**
 * A dead letter can need a new record before it enters its queue (`PendingCopies`). While more messages than this wait
 * for such a record, the master makes no dead letters of its own, for example of expired messages. These stay in their
 * queues meanwhile. The settlements of clients still make dead letters.
 */
const pendingCopiesMax = 20_000;

/**
 * Removes messages from their queues on the master's own decision, for example because they have expired or are purged.
 *
 * A message is marked as *settling* from the proposal until its entry is applied, so that no consumer gets it meanwhile.
 * For example, the messages at the positions 4, 5 and 6 have expired, and a consumer holds 5. `propose` marks 4 and 6,
 * proposes one entry for both, and returns 2. If the log does not accept the entry, it removes both marks again.
 */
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
    const makesDeadLetters = typeof fate !== 'string' && positions.length > 0;
    if (makesDeadLetters && this.#ports.state.copies.size > pendingCopiesMax) return null;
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
}
