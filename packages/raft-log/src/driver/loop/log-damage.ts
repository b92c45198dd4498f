import type { Logger, NodeId } from '@lockstep/kernel';
import { RecurringProblemLogger } from '../peers/recurring-problem-logger.ts';
import type { CorruptionError } from '../storage-types.ts';

/** A required log entry is unreadable, and the snapshot does not cover it. The next start repairs or reports this. */
export class LogDamageError extends Error {
  override readonly name = 'LogDamageError';
  readonly advice: string;

  /** `alone`: this is the only member, so the data cannot be fetched. */
  constructor({ file, offset, detail }: CorruptionError, alone: boolean) {
    const why = `${file} is damaged at byte ${offset}: ${detail}`;
    super(
      alone
        ? `${why}. No other member has the lost data`
        : `${why}. After a restart, this node fetches the lost data from the other members, and has no vote until then`,
    );
    this.advice = alone
      ? 'run "lockstep verify" to list what is lost, and "lockstep repair" to keep the rest; until then the node does not start'
      : 'restart the node: it recovers by itself';
  }
}

/** Logs damage that a running node finds in its log below the snapshot, once per location. */
export class LogDamageLogger {
  readonly #once: RecurringProblemLogger;

  constructor(log: Logger) {
    this.#once = new RecurringProblemLogger(log);
  }

  /** That peer needs the damaged entry and gets the snapshot instead. */
  logSkipped({ file, offset, detail }: CorruptionError, index: number, peer: NodeId): void {
    const why = `${file} is damaged at byte ${offset} (entry ${index} of the log): ${detail}`;
    this.#once.warn(why, `${why}; sending node ${peer}, which needs the entry, the snapshot instead`);
  }
}
