/*
 * Writes and reads the JSON of a link's *control messages*: all that two brokers exchange besides the transferred
 * messages themselves. `LinkMessage` describes each. For example, a receiver confirms the numbers up to 7 with
 *
 *   {"type":"taken","upTo":7,"refused":[]}
 *
 * The other broker may send anything, so each `read` function checks its value, and `readControl` returns null if one
 * fails. Unknown fields are ignored. Some names on the wire differ from those in the code (`withWireNames`).
 *
 * `writeControl` writes most fields as they are, but a reader returns only the fields that it names. A new field must
 * therefore be added to its reader, and must be optional there, because released brokers do not send it.
 *
 * The messages are:
 *
 * - `hello`: the first message of each side. It says whether that side `sends` and `takes` messages. The connecting
 *   side adds the `filter` and limits for messages that come to it.
 * - `demand`: the destinations that consumers want, at the broker that writes the message and at those behind it.
 *
 * In the other messages, *sender* and *receiver* refer to the transferred messages:
 *
 * - `grant`: the receiver raises the *credit*, the number of messages that it allows for a queue or pattern.
 * - `closeCredit`: the receiver forgets the credit of some queues or patterns.
 * - `begin` and `end`: the sender continues or gives up a *series*, the consecutive numbers of its messages. The
 *   replies are `progress` and `ended`.
 * - `taken`: the receiver has stored the messages with numbers up to `upTo`, except the `refused` ones.
 * - `gap`: a broker may have missed messages of these topics. Only a side whose hello has `takesGaps` gets it.
 * - `time`: the time of the side that writes it. Only a side whose hello has `takesTimes` gets it.
 * - `locate` and `located`: the sender asks which id the message with some number has at the receiver.
 */
import { gapTopicsMax } from '@lockstep/core';
import type {
  LinkExit,
  LinkFilterOptions,
  RefusedNumber,
  SeriesId,
  SeriesProgress,
  SharedRefusal,
} from '@lockstep/core';

import type {
  BrokerAnnouncement,
  BrokerDemand,
  DemandAnnouncement,
  DemandRoute,
  ExclusiveClaim,
  FormerClaims,
} from '../demand/demand-route.ts';
import type { LinkMessage } from '../protocol/messages.ts';

/** Messages between two brokers other than the transferred broker messages. */
export type ControlMessage = Exclude<LinkMessage<never>, { type: 'handOver' | 'pass' }>;

type Fields = Readonly<Record<string, unknown>>;

/** Thrown by the readers below, and always caught by `readControl`. */
class InvalidControlText extends Error {}

function check(holds: boolean): asserts holds {
  if (!holds) throw new InvalidControlText();
}

function readObject(value: unknown): Fields {
  check(typeof value === 'object' && value !== null);
  return value as Fields;
}

function readString(value: unknown): string {
  check(typeof value === 'string');
  return value;
}

function readBoolean(value: unknown): boolean {
  check(typeof value === 'boolean');
  return value;
}

function readNatural(value: unknown): number {
  check(Number.isSafeInteger(value) && (value as number) >= 0);
  return value as number;
}

function readPositive(value: unknown): number {
  check(readNatural(value) > 0);
  return value as number;
}

function readArray<T>(value: unknown, read: (item: unknown) => T): readonly T[] {
  check(Array.isArray(value));
  return value.map(read);
}

/**
 * An *announcement* tells a neighbour which destinations brokers want. Each *route* in it has a destination, the demand
 * (`want`), when the demand began (`since`), and the `path` of brokers to the consumer. This function groups the routes
 * by path, so that a thousand destinations of one broker need the path only once.
 */
function groupRoutes({ isComplete, isLastPart, brokers }: DemandAnnouncement): unknown {
  const groupByPath = ({ broker, set, unset }: BrokerAnnouncement): unknown => {
    const byPath = new Map<string, { path: readonly string[]; wants: unknown[] }>();
    for (const { path, destination, want, since } of set) {
      const key = JSON.stringify(path);
      const group = byPath.getOrInsert(key, { path, wants: [] });
      group.wants.push([destination, want, since]);
    }
    return { broker, ways: [...byPath.values()], unset };
  };
  return { whole: isComplete, isLastPart, brokers: brokers.map(groupByPath) };
}

function readFilter(value: unknown): LinkFilterOptions {
  const { include, exclude } = readObject(value);
  return { include: readArray(include, readString), exclude: readArray(exclude, readString) };
}

/**
 * Reads one link of another broker: to which broker it leads, which destinations may use it, and the most hops that a
 * message may travel from there.
 */
function readExit(value: unknown): LinkExit {
  const { peer, filter, ttl } = readObject(value);
  return { peer: readString(peer), filter: readFilter(filter), ttl: readNatural(ttl) };
}

/**
 * Reads a broker's demand for one destination; null: the demand has ended.
 *
 * - `credit`: how many messages the broker's consumers could take; null: any number. This is only information: the
 *   permission to send comes with a `grant`.
 * - `durable`: the demand continues while no client is connected.
 * - `selectors`: null if all messages are wanted.
 * - `except`: the queues that a pattern leaves out.
 * - `collects`: the queue gets its own copies of topics' messages.
 * - `filters`, `links` and `founded` describe the broker itself: the filters on the way to it, its own links, and its
 *   first *incarnation*. The incarnation is a number that rises when a broker loses data.
 */
function readWant(value: unknown): BrokerDemand | null {
  if (value === null) return null;
  const { credit, durable, selectors, except, filters, links, exclusive, collects, founded } = readObject(value);
  return {
    credit: credit === null ? null : readNatural(credit),
    durable: readBoolean(durable),
    selectors: selectors === null ? null : readArray(selectors, readString),
    ...(except === undefined ? {} : { except: readArray(except, readString) }),
    ...(filters === undefined ? {} : { filters: readArray(filters, readFilter) }),
    ...(links === undefined ? {} : { links: readArray(links, readExit) }),
    ...(exclusive === undefined ? {} : { exclusive: readClaim(exclusive) }),
    ...(collects === true ? { collects } : {}),
    ...(founded === undefined ? {} : { founded: readNatural(founded) }),
  };
}

/** Reads a broker's request that its exclusive consumer gets all messages of a queue. */
function readClaim(value: unknown): ExclusiveClaim {
  const { priority, sinceMs } = readObject(value);
  check(Number.isSafeInteger(priority));
  return { priority: priority as number, sinceMs: readNatural(sinceMs) };
}

/** Reads the claims that a broker's exclusive consumers had when the link last broke. */
function readFormerClaims(value: unknown): FormerClaims {
  const { broker, queues } = readObject(value);
  const readQueue = (one: unknown): FormerClaims['queues'][number] => {
    const [queue, claim] = readArray(one, (item) => item);
    return [readString(queue), readClaim(claim)];
  };
  return { broker: readString(broker), queues: readArray(queues, readQueue) };
}

/**
 * Reads one group that `groupRoutes` has written. A path has at least the broker with the demand. The three numbers of
 * `since` are compared from left to right, to find the later of two announcements.
 */
function readRoutes(value: unknown): readonly DemandRoute[] {
  const { path: pathValue, wants } = readObject(value);
  const path = readArray(pathValue, readString);
  check(path.length > 0);
  return readArray(wants, (one) => {
    const [destination, want, since] = readArray(one, (item) => item);
    const [incarnation, mastership, change] = readArray(since, readNatural);
    return {
      destination: readString(destination),
      want: readWant(want),
      since: [readNatural(incarnation), readNatural(mastership), readNatural(change)] as const,
      path,
    };
  });
}

/**
 * `isComplete`: the announcement replaces all earlier ones. `isLastPart`: it completes a first announcement that was
 * sent in parts. `unset`: the destinations whose routes are removed.
 */
function readAnnouncement(value: unknown): DemandAnnouncement {
  const { whole, isLastPart, brokers } = readObject(value);
  return {
    isComplete: readBoolean(whole),
    ...(isLastPart === true ? { isLastPart } : {}),
    brokers: readArray(brokers, (one) => {
      const { broker, ways: routes, unset } = readObject(one);
      return {
        broker: readString(broker),
        set: readArray(routes, readRoutes).flat(),
        unset: readArray(unset, readString),
      };
    }),
  };
}

/**
 * Reads the id of a *series*: the consecutive numbers of the messages that one sender transfers over a link. `broker`
 * is the sender, and `opened` the position in its log at which the series began.
 */
function readSeries(value: unknown): SeriesId {
  const { broker, link, incarnation, opened } = readObject(value);
  return {
    broker: readString(broker),
    link: readString(link),
    incarnation: readNatural(incarnation),
    opened: readNatural(opened),
  };
}

/**
 * The reasons: the destination is `gone` for good, this one `message` is unacceptable, or the `destination` accepts
 * nothing at present.
 */
function readRefused(value: unknown): readonly RefusedNumber[] {
  return readArray(value, (one) => {
    const { number, reason } = readObject(one);
    check(reason === 'gone' || reason === 'message' || reason === 'destination');
    return { number: readNatural(number), reason };
  });
}

/** Reads the topics that must wait together, because one full queue collects them and has refused these `numbers`. */
function readSharedRefusal(value: unknown): SharedRefusal {
  const { topics, numbers } = readObject(value);
  return { topics: readArray(topics, readString), numbers: readArray(numbers, readNatural) };
}

/** All numbers up to `received` are stored or refused. `ended`: the receiver accepts no further number. */
function readProgress(value: unknown): SeriesProgress {
  const { id, received, ended, refused } = readObject(value);
  return {
    id: readSeries(id),
    received: readNatural(received),
    ended: readBoolean(ended),
    refused: readRefused(refused),
  };
}

/** Reads how many messages of a queue or pattern the sender may transfer in total on this connection. */
function readLimit(value: unknown): readonly [creditKey: string, limit: number] {
  const [creditKey, limit] = readArray(value, (item) => item);
  return [readString(creditKey), limit === null ? Infinity : readNatural(limit)];
}

/** Limits the names in a `gap`, because they enter this broker's log. No real destination is this long. */
const nameLengthMax = 2048;

function readGap({ broker, topics: topicsValue, firstMs, lastMs, hops }: Fields): ControlMessage {
  const topics = readArray(topicsValue, readString);
  check(topics.length <= gapTopicsMax && topics.every(({ length }) => length <= nameLengthMax));
  const times = { firstMs: readNatural(firstMs), lastMs: readNatural(lastMs) };
  return { type: 'gap', broker: readString(broker), topics, ...times, hops: readNatural(hops) };
}

/** As JSON. An unlimited grant is null there. */
export function writeControl(message: ControlMessage): string {
  return JSON.stringify(withWireNames(message));
}

/**
 * The abilities that this broker states in every hello, as all brokers do from 0.9.0 on. A hello that lacks any of them
 * is read as `isTooOld`. Do not add an entry: released brokers do not state it, and would all be locked out.
 */
const abilities = {
  locates: true,
  closesAccounts: true,
  takesParts: true,
  knowsCollectors: true,
  holdsLanes: true,
  sharesLanes: true,
};

/** Released brokers know some messages and fields by other names than the code. */
function withWireNames(message: ControlMessage): unknown {
  if (message.type === 'demand') return { type: 'demand', advert: groupRoutes(message.announcement) };
  if (message.type === 'progress') return { ...message, type: 'begun' };
  if (message.type === 'closeCredit') return { type: 'closeAccounts', accounts: message.creditKeys };
  return message.type === 'hello' ? { ...message, ...abilities } : message;
}

/** Reads what `writeControl` wrote. Returns null for any other text. */
export function readControl(text: string): ControlMessage | null {
  try {
    return readMessage(readObject(JSON.parse(text)));
  } catch (error) {
    if (error instanceof InvalidControlText || error instanceof SyntaxError) return null;
    throw error;
  }
}

function readMessage(fields: Fields): ControlMessage | null {
  const { type, networkTtl, bytesPerSecondMax, messageBytesMax } = fields;
  switch (type) {
    case 'hello':
      return {
        type,
        broker: readString(fields['broker']),
        incarnation: readNatural(fields['incarnation']),
        link: readString(fields['link']),
        sends: readBoolean(fields['sends']),
        takes: readBoolean(fields['takes']),
        ...(Object.keys(abilities).every((name) => fields[name] === true) ? {} : { isTooOld: true }),
        ...(fields['takesGaps'] === true ? { takesGaps: true } : {}),
        ...(fields['takesTimes'] === true ? { takesTimes: true } : {}),
        // The most hops from which the side that writes the hello accepts demand.
        ...(networkTtl === undefined ? {} : { networkTtl: readPositive(networkTtl) }),
        ...(fields['formerClaims'] === undefined ? {} : { formerClaims: readFormerClaims(fields['formerClaims']) }),
        ...(fields['filter'] === undefined ? {} : { filter: readFilter(fields['filter']) }),
        ...(bytesPerSecondMax === undefined ? {} : { bytesPerSecondMax: readPositive(bytesPerSecondMax) }),
        ...(messageBytesMax === undefined ? {} : { messageBytesMax: readPositive(messageBytesMax) }),
      };
    case 'demand':
      return { type, announcement: readAnnouncement(fields['advert']) };
    case 'grant':
      return { type, limits: readArray(fields['limits'], readLimit) };
    case 'closeAccounts':
      return { type: 'closeCredit', creditKeys: readArray(fields['accounts'], readString) };
    case 'begin':
    case 'end': {
      // `laterIncarnation`: the sender knows a higher incarnation of the receiver than the receiver's hello has stated.
      const { series, laterIncarnation } = fields;
      const later = laterIncarnation === undefined ? {} : { laterIncarnation: readNatural(laterIncarnation) };
      return { type, series: readSeries(series), ...later };
    }
    case 'begun':
      return { type: 'progress', progress: readProgress(fields['progress']) };
    case 'taken':
      return {
        type,
        upTo: readNatural(fields['upTo']),
        refused: readRefused(fields['refused']),
        ...(fields['shared'] === undefined ? {} : { shared: readArray(fields['shared'], readSharedRefusal) }),
      };
    case 'ended':
      return { type, series: readSeries(fields['series']), progress: readProgress(fields['progress']) };
    case 'gap':
      return readGap(fields);
    case 'time':
      return { type, timeMs: readNatural(fields['timeMs']), behindMs: readNatural(fields['behindMs']) };
    case 'locate':
      return { type, series: readSeries(fields['series']), number: readNatural(fields['number']) };
    case 'located': {
      const { id } = fields;
      const series = readSeries(fields['series']);
      return { type, series, number: readNatural(fields['number']), id: id === null ? null : readNatural(id) };
    }
    default:
      return null;
  }
}
