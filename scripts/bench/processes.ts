import { cpuMsOf } from '../harness/processes.ts';
import type { Measured } from '../harness/processes.ts';
import { sum } from '../harness/statistics.ts';

export type { Measured };

/** User and system time of all nodes. */
export async function cpuSeconds({ nodes }: Measured): Promise<number> {
  return sum(nodes.map((node) => cpuMsOf(node))) / 1000;
}
