import { setTimeout as pause } from 'node:timers/promises';

import { until } from '../../harness/index.ts';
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

/**
 * Resolves with the master's id, even if an election or a busy machine delays the answer. Null: the system names no
 * master, or can have none because too few of its nodes are up.
 */
export async function awaitMaster({ master, nodes }: System): Promise<string | null> {
  if (master === null) return null;
  const lacksMajority = (): boolean => nodes.filter((node) => node.isUp()).length <= nodes.length / 2;
  const { id } = await until('a master', async () => {
    const id = await master();
    return id !== null || lacksMajority() ? { id } : null;
  });
  return id;
}

/** Selects the master half of the time, because faults of the master are the hardest for a broker. */
export async function pickNode({ system, random }: Arena): Promise<SystemNode> {
  const wantsMaster = random.chance(0.5);
  const any = random.pick(system.nodes);
  const master = wantsMaster ? await awaitMaster(system) : null;
  return system.nodes.find(({ id }) => id === master) ?? any;
}
