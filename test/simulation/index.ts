/** Simulates logical brokers with clients and faults in one process, from a seed. */
export { firstSeeds } from '../mutants/first-seeds.ts';
export { mutants } from '../mutants/index.ts';
export type { Mutant } from '../mutants/mutant.ts';
export { runNetwork } from './networks/run-network.ts';
export { runSeed } from './run-seed.ts';
export type { SeedOptions, SeedReport } from './run-seed.ts';
export { runStandbySeed } from './standby/run-standby-seed.ts';
export { runSteadySeed } from './steady/run-steady-seed.ts';
