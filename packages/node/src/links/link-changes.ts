/*
 * Compares the links of two configurations, for a reload and for its preview. `before` has the links by name.
 *
 * Settings are compared as JSON, so the order of keys and of list entries counts. A link whose values only have another
 * order counts as changed, and a reload restarts it.
 */
import type { LinkFilter } from '@lockstep/core';
import type { LinkDetails } from '@lockstep/federation';

import { formatList, formatQuantity } from '../explain/wording.ts';
import { linkFilterOf, networkOptions } from './link-options.ts';
import type { LinkSettings } from './link-settings.ts';

interface LinkChanges {
  readonly removed: readonly string[];
  /** New links, and those with other values. */
  readonly renewed: readonly LinkSettings[];
  /** Options have changed that apply to all links, also to those that other brokers open. */
  readonly restartsAll: boolean;
}

export function compareLinks(before: ReadonlyMap<string, LinkSettings>, after: readonly LinkSettings[]): LinkChanges {
  const kept = new Set(after.map(({ name }) => name));
  return {
    removed: [...before.keys()].filter((name) => !kept.has(name)),
    renewed: after.filter((link) => JSON.stringify(before.get(link.name)) !== JSON.stringify(link)),
    restartsAll: JSON.stringify(networkOptions([...before.values()])) !== JSON.stringify(networkOptions(after)),
  };
}

/**
 * A link that is new or gets another *filter*, which says which destinations may use it. `warning` is null if the new
 * filter stops no topic that passes now.
 */
export interface FilterChange {
  readonly link: string;
  readonly filter: LinkFilter;
  readonly warning: string | null;
}

export function compareFilters(
  before: ReadonlyMap<string, LinkSettings>,
  after: readonly LinkSettings[],
): readonly FilterChange[] {
  return after.flatMap((link) => {
    const former = before.get(link.name);
    const old = former && linkFilterOf(former);
    const filter = linkFilterOf(link);
    if (JSON.stringify(old?.options) === JSON.stringify(filter.options)) return [];
    // The topics and patterns that pass the old filter, and that the new filter stops in whole or in part.
    const stoppedTopics = old?.findStoppedTopics(filter) ?? [];
    const warning = `the new filter stops topics of ${formatList(stoppedTopics)}. Other brokers destroy the messages of these topics that wait for this link, and the preview does not count them: look at the /forward/ queues there first`;
    return [{ link: link.name, filter, warning: stoppedTopics.length === 0 ? null : warning }];
  });
}

/** Lists the links whose connections the changes end, each with a reason for the operator. */
export function describeEndedLinks(
  { removed, renewed, restartsAll }: LinkChanges,
  links: readonly LinkDetails[],
): readonly { readonly link: string; readonly reason: string }[] {
  return links.flatMap(({ name: link, state, bound }) => {
    // A link's `bound` messages have left their queues, and wait for the other broker's answer.
    const releaseHint =
      bound === 0 ? '' : `; \`lockstep links release\` returns the ${formatQuantity(bound, 'message')} bound to it`;
    if (removed.includes(link)) return [{ link, reason: `it is removed${releaseHint}` }];
    const restarts = state === 'open' && (restartsAll || renewed.some(({ name }) => name === link));
    return restarts ? [{ link, reason: 'it connects again with the new settings' }] : [];
  });
}
