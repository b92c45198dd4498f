import { createHash } from 'node:crypto';

import { inspectCommand, joinComposite, readMessage, splitComposite } from '@lockstep/core';
import type { ImportedMessage, LiveMessage, MessageAttributes, Replica } from '@lockstep/core';
import { bareName, isScheduleQueue, isTemporary, isTopicBacklog, prefixOf } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import {
  bindingLine,
  endLine,
  headLine,
  isSingleTopic,
  messageLine,
  topicMatcher,
  withLogVersion,
} from './export-file.ts';
import { streamLine } from './export-streams.ts';
import type { StateWriter } from './saved-state.ts';
import { selectForQueue } from './select-queue.ts';

export interface ExportBlock {
  /** Complete lines. */
  readonly text: string;
  /** Number of messages in this block and all earlier ones. */
  readonly messages: number;
}

export interface ExportSource {
  /** Its state must not change during the export. */
  readonly replica: Pick<
    Replica,
    | 'messages'
    | 'snapshot'
    | 'state'
    | 'linkRecovery'
    | 'bindings'
    | 'streams'
    | 'durableOwnerOf'
    | 'durableClaimsOf'
    | 'settings'
    | 'usesVirtualHosts'
    | 'offsets'
    | 'pendingBranches'
  >;
  /** Id of the logical broker. */
  readonly id: string;
  /** Returns the commands at these positions in the same order. Messages whose command is null are left out. */
  readonly read: (positions: readonly LogPosition[]) => Promise<readonly (Uint8Array | null)[]>;
  /** Complete lines with the node's log, which follow the messages. */
  readonly log?: AsyncIterable<string> | undefined;
  /** Makes the export a backup. */
  readonly state?: StateWriter | undefined;
  /** The only queue whose messages are exported. */
  readonly queue?: string | undefined;
}

const blockBytes = 1024 * 1024;
/** Messages whose records are read together. */
const readMessagesMax = 1000;

/**
 * Exports all live messages in blocks of about one mebibyte or one message each. The last block contains the closing
 * line.
 */
export async function* exportBlocks(source: ExportSource): AsyncGenerator<ExportBlock, void> {
  const { replica, id, read, log, state, queue: only } = source;
  const hash = createHash('sha256');
  let messages = 0;
  const block = (text: string): ExportBlock => {
    hash.update(text);
    return { text, messages };
  };
  const bindings = replica
    .bindings()
    .map((one) =>
      bindingLine({ ...one, owner: replica.durableOwnerOf(one.queue), claims: replica.durableClaimsOf(one.queue) }),
    );
  const streams = replica.streams().map(streamLine);
  const isExtended = streams.length > 0 || replica.usesVirtualHosts;
  const branches = replica.pendingBranches().map(({ position }) => position);
  const head = headLine(id, replica.settings.at(-1)?.document, isExtended, replica.offsets.exportedOrigin, branches);
  yield block(
    [log === undefined ? (state?.headLine(head) ?? head) : withLogVersion(head), ...streams, ...bindings, ''].join(
      '\n',
    ),
  );
  const backlogs = replica.bindings().filter(({ queue }) => isTopicBacklog(queue));
  const boundTopics = new Map(backlogs.map(({ queue, topic }) => [queue, topic]));
  for (const batch of batches(exportedMessages(replica))) {
    const wanted =
      only === undefined ? batch : batch.flatMap((live) => selectForQueue(only, live.destination, live) ?? []);
    const records = await read(wanted.map(({ position }) => position));
    const lines = wanted.flatMap((live, i) => {
      const record = records[i] ?? null;
      const message = record === null ? null : exportMessage(live, record, boundTopics);
      if (message === null) return [];
      const line = messageLine(message);
      return [`${state?.messageLine(line, message, live.position, record!) ?? line}\n`];
    });
    messages += lines.length;
    yield block(lines.join(''));
  }
  for await (const text of log ?? state?.logLines(replica.snapshot(), read) ?? []) yield block(text);
  yield { text: `${endLine(messages, hash.digest('hex'))}\n`, messages };
}

/** The messages of all queues, and then those of topics that wait for linked brokers. */
function* exportedMessages(replica: ExportSource['replica']): Generator<LiveMessage, void> {
  yield* replica.messages();
  // The state has an origin from feature level 6 on. Below that level, earlier versions must be able to import the
  // file, and they know no messages for linked brokers.
  if (!replica.state.messages.streams.hasOrigin) return;
  for (const live of replica.linkRecovery.topicMessages()) if (isSingleTopic(live.destination)) yield live;
}

/**
 * Returns the message in the form of an export; null: no import could take it. `boundTopics`: the topics of the queues
 * that keep messages of topics.
 */
export function exportMessage(
  live: LiveMessage,
  record: Uint8Array,
  boundTopics: ReadonlyMap<string, string>,
): ImportedMessage | null {
  return withoutTemporary(toImportedMessage(live, record, boundTopics));
}

/**
 * Removes the temporary destinations from a message. They end with their connections, so no import could fill them.
 * Null: the message has no other destination.
 */
function withoutTemporary(message: ImportedMessage): ImportedMessage | null {
  const destinations = splitComposite(message.queue);
  if (!destinations.some(isTemporary)) return message;
  const lasting = destinations.filter((one) => !isTemporary(one));
  return lasting.length === 0 ? null : { ...message, queue: joinComposite(lasting) };
}

function* batches(messages: Iterable<LiveMessage>): Generator<readonly LiveMessage[], void> {
  let batch: LiveMessage[] = [];
  let bytes = 0;
  for (const live of messages) {
    if (batch.length === readMessagesMax || (batch.length > 0 && bytes + live.size > blockBytes)) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(live);
    bytes += live.size;
  }
  if (batch.length > 0) yield batch;
}

/**
 * Returns a topic for the message that matches `bound`, the topics of its subscription. An import puts the message into
 * the subscription's queue only if its topic matches. Usually the result is `published`, the topic that the message was
 * sent to. But an earlier import may have lost that topic, or the subscription may have changed while the message was a
 * dead letter. The result is then made up from `bound`.
 */
function importableTopic(published: string, bound: string): string {
  if (isSingleTopic(published) && (published === bound || topicMatcher(bound)(published))) return published;
  const pattern = splitComposite(bound)[0]!;
  return prefixOf(pattern) + bareName(pattern).replaceAll(/(?<=^|\.)[*>](?=\.|$)/g, 'unknown');
}

/** Returns the topic of a dead letter, or of a message in the queue of a virtual topic. */
function originalTopicOf(live: LiveMessage, record: Uint8Array, topic: string | null): { originalTopic?: string } {
  const origin = live.deadLetter?.originalDestination;
  if (origin === undefined) return isSingleTopic(topic) ? { originalTopic: topic } : {};
  const returned = readMessage(record, { position: live.position, destination: origin, deadLetter: null });
  const originalTopic = isTopicBacklog(origin) ? returned.destination : returned.topic;
  return isSingleTopic(originalTopic) ? { originalTopic } : {};
}

/** The queue has an earlier expiry than the record after the broker's time was set back. */
function withQueueExpiry(
  attributes: MessageAttributes | null,
  { expiresAtMs = 0 }: LiveMessage,
): MessageAttributes | null {
  const isEarlier = attributes !== null && expiresAtMs !== 0 && expiresAtMs < attributes.expiresAtMs;
  return isEarlier ? { ...attributes, expiresAtMs } : attributes;
}

function toImportedMessage(
  live: LiveMessage,
  record: Uint8Array,
  boundTopics: ReadonlyMap<string, string>,
): ImportedMessage {
  const stored = readMessage(record, live);
  const { destination, timestampMs, envelope, headerBlock, body } = stored;
  const attributes = withQueueExpiry(stored.attributes, live);
  const { destination: queue, count, deadLetter, notBeforeMs } = live;
  const topic = isTopicBacklog(queue) ? importableTopic(destination, boundTopics.get(queue) ?? destination) : null;
  const history = { count, deadLetter, ...(live.isRedelivered && { isRedelivered: live.isRedelivered }) };
  const message = { queue, topic, timestampMs, ...history, envelope, headerBlock, body, attributes };
  const { forLinks } = live;
  if (forLinks !== undefined)
    return { ...message, forLinks, attributes: attributes && { ...attributes, schedule: null } };
  const schedule = attributes?.schedule ?? null;
  if (!isScheduleQueue(queue) || schedule === null)
    return { ...message, ...originalTopicOf(live, record, stored.topic ?? null) };
  // The exported schedule continues from its current state: its next run becomes its first run.
  const { delayMs, periodMs, repeat } = schedule;
  const followsClock = schedule.cron !== '' || schedule.named !== undefined;
  const runsDone = periodMs === 0 || followsClock ? 0 : Math.round((notBeforeMs - timestampMs - delayMs) / periodMs);
  // A crontab first runs after the time of its SEND, so that time is set just before the next run.
  const sentMs = notBeforeMs === 0 ? timestampMs : notBeforeMs - delayMs - (followsClock ? 1 : 0);
  // The time to live of each run is `expiresAtMs` minus the time of the SEND, so both move together.
  const expiresAtMs = attributes!.expiresAtMs && Math.max(1, attributes!.expiresAtMs + sentMs - timestampMs);
  const attributesLeft = {
    ...attributes!,
    expiresAtMs,
    schedule: { ...schedule, repeat: Math.max(0, repeat - runsDone) },
  };
  const sentTo = inspectCommand(record)?.queue ?? queue;
  return { ...message, queue: sentTo, timestampMs: sentMs, attributes: attributesLeft };
}
