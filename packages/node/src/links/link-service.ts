import type { LinkView } from '@lockstep/api';
import { featureLevels, isIncomingLink } from '@lockstep/core';
import type { LinkDetails, LinkRefusal } from '@lockstep/core';
import { defaultHost, withoutCredentials } from '@lockstep/kernel';

import type { LinkConnector } from './link-connector.ts';
import type { LinkedNode } from './link-listener.ts';
import { describeObstacle } from './link-obstacle.ts';
import type { LinkObstacle } from './link-obstacle.ts';
import type { LinkSettings } from './link-settings.ts';
import type { LinkCommandRequest, LinkOutcome } from './link-views.ts';
import type { NodeLinks } from './node-links.ts';
import type { SubscriptionKeeper } from './subscription-keeper.ts';

const noLeader: LinkOutcome = { done: false, why: 'no-leader', reason: 'no master has answered; try again' };
const logIsBusy: LinkOutcome = { done: false, why: 'refused', reason: 'the log accepts no entries now; try again' };
const forgottenPause = `a restart resumes the link, because the broker stores pauses only from feature level ${featureLevels.pausedLinks} on: pause it again after the upgrade`;

/**
 * Lets operators inspect and control links at any node. The master answers.
 *
 * They can pause and resume a link, and *release* one that is down: the messages that wait for its answer then return
 * to their queues.
 *
 * A pause is an entry of the log. While some member is too old for that entry, which the log's *feature level* shows,
 * each member keeps the pause in its memory instead.
 *
 * `requests.X.ask` sends a request, and has no `reply` if nobody answers. `requests.X.serve` sets the function that
 * answers it. `noteLinkCommand` goes to one member, a node of this broker, and the other requests go to the master.
 */
export class LinkService {
  readonly #node: LinkedNode;
  readonly #links: NodeLinks;
  readonly #connector: LinkConnector;
  readonly #keeper: SubscriptionKeeper;

  constructor(node: LinkedNode, links: NodeLinks, connector: LinkConnector, keeper: SubscriptionKeeper) {
    this.#keeper = keeper;
    this.#node = node;
    this.#links = links;
    this.#connector = connector;
    node.requests.listLinks.serve(() => this.#withFurtherLinks());
    node.requests.commandLink.serve((order) => this.#executeAsMaster(order));
    node.requests.noteLinkCommand.serve((order) => this.#applyPause(order));
  }

  /**
   * The links as this node knows them. Only the master has any. `configured` says where a link's settings are: `here`,
   * `there` at the broker that opens it, or `nowhere` if it was removed and the log still knows it. Only a link that is
   * configured here has `drained`, the progress of the queues that it empties at another product, and `obstacles`.
   */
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

  /**
   * Has the master execute the command. That is all for a failure, a release, and a pause that the log stores. Any
   * other pause, and each resume, then also goes to the memory of every member that is alive.
   */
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

  /** Adds to each link the `further` ones: the links between other brokers behind it. */
  #withFurtherLinks(): readonly LinkView[] {
    const { furtherLinks } = this.#links;
    return this.local.map((link) => {
      const further = furtherLinks.get(link.name) ?? [];
      return further.length === 0 ? link : { ...link, further };
    });
  }

  /**
   * The cases, in order: a resume of a pause in the log, an unknown link, any other pause or resume, and a release.
   * Only a link that is not `open`, which means up, can be released. The release of a removed link also gives up its
   * durable subscriptions at another product.
   */
  async #executeAsMaster(order: LinkCommandRequest): Promise<LinkOutcome> {
    const { type, link } = order;
    const known = this.local.find(({ name }) => name === link);
    // A paused link may have left the list, and would be paused again when it returns.
    if (type === 'resume' && this.#node.broker.replica.state.links.paused.has(link)) return this.#changePause(order);
    if (type === 'release' && this.#keeper.leftBy(link).length > 0) {
      if (!(await this.#keeper.forget(link))) return logIsBusy;
      if (known === undefined) return { done: true };
    }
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
    return logIsBusy;
  }

  /** Writes the pause or its end to the log, or only to this node's memory while the feature level is too low. */
  async #changePause(order: LinkCommandRequest): Promise<LinkOutcome> {
    const { log, work } = this.#node;
    if (log.level < featureLevels.pausedLinks) return this.#applyPause(order);
    const result = await work.proposeAndWait((admin) => admin.pauseLink(order.link, order.type === 'pause'));
    // A number means that the entry is applied. Anything else describes a failure.
    if (typeof result !== 'number') {
      const reason = 'the change was not committed in time and may still take effect: check the link and try again';
      return { done: false, why: 'unknown', reason };
    }
    // The log now says whether the link is paused. So `false` is right for a pause too: it only clears an older pause
    // in this node's memory. The call also makes the link take its state from the log at once.
    this.#links.pauseInMemory(order.link, false);
    return { done: true };
  }

  /** Pauses or resumes the link in this node's memory only. */
  #applyPause({ type, link }: LinkCommandRequest): LinkOutcome {
    if (type !== 'release') this.#links.pauseInMemory(link, type === 'pause');
    return { done: true };
  }
}

/** `withoutCredentials` leaves `…@` in place of a login and passcode, and this function removes that too. */
function withoutSecrets(uri: string): string {
  return withoutCredentials(uri).replaceAll('…@', '');
}
