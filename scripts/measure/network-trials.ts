import { faultyNetwork, topologies } from '@lockstep/test/chaos';

import { measureScenario, printSummary } from '../harness/scenario-runs.ts';
import { measurement } from '../measurements.ts';
import { Option, print, wholeNumber } from '../shared/command-line.ts';

const {
  shape: wanted,
  json,
  ...amounts
} = measurement(
  'network-trials',
  "Clients of every broker send to a queue and a topic and consume both, and one client sends requests to another, far away. Meanwhile masters get SIGKILL, a broker of one node is killed and revived, and links are cut. Each message must be consumed once, and reach each subscriber once; otherwise the exit code is 1, and the brokers' data and logs stay.",
)
  .addOption(
    new Option('--shape <name>', 'how the brokers are linked')
      .choices([...topologies, 'all'] as const)
      .default('all' as const),
  )
  .option('--messages <n>', 'messages that the clients send', wholeNumber, 10_000)
  .option('--kills <n>', 'processes that are killed', wholeNumber, 6)
  .option('--cuts <n>', 'links that are cut', wholeNumber, 6)
  .option('--moves <n>', 'the queue has one consumer, which goes to another broker this often', wholeNumber, 0)
  .option('--seed <n>', 'chooses what fails, and when', wholeNumber, 1)
  .option('--json', 'print JSON', false)
  .parse()
  .opts();

const onFault = (what: string): void => {
  if (!json) print(`  ${what}`);
};
for (const topology of topologies.filter((known) => wanted === 'all' || wanted === known)) {
  if (!json) print(`${topology}, seed ${amounts.seed}`);
  const started = performance.now();
  const summary = await measureScenario(faultyNetwork({ ...amounts, topology }), amounts.seed, onFault);
  const seconds = Math.round((performance.now() - started) / 1000);
  if (json) print(JSON.stringify({ topology, ...amounts, seconds, ...summary, timeline: undefined }));
  else {
    printSummary(summary);
    print(`${topology}: ${summary.isClean ? 'each message came once' : 'FAILED'}, ${seconds} s`);
  }
}
