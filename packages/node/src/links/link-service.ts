import { isIncomingLink } from '@lockstep/federation';
import type { DrainedQueue, LinkDetails, LinkRefusal } from '@lockstep/federation';
import { withoutCredentials } from '@lockstep/kernel';

import type { LinkConnector } from './link-connector.ts';
import type { LinkedNode } from './link-listener.ts';
import { describeObstacle } from './link-obstacle.ts';
import type { LinkObstacle } from './link-obstacle.ts';
import type { LinkSettings } from './link-settings.ts';
import type { NodeLinks } from './node-links.ts';

/** A link between this broker and another one, as operators see it. */
export interface LinkView extends LinkDetails {
  /**
   * `here`: this broker's configuration has the link. `there`: the other broker opens it. `nowhere`: it was removed
   * from this broker's configuration, but messages are bound to it.
   */
  readonly configured: 'here' | 'there' | 'nowhere';
  /** The URI that this broker connects to, without login and passcode; null: the other broker connects. */
  readonly uri: string | null;
  /** Messages pass in both directions. */
  readonly duplex: boolean | null;
  /** Set if the link drains queues of the other broker. */
  readonly drained?: readonly DrainedQueue[];
  /** Set if a link to another product leaves messages where they are. */
  readonly obstacles?: readonly { readonly destination: string; readonly reason: string; readonly remedy: string }[];
}

export type LinkCommandRequest = { readonly type: 'pause' | 'resume' | 'release'; readonly link: string };

export type LinkOutcome =
  | { readonly done: true }
  | { readonly done: false; readonly why: 'not-found' | 'refused' | 'no-leader'; readonly reason: string };

type LinkQuestion = 'list' | LinkCommandRequest;

const noLeader: LinkOutcome = { done: false, why: 'no-leader', reason: 'no master has answered; try again' };

/** Lets operators inspect and control links at any node. The master answers. */
export class LinkService {
  readonly #node: LinkedNode;
  readonly #links: NodeLinks;
  readonly #connector: LinkConnector;

  constructor(node: LinkedNode, links: NodeLinks, connector: LinkConnector) {
    this.#node = node;
    this.#links = links;
    this.#connector = connector;
    node.questions.onQuestion(async (question, asLeader) => {
      if (typeof question !== 'object' || question === null || !('links' in question)) return null;
      return this.#answer(question.links as LinkQuestion, asLeader);
    });
  }

  /** The links as this node knows them. Only the master has any. */
  get local(): readonly LinkView[] {
    const links = this.#links;
    return links.details.map((details): LinkView => {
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
    return (await this.#askMaster('list')) as readonly LinkView[] | null;
  }

  async execute(order: LinkCommandRequest): Promise<LinkOutcome> {
    const outcome = ((await this.#askMaster(order)) as LinkOutcome | null) ?? noLeader;
    if (!outcome.done || order.type === 'release') return outcome;
    // Every member must know about it, because any of them may become the master.
    const { options, log, questions } = this.#node;
    const others = log.status.members.filter(({ id, alive }) => id !== options.node && alive);
    await Promise.all(others.map(({ id }) => questions.ask(id, { links: order })));
    this.#applyPause(order);
    return outcome;
  }

  async #askMaster(question: LinkQuestion): Promise<unknown> {
    return (await this.#node.questions.askLeader({ links: question }))?.answer ?? null;
  }

  #answer(question: LinkQuestion, asLeader: boolean): readonly LinkView[] | LinkOutcome | null {
    if (question === 'list') return asLeader ? this.local : null;
    if (!asLeader) return this.#applyPause(question);
    const { type, link } = question;
    const known = this.local.find(({ name }) => name === link);
    if (known === undefined) {
      const names = this.local.map(({ name }) => name);
      const hint = names.length === 0 ? 'this broker has no links' : `the links are: ${names.join(', ')}`;
      return { done: false, why: 'not-found', reason: `there is no link ${link.slice(0, 200)}; ${hint}` };
    }
    if (type !== 'release') return this.#applyPause(question);
    if (known.state === 'open') {
      const reason = `link ${link} is up and sends the messages that are bound to it, so there is nothing to release`;
      return { done: false, why: 'refused', reason };
    }
    if (this.#links.release(link)) return { done: true };
    return { done: false, why: 'refused', reason: 'the log accepts no entries now; try again' };
  }

  #applyPause({ type, link }: LinkCommandRequest): LinkOutcome {
    if (type !== 'release') this.#links.pause(link, type === 'pause');
    return { done: true };
  }
}

function withoutSecrets(uri: string): string {
  return withoutCredentials(uri).replaceAll('…@', '');
}
