import type { ConnectionActivity, ConnectionView, Page, SubscriptionView, TopicView } from '@lockstep/api';
import type { MessageTotals, StatusReader, SubscriptionDetails } from '@lockstep/core';
import { defaultHost, hostOf, isNamedTopic, runInTurns } from '@lockstep/kernel';
import type { Clock, NodeId, SessionId, Steps } from '@lockstep/kernel';

import type { AskingNode, ClientListRequest } from '../requests/node-requests.ts';
import type { NodeAnswers } from '../requests/request-router.ts';
import type { TopicRates } from '../watch/traffic.ts';
import { PageMaker, withCost } from './paging.ts';
import type { ListQuery, LocalListQuery, Pager, RowDescription, RowSource } from './paging.ts';
import { withRates } from './topic-rates.ts';
import type { CloseRequest } from './types.ts';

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
  readonly host?: string;
  readonly client: string;
  readonly user: string | null;
  readonly groups?: readonly string[];
  readonly unsentBytes: number;
  readonly activity?: ConnectionActivity;
}

export interface ClientServicePorts extends AskingNode {
  readonly clock: Clock;
  readonly pager: Pager;
  /** Connections of this node's clients. They and the `subscriptions` are read over several turns. */
  readonly connections: () => Iterable<LocalConnection>;
  /** See `EndedProducers`. Absent: there are none. */
  readonly endedProducers?: () => Iterable<LocalConnection>;
  readonly subscriptions: () => RowSource<SubscriptionDetails>;
  /** See `StatusReader.collectedTopics`. Absent: there are none. */
  readonly collectedTopics?: StatusReader['collectedTopics'];
  /** Absent: this node reports none. */
  readonly topicRates?: () => TopicRates;
  /** Returns false if this node has no such session. */
  readonly close: (session: SessionId) => boolean;
  /** Drops this node's cached logins of a user, or with null of all users. Absent: it caches none. */
  readonly forgetLogins?: (user: string | null) => void;
}

type ListKind = 'connections' | 'subscriptions' | 'topics';

interface RowTypes {
  readonly connections: ConnectionView;
  readonly subscriptions: SubscriptionView;
  readonly topics: TopicView;
}

/** One of the three lists about clients: connections, subscriptions or topics. */
interface ClientList<Row> extends RowDescription<Row> {
  readonly request: ClientListRequest<Row>;
  /** The rows of this node. */
  readonly rows: (query: ListQuery) => RowSource<Row>;
  /** Combines the rows of all nodes. */
  readonly merge: (pages: readonly (readonly Row[])[]) => Steps<readonly Row[]>;
  /** Adds what the single nodes do not know to the combined rows. */
  readonly complete?: (rows: readonly Row[]) => Promise<readonly Row[]>;
}

/** The cost of a row in the units of `Steps`. */
const rowCost = 8;
/** A token can have hundreds of groups, and a page of connections is one message between nodes. */
const groupsMax = 100;
const allRows: ListQuery = { limit: 2000, after: null, search: '', sort: '', descending: false, readsAll: true };

/** Shows and closes client connections of all nodes, on whichever node an operator asks. */
export class ClientService {
  readonly #ports: ClientServicePorts;
  readonly #lists: { readonly [What in ListKind]: ClientList<RowTypes[What]> };

  constructor(ports: ClientServicePorts) {
    this.#ports = ports;
    const { requests } = ports;
    this.#lists = {
      connections: this.#serveList({
        request: requests.listConnections,
        rows: ({ ended = false }) => this.#connections(ended),
        merge: joinPages,
        keyOf: ({ id }) => id,
        hostOf: ({ host = defaultHost }) => host,
        textsOf: ({ id, client, user, clientId = null }) => [id, client, user, clientId],
      }),
      subscriptions: this.#serveList({
        request: requests.listSubscriptions,
        rows: () => this.#subscriptions(),
        merge: joinPages,
        // A subscription to several queues has a row for each.
        keyOf: ({ connection, subscription, destination }) => `${connection} ${subscription} ${destination}`,
        hostOf: ({ destination }) => hostOf(destination),
        textsOf: ({ connection, destination, client }) => [connection, destination, client],
      }),
      topics: this.#serveList({
        request: requests.listTopics,
        rows: () => this.#topics(ports.collectedTopics?.() ?? []),
        merge: mergeTopics,
        complete: async (topics) =>
          runInTurns(ports.clock, withRates(topics, (await requests.topicRates.collect()).items)),
        keyOf: ({ name }) => name,
        textsOf: ({ name }) => [name],
      }),
    };
    requests.topicRates.serve(() => (ports.topicRates === undefined ? [] : [ports.topicRates()]));
    requests.closeConnection.serve((request) => this.#closeHere(request));
  }

  /** Returns a complete list. Topics are those, patterns included, that have subscribers or collecting queues. */
  async all<What extends ListKind>(
    what: What,
    search: string = '',
    hosts?: readonly string[],
    ended = false,
  ): Promise<NodeAnswers<RowTypes[What]>> {
    const { node, members } = this.#ports;
    const list = this.#lists[what];
    const others = members().filter(({ id, part }) => id !== node && part !== 'witness' && part !== 'standby');
    const asked = [{ id: node, alive: true }, ...others];
    const lists = await Promise.all(
      asked.map(async ({ id, alive }) =>
        alive ? this.#readPages(id, list, { search, ...(hosts && { hosts }), ...(ended && { ended }) }) : null,
      ),
    );
    const missing = asked.filter((_, i) => lists[i] === null).map(({ id }) => id);
    return {
      items: await this.#combine(
        list,
        lists.flatMap((pages) => pages ?? []),
      ),
      missing,
    };
  }

  /**
   * Returns a page of the connections, subscriptions or topics, with only the rows that are `isVisible`. If topics have
   * subscribers on several nodes, `matched` may be a lower bound.
   */
  async list<What extends ListKind>(
    what: What,
    query: ListQuery,
    isVisible?: (row: RowTypes[What]) => boolean,
  ): Promise<NodePageAnswers<RowTypes[What]>> {
    const list = this.#lists[what];
    // The figures of a topic must be added up over all nodes before the topic can be sorted.
    if (isVisible !== undefined || (what === 'topics' && query.sort !== 'name')) {
      const { items, missing } = await this.all(what, query.search, query.hosts, query.ended);
      return { page: await this.#ports.pager.page(query, list, withCost(items, rowCost, isVisible)), missing };
    }
    const { items: pages, missing } = await list.request.collect(query);
    const merged = await this.#combine(
      list,
      pages.map(({ items }) => items),
    );
    const maker = new PageMaker(query, list);
    for (const row of merged) maker.add(row);
    const counts = pages.map(({ matched }) => matched);
    const matched = what === 'topics' ? Math.max(merged.length, ...counts) : counts.reduce((sum, one) => sum + one, 0);
    const page = maker.page(matched);
    // If all rows of the merged page come from one node, only that node's page shows that more rows follow.
    const next = page.next ?? pages.find((one) => one.next !== null)?.next ?? null;
    return { page: { ...page, next }, missing };
  }

  /** Connections and the requested page of topics of this node only. */
  async local(topics: LocalListQuery): Promise<LocalClients> {
    const { items } = await this.#page(this.#lists.connections, { ...allRows, limit: Infinity });
    const subscribed = { ...this.#lists.topics, rows: () => this.#topics([]) };
    return { connections: items, topics: await this.#page(subscribed, topics) };
  }

  /**
   * Closes the connection on whichever node it is. Its unacknowledged messages return to their queues, and the delivery
   * does not count as an attempt. Returns false if no node that answers has the connection.
   */
  async close(connection: string): Promise<boolean> {
    // An operator may close a connection because its user has lost access. The client may reconnect at once, to any
    // node, so all nodes first drop the cached login of its user.
    const user = (await this.all('connections', connection)).items.find(({ id }) => id === connection)?.user ?? null;
    if (user !== null) await this.forgetLogins(user);
    const { items } = await this.#ports.requests.closeConnection.collect({ close: connection });
    return items.length > 0;
  }

  /**
   * Makes all nodes that answer drop the cached login of this user, or with null of every user. At the next login, they
   * ask the external user directory again.
   */
  async forgetLogins(user: string | null): Promise<void> {
    await this.#ports.requests.closeConnection.collect({ close: '', forget: user });
  }

  async #combine<Row>(list: ClientList<Row>, pages: readonly (readonly Row[])[]): Promise<readonly Row[]> {
    const rows = await runInTurns(this.#ports.clock, list.merge(pages));
    return rows.length === 0 || list.complete === undefined ? rows : list.complete(rows);
  }

  #serveList<Row extends object>(list: ClientList<Row>): ClientList<Row> {
    list.request.serve(async (query) => [await this.#page(list, query)]);
    return list;
  }

  /** Returns the rows of all pages of one node; null if it has not answered. */
  async #readPages<Row>(
    from: NodeId,
    list: ClientList<Row>,
    filter: Partial<ListQuery>,
  ): Promise<(readonly Row[])[] | null> {
    const pages: (readonly Row[])[] = [];
    for (let after: string | null = null; ;) {
      const page: Page<Row> | undefined = (await list.request.ask(from, { ...allRows, ...filter, after })).reply?.[0];
      if (page === undefined) return null;
      pages.push(page.items);
      if (page.next === null) return pages;
      after = page.next;
      await new Promise<void>((resolve) => this.#ports.clock.atNextTurn(resolve));
    }
  }

  #closeHere({ close, forget }: CloseRequest): readonly true[] {
    if (forget !== undefined) this.#ports.forgetLogins?.(forget);
    return this.#ports.close(close as SessionId) ? [true] : [];
  }

  #page<Row extends object>(list: ClientList<Row>, query: ListQuery): Promise<Page<Row>> {
    return this.#ports.pager.page(query, list, list.rows(query));
  }

  *#connections(ended: boolean): RowSource<ConnectionView> {
    const { node, subscriptions, endedProducers = () => [] } = this.#ports;
    const connections = ended ? endedProducers : this.#ports.connections;
    const bySession = new Map<SessionId, { subscriptions: number; unsettled: number }>();
    for (const one of ended ? [] : subscriptions()) {
      if (typeof one === 'number') {
        yield one;
        continue;
      }
      const { session, unsettled } = one;
      const totals = bySession.get(session) ?? { subscriptions: 0, unsettled: 0 };
      bySession.set(session, { subscriptions: totals.subscriptions + 1, unsettled: totals.unsettled + unsettled });
      yield rowCost;
    }
    for (const { session, host = defaultHost, client, user, groups = [], unsentBytes, activity } of connections()) {
      const totals = bySession.get(session) ?? { subscriptions: 0, unsettled: 0 };
      const more = groups.length > groupsMax ? { moreGroups: groups.length - groupsMax } : {};
      const hosted = host === defaultHost ? {} : { host };
      yield {
        id: session,
        node,
        client,
        user,
        ...hosted,
        groups: groups.slice(0, groupsMax),
        ...more,
        ...totals,
        unsentBytes,
        ...activity,
      };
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
      if (typeof one === 'number') {
        yield one;
        continue;
      }
      const { session, subscription, destination, unsettled, waitingMessages, waitingBytes, droppedMessages } = one;
      const waiting = {
        waitingMessages,
        waitingBytes,
        droppedMessages,
        ...(one.offset !== undefined && { offset: one.offset }),
      };
      const client = clients.get(session) ?? '';
      yield { destination, connection: session, subscription, node, client, unsettled, ...waiting };
      yield rowCost;
    }
  }

  *#topics(collected: Iterable<readonly [string, MessageTotals]>): RowSource<TopicView> {
    const topics = new Map<string, TopicView>();
    for (const [name, { messages, bytes }] of collected) {
      const { queues = 0, queuedMessages = 0, queuedBytes = 0 } = topics.get(name) ?? {};
      const queued = { queues: queues + 1, ...queuedFields(queuedMessages + messages, queuedBytes + bytes) };
      topics.set(name, { name, consumers: 0, ...queued, waitingMessages: 0, waitingBytes: 0, droppedMessages: 0 });
      yield rowCost;
    }
    for (const one of this.#ports.subscriptions()) {
      if (typeof one === 'number') {
        yield one;
        continue;
      }
      const { destination: name, ...waiting } = one;
      if (isNamedTopic(name)) addTopic(topics, { name, consumers: 1, ...waiting });
      yield rowCost;
    }
    yield* withCost(topics.values(), rowCost);
  }
}

function* joinPages<Row>(pages: readonly (readonly Row[])[]): Steps<readonly Row[]> {
  const rows: Row[] = [];
  for (const page of pages) {
    for (const row of page) rows.push(row);
    yield page.length;
  }
  return rows;
}

/** Merges the entries of each topic. */
function* mergeTopics(pages: readonly (readonly TopicView[])[]): Steps<readonly TopicView[]> {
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

function queuedFields(queuedMessages: number, queuedBytes: number): Pick<TopicView, 'queuedMessages' | 'queuedBytes'> {
  return queuedMessages === 0 ? {} : { queuedMessages, queuedBytes };
}

function addTopic(topics: Map<string, TopicView>, part: TopicView): void {
  const { name, consumers, waitingMessages, waitingBytes, droppedMessages } = part;
  const merged = topics.get(name);
  // Every node knows all queues, so their numbers are not added.
  const maxOf = (key: 'queues' | 'queuedMessages' | 'queuedBytes'): number =>
    Math.max(merged?.[key] ?? 0, part[key] ?? 0);
  const queues = maxOf('queues');
  topics.set(name, {
    name,
    consumers: (merged?.consumers ?? 0) + consumers,
    ...(queues > 0 && { queues }),
    ...queuedFields(maxOf('queuedMessages'), maxOf('queuedBytes')),
    waitingMessages: (merged?.waitingMessages ?? 0) + waitingMessages,
    waitingBytes: (merged?.waitingBytes ?? 0) + waitingBytes,
    droppedMessages: (merged?.droppedMessages ?? 0) + droppedMessages,
  });
}
