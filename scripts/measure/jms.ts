import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

import {
  benchJavaOptions,
  buildJmsBench,
  startArtemis,
  startClassic,
  startLockstepForJms,
} from '../bench/jms/jms-systems.ts';
import type { JmsSystem } from '../bench/jms/jms-systems.ts';
import { cpuSeconds } from '../bench/processes.ts';
import { measurement } from '../measurements.ts';
import { Option, print, wholeNumber } from '../shared/command-line.ts';
import { median } from '../shared/statistics.ts';
import { Table } from '../shared/table.ts';

const loads = ['many', 'single', 'batches', 'relay', 'request', 'requests'];
const { only, runs, seconds, warmUp, bytes, nodes, peers } = measurement(
  'jms',
  `One Java program with ActiveMQ's client sends persistent texts with four properties. It needs Java 17 and Maven. The brokers take turns.
  many      16 producers that wait for each send, and 16 consumers
  single    one such producer, and one consumer
  batches   one producer and one consumer, with transactions of 100
  relay     one worker that takes a message and sends one in each transaction
  request   one requester that waits for each reply, and one responder
  requests  16 such requesters, and 16 responders`,
)
  .addOption(new Option('--only <names...>', 'the loads').choices(loads).default(loads))
  .option('--runs <n>', 'runs of each load', wholeNumber, 5)
  .option('--seconds <n>', 'duration of a run', wholeNumber, 2)
  .option('--warm-up <seconds>', 'duration of the run that precedes them', wholeNumber, 10)
  .option('--bytes <n>', 'size of a text', wholeNumber, 1024)
  .addOption(new Option('--nodes <n...>', "Lockstep's nodes").choices(['1', '3']).default(['1', '3']))
  .option('--peers', 'also measure ActiveMQ Classic and Artemis', false)
  .parse()
  .opts();

await buildJmsBench(peers);
const java = spawn('java', [...benchJavaOptions, 'lockstep.bench.Loads'], { stdio: ['pipe', 'pipe', 'inherit'] });
const lines = createInterface({ input: java.stdout })[Symbol.asyncIterator]();

async function nextLine(): Promise<string> {
  const { done, value } = await lines.next();
  if (done === true) throw new Error('the Java program has failed');
  return value;
}

interface Figures {
  readonly perSecond: number;
  readonly microseconds: number;
}

async function measureRun(system: JmsSystem, uri: string, load: string, duration: number): Promise<Figures> {
  java.stdin.write(`${uri} ${load} ${bytes} ${duration}\n`);
  await nextLine();
  const before = await cpuSeconds(system);
  const [count = 0, nanoseconds = 0] = (await nextLine()).split(' ').map(Number);
  return {
    perSecond: (count * 1e9) / nanoseconds,
    microseconds: (((await cpuSeconds(system)) - before) * 1e6) / count,
  };
}

function formatCell(results: readonly Figures[]): string {
  const rounded = (of: keyof Figures): string =>
    Number(median(results.map((one) => one[of])).toPrecision(3)).toLocaleString('en-US');
  return `${rounded('perSecond')} (${rounded('microseconds')})`;
}

const systems: JmsSystem[] = [];
try {
  if (nodes.includes('1')) systems.push(await startLockstepForJms(1));
  if (nodes.includes('1') && peers) for (const start of [startClassic, startArtemis]) systems.push(await start(false));
  if (nodes.includes('3')) systems.push(await startLockstepForJms(3));
  if (nodes.includes('3') && peers) systems.push(await startArtemis(true));
  const columns = systems.flatMap((system) =>
    Object.entries(system.uris).map(([name, uri]) => ({ system, name, uri })),
  );
  const table = new Table([['load', 8], ...columns.map(({ name }) => [name, 16] as const)], 1);
  print(`messages a second, and in brackets the broker's CPU time for each in µs\n\n${table.head()}`);
  for (const load of only) {
    for (const { system, uri } of columns) await measureRun(system, uri, load, warmUp);
    const results = columns.map((): Figures[] => []);
    for (let run = 0; run < runs; run++)
      for (const [i, { system, uri }] of columns.entries())
        results[i]!.push(await measureRun(system, uri, load, seconds));
    print(table.row([load, ...results.map(formatCell)]));
  }
} finally {
  java.kill();
  for (const system of systems) await system.stop();
}
