import { assert } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';
import type { DeliveryHistory, ForwardingTarget } from '../../links/forwarded-message.ts';
import type { TransferRefusal, RefusedNumber } from '../../links/received-series.ts';
import { idWithoutHost } from '../../links/hosted-ids.ts';
import type { LinkedBroker, SeriesId } from '../../links/series-id.ts';
import type { ByteWriter } from './byte-writer.ts';
import { DestinationNames } from './destination-names.ts';

/** Indexes are stored in logs: add new reasons at the end. */
const reasons: readonly TransferRefusal[] = ['gone', 'message', 'destination'];

/** Cache for the names of brokers and links, which come with every message (bench `link-figures`). */
const names = new DestinationNames();

export function nameBytes(name: string): Uint8Array {
  return names.bytesOf(name);
}

export function writeText(out: ByteWriter, text: string): void {
  out.prefixed(names.bytesOf(text));
}

export function readText(input: ByteReader): string {
  return names.read(input);
}

export function writeList<T>(out: ByteWriter, items: readonly T[], write: (item: T) => void): void {
  out.number(items.length);
  for (const item of items) write(item);
}

export function readList<T>(input: ByteReader, read: () => T): readonly T[] {
  // `Array.from` is many times slower, and each message from a link has two lists.
  const items: T[] = [];
  for (let left = input.number(); left > 0; left--) items.push(read());
  return items;
}

export function writePeer(out: ByteWriter, { broker, incarnation, hostMark = '' }: LinkedBroker): void {
  writeText(out, broker + hostMark);
  out.number(incarnation);
}

export function readPeer(input: ByteReader): LinkedBroker {
  const [text, incarnation] = [readText(input), input.number()];
  const broker = idWithoutHost(text);
  return broker === text ? { broker, incarnation } : { broker, incarnation, hostMark: text.slice(broker.length) };
}

export function writeSeries(out: ByteWriter, { broker, link, incarnation, opened }: SeriesId): void {
  writeText(out, broker);
  writeText(out, link);
  out.number(incarnation);
  out.number(opened);
}

export function readSeries(input: ByteReader): SeriesId {
  return { broker: readText(input), link: readText(input), incarnation: input.number(), opened: input.number() };
}

/** 0: no reason. */
export function writeReason(out: ByteWriter, reason: TransferRefusal | null): void {
  out.byte(reason === null ? 0 : reasons.indexOf(reason) + 1);
}

export function readReason(input: ByteReader): TransferRefusal | null {
  const code = input.byte();
  assert(code <= reasons.length, `a message transfer was refused for the unknown reason ${code}`);
  return reasons[code - 1] ?? null;
}

export function writeRefused(out: ByteWriter, refused: readonly RefusedNumber[]): void {
  writeList(out, refused, ({ number, reason }) => {
    out.number(number);
    writeReason(out, reason);
  });
}

export function readRefused(input: ByteReader): readonly RefusedNumber[] {
  return readList(input, () => ({ number: input.number(), reason: readReason(input) ?? 'destination' }));
}

export function writeAddressees(out: ByteWriter, to: readonly ForwardingTarget[]): void {
  writeList(out, to, ([broker, number]) => {
    writeText(out, broker);
    out.number(number);
  });
}

export function readAddressees(input: ByteReader): readonly ForwardingTarget[] {
  return readList(input, (): ForwardingTarget => [readText(input), input.number()]);
}

/** The fields of a `takeOver` command before its message. */
export interface ReceivedMessageHead {
  readonly series: SeriesId;
  readonly number: number;
  readonly settled: number;
  /** Not null: no message follows. */
  readonly refusal: TransferRefusal | null;
  /** When the message reached this broker, in the broker's time. */
  readonly arrivedMs: number;
  readonly path: readonly string[];
  readonly origin: string;
  readonly to: readonly ForwardingTarget[];
}

export function writeReceivedMessageHead(out: ByteWriter, head: ReceivedMessageHead): void {
  writeSeries(out, head.series);
  out.number(head.number);
  out.number(head.settled);
  writeReason(out, head.refusal);
  out.number(head.arrivedMs);
  writeList(out, head.path, (broker) => writeText(out, broker));
  writeText(out, head.origin);
  writeAddressees(out, head.to);
}

export function readReceivedMessageHead(input: ByteReader): ReceivedMessageHead {
  return {
    series: readSeries(input),
    number: input.number(),
    settled: input.number(),
    refusal: readReason(input),
    arrivedMs: input.number(),
    path: readList(input, () => readText(input)),
    origin: readText(input),
    to: readAddressees(input),
  };
}

const historyFlag = { redelivered: 1, deadLetter: 2 } as const;

export function writeHistory(out: ByteWriter, { deliveries = 0, redelivered, deadLetter }: DeliveryHistory): void {
  out.number(deliveries);
  out.byte((redelivered ? historyFlag.redelivered : 0) | (deadLetter ? historyFlag.deadLetter : 0));
  if (!deadLetter) return;
  writeText(out, deadLetter.reason);
  writeText(out, deadLetter.originalDestination);
}

export function readDeliveryHistory(input: ByteReader): Required<DeliveryHistory> {
  const [deliveries, flags] = [input.number(), input.byte()];
  const isDead = (flags & historyFlag.deadLetter) !== 0;
  const deadLetter = isDead ? { reason: readText(input), originalDestination: readText(input) } : null;
  return { deliveries, redelivered: (flags & historyFlag.redelivered) !== 0, deadLetter };
}
