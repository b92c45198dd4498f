import { partitionPoint } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import type { Queue } from '../../state/queues/queue.ts';

/** The part of a `StreamCursor` that its lag depends on. */
export interface LaggingReader {
  readonly sources: readonly string[];
  /** The client lacks the messages from this position of the log on. */
  readonly position: number;
  /** The streams in which the reader has unread messages; null: the reader does not know all of them. */
  unreadStreams(): readonly (Queue | undefined)[] | null;
  /** Yields the reader's streams that have messages, and null for each other name that the search has examined. */
  filledStreams(): Iterable<Queue | null>;
}

const streamCost = 5;

/**
 * Counts the stored messages that each reader has not got. Readers of the same pattern share one pass over its streams, so
 * the work does not grow with readers times streams. A reader that knows its `unreadStreams` is counted by itself,
 * because the `MergeBudget` limits the number of these.
 */
export function* countLags<Reader extends LaggingReader>(readers: readonly Reader[]): Steps<Map<Reader, number>> {
  const lags = new Map<Reader, number>();
  const bySources = new Map<string, Reader[]>();
  for (const reader of readers) {
    const streams = reader.unreadStreams();
    if (streams === null) {
      const key = reader.sources.join();
      bySources.getOrInsert(key, []).push(reader);
    } else lags.set(reader, (yield* countFromEach(streams, [reader.position]))[0]!);
    yield 1;
  }
  for (const group of bySources.values()) {
    group.sort((one, other) => one.position - other.position);
    const positions = group.map(({ position }) => position);
    const counts = yield* countFromEach(group[0]!.filledStreams(), positions);
    for (const [i, reader] of group.entries()) lags.set(reader, counts[i]!);
  }
  return lags;
}

/** Returns the number of messages from each of the ascending positions on. */
function* countFromEach(streams: Iterable<Queue | null | undefined>, positions: readonly number[]): Steps<number[]> {
  // `counts` first holds the difference of each count from the previous one, and the last loop adds them up. Positions
  // without a message between them have the same count, so the inner loop skips them.
  const counts = positions.map(() => 0);
  for (const stream of streams) {
    let cost = streamCost;
    for (let i = 0, before = 0; stream && i < positions.length; cost += streamCost) {
      const count = stream.list.countFrom(positions[i]!);
      counts[i]! += count - before;
      before = count;
      if (!stream.list.findFrom(positions[i]!)) break;
      const found = stream.list.position;
      i = partitionPoint(positions, (position) => position <= found);
    }
    yield cost;
  }
  for (let i = 1; i < counts.length; i++) counts[i]! += counts[i - 1]!;
  return counts;
}
