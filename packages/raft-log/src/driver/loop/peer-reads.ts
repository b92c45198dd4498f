import type { ReadRequest } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';
import { RecurringProblemLogger } from '../peers/recurring-problem-logger.ts';
import type { Snapshots } from '../snapshots/snapshots.ts';
import { CorruptionError } from '../storage-types.ts';

const readBytesMax = 1024 * 1024;

/** Reads log entries from disk that followers need and that have left memory. */
export class PeerReads {
  readonly #context: DriverContext;
  readonly #snapshots: Snapshots;
  readonly #damages: RecurringProblemLogger;

  constructor(context: DriverContext, snapshots: Snapshots) {
    this.#context = context;
    this.#snapshots = snapshots;
    this.#damages = new RecurringProblemLogger(context.log);
  }

  async read({ peer, from, to }: ReadRequest): Promise<void> {
    const context = this.#context;
    try {
      const entries = await context.storage.read(from, to, readBytesMax);
      context.input({ type: 'entriesRead', peer, from, entries });
    } catch (error) {
      if (!(error instanceof CorruptionError) || from > (context.storage.snapshot?.index ?? 0)) {
        context.fail(error);
        return;
      }
      const why = `${error.file} is damaged at byte ${error.offset} (entry ${from} of the log): ${error.detail}`;
      this.#damages.warn(why, `${why}; sending node ${peer}, which needs the entry, the snapshot instead`);
      // If the entry holds a live record, an intact copy is fetched.
      void this.#snapshots.readPayloads([from]);
      // The snapshot covers the entry. An empty result makes the Raft node treat it as compacted, and send the snapshot.
      context.input({ type: 'entriesRead', peer, from, entries: [] });
    }
  }
}

/** A required log entry is unreadable, and the snapshot does not cover it. The next start repairs or reports this. */
export class LogDamageError extends Error {
  override readonly name = 'LogDamageError';
  readonly advice: string;

  /** The only member cannot fetch the data from another one. */
  constructor({ file, offset, detail }: CorruptionError, isOnlyMember: boolean) {
    const why = `${file} is damaged at byte ${offset}: ${detail}`;
    super(
      isOnlyMember
        ? `${why}. No other member has the lost data`
        : `${why}. After a restart, this node fetches the lost data from the other members, and has no vote until then`,
    );
    this.advice = isOnlyMember
      ? 'run "lockstep verify" to list what is lost, and "lockstep repair" to keep the rest; until then the node does not start; "lockstep restore" then adds the lost messages from a backup'
      : 'restart the node: it recovers by itself';
  }
}
