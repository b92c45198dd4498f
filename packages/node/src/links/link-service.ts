import { featureLevels, isIncomingLink } from '@lockstep/core';
import type { LinkDetails, LinkRefusal } from '@lockstep/core';
import { defaultHost, withoutCredentials } from '@lockstep/kernel';

import type { LinkConnector } from './link-connector.ts';
import type { LinkedNode } from './link-listener.ts';
import { describeObstacle } from './link-obstacle.ts';
import type { LinkObstacle } from './link-obstacle.ts';
import type { LinkSettings } from './link-settings.ts';
import type { LinkCommandRequest, LinkOutcome, LinkView } from './link-views.ts';
import type { NodeLinks } from './node-links.ts';

const noLeader: LinkOutcome = { done: false, why: 'no-leader', reason: 'no master has answered; try again' };
const forgottenPause = `a restart resumes the link, because the broker stores pauses only from feature level ${featureLevels.pausedLinks} on: pause it again after the upgrade`;

/**
 * Lets operators inspect and control links at any node. The master answers.
 *
 * They can pause and resume a link, and *release* one that is down: the messages that wait for its answer then return
 * to their queues.
 *
 * A pause is an entry of the log. While some member is too old for that entry, which the log's *feature level* shows,
 * each member keeps the pause in its memory instead.
 */
export class LinkService {
  readonly #node: LinkedNode;
  readonly #links: NodeLinks;
  readonly #connector: LinkConnector;

  constructor(node: LinkedNode, links: NodeLinks, connector: LinkConnector) {
    this.#node = node;
    this.#links = links;
    this.#connector = connector;
    node.requests.listLinks.serve(() => this.#withFurtherLinks());
    node.requests.commandLink.serve((order) => this.#executeAsMaster(order));
    node.requests.noteLinkCommand.serve((order) => this.#applyPause(order));
  }

  /** The links as this node knows them. Only the master has any. */
  get local(): readonly LinkView[] {
    const links = this.#links;
    return links.details.map((ofLink): LinkView => {
      const localHost = links.hostOf(ofLink.name);
      const details = localHost === defaultHost ? ofLink : { ...ofLink, localHost };
      const settings = links.settingsOf(details.name);
      if (settings !== undefined) {
        const { uri, duplex, drains } = settings;
        const obstacles = links.obstacles
          .filter(({ link }) => link === details.name)
          .map((obstacle) => {
            const { reason, remedy } = describeObstacle(obstacle);
            return { destination: obstacle.destination, reason, remedy };
          });
        return {
          ...({ ...details, configured: 'here', uri: withoutSecrets(uri), duplex } as const),
          ...(drains.length === 0 ? {} : { drained: this.#connector.drainProgress(settings) }),
          ...(obstacles.length === 0 ? {} : { obstacles }),
        };
      }
      return { ...details, configured: isIncomingLink(details.name) ? 'there' : 'nowhere', uri: null, duplex: null };
    });
  }

  /** Destinations whose messages linked brokers refuse, as the master knows them. */
  get refusals(): readonly LinkRefusal[] {
    return this.#links.refusals;
  }

  /** Why links to other products leave messages where they are, as the master knows it. */
  get obstacles(): readonly LinkObstacle[] {
    return this.#links.obstacles;
  }

  /** Like `local`, without the configuration. */
  get details(): readonly LinkDetails[] {
    return this.#links.details;
  }

  /** Applies the links of a new configuration to this node. */
  reload(settings: readonly LinkSettings[]): void {
    this.#links.reload(settings);
  }

  /** null: no master has answered. */
  async list(): Promise<readonly LinkView[] | null> {
    return (await this.#node.requests.listLinks.ask()).reply ?? null;
  }

  async execute(order: LinkCommandRequest): Promise<LinkOutcome> {
    const { options, log, requests } = this.#node;
    const outcome = (await requests.commandLink.ask(order)).reply ?? noLeader;
    if (!outcome.done || order.type === 'release') return outcome;
    const isStored = log.level >= featureLevels.pausedLinks;
    if (isStored && order.type === 'pause') return outcome;
    // Without the log, every member must be told, because any member may become the master. A pause can be older than
    // the feature level, so its end is always told.
    const others = log.status.members.filter(({ id, alive }) => id !== options.node && alive);
    await Promise.all(others.map(({ id }) => requests.noteLinkCommand.ask(id, order)));
    this.#applyPause(order);
    return order.type === 'pause' ? { done: true, warning: forgottenPause } : outcome;
  }

  #withFurtherLinks(): readonly LinkView[] {
    const { furtherLinks } = this.#links;
    return this.local.map((link) => {
      const further = furtherLinks.get(link.name) ?? [];
      return further.length === 0 ? link : { ...link, further };
    });
  }

  async #executeAsMaster(order: LinkCommandRequest): Promise<LinkOutcome> {
    const { type, link } = order;
    const known = this.local.find(({ name }) => name === link);
    // A paused link may have left the list, and would be paused again when it returns.
    if (type === 'resume' && this.#node.broker.replica.state.links.paused.has(link)) return this.#changePause(order);
    if (known === undefined) {
      const names = this.local.map(({ name }) => name);
      const hint = names.length === 0 ? 'this broker has no links' : `the links are: ${names.join(', ')}`;
      return { done: false, why: 'not-found', reason: `there is no link ${link.slice(0, 200)}; ${hint}` };
    }
    if (type !== 'release') return this.#changePause(order);
    if (known.state === 'open') {
      const reason = `link ${link} is up and sends the messages that are bound to it, so there is nothing to release`;
      return { done: false, why: 'refused', reason };
    }
    if (this.#links.release(link)) return { done: true };
    return { done: false, why: 'refused', reason: 'the log accepts no entries now; try again' };
  }

  async #changePause(order: LinkCommandRequest): Promise<LinkOutcome> {
    const { log, work } = this.#node;
    if (log.level < featureLevels.pausedLinks) return this.#applyPause(order);
    const result = await work.proposeAndWait((admin) => admin.pauseLink(order.link, order.type === 'pause'));
    if (typeof result !== 'number') {
      const reason = 'the change was not committed in time and may still take effect: check the link and try again';
      return { done: false, why: 'unknown', reason };
    }
    // The state replaces a pause from before the feature level. The link takes its new state at once.
    this.#links.pauseInMemory(order.link, false);
    return { done: true };
  }

  #applyPause({ type, link }: LinkCommandRequest): LinkOutcome {
    if (type !== 'release') this.#links.pauseInMemory(link, type === 'pause');
    return { done: true };
  }
}

function withoutSecrets(uri: string): string {
  return withoutCredentials(uri).replaceAll('…@', '');
}
