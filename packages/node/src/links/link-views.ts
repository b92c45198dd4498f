/*
 * What operators see of links, and the results of their commands. A message is *bound* to a link while it waits for the
 * other broker's answer. A *backlog* is what this broker keeps for one that can't be reached.
 */
import type { HandOverDone, LinkDone } from '@lockstep/api';
import { DestinationPattern } from '@lockstep/core';
import type { LinkRefusal, RemoteBacklog } from '@lockstep/federation';
import { defaultHost, forwardQueueName, hostOption, plainName } from '@lockstep/kernel';

import { formatByteCount, formatQuantity } from '../explain/wording.ts';

/** `release` returns the bound messages of a link that is down to their queues. */
export type LinkCommandRequest = { readonly type: 'pause' | 'resume' | 'release'; readonly link: string };

/** `unknown`: the change was not committed in time, and may still take effect. */
export type LinkOutcome =
  | LinkDone
  | { readonly done: false; readonly why: 'not-found' | 'refused' | 'no-leader' | 'unknown'; readonly reason: string };

/** Why nothing can be deleted before the master has opened its first link. */
export const noForwardQueues = 'this broker has no links, or is still starting them: try again';

/** A refusal can hold up all topics of a full queue. Its description names this many of them. */
const namedTopicsMax = 3;

/** Whether the refusal holds up the messages of the topic. */
export function holdsUpTopic({ destination, topics = [] }: LinkRefusal, topic: string): boolean {
  return destination === topic || topics.some((one) => DestinationPattern.parse(one)?.covers(topic) === true);
}

/**
 * Describes the messages that stay here because a linked broker refuses them. `broker` is the neighbour that refuses
 * them. `addressee` is the broker for which a topic's messages are meant, and is empty for a queue's messages.
 *
 * For example, Paris refuses messages for Lyon. Paris would keep them in /forward/lyon, its *forward queue* for Lyon,
 * so that queue is the full one.
 */
export function describeRefusal({ link, broker, destination, addressee, topics = [destination] }: LinkRefusal): {
  reason: string;
  remedy: string;
} {
  const hasAddressee = addressee !== '';
  const isInTransit = hasAddressee && addressee !== broker;
  const forAddressee = isInTransit ? ` for broker ${addressee}` : '';
  const fullQueue = isInTransit ? plainName(forwardQueueName(destination, addressee)) : destination;
  const named = topics.slice(0, namedTopicsMax).join(', ');
  const more = topics.length > namedTopicsMax ? ` and ${topics.length - namedTopicsMax} more` : '';
  return {
    reason: `broker ${broker} refuses messages of ${named}${more}${forAddressee}, which link ${link} sends: they stay here`,
    remedy: `the queue or the storage there is probably full: check it on that broker with \`lockstep explain ${fullQueue}\`. The link tries again by itself`,
  };
}

/** A linked broker. Its id counts only in the virtual host of its link; `localHost` absent: the default one. */
export type BrokerInHost = Pick<RemoteBacklog, 'broker' | 'localHost'>;

/** Returns a text such as `broker lyon of virtual host shop`. */
export function describeBroker({ broker, localHost = defaultHost }: BrokerInHost): string {
  return localHost === defaultHost ? `broker ${broker}` : `broker ${broker} of virtual host ${localHost}`;
}

/** Names the broker for `lockstep links discard` and `hand-over`, such as `lyon --host shop`. */
export function brokerArguments({ broker, localHost = defaultHost }: BrokerInHost): string {
  return broker + hostOption(localHost);
}

/**
 * The subject of an operator's command for a backlog. A bare id means the default host, and only nodes of 0.11.0 send
 * one. `messagesMax`: the operator has confirmed the loss of this many messages.
 */
export type BacklogTarget = string | { readonly broker: string; readonly host: string; readonly messagesMax?: number };

/** Describes a backlog with `isReplaced`: its broker is connected again, but without its former data. */
export function describeReplaced(backlog: RemoteBacklog): { reason: string; remedy: string } {
  const { messages, bytes } = backlog;
  const broker = brokerArguments(backlog);
  return {
    reason: `${describeBroker(backlog)} has connected as an unrelated cluster, without its former data. It gets new messages, and ${formatQuantity(messages, 'message')} (${formatByteCount(bytes)}) for its former subscribers ${messages === 1 ? 'is' : 'are'} kept`,
    remedy: `start that broker with its former data directory, or restore its backup, and it gets them. If its data is lost for good, \`lockstep links hand-over ${broker}\` gives its new durable subscriptions and queues the messages of their topics. Delete the rest with \`lockstep links discard ${broker}\``,
  };
}

/** `outdated`: more messages wait than the operator has confirmed, so none was deleted. */
export type DiscardOutcome =
  | { readonly done: true; readonly messages: number }
  | { readonly done: false; readonly why: 'not-found' | 'refused' | 'outdated' | 'no-leader'; readonly reason: string };

export type HandOverOutcome = HandOverDone | Extract<LinkOutcome, { done: false }>;
