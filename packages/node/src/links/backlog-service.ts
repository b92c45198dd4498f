import type { RemoteBacklogView } from '@lockstep/api';
import { readMessage } from '@lockstep/core';
import type { EndedSubscriptions, LinkOverflow, OversizedMessages, RemoteBacklog } from '@lockstep/core';
import { isTopic, runInTurns } from '@lockstep/kernel';

import { countBacklogs } from './backlog-counts.ts';
import { formatQuantity } from '../explain/wording.ts';
import type { LinkedNode } from './link-listener.ts';
import { noForwardQueues } from './link-views.ts';
import type { DiscardOutcome, HandOverOutcome } from './link-views.ts';
import type { NodeLinks } from './node-links.ts';
import type { LogPosition } from '@lockstep/kernel';

const noLeader: DiscardOutcome = {
  done: false,
  why: 'no-leader',
  reason: 'no master that can delete these messages has answered: check the master with `lockstep status`',
};

/** The answer while the log lacks the entry that the master writes when its links first open (`hasForwardQueues`). */
const notStarted: DiscardOutcome = { done: false, why: 'refused', reason: noForwardQueues };

/**
 * Shows and deletes *backlogs*: the messages that this broker keeps for other brokers that can't be reached. Operators
 * may ask any node. Each public command sends a request to the master, where a private method answers it.
 *
 * A broker that has returned without its data is *replaced*. Its backlog stays until an operator *hands it over* to the
 * new cluster, or discards it.
 *
 * `broker` is always the other broker's id. `requests.X.ask` sends a request to the master, and has no `reply` if none
 * answers. `requests.X.serve` sets the function that answers there. A topic's messages for another broker wait in its
 * *forward queues*. A queue's messages wait in that queue, or for the answer of a link that is down.
 */
export class BacklogService {
  readonly #node: LinkedNode;
  readonly #links: NodeLinks;

  constructor(node: LinkedNode, links: NodeLinks) {
    this.#node = node;
    this.#links = links;
    node.requests.listBacklogs.serve(() => this.#views());
    node.requests.discardBacklog.serve((broker) => this.#discard(broker));
    node.requests.handOverBacklog.serve((broker) => this.#handOver(broker));
    node.requests.discardOversized.serve((broker) => this.#discardOversized(broker));
  }

  /** The backlogs as this node knows them. Only the master knows any. They count only topic messages. */
  get local(): readonly RemoteBacklog[] {
    return this.#links.awayBacklogs;
  }

  /** The messages of topics that are too large to reach other brokers. Only the master knows any. */
  get oversized(): readonly OversizedMessages[] {
    return this.#links.oversized;
  }

  /**
   * The brokers that have lately started without their data, so that their durable subscriptions have ended. Empty
   * unless this node is the master.
   */
  get endedSubscriptions(): readonly EndedSubscriptions[] {
    return this.#links.endedSubscriptions;
  }

  /** The full queues that have lately missed topic messages from links. Empty unless this node is the master. */
  get overflows(): readonly LinkOverflow[] {
    return this.#links.overflows;
  }

  /** null: no master has answered. */
  async list(): Promise<readonly RemoteBacklogView[] | null> {
    return (await this.#node.requests.listBacklogs.ask()).reply ?? null;
  }

  /**
   * Deletes the topic messages that are kept for a broker, and ends its subscriptions. `messagesMax` is the number that
   * the operator has confirmed: if more wait, nothing is deleted. The check and the deletion are two requests, so
   * messages that arrive between them are deleted too.
   */
  async discard(broker: string, messagesMax?: number): Promise<DiscardOutcome> {
    const backlogs = messagesMax === undefined ? [] : await this.list();
    if (backlogs === null) return noLeader;
    const messages = backlogs.find((one) => one.broker === broker)?.messages ?? 0;
    if (messages > (messagesMax ?? Infinity)) {
      const reason = `nothing was deleted, because broker ${broker} would lose ${formatQuantity(messages, 'message')}, and not ${messagesMax}: confirm again`;
      return { done: false, why: 'outdated', reason };
    }
    return (await this.#node.requests.discardBacklog.ask(broker)).reply ?? noLeader;
  }

  /** Gives a broker that has lost its data the kept messages that it durably wants now. */
  async handOver(broker: string): Promise<HandOverOutcome> {
    const reason = 'no master that can hand messages over has answered: check the master with `lockstep status`';
    const { reply } = await this.#node.requests.handOverBacklog.ask(broker);
    return reply ?? { done: false, why: 'no-leader', reason };
  }

  /** Deletes only the messages that are too large to reach the broker. */
  async discardOversized(broker: string): Promise<DiscardOutcome> {
    return (await this.#node.requests.discardOversized.ask(broker)).reply ?? noLeader;
  }

  /**
   * Counts the waiting messages of topics and queues for each broker. The work is spread over turns of the event loop.
   */
  #count(): Promise<readonly Omit<RemoteBacklogView, 'sinceMs'>[]> {
    return runInTurns(this.#node.options.clock, countBacklogs(this.#node.broker, this.#links));
  }

  async #views(): Promise<readonly RemoteBacklogView[]> {
    return Promise.all(
      (await this.#count()).map(async (backlog) => ({
        ...backlog,
        sinceMs: await this.#readFirstTime(backlog.broker),
      })),
    );
  }

  /**
   * Returns when the oldest message in that broker's forward queues was sent; null: none waits, or it can't be read.
   * The oldest message has the lowest position in the log.
   */
  async #readFirstTime(broker: string): Promise<number | null> {
    const { log, broker: local } = this.#node;
    const queues = local.master?.links?.forwards.queues().filter((one) => one.broker === broker) ?? [];
    if (queues.length === 0) return null;
    const position = Math.min(...queues.map(({ firstPosition }) => firstPosition)) as LogPosition;
    const [record] = await log.readPayloads([position]);
    if (!(record instanceof Uint8Array)) return null;
    // Only the time is needed, so the destination is left empty.
    return readMessage(record, { position, destination: '', deadLetter: null }).timestampMs;
  }

  #handOver(broker: string): HandOverOutcome {
    if (!this.local.some((backlog) => backlog.broker === broker && backlog.isReplaced === true)) {
      const reason = `nothing is kept from a broker ${broker.slice(0, 200)} that has connected without its former data: \`lockstep links\` lists these brokers`;
      return { done: false, why: 'not-found', reason };
    }
    // The number of topics and patterns that the broker wants durably, and whose kept messages it now gets.
    const topics = this.#links.handOverBacklog(broker);
    if (topics > 0) return { done: true, topics };
    const reason = `broker ${broker} wants no topic durably, so it would drop the messages: create its durable subscriptions or collecting queues first`;
    return { done: false, why: 'refused', reason };
  }

  #discardOversized(broker: string): DiscardOutcome {
    if (!this.oversized.some((one) => one.broker === broker && isTopic(one.destination))) {
      const reason = `no topic message is known to be too large for a broker ${broker.slice(0, 200)}: the alarm link-refused names these brokers`;
      return { done: false, why: 'not-found', reason };
    }
    if (!this.#node.broker.replica.hasForwardQueues) return notStarted;
    const messages = this.#links.discardOversized(broker);
    if (messages !== null) return { done: true, messages };
    return { done: false, why: 'refused', reason: 'the links are sending or deleting messages now; try again' };
  }

  /**
   * `#count` also lists brokers for which only queue messages wait. Those are not deleted, so `local` must have the
   * broker too. Nothing can be deleted before the master has started its first link (`hasForwardQueues`).
   */
  async #discard(broker: string): Promise<DiscardOutcome> {
    const found = (await this.#count()).find((backlog) => backlog.broker === broker);
    if (found === undefined || !this.local.some((backlog) => backlog.broker === broker)) {
      const reason = `nothing is kept for a broker ${broker.slice(0, 200)} that is away: \`lockstep links\` lists these brokers`;
      return { done: false, why: 'not-found', reason };
    }
    if (!this.#node.broker.replica.hasForwardQueues) return notStarted;
    if (this.#links.discardBacklog(broker)) return { done: true, messages: found.messages };
    return { done: false, why: 'refused', reason: 'the log accepts no entries now; try again' };
  }
}
