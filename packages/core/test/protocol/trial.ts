import { Violation } from '../support/violation.ts';
import { ProtocolWorld } from './protocol-world.ts';

const stepCount = 2000;

/** Runs the simulation with that seed. Returns the violated guarantee, or null. Adds the counts of events to `seen`. */
export function findViolation(seed: number, seen: Record<string, number>): string | null {
  const world = new ProtocolWorld(seed, 3);
  try {
    world.run(stepCount);
    world.settle();
    for (const [what, count] of Object.entries(world.checker.seen)) seen[what] = (seen[what] ?? 0) + count;
    return null;
  } catch (error) {
    if (error instanceof Violation) return `seed ${seed}: ${error.message}`;
    throw error;
  }
}
