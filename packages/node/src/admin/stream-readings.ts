import type { Edge, QueueStatus, StreamReading } from '@lockstep/core';
import { runInTurns } from '@lockstep/kernel';
import type { Clock, Steps } from '@lockstep/kernel';

import type { NodeRequests } from '../requests/node-requests.ts';

export interface StreamReadingsPorts {
  readonly clock: Clock;
  readonly requests: NodeRequests;
  readonly broker: { readonly edge: Pick<Edge, 'countReaders'> };
}

/**
 * Adds readers and lag to the descriptions of streams. A reader is known only to the node to which its client is
 * connected.
 */
export class StreamReadings {
  readonly #ports: StreamReadingsPorts;

  constructor(ports: StreamReadingsPorts) {
    this.#ports = ports;
    ports.requests.countReaders.serve((streams) => runInTurns(ports.clock, this.#count(streams)));
  }

  /** `scope` says whether only this node's readers count, or those of the whole broker. */
  async addTo<Queue extends QueueStatus>(
    queues: readonly Queue[],
    scope: 'node' | 'broker',
  ): Promise<readonly Queue[]> {
    const { clock, requests } = this.#ports;
    const streams = queues.flatMap(({ name, stream }) => (stream === undefined ? [] : [name]));
    if (streams.length === 0) return queues;
    const [own, others] = await Promise.all([
      runInTurns(clock, this.#count(streams)),
      scope === 'node' ? null : requests.countReaders.askOthers(streams),
    ]);
    const byNode = [own, ...(others?.items ?? [])];
    let number = 0;
    return queues.map((queue) => {
      if (queue.stream === undefined) return queue;
      const readings = byNode.flatMap((ofNode) => ofNode[number] ?? []);
      number++;
      const readers = readings.reduce((sum, one) => sum + one.readers, 0);
      return { ...queue, stream: { ...queue.stream, readers, lag: Math.max(...readings.map(({ lag }) => lag)) } };
    });
  }

  *#count(streams: readonly string[]): Steps<readonly StreamReading[]> {
    const readings: StreamReading[] = [];
    for (const stream of streams) {
      readings.push(yield* this.#ports.broker.edge.countReaders(stream));
      yield 5;
    }
    return readings;
  }
}
