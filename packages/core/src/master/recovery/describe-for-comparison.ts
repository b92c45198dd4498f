import { hostOf, isNamedTopic, isTopicBacklog } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import type { Binding, Declaration } from '../../model/declarations.ts';
import { retainsMessages } from '../../model/destination-policy.ts';
import type { DestinationPolicy } from '../../model/destination-policy.ts';
import { isStreamByPolicy } from '../../model/stream-rules.ts';
import type { DuplicateLimits, StoredDuplicateId } from '../../state/messages/duplicate-ids.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { RecoveryHistory } from '../../model/recovery.ts';
import type { MasterContext } from '../master-context.ts';

/**
 * `bytesAfter` adds up the sizes of at most this many older messages. If there are more, the queue counts as having
 * room for any number of bytes.
 */
const examinedMax = 5000;

/** What `lockstep reconcile` asks about the broker. Each list of the answer has the order of its question. */
export interface ComparisonQuery {
  /** The last entry that the broker shares with the old logs. */
  readonly shared: number;
  readonly queues: readonly string[];
  readonly ids: readonly StoredDuplicateId[];
  readonly messages: readonly { readonly queue: string; readonly position: number }[];
  readonly topics: readonly string[];
}

/**
 * Since when the broker has had a declaration. `usedMs` is the time at which the declaration was made, or, under a
 * policy with `deleteIdle`, the time of its last logged use.
 */
interface DeclaredSince {
  readonly position: number;
  readonly usedMs: number;
}

export interface QueueFacts {
  readonly binding: (Binding & DeclaredSince & { readonly owner: string | null }) | null;
  readonly isStream: boolean;
  /** The queue has messages or consumers. */
  readonly isUsed: boolean;
  /**
   * The queue's virtual host has been removed since the entry `ComparisonQuery.shared`, and may have been added again.
   */
  readonly isHostRemoved: boolean;
  /** For a stream: true if its limits let it keep any messages. */
  readonly retains: boolean;
  readonly keepsOnlyLast: boolean;
  /** How much the queue can take without destroying a message from after the shared entry; null: any amount. */
  readonly roomMessages: number | null;
  readonly roomBytes: number | null;
  /**
   * The position of the last message of a stream, or of a queue that drops its oldest messages; 0 for an empty or any
   * other queue.
   */
  readonly lastPosition: LogPosition;
}

export interface ComparisonAnswers {
  readonly queues: readonly QueueFacts[];
  /** For each duplicate id, the time at which a SEND other than the one in the question has used it; null: none has. */
  readonly ids: readonly (number | null)[];
  /** Whether the queue has the message. */
  readonly messages: readonly boolean[];
  /** The bindings and collectors of each topic. */
  readonly topics: readonly (readonly (DeclaredSince & { readonly declaration: Declaration })[])[];
}

/** What the broker knows about its past. */
export interface ComparisonBasis extends RecoveryHistory {
  readonly applied: number;
  readonly duplicateLimits: DuplicateLimits;
  /** The nodes' proposal sequences, with the positions of the messages of their open transactions. */
  readonly sequences: readonly { readonly node: string; readonly epoch: number; readonly parts: readonly number[] }[];
}

export function describeBasis({ state }: MasterContext): ComparisonBasis {
  const sequences = Array.from(state.sequences.values(), ({ node, epoch, parts }) => {
    return { node, epoch, parts: parts.map(({ position }) => position) };
  });
  return { ...state.recoveries, applied: state.applied, duplicateLimits: state.duplicateIds.limits, sequences };
}

export function answerComparison(context: MasterContext, query: ComparisonQuery): ComparisonAnswers {
  const { queues, duplicateIds, declarations } = context.state;
  return {
    queues: query.queues.map((name) => describeQueue(context, name, query.shared)),
    ids: query.ids.map((id) => duplicateIds.findResent(id)),
    messages: query.messages.map(({ queue, position }) => queues.get(queue)?.list.find(position) === true),
    topics: query.topics.map((topic) =>
      Array.from(declarations.matching(topic), (declaration) => {
        return { declaration, position: declaration.position, usedMs: declaration.usedMs };
      }),
    ),
  };
}

/** `consumers` and `dispatcher` are absent when the data of a stopped node is described, which has no consumers. */
type QueueContext = Pick<MasterContext, 'state' | 'options'> & Partial<Pick<MasterContext, 'consumers' | 'dispatcher'>>;

/**
 * Describes a queue for an import or a reconciliation, which must not displace the messages that the queue has got
 * after the position `shared`.
 */
export function describeQueue(context: QueueContext, name: string, shared: number): QueueFacts {
  const { state, options, consumers, dispatcher } = context;
  const queue = state.queues.get(name);
  const bound = state.declarations.bindingOf(name);
  const owner = state.declarations.ownersOf(name)[0]?.login ?? null;
  const isStream = state.messages.streams.isStream(name) || isStreamByPolicy(options, name);
  const policy = options.policyOf(name);
  // The queue of a durable subscription has the policy of its topic. If this broker lacks the subscription, the topic
  // is unknown, and the queue counts as having no limit.
  const drops = destroysOldest(name, policy) && !isNamedTopic(name) && (bound !== undefined || !isTopicBacklog(name));
  // From here on, a limit of 0 means that the queue destroys no message for a new one, as in the policies of streams.
  const limitOf = (max: number): number => (drops && max !== Infinity ? max : 0);
  const [retained, retainedBytes] = isStream
    ? [policy.retain, policy.retainBytes]
    : [limitOf(policy.maxMessages), limitOf(policy.maxBytes)];
  const length = queue?.list.length ?? 0;
  // With some policies, unacknowledged messages do not count for the limit. Consumers hold the oldest messages, so
  // those that count are the newest. `newer`, the number of counted messages after the shared entry, is therefore the
  // lower of the two numbers.
  const countUnacknowledged = isStream || policy.countUnacknowledged;
  const counted = dispatcher?.countForLimits(name, { countUnacknowledged }) ?? { messages: length, bytes: Infinity };
  const newer = retained === 0 || length === 0 ? 0 : Math.min(counted.messages, queue!.list.countFrom(shared + 1));
  const newerBytes = retainedBytes === 0 || length === 0 ? 0 : Math.min(counted.bytes, bytesAfter(queue!, shared));
  return {
    binding:
      bound === undefined
        ? null
        : {
            queue: name,
            topic: bound.topic,
            selector: bound.selector,
            notFrom: bound.notFrom,
            owner,
            position: bound.position,
            usedMs: bound.usedMs,
          },
    isStream,
    isUsed: length > 0 || consumers?.isUsed(name) === true,
    isHostRemoved: (state.hostRemovals.get(hostOf(name)) ?? 0) > shared,
    retains: retainsMessages(policy),
    keepsOnlyLast: retained === 1,
    roomMessages: retained === 0 ? null : Math.max(0, retained - newer),
    roomBytes: newerBytes === 0 ? null : Math.max(0, retainedBytes - newerBytes),
    lastPosition: ((isStream || drops) && length > 0 ? queue!.list.lastPosition : 0) as LogPosition,
  };
}

function destroysOldest(name: string, { whenFull, deadLetterQueue }: DestinationPolicy): boolean {
  return whenFull === 'drop-oldest' || (whenFull === 'dead-letter' && (deadLetterQueue ?? name) === name);
}

/** Returns the size of the queue's messages after that position; 0 also if that would take too long (`examinedMax`). */
function bytesAfter({ list, bytes }: Queue, position: number): number {
  let rest = bytes;
  for (let from = 0, count = 0; list.findFrom(from) && list.position <= position; from = list.position + 1) {
    if (++count > examinedMax) return 0;
    rest -= list.size;
  }
  return rest;
}
