import type { RemoteBacklogView } from '@lockstep/api';
import { readMessage } from '@lockstep/core';
import type { LinkOverflow, OversizedMessages } from '@lockstep/core';
import { forwardQueueIn } from '@lockstep/federation';
import type { EndedSubscriptions, RemoteBacklog } from '@lockstep/federation';
import { defaultHost, hostOf, hostOption, isTopic, plainName, runInTurns } from '@lockstep/kernel';

import { formatQuantity } from '../explain/wording.ts';
import { countBacklogs, countTopicBacklogs } from './backlog-counts.ts';
import type { LinkedNode } from './link-listener.ts';
import { describeBroker, noForwardQueues } from './link-views.ts';
import type { BacklogTarget, BrokerInHost, DiscardOutcome, HandOverOutcome } from './link-views.ts';
import type { NodeLinks } from './node-links.ts';

const noLeader = {
  done: false,
  why: 'no-leader',
  reason: 'no master has answered: check the broker with `lockstep status`',
} as const;

/** The answer while `hasForwardQueues` is false, which it is until a master has opened its links for the first time. */
const notStarted: DiscardOutcome = { done: false, why: 'refused', reason: noForwardQueues };

/**
 * Shows and deletes *backlogs*: the messages that this broker keeps for other brokers that can't be reached. A topic's
 * messages wait in the other broker's *forward queue*. A queue's messages wait in that queue, or for the answer of a
 * link that is down.
 *
 * A broker that has returned without its data is *replaced*. Its backlog stays until an operator *hands it over* to the
 * new cluster, or discards it.
 *
 * Operators may ask any node. Each public command sends a request to the master (`ask`), and gets no `reply` if none
 * answers. On the master, a private method answers the request (`serve`). The parameter `broker` is always the other
 * broker's id, and `host` is the virtual host of the link to that broker.
 */
export class BacklogService {
  readonly #node: LinkedNode;
  readonly #links: NodeLinks;

  constructor(node: LinkedNode, links: NodeLinks) {
    this.#node = node;
    this.#links = links;
    node.requests.listBacklogs.serve(() => this.#views());
    node.requests.discardBacklog.serve((target) => this.#discard(fromTarget(target)));
    node.requests.handOverBacklog.serve((target) => this.#handOver(fromTarget(target)));
    node.requests.discardOversized.serve((target) => this.#discardOversized(fromTarget(target)));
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
   * the operator has confirmed: if more wait, nothing is deleted.
   */
  async discard(broker: string, host: string = defaultHost, messagesMax?: number): Promise<DiscardOutcome> {
    const target = { broker, host, ...(messagesMax !== undefined && { messagesMax }) };
    return (await this.#node.requests.discardBacklog.ask(target)).reply ?? noLeader;
  }

  /** Gives a broker that has lost its data the kept messages that it durably wants now. */
  async handOver(broker: string, host: string = defaultHost): Promise<HandOverOutcome> {
    return (await this.#node.requests.handOverBacklog.ask({ broker, host })).reply ?? noLeader;
  }

  /** Deletes only the messages that are too large to reach the broker. */
  async discardOversized(broker: string, host: string = defaultHost): Promise<DiscardOutcome> {
    return (await this.#node.requests.discardOversized.ask({ broker, host })).reply ?? noLeader;
  }

  /** The work of counting is spread over turns of the event loop. */
  async #views(): Promise<readonly RemoteBacklogView[]> {
    const backlogs = await runInTurns(this.#node.options.clock, countBacklogs(this.#node.broker, this.#links));
    return Promise.all(backlogs.map(async (backlog) => ({ ...backlog, sinceMs: await this.#readFirstTime(backlog) })));
  }

  /** Returns when the oldest message in that broker's forward queue was sent; null: none waits, or it can't be read. */
  async #readFirstTime({ broker, localHost = defaultHost }: BrokerInHost): Promise<number | null> {
    const { log, broker: local } = this.#node;
    const queue = local.master?.links?.forwards.queues().find((one) => one.broker === broker && one.host === localHost);
    if (queue === undefined) return null;
    const position = queue.firstPosition;
    const [record] = await log.readPayloads([position]);
    if (!(record instanceof Uint8Array)) return null;
    // Only the time is needed, so the destination is left empty.
    return readMessage(record, { position, destination: '', deadLetter: null }).timestampMs;
  }

  #handOver({ broker, host }: Target): HandOverOutcome {
    const hosts = this.#hostsOf(broker, ({ isReplaced }) => isReplaced === true);
    if (!hosts.includes(host)) {
      const remedy = adviseHosts(hosts) ?? '`lockstep links` lists these brokers';
      const reason = `nothing is kept from a ${describeGiven(broker, host)} that has connected without its former data: ${remedy}`;
      return { done: false, why: 'not-found', reason };
    }
    // The number of topics and patterns that the broker wants durably, and whose kept messages it now gets.
    const topics = this.#links.handOverBacklog(broker, host);
    if (topics > 0) return { done: true, topics, ...this.#warnOfDisplaced(forwardQueueIn(host, broker)) };
    const reason = `${describeGiven(broker, host)} wants no topic durably, so it would drop the messages: create its durable subscriptions or collecting queues first`;
    return { done: false, why: 'refused', reason };
  }

  /** A full forward queue destroys messages, and a hand-over lacks them. The warning tells the operator how many. */
  #warnOfDisplaced(queue: string): { readonly warning?: string } {
    const displaced = this.#node.broker.status.accountOf(queue)?.left.displaced ?? 0;
    if (displaced === 0) return {};
    return {
      warning: `the limit of ${plainName(queue)} has so far destroyed ${formatQuantity(displaced, 'message')} for that broker`,
    };
  }

  #discardOversized({ broker, host }: Target): DiscardOutcome {
    const ofBroker = this.oversized.filter((one) => one.broker === broker && isTopic(one.destination));
    const hosts = [...new Set(ofBroker.map(({ destination }) => hostOf(destination)))];
    if (!hosts.includes(host)) {
      const remedy = adviseHosts(hosts) ?? 'the alarm link-refused names these brokers';
      const reason = `no topic message is known to be too large for a ${describeGiven(broker, host)}: ${remedy}`;
      return { done: false, why: 'not-found', reason };
    }
    if (!this.#node.broker.replica.hasForwardQueues) return notStarted;
    const messages = this.#links.discardOversized(broker, host);
    if (messages !== null) return { done: true, messages };
    return { done: false, why: 'refused', reason: 'the links are sending or deleting messages now; try again' };
  }

  /** Counts and deletes in one turn, so that no message joins the backlog in between. */
  #discard({ broker, host, messagesMax = Infinity }: Target): DiscardOutcome {
    const backlogs = [...countTopicBacklogs(this.#node.broker, this.#links).values()];
    const found = backlogs.find((one) => one.broker === broker && (one.localHost ?? defaultHost) === host);
    if (found === undefined) {
      const remedy = adviseHosts(this.#hostsOf(broker, () => true)) ?? '`lockstep links` lists these brokers';
      const reason = `nothing is kept for a ${describeGiven(broker, host)} that is away: ${remedy}`;
      return { done: false, why: 'not-found', reason };
    }
    const { messages } = found;
    if (messages > messagesMax) {
      const reason = `nothing was deleted, because ${describeBroker(found)} would lose ${formatQuantity(messages, 'message')}, and not ${messagesMax}: confirm again`;
      return { done: false, why: 'outdated', reason };
    }
    if (!this.#node.broker.replica.hasForwardQueues) return notStarted;
    if (this.#links.discardBacklog(broker, host)) return { done: true, messages };
    return { done: false, why: 'refused', reason: 'the log accepts no entries now; try again' };
  }

  /** The virtual hosts in which a broker with this id has a backlog that `isWanted` accepts. */
  #hostsOf(broker: string, isWanted: (backlog: RemoteBacklog) => boolean): readonly string[] {
    const backlogs = this.local.filter((one) => one.broker === broker && isWanted(one));
    return backlogs.map(({ localHost = defaultHost }) => localHost);
  }
}

type Target = Exclude<BacklogTarget, string>;

/** Nodes of version 0.11.0 send only the broker's id, which means the default host. */
function fromTarget(target: BacklogTarget): Target {
  return typeof target === 'string' ? { broker: target, host: defaultHost } : target;
}

/** Like `describeBroker`, but shortens the names, because an operator's input can have any length. */
function describeGiven(broker: string, host: string): string {
  return describeBroker({ broker: broker.slice(0, 200), localHost: host.slice(0, 255) });
}

/**
 * Suggests `--host` for each of the virtual hosts in which the command would have found its broker; null if there are
 * none.
 */
function adviseHosts(hosts: readonly string[]): string | null {
  if (hosts.length === 0) return null;
  const options = hosts.map((host) => hostOption(host) || ` --host ${defaultHost}`);
  return `for the broker of that id in another virtual host, use${options.join(' or')}`;
}
