/** The gate's form of `pnpm measure memory`: three loads on a real node, each beside a bystander. */
import t from 'tap';

import { situations } from './loads.ts';
import { runTrial } from './trial.ts';

const transports = { 'hung-subscriber': 'tcp', 'large-senders': 'tcp', 'large-jobs': 'tls' } as const;

for (const [name, transport] of Object.entries(transports)) {
  t.test(`a node with 256 MiB serves a bystander during the load ${name}, and new clients after it`, async (t) => {
    const loads = [situations[name]!];
    const { faults, notes } = await runTrial({ mebibytes: 256, transport, nodes: 1, loads, isShort: true });
    t.same(faults, [], notes.join('; '));
  });
}
