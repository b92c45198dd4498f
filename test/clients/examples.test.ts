/**
 * The contract of docs/clients/libraries.md: runs each example program through each event. With arguments, it plays only
 * the events that have one of these texts in their names.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { enterOwnNetwork, PacketFilter, silences } from '../harness/packet-filter.ts';
import { failOverElection } from '../harness/patient-settings.ts';
import { patience } from '../harness/until.ts';
import { clientPortsOf, Deployment } from './examples/deployment.ts';
import type { StartOptions } from './examples/deployment.ts';
import { withAsyncHandler } from './examples/libraries.ts';
import { socketsOf } from './examples/program.ts';
import type { Program } from './examples/program.ts';
import { asWorker } from './examples/workers.ts';

enterOwnNetwork();

/** The programs' timers are the subject. A short run shares the machine with other suites, and only guards against a hang. */
const failOverMsMax = isShortRun ? 180_000 : 40_000;

const withFailOver = { cluster: { electionMs: failOverElection } };

const numbered = (name: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => `${name} ${i}`);
const producersOf = (programs: readonly Program[]): readonly Program[] =>
  programs.filter(({ role }) => role === 'producer');

async function acknowledgesAll(deployment: Deployment, consumer: Program): Promise<void> {
  await consumer.waitFor('acknowledge all', async () => (await deployment.messages(consumer.queue)).length === 0);
}

/** Each consumer processes all its messages. Each producer stores its messages once and in order, and then exits. */
async function checkNothingLost(t: Test, deployment: Deployment, programs: readonly Program[]): Promise<void> {
  for (const program of programs) {
    const { name, child, given, done } = program;
    await program.catchesUp();
    if (program.role === 'consumer') {
      await acknowledgesAll(deployment, program);
      t.same(new Set(done.toSorted()), new Set(given.toSorted()), `${name} has processed each message`);
      continue;
    }
    child.stdin.end();
    await program.waitFor('exit', () => child.exitCode === 0);
    t.same(done, given, `${name} has reported each message`);
    t.same(await deployment.bodies(program.queue), given, `${name} has stored each message once`);
  }
}

async function awaitFailOver(t: Test, programs: readonly Program[], sinceMs: number): Promise<void> {
  const tookMs = (): number => performance.now() - sinceMs;
  const awaitOne = async (program: Program): Promise<void> => {
    await t.resolves(
      program
        .catchesUp(failOverMsMax - tookMs() / patience)
        .then(() => t.comment(`${program.name}: ${Math.round(tookMs() / 1000)} s`)),
      `${program.name} works at another node`,
    );
  };
  await Promise.all(programs.map(awaitOne));
}

async function playSilence(t: Test, silence: string): Promise<void> {
  const deployment = await Deployment.start(t, withFailOver);
  const programs = await deployment.startAtFirstNode();
  const sinceMs = performance.now();
  silences[silence]!(deployment.cluster, deployment.first);
  await deployment.give(programs, ...numbered('later', 3));
  await awaitFailOver(t, programs, sinceMs);
  if (t.passing()) await checkNothingLost(t, deployment, programs);
}

async function playSilentStart(t: Test, silence: string): Promise<void> {
  const deployment = await Deployment.start(t, withFailOver);
  silences[silence]!(deployment.cluster, deployment.first);
  await deployment.cluster.master(deployment.first);
  const sinceMs = performance.now();
  const programs = await deployment.startAtFirstNode();
  await awaitFailOver(t, programs, sinceMs);
  if (t.passing()) await checkNothingLost(t, deployment, programs);
}

async function playRestart(t: Test, signal: NodeJS.Signals): Promise<void> {
  const deployment = await Deployment.start(t);
  const { cluster, first } = deployment;
  const programs = await deployment.startAtFirstNode();
  // The signal comes while messages are in flight.
  const flowing = new Promise<void>((resolve) => (producersOf(programs)[0]!.onDone = resolve));
  await Promise.all([
    deployment.give(programs, ...numbered('during', 100)),
    flowing.then(async () => cluster.kill(first, signal)),
  ]);
  if (signal === 'SIGTERM') cluster.revive(first);
  await deployment.give(programs, 'later');
  await checkNothingLost(t, deployment, programs);
}

async function playLostMajority(t: Test): Promise<void> {
  const deployment = await Deployment.start(t, withFailOver);
  const { cluster, first } = deployment;
  const programs = await deployment.startAtFirstNode();
  const others = cluster.nodes.slice(1);
  await Promise.all(others.map(async (node) => cluster.kill(node)));
  await deployment.give(producersOf(programs), 'during');
  await cluster.logged(first, /closed the client connections/);
  for (const { name, done } of producersOf(programs)) t.same(done, ['first'], `${name} reports nothing meanwhile`);
  for (const node of others) cluster.revive(node);
  await cluster.settled();
  await deployment.give(programs, 'later');
  await checkNothingLost(t, deployment, programs);
}

/** `stored`: the messages that the broker accepts before it refuses. */
async function playRefusal(t: Test, options: StartOptions, reason: RegExp, stored: readonly string[]): Promise<void> {
  const deployment = await Deployment.start(t);
  const connects = PacketFilter.countConnects(clientPortsOf(...deployment.cluster.nodes));
  const sinceMs = performance.now();
  const attemptsMax = (): number => 1 + (performance.now() - sinceMs) / 1000;
  const programs = deployment.startPrograms(options);
  await deployment.give(producersOf(programs), 'first', 'second', 'third');
  for (const program of programs) {
    const refusals = (): number => program.errors.filter((line) => reason.test(line)).length;
    await program.waitFor('print the reason', () => refusals() >= 4 || program.done.length > stored.length);
    t.same(program.done, stored, `${program.name} reports no refused message`);
  }
  t.ok(connects.count <= programs.length * attemptsMax(), 'the programs connect at most once a second');
}

/** The broker ends the wait after `sendWait`. A program with a shorter timeout ends it itself. */
async function playWaitingSend(t: Test, sendWait: string, reason: RegExp): Promise<void> {
  const deployment = await Deployment.start(t, { limits: { sendWait } });
  const producers = deployment.startPrograms({ roles: ['producer'], kind: 'waiting' });
  const bodies = numbered('order', 3);
  await deployment.give(producers, ...bodies);
  const follow = async (producer: Program): Promise<void> => {
    const { name, queue, done, errors } = producer;
    await producer.waitFor('fill its queue', () => done.length > 0);
    errors.length = 0;
    await producer.waitFor('give up its SEND', () => errors.some((line) => reason.test(line)) || done.length > 1);
    const subscription = await deployment.client.subscribe(queue);
    for (const [i, body] of bodies.entries()) {
      const message = (await subscription.next()).value!;
      t.equal(message.text(), body, `${name} has stored the next message`);
      t.same(done.slice(i + 1), [], `${name} has reported no message that still waits`);
      await message.ack();
    }
    await producer.catchesUp();
    await acknowledgesAll(deployment, producer);
  };
  await Promise.all(producers.map(follow));
}

async function playQuietMinute(t: Test): Promise<void> {
  const deployment = await Deployment.start(t);
  const idle = deployment.startPrograms();
  const busy = deployment.startPrograms({
    roles: ['consumer'],
    edit: (source, { longJob }) => withAsyncHandler(source).replace(/(?:#|\/\/) process the message.*/, () => longJob),
  });
  const programs = [...idle, ...busy];
  await deployment.give(programs, 'first');
  for (const program of programs) await program.catchesUp();
  const sockets = await socketsOf(programs);
  const sinceMs = performance.now();
  await deployment.give(busy, 'long', ...numbered('behind', 50));
  for (const consumer of busy) await acknowledgesAll(deployment, consumer);
  t.ok(performance.now() - sinceMs >= 60_000, 'the jobs have taken a minute');
  await deployment.give(programs, 'later');
  for (const program of programs) await program.catchesUp();
  for (const [i, now] of (await socketsOf(programs)).entries()) {
    const { name, done, given } = programs[i]!;
    t.same([now.length, now], [1, sockets[i]], `${name} keeps its connection`);
    t.same(done, given, `${name} handles each message once`);
  }
}

/** `signal`: for the workers' node during their first jobs. Without one, these jobs time out. */
async function playTransactions(t: Test, signal: NodeJS.Signals | null): Promise<void> {
  const deployment = await Deployment.start(t);
  const gate = join(deployment.cluster.directory, 'gate');
  const workers = await deployment.startAtFirstNode({
    roles: ['consumer'],
    edit: (source, { name }, queue) =>
      asWorker(name, source, { queue, gate, ackTimeoutMs: signal === null ? 2000 : 0 }),
  });
  if (signal === null) {
    for (const worker of workers)
      await worker.waitFor('exceed its timeout', async () =>
        (await deployment.messages(worker.queue)).some(({ headers }) => headers['redelivered'] === 'true'),
      );
  } else {
    await deployment.cluster.kill(deployment.first, signal);
    deployment.cluster.revive(deployment.first);
    await deployment.cluster.settled();
  }
  writeFileSync(gate, '');
  await deployment.give(workers, 'second');
  await checkNothingLost(t, deployment, workers);
  for (const { name, queue, given } of workers)
    t.same((await deployment.bodies(`${queue}-results`)).toSorted(), given, `${name} has one result for each job`);
}

interface Event {
  readonly name: string;
  readonly play: (t: Test) => Promise<void>;
  readonly isNightly?: boolean;
}

const full = /the queue is full/;
/** The longest events come first. */
const events: readonly Event[] = [
  { name: 'a minute without messages, and a job of a minute', play: playQuietMinute },
  { name: 'their node loses power', play: (t) => playSilence(t, 'loses power') },
  { name: 'their node hangs', play: (t) => playSilence(t, 'hangs'), isNightly: true },
  { name: 'a SEND waits until its ERROR', play: (t) => playWaitingSend(t, '30s', full), isNightly: true },
  { name: 'a SEND waits beyond their timeouts', play: (t) => playWaitingSend(t, '45s', /./), isNightly: true },
  { name: 'the broker has no majority', play: playLostMajority, isNightly: true },
  {
    name: 'their first node is without power at the start',
    play: (t) => playSilentStart(t, 'loses power'),
    isNightly: true,
  },
  { name: 'their first node hangs at the start', play: (t) => playSilentStart(t, 'hangs') },
  { name: 'their node is killed', play: (t) => playRestart(t, 'SIGKILL') },
  { name: 'their node is restarted', play: (t) => playRestart(t, 'SIGTERM'), isNightly: true },
  {
    name: 'refusals by a full queue',
    play: (t) => playRefusal(t, { roles: ['producer'], kind: 'rejecting' }, full, ['first']),
  },
  {
    name: 'refusals for a missing permission',
    play: (t) => playRefusal(t, { kind: 'operations' }, /has no \w+ permission/, []),
  },
  {
    name: 'refusals of a wrong passcode',
    play: (t) => playRefusal(t, { passcode: 'wrong' }, /with this passcode/, []),
  },
  { name: 'with transactions, SIGKILL during a job', play: (t) => playTransactions(t, 'SIGKILL') },
  { name: 'with transactions, SIGTERM during a job', play: (t) => playTransactions(t, 'SIGTERM') },
  { name: 'with transactions, a job times out', play: (t) => playTransactions(t, null) },
];

// The suite's runner limits the time of this file.
t.setTimeout(0);
t.jobs = 2;
const wanted = process.argv.slice(2);
for (const { name, play, isNightly = false } of events) {
  const isChosen = wanted.length > 0 ? wanted.some((text) => name.includes(text)) : !(isNightly && isShortRun);
  if (isChosen) t.test(name, { timeout: 0 }, play);
}
