import { checkBounds } from './bounds/check-bounds.ts';
import { checkGuarantees } from './guarantees.ts';
import type { LawCheck, Scene } from './law-check.ts';
import { checkAdminRights } from './rights/admin-rights.ts';
import { checkDeclarations } from './rights/declarations.ts';
import { checkDisclosures } from './rights/disclosures.ts';
import { checkFlows } from './rights/flows.ts';
import { checkHosts } from './rights/hosts.ts';
import { checkLeftovers } from './rights/leftovers.ts';
import { checkTopicLimits } from './rights/topic-limits.ts';

/** Each run has all of these. The check of a further law is one more entry. */
export const lawChecks: readonly ((scene: Scene) => LawCheck)[] = [
  checkGuarantees,
  checkBounds,
  checkFlows,
  checkDeclarations,
  checkTopicLimits,
  checkDisclosures,
  checkLeftovers,
  checkHosts,
  checkAdminRights,
];
