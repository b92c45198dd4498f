import type { LinkView, NodeStatus } from '@lockstep/api';
import { emptyAccount, fullAccess, HostAccess } from '@lockstep/core';
import type { QueueStatus } from '@lockstep/core';
import { defaultHost, hostOf, inHost, plainName, withPlainNames } from '@lockstep/kernel';
import { hostOfAlarm, parseSubject, withoutLinkError } from '@lockstep/node';
import type { Alarm, Explanation, OperatorServices, Reason, RunningNode } from '@lockstep/node';
import { hostsIn } from './scopes.ts';
import type { HostScope } from './scopes.ts';

/** The parts of a node that the admin port uses. */
export type AdminNode = Omit<RunningNode, 'onFailure' | 'onRoleChange' | 'publishAdvisory' | 'stop'>;

/**
 * Each service must be listed, so a new service does not compile until somebody decides what a virtual host may see of
 * it. A method that is left out does not exist for a route of a virtual host, which then fails instead of showing
 * another host.
 */
type ServicesView = { readonly [Name in keyof OperatorServices]: Partial<OperatorServices[Name]> | null };

/** Returns the node as a request in that scope sees it. */
export function viewOfNode(node: AdminNode, scope: HostScope): AdminNode {
  const ofHosts = listsOfHosts(node.services, scope);
  const view = {
    listeners: node.listeners,
    peerAddress: scope.seesBroker() ? node.peerAddress : null,
    appliedSettings: { isKnown: node.appliedSettings.isKnown, isCaughtUp: node.appliedSettings.isCaughtUp },
    readiness: () => node.readiness(),
    status: () => visibleStatus(node, scope),
    services: scope.kind === 'host' ? { ...ofHosts, ...servicesOfHost(node.services, scope.host, scope) } : ofHosts,
    ...(scope.kind === 'host' && { explain: explainerOfHost(node, scope.host, scope) }),
  };
  return view as unknown as AdminNode;
}

function sumUsage(services: OperatorServices, scope: HostScope): Record<'messages' | 'bytes' | 'connections', number> {
  const hosts = new Set(hostsIn(scope));
  const own = services.hosts.list().filter(({ name }) => hosts.has(name));
  const sum = (key: 'messages' | 'bytes' | 'connections'): number => own.reduce((total, one) => total + one[key], 0);
  return { messages: sum('messages'), bytes: sum('bytes'), connections: sum('connections') };
}

/** Members and roles are the same for all hosts. Figures that include other hosts are left out. */
export function visibleStatus(node: AdminNode, scope: HostScope | null): NodeStatus {
  const status = node.status();
  if (scope === null || scope.seesBroker()) return status;
  const { broker, node: id, role, master, term, commitIndex, lastIndex, members, version, failover, masters } = status;
  return {
    broker,
    node: id,
    role,
    master,
    term,
    commitIndex,
    lastIndex,
    members,
    version,
    failover,
    masters,
    connections: sumUsage(node.services, scope).connections,
    producers: { held: 0, parkedBytes: 0, holds: 0, refused: {} },
    droppedReplies: 0,
    disk: null,
  };
}

function listsOfHosts(services: OperatorServices, scope: HostScope): ServicesView {
  const hosts = hostsIn(scope);
  const { queueAdmin, clients, events } = services;
  const ofEvent = (event: string, text: string): string | null => {
    if (event === 'alarms') return JSON.stringify(alarmsOfHosts(JSON.parse(text) as readonly Alarm[], scope));
    if (event === 'nodes' || scope.seesBroker()) return text;
    if (event !== 'figures') return null;
    const { atMs } = JSON.parse(text) as { readonly atMs: number };
    const traffic = { received: 0, delivered: 0, receivedPerSecond: 0, deliveredPerSecond: 0 };
    return JSON.stringify({ atMs, ...sumUsage(services, scope), ...traffic, nodes: [], missing: [] });
  };
  return {
    hosts: {
      list() {
        const wanted = new Set(hosts);
        return services.hosts.list().filter(({ name }) => wanted.has(name));
      },
    },
    queueAdmin: {
      // `prefixes` narrow the list to the names that the user may see in the default host. They are not valid in other
      // hosts, so they are dropped if the request covers any.
      list: (query) =>
        queueAdmin.list({
          ...query,
          hosts,
          ...(hosts[0] !== defaultHost || hosts.length > 1 ? { prefixes: [''] } : {}),
        }),
      listLocal: (query) => queueAdmin.listLocal({ ...query, hosts }),
      async localAccounts(limit, _hosts, omits) {
        const accounts = await queueAdmin.localAccounts(limit, hosts, omits);
        return accounts && { total: emptyAccount(), queues: accounts.queues };
      },
    },
    clients: {
      all: (what, search) => clients.all(what, search, hosts),
      local: async (query) => ({ connections: [], topics: (await clients.local({ ...query, hosts })).topics }),
    },
    events: {
      subscribe: (listener) =>
        events.subscribe((event, text) => {
          const visible = ofEvent(event, text);
          if (visible !== null) listener(event, visible);
        }),
    },
    topicDrops: null,
    schedules: null,
    publisher: null,
    alarms: {
      get local() {
        return services.alarms.local.filter((alarm) => hosts.some((host) => host === hostOfAlarm(alarm)));
      },
    },
    history: null,
    backups: null,
    imports: null,
    comparisons: null,
    clocks: null,
    branches: null,
    settings: null,
    effects: null,
    hostRemovals: null,
    links: { list: async () => linksOfHosts(await services.links.list(), scope) },
    backlogs: null,
  };
}

/**
 * Returns the links that the user may see in these hosts. The host of a link that another broker opens is known only
 * while the link is up. A link's last error is left out, because it can name addresses and other hosts.
 */
function linksOfHosts(links: readonly LinkView[] | null, scope: HostScope): readonly LinkView[] | null {
  const own = links?.filter(({ localHost = defaultHost }) => hostsIn(scope).includes(localHost)) ?? null;
  if (own === null || scope.seesBroker()) return own;
  return own
    .filter(({ configured, downSinceMs }) => configured === 'here' || downSinceMs === null)
    .map((link) => ({ ...link, lastError: null }));
}

/**
 * Removes from an explanation the details about links that are down, if the list of links hides these details from the
 * user.
 */
async function withVisibleLinks(
  reasons: readonly Reason[],
  { links }: OperatorServices,
  scope: HostScope,
): Promise<readonly Reason[]> {
  if (scope.seesBroker() || reasons.every(({ code }) => code !== 'link-down')) return reasons;
  const visible = new Set<unknown>(linksOfHosts(await links.list(), scope)?.map(({ name }) => name));
  return reasons.flatMap((reason) => {
    if (reason.code !== 'link-down') return reason;
    return visible.has(reason['link']) ? withoutLinkError(reason) : [];
  });
}

/** Alarms about nodes and links are for administrators of the broker, who get all unless they name a host. */
function alarmsOfHosts(alarms: readonly Alarm[], scope: HostScope): readonly Alarm[] {
  if (scope.seesBroker() && !scope.isNamed) return alarms;
  return hostsIn(scope).flatMap((host) =>
    withPlainTexts(
      host,
      alarms.filter((alarm) => hostOfAlarm(alarm) === host),
    ),
  );
}

/**
 * Turns the canonical names in an answer into the plain names of the host. Use it only for answers that consist of
 * names and sentences, and never for messages.
 */
function withPlainTexts<Value>(host: string, value: Value): Value {
  return JSON.parse(withPlainNames(host, JSON.stringify(value))) as Value;
}

export function plainQueue<Queue extends Pick<QueueStatus, 'name' | 'topic'>>(queue: Queue): Queue {
  return { ...queue, name: plainName(queue.name), topic: queue.topic && plainName(queue.topic) };
}

function plainClientRow<Row extends object>(row: Row): Row {
  if ('sendsTo' in row && Array.isArray(row.sendsTo)) {
    const waiting = 'waitsFor' in row && Array.isArray(row.waitsFor) ? { waitsFor: row.waitsFor.map(plainName) } : {};
    return { ...row, sendsTo: row.sendsTo.map(plainClientRow), ...waiting };
  }
  if ('destination' in row) return { ...row, destination: plainName(String(row.destination)) };
  return 'name' in row ? { ...row, name: plainName(String(row.name)) } : row;
}

function queuesOfHost({ queueAdmin }: OperatorServices, host: string): ServicesView['queueAdmin'] {
  return {
    async list(query) {
      const page = await queueAdmin.list({ ...query, hosts: [host] });
      return { ...page, items: page.items.map(plainQueue) };
    },
    async queue(name) {
      const view = await queueAdmin.queue(inHost(host, name));
      return view && plainQueue(view);
    },
    contents: (name) => queueAdmin.contents(inHost(host, name)),
    async page(query) {
      const page = await queueAdmin.page({ ...query, queue: inHost(host, query.queue) });
      const messages = page?.messages.map((one) => ({ ...one, deadLetter: withPlainTexts(host, one.deadLetter) }));
      return page && { ...page, queue: query.queue, messages: messages! };
    },
    async carryOut(order, isVisible) {
      const target = order.type === 'move' ? { to: inHost(host, order.to) } : {};
      const own = order.queue === null ? { ...order, host } : { ...order, queue: inHost(host, order.queue), ...target };
      return withPlainTexts(host, await queueAdmin.carryOut(own, visibleIn(host, isVisible)));
    },
  };
}

function visibleIn(host: string, isVisible: (name: string) => boolean = () => true): (name: string) => boolean {
  return (name) => hostOf(name) === host && isVisible(plainName(name));
}

function servicesOfHost(services: OperatorServices, host: string, scope: HostScope): Partial<ServicesView> {
  const { clients, topicDrops, schedules, alarms, history, publisher } = services;
  const hosts = [host];
  return {
    queueAdmin: queuesOfHost(services, host),
    clients: {
      async all(what, search) {
        const { items, missing } = await clients.all(what, search, hosts);
        return { items: items.map(plainClientRow), missing };
      },
      async list(what, query, isVisible) {
        const { page, missing } = await clients.list(
          what,
          { ...query, hosts },
          isVisible && ((row) => isVisible(plainClientRow(row))),
        );
        return { page: { ...page, items: page.items.map(plainClientRow) }, missing };
      },
      async close(connection) {
        const { items } = await clients.all('connections', connection, hosts);
        return items.some(({ id }) => id === connection) && clients.close(connection);
      },
    },
    topicDrops: {
      async list() {
        const { items, missing } = await topicDrops.list();
        return {
          items: withPlainTexts(
            host,
            items.filter(({ topic }) => hostOf(topic) === host),
          ),
          missing,
        };
      },
    },
    schedules: {
      list: async () => (await schedules.list(host)).map(plainClientRow),
      remove: (id) => schedules.remove(id, host),
    },
    alarms: {
      async list() {
        const { items, missing } = await alarms.list();
        return { items: alarmsOfHosts(items, scope), missing };
      },
    },
    history: { ofQueue: (name, spanMs) => history.ofQueue(inHost(host, name), spanMs) },
    // The publisher's session takes the virtual host from the access.
    publisher: {
      publish: (message, by, access) => publisher.publish(message, by, new HostAccess(access ?? fullAccess, host)),
    },
  };
}

/**
 * Returns `explain` for one virtual host. The id of a message is a position in the log that all hosts share, so a
 * message of another host is reported as unknown.
 */
function explainerOfHost(node: AdminNode, host: string, scope: HostScope): AdminNode['explain'] {
  return async (text, isVisible, inQueue) => {
    const subject = parseSubject(text);
    if (subject === null) return null;
    const explanation = await node.explain(
      inHost(host, subject.name),
      visibleIn(host, isVisible),
      inQueue && inHost(host, inQueue),
    );
    if (explanation === null) return null;
    const { kind, trace, reasons, by, confirmed } = explanation;
    const isOwn = kind !== 'message' || (trace !== undefined && hostOf(trace.destination) === host);
    if (isOwn || reasons.every(({ code }) => code === 'not-stored'))
      return withPlainTexts(host, { ...explanation, reasons: await withVisibleLinks(reasons, node.services, scope) });
    const why = `no queue of this virtual host holds message ${subject.name}: it has been consumed or removed, or has never been here`;
    const unknown: Explanation['reasons'] = [{ code: 'unknown-message', text: why }];
    return { subject: subject.name, kind, by, confirmed, summary: 'not there', reasons: unknown };
  };
}
