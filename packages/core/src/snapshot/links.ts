import { assert } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { ByteReader } from '../model/commands/byte-reader.ts';
import type { ByteWriter } from '../model/commands/byte-writer.ts';
import {
  readAddressees,
  readList,
  readPeer,
  readRefused,
  readSeries,
  readText,
  writeAddressees,
  writeList,
  writePeer,
  writeRefused,
  writeSeries,
  writeText,
} from '../model/commands/link-heads.ts';
import { readInterest, writeInterest } from '../model/commands/links.ts';
import { BoundSeries } from '../links/bound-series.ts';
import { ReceivedSeries } from '../links/received-series.ts';
import type { SeriesProgress } from '../links/received-series.ts';
import type { RemoteInterest } from '../links/remote-interests.ts';
import { ReceivedNumbers } from '../links/received-numbers.ts';
import type { NumberRange } from '../links/received-numbers.ts';
import type { LinkedBroker, SeriesId } from '../links/series-id.ts';
import type { BoundCopy, BoundLink, ReplicatedLinkState, QueuePlace } from '../state/links/replicated-link-state.ts';
import type { PendingForward } from '../state/links/pending-forwards.ts';
import type { MessageTraits } from '../state/messages/message-traits.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';

/** The kind of an item in a section of links, written first. */
const kind = {
  self: 0,
  received: 1,
  seen: 2,
  number: 3,
  interest: 4,
  ended: 5,
  forward: 6,
  series: 7,
  bound: 8,
  /** From feature level 6. */
  doubtful: 9,
  /** From feature level 6. */
  route: 10,
} as const;

/** An item of a broker's link state. */
type Item =
  | { readonly kind: typeof kind.self; readonly self: LinkedBroker }
  | { readonly kind: typeof kind.received; readonly progress: SeriesProgress }
  | { readonly kind: typeof kind.seen; readonly origin: string; readonly ranges: readonly NumberRange[] }
  | { readonly kind: typeof kind.route; readonly origin: string; readonly route: string; readonly number: number }
  | { readonly kind: typeof kind.number; readonly broker: string; readonly number: number }
  | { readonly kind: typeof kind.interest; readonly interest: RemoteInterest }
  | { readonly kind: typeof kind.ended; readonly topic: string }
  | { readonly kind: typeof kind.doubtful; readonly through: number }
  | { readonly kind: typeof kind.forward; readonly forward: PendingForward }
  | {
      readonly kind: typeof kind.series;
      readonly id: SeriesId;
      readonly peer: LinkedBroker;
      readonly settled: number;
      readonly reroutedUpTo: number;
    }
  /** Bound in the last series before it. */
  | { readonly kind: typeof kind.bound; readonly copy: BoundCopy };

/**
 * Returns the items in the order in which they are written; none for a broker without links. They do not change any
 * more.
 */
export function captureLinkState(links: ReplicatedLinkState): readonly Item[] {
  if (links.self.incarnation === 0 && links.received.size === 0) return [];
  const items: Item[] = [{ kind: kind.self, self: links.self }];
  for (const [, { progress }] of sortByKey(links.received)) items.push({ kind: kind.received, progress });
  for (const [origin, { ranges, routes }] of sortByKey(links.seen)) {
    items.push({ kind: kind.seen, origin, ranges: ranges.map(([first, last]) => [first, last]) });
    for (const [route, number] of sortByKey(routes)) items.push({ kind: kind.route, origin, route, number });
  }
  for (const [broker, number] of sortByKey(links.numbers)) items.push({ kind: kind.number, broker, number });
  for (const interest of links.interests.all()) items.push({ kind: kind.interest, interest });
  for (const topic of links.endedTopics) items.push({ kind: kind.ended, topic });
  if (links.doubtfulThrough > 0) items.push({ kind: kind.doubtful, through: links.doubtfulThrough });
  for (const forward of links.forwards.values()) items.push({ kind: kind.forward, forward });
  for (const [, { series, reroutedUpTo }] of sortByKey(links.bound)) {
    const { id, peer, settled } = series;
    items.push({ kind: kind.series, id, peer, settled, reroutedUpTo });
    for (const copy of series.items()) items.push({ kind: kind.bound, copy });
  }
  return items;
}

function sortByKey<T>(map: ReadonlyMap<string, T>): readonly (readonly [string, T])[] {
  return [...map].toSorted(([left], [right]) => (left < right ? -1 : 1));
}

export function writeLinkItem(out: ByteWriter, item: Item): void {
  out.byte(item.kind);
  switch (item.kind) {
    case kind.self:
      writePeer(out, item.self);
      break;
    case kind.received: {
      const { id, received, ended, refused } = item.progress;
      writeSeries(out, id);
      out.number(received);
      out.byte(ended ? 1 : 0);
      writeRefused(out, refused);
      break;
    }
    case kind.seen:
      writeText(out, item.origin);
      writeList(out, item.ranges, ([first, last]) => {
        out.number(first);
        out.number(last);
      });
      break;
    case kind.route:
      writeText(out, item.origin);
      writeText(out, item.route);
      out.number(item.number);
      break;
    case kind.number:
      writeText(out, item.broker);
      out.number(item.number);
      break;
    case kind.interest: {
      const { destination, broker } = item.interest;
      writeInterest(out, { destination, broker, interest: item.interest });
      break;
    }
    case kind.ended:
      writeText(out, item.topic);
      break;
    case kind.doubtful:
      out.number(item.through);
      break;
    case kind.forward:
      writeForward(out, item.forward);
      break;
    case kind.series:
      writeSeries(out, item.id);
      writePeer(out, item.peer);
      out.number(item.settled);
      out.number(item.reroutedUpTo);
      break;
    case kind.bound:
      writeCopy(out, item.copy);
      break;
  }
}

function writeForward(out: ByteWriter, forward: PendingForward): void {
  out.number(forward.position);
  out.number(forward.size);
  writeText(out, forward.topic);
  writeText(out, forward.origin);
  writeList(out, forward.path, (broker) => writeText(out, broker));
  out.number(forward.arrivedMs);
  writeAddressees(out, forward.to);
}

function writeCopy(out: ByteWriter, { forward, place, destination, creditKey, position, size }: BoundCopy): void {
  out.byte(forward === null ? 1 : 0);
  if (forward !== null) return writeForward(out, forward);
  writeText(out, destination);
  writeText(out, creditKey ?? '');
  out.number(position);
  out.number(size);
  return writePlace(out, place!);
}

export function writePlace(out: ByteWriter, { priority, counts, traits }: QueuePlace): void {
  out.byte(priority);
  out.number(counts);
  out.byte(traits === null ? 0 : traits.deadLetter === null ? 1 : 2);
  if (traits === null) return undefined;
  out.number(traits.expiresAtMs);
  out.number(traits.notBeforeMs);
  out.number(traits.group);
  if (traits.deadLetter === null) return undefined;
  writeText(out, traits.deadLetter.reason);
  writeText(out, traits.deadLetter.originalDestination);
  return undefined;
}

/** Reads the items written by `writeLinkItem` into a new state. */
export class LinkItemReader {
  readonly #state: ReplicatedState;
  readonly #refersTo: (position: LogPosition) => void;
  #bound: BoundLink | null = null;
  /** The last forward. Many have the same origin and path and share these objects. */
  #last: PendingForward | null = null;

  constructor(state: ReplicatedState, refersTo: (position: LogPosition) => void) {
    this.#state = state;
    this.#refersTo = refersTo;
  }

  read(input: ByteReader): void {
    const { links } = this.#state;
    const type = input.byte();
    switch (type) {
      case kind.self:
        links.setIdentity(readPeer(input));
        break;
      case kind.received: {
        const id = readSeries(input);
        const progress = { id, received: input.number(), ended: input.byte() === 1, refused: readRefused(input) };
        links.addReceived(new ReceivedSeries(progress));
        break;
      }
      case kind.seen: {
        const origin = readText(input);
        const ranges = readList(input, (): NumberRange => [input.number(), input.number()]);
        links.seen.set(origin, new ReceivedNumbers(ranges));
        break;
      }
      case kind.route:
        links.seen.get(readText(input))!.noteRoute(readText(input), input.number());
        break;
      case kind.number:
        links.numbers.set(readText(input), input.number());
        break;
      case kind.interest:
        links.setInterest(readInterest(input));
        break;
      case kind.ended:
        links.endedTopics.add(readText(input));
        break;
      case kind.doubtful:
        links.doubtfulThrough = input.number();
        break;
      case kind.forward:
        links.forwards.set(this.#forward(input));
        break;
      case kind.series: {
        const [id, peer, settled] = [readSeries(input), readPeer(input), input.number()];
        this.#bound = { series: BoundSeries.restore<BoundCopy>(id, peer, settled, []), reroutedUpTo: input.number() };
        links.bound.set(id.link, this.#bound);
        break;
      }
      default:
        assert(type === kind.bound && this.#bound !== null, `the snapshot has the unknown kind ${type} of links`);
        this.#bound.series.bind(this.#copy(input));
    }
  }

  #forward(input: ByteReader): PendingForward {
    const position = input.number() as LogPosition;
    const size = input.number();
    const [topic, origin] = [readText(input), readText(input)];
    const path = readList(input, () => readText(input));
    const last = this.#last;
    const isAlike = last?.origin === origin && last.topic === topic && last.path.join() === path.join();
    const shared = isAlike ? { topic: last.topic, origin: last.origin, path: last.path } : { topic, origin, path };
    const forward = { ...shared, position, size, arrivedMs: input.number(), to: readAddressees(input) };
    this.#last = forward;
    this.#shareRecord(position, size);
    return forward;
  }

  #copy(input: ByteReader): BoundCopy {
    if (input.byte() === 0) {
      const forward = this.#forward(input);
      const { topic: destination, position, size } = forward;
      return { destination, creditKey: null, position, size, place: null, forward };
    }
    const [destination, creditKey] = [readText(input), readText(input) || null];
    const [position, size] = [input.number() as LogPosition, input.number()];
    this.#shareRecord(position, size);
    return { destination, creditKey, position, size, place: readPlace(input), forward: null };
  }

  #shareRecord(position: LogPosition, size: number): void {
    if (this.#state.messages.retainShared(position, size)) this.#refersTo(position);
  }
}

export function readPlace(input: ByteReader): QueuePlace {
  return { priority: input.byte(), counts: input.number(), traits: readTraits(input) };
}

function readTraits(input: ByteReader): MessageTraits | null {
  const code = input.byte();
  if (code === 0) return null;
  const times = { expiresAtMs: input.number(), notBeforeMs: input.number(), group: input.number() };
  const deadLetter = code === 1 ? null : { reason: readText(input), originalDestination: readText(input) };
  return { ...times, deadLetter };
}
