/** The contract of docs/clients/libraries.md: the events that each example program must survive. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { isShortRun } from '@lockstep/testkit';
import type { Test } from 'tap';

import { PacketFilter, silences } from '../../harness/packet-filter.ts';
import { failOverElection } from '../../harness/patient-settings.ts';
import { patience } from '../../harness/until.ts';
import { asApplication, hasApplication, takesIds } from './applications.ts';
import { clientPortsOf, Deployment } from './deployment.ts';
import type { StartOptions } from './deployment.ts';
import { withAsyncHandler } from './libraries.ts';
import type { Library } from './libraries.ts';
import { socketsOf } from './program.ts';
import type { Program } from './program.ts';
import { asWorker, hasHeaders } from './workers.ts';

type Libraries = readonly Library[];

/** The programs' timers are the subject. A short run shares the machine with other suites, and only guards against a hang. */
const failOverMsMax = isShortRun ? 180_000 : 40_000;

const full = /the queue is full/;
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

async function playSilence(t: Test, libraries: Libraries, silence: string): Promise<void> {
  const deployment = await Deployment.start(t, libraries, withFailOver);
  const programs = await deployment.startAtFirstNode();
  const sinceMs = performance.now();
  silences[silence]!(deployment.cluster, deployment.first);
  await deployment.give(programs, ...numbered('later', 3));
  await awaitFailOver(t, programs, sinceMs);
  if (t.passing()) await checkNothingLost(t, deployment, programs);
}

async function playSilentStart(t: Test, libraries: Libraries, silence: string): Promise<void> {
  const deployment = await Deployment.start(t, libraries, withFailOver);
  silences[silence]!(deployment.cluster, deployment.first);
  await deployment.cluster.master(deployment.first);
  const sinceMs = performance.now();
  const programs = await deployment.startAtFirstNode();
  await awaitFailOver(t, programs, sinceMs);
  if (t.passing()) await checkNothingLost(t, deployment, programs);
}

async function playRestart(t: Test, libraries: Libraries, signal: NodeJS.Signals): Promise<void> {
  const deployment = await Deployment.start(t, libraries);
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

async function playLostMajority(t: Test, libraries: Libraries): Promise<void> {
  const deployment = await Deployment.start(t, libraries, withFailOver);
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
async function playRefusal(
  t: Test,
  libraries: Libraries,
  options: StartOptions,
  reason: RegExp,
  stored: readonly string[],
): Promise<void> {
  const deployment = await Deployment.start(t, libraries);
  const connects = PacketFilter.countConnects(clientPortsOf(...deployment.cluster.nodes));
  const sinceMs = performance.now();
  const attemptsMax = (): number => 1 + (performance.now() - sinceMs) / 1000;
  const programs = deployment.startPrograms(options);
  await deployment.give(producersOf(programs), 'first', 'second', 'third');
  for (const program of programs) {
    const count = (pattern: RegExp): number => program.errors.filter((line) => pattern.test(line)).length;
    const { furtherAttempt } = program.library;
    const refusals = (): number =>
      count(reason) + (furtherAttempt !== undefined && count(reason) > 0 ? count(furtherAttempt) : 0);
    await program.waitFor('print the reason', () => refusals() >= 4 || program.done.length > stored.length);
    t.same(program.done, stored, `${program.name} reports no refused message`);
  }
  const connections = programs.reduce((sum, { library }) => sum + (library.connections ?? 1), 0);
  t.ok(connects.count <= connections * attemptsMax(), 'the programs connect at most once a second');
}

/** The broker ends the wait after `sendWait`. A program with a shorter timeout ends it itself. */
async function playWaitingSend(t: Test, libraries: Libraries, sendWait: string, reason: RegExp): Promise<void> {
  const deployment = await Deployment.start(t, libraries, { limits: { sendWait } });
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

async function playInterruption(t: Test, libraries: Libraries): Promise<void> {
  const deployment = await Deployment.start(t, libraries, { limits: { sendWait: '5s' } });
  const edit = asApplication('timeLimit');
  const producers = deployment.startPrograms({ roles: ['producer'], kind: 'waiting', edit });
  const follow = async (producer: Program): Promise<void> => {
    const { name, queue, done, errors } = producer;
    await deployment.give([producer], 'first', 'limited');
    await producer.waitFor('be interrupted', () => done.length > 1);
    t.same(done, ['first', 'interrupted'], `${name} lets the application interrupt its call`);
    errors.length = 0;
    // The queue gets room for one message, and up to three want it.
    const subscription = await deployment.client.subscribe(queue);
    await (await subscription.next()).value!.ack();
    await deployment.give([producer], 'next', 'last');
    await producer.waitFor('be refused', () => errors.some((line) => full.test(line)));
    const reported = done.slice(2);
    const queued = await deployment.bodies(queue);
    const early = reported.filter((body) => !queued.includes(body));
    if (!t.same(early, [], `${name} has reported no message that still waits`)) return;
    const stored: string[] = [];
    while (!stored.includes('last')) {
      const message = (await subscription.next()).value!;
      stored.push(message.text());
      await message.ack();
    }
    await producer.catchesUp();
    t.same(done.slice(2), ['next', 'last'], `${name} has reported the later messages`);
    // The interrupted message may have been stored.
    t.same(
      stored.filter((_, i) => i !== stored.indexOf('limited')),
      ['next', 'last'],
      `${name} has stored each once`,
    );
  };
  await Promise.all(producers.map(follow));
}

/** The programs can reach only the first node, which restarts once for each signal. */
async function playCallers(
  t: Test,
  libraries: Libraries,
  callers: 'threads' | 'forks',
  signals: readonly NodeJS.Signals[],
): Promise<void> {
  const deployment = await Deployment.start(t, libraries);
  const { cluster, first } = deployment;
  PacketFilter.refuse(clientPortsOf(...cluster.nodes.slice(1)));
  const producers = deployment.startPrograms({ roles: ['producer'], edit: asApplication(callers) });
  const give = async (...bodies: readonly string[]): Promise<void> => {
    await deployment.give(producers, ...bodies);
    for (const producer of producers) await producer.catchesUp();
  };
  await give('first');
  // Each fork makes a connection for its one message.
  const count = callers === 'forks' ? 16 : 100;
  await give(...numbered('before', 16));
  for (const [round, signal] of signals.entries()) {
    const flowing = new Promise<void>((resolve) => (producers[0]!.onDone = resolve));
    const restart = async (): Promise<void> => {
      await cluster.kill(first, signal);
      cluster.revive(first);
    };
    await Promise.all([give(...numbered(`round ${round}`, count)), flowing.then(restart)]);
  }
  for (const { name, queue, given, done } of producers) {
    t.same(done.toSorted(), given.toSorted(), `each call of ${name} has returned`);
    t.same((await deployment.bodies(queue)).toSorted(), given.toSorted(), `${name} has stored each message once`);
  }
}

/** Texts that a library may cut, trim, escape wrongly or take for nothing. Some differ only in such a detail. */
const oddTexts = [
  ...['0', 'order:4711', 'order\\c4711', 'order\\', 'order', ' order', 'order ', 'order\t', '%00 %s $x "q"'],
  ...['two\nlines', 'two\\nlines', 'two\rlines', 'two\n\nlines', 'two lines', 'grüße 日本 🙂'],
];

async function playOddTexts(t: Test, libraries: Libraries): Promise<void> {
  const deployment = await Deployment.start(t, libraries);
  const ids = [...oddTexts, 'a\0b', 'a\0c', '\0', 'x'.repeat(300)];
  const bodies = ['', 'a\0b', '\0', '\0\nSEND', ...oddTexts];
  const lineOf = (id: string, body: string): string =>
    [id, body].map((text) => Buffer.from(text).toString('hex')).join('-');
  const produce = async (producer: Program): Promise<void> => {
    const { name, queue, library } = producer;
    const repetitions = takesIds(library) ? ids.map((id) => lineOf(id, 'repeated')) : [];
    const lines = bodies.map((body, i) => lineOf(ids[i]!, body));
    await deployment.give([producer], ...lines, ...repetitions, lineOf('last', 'last'));
    await producer.catchesUp();
    const stored: string[] = [];
    for await (const message of await deployment.client.subscribe(queue)) {
      if (message.text() === 'last') break;
      stored.push(message.text());
    }
    t.strictSame(stored, bodies, `${name} has stored each body whole, and once for each id`);
  };
  const consume = async (consumer: Program): Promise<void> => {
    await deployment.give([consumer], ...bodies, 'last');
    await consumer.waitFor('print the last body', () => consumer.done.includes('last'));
    const lines = consumer.given.flatMap((body) => body.split(/[\r\n]/));
    t.strictSame(consumer.done, lines, `${consumer.name} has got each body whole`);
  };
  await Promise.all([
    ...deployment.startPrograms({ roles: ['producer'], edit: asApplication('texts') }).map(produce),
    ...deployment.startPrograms({ roles: ['consumer'] }).map(consume),
  ]);
}

async function playQuietMinute(t: Test, libraries: Libraries): Promise<void> {
  const deployment = await Deployment.start(t, libraries);
  const idle = deployment.startPrograms();
  const busy = deployment.startPrograms({
    roles: ['consumer'],
    edit: (source, { longJob }) => withAsyncHandler(source).replace(/(?:#|\/\/) process the message.*/, () => longJob),
  });
  const programs = [...idle, ...busy];
  await deployment.give(programs, 'first');
  for (const program of programs) await program.catchesUp();
  const ports = clientPortsOf(...deployment.cluster.nodes);
  const sockets = await socketsOf(programs, ports);
  const sinceMs = performance.now();
  await deployment.give(busy, 'long', ...numbered('behind', 50));
  for (const consumer of busy) await acknowledgesAll(deployment, consumer);
  t.ok(performance.now() - sinceMs >= 60_000, 'the jobs have taken a minute');
  await deployment.give(programs, 'later');
  for (const program of programs) await program.catchesUp();
  for (const [i, now] of (await socketsOf(programs, ports)).entries()) {
    const { name, library, done, given } = programs[i]!;
    t.same([now.length, now], [library.connections ?? 1, sockets[i]], `${name} keeps its connection`);
    t.same(done, given, `${name} handles each message once`);
  }
}

/** `signal`: for the workers' node during their first jobs. Without one, these jobs time out. */
async function playTransactions(t: Test, libraries: Libraries, signal: NodeJS.Signals | null): Promise<void> {
  const deployment = await Deployment.start(t, libraries);
  const gate = join(deployment.cluster.directory, 'gate');
  const workers = await deployment.startAtFirstNode({
    roles: ['consumer'],
    edit: (source, library, queue) =>
      asWorker(library, source, { queue, gate, ackTimeoutMs: signal === null ? 2000 : 0 }),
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
  readonly play: (t: Test, libraries: Libraries) => Promise<void>;
  readonly isNightly?: boolean;
  /** Default: the event applies to each library. */
  readonly applies?: (library: Library) => boolean;
}

/** The longest events come first. */
const events: readonly Event[] = [
  { name: 'a minute without messages, and a job of a minute', play: playQuietMinute },
  { name: 'their node loses power', play: (...on) => playSilence(...on, 'loses power') },
  { name: 'their node hangs', play: (...on) => playSilence(...on, 'hangs'), isNightly: true },
  { name: 'a SEND waits until its ERROR', play: (...on) => playWaitingSend(...on, '30s', full), isNightly: true },
  { name: 'a SEND waits beyond their timeouts', play: (...on) => playWaitingSend(...on, '45s', /./), isNightly: true },
  { name: 'the broker has no majority', play: playLostMajority, isNightly: true },
  {
    name: 'their first node is without power at the start',
    play: (...on) => playSilentStart(...on, 'loses power'),
    isNightly: true,
  },
  { name: 'their first node hangs at the start', play: (...on) => playSilentStart(...on, 'hangs'), isNightly: true },
  {
    name: 'eight threads or tasks call while their node restarts',
    applies: (library) => hasApplication(library, 'threads'),
    play: (...on) => playCallers(...on, 'threads', isShortRun ? ['SIGKILL'] : ['SIGKILL', 'SIGTERM', 'SIGKILL']),
  },
  {
    name: 'eight forks call while their node restarts',
    play: (...on) => playCallers(...on, 'forks', ['SIGKILL']),
    isNightly: true,
    applies: (library) => hasApplication(library, 'forks'),
  },
  { name: 'the application interrupts a call', play: playInterruption },
  { name: 'ids and bodies have every kind of character', play: playOddTexts },
  { name: 'their node is killed', play: (...on) => playRestart(...on, 'SIGKILL') },
  { name: 'their node is restarted', play: (...on) => playRestart(...on, 'SIGTERM'), isNightly: true },
  {
    name: 'refusals by a full queue',
    play: (...on) => playRefusal(...on, { roles: ['producer'], kind: 'rejecting' }, full, ['first']),
    isNightly: true,
  },
  {
    name: 'refusals for a missing permission',
    play: (...on) => playRefusal(...on, { kind: 'operations' }, /has no \w+ permission/, []),
    isNightly: true,
  },
  {
    name: 'refusals of a wrong passcode',
    play: (...on) => playRefusal(...on, { passcode: 'wrong' }, /with this passcode/, []),
  },
  { name: 'with transactions, SIGKILL during a job', play: (...on) => playTransactions(...on, 'SIGKILL') },
  {
    name: 'with transactions, SIGTERM during a job',
    play: (...on) => playTransactions(...on, 'SIGTERM'),
    isNightly: true,
  },
  {
    name: 'with transactions, a job times out',
    play: (...on) => playTransactions(...on, null),
    isNightly: true,
    applies: hasHeaders,
  },
];

/**
 * Runs the programs of these libraries through each event. If `wanted` has texts, it plays only the events that
 * have one of them in their names. Call `enterOwnNetwork` first.
 */
export function playContract(t: Test, libraries: Libraries, wanted: readonly string[] = process.argv.slice(2)): void {
  for (const { name, play, isNightly = false, applies = () => true } of events) {
    const isChosen = wanted.length > 0 ? wanted.some((text) => name.includes(text)) : !(isNightly && isShortRun);
    const players = libraries.filter(applies);
    if (isChosen && players.length > 0) t.test(name, { timeout: 0 }, async (t) => play(t, players));
  }
}
