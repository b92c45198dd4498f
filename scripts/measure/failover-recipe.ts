import { setTimeout as pause } from 'node:timers/promises';

import { enterOwnNetwork, FailoverRecipe } from '@lockstep/test/harness';

import { median } from '../harness/statistics.ts';
import { measurement } from '../measurements.ts';
import { print, wholeNumber } from '../shared/command-line.ts';

const waitMsMax = 6000;
const tickMs = 100;
const jobsPerTick = 10;

const { rounds, minutes } = measurement(
  'failover-recipe',
  `Three nodes and Lockstep's clients have the settings of docs/operate/failover.md. First, a client at each node sends and
runs 100 jobs a second. Then the master and a slave in turn lose power or hang. The command fails after a false alarm,
and if somebody waits for more than ${waitMsMax} ms. It needs nftables, and the right to make network namespaces.`,
)
  .option('--rounds <n>', 'how often a node falls silent', wholeNumber, 10)
  .option('--minutes <n>', 'duration of the load without faults', wholeNumber, 10)
  .parse()
  .opts();
enterOwnNetwork();

async function runWithoutFaults(recipe: FailoverRecipe): Promise<void> {
  const { cluster } = recipe;
  const master = await cluster.connected();
  const termOf = async (): Promise<number> => (await cluster.status(master))!.term;
  const firstTerm = await termOf();
  const clients = await Promise.all(cluster.nodes.map(async (node) => recipe.connect(node)));
  let jobs = 0;
  let redelivered = 0;
  const count = ({ headers }: { readonly headers: ReadonlyMap<string, string> }): void => {
    jobs++;
    if (headers.get('redelivered') === 'true') redelivered++;
  };
  for (const client of clients) await client.work('/queue/jobs', count, { concurrency: 10 });
  const bodies = Array.from({ length: jobsPerTick }, () => 'x'.repeat(1024));
  const endMs = performance.now() + minutes * 60_000;
  while (performance.now() < endMs)
    await Promise.all([pause(tickMs), ...clients.map(async (client) => client.sendAll('/queue/jobs', bodies))]);
  const elections = (await termOf()) - firstTerm;
  print(`${jobs} jobs: ${recipe.disconnects} lost connections, ${redelivered} redeliveries, ${elections} elections`);
  if (recipe.disconnects + redelivered + elections > 0) process.exitCode = 1;
  await Promise.all(clients.map(async (client) => client.close()));
}

async function loseNodes(recipe: FailoverRecipe): Promise<void> {
  const waits = new Map<string, number[]>();
  for (let round = 0; round < rounds; round++) {
    const role = round % 4 < 2 ? 'master' : 'slave';
    const silence = round % 2 === 0 ? 'loses power' : 'hangs';
    for (const [party, waitMs] of Object.entries(await recipe.loseNode(role, silence)))
      waits.set(party, [...(waits.get(party) ?? []), waitMs]);
  }
  for (const [party, times] of waits) {
    print(`${party}: median ${median(times)} ms (${times.join(' ')})`);
    if (Math.max(...times) > waitMsMax) process.exitCode = 1;
  }
}

const recipe = await FailoverRecipe.start();
try {
  await runWithoutFaults(recipe);
  await loseNodes(recipe);
} finally {
  await recipe.cluster.stop();
}
