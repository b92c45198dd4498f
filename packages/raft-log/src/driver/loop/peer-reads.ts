import type { Logger, NodeId } from '@lockstep/kernel';
import type { RaftInput, ReadRequest } from '../../node/index.ts';
import { LogDamageLogger } from './log-damage.ts';
import { CorruptionError } from '../storage-types.ts';
import type { Storage } from '../storage-types.ts';

export interface PeerReadsPorts {
  readonly log: Logger;
  readonly storage: Pick<Storage, 'read' | 'snapshot'>;
  /** Reports live records that another member requested and that can't be read here. */
  readonly onMissing: (positions: readonly number[]) => void;
  readonly input: (input: RaftInput) => void;
  readonly failed: (error: unknown) => void;
}

const readBytesMax = 1024 * 1024;

/** Reads log entries from disk that followers need and that have left memory. */
export class PeerReads {
  readonly #ports: PeerReadsPorts;
  readonly #damageLogger: LogDamageLogger;

  constructor(ports: PeerReadsPorts) {
    this.#ports = ports;
    this.#damageLogger = new LogDamageLogger(ports.log);
  }

  read(request: ReadRequest): void {
    void this.#read(request);
  }

  async #read({ peer, from, to }: ReadRequest): Promise<void> {
    const { storage, input, failed } = this.#ports;
    try {
      const entries = await storage.read(from, to, readBytesMax);
      input({ type: 'entriesRead', peer, from, entries });
    } catch (error) {
      if (error instanceof CorruptionError && from <= (storage.snapshot?.index ?? 0))
        this.#skipDamaged(error, peer, from);
      else failed(error);
    }
  }

  /**
   * The snapshot covers this entry. An empty result makes the Raft node treat the entry as compacted, so it sends the
   * snapshot.
   */
  #skipDamaged(damage: CorruptionError, peer: NodeId, index: number): void {
    this.#damageLogger.logSkipped(damage, index, peer);
    // If the entry holds a live record, an intact copy is fetched.
    this.#ports.onMissing([index]);
    this.#ports.input({ type: 'entriesRead', peer, from: index, entries: [] });
  }
}
