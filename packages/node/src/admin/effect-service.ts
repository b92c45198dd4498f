import { forecastLosses } from '@lockstep/core';
import type { LossForecast } from '@lockstep/core';
import { runInTurns } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';

import { DestinationPolicies } from '../settings/destination-policies.ts';
import type { NodeLinking } from '../links/links-of.ts';
import type { NodeParts } from '../assembly/node-parts.ts';
import { EffectList } from './effect-list.ts';
import type { NodeEffects } from './effect-types.ts';
import { NodePreview } from './node-preview.ts';
import type { RulesChange } from './types.ts';

/** The effects of proposed settings at all nodes that have answered. */
interface BrokerEffects extends Required<NodeEffects> {
  /** The nodes that have not answered. Their clients are not included. */
  readonly missing: readonly NodeId[];
}

/**
 * Shows an operator the *effects* of a change of the settings before it is made: which clients would be disconnected or
 * refused, which links would end, and which messages would be lost (ADR 0037).
 *
 * Each node knows only its own clients. So the node that the operator asks sends the proposed document to all nodes,
 * each of them answers with its `NodePreview`, and `find` adds up the answers.
 */
export class EffectService {
  readonly #parts: NodeParts;
  readonly #linking: NodeLinking;

  /** Begins to answer the questions of all nodes, including this one. */
  constructor(parts: NodeParts, linking: NodeLinking) {
    this.#parts = parts;
    this.#linking = linking;
    const { requests, appliedSettings, options } = parts;
    requests.previewSettings.serve(async (document) => {
      const proposed = appliedSettings.propose(document);
      if (proposed === null) return [];
      return [await runInTurns(options.clock, new NodePreview(parts, linking, proposed).findEffects())];
    });
    requests.forecastLosses.serve((change) => this.#forecastLossesHere(change));
  }

  /**
   * Returns the effects of a document of settings, given as JSON, on the whole broker. `policies`: the rules for
   * destinations before and after the change. They are used only if the master's preview is missing.
   */
  async find(document: string, policies: RulesChange): Promise<BrokerEffects> {
    const { items: previews, missing } = await this.#parts.requests.previewSettings.collect(document);
    const effects = new EffectList(Infinity);
    for (const effect of previews.flatMap(({ access }) => access)) effects.add(effect);
    const mastersLosses = previews.find(({ losses }) => losses !== undefined)?.losses;
    return {
      clients: previews.reduce((sum, { clients }) => sum + clients, 0),
      disconnected: previews.reduce((sum, { disconnected }) => sum + disconnected, 0),
      access: effects.all,
      aliases: [...new Set(previews.flatMap(({ aliases }) => aliases))].toSorted(),
      losses: mastersLosses ?? (await this.#askMasterForLosses(policies)),
      missing,
    };
  }

  /** On the master: the messages that the document would remove now. Null: it is not valid at this node. */
  async forecastLosses(document: string): Promise<LossForecast | null> {
    const { appliedSettings, options } = this.#parts;
    const proposed = appliedSettings.propose(document);
    return proposed && runInTurns(options.clock, new NodePreview(this.#parts, this.#linking, proposed).findLosses());
  }

  /** The user who owns the durable subscription with this queue: see `DestinationCatalog.ownerOf`. */
  ownerOf(queue: string): string | null {
    return this.#parts.broker.replica.durableOwnerOf(queue);
  }

  /**
   * A master whose preview is missing may still say which messages the new policies would remove. If the
   * master does not answer, this node estimates the losses without knowing the consumers.
   */
  async #askMasterForLosses(change: RulesChange): Promise<LossForecast> {
    const { reply } = await this.#parts.requests.forecastLosses.ask(change);
    return reply ?? { ...(await this.#forecastLossesHere(change)), isEstimate: true };
  }

  #forecastLossesHere([before, after]: RulesChange): Promise<LossForecast> {
    const { options, broker } = this.#parts;
    return runInTurns(
      options.clock,
      forecastLosses(broker, new DestinationPolicies(before), new DestinationPolicies(after)),
    );
  }
}
