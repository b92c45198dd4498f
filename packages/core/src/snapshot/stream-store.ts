import { assert, decodeText, encodeText } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';

import type { ByteWriter } from '../model/commands/byte-writer.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { StreamStore } from '../state/streams/stream-store.ts';

/** The first number of an item. These numbers are stored in snapshots. */
const itemType = {
  head: 0,
  time: 1,
  removed: 2,
  ended: 3,
  adopted: 4,
  ordered: 5,
  hole: 6,
  origin: 7,
  jump: 8,
  retention: 9,
  messageTime: 10,
  history: 11,
} as const;

/** Its type, the name of a stream or another text, and numbers. */
export type StreamItem = readonly [type: number, queue: string, ...numbers: number[]];

/** Copies the store. The items are made on demand; there are none while streams are not enabled. */
export function captureStreams(streams: StreamStore): Iterable<StreamItem> {
  if (!streams.isEnabled) return [];
  const { end, isEndLost, records, offsets } = streams;
  const { forgotten, lost, lapsed } = records.shared;
  const { removed, ended, holes } = records.capture();
  const [positions, seconds] = streams.times.capture();
  const [messagePositions, messageSeconds] = streams.messageTimes.capture();
  const [adopted, ordered, retention] = [[...streams.adopted], [...streams.ordered], [...streams.retention]];
  const [origin, jumps, histories] = [offsets.origin, [...offsets.jumps], offsets.histories];
  return (function* (): Generator<StreamItem, void> {
    yield [itemType.head, '', end, forgotten, lost, isEndLost ? 1 : 0];
    for (const [i, position] of positions.entries()) yield [itemType.time, '', position, seconds[i]!];
    for (const [queue, position] of removed) yield [itemType.removed, queue, position];
    for (const [queue, position] of ended) yield [itemType.ended, queue, position];
    for (const [queue, { through, timeMs }] of adopted) yield [itemType.adopted, queue, through, timeMs];
    for (const position of ordered) yield [itemType.ordered, '', position];
    for (const { place, position } of holes) yield [itemType.hole, place, position];
    if (origin !== '' || lapsed > 0) yield [itemType.origin, origin, lapsed];
    for (const { from, position, base } of jumps) yield [itemType.jump, from, position, base];
    for (const one of histories) yield [itemType.history, one.origin, one.position, one.isJoined ? 1 : 0];
    for (const [host, rules] of retention) yield [itemType.retention, `${host}\n${rules}`, 0];
    for (const [i, position] of messagePositions.entries())
      yield [itemType.messageTime, '', position, messageSeconds[i]!];
  })();
}

export function writeStreamItem(out: ByteWriter, [type, queue, ...numbers]: StreamItem): void {
  out.byte(type);
  out.prefixed(encodeText(queue));
  for (const number of numbers) out.number(number);
}

export function readStreamItem(input: ByteReader, names: DestinationNames, streams: StreamStore): void {
  const { records, offsets } = streams;
  const type = input.byte();
  const text = type < itemType.origin ? names.read(input) : decodeText(input.prefixed());
  const position = input.number();
  if (type === itemType.head) {
    streams.isEnabled = true;
    streams.end = position;
    records.shared.forgotten = input.number();
    records.shared.lost = input.number();
    streams.isEndLost = input.number() === 1;
  } else if (type === itemType.time) streams.times.restore(position, input.number());
  else if (type === itemType.removed) records.noteRemoved(text, position);
  else if (type === itemType.ended) records.noteEnded(text, position);
  else if (type === itemType.adopted) streams.adopted.set(text, { through: position, timeMs: input.number() });
  else if (type === itemType.ordered) streams.ordered.add(position);
  else if (type === itemType.hole) records.noteHole(text, position);
  else if (type === itemType.origin) [offsets.origin, records.shared.lapsed] = [text, position];
  else if (type === itemType.jump) offsets.jumps.push({ from: text, position, base: input.number() });
  else if (type === itemType.history)
    offsets.histories = [...offsets.histories, { origin: text, position, isJoined: input.number() === 1 }];
  else if (type === itemType.retention) streams.retention.set(...(text.split('\n') as [string, string]));
  else if (type === itemType.messageTime) streams.messageTimes.restore(position, input.number());
  else assert(false, `the snapshot has the unknown item ${type} about streams`);
}
