import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

import {
  benchJavaOptions,
  buildJmsBench,
  createListenerKeys,
  startArtemis,
  startClassic,
  startLockstepForJms,
  startLockstepWithTls,
} from '../bench/jms/jms-systems.ts';
import type { JmsSystem } from '../bench/jms/jms-systems.ts';
import { withBrokers } from '../harness/brokers.ts';
import { cpuDuring, microsPerMessage } from '../harness/processes.ts';
import { medianOf } from '../harness/statistics.ts';
import { Table } from '../harness/table.ts';
import { takeTurns } from '../harness/turns.ts';
import { measurement } from '../measurements.ts';
import { Option, print, wholeNumber } from '../shared/command-line.ts';

const loads = ['many', 'single', 'batches', 'relay', 'request', 'requests'];
/** These do not run over STOMP. The last one leaves its messages in the broker. */
const jmsLoads = ['selectors', 'topic', 'durable', 'pull', 'template', 'maps', 'xa', 'browse'];
const { only, runs, seconds, warmUp, bytes, nodes, peers, tls } = measurement(
  'jms',
  `One Java program with ActiveMQ's client sends persistent texts with four properties, and consumes them with listeners. It needs Java 25 and Maven. The brokers take turns.
  many       16 producers that wait for each send, and 16 consumers
  single     one such producer, and one consumer
  batches    one producer and one consumer, with transactions of 100
  relay      one worker that takes a message and sends one in each transaction
  request    one requester that waits for each reply, and one responder
  requests   16 such requesters, and 16 responders
These loads run only if --only names them:
  selectors  like many, and each consumer selects the messages of one producer
  topic      4 producers and 50 subscribers; it counts deliveries
  durable    the same with durable subscriptions
  pull       16 clients with a prefetch of 0, which send a message and receive one
  template   a new connection for each send and each receive, like JmsTemplate without a pool
  maps       like many, with map messages of 20 entries
  xa         like relay, with XA and two phases
  browse     one browser of a queue with 100,000 messages`,
)
  .addOption(new Option('--only <names...>', 'the loads').choices([...loads, ...jmsLoads]).default(loads))
  .option('--runs <n>', 'runs of each load', wholeNumber, 5)
  .option('--seconds <n>', 'duration of a run', wholeNumber, 2)
  .option('--warm-up <seconds>', 'duration of the run that precedes them', wholeNumber, 10)
  .option('--bytes <n>', 'size of a text', wholeNumber, 1024)
  .addOption(new Option('--nodes <n...>', "Lockstep's nodes").choices(['1', '3']).default(['1', '3']))
  .option('--peers', 'also measure ActiveMQ Classic and Artemis', false)
  .addOption(new Option('--tls', 'use TLS, with one node and with ActiveMQ Classic only').conflicts('nodes'))
  .parse()
  .opts();

await buildJmsBench(peers);
const keys = tls === true ? await createListenerKeys() : null;
const javaOptions = [...benchJavaOptions, ...(keys?.javaOptions ?? [])];
const java = spawn('java', [...javaOptions, 'lockstep.bench.Loads'], { stdio: ['pipe', 'pipe', 'inherit'] });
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
  const { result, cpuMs } = await cpuDuring(system.nodes, nextLine);
  const [count = 0, nanoseconds = 0] = result.split(' ').map(Number);
  return { perSecond: (count * 1e9) / nanoseconds, microseconds: microsPerMessage(cpuMs, count) };
}

function formatCell(results: readonly Figures[] | undefined): string {
  if (results === undefined) return '–';
  const rounded = (of: keyof Figures): string =>
    Number(medianOf(results, (one) => one[of]).toPrecision(3)).toLocaleString('en-US');
  return `${rounded('perSecond')} (${rounded('microseconds')})`;
}

function listStarts(): (() => Promise<JmsSystem>)[] {
  const starts: (() => Promise<JmsSystem>)[] = [];
  if (keys !== null) {
    starts.push(() => startLockstepWithTls(keys));
    if (peers) starts.push(() => startClassic(keys));
    return starts;
  }
  if (nodes.includes('1')) starts.push(() => startLockstepForJms(1));
  if (nodes.includes('1') && peers) starts.push(startClassic, () => startArtemis(false));
  if (nodes.includes('3')) starts.push(() => startLockstepForJms(3));
  if (nodes.includes('3') && peers) starts.push(() => startArtemis(true));
  return starts;
}

async function compare(systems: readonly JmsSystem[]): Promise<void> {
  const columns = systems.flatMap((system) =>
    Object.entries(system.uris).map(([name, uri]) => ({ system, name, uri })),
  );
  const table = new Table([['load', 9], ...columns.map(({ name }) => [name, 16] as const)], 1);
  print(`messages a second, and in brackets the broker's CPU time for each in µs\n\n${table.head()}`);
  for (const load of only) {
    const measured = columns.filter(({ uri }) => loads.includes(load) || !uri.startsWith('stomp:'));
    const results = await takeTurns(measured, {
      runs,
      warmUp: ({ system, uri }) => measureRun(system, uri, load, warmUp),
      measure: ({ system, uri }) => measureRun(system, uri, load, seconds),
    });
    print(table.row([load, ...columns.map((column) => formatCell(results.get(column)))]));
  }
}

await withBrokers(async (keep) => {
  try {
    const systems: JmsSystem[] = [];
    for (const start of listStarts()) systems.push(await keep(start()));
    await compare(systems);
  } finally {
    java.kill();
  }
});
