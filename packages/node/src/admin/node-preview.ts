import { forecastLosses } from '@lockstep/core';
import type { Access, LossForecast } from '@lockstep/core';
import type { Steps } from '@lockstep/kernel';

import { createDestinationCatalog } from '../clients/destination-catalog.ts';
import { DestinationPolicies } from '../settings/destination-policies.ts';
import { formatByteCount, formatQuantity } from '../explain/wording.ts';
import { findLinkRefusal } from '../links/link-listener.ts';
import type { NodeLinking } from '../links/links-of.ts';
import type { NodeParts } from '../assembly/node-parts.ts';
import { EffectList } from './effect-list.ts';
import type { AccessPreview, NodeEffects, ProposedSettings } from './effect-types.ts';

type ChangedFilters = ReturnType<NodeLinking['nodeLinks']['filtersChangedBy']>;

const effectsMax = 1000;
/** The costs of examining a connection and of listing a queue, in the units of `Steps`. */
const connectionCost = 100;
const queueCost = 2;
/** The fields of an effect that concerns no particular user, host or link. */
const effectDefaults = { user: null, sentHost: null, link: null, count: 1 };
const noLosses: LossForecast = { losses: [], count: 0, destroyed: 0, deadLettered: 0, isEstimate: false };

/**
 * One node's part of a preview: what proposed settings would do to its clients and links, and on the master also to the
 * stored messages. It changes nothing, and has no rules of its own: it asks sessions, links and queues through the same
 * functions that they run when settings come into force (ADR 0037). An object serves one preview.
 */
export class NodePreview {
  readonly #parts: NodeParts;
  readonly #linking: NodeLinking;
  readonly #proposed: ProposedSettings;
  /** The policies of destinations, and the users and permissions, as they would be. */
  readonly #proposedPolicies = new DestinationPolicies([]);
  readonly #proposedAccess: AccessPreview;
  readonly #effects = new EffectList(effectsMax);
  /** See `NodeEffects.aliases`. Each of them is also the `sentHost` of an effect that was added to `#effects`. */
  readonly #neededAliases = new Set<string>();

  constructor(parts: NodeParts, linking: NodeLinking, proposed: ProposedSettings) {
    this.#parts = parts;
    this.#linking = linking;
    this.#proposed = proposed;
    // Permissions depend on policies, and policies on the list of virtual hosts, which comes with the permissions. So
    // the catalog gets the policies while they are still empty. It reads them only later.
    const { broker } = parts;
    const policies = this.#proposedPolicies;
    const policyOf = (destination: string) => policies.policyOf(destination);
    const catalog = createDestinationCatalog(broker.replica, (queue) => broker.policyUnder({ policyOf }, queue));
    this.#proposedAccess = proposed.access(catalog);
    const hosts = [...this.#proposedAccess.virtualHosts.keys()].map((name) => ({ name }));
    policies.reload(proposed.destinations, hosts);
  }

  *findEffects(): Steps<NodeEffects> {
    const { broker } = this.#parts;
    const { linkListener, nodeLinks } = this.#linking;
    this.#addEndedLinks();
    this.#addFullHosts();
    for (const effect of this.#proposedAccess.findMonitorEffects()) this.#effects.add(effect);
    const changedFilters = broker.isMaster ? nodeLinks.filtersChangedBy(this.#proposed.links) : [];
    this.#addFilterWarnings(changedFilters);
    for (const access of [...linkListener.incoming.map((link) => link.access), ...this.#proposedAccess.recentLogins]) {
      this.#addNextConnect(access);
      yield connectionCost;
    }
    const counts = yield* this.#addConnectedClients();
    const effects = { ...counts, access: this.#effects.all, aliases: [...this.#neededAliases] };
    return broker.isMaster ? { ...effects, losses: yield* this.#forecastLosses(changedFilters) } : effects;
  }

  /** On the master: only the losses of `findEffects`. */
  findLosses(): Steps<LossForecast> {
    return this.#forecastLosses(this.#linking.nodeLinks.filtersChangedBy(this.#proposed.links));
  }

  /** Incoming links whose user would be refused, and this broker's own links that the settings end. */
  #addEndedLinks(): void {
    const { linkListener, nodeLinks } = this.#linking;
    for (const { link, access } of linkListener.incoming) {
      const reason = findLinkRefusal(this.#proposedAccess.accessAfter(access));
      if (reason !== null) this.#effects.add({ kind: 'link', ...effectDefaults, user: access.user, link, reason });
    }
    for (const ended of nodeLinks.endedBy(this.#proposed.links))
      this.#effects.add({ kind: 'link', ...effectDefaults, ...ended });
  }

  /** Virtual hosts that already use as much as a changed limit allows. */
  #addFullHosts(): void {
    const { hostLimits, options } = this.#parts;
    for (const { name, connections, bytes, ...inForce } of hostLimits.list()) {
      const { maxConnections = 0, maxBytes = 0 } = this.#proposedAccess.virtualHosts.get(name) ?? {};
      const add = (reason: string): void =>
        this.#effects.add({ kind: 'full', ...effectDefaults, sentHost: name, reason });
      if (reachesNewLimit(connections, maxConnections, inForce.maxConnections))
        add(
          `it has ${formatQuantity(connections, 'connection')} at node ${options.node}, and refuses further ones (maxConnections)`,
        );
      if (reachesNewLimit(bytes, maxBytes, inForce.maxBytes))
        add(`it stores ${formatByteCount(bytes)}, and refuses SENDs (maxBytes)`);
    }
  }

  #addFilterWarnings(changedFilters: ChangedFilters): void {
    for (const { link, warning } of changedFilters)
      if (warning !== null) this.#effects.add({ kind: 'filter', ...effectDefaults, link, reason: warning });
  }

  /** Returns whether the client's next CONNECT would be refused, or would lead to another virtual host. */
  #addNextConnect(access: Access): boolean {
    const change = this.#proposedAccess.findNextConnect(access);
    if (change === null) return false;
    this.#effects.add(change.effect);
    if (change.needsAlias && this.#neededAliases.size < effectsMax) this.#neededAliases.add(change.effect.sentHost!);
    return true;
  }

  /** Adds the connections that would be closed, and counts the clients that would lose anything. */
  *#addConnectedClients(): Steps<Pick<NodeEffects, 'clients' | 'disconnected'>> {
    const { runner, broker } = this.#parts;
    const policies = this.#proposedPolicies;
    const endedByPolicies = new Map(
      broker.edge.sessionsEndedBy({
        policyOf: (destination) => policies.policyOf(destination),
        hasStreamPolicies: () => policies.hasStreams,
        retainedTopics: () => policies.retainedTopics,
      }),
    );
    const queues = yield* this.#listQueues();
    const counts = { clients: 0, disconnected: 0 };
    for (const { session, endpoint, traffic } of [...runner.sessions.outboxes.values()]) {
      const { access, user } = endpoint;
      const accessAfter = this.#proposedAccess.accessAfter(access);
      const reason = endpoint.findAccessRefusal(accessAfter) ?? endedByPolicies.get(session) ?? null;
      if (reason !== null) {
        this.#effects.add({ kind: 'disconnected', ...effectDefaults, user, reason });
        counts.disconnected++;
      }
      const isAffected =
        this.#addNextConnect(access) ||
        reason !== null ||
        (yield* this.#proposedAccess.losesPermission(access, queues, traffic.destinations));
      if (isAffected) counts.clients++;
      yield connectionCost;
    }
    return counts;
  }

  *#listQueues(): Steps<readonly string[]> {
    const { status } = this.#parts.broker;
    const queues = new Set<string>();
    // Only the master lists an empty queue that has consumers, but every node has its account.
    for (const names of [status.queueNames(), status.accountNames()]) {
      for (const name of names) {
        queues.add(name);
        yield queueCost;
      }
    }
    return [...queues];
  }

  /** Messages can be lost through a removed virtual host, a changed filter of a link, or changed policies. */
  *#forecastLosses(changedFilters: ChangedFilters): Steps<LossForecast> {
    const { broker, options } = this.#parts;
    const inForce = options.destinations ?? new DestinationPolicies([]);
    const hostsInForce = [...(options.access?.virtualHosts?.keys() ?? [])];
    const removedHosts = hostsInForce.filter((name) => !this.#proposedAccess.virtualHosts.has(name));
    const filters = new Map(changedFilters.map(({ link, filter }) => [link, filter]));
    const keepsPolicies = JSON.stringify(inForce.rules) === JSON.stringify(this.#proposedPolicies.rules);
    if (removedHosts.length === 0 && filters.size === 0 && keepsPolicies) return noLosses;
    return yield* forecastLosses(broker, inForce, this.#proposedPolicies, removedHosts, filters);
  }
}

/** A limit of 0 means that there is none. */
function reachesNewLimit(used: number, limit: number, limitInForce: number): boolean {
  return limit > 0 && used >= limit && limit !== limitInForce;
}
