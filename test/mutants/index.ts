import { branchMutants } from './branch-mutants.ts';
import { diskMutants } from './disk-mutants.ts';
import type { Mutant } from './mutant.ts';
import { featureMutants } from './feature-mutants.ts';
import { neighbourMutants } from './neighbour-mutants.ts';
import { networkMutants } from './network-mutants.ts';
import { rightsMutants } from './rights-mutants.ts';
import { sourceMutants } from './source-mutants.ts';
import { sequenceMutants } from './sequence-mutants.ts';

/** All deliberate bugs. For each one, there is a seed with which a check detects it. */
export const mutants: readonly Mutant[] = [
  ...sequenceMutants,
  ...featureMutants,
  ...branchMutants,
  ...diskMutants,
  ...sourceMutants,
  ...networkMutants,
  ...rightsMutants,
  ...neighbourMutants,
];
