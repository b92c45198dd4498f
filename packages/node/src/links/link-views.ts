/*
 * What operators see of links, and the results of their commands. A message is *bound* to a link while it waits for the
 * other broker's answer. A *backlog* is what this broker keeps for one that can't be reached.
 */
import { DestinationPattern } from '@lockstep/core';
import type { FurtherLink, LinkDetails, LinkRefusal, RemoteBacklog } from '@lockstep/core';
import type { DrainedQueue } from '@lockstep/federation';
import { forwardQueueName, plainName } from '@lockstep/kernel';

import { formatByteCount, formatQuantity } from '../explain/wording.ts';

/** A link between this broker and another one, as operators see it. */
export interface LinkView extends LinkDetails {
  /**
   * `here`: this broker's configuration has the link. `there`: the other broker opens it. `nowhere`: it was removed
   * from this broker's configuration, but the log still knows it, for example because messages are bound to it.
   */
  readonly configured: 'here' | 'there' | 'nowhere';
  /** The URI that this broker connects to, without login and passcode; null: the other broker connects. */
  readonly uri: string | null;
  /** Messages pass in both directions. */
  readonly duplex: boolean | null;
  /** The virtual host that it serves here; absent: the default one, or it is not known. */
  readonly localHost?: string;
  /** Set if other brokers behind this link have links between them. It is not known whether those links are up. */
  readonly further?: readonly FurtherLink[];
  /** Set if the link drains queues of the other broker. */
  readonly drained?: readonly DrainedQueue[];
  /** Set if a link to another product leaves messages where they are. */
  readonly obstacles?: readonly { readonly destination: string; readonly reason: string; readonly remedy: string }[];
}

export type LinkCommandRequest = { readonly type: 'pause' | 'resume' | 'release'; readonly link: string };

export type LinkOutcome =
  /** `warning`: the pause does not last. */
  | { readonly done: true; readonly warning?: string }
  | { readonly done: false; readonly why: 'not-found' | 'refused' | 'no-leader' | 'unknown'; readonly reason: string };

/** What this broker keeps for another one that can't be reached. `messages` includes those that are bound to links. */
export interface RemoteBacklogView extends RemoteBacklog {
  /**
   * Messages of queues that are in transfer to the broker, or whose only consumers were there. They stay when the
   * backlog is discarded. Absent: none.
   */
  readonly queueMessages?: number;
  /** When the oldest of the messages was sent, in milliseconds since the epoch; null: there are none. */
  readonly sinceMs: number | null;
}

/** Why nothing can be deleted before the master has opened its first link. */
export const noForwardQueues = 'this broker has no links, or is still starting them: try again';

/** A refusal can hold up all topics of a full queue. Its description names this many of them. */
const namedTopicsMax = 3;

/** Whether the refusal holds up the messages of the topic. */
export function holdsUpTopic({ destination, topics = [] }: LinkRefusal, topic: string): boolean {
  return destination === topic || topics.some((one) => DestinationPattern.parse(one)?.covers(topic) === true);
}

/** Describes the messages that stay here because a linked broker refuses them. */
export function describeRefusal({ link, broker, destination, addressee, topics = [destination] }: LinkRefusal): {
  reason: string;
  remedy: string;
} {
  // `addressee` is the broker for which a topic's messages are meant, and empty for a queue.
  const isInTransit = addressee !== '' && addressee !== broker;
  const whose = isInTransit ? ` for broker ${addressee}` : '';
  const full = isInTransit ? plainName(forwardQueueName(destination, addressee)) : destination;
  const named = topics.slice(0, namedTopicsMax).join(', ');
  const more = topics.length > namedTopicsMax ? ` and ${topics.length - namedTopicsMax} more` : '';
  return {
    reason: `broker ${broker} refuses messages of ${named}${more}${whose}, which link ${link} sends: they stay here`,
    remedy: `the queue or the storage there is probably full: check it on that broker with \`lockstep explain ${full}\`. The link tries again by itself`,
  };
}

/** Describes a backlog with `isReplaced`. */
export function describeReplaced({ broker, messages, bytes }: RemoteBacklog): { reason: string; remedy: string } {
  return {
    reason: `broker ${broker} has connected as an unrelated cluster, without its former data. It gets new messages, and ${formatQuantity(messages, 'message')} (${formatByteCount(bytes)}) for its former subscribers ${messages === 1 ? 'is' : 'are'} kept`,
    remedy: `start that broker with its former data directory, or restore its backup, and it gets them. If its data is lost for good, \`lockstep links hand-over ${broker}\` gives its new durable subscriptions and queues the messages of their topics. Delete the rest with \`lockstep links discard ${broker}\``,
  };
}

export type DiscardOutcome =
  | { readonly done: true; readonly messages: number }
  | { readonly done: false; readonly why: 'not-found' | 'refused' | 'outdated' | 'no-leader'; readonly reason: string };

/** `topics`: the number of topics and patterns whose kept messages are on their way. */
export type HandOverOutcome = { readonly done: true; readonly topics: number } | Extract<LinkOutcome, { done: false }>;
