import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { QueueCounts } from '../harness/index.ts';

/** The channel of topic messages for plain subscribers. */
export const topicChannel = 'topic';
/** The channel of consumers that join at every broker after the end of a run, and take what has not arrived. */
export const sweepChannel = 'sweep';
/** The channel of consumers that search the dead letter queues after the end of a run. */
export const deadLetterChannel = 'dead letters';

/** What clients and the conductor of a run have seen. `atMs` is the machine's monotonic clock, which all processes share. */
export type ChaosEvent = { readonly atMs: number } & (
  | ({ readonly type: 'sent' } & SentMessage)
  /** The receipt of a SEND outside a transaction. */
  | { readonly type: 'confirmed'; readonly id: string }
  | {
      readonly type: 'delivered';
      readonly id: string;
      readonly channel: string;
      readonly consumer: string;
      readonly isMarked: boolean;
      /** The position of this copy in the broker's log, if its `message-id` tells it. */
      readonly position?: number;
    }
  /** An ACK was written. For a `Consumer` with `ack:auto`, the delivery is an ACK and its receipt. */
  | {
      readonly type: 'acknowledged';
      readonly id: string;
      readonly consumer: string;
      readonly transaction?: string;
    }
  /** The receipt of an ACK outside a transaction. */
  | { readonly type: 'settled'; readonly id: string; readonly consumer: string }
  | { readonly type: 'committing' | 'committed' | 'aborted'; readonly transaction: string }
  | { readonly type: 'subscribed'; readonly consumer: string; readonly channel: string }
  /** A message has reached a plain subscriber of a topic, whose `subscribed` is the time of the RECEIPT. */
  | { readonly type: 'received'; readonly message: string; readonly consumer: string }
  | { readonly type: 'connected' | 'disconnected'; readonly consumer: string; readonly node: string }
  /** A client has lost a connection that had to last. */
  | { readonly type: 'cutOff'; readonly consumer: string; readonly reason: string }
  /** Messages that the broker still holds after the end of a run. */
  | { readonly type: 'leftOver'; readonly what: string }
  /** The connection of the channel's only consumer with `ack:auto` has ended. `what`: its transport and behaviour. */
  | {
      readonly type: 'autoEnded';
      readonly consumer: string;
      readonly channel: string;
      readonly what: string;
      /** The size of each message of the channel. */
      readonly bodyBytes: number;
      readonly end: AutoEnd;
    }
  /** A reader of a stream has not got every message once and in order. */
  | { readonly type: 'misread'; readonly line: string }
  /** The queues count every message that is sent from now on. */
  | { readonly type: 'countsBegan' }
  /** The counts of a queue on each node, after the last message. */
  | { readonly type: 'counted'; readonly role: QueueRole; readonly nodes: readonly QueueCounts[] }
  /** A node has logged the alarm that a queue's counts do not balance. */
  | { readonly type: 'imbalance'; readonly line: string }
  /** An ERROR that the client did not provoke. */
  | { readonly type: 'refused'; readonly consumer: string; readonly reason: string }
  /** A node ended by itself, or the broker as a whole did not do what it must in minutes. */
  | { readonly type: 'unavailable'; readonly reason: string }
  /** `kind`: the name of its nemesis. */
  | { readonly type: 'fault'; readonly kind: string; readonly what: string; readonly sinceMs: number }
  | { readonly type: 'master'; readonly node: string | null }
  /** The messages of the node's clients went to others. */
  | { readonly type: 'leaseExpired'; readonly node: string }
);

/** A queue, or the topic of a durable subscription, through which all messages of a channel pass. */
export interface QueueRole {
  readonly destination: string;
  readonly channel: string;
  /** It belongs to the broker behind the link. */
  readonly isBeyondLink?: boolean;
  /** Its messages leave for this reason, and are consumed from another queue. */
  readonly passesOn?: 'forwarded' | 'deadLettered';
}

/** `in order`: the client has read to the end, and its node has kept running or has stopped cleanly. */
export type AutoEnd =
  | { readonly how: 'in order' }
  /** `acceptedBytesMax`: what the client has read, and what its socket's buffers can have held. */
  | { readonly how: 'died' | 'node crashed'; readonly acceptedBytesMax: number };

export interface SentMessage {
  /** `PRODUCER-NUMBER`, with ascending numbers. */
  readonly id: string;
  /** Where it is consumed: a queue, a durable subscription, or `topicChannel`. */
  readonly channel: string;
  readonly transaction?: string;
  readonly group?: string;
  /** Its lifetime, which begins when the broker receives it. */
  readonly ttlMs?: number;
  /** It has a `duplicate-id`, so further SENDs of it make no further message. */
  readonly isUnique?: boolean;
  /** It may be overtaken: it becomes a dead letter, or passes through a network. */
  readonly isUnordered?: boolean;
  /** The broker does not store it: `persistent:false`, or of a topic without durable subscribers. */
  readonly mayBeLost?: boolean;
}

export type WithoutTime<T> = T extends unknown ? Omit<T, 'atMs'> : never;

/** Each subscriber gets a copy of a topic's message, which the history treats as a message of its own. */
export function idOfCopy(subscriber: string, id: string): string {
  return `${subscriber}/${id}`;
}

export class History {
  readonly events: ChaosEvent[] = [];

  /** `atMs`: when another process saw it. */
  add(event: WithoutTime<ChaosEvent>, atMs: number = monotonicMs()): void {
    this.events.push({ ...event, atMs });
  }

  /** Writes `history.jsonl`, with one event on each line. */
  save(directory: string): void {
    writeFileSync(join(directory, 'history.jsonl'), this.events.map((event) => `${JSON.stringify(event)}\n`).join(''));
  }
}

/** Milliseconds of the machine's monotonic clock. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000;
}
