import { assert } from '@lockstep/kernel';
import type { ByteReader, LogPosition } from '@lockstep/kernel';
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
import {
  readFounding,
  readInterest,
  readLinkList,
  writeFounding,
  writeInterest,
  writeLinkList,
} from '../model/commands/links.ts';
import { BoundSeries } from '../links/bound-series.ts';
import { ReceivedSeries } from '../links/received-series.ts';
import type { SeriesProgress } from '../links/received-series.ts';
import type { RemoteInterest } from '../links/remote-interests.ts';
import { ReceivedNumbers } from '../links/received-numbers.ts';
import type { NumberRange } from '../links/received-numbers.ts';
import type { LinkedBroker, SeriesId } from '../links/series-id.ts';
import type { BoundCopy, BoundLink, QueuePlace } from '../state/links/replicated-link-state.ts';
import type { Forward, ForwardWay, TopicCopy } from '../links/forwarded-message.ts';
import { setFounding } from '../links/founding.ts';
import type { Founding } from '../links/founding.ts';
import type { LinkList } from '../links/network-links.ts';
import { captureListedForwards, restoreListedForward } from '../upgrade/forward-snapshots.ts';
import type { MessageTraits } from '../state/messages/message-traits.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import { captureLinkNotes, isLinkNote, readLinkNote, writeLinkNote } from './link-notes.ts';
import type { LinkNote } from './link-notes.ts';

/** The kind of an item in a section of links, written first. A `LinkNote` has further kinds. */
const kind = {
  self: 0,
  received: 1,
  seen: 2,
  number: 3,
  interest: 4,
  ended: 5,
  /** Up to feature level 6. */
  forward: 6,
  series: 7,
  bound: 8,
  doubtful: 9,
  route: 10,
  /** This kind and the next are written from feature level 7 on. */
  hasForwardQueues: 115,
  linkList: 116,
  founding: 135,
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
  | { readonly kind: typeof kind.hasForwardQueues; readonly since: number }
  | { readonly kind: typeof kind.linkList; readonly route: LinkList }
  | { readonly kind: typeof kind.founding; readonly founding: Founding }
  | LinkNote
  | { readonly kind: typeof kind.forward; readonly forward: TopicCopy }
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
export function captureLinkState(state: ReplicatedState): readonly Item[] {
  const { links } = state;
  const notes = captureLinkNotes(links);
  if (links.self.incarnation === 0 && !links.hasForwardQueues && links.received.size + notes.length === 0) return [];
  const items: Item[] = [{ kind: kind.self, self: links.self }];
  for (const [, { progress }] of sortByKey(links.received)) items.push({ kind: kind.received, progress });
  for (const [origin, { ranges, routes }] of sortByKey(links.seen)) {
    items.push({ kind: kind.seen, origin, ranges: ranges.map(([first, last]) => [first, last]) });
    for (const [route, number] of sortByKey(routes)) items.push({ kind: kind.route, origin, route, number });
  }
  for (const [broker, number] of sortByKey(links.numbers)) items.push({ kind: kind.number, broker, number });
  for (const interest of links.interests.all()) items.push({ kind: kind.interest, interest });
  for (const topic of links.endedTopics.keys()) items.push({ kind: kind.ended, topic });
  if (links.doubtfulThrough > 0) items.push({ kind: kind.doubtful, through: links.doubtfulThrough });
  if (links.hasForwardQueues) items.push({ kind: kind.hasForwardQueues, since: links.forwardQueuesSince });
  for (const [, route] of sortByKey(links.networkLinks.all)) items.push({ kind: kind.linkList, route });
  for (const [, founding] of sortByKey(links.foundings)) items.push({ kind: kind.founding, founding });
  for (const note of notes) items.push(note);
  for (const forward of captureListedForwards(state)) items.push({ kind: kind.forward, forward });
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
  if (isLinkNote(item)) {
    writeLinkNote(out, item);
    return;
  }
  switch (item.kind) {
    case kind.self:
      writePeer(out, item.self);
      break;
    case kind.received:
      writeProgress(out, item.progress);
      break;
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
    case kind.hasForwardQueues:
      out.number(item.since);
      break;
    case kind.linkList:
      writeLinkList(out, item.route);
      break;
    case kind.founding:
      writeFounding(out, item.founding);
      break;
    case kind.forward:
      writeTopicCopy(out, item.forward);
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

function writeProgress(out: ByteWriter, { id, received, ended, refused }: SeriesProgress): void {
  writeSeries(out, id);
  out.number(received);
  out.byte(ended ? 1 : 0);
  writeRefused(out, refused);
}

function writeWay(out: ByteWriter, { topic, origin, path }: ForwardWay, arrivedMs: number): void {
  writeText(out, topic);
  writeText(out, origin);
  writeList(out, path, (broker) => writeText(out, broker));
  out.number(arrivedMs);
}

/** Follows each message of a forward queue. */
export function writeForward(out: ByteWriter, forward: Forward): void {
  writeWay(out, forward.way, forward.arrivedMs);
  out.number(forward.number);
}

function writeTopicCopy(out: ByteWriter, copy: TopicCopy): void {
  out.number(copy.position);
  out.number(copy.size);
  writeWay(out, copy, copy.arrivedMs);
  writeAddressees(out, copy.to);
}

/** The first byte of a bound message. */
const copyKind = { topic: 0, queue: 1, expiringTopic: 2 } as const;

function writeCopy(out: ByteWriter, { forward, place, destination, creditKey, position, size }: BoundCopy): void {
  if (forward !== null) {
    out.byte(forward.expiresAtMs === 0 ? copyKind.topic : copyKind.expiringTopic);
    if (forward.expiresAtMs !== 0) out.number(forward.expiresAtMs);
    return writeTopicCopy(out, forward);
  }
  out.byte(copyKind.queue);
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
  /** The path of the last topic message, which many share. */
  #path: readonly string[] = [];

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
      case kind.hasForwardQueues:
        links.forwardQueuesSince = input.number();
        break;
      case kind.linkList:
        links.networkLinks.set(readLinkList(input));
        break;
      case kind.founding:
        setFounding(links.foundings, readFounding(input));
        break;
      case kind.forward:
        restoreListedForward(this.#state, this.#topicCopy(input, 0));
        break;
      case kind.series: {
        const [id, peer, settled] = [readSeries(input), readPeer(input), input.number()];
        this.#bound = { series: BoundSeries.restore<BoundCopy>(id, peer, settled, []), reroutedUpTo: input.number() };
        links.bound.set(id.link, this.#bound);
        break;
      }
      default:
        if (readLinkNote(links, type, input)) break;
        assert(type === kind.bound && this.#bound !== null, `the snapshot has the unknown kind ${type} of links`);
        this.#bound.series.bind(this.#copy(input));
    }
  }

  /** Reverses `writeForward`. */
  readForward(input: ByteReader): Forward {
    const read = this.#way(input);
    return { way: this.#state.messages.forwardWays.share(read), arrivedMs: read.arrivedMs, number: input.number() };
  }

  #way(input: ByteReader): ForwardWay & Pick<Forward, 'arrivedMs'> {
    const [topic, origin] = [readText(input), readText(input)];
    const path = readList(input, () => readText(input));
    if (path.join() !== this.#path.join()) this.#path = path;
    return { topic, origin, path: this.#path, arrivedMs: input.number() };
  }

  #topicCopy(input: ByteReader, expiresAtMs: number): TopicCopy {
    const [position, size] = [input.number() as LogPosition, input.number()];
    this.#shareRecord(position, size);
    return { position, size, expiresAtMs, ...this.#way(input), to: readAddressees(input) };
  }

  #copy(input: ByteReader): BoundCopy {
    const code = input.byte();
    if (code !== copyKind.queue) {
      const forward = this.#topicCopy(input, code === copyKind.expiringTopic ? input.number() : 0);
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
