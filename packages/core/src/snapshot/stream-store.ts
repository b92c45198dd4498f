import { assert, encodeText } from '@lockstep/kernel';

import type { ByteReader } from '../model/commands/byte-reader.ts';
import type { ByteWriter } from '../model/commands/byte-writer.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { StreamStore } from '../state/stream-store.ts';

/** The first number of an item. These numbers are stored in snapshots. */
const itemType = { head: 0, time: 1, removed: 2, ended: 3, adopted: 4, ordered: 5, hole: 6 } as const;

/** Its type, the name of a stream or an empty text, and numbers. */
export type StreamItem = readonly [type: number, queue: string, ...numbers: number[]];

/** Copies the store. The items are made on demand; there are none while streams are not enabled. */
export function captureStreams(streams: StreamStore): Iterable<StreamItem> {
  if (!streams.isEnabled) return [];
  const { end, forgottenThrough, lostThrough, isEndLost } = streams;
  const [positions, seconds] = streams.times.capture();
  const [removed, ended, adopted] = [[...streams.removed], [...streams.ended], [...streams.adopted]];
  const [ordered, holes] = [[...streams.ordered], [...streams.holes.all]];
  return (function* (): Generator<StreamItem, void> {
    yield [itemType.head, '', end, forgottenThrough, lostThrough, isEndLost ? 1 : 0];
    for (const [i, position] of positions.entries()) yield [itemType.time, '', position, seconds[i]!];
    for (const [queue, position] of removed) yield [itemType.removed, queue, position];
    for (const [queue, position] of ended) yield [itemType.ended, queue, position];
    for (const [queue, { through, timeMs }] of adopted) yield [itemType.adopted, queue, through, timeMs];
    for (const position of ordered) yield [itemType.ordered, '', position];
    for (const { queue, position } of holes) yield [itemType.hole, queue, position];
  })();
}

export function writeStreamItem(out: ByteWriter, [type, queue, ...numbers]: StreamItem): void {
  out.byte(type);
  out.prefixed(encodeText(queue));
  for (const number of numbers) out.number(number);
}

export function readStreamItem(input: ByteReader, names: DestinationNames, streams: StreamStore): void {
  const [type, queue, position] = [input.byte(), names.read(input), input.number()];
  if (type === itemType.head) {
    streams.isEnabled = true;
    streams.end = position;
    streams.forgottenThrough = input.number();
    streams.lostThrough = input.number();
    streams.isEndLost = input.number() === 1;
  } else if (type === itemType.time) streams.times.restore(position, input.number());
  else if (type === itemType.removed) streams.removed.set(queue, position);
  else if (type === itemType.ended) streams.ended.set(queue, position);
  else if (type === itemType.adopted) streams.adopted.set(queue, { through: position, timeMs: input.number() });
  else if (type === itemType.ordered) streams.ordered.add(position);
  else if (type === itemType.hole) streams.holes.add(queue, position);
  else assert(false, `the snapshot has the unknown item ${type} about streams`);
}
