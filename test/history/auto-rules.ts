import type { Records } from './records.ts';

/**
 * Finds the confirmed messages that a consumer with `ack:auto` has lost beyond the permitted loss. After an orderly end
 * of the connection, no message may be missing. A client that dies, or whose node crashes, may lose the messages that
 * the node's kernel had accepted by then.
 */
export function findAutoLost({ messages, autoEnds }: Records): readonly string[] {
  return [...autoEnds.values()].flatMap(({ consumer, channel, what, bodyBytes, end, atMs }) => {
    const confirmed = [...messages.values()].filter((one) => one.channel === channel && one.confirmedMs !== null);
    const lost = confirmed.filter(({ deliveries }) => deliveries.length === 0);
    const report = (some: typeof lost, why: string): readonly string[] =>
      some.length === 0 ? [] : [`${consumer} (${what}) lost ${some.length} from ${some[0]!.id} on: ${why}`];
    if (end.how === 'in order') return report(lost, 'it read to the end');
    const read = confirmed.filter(({ deliveries }) => deliveries.some((one) => one.consumer === consumer));
    const bufferedMax = Math.floor(end.acceptedBytesMax / bodyBytes) - read.length;
    const earlier = lost.filter(({ sentMs }) => sentMs <= atMs);
    const later = lost.filter(({ sentMs }) => sentMs > atMs);
    return [
      ...report(earlier.length > bufferedMax ? earlier : [], `the socket’s buffers held at most ${bufferedMax}`),
      ...report(later, 'they were sent after the end of its connection'),
    ];
  });
}
