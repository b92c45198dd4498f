import { assert, encodeText } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';
import type { Founding } from '../../links/founding.ts';
import { hasHistory } from '../../links/forwarded-message.ts';
import type { InterestChange, LinkCommand, QueueBinding, TopicBinding, UntoldGap } from '../../links/link-command.ts';
import type { LinkedBroker, SeriesId } from '../../links/series-id.ts';
import { ByteWriter } from './byte-writer.ts';
import { writeStoredMessage } from './encoder.ts';
import { commandType, commandVersion } from './format.ts';
import {
  nameBytes,
  readList,
  readPeer,
  readRefused,
  readSeries,
  readText,
  writeHistory,
  writeList,
  writePeer,
  writeRefused,
  writeSeries,
  writeReceivedMessageHead,
  writeText,
} from './link-heads.ts';
import { linkListKinds } from '../../links/network-links.ts';
import type { LinkList } from '../../links/network-links.ts';

/** The kind of a `link` command, written after its type. These numbers are stored in logs. */
const kind = {
  setIncarnation: 0,
  openSeries: 1,
  settleSeries: 2,
  endSeries: 3,
  reroute: 4,
  beginReceived: 5,
  endReceived: 6,
  bind: 7,
  bindTopic: 8,
  interests: 9,
  bindExclusive: 50,
  /** An `endSeries` with `isDoubtful`. */
  endDoubtfulSeries: 60,
  beginForwardQueues: 115,
  route: 116,
  founding: 135,
  keepOwners: 220,
  forgetOwners: 221,
  untoldGap: 222,
} as const;

/** All known kinds of `link` commands. */
export const linkKinds: ReadonlySet<number> = new Set(Object.values(kind));

/** The contents of a `link` command. */
export type LinkEntry =
  | Exclude<LinkCommand, { type: 'takeOver' }>
  /** Gives the broker a new identity for others, unless another such command was applied before. */
  | { readonly type: 'setIncarnation'; readonly after: number; readonly self: LinkedBroker }
  /** All messages that a turn binds to one link. `bindExclusive`: they go to their queue's exclusive consumer. */
  | { readonly type: 'bind' | 'bindExclusive'; readonly link: string; readonly messages: readonly QueueBinding[] }
  | { readonly type: 'bindTopic'; readonly link: string; readonly messages: readonly TopicBinding[] }
  /** See `ReplicatedLinkState.hasForwardQueues`. */
  | { readonly type: 'beginForwardQueues' }
  /** See `ReplicatedLinkState.keepsOwners`. */
  | { readonly type: 'keepOwners' }
  /** These links own no message group and no exclusive queue any more. */
  | { readonly type: 'forgetOwners'; readonly links: readonly string[] }
  /** Adds a broker to `ReplicatedLinkState.untoldGaps`, or removes it. */
  | { readonly type: 'untoldGap'; readonly gap: UntoldGap; readonly isUntold: boolean }
  | { readonly type: 'founding'; readonly founding: Founding }
  | { readonly type: 'route'; readonly route: LinkList }
  | { readonly type: 'interests'; readonly changes: readonly InterestChange[] };

/**
 * What the master knew of a series when it proposed an entry. It follows the entry, where older versions ignore it, and
 * only the replay of a damaged log reads it (`LinkRecovery`).
 */
export interface SeriesNote {
  readonly series: SeriesId;
  /** The series' last number before this entry, assuming that the earlier entries find and bind all their messages. */
  readonly last: number;
  /** The earlier entries refuse no number above this one. */
  readonly lastRefused: number;
  /** For each message of a `bindTopic`: its origin, and its number for each of its brokers; 0: unknown. */
  readonly topics: readonly { readonly origin: string; readonly numbers: readonly number[] }[];
}

export function linkCommand(entry: LinkEntry, note: SeriesNote | null = null): Uint8Array {
  const out = new ByteWriter(0);
  out.byte(commandVersion);
  out.byte(commandType.link);
  out.byte(entry.type === 'endSeries' && entry.isDoubtful === true ? kind.endDoubtfulSeries : kind[entry.type]);
  writeEntry(out, entry);
  if (note !== null) writeSeriesNote(out, note);
  return out.view(0, out.length);
}

/** An origin that repeats the previous one is written as an empty text. */
function writeSeriesNote(out: ByteWriter, { series, last, lastRefused, topics }: SeriesNote): void {
  writeSeries(out, series);
  out.number(last);
  out.number(lastRefused);
  let previous = '';
  writeList(out, topics, ({ origin, numbers }) => {
    writeText(out, origin === previous ? '' : origin);
    previous = origin;
    writeList(out, numbers, (number) => out.number(number));
  });
}

/** Continues after `readLinkEntry`. Null: the entry has no note. */
export function readSeriesNote(input: ByteReader): SeriesNote | null {
  if (input.at === input.end) return null;
  const [series, last, lastRefused] = [readSeries(input), input.number(), input.number()];
  let origin = '';
  const topics = readList(input, () => {
    origin = readText(input) || origin;
    return { origin, numbers: readList(input, () => input.number()) };
  });
  return { series, last, lastRefused, topics };
}

function writeEntry(out: ByteWriter, entry: LinkEntry): void {
  switch (entry.type) {
    case 'setIncarnation':
      out.number(entry.after);
      writePeer(out, entry.self);
      break;
    case 'openSeries':
      writeText(out, entry.link);
      writePeer(out, entry.peer);
      break;
    case 'settleSeries':
    case 'endSeries':
      writeSeries(out, entry.series);
      out.number(entry.type === 'endSeries' ? entry.received : entry.upTo);
      writeRefused(out, entry.refused);
      break;
    case 'reroute':
    case 'beginReceived':
    case 'endReceived':
      writeSeries(out, entry.series);
      break;
    case 'bind':
    case 'bindExclusive':
      writeText(out, entry.link);
      writeBindings(out, entry.messages);
      break;
    case 'bindTopic':
      writeText(out, entry.link);
      writeList(out, entry.messages, ({ position, to }) => {
        out.number(position);
        writeList(out, to, (broker) => writeText(out, broker));
      });
      break;
    case 'beginForwardQueues':
    case 'keepOwners':
      break;
    case 'forgetOwners':
      writeList(out, entry.links, (link) => writeText(out, link));
      break;
    case 'untoldGap':
      writeUntoldGap(out, entry.gap);
      out.byte(entry.isUntold ? 1 : 0);
      break;
    case 'founding':
      writeFounding(out, entry.founding);
      break;
    case 'route':
      writeLinkList(out, entry.route);
      break;
    case 'interests':
      writeList(out, entry.changes, (change) => writeInterest(out, change));
      break;
  }
}

/** Reads the result of `linkCommand`, starting after the type. */
export function readLinkEntry(input: ByteReader): LinkEntry {
  const code = input.byte();
  switch (code) {
    case kind.setIncarnation:
      return { type: 'setIncarnation', after: input.number(), self: readPeer(input) };
    case kind.openSeries:
      return { type: 'openSeries', link: readText(input), peer: readPeer(input) };
    case kind.settleSeries:
      return { type: 'settleSeries', series: readSeries(input), upTo: input.number(), refused: readRefused(input) };
    case kind.endSeries:
    case kind.endDoubtfulSeries: {
      const answer = { series: readSeries(input), received: input.number(), refused: readRefused(input) };
      return { type: 'endSeries', ...answer, ...(code === kind.endDoubtfulSeries && { isDoubtful: true }) };
    }
    case kind.reroute:
      return { type: 'reroute', series: readSeries(input) };
    case kind.beginReceived:
      return { type: 'beginReceived', series: readSeries(input) };
    case kind.endReceived:
      return { type: 'endReceived', series: readSeries(input) };
    case kind.bind:
      return { type: 'bind', link: readText(input), messages: readBindings(input) };
    case kind.bindExclusive:
      return { type: 'bindExclusive', link: readText(input), messages: readBindings(input) };
    case kind.bindTopic: {
      const read = (): TopicBinding => ({ position: input.number(), to: readList(input, () => readText(input)) });
      return { type: 'bindTopic', link: readText(input), messages: readList(input, read) };
    }
    case kind.beginForwardQueues:
      return { type: 'beginForwardQueues' };
    case kind.keepOwners:
      return { type: 'keepOwners' };
    case kind.forgetOwners:
      return { type: 'forgetOwners', links: readList(input, () => readText(input)) };
    case kind.untoldGap:
      return { type: 'untoldGap', gap: readUntoldGap(input), isUntold: input.byte() === 1 };
    case kind.founding:
      return { type: 'founding', founding: readFounding(input) };
    case kind.route:
      return { type: 'route', route: readLinkList(input) };
    default:
      assert(code === kind.interests, `a command about links is of the unknown kind ${code}`);
      return { type: 'interests', changes: readList(input, () => readInterest(input)) };
  }
}

export function writeUntoldGap(out: ByteWriter, { broker, host, sinceMs }: UntoldGap): void {
  writeText(out, broker);
  writeText(out, host);
  out.number(sinceMs);
}

export function readUntoldGap(input: ByteReader): UntoldGap {
  return { broker: readText(input), host: readText(input), sinceMs: input.number() };
}

/**
 * Writes messages as runs with the same queue and credit key. Each position is written as the distance from the previous
 * one.
 */
function writeBindings(out: ByteWriter, messages: readonly QueueBinding[]): void {
  let last: QueueBinding | null = null;
  out.number(messages.length);
  for (const message of messages) {
    const isSame = last !== null && last.queue === message.queue && last.creditKey === message.creditKey;
    out.byte(isSame ? 0 : 1);
    if (!isSame) {
      writeText(out, message.queue);
      writeText(out, message.creditKey ?? '');
    }
    out.signed(message.position - (isSame ? last!.position : 0));
    last = message;
  }
}

function readBindings(input: ByteReader): readonly QueueBinding[] {
  let queue = '';
  let creditKey: string | null = null;
  let position = 0;
  return readList(input, () => {
    const beginsRun = input.byte() === 1;
    if (beginsRun) {
      queue = readText(input);
      creditKey = readText(input) || null;
      position = 0;
    }
    position += input.signed();
    return { queue, creditKey, position };
  });
}

/**
 * The destination bypasses the cache of `writeText` and
 * `readText`, because a hub's million destinations would displace the names that recur.
 */
export function writeInterest(out: ByteWriter, { destination, broker, interest }: InterestChange): void {
  out.prefixed(encodeText(destination));
  writeText(out, broker);
  if (interest === null) return out.byte(0);
  const { durable, since, via } = interest;
  out.byte(via !== undefined ? 3 : durable ? 2 : 1);
  for (const number of since) out.number(number);
  if (via !== undefined) writeList(out, via, (one) => writeText(out, one));
}

export function readInterest(input: ByteReader): InterestChange {
  const destination = input.text();
  const broker = readText(input);
  const code = input.byte();
  if (code === 0) return { destination, broker, interest: null };
  const since = [input.number(), input.number(), input.number()] as const;
  const via = code === 3 && { via: readList(input, () => readText(input)) };
  return { destination, broker, interest: { destination, broker, since, durable: code >= 2, ...via } };
}

export function writeFounding(out: ByteWriter, { name, incarnation, through }: Founding): void {
  writeText(out, name);
  out.number(incarnation);
  out.number(through);
}

export function readFounding(input: ByteReader): Founding {
  return { name: readText(input), incarnation: input.number(), through: input.number() };
}

export function writeLinkList(out: ByteWriter, route: LinkList): void {
  out.byte(linkListKinds.indexOf(route.kind));
  for (const text of [route.name, route.host]) writeText(out, text);
  writeList(out, route.exits, ({ peer, filter, ttl }) => {
    writeText(out, peer);
    for (const texts of [filter.include, filter.exclude]) writeList(out, texts, (text) => writeText(out, text));
    out.number(ttl);
  });
}

export function readLinkList(input: ByteReader): LinkList {
  const readTexts = (): readonly string[] => readList(input, () => readText(input));
  return {
    kind: linkListKinds[input.byte()]!,
    name: readText(input),
    host: readText(input),
    exits: readList(input, () => ({
      peer: readText(input),
      filter: { include: readTexts(), exclude: readTexts() },
      ttl: input.number(),
    })),
  };
}

/** Reused for each `takeOver`. */
const takeOverHead = new ByteWriter(65_536);
const takeOver = new ByteWriter(1024 * 1024);

/**
 * Builds the command that stores or (with a refusal) rejects a message from a link. `route`: the destination; for a
 * topic it includes the choice of queues (`encodeTopicRoute`). The bytes are valid until the next call: allocating
 * new memory for each message would keep the garbage collector busy (bench `link-figures`).
 */
export function receiveMessageCommand(
  command: Extract<LinkCommand, { type: 'takeOver' }>,
  route: string,
  arrivedMs: number,
): Uint8Array {
  const { message, series, number, settled, refusal } = command;
  const { path, origin, to, timestampMs, attributes } = message;
  const withHistory = refusal === null && hasHistory(message);
  const head = takeOverHead;
  head.clear();
  // A spread of `command` would take longer than everything else (bench `link-figures`).
  writeReceivedMessageHead(head, { series, number, settled, refusal, arrivedMs, path, origin, to });
  if (withHistory) writeHistory(head, message);
  if (refusal === null && message.fetchedId !== undefined) head.text(message.fetchedId);
  const out = takeOver;
  out.clear();
  out.byte(commandVersion);
  out.byte(withHistory ? commandType.takeOverWithHistory : commandType.takeOver);
  out.prefixed(head.view(0, head.length));
  if (refusal === null) {
    out.byte(commandType.enqueue);
    writeStoredMessage(out, nameBytes(route), timestampMs, message, attributes);
  }
  return out.view(0, out.length);
}
