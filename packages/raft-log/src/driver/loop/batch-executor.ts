import type { NodeId } from '@lockstep/kernel';
import type { Configuration, Installation, RaftBatch } from '../../node/index.ts';
import type { RaftNode } from '../../node/raft-node.ts';
import type { PeerReads } from './peer-reads.ts';
import type { PeerMessage } from '../peers/messages.ts';
import type { PendingReads } from './pending-reads.ts';
import type { ReplicationTimes } from './replication-times.ts';
import type { SnapshotDriver } from '../snapshots/snapshot-driver.ts';
import type { Storage } from '../storage-types.ts';

export interface BatchExecutorPorts {
  readonly node: RaftNode;
  readonly storage: Pick<Storage, 'write'>;
  readonly replication: ReplicationTimes;
  readonly peerReads: PeerReads;
  readonly pendingReads: PendingReads;
  readonly snapshots: SnapshotDriver;
  /** Called when another configuration takes effect. */
  readonly configured: (configuration: Configuration) => void;
  readonly send: (to: NodeId, message: PeerMessage) => void;
  /** Called when the write of a batch is on disk: `releaseDurable` is due. */
  readonly written: () => void;
  readonly failed: (error: unknown) => void;
}

/** A batch whose write, or that of an earlier batch, is not on disk yet. */
interface UnfinishedBatch {
  readonly batch: RaftBatch;
  durable: boolean;
}

/**
 * Executes the Raft node's batches: sends messages, queues writes, and sends what depends on them when they are done.
 */
export class BatchExecutor {
  readonly #ports: BatchExecutorPorts;
  readonly #unfinished: UnfinishedBatch[] = [];
  #commitIndex: number;

  constructor(commitIndex: number, ports: BatchExecutorPorts) {
    this.#commitIndex = commitIndex;
    this.#ports = ports;
  }

  /** Everything up to this index may be applied. */
  get commitIndex(): number {
    return this.#commitIndex;
  }

  /** Executes all batches that the Raft node has for this turn. */
  executeAll(): void {
    const { node, snapshots } = this.#ports;
    while (!snapshots.isInstallingShape) {
      const batch = node.takeBatch();
      if (batch === null) break;
      this.#execute(batch);
    }
  }

  /** Reports finished writes to the node, in order, and sends the messages that waited for them. */
  releaseDurable(): void {
    const { node, send } = this.#ports;
    for (let first = this.#unfinished[0]; first?.durable === true; first = this.#unfinished[0]) {
      this.#unfinished.shift();
      for (const message of first.batch.sendAfterPersist) send(message.to, message);
      node.step({ type: 'persisted', batch: first.batch.id });
    }
  }

  #execute(batch: RaftBatch): void {
    const { node, storage, replication, configured, send, peerReads, pendingReads, snapshots } = this.#ports;
    replication.recordBatch(batch, node.role === 'leader');
    if (batch.configuration !== null) configured(batch.configuration);
    for (const message of batch.sendNow) send(message.to, message);
    const unfinished: UnfinishedBatch = { batch, durable: false };
    this.#unfinished.push(unfinished);
    if (batch.install !== null) {
      void this.#install(batch.install, unfinished);
    } else if (batch.persist === null) {
      unfinished.durable = true;
      this.releaseDurable();
    } else {
      storage.write(batch.persist, () => this.#written(unfinished));
    }
    for (const read of batch.reads) peerReads.read(read);
    for (const peer of batch.sendSnapshots) snapshots.send(peer);
    pendingReads.confirmed(batch.readsConfirmed);
    this.#commitIndex = Math.max(this.#commitIndex, batch.commitIndex);
    snapshots.releaseUpTo(batch.release ?? 0);
  }

  #written(unfinished: UnfinishedBatch): void {
    unfinished.durable = true;
    this.#ports.written();
  }

  async #install(installation: Installation, unfinished: UnfinishedBatch): Promise<void> {
    const { snapshots, failed } = this.#ports;
    try {
      const hardState = unfinished.batch.persist?.hardState ?? null;
      if (await snapshots.install(installation, hardState)) this.#written(unfinished);
    } catch (error) {
      failed(error);
    }
  }
}
