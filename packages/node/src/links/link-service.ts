import type { LinkView } from '@lockstep/api';
import { describeObstacle, isIncomingLink } from '@lockstep/federation';
import type { Bridges, LinkDetails, LinkObstacle, LinkRefusal, SubscriptionKeeper } from '@lockstep/federation';
import { defaultHost, withoutCredentials } from '@lockstep/kernel';

import type { LinkedNode } from './link-listener.ts';
import type { LinkSettings } from './link-settings.ts';
import type { LinkCommandRequest, LinkOutcome } from './link-views.ts';
import type { NodeLinks } from './node-links.ts';

const noLeader: LinkOutcome = { done: false, why: 'no-leader', reason: 'no master has answered; try again' };
const logIsBusy: LinkOutcome = { done: false, why: 'refused', reason: 'the log accepts no entries now; try again' };

/**
 * Lets operators inspect and control links at any node. The master answers.
 *
 * They can pause and resume a link, and *release* one that is down: the messages that wait for its answer then return
 * to their queues.
 *
 * `requests.X.ask` sends a request to the master, and has no `reply` if none answers. `requests.X.serve` sets the
 * function that answers there.
 */
export class LinkService {
  readonly #node: LinkedNode;
  readonly #links: NodeLinks;
  readonly #bridges: Bridges;
  readonly #keeper: SubscriptionKeeper<LinkSettings>;

  constructor(node: LinkedNode, links: NodeLinks, bridges: Bridges, keeper: SubscriptionKeeper<LinkSettings>) {
    this.#keeper = keeper;
    this.#node = node;
    this.#links = links;
    this.#bridges = bridges;
    node.requests.listLinks.serve(() => this.#withFurtherLinks());
    node.requests.commandLink.serve((order) => this.#executeAsMaster(order));
  }

  /**
   * The links as this node knows them. Only the master has any. `configured` says where a link's settings are:
   *
   * - `here`: at this broker. Only such a link can have `obstacles`, and `drained`, the progress of the queues that it
   *   empties at another product.
   * - `there`: at the other broker, which opens the link.
   * - `nowhere`: the link was removed from the configuration, but the log still knows it.
   */
  get local(): readonly LinkView[] {
    const links = this.#links;
    return links.details.map((reported): LinkView => {
      const localHost = links.hostOf(reported.name);
      const details = localHost === defaultHost ? reported : { ...reported, localHost };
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
          ...(drains.length === 0 ? {} : { drained: this.#bridges.drainProgress(settings) }),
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

  /** Has the master execute the command. */
  async execute(order: LinkCommandRequest): Promise<LinkOutcome> {
    return (await this.#node.requests.commandLink.ask(order)).reply ?? noLeader;
  }

  /** Adds to each link the `further` ones: the links between other brokers behind it. */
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
    if (type === 'release') return this.#release(link, known);
    // A paused link may have left the list while the log still records its pause. The link would be paused again when
    // it returns, so `resume` must work for it too.
    const endsLoggedPause = type === 'resume' && this.#node.broker.replica.state.links.paused.has(link);
    return known !== undefined || endsLoggedPause ? this.#changePause(order) : this.#notFound(link);
  }

  /** `known` undefined: the link is not in the list. */
  async #release(link: string, known: LinkView | undefined): Promise<LinkOutcome> {
    // A removed link may have left durable subscriptions at another product. Its release gives them up.
    const hasLeftSubscriptions = this.#keeper.leftBy(link).length > 0;
    if (hasLeftSubscriptions && !(await this.#keeper.forget(link))) return logIsBusy;
    if (known === undefined) return hasLeftSubscriptions ? { done: true } : this.#notFound(link);
    if (known.state === 'open') {
      const reason = `link ${link} is up and sends the messages that are bound to it, so there is nothing to release`;
      return { done: false, why: 'refused', reason };
    }
    return this.#links.release(link) ? { done: true } : logIsBusy;
  }

  #notFound(link: string): LinkOutcome {
    const names = this.local.map(({ name }) => name);
    const hint = names.length === 0 ? 'this broker has no links' : `the links are: ${names.join(', ')}`;
    return { done: false, why: 'not-found', reason: `there is no link ${link.slice(0, 200)}; ${hint}` };
  }

  /** Writes the pause or its end to the log. */
  async #changePause({ type, link }: LinkCommandRequest): Promise<LinkOutcome> {
    const result = await this.#node.work.proposeAndWait((admin) => admin.pauseLink(link, type === 'pause'));
    // A number means that the entry is applied. Anything else describes a failure.
    if (typeof result !== 'number') {
      const reason = 'the change was not committed in time and may still take effect: check the link and try again';
      return { done: false, why: 'unknown', reason };
    }
    // The link is then in its new state when the operator gets the answer.
    this.#links.followPauses();
    return { done: true };
  }
}

/** `withoutCredentials` leaves `…@` in place of a login and passcode, and this function removes that too. */
function withoutSecrets(uri: string): string {
  return withoutCredentials(uri).replaceAll('…@', '');
}
