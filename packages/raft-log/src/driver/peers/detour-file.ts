import type { Clock, Disk, Logger, NodeId } from '@lockstep/kernel';

import { parseCheckedJson, readFile, writeCheckedJson } from '../storage/files.ts';

/** One process of a member, and the IP address at which it is. */
export interface Whereabouts {
  readonly host: string;
  /** See `LocalIdentity.run`. */
  readonly run: string;
}

/** Remembers the detours that are in use. See `DetourFinder`. */
export interface DetourMemory {
  /** Null: there is none, or it has expired. */
  recall(peer: NodeId): Whereabouts | null;
  remember(peer: NodeId, whereabouts: Whereabouts): void;
  forget(peer: NodeId): void;
}

/** `atMs`: when the detour began, by the wall clock. */
type Detours = Record<NodeId, Whereabouts & { readonly atMs: number }>;

const path = 'detours.json';
const key = 'detours';
/**
 * Longer than name servers usually keep an address. The limit keeps a copy of this data directory, whose host names lead
 * to other machines, from calling the original members.
 */
const lifetimeMs = 300_000;

/**
 * Keeps the detours through a restart. A rolling update replaces c, and then b, while name servers still return the old
 * address of c. Without this file, neither of the two new processes could call the other.
 *
 * The file exists only while there is a detour. Nothing depends on it, so the node goes on if it is damaged or cannot be
 * written.
 */
export class DetourFile implements DetourMemory {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #log: Logger;
  #detours = new Map<NodeId, Detours[NodeId]>();
  #writing: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(disk: Disk, clock: Clock, log: Logger) {
    this.#disk = disk;
    this.#clock = clock;
    this.#log = log;
  }

  /** @throws DiskError if the data directory cannot be listed */
  async load(): Promise<void> {
    if (!(await this.#disk.list('.')).includes(path)) return;
    const bytes = await readFile(this.#disk, path).catch(() => null);
    const stored = (bytes && parseCheckedJson(bytes, key)) as Detours | null;
    this.#detours = new Map(Object.entries(stored ?? {}) as [NodeId, Detours[NodeId]][]);
  }

  recall(peer: NodeId): Whereabouts | null {
    const detour = this.#detours.get(peer);
    return detour !== undefined && Math.abs(this.#clock.wallMs() - detour.atMs) < lifetimeMs ? detour : null;
  }

  remember(peer: NodeId, { host, run }: Whereabouts): void {
    this.#detours.set(peer, { host, run, atMs: this.#clock.wallMs() });
    this.#save();
  }

  forget(peer: NodeId): void {
    if (this.#detours.delete(peer)) this.#save();
  }

  /** Resolves when the last change is on disk. Later changes are not written. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#writing;
  }

  #save(): void {
    if (this.#isClosed) return;
    const write = (): Promise<void> =>
      this.#detours.size === 0
        ? this.#disk.remove(path)
        : writeCheckedJson(this.#disk, path, key, Object.fromEntries(this.#detours));
    this.#writing = this.#writing
      .then(write)
      .catch((error: Error) => this.#log.warn(`${path} was not written`, { why: error.message }));
  }
}
