import { readMessage } from '@lockstep/core';
import type { RemoteBacklog } from '@lockstep/core';

import type { LinkedNode } from './link-listener.ts';
import type { NodeLinks } from './node-links.ts';

/** What this broker keeps for another one that can't be reached. */
export interface RemoteBacklogView extends RemoteBacklog {
  /** When the oldest of the messages was sent, in milliseconds since the epoch; null: there are none. */
  readonly sinceMs: number | null;
}

export type DiscardOutcome =
  | { readonly done: true; readonly messages: number }
  | { readonly done: false; readonly why: 'not-found' | 'refused' | 'no-leader'; readonly reason: string };

type BacklogQuestion = 'list' | { readonly discard: string };

const noLeader: DiscardOutcome = {
  done: false,
  why: 'no-leader',
  reason:
    'no master that can delete these messages has answered: check the master and its version with `lockstep status`',
};

/** Shows and deletes what is kept for brokers that are away, on whichever node operators ask. The master answers. */
export class BacklogService {
  readonly #node: LinkedNode;
  readonly #links: NodeLinks;

  constructor(node: LinkedNode, links: NodeLinks) {
    this.#node = node;
    this.#links = links;
    node.questions.onQuestion(async (question, asLeader) => {
      if (!asLeader || typeof question !== 'object' || question === null || !('backlogs' in question)) return null;
      const asked = question.backlogs as BacklogQuestion;
      return asked === 'list' ? this.#views() : this.#discard(asked.discard);
    });
  }

  /** The backlogs as this node knows them. Only the master knows any. */
  get local(): readonly RemoteBacklog[] {
    return this.#links.awayBacklogs;
  }

  /** null: no master has answered. */
  async list(): Promise<readonly RemoteBacklogView[] | null> {
    return (await this.#askMaster('list')) as readonly RemoteBacklogView[] | null;
  }

  /** Deletes the messages that are kept for a broker, and ends its subscriptions. */
  async discard(broker: string): Promise<DiscardOutcome> {
    return ((await this.#askMaster({ discard: broker })) as DiscardOutcome | null) ?? noLeader;
  }

  async #askMaster(question: BacklogQuestion): Promise<unknown> {
    return (await this.#node.questions.askLeader({ backlogs: question }))?.answer ?? null;
  }

  #views(): Promise<readonly RemoteBacklogView[]> {
    return Promise.all(
      this.local.map(async (backlog) => ({ ...backlog, sinceMs: await this.#readFirstTime(backlog.broker) })),
    );
  }

  async #readFirstTime(broker: string): Promise<number | null> {
    const { log, broker: local } = this.#node;
    const position = local.master?.links?.backlogs.firstPosition(broker) ?? null;
    if (position === null) return null;
    const [record] = await log.readPayloads([position]);
    if (!(record instanceof Uint8Array)) return null;
    return readMessage(record, { position, destination: '', deadLetter: null }).timestampMs;
  }

  #discard(broker: string): DiscardOutcome {
    const found = this.local.find((backlog) => backlog.broker === broker);
    if (found === undefined) {
      const reason = `nothing is kept for a broker ${broker.slice(0, 200)} that is away: \`lockstep links\` lists these brokers`;
      return { done: false, why: 'not-found', reason };
    }
    if (this.#links.discardBacklog(broker)) return { done: true, messages: found.messages };
    return { done: false, why: 'refused', reason: 'the log accepts no entries now; try again' };
  }
}
