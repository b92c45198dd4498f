import type { LogPosition } from '@lockstep/kernel';

import { linkCommand } from '../../model/commands/links.ts';
import type { MasterContext } from '../master-context.ts';
import { MasterLinkPort } from './master-link-port.ts';

/**
 * Holds the master's port for links to other brokers. The port is created when the first link asks for it, so that a
 * broker without links has no cost. The links close it when their settings change, and then ask for a new one.
 */
export class LinkPortHolder {
  /** The last port, which may be closed; null: there is none. */
  port: MasterLinkPort | null = null;
  readonly #context: MasterContext;
  readonly #steadyMs: () => number;
  /** The position of the first entry after the proposals of the last port that was closed; 0: none was closed. */
  #restartPosition = 0;

  /** `steadyMs`: see `Timekeeping.steadyMs`. */
  constructor(context: MasterContext, steadyMs: () => number) {
    this.#context = context;
    this.#steadyMs = steadyMs;
  }

  /** Returns an open port. Null: the commands of earlier masters and ports are not all applied yet. */
  open(): MasterLinkPort | null {
    const { starts, state, proposer } = this.#context;
    if (this.port?.isClosed === true) {
      // An empty entry gives the new port a position. The new port's announcements of demand are stamped with that
      // position, so other brokers see them as later than those of the closed port.
      const position = proposer.propose([linkCommand({ type: 'interests', changes: [] })]);
      if (position === null) return null;
      this.#restartPosition = position;
      this.port = null;
    }
    const startPosition = this.#restartPosition || starts.startPosition;
    if (startPosition === null || state.applied < startPosition) return null;
    // The first master proposes the entry that separates the hosts. A series must not change its key on an open link.
    if (!state.links.separatesHosts) return null;
    return (this.port ??= new MasterLinkPort(this.#context, startPosition, this.#steadyMs));
  }

  handlePolicyChange(): void {
    this.port?.handlePolicyChange();
  }

  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.port?.handleRecords(positions, records);
  }

  close(): void {
    this.port?.close();
  }
}
