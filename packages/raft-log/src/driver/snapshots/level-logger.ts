import type { NodeId } from '@lockstep/kernel';
import type { DriverContext } from '../context.ts';
import { recordsLevel } from '../levels.ts';
import { RecurringProblemLogger } from '../peers/recurring-problem-logger.ts';

/**
 * Warns when a member stays down because a program is too old: a snapshot contains no message bodies, and live records
 * are transferred only from feature level 2 on. No other log line would say so, because messages of a higher level are
 * simply not sent to a member. Warns once until the member has recovered.
 */
export class LevelLogger {
  readonly #once: RecurringProblemLogger;
  readonly #ownMax: number;
  /** A member that has not connected counts as new enough. */
  readonly #announcedMax: (id: NodeId) => number;

  constructor({ log, levels, announcedLevels }: DriverContext) {
    this.#once = new RecurringProblemLogger(log);
    this.#ownMax = levels.max;
    this.#announcedMax = (id) => announcedLevels.get(id)?.max ?? recordsLevel;
  }

  /** Called when this member, as the leader, sends `peer` a snapshot whose state refers to `live` records. */
  checkPeer(peer: NodeId, live: number): void {
    const max = this.#announcedMax(peer);
    if (live === 0 || max >= recordsLevel) return;
    this.#once.warn(
      peer,
      `node ${peer} is too far behind for the log. Fetching the snapshot's ${live} live records requires feature level ${recordsLevel}, and its program supports levels up to ${max}: it stays down until it is upgraded`,
    );
  }

  /** Called when that member has installed the snapshot, or has reconnected. */
  peerRecovered(peer: NodeId): void {
    if (this.#announcedMax(peer) >= recordsLevel) this.#once.resolve(peer);
  }

  /** Called when this member lacks `missing` records of a snapshot, which only `sources` can provide. */
  checkOwnNode(missing: number, sources: readonly NodeId[]): void {
    const requirement = `this node lacks ${missing} live records of the snapshot; fetching them requires feature level ${recordsLevel}`;
    if (this.#ownMax < recordsLevel) {
      this.#once.warn(
        'own',
        `${requirement}, and its program supports levels up to ${this.#ownMax}: it stays down until it is upgraded`,
      );
      return;
    }
    const old = sources.filter((id) => this.#announcedMax(id) < recordsLevel);
    if (old.length === 0 || old.length < sources.length) return;
    this.#once.warn(
      'own',
      `${requirement}, and the programs of ${old.join(', ')} do not support it: this node stays down until one of them is upgraded`,
    );
  }

  /** Called when the snapshot is installed on this member. */
  ownNodeRecovered(): void {
    this.#once.resolve('own');
  }
}
