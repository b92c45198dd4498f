import { existsSync, readdirSync } from 'node:fs';

import type { LockstepSystem } from '../systems/cluster.ts';
import { lockstepNemeses } from './lockstep-nemeses.ts';
import type { Nemesis } from './nemesis.ts';
import { networkNemeses } from './network-nemeses.ts';
import { processNemeses } from './process-nemeses.ts';
import { silence } from './silence.ts';

/** All faults for Lockstep. Other brokers get only `processNemeses`. */
export const nemeses: Readonly<Record<string, Nemesis<LockstepSystem>>> = {
  ...processNemeses,
  ...networkNemeses,
  ...lockstepNemeses,
  silence,
};

/** Can clocks of processes be set here? It takes Debian's `faketime`. */
export function hasFakeTime(): boolean {
  return readdirSync('/usr/lib').some((name) => existsSync(`/usr/lib/${name}/faketime/libfaketime.so.1`));
}
