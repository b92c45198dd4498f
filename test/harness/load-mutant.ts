/**
 * Preloaded (`node --import`) into a process that runs one mutant. Inserts the bug that `LOCKSTEP_MUTANT` names into the compiled files
 * when they are loaded, so that shipped code needs no switch for it.
 */
import { register } from 'node:module';

import { branchMutants } from '../mutants/branch-mutants.ts';
import { featureMutants } from '../mutants/feature-mutants.ts';
import { neighbourMutants } from '../mutants/neighbour-mutants.ts';
import { networkMutants } from '../mutants/network-mutants.ts';
import { rightsMutants } from '../mutants/rights-mutants.ts';
import { sourceMutants } from '../mutants/source-mutants.ts';
import { sequenceMutants } from '../mutants/sequence-mutants.ts';

const mutant = [
  ...sourceMutants,
  ...featureMutants,
  ...branchMutants,
  ...sequenceMutants,
  ...networkMutants,
  ...rightsMutants,
  ...neighbourMutants,
].find(({ name }) => name === process.env['LOCKSTEP_MUTANT']);
if (mutant?.edits !== undefined) register(new URL('mutant-hooks.js', import.meta.url), { data: mutant.edits });
