import { conduct, products, tallyOf, trials } from '@lockstep/test/chaos';
import type { Tally } from '@lockstep/test/chaos';
import { tallyKey, tallyRows } from '@lockstep/test/compatibility';

import { print } from '../shared/command-line.ts';
import type { Observation } from './observation.ts';

/** Counts lost, doubled and stuck messages in networks of three brokers, by trial and system. */
export async function observeNetworks({
  wants,
  wantsSystem,
  stopAtSignal,
}: Observation): Promise<ReadonlyMap<string, Tally>> {
  const seen = new Map<string, Tally>();
  for (const trial of trials.filter(({ name }) => wants(name))) {
    for (const { name, link } of products.filter((system) => wantsSystem(system.name))) {
      print(`${trial.name}: ${name}`);
      const brokers = await link(trial.shape);
      const stop = stopAtSignal({ stop: async () => brokers.stop(false) });
      try {
        const result = await conduct(brokers, [trial.act(brokers)]);
        const [reason] = result.verdict.unavailable!;
        if (reason !== undefined) throw new Error(`the trial has not ended: ${reason}`);
        seen.set(tallyKey(trial.name, name), tallyOf(result));
      } finally {
        await stop();
      }
    }
  }
  print(tallyRows(seen).join('\n'));
  return seen;
}
