import type { Broker, RemoteBacklog } from '@lockstep/core';
import { bareName, isForwardQueue } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import type { NodeLinks } from './node-links.ts';

/** `messages` and `bytes` count topic messages, and `queueMessages` those of queues. */
type Backlog = { -readonly [Key in keyof RemoteBacklog]: RemoteBacklog[Key] } & { queueMessages?: number };

type Links = Pick<NodeLinks, 'awayBacklogs' | 'details' | 'lostDemand' | 'remoteDemand'>;

/** The cost of the search for a queue's consumers, in the units of `Steps`. */
const queueCost = 20;

/**
 * On the master, counts all that waits for each broker that can't be reached. It yields the cost of each step, so that
 * the caller can spread the work over turns. Messages wait in three places:
 *
 * 1. Topic messages are in the broker's *forward queues* (`awayBacklogs`).
 * 2. Messages of topics and queues are *bound* to a link that is down: they have left their queue, and lack an answer.
 * 3. Messages are in a queue whose only consumers were at that broker.
 */
export function* countBacklogs(
  { replica, status, master }: Pick<Broker, 'replica' | 'status' | 'master'>,
  links: Links,
): Steps<readonly Backlog[]> {
  const backlogs = new Map<string, Backlog>(links.awayBacklogs.map((one) => [one.broker, { ...one }]));
  const downLinks = new Set(links.details.filter(({ state }) => state !== 'open').map(({ name }) => name));
  if (backlogs.size + downLinks.size === 0) return [];
  const addQueueMessages = (broker: string, messages: number): void => {
    const backlog = backlogs.get(broker) ?? { broker, durableSubscriptions: 0, messages: 0, bytes: 0 };
    backlog.queueMessages = (backlog.queueMessages ?? 0) + messages;
    backlogs.set(broker, backlog);
  };
  const inTransfer = [...replica.state.links.describeBound()].flatMap(([queue, bound]) =>
    bound.filter(({ link }) => downLinks.has(link)).map((one) => ({ ...one, queue })),
  );
  for (const { queue, messages, bytes } of inTransfer) {
    const backlog = isForwardQueue(queue) ? backlogs.get(bareName(queue)) : undefined;
    if (backlog === undefined) continue;
    backlog.messages += messages;
    backlog.bytes += bytes;
  }
  for (const { queue, broker, messages } of inTransfer) if (!isForwardQueue(queue)) addQueueMessages(broker, messages);
  // A replaced broker has a backlog although it is connected, as a new cluster without its former data.
  const isAway = ({ link, broker }: { readonly link: string; readonly broker: string }): boolean =>
    downLinks.has(link) || (backlogs.has(broker) && backlogs.get(broker)!.isReplaced !== true);
  for (const { name, messages } of status.eachSize()) {
    yield messages === 0 ? 1 : queueCost;
    if (messages === 0) continue;
    const formerConsumers = links.lostDemand(name).filter(isAway);
    const brokers = formerConsumers.map(({ broker }) => broker);
    if (brokers.length === 0 || links.remoteDemand(name).length > 0) continue;
    if (master?.dispatcher.countConsumers(name).consumers !== 0) continue;
    for (const broker of new Set(brokers)) addQueueMessages(broker, messages);
  }
  return [...backlogs.values()];
}
