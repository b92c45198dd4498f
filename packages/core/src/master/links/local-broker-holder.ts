import type { LogPosition } from '@lockstep/kernel';

import { linkCommand } from '../../model/commands/links.ts';
import type { MasterContext } from '../master-context.ts';
import { LocalBroker } from './local-broker.ts';

/**
 * Creates the master's `LocalBroker`, through which the links work on the dispatcher and the log. It does so only when
 * the links ask for one, so that a broker without links has no cost. The links close it when they must start again, for
 * example with new settings, and then ask for a new one.
 *
 * Invariant: a `LocalBroker` begins only when all entries of earlier masters, and of the previous `LocalBroker`, are
 * applied. The replicated state then shows all that earlier links have done.
 */
export class LocalBrokerHolder {
  /** The latest `LocalBroker`, which may be closed; null: there is none. */
  current: LocalBroker | null = null;
  readonly #context: MasterContext;
  readonly #steadyMs: () => number;
  /** The position of the first entry after a `LocalBroker` was last closed; null: none was closed. */
  #restartPosition: number | null = null;

  /** `steadyMs`: see `Timekeeping.steadyMs`. */
  constructor(context: MasterContext, steadyMs: () => number) {
    this.#context = context;
    this.#steadyMs = steadyMs;
  }

  /** Null: earlier entries are not all applied yet, so ask again in a later turn. */
  open(): LocalBroker | null {
    const { starts, state } = this.#context;
    if (this.current?.isClosed === true) {
      const position = this.#proposeEmptyEntry();
      if (position === null) return null;
      this.#restartPosition = position;
      this.current = null;
    }
    // Null: the mastership has not proposed its first entry yet.
    const startPosition = this.#restartPosition ?? starts.startPosition;
    if (startPosition === null || state.applied < startPosition) return null;
    // The keys under which the state records received messages must not change while a link is open. They change once,
    // to include the virtual host, with the entry of `AccountStart`. A master proposes that entry if the log lacks it.
    if (!state.links.separatesHosts) return null;
    return (this.current ??= new LocalBroker(this.#context, startPosition, this.#steadyMs));
  }

  /**
   * Proposes an entry that changes nothing, and only gives the new links a later `startPosition`. The links put that
   * position into their announcements, so other brokers can tell that the announcements of the closed links are older.
   * Null: the log accepts nothing now.
   */
  #proposeEmptyEntry(): number | null {
    return this.#context.proposer.propose([linkCommand({ type: 'interests', changes: [] })]);
  }

  handlePolicyChange(): void {
    this.current?.handlePolicyChange();
  }

  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.current?.handleRecords(positions, records);
  }

  close(): void {
    this.current?.close();
  }
}
