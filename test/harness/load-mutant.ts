/** Preloaded (`node --import`) into a process that runs one mutant. Inserts the bug that `LOCKSTEP_MUTANT` names. */
import { branchMutants } from '../mutants/branch-mutants.ts';
import { featureMutants } from '../mutants/feature-mutants.ts';
import { neighbourMutants } from '../mutants/neighbour-mutants.ts';
import { networkMutants } from '../mutants/network-mutants.ts';
import { rightsMutants } from '../mutants/rights-mutants.ts';
import { sourceMutants } from '../mutants/source-mutants.ts';
import { sequenceMutants } from '../mutants/sequence-mutants.ts';
import { installEdits } from './source-edits.ts';

const mutant = [
  ...sourceMutants,
  ...featureMutants,
  ...branchMutants,
  ...sequenceMutants,
  ...networkMutants,
  ...rightsMutants,
  ...neighbourMutants,
].find(({ name }) => name === process.env['LOCKSTEP_MUTANT']);
if (mutant?.edits !== undefined) installEdits(mutant.edits);
