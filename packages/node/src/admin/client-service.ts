import type { SubscriptionDetails } from '@lockstep/core';
import { isNamedTopic, runInTurns } from '@lockstep/kernel';
import type { Clock, NodeId, SessionId, Steps } from '@lockstep/kernel';

import { askNodes } from '../ask-nodes.ts';
import type { AskingNode, NodeAnswers } from '../ask-nodes.ts';
import { PageMaker, withCost } from './paging.ts';
import type { ListQuery, Page, Pager, RowDescription, RowSource } from './paging.ts';

/** A client's connection to a node. */
export interface ConnectionView {
  /** The session id from CONNECTED. */
  readonly id: string;
  readonly node: NodeId;
  /** Address of the client, `host:port`. */
  readonly client: string;
  readonly user: string | null;
  /** The first `groupsMax` groups of the user. A node of an earlier version reports none. */
  readonly groups?: readonly string[];
  /** Number of further groups; absent: none. */
  readonly moreGroups?: number;
  readonly subscriptions: number;
  /** Messages delivered to the client and not settled. */
  readonly unsettled: number;
  /** Bytes written for the client and not received by it. */
  readonly unsentBytes: number;
}

/** A subscription of a client. */
export interface SubscriptionView {
  readonly destination: string;
  /** Id of the session. */
  readonly connection: string;
  /** The session's number of the subscription. */
  readonly subscription: number;
  readonly node: NodeId;
  readonly client: string;
  readonly unsettled: number;
  /** Only for topics: messages beyond the prefetch limit, and messages dropped because too many waited. */
  readonly waitingMessages: number;
  readonly waitingBytes: number;
  readonly droppedMessages: number;
}

export interface TopicView {
  readonly name: string;
  readonly consumers: number;
  readonly waitingMessages: number;
  readonly waitingBytes: number;
  readonly droppedMessages: number;
}

/** A page that combines the answers of all nodes. */
export interface NodePageAnswers<Item> {
  readonly page: Page<Item>;
  readonly missing: readonly NodeId[];
}

export interface LocalClients {
  readonly connections: readonly ConnectionView[];
  readonly topics: Page<TopicView>;
}

export interface LocalConnection {
  readonly session: SessionId;
  readonly client: string;
  readonly user: string | null;
  readonly groups?: readonly string[];
  readonly unsentBytes: number;
}

export interface ClientServicePorts extends AskingNode {
  readonly clock: Clock;
  readonly pager: Pager;
  /** Connections of this node's clients. Both lists are read over several turns. */
  readonly connections: () => Iterable<LocalConnection>;
  readonly subscriptions: () => Iterable<SubscriptionDetails>;
  /** Returns false if this node has no such session. */
  readonly close: (session: SessionId) => boolean;
  /** Drops this node's cached logins of a user, or with null of all users. Absent: it caches none. */
  readonly forgetLogins?: (user: string | null) => void;
}

type ListKind = 'connections' | 'subscriptions' | 'topics';

/** Earlier versions ask for a list by its name alone, and get its beginning. */
type ClientQuestion =
  | 'connections'
  | 'subscriptions'
  /** Earlier versions ignore `forget`. */
  | { readonly close: string; readonly forget?: string | null }
  | { readonly list: ListKind; readonly wish: ListQuery };

interface RowTypes {
  readonly connections: ConnectionView;
  readonly subscriptions: SubscriptionView;
  readonly topics: TopicView;
}

/** The cost of a row in the units of `Steps`. */
const rowCost = 8;
/** A token can have hundreds of groups, and a page of connections is one message between nodes. */
const groupsMax = 100;
const allRows: ListQuery = { limit: 2000, after: null, search: '', sort: '', descending: false, readsAll: true };
const unpagedRowsMax = 10_000;
/** A busy node with a long list needs many turns for an answer. */
const answerMs = 5000;

const clientRowKinds: { readonly [What in ListKind]: RowDescription<RowTypes[What]> } = {
  connections: { keyOf: ({ id }) => id, textsOf: ({ id, client, user }) => [id, client, user] },
  subscriptions: {
    // A subscription to several queues has a row for each.
    keyOf: ({ connection, subscription, destination }) => `${connection} ${subscription} ${destination}`,
    textsOf: ({ connection, destination, client }) => [connection, destination, client],
  },
  topics: { keyOf: ({ name }) => name, textsOf: ({ name }) => [name] },
};

/** Shows and closes client connections of all nodes, on whichever node an operator asks. */
export class ClientService {
  readonly #ports: ClientServicePorts;

  constructor(ports: ClientServicePorts) {
    this.#ports = ports;
    ports.questions.onQuestion(async (question) => {
      const isClientQuestion = typeof question === 'object' && question !== null && 'clients' in question;
      return isClientQuestion ? this.#answer(question.clients as ClientQuestion) : null;
    });
  }

  /** Returns a complete list. Topics are those, patterns included, that have subscribers. */
  async all<What extends ListKind>(what: What, search: string = ''): Promise<NodeAnswers<RowTypes[What]>> {
    const { node, members, clock } = this.#ports;
    const others = members().filter(({ id, part }) => id !== node && part !== 'witness');
    const asked = [{ id: node, alive: true }, ...others];
    const lists = await Promise.all(
      asked.map(async ({ id, alive }) => (alive ? this.#readPages(id, what, search) : null)),
    );
    const missing = asked.filter((_, i) => lists[i] === null).map(({ id }) => id);
    const pages = lists.flatMap((list) => list ?? []);
    const items = await runInTurns(clock, what === 'topics' ? mergeTopics(pages as TopicView[][]) : joinPages(pages));
    return { items: items as readonly RowTypes[What][], missing };
  }

  /**
   * Returns a page of one of these lists, with only the rows that are `isVisible`. If topics have subscribers on several
   * nodes, `matched` may be a lower bound.
   */
  async list<What extends ListKind>(
    what: What,
    query: ListQuery,
    isVisible?: (row: RowTypes[What]) => boolean,
  ): Promise<NodePageAnswers<RowTypes[What]>> {
    const kind: RowDescription<RowTypes[What]> = clientRowKinds[what];
    // The figures of a topic must be added up over all nodes before the topic can be sorted.
    if (isVisible !== undefined || (what === 'topics' && query.sort !== 'name')) {
      const { items, missing } = await this.all(what, query.search);
      return { page: await this.#ports.pager.page(query, kind, withCost(items, rowCost, isVisible)), missing };
    }
    const { items: pages, missing } = await this.#askAll<Page<RowTypes[What]>>({ list: what, wish: query });
    const rows = pages.map(({ items }) => items);
    const merged = await runInTurns(
      this.#ports.clock,
      what === 'topics' ? mergeTopics(rows as (readonly TopicView[])[]) : joinPages(rows),
    );
    const maker = new PageMaker(query, kind);
    for (const row of merged) maker.add(row as RowTypes[What]);
    const counts = pages.map(({ matched }) => matched);
    const matched = what === 'topics' ? Math.max(merged.length, ...counts) : counts.reduce((sum, one) => sum + one, 0);
    const page = maker.page(matched);
    // If one node has all rows of the page, only its own page shows that more follow.
    const next = page.next ?? pages.find((one) => one.next !== null)?.next ?? null;
    return { page: { ...page, next }, missing };
  }

  /** Connections and the requested page of topics of this node only. */
  async local(topics: ListQuery): Promise<LocalClients> {
    const { items } = await this.#page('connections', { ...allRows, limit: Infinity });
    return { connections: items as ConnectionView[], topics: (await this.#page('topics', topics)) as Page<TopicView> };
  }

  /**
   * Closes the connection on whichever node it is. Its unacknowledged messages return to their queues, and the delivery
   * does not count as an attempt. Returns false if no node that answers has the connection.
   */
  async close(connection: string): Promise<boolean> {
    // The client may reconnect at once, to any node.
    const user = (await this.all('connections', connection)).items.find(({ id }) => id === connection)?.user ?? null;
    if (user !== null) await this.forgetLogins(user);
    const { items } = await this.#askAll<true>({ close: connection });
    return items.length > 0;
  }

  /** All nodes that answer ask the directory at the next login of this user, or with null of every user. */
  async forgetLogins(user: string | null): Promise<void> {
    await this.#askAll({ close: '', forget: user });
  }

  async #askAll<Item>(question: ClientQuestion): Promise<NodeAnswers<Item>> {
    const [local, { items, missing }] = await Promise.all([
      this.#answer(question),
      askNodes<Item>(this.#ports, { clients: question }, answerMs),
    ]);
    return { items: [...(local as readonly Item[]), ...items], missing };
  }

  /** Returns the rows of all pages of one node; null if it has not answered. */
  async #readPages(from: NodeId, list: ListKind, search: string): Promise<(readonly object[])[] | null> {
    const { node, questions, clock } = this.#ports;
    const pages: (readonly object[])[] = [];
    for (let after: string | null = null; ;) {
      const question: ClientQuestion = { list, wish: { ...allRows, search, after } };
      const answer: unknown = await (from === node
        ? this.#answer(question)
        : questions.ask(from, { clients: question }, answerMs));
      const page: Page<object> | undefined = Array.isArray(answer)
        ? (answer[0] as Page<object> | undefined)
        : undefined;
      if (page === undefined) return null;
      pages.push(page.items);
      if (page.next === null) return pages;
      after = page.next;
      await new Promise<void>((resolve) => clock.atNextTurn(resolve));
    }
  }

  async #answer(question: ClientQuestion): Promise<readonly (object | true)[]> {
    if (typeof question === 'string') return (await this.#page(question, { ...allRows, limit: unpagedRowsMax })).items;
    if ('list' in question) return [await this.#page(question.list, question.wish)];
    if (question.forget !== undefined) this.#ports.forgetLogins?.(question.forget);
    return this.#ports.close(question.close as SessionId) ? [true] : [];
  }

  #page(what: ListKind, query: ListQuery): Promise<Page<object>> {
    const rows =
      what === 'topics' ? this.#topics() : what === 'connections' ? this.#connections() : this.#subscriptions();
    return this.#ports.pager.page<object>(query, clientRowKinds[what] as RowDescription<object>, rows);
  }

  *#connections(): RowSource<ConnectionView> {
    const { node, connections, subscriptions } = this.#ports;
    const bySession = new Map<SessionId, { subscriptions: number; unsettled: number }>();
    for (const { session, unsettled } of subscriptions()) {
      const totals = bySession.get(session) ?? { subscriptions: 0, unsettled: 0 };
      bySession.set(session, { subscriptions: totals.subscriptions + 1, unsettled: totals.unsettled + unsettled });
      yield rowCost;
    }
    for (const { session, client, user, groups = [], unsentBytes } of connections()) {
      const totals = bySession.get(session) ?? { subscriptions: 0, unsettled: 0 };
      const more = groups.length > groupsMax ? { moreGroups: groups.length - groupsMax } : {};
      yield { id: session, node, client, user, groups: groups.slice(0, groupsMax), ...more, ...totals, unsentBytes };
      yield rowCost;
    }
  }

  *#subscriptions(): RowSource<SubscriptionView> {
    const { node, connections, subscriptions } = this.#ports;
    const clients = new Map<SessionId, string>();
    for (const { session, client } of connections()) {
      clients.set(session, client);
      yield rowCost;
    }
    for (const one of subscriptions()) {
      const { session, subscription, destination, unsettled, waitingMessages, waitingBytes, droppedMessages } = one;
      const waiting = { waitingMessages, waitingBytes, droppedMessages };
      const client = clients.get(session) ?? '';
      yield { destination, connection: session, subscription, node, client, unsettled, ...waiting };
      yield rowCost;
    }
  }

  *#topics(): RowSource<TopicView> {
    const topics = new Map<string, TopicView>();
    for (const { destination: name, ...waiting } of this.#ports.subscriptions()) {
      if (isNamedTopic(name)) addTopic(topics, { name, consumers: 1, ...waiting });
      yield rowCost;
    }
    yield* withCost(topics.values(), rowCost);
  }
}

function* joinPages(pages: readonly (readonly object[])[]): Steps<readonly object[]> {
  const rows: object[] = [];
  for (const page of pages) {
    for (const row of page) rows.push(row);
    yield page.length;
  }
  return rows;
}

/** Merges the entries of each topic. */
function* mergeTopics(pages: readonly (readonly TopicView[])[]): Steps<readonly object[]> {
  const topics = new Map<string, TopicView>();
  for (const page of pages) {
    for (const part of page) addTopic(topics, part);
    yield page.length * rowCost;
  }
  const merged: TopicView[] = [];
  for (const topic of topics.values()) {
    merged.push(topic);
    yield 1;
  }
  return merged;
}

function addTopic(topics: Map<string, TopicView>, part: TopicView): void {
  const { name, consumers, waitingMessages, waitingBytes, droppedMessages } = part;
  const merged = topics.get(name);
  topics.set(name, {
    name,
    consumers: (merged?.consumers ?? 0) + consumers,
    waitingMessages: (merged?.waitingMessages ?? 0) + waitingMessages,
    waitingBytes: (merged?.waitingBytes ?? 0) + waitingBytes,
    droppedMessages: (merged?.droppedMessages ?? 0) + droppedMessages,
  });
}
