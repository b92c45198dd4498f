import { setTimeout as pause } from 'node:timers/promises';

import type { SimRandom } from '../../harness/index.ts';

import type { Run } from '../run.ts';
import type { System, SystemNode } from '../systems/system.ts';

export interface Arena<S extends System = System> {
  readonly system: S;
  readonly random: SimRandom;
  readonly run: Run;
}

/** One kind of fault: strikes and heals, and resolves with a description when it is over. */
export type Nemesis<S extends System = System> = (arena: Arena<S>) => Promise<string>;

/** Waits for a random time between `fromMs` and `toMs`. */
export async function pauseBetween(random: SimRandom, fromMs: number, toMs: number): Promise<void> {
  await pause(fromMs + random.below(toMs - fromMs));
}

/** Selects the master half of the time, because faults of the master are the hardest for a broker. */
export async function pickNode({ system, random }: Arena): Promise<SystemNode> {
  const wantsMaster = random.chance(0.5);
  const any = random.pick(system.nodes);
  const master = wantsMaster ? await system.master() : null;
  return system.nodes.find(({ id }) => id === master) ?? any;
}
