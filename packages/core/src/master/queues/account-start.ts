import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeBeginAccounts } from '../../model/commands/queue-admin.ts';
import { beginRecordsCommand, originOfRun, writeStreamTime } from '../../model/commands/streams.ts';
import { hasFeature } from '../../model/features.ts';
import type { MasterPorts } from '../master-ports.ts';

/**
 * Proposes the entries from which all replicas count messages (`QueueAccounts`) and know the origin of their offsets
 * (`StreamOffsets`), as soon as the feature level shows that all members understand these entries.
 */
export class AccountStart {
  readonly #ports: MasterPorts;
  /**
   * The last entry that this master has proposed. `accounts` begins the counts. `origin` does that too, and also gives
   * the offsets of streams their origin, a random name by which readers recognize them. It needs a higher feature
   * level.
   */
  #proposed: 'nothing' | 'accounts' | 'origin' = 'nothing';

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** No event reports a new feature level, so this stays true, and each turn checks, until the entries are proposed. */
  get hasWork(): boolean {
    return this.#proposed !== 'origin' && !this.#ports.state.messages.streams.hasOrigin;
  }

  flush(): void {
    const { options, proposer, state, now } = this.#ports;
    const { streams } = state.messages;
    if (!this.hasWork || !hasFeature(options, 'accounts')) return;
    const supportsOrigin = hasFeature(options, 'streamRecords');
    const hasBegunAccounts = this.#proposed === 'accounts' || (state.accounts.isEnabled && streams.isEnabled);
    if (hasBegunAccounts && !supportsOrigin) return;
    const commands = [supportsOrigin ? beginRecordsCommand(originOfRun(options.run)) : beginAccountsCommand()];
    // After an upgrade, topics may have retained messages for which the log has no time. Their age counts from now.
    if (streams.nonEmpty.size > 0 && !streams.isEnabled) commands.push(streamTimeCommand(now()));
    if (proposer.propose(commands) !== null) this.#proposed = supportsOrigin ? 'origin' : 'accounts';
  }
}

function beginAccountsCommand(): Uint8Array {
  const writer = new ByteWriter(0);
  writeBeginAccounts(writer);
  return writer.view(0, writer.length);
}

function streamTimeCommand(nowMs: number): Uint8Array {
  const writer = new ByteWriter(0);
  writeStreamTime(writer, nowMs);
  return writer.view(0, writer.length);
}
