import { readMessage } from '../../../src/index.ts';
import type { Cluster } from '../cluster.ts';
import { bodyOf } from '../test-bench.ts';
import { require } from '../violation.ts';

/** A stored message, as a replica has it. */
interface Stored {
  readonly position: number;
  readonly queue: string;
  readonly body: string;
  readonly count: number;
}

/** Returns all messages in the replicated state. */
export function listStored({ watcher, log }: Cluster): readonly Stored[] {
  return [...watcher.broker.replica.messages()].map((message) => {
    const { position, destination: queue, count } = message;
    return { position, queue, count, body: bodyOf(readMessage(log.record(position)!, message)) };
  });
}

/** Restores a slave and the watcher from the master's snapshot. Nothing may be in flight. */
export function restoreReplicas(cluster: Cluster, slave: number): void {
  const { master, watcher } = cluster;
  const chunks = [...master.broker.replica.snapshot()];
  watcher.restart();
  watcher.restore(chunks, master.applied);
  const node = cluster.nodeAfterMaster(1 + slave);
  // A snapshot ends the subscriptions to topics.
  if (node !== master && node.broker.edge.topics().length === 0) node.restore(chunks, master.applied);
}

/** Throws unless all replicas have the same state, and keep exactly the records of its messages. */
export function compareReplicas(cluster: Cluster): void {
  cluster.compareDigests();
  const format = (positions: ReadonlySet<number>): string => [...positions].sort((a, b) => a - b).join();
  const referred = format(new Set(listStored(cluster).map(({ position }) => position)));
  for (const { records } of cluster.replicas) {
    const kept = format(records.positions);
    require(kept === referred, `the records ${kept} are kept for the messages ${referred}`);
  }
}
