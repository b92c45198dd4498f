import type { Broker } from '@lockstep/core';
import { emptyBacklog, forwardQueueIn } from '@lockstep/federation';
import type { RemoteBacklog } from '@lockstep/federation';
import { defaultHost, hostOf, isDefaultDeadLetterQueue, isForwardQueue, isNamedQueue } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import type { NodeLinks } from './node-links.ts';

/**
 * All that waits for one broker. `messages` and `bytes` count topic messages. `queueMessages` counts the messages of
 * queues that are known to wait for the broker, and `unclaimedMessages` those that may wait for it.
 */
type Backlog = { -readonly [Key in keyof RemoteBacklog]: RemoteBacklog[Key] } & Partial<Record<QueueCount, number>>;
type QueueCount = 'queueMessages' | 'unclaimedMessages';

type Links = Pick<NodeLinks, 'awayBacklogs' | 'details' | 'lostDemand' | 'remoteDemand' | 'hostOf' | 'hasConnected'>;

/** The search for a queue's consumers takes about as long as skipping this many empty queues. */
const queueCost = 20;

/**
 * Counts, by queue and link, the messages that are *bound* to a link that is down: they have left their queue, and lack
 * the other broker's answer.
 */
function findBound(
  { replica }: Pick<Broker, 'replica'>,
  downLinks: ReadonlySet<string>,
): readonly { queue: string; broker: string; messages: number; bytes: number }[] {
  if (downLinks.size === 0) return [];
  return [...replica.state.links.describeBound()].flatMap(([queue, bound]) =>
    bound.filter(({ link }) => downLinks.has(link)).map((one) => ({ ...one, queue })),
  );
}

function findDownLinks({ details }: Links): ReadonlySet<string> {
  return new Set(details.filter(({ state }) => state !== 'open').map(({ name }) => name));
}

/**
 * On the master, counts the topic messages for each broker that can't be reached, including the bound ones. The keys of
 * the result are the names of the *forward queues*, in which topic messages wait for one broker each.
 */
export function countTopicBacklogs(local: Pick<Broker, 'replica'>, links: Links): Map<string, Backlog> {
  const backlogs = new Map<string, Backlog>();
  for (const one of links.awayBacklogs)
    backlogs.set(forwardQueueIn(one.localHost ?? defaultHost, one.broker), { ...one });
  // The `queue` of a bound topic message is its forward queue. Messages of other queues match no key.
  for (const { queue, messages, bytes } of findBound(local, findDownLinks(links))) {
    const backlog = backlogs.get(queue);
    if (backlog === undefined) continue;
    backlog.messages += messages;
    backlog.bytes += bytes;
  }
  return backlogs;
}

/**
 * On the master, counts all that waits for each broker that can't be reached. It yields the cost of each step, so that
 * the caller can spread the work over turns. Messages wait in three places:
 *
 * 1. Topic messages are in the broker's forward queues (`awayBacklogs`).
 * 2. Messages of topics and queues are bound to a link that is down.
 * 3. Messages are in a queue whose only consumers were at that broker. If several brokers had consumers, the
 *    messages count for the nearest one.
 *
 * A master knows only the consumers that it has seen itself. For a link that has been down since it became master, it
 * counts the queues without any consumer as *unclaimed*: they may wait for that link.
 */
export function* countBacklogs(
  local: Pick<Broker, 'replica' | 'status' | 'master'>,
  links: Links,
): Steps<readonly Backlog[]> {
  const { status, master } = local;
  const backlogs = countTopicBacklogs(local, links);
  const downLinks = findDownLinks(links);
  if (backlogs.size + downLinks.size === 0) return [];
  const addQueueMessages = (queue: string, broker: string, messages: number, field: QueueCount): void => {
    const key = forwardQueueIn(hostOf(queue), broker);
    const backlog: Backlog = backlogs.get(key) ?? emptyBacklog(broker, hostOf(queue));
    backlog[field] = (backlog[field] ?? 0) + messages;
    backlogs.set(key, backlog);
  };
  for (const { queue, broker, messages } of findBound(local, downLinks))
    if (!isForwardQueue(queue)) addQueueMessages(queue, broker, messages, 'queueMessages');
  // A broker is away if its link is down, or if it has a backlog. The exception is a backlog with `isReplaced`: that
  // broker is connected, as a new cluster without its former data.
  const isAway = (queue: string, link: string, broker: string): boolean => {
    const backlog = backlogs.get(forwardQueueIn(hostOf(queue), broker));
    return downLinks.has(link) || (backlog !== undefined && backlog.isReplaced !== true);
  };
  const neverConnected = links.details.filter(({ name }) => downLinks.has(name) && !links.hasConnected(name));
  const lacksConsumers = (queue: string): boolean =>
    links.remoteDemand(queue).length === 0 && master?.dispatcher.countConsumers(queue).consumers === 0;

  for (const { name: queue, messages, isStream } of status.eachSize()) {
    yield messages === 0 ? 1 : queueCost;
    if (messages === 0) continue;
    // `lostDemand` lists the brokers that have had consumers of the queue.
    const formerConsumers = links.lostDemand(queue).filter(({ link, broker }) => isAway(queue, link, broker));
    const [nearest] = formerConsumers.toSorted((one, other) => one.over.length - other.over.length);
    if (nearest !== undefined) {
      if (lacksConsumers(queue)) addQueueMessages(queue, nearest.broker, messages, 'queueMessages');
      continue;
    }
    const isWorkQueue = isNamedQueue(queue) && !isStream && !isDefaultDeadLetterQueue(queue);
    const isUnclaimed = neverConnected.length > 0 && isWorkQueue && lacksConsumers(queue);
    if (!isUnclaimed) continue;
    for (const link of neverConnected.filter(({ name }) => links.hostOf(name) === hostOf(queue)))
      addQueueMessages(queue, link.peer ?? link.name, messages, 'unclaimedMessages');
  }
  return [...backlogs.values()];
}
