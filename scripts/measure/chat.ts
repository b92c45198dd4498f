import { setTimeout as pause } from 'node:timers/promises';

import { patientSettings, until } from '@lockstep/test/harness';
import type { ProcessCluster } from '@lockstep/test/harness';

import { withCluster } from '../harness/brokers.ts';
import { frame, LoadClient, range } from '../harness/load-client.ts';
import { askProbe, probeOptions, profileOptions } from '../harness/probe.ts';
import { idlePercents } from '../harness/processes.ts';
import { median, sum } from '../harness/statistics.ts';
import { Table } from '../harness/table.ts';
import { repeat } from '../harness/turns.ts';
import { measurement } from '../measurements.ts';
import { decimal, positiveNumber, print } from '../shared/command-line.ts';

const { scale, nodes, seconds, profile } = measurement(
  'chat',
  "Each room is a topic that retains messages, and has one message and a durable subscription whose client is away. Each reader has a connection without heart-beats, and reads the pattern of one room. A row of turns has the CPU time of the longest turn, the longest elapsed time, and the longest pause for garbage collection. The command fails if the median of a node's idle CPU time is 2 % of a core or more, or if a turn takes more than 100 ms of CPU time.",
)
  .option('--scale <factor>', 'how much larger all amounts are', decimal, 1)
  .option('--nodes <n>', 'nodes of the broker', positiveNumber, 3)
  .option('--seconds <n>', 'duration of each phase, and of each of nine idle intervals', positiveNumber, 30)
  .option('--profile <directory>', 'write CPU profiles of all nodes, which itself takes several percent of a core')
  .parse()
  .opts();

const [rooms, readerCount] = [Math.round(100_000 * scale), Math.round(10_000 * scale)];
const [idlePercentMax, turnMsMax] = [2, 100];
const idleIntervals = 9;
const messagesPerSecond = 200;
const perConnection = 500;
const connectingAtOnce = 100;
/** Enough for every node to take a snapshot. */
const snapshotBytes = 72 * 1024 * 1024;
const bodyBytes = 64 * 1024;

const say = (room: number): string => frame('SEND', `destination:/topic/chat.${room}.text`);

async function createRooms(port: number): Promise<void> {
  for (let from = 0; from < rooms; from += perConnection) {
    const client = new LoadClient(port, [`client-id:members-${from}`]);
    const to = Math.min(rooms, from + perConnection);
    const subscribe = (i: number): string =>
      frame('SUBSCRIBE', `id:${i}`, `destination:/topic/chat.${i}.text`, `activemq.subscriptionName:${i}`);
    await client.request(range(from, to, subscribe).join(''));
    await client.disconnect();
    const sender = new LoadClient(port);
    await sender.request(range(from, to, say).join(''));
    await sender.disconnect();
  }
}

async function connectReaders(cluster: ProcessCluster): Promise<readonly LoadClient[]> {
  const connect = async (i: number): Promise<LoadClient> => {
    const reader = new LoadClient(cluster.nodes[i % nodes]!.stompPort);
    await reader.request(frame('SUBSCRIBE', 'id:0', `destination:/topic/chat.${i}.*`, 'x-stream-offset:first'));
    return reader;
  };
  const readers: LoadClient[] = [];
  for (let from = 0; from < readerCount; from += connectingAtOnce)
    readers.push(...(await Promise.all(range(from, Math.min(readerCount, from + connectingAtOnce), connect))));
  return readers;
}

async function talk(sender: LoadClient, readers: readonly LoadClient[]): Promise<void> {
  const batch = messagesPerSecond / 10;
  const count = seconds * messagesPerSecond;
  for (let from = 0; from < count; from += batch)
    await Promise.all([sender.request(range(from, from + batch, (i) => say(i % readerCount)).join('')), pause(100)]);
  const received = (): number => sum(readers.map(({ messages }) => messages));
  await until('all messages', () => received() === readerCount + count);
}

async function fillJournal(sender: LoadClient): Promise<void> {
  const send = `SEND\ndestination:/topic/chat.pictures\n\n${'x'.repeat(bodyBytes)}\0`;
  for (let bytes = 0; bytes < snapshotBytes; bytes += bodyBytes) await sender.request(send);
  await pause(seconds * 1000);
}

async function measure(cluster: ProcessCluster): Promise<void> {
  const master = await cluster.settled();
  const all = [master, ...cluster.nodes.filter((node) => node !== master)];
  const table = new Table([['figure', 30], ...all.map((_, i) => [i === 0 ? 'master' : 'slave', 14] as const)], 1);
  await createRooms(master.stompPort);
  const readers = await connectReaders(cluster);
  const sender = new LoadClient(master.stompPort);
  // In the first minutes, V8 shrinks the heap with a few full collections. The median leaves them out, and the mean has them.
  const intervals = await repeat(idleIntervals, () => idlePercents(all, seconds, 'threads'));
  const idle = all.map((_, i) => intervals.map((percents) => percents[i]!));
  print(table.head());
  print(table.row(['idle, % of a core: median', ...idle.map((percents) => median(percents).toFixed(2))]));
  print(table.row(['idle, % of a core: mean', ...idle.map((percents) => (sum(percents) / idleIntervals).toFixed(2))]));
  if (idle.some((percents) => median(percents) >= idlePercentMax)) process.exitCode = 1;
  await Promise.all(all.map(async (node) => askProbe(node, 'turns')));
  for (const [name, phase] of [
    ['idle', () => pause(seconds * 1000)],
    [`${messagesPerSecond} msg/s`, () => talk(sender, readers)],
    ['a snapshot', () => fillJournal(sender)],
  ] as const) {
    await phase();
    const turns = await Promise.all(all.map(async (node) => askProbe(node, 'turns')));
    const cells = turns.map(({ cpuMs, wallMs, collectionMs }) =>
      [cpuMs, wallMs, collectionMs].map(Math.round).join('; '),
    );
    print(table.row([`longest turn, ms: ${name}`, ...cells]));
    if (turns.some(({ cpuMs }) => cpuMs > turnMsMax)) process.exitCode = 1;
  }
  const memory = await Promise.all(all.map(async (node) => askProbe(node, 'memory')));
  print(table.row(['heap and buffers, MB', ...memory.map((bytes) => (bytes / 1e6).toFixed(0))]));
  for (const client of [sender, ...readers]) client.drop();
  if (profile !== undefined) await Promise.all(all.map(async (node) => cluster.kill(node, 'SIGTERM')));
}

const config = JSON.stringify({
  cluster: { electionMs: '10s' },
  limits: { ...patientSettings.limits, connections: readerCount + 100 },
  destinations: [{ match: '/topic/chat.>', retain: 100, retainFor: '7d' }],
});
await withCluster({ nodes, config, launch: { nodeOptions: [...probeOptions, ...profileOptions(profile)] } }, measure);
