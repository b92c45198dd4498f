import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { beginRecordsCommand, originOfRun, writeStreamTime } from '../../model/commands/streams.ts';
import type { MasterPorts } from '../master-ports.ts';

/**
 * Proposes, once in the life of a broker, the entry from which all replicas count messages (`QueueAccounts`) and know
 * the origin of their offsets (`StreamOffsets`), a random name by which readers recognize them.
 */
export class AccountStart {
  readonly #ports: MasterPorts;
  #isProposed = false;

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  get hasWork(): boolean {
    return !this.#isProposed && !this.#ports.state.messages.streams.hasOrigin;
  }

  flush(): void {
    if (!this.hasWork) return;
    const { options, proposer, state, now } = this.#ports;
    const { streams } = state.messages;
    const commands = [beginRecordsCommand(originOfRun(options.run))];
    // After an upgrade, topics may have retained messages for which the log has no time. Their age counts from now.
    if (streams.nonEmpty.size > 0 && !streams.isEnabled) commands.push(streamTimeCommand(now()));
    this.#isProposed = proposer.propose(commands) !== null;
  }
}

function streamTimeCommand(nowMs: number): Uint8Array {
  const writer = new ByteWriter(0);
  writeStreamTime(writer, nowMs);
  return writer.view(0, writer.length);
}
