import { disruptions, survivingClients } from '@lockstep/test/chaos';

import { measurement } from '../measurements.ts';
import { Option, print, wholeNumber } from '../shared/command-line.ts';
import { measureScenario, printSummary } from '../shared/scenario-runs.ts';
import { quantile } from '../shared/statistics.ts';

const {
  rounds,
  client: library,
  how,
  pace,
  json,
} = measurement(
  'surviving-clients',
  `Producers with receipts, consumers of every acknowledgement mode and open transactions stay on nodes that keep running. Prints the longest time between two receipts of a producer in each round, and whatever a client should not have seen: lost, repeated or reordered messages, and connections that ended.

kill, stop  the master gets SIGKILL or SIGSTOP
partition   a master or slave is cut off until the master misses it, wholly or in one direction
rolling     each node in turn is restarted cleanly
transfer    the master hands over to each node in turn`,
)
  .option('--rounds <n>', 'how often it happens', wholeNumber, 30)
  .addOption(
    new Option('--client <library>', 'a client library that runs beside the clients of the harness').choices([
      'stomp.py',
      'ruby',
    ] as const),
  )
  .addOption(new Option('--how <name>', 'what happens to the other node').choices(disruptions).default('kill' as const))
  .option('--pace <ms>', 'time between two SENDs of a producer', wholeNumber, 10)
  .option('--json', 'print JSON', false)
  .parse()
  .opts();

const pausesMs: number[] = [];
const onPause = (what: string, pauseMs: number): void => {
  pausesMs.push(pauseMs);
  if (!json) print(`${String(pausesMs.length).padStart(3)} ${what}: ${Math.round(pauseMs)} ms`);
};
const programs = library === undefined ? [] : ([library === 'ruby' ? 'ruby' : 'python'] as const);
const scenario = survivingClients({ [how]: rounds }, { paceMs: pace, programs, restMs: 1500, onPause });
const summary = await measureScenario(scenario, 1);
const at = (share: number): number => Math.round(quantile(pausesMs, share));
const pauses = { medianMs: at(0.5), p90Ms: at(0.9), worstMs: at(1) };
if (json) print(JSON.stringify({ how, library, ...pauses, pausesMs, ...summary, timeline: undefined }));
else {
  print(`${how}, ${pausesMs.length} rounds: pause ${JSON.stringify(pauses)}`);
  printSummary(summary);
}
