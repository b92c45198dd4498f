import { featureLevels, forecastLosses } from '@lockstep/core';
import type { Access, LossForecast } from '@lockstep/core';
import { runInTurns } from '@lockstep/kernel';
import type { NodeId, SessionId, Steps } from '@lockstep/kernel';

import { createDestinationCatalog } from '../clients/destination-catalog.ts';
import { DestinationPolicies } from '../settings/destination-policies.ts';
import { formatByteCount, formatQuantity } from '../explain/wording.ts';
import { findLinkRefusal } from '../links/link-listener.ts';
import type { NodeLinking } from '../links/links-of.ts';
import type { NodeParts } from '../assembly/node-parts.ts';
import type { AccessEffect, AccessPreview, NodeEffects, ProposedSettings } from './effect-types.ts';
import type { RulesChange } from './types.ts';

const effectsMax = 1000;
const reasonLengthMax = 500;
/** The cost of a connection in the units of `Steps`. */
const connectionCost = 100;
const nobody = { user: null, sentHost: null, link: null, count: 1 };

/** Collects effects. Effects that differ only in their number of connections become one effect. */
class EffectList {
  readonly #byKey = new Map<string, AccessEffect>();
  readonly #sizeMax: number;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  get all(): readonly AccessEffect[] {
    return [...this.#byKey.values()];
  }

  add({ kind, user, sentHost, link, count, reason: whole }: AccessEffect): void {
    const reason = whole.slice(0, reasonLengthMax);
    const key = JSON.stringify([kind, user, sentHost, link, reason]);
    const known = this.#byKey.get(key);
    if (known === undefined && this.#byKey.size >= this.#sizeMax) return;
    const total = kind === 'disconnected' ? count + (known?.count ?? 0) : 1;
    this.#byKey.set(key, { kind, user, sentHost, link, count: total, reason });
  }
}

/**
 * Predicts what a change of the settings would do, as a list of effects (ADR 0037). This class has no rules of its own.
 * Each node asks its sessions, links and queues what they would do under the proposed settings, through the same
 * functions that they run when settings come into force.
 */
export class EffectService {
  readonly #parts: NodeParts;
  readonly #linking: NodeLinking;

  constructor(parts: NodeParts, linking: NodeLinking) {
    this.#parts = parts;
    this.#linking = linking;
    const { requests, appliedSettings, options } = parts;
    requests.previewSettings.serve(async (document) => {
      const proposed = appliedSettings.propose(document);
      return proposed === null ? [] : [await runInTurns(options.clock, this.#findHere(proposed))];
    });
    requests.forecastLosses.serve((change) => this.#forecast(change));
  }

  /**
   * Returns the effects of a document on the whole broker. `missing`: the nodes whose clients are not included.
   * `policies`: the rules before and after the change, from which a master of an earlier version forecasts the losses.
   */
  async find(
    document: string,
    policies: RulesChange,
  ): Promise<Required<NodeEffects> & { readonly missing: readonly NodeId[] }> {
    const { items, missing } = await this.#parts.requests.previewSettings.collect(document);
    const list = new EffectList(Infinity);
    for (const effect of items.flatMap(({ access }) => access)) list.add(effect);
    const sum = (key: 'clients' | 'disconnected'): number => items.reduce((all, one) => all + one[key], 0);
    return {
      clients: sum('clients'),
      disconnected: sum('disconnected'),
      access: list.all,
      aliases: [...new Set(items.flatMap(({ aliases }) => aliases))].toSorted(),
      losses: items.find(({ losses }) => losses !== undefined)?.losses ?? (await this.#askForLosses(policies)),
      missing,
    };
  }

  /** See `DestinationCatalog.ownerOf`. */
  ownerOf(queue: string): string | null {
    return this.#parts.broker.replica.durableOwnerOf(queue);
  }

  /**
   * Asks the master which messages the new policies would remove. Normally the master's preview says so, but a master
   * of an earlier version has no preview. If the master does not answer, this node estimates the losses without knowing
   * the consumers.
   */
  async #askForLosses(change: RulesChange): Promise<LossForecast> {
    const { reply } = await this.#parts.requests.forecastLosses.ask(change);
    return reply ?? { ...(await this.#forecast(change)), isEstimate: true };
  }

  #forecast([before, after]: RulesChange): Promise<LossForecast> {
    const { options, broker } = this.#parts;
    return runInTurns(
      options.clock,
      forecastLosses(broker, new DestinationPolicies(before), new DestinationPolicies(after)),
    );
  }

  *#findHere(proposed: ProposedSettings): Steps<NodeEffects> {
    const { broker, options } = this.#parts;
    const policies = new DestinationPolicies([]);
    const policyOf = (destination: string) => policies.policyOf(destination);
    const catalog = createDestinationCatalog(broker.replica, (queue) => broker.policyUnder({ policyOf }, queue));
    const preview = proposed.access(catalog);
    policies.reload(
      proposed.destinations,
      [...preview.virtualHosts.keys()].map((name) => ({ name })),
    );
    const list = new EffectList(effectsMax);
    const aliases = new Set<string>();
    const noteNextConnect = (access: Access): boolean => {
      const { effect, needsAlias = false } = preview.findNextConnect(access) ?? {};
      if (effect !== undefined) list.add(effect);
      if (needsAlias && aliases.size < effectsMax) aliases.add(effect!.sentHost!);
      return effect !== undefined;
    };
    const ofNode = [...this.#findLinks(proposed, preview), ...this.#findFull(preview), ...preview.findMonitorEffects()];
    for (const effect of ofNode) list.add(effect);
    const changedFilters = broker.isMaster ? this.#linking.nodeLinks.filtersChangedBy(proposed.links) : [];
    // A node of an earlier version has no text for the kind `filter`.
    const kind = this.#parts.log.level >= featureLevels.filterPreviews ? 'filter' : 'link';
    for (const { link, warning } of changedFilters)
      if (warning !== null) list.add({ kind, ...nobody, link, reason: warning });
    for (const access of [...this.#linking.linkListener.incoming.map((link) => link.access), ...preview.recentLogins]) {
      noteNextConnect(access);
      yield connectionCost;
    }
    const hasPolicies = { hasStreamPolicies: () => policies.hasStreams, retainedTopics: () => policies.retainedTopics };
    const ended = new Map(broker.edge.sessionsEndedBy({ policyOf, ...hasPolicies }));
    const counts = yield* this.#findClients(preview, ended, list, noteNextConnect);
    const effects = { ...counts, access: list.all, aliases: [...aliases] };
    if (!broker.isMaster) return effects;
    const inForce = options.destinations ?? new DestinationPolicies([]);
    const removed = [...(options.access?.virtualHosts?.keys() ?? [])].filter((name) => !preview.virtualHosts.has(name));
    const filters = new Map(changedFilters.map(({ link, filter }) => [link, filter]));
    if (removed.length === 0 && filters.size === 0 && JSON.stringify(inForce.rules) === JSON.stringify(policies.rules))
      return { ...effects, losses: noLosses };
    return { ...effects, losses: yield* forecastLosses(broker, inForce, policies, removed, filters) };
  }

  /** `ended`: the sessions that the policies end. */
  *#findClients(
    preview: AccessPreview,
    ended: ReadonlyMap<SessionId, string>,
    list: EffectList,
    noteNextConnect: (access: Access) => boolean,
  ): Steps<Pick<NodeEffects, 'clients' | 'disconnected'>> {
    const { runner, broker } = this.#parts;
    const queues = new Set<string>();
    // Only the master lists an empty queue that has consumers, but every node has its account.
    for (const names of [broker.status.queueNames(), broker.status.accountNames()]) {
      for (const name of names) {
        queues.add(name);
        yield 2;
      }
    }
    const names = [...queues];
    const counts = { clients: 0, disconnected: 0 };
    for (const { session, endpoint, traffic } of [...runner.sessions.outboxes.values()]) {
      const { access, user } = endpoint;
      const reason = endpoint.findAccessRefusal(preview.accessAfter(access)) ?? ended.get(session) ?? null;
      if (reason !== null) list.add({ kind: 'disconnected', ...nobody, user, reason });
      const sendsTo = traffic.destinations;
      if (noteNextConnect(access) || reason !== null || (yield* preview.losesPermission(access, names, sendsTo)))
        counts.clients++;
      if (reason !== null) counts.disconnected++;
      yield connectionCost;
    }
    return counts;
  }

  #findLinks({ links }: ProposedSettings, preview: AccessPreview): readonly AccessEffect[] {
    const { linkListener, nodeLinks } = this.#linking;
    const incoming = linkListener.incoming.flatMap(({ link, access }) => {
      const reason = findLinkRefusal(preview.accessAfter(access));
      return reason === null ? [] : [{ kind: 'link', ...nobody, user: access.user, link, reason } as const];
    });
    return [...incoming, ...nodeLinks.endedBy(links).map((one) => ({ kind: 'link', ...nobody, ...one }) as const)];
  }

  #findFull({ virtualHosts }: AccessPreview): readonly AccessEffect[] {
    const { hostLimits, options } = this.#parts;
    return hostLimits.list().flatMap(({ name, connections, bytes, ...old }) => {
      const { maxConnections = 0, maxBytes = 0 } = virtualHosts.get(name) ?? {};
      const isFull = (used: number, limit: number, oldLimit: number): boolean =>
        limit > 0 && used >= limit && limit !== oldLimit;
      const reasons = [
        isFull(connections, maxConnections, old.maxConnections) &&
          `it has ${formatQuantity(connections, 'connection')} at node ${options.node}, and refuses further ones (maxConnections)`,
        isFull(bytes, maxBytes, old.maxBytes) && `it stores ${formatByteCount(bytes)}, and refuses SENDs (maxBytes)`,
      ];
      return reasons.flatMap((reason) =>
        reason ? [{ kind: 'full', ...nobody, sentHost: name, reason } as const] : [],
      );
    });
  }
}

const noLosses: LossForecast = { losses: [], count: 0, destroyed: 0, deadLettered: 0, isEstimate: false };
