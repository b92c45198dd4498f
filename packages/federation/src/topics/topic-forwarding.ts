import { hasWildcard } from '@lockstep/core';
import type { ForwardedMessage, ForwardQueue, MasterForwards } from '@lockstep/core';
import { hostOf, isNamedTopic } from '@lockstep/kernel';

import { isPresence, isTopicDemand } from '../demand/demand-route.ts';
import type { DemandChange } from '../demand/network-demand.ts';
import type { LinkContext } from '../link-context.ts';
import type { Link } from '../protocol/link.ts';
import { forwardQueueIn } from '../routing/replaced-brokers.ts';
import { LinkForwarder } from './link-forwarder.ts';
import { OversizedForwards } from './oversized-forwards.ts';

/** Interval in milliseconds between attempts while the log accepts no proposals. */
export const retryMs = 100;

type AnyLink = Link<ForwardedMessage>;

/**
 * Sends stored topic messages to other brokers. They wait in *forward queues*, one for each broker that wants them.
 * Each link has a `LinkForwarder`, which chooses its messages. This class tells the forwarders which queues to read.
 *
 * A forwarder skips the topics that can't take its link, and does not look at them again by itself. This class
 * therefore reports every event that could let such a topic go: a route, a link or a filter has changed, the pause
 * after a refusal has ended, or a message is back in its queue.
 *
 * In each *turn*, one pass of the master's event loop, the caller calls `beginTurn`, and then `forward` for each link.
 */
export class TopicForwarding {
  readonly oversized: OversizedForwards;
  readonly #context: LinkContext;
  readonly #forwards: MasterForwards;
  readonly #forwarders = new Map<AnyLink, LinkForwarder>();
  /** The forward queues that have messages in this turn, by name. */
  #queues: ReadonlyMap<string, ForwardQueue> = new Map();
  /**
   * The forwarders that may have a cursor in each of `#queues`. A hub has many links, but few of them read the same
   * queue, and an event must visit only those.
   */
  readonly #readers = new Map<string, Set<LinkForwarder>>();
  /** The queues that each link may read in this turn, by the link's name. */
  readonly #queuesByLink = new Map<string, ForwardQueue[]>();
  /** What `#takeNetworkChange` saw last: the sending links, and the version of the map of all brokers' links. */
  #network = { sending: [] as readonly AnyLink[], networkLinksVersion: 0 };
  #nowMs = 0;
  #dueMs = Infinity;

  constructor(context: LinkContext) {
    this.#context = context;
    this.#forwards = context.local.forwards;
    this.oversized = new OversizedForwards(this.#forwards);
  }

  /** When a turn is due even if nothing happens; Infinity: never. */
  get nextMs(): number {
    return Math.min(this.#dueMs, this.oversized.dueMs);
  }

  /**
   * A *route* says over which link a broker wants a destination. After a change, skipped messages may be able to go.
   */
  handleDemandChanges(changes: readonly DemandChange[]): void {
    if (this.#queues.size === 0) return;
    for (const { broker, destination } of changes) {
      if (!isTopicDemand(destination) && !isPresence(destination)) continue;
      // Other routes can affect all topics: those for a pattern, for temporary destinations, or for the broker itself.
      const isOneTopic = isNamedTopic(destination) && !hasWildcard(destination);
      const topic = isOneTopic ? destination : null;
      this.reconsider(forwardQueueIn(hostOf(destination), broker), topic);
    }
  }

  /** Makes the links return to the queue's messages of that topic that they have skipped; null: of all topics. */
  reconsider(queue: string, topic: string | null): void {
    for (const forwarder of this.#readers.get(queue) ?? []) forwarder.reconsider(queue, topic);
  }

  handleLinkRemoved(link: AnyLink): void {
    const forwarder = this.#forwarders.get(link);
    if (forwarder === undefined) return;
    this.#forwarders.delete(link);
    for (const readers of this.#readers.values()) readers.delete(forwarder);
  }

  beginTurn(): void {
    const { local, links } = this.#context;
    this.#nowMs = local.now();
    this.#dueMs = Infinity;
    const queues = this.#forwards.queues();
    if (queues.length > 0 || this.#queues.size > 0) this.#setQueues(queues);

    // The receiver has refused these destinations for the broker `addressee`, and their pause has ended.
    for (const link of links.values())
      for (const { destination, addressee } of link.takeReleasedLanes())
        this.#forwarders.get(link)?.reconsider(forwardQueueIn(link.filter.host, addressee), destination);
    for (const { queue, position } of this.oversized.takeDue(this.#nowMs)) this.#handleReturn(queue, position, false);
    for (const { queue, position, isOversized } of this.#forwards.takeReturned())
      this.#handleReturn(queue, position, isOversized);
  }

  /**
   * Lets the link take messages: see `LinkForwarder.forward`. Returns the log position before which no message waits
   * for the link any more. That is Infinity if nothing waits or the link does not send. If the log accepts no entry
   * now, any message may still wait, so the result is 0.
   */
  forward(link: AnyLink, keepsLogOrder: boolean): number {
    if (this.#queues.size === 0 || !link.isSending) return Infinity;
    const forwarder = this.#forwarders.getOrInsertComputed(
      link,
      () => new LinkForwarder(this.#context, link, this.oversized),
    );
    const queues = (this.#queuesByLink.get(link.name) ?? []).filter(({ host }) => host === link.filter.host);
    for (const { name } of queues) this.#readers.getOrInsertComputed(name, () => new Set()).add(forwarder);
    const firstWaitingPosition = forwarder.forward(queues, keepsLogOrder, this.#nowMs);
    this.#dueMs = Math.min(this.#dueMs, forwarder.dueMs);
    if (firstWaitingPosition !== null) return firstWaitingPosition;

    // The log accepts nothing now. After a pause, all links begin again with the first messages.
    for (const queue of this.#readers.keys()) this.#dropCursors(queue);
    this.#dueMs = Math.min(this.#dueMs, this.#nowMs + retryMs);
    return 0;
  }

  #setQueues(queues: readonly ForwardQueue[]): void {
    this.#queues = new Map(queues.map((queue) => [queue.name, queue]));
    const hasOtherRoutes = this.#takeNetworkChange();
    for (const queue of this.#readers.keys()) {
      if (!this.#queues.has(queue)) this.#dropCursors(queue);
      else if (hasOtherRoutes) this.reconsider(queue, null);
    }
    this.#queuesByLink.clear();
    for (const queue of queues.filter(({ isPaused }) => !isPaused))
      for (const link of this.#linksTo(queue)) this.#queuesByLink.getOrInsertComputed(link, () => []).push(queue);
  }

  #dropCursors(queue: string): void {
    for (const forwarder of this.#readers.get(queue)!) forwarder.dropCursor(queue);
    this.#readers.delete(queue);
  }

  /** Whether other links are sending than at the last call, or a link anywhere in the network has changed. */
  #takeNetworkChange(): boolean {
    const before = this.#network;
    const sending = [...this.#context.links.values()].filter((link) => link.isSending);
    const networkLinksVersion = this.#forwards.networkLinks.version;
    this.#network = { sending, networkLinksVersion };
    const hasSameLinks = sending.length === before.sending.length && sending.every((l, i) => l === before.sending[i]);
    return !hasSameLinks || networkLinksVersion !== before.networkLinksVersion;
  }

  /**
   * The links that can carry messages to the queue's broker. Normally these are the links with a route to it. If links
   * have filters, a detour may be needed, so every link counts that leads there on the map (`NetworkLinks`). A detour
   * can lack a route, because a neighbour announces none if its own best route leads back through this broker.
   */
  #linksTo({ broker, host }: ForwardQueue): Iterable<string> {
    const { demand } = this.#context;
    const { networkLinks } = this.#forwards;
    const mayNeedDetour = networkLinks.hasFilters(host) && demand.isReached(host, broker);
    if (!mayNeedDetour) return demand.linksTo(broker);
    return new Set([...demand.linksTo(broker), ...networkLinks.allLinksTo(broker, host)]);
  }

  /** A message is back in its queue, or is due for another attempt. It may have left the queue since. */
  #handleReturn(name: string, position: number, isOversized: boolean): void {
    const message = this.#forwards.next(name, position);
    if (message?.position !== position) return;
    const queue = this.#queues.get(name)!;
    if (isOversized) this.oversized.add(queue, message, this.#nowMs);
    else for (const forwarder of this.#readers.get(name) ?? []) forwarder.returnTo(queue, message);
  }
}
