import { observe } from './behaviour.ts';
import type { Behaviour } from './behaviour.ts';
import type { Server } from './server.ts';

/** The number of behaviours that run in parallel. They mostly wait. */
const parallelCount = 12;

/** The factor for waiting times in the second attempt. On a busy machine, a late frame can look like a missing one. */
const retryFactor = 10;

/**
 * Observes all behaviours: most of them in parallel, and then those with `alone` one after the other. Repeats observations
 * with unexpected outcomes, with longer waiting times. A refused frame is an outcome, so this function rejects only if the
 * suite itself has a fault.
 */
export async function observeAll(
  behaviours: readonly Behaviour[],
  server: Server,
  expected: ReadonlyMap<string, string>,
  onOutcome: (behaviour: Behaviour, outcome: string) => void,
): Promise<ReadonlyMap<string, string>> {
  const outcomes = new Map<string, string>();
  const factor = server.passMarker === undefined ? retryFactor : 1;
  const patient = { ...server, patienceMs: factor * server.patienceMs };
  const one = async (behaviour: Behaviour): Promise<void> => {
    let outcome = await observe(behaviour, server);
    if (expected.has(behaviour.id) && outcome !== expected.get(behaviour.id)) {
      outcome = await observe(behaviour, patient);
    }
    outcomes.set(behaviour.id, outcome);
    onOutcome(behaviour, outcome);
  };
  const together = behaviours.filter(({ alone }) => alone !== true);
  const worker = async (): Promise<void> => {
    for (let next = together.shift(); next !== undefined; next = together.shift()) await one(next);
  };
  await Promise.all(Array.from({ length: parallelCount }, worker));
  for (const behaviour of behaviours) if (behaviour.alone === true) await one(behaviour);
  return outcomes;
}
