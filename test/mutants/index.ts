import { diskMutants } from './disk-mutants.ts';
import type { Mutant } from './mutant.ts';
import { featureMutants } from './feature-mutants.ts';
import { networkMutants } from './network-mutants.ts';
import { sourceMutants } from './source-mutants.ts';
import { streamMutants } from './stream-mutants.ts';

/** All deliberate bugs. For each one, there is a seed with which a check detects it. */
export const mutants: readonly Mutant[] = [
  ...streamMutants,
  ...featureMutants,
  ...diskMutants,
  ...sourceMutants,
  ...networkMutants,
];
