import type { LogPosition } from '@lockstep/kernel';

import { linkCommand } from '../../model/commands/links.ts';
import type { MasterContext } from '../master-context.ts';
import { LocalBroker } from './local-broker.ts';

/**
 * Creates the master's `LocalBroker`, through which the links work on the dispatcher and the log. It does so only when
 * the links ask for one, so that a broker without links has no cost. The links close it when they must start again, for
 * example with new settings, and then ask for a new one.
 *
 * Invariant: a `LocalBroker` begins only when all entries of earlier masters, and of the one before it, are applied.
 * The replicated state then shows all that earlier links have done.
 */
export class LocalBrokerHolder {
  /** The last one, which may be closed; null: there is none. */
  current: LocalBroker | null = null;
  readonly #context: MasterContext;
  readonly #steadyMs: () => number;
  /** The position of the first entry after the proposals of the last one that was closed; null: none was closed. */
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
    // The state records the messages from other brokers under keys that include the virtual host, but only after an
    // entry of the first master has turned that on. The keys must not change while a link is open.
    if (!state.links.separatesHosts) return null;
    return (this.current ??= new LocalBroker(this.#context, startPosition, this.#steadyMs));
  }

  /**
   * Proposes an entry that changes nothing, and only gives the new links a later `startPosition`. They put that
   * position into their announcements, so that other brokers prefer these to those of the closed links. Null: the log
   * accepts nothing now.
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
