import { sections } from './behaviours/index.ts';
import { renderNetworks } from './network-table.ts';
import type { Tallies } from './network-table.ts';
import type { Outcomes } from './outcomes.ts';
import { render } from './table.ts';

/** Renders docs/reference/compatibility.md: the behaviours of single servers, and the results of networks. */
export function pageOf(outcomes: Outcomes, tallies: Tallies): string {
  return [render(sections, outcomes), renderNetworks(tallies)].join('\n');
}
