import { readMessage } from '@lockstep/core';
import type { EndedSubscriptions, LinkOverflow, OversizedMessages, RemoteBacklog } from '@lockstep/core';
import { isTopic, runInTurns } from '@lockstep/kernel';

import { countBacklogs } from './backlog-counts.ts';
import { formatQuantity } from '../explain/wording.ts';
import type { LinkedNode } from './link-listener.ts';
import { noForwardQueues } from './link-views.ts';
import type { DiscardOutcome, HandOverOutcome, RemoteBacklogView } from './link-views.ts';
import type { NodeLinks } from './node-links.ts';
import type { LogPosition } from '@lockstep/kernel';

const noLeader: DiscardOutcome = {
  done: false,
  why: 'no-leader',
  reason: 'no master that can delete these messages has answered: check the master with `lockstep status`',
};

const notStarted: DiscardOutcome = { done: false, why: 'refused', reason: noForwardQueues };

/**
 * Shows and deletes *backlogs*: the messages that this broker keeps for other brokers that can't be reached. Operators
 * may ask any node. Each public command sends a request to the master, where the private method of the same name
 * answers it.
 *
 * A broker that has returned without its data is *replaced*. Its backlog stays until an operator *hands it over* to the
 * new cluster, or discards it.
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

  /** The backlogs as this node knows them. Only the master knows any. */
  get local(): readonly RemoteBacklog[] {
    return this.#links.awayBacklogs;
  }

  /** The messages of topics that are too large to reach other brokers. Only the master knows any. */
  get oversized(): readonly OversizedMessages[] {
    return this.#links.oversized;
  }

  /**
   * The brokers whose durable subscriptions have lately ended with their data. Empty unless this node is the master.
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
   * Deletes the topic messages that are kept for a broker, unless they exceed `messagesMax`, and ends its
   * subscriptions.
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

  /** Returns when the oldest message for that broker was sent; null: none waits, or it can't be read. */
  async #readFirstTime(broker: string): Promise<number | null> {
    const { log, broker: local } = this.#node;
    const queues = local.master?.links?.forwards.queues().filter((one) => one.broker === broker) ?? [];
    if (queues.length === 0) return null;
    const position = Math.min(...queues.map(({ firstPosition }) => firstPosition)) as LogPosition;
    const [record] = await log.readPayloads([position]);
    if (!(record instanceof Uint8Array)) return null;
    return readMessage(record, { position, destination: '', deadLetter: null }).timestampMs;
  }

  #handOver(broker: string): HandOverOutcome {
    if (!this.local.some((backlog) => backlog.broker === broker && backlog.isReplaced === true)) {
      const reason = `nothing is kept from a broker ${broker.slice(0, 200)} that has connected without its former data: \`lockstep links\` lists these brokers`;
      return { done: false, why: 'not-found', reason };
    }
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
