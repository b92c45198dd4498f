import { ByteWriter } from '../model/commands/byte-writer.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { writeDeadLetters, writeSettleHead, writeSettlementGroup } from '../model/commands/encoder.ts';
import { outcomeCode } from '../model/commands/format.ts';
import type { DeadLetters } from '../model/commands/settlements-reader.ts';
import type { PendingCopies } from '../state/pending-copies.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { Proposer } from './proposer.ts';

/** Above this number, messages become dead letters only at a client's request. The others wait in their queues. */
const pendingCopiesMax = 20_000;

/** Settles messages that the master itself removes from a queue. No consumer holds or receives them. */
export class MasterSettlements {
  readonly #proposer: Proposer;
  readonly #dispatcher: Dispatcher;
  readonly #names: DestinationNames;
  readonly #copies: Pick<PendingCopies, 'size'>;

  constructor(
    proposer: Proposer,
    dispatcher: Dispatcher,
    names: DestinationNames,
    copies: Pick<PendingCopies, 'size'>,
  ) {
    this.#copies = copies;
    this.#proposer = proposer;
    this.#dispatcher = dispatcher;
    this.#names = names;
  }

  /**
   * Drops the messages (`dead` null) or makes them dead letters (`expire`: without counting a delivery). Messages that
   * a consumer holds or that are gone are skipped. Returns the number of settled messages; null: the log does not
   * accept commands at present, and nothing has changed.
   */
  propose(
    queue: string,
    positions: readonly number[],
    dead: DeadLetters | null,
    outcome: 'dead-letter' | 'expire' = 'dead-letter',
  ): number | null {
    if (dead !== null && positions.length > 0 && this.#copies.size > pendingCopiesMax) return null;
    const settling = positions.filter((position) => this.#dispatcher.startSettlement(null, queue, position));
    if (settling.length === 0) return 0;
    const out = new ByteWriter(0);
    writeSettleHead(out);
    const name = this.#names.bytesOf(queue);
    if (dead === null) writeSettlementGroup(out, name, outcomeCode.discard, settling, 0, settling.length);
    else writeDeadLetters(out, name, this.#names.bytesOf(dead.to), dead.reason, settling, outcome);
    if (this.#proposer.propose([out.view(0, out.length)]) !== null) return settling.length;
    for (const position of settling) this.#dispatcher.cancelSettlement(queue, position);
    return null;
  }
}
