import { ByteWriter } from '../model/commands/byte-writer.ts';
import { writeBeginAccounts } from '../model/commands/queue-admin.ts';
import { writeStreamTime } from '../model/commands/streams.ts';
import { hasFeature } from '../model/features.ts';
import type { MasterPorts } from './master-ports.ts';

/** Proposes the entry from which all replicas count messages (`QueueAccounts`), once all members know it. */
export class AccountStart {
  readonly #ports: MasterPorts;
  #isProposed = false;

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** Nothing reports a new feature level, so this part stays listed until then. */
  get hasWork(): boolean {
    const { accounts, messages } = this.#ports.state;
    return !this.#isProposed && !(accounts.isEnabled && messages.streams.isEnabled);
  }

  flush(): void {
    const { options, proposer, state, now } = this.#ports;
    if (!this.hasWork || !hasFeature(options, 'accounts')) return;
    const [begin, time] = [new ByteWriter(0), new ByteWriter(0)];
    writeBeginAccounts(begin);
    writeStreamTime(time, now());
    // The age of the messages that topics have retained so far begins now.
    const commands =
      state.messages.streams.filled.size > 0 && !state.messages.streams.isEnabled ? [begin, time] : [begin];
    this.#isProposed = proposer.propose(commands.map((out) => out.view(0, out.length))) !== null;
  }
}
