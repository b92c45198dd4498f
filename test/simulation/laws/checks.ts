import { checkBounds } from './bounds/check-bounds.ts';
import { checkChanges } from './changes/operator.ts';
import { checkGaps } from './gaps/check-gaps.ts';
import { checkGuarantees } from './guarantees.ts';
import type { Backstage } from './backstage.ts';
import type { LawCheck, Scene } from './law-check.ts';
import { checkOrder } from './order/check-order.ts';
import { checkAdminRights } from './rights/admin-rights.ts';
import { checkDeclarations } from './rights/declarations.ts';
import { checkDisclosures } from './rights/disclosures.ts';
import { checkFlows } from './rights/flows.ts';
import { checkHosts } from './rights/hosts.ts';
import { checkLeftovers } from './rights/leftovers.ts';
import { checkRemovals } from './rights/removals.ts';
import { checkRestricted } from './rights/restricted.ts';
import { checkTopicLimits } from './rights/topic-limits.ts';
import type { Run } from './run.ts';

/** Each run has all of these. The check of a further law is one more entry. */
const lawChecks: readonly ((scene: Scene, stage: Backstage) => LawCheck)[] = [
  checkGuarantees,
  checkBounds,
  checkFlows,
  checkDeclarations,
  checkRemovals,
  checkTopicLimits,
  checkDisclosures,
  checkLeftovers,
  checkHosts,
  checkAdminRights,
];

export function checksOf({ law }: Run): typeof lawChecks {
  if (law === 'changes') return [checkChanges, checkGuarantees];
  if (law === 'restricted') return [checkRestricted, checkGuarantees, checkFlows];
  if (law === 'order') return [checkOrder];
  return law === 'gaps' ? [checkGaps] : lawChecks;
}
