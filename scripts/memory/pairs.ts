/** The pairs of `pnpm measure memory`: a flow of messages runs calm, and again beside a fault that takes memory. */
import { frame, range } from '../harness/load-client.ts';
import { acknowledgeAll, pause, received, send, subscribe } from './loads.ts';
import type { Outcome } from './loads.ts';
import type { Stage, StageClient } from './stage.ts';
import { runTrial } from './trial.ts';
import type { Trial, TrialResult } from './trial.ts';

interface PairOutcome extends Outcome {
  /** The messages of the flow in a second. */
  readonly pace: number;
}

/** Runs the flow on a new node with that budget, with or without its fault. */
type Pair = (stage: Stage, hasFault: boolean, mebibytes: number) => Promise<PairOutcome>;

/** The law of progress: a neighbour keeps at least this part of its calm pace. */
const paceShareMin = 0.5;

const slowJobMs = 20_000;
const quickRunMs = 45_000;
/** Both runs offer the same jobs, so that the speed of the machine does not decide. */
const quickPauseMs = 50;

/** Starts workers that read nothing during a job. */
async function startSlowWorkers(stage: Stage, count: number): Promise<readonly StageClient[]> {
  const connected = await Promise.all(range(0, count, () => stage.connect()));
  const workers = connected.filter((worker) => worker !== null);
  for (const worker of workers) {
    const { socket } = worker;
    const work = (then: () => void): void => {
      socket.pause();
      setTimeout(() => (then(), socket.resume()), slowJobMs).unref();
    };
    worker.onMessage = (ack) => work(() => socket.say(frame('ACK', `id:${ack}`)));
    socket.say(subscribe('/queue/slow', 'ack:client-individual', 'prefetch-count:4'));
    // The worker begins busy, and reads nothing. Once a socket has been read, its buffer grows, and could hold all the
    // worker's messages.
    work(() => {});
  }
  return workers;
}

/** A quick worker takes jobs of 200 KB. The fault: workers of another queue do not read during jobs of 2 MB. */
const quickWorker: Pair = async (stage, hasFault, mebibytes) => {
  const [quick] = await stage.subscribe(1, subscribe('/queue/quick', 'ack:client-individual', 'prefetch-count:4'));
  const producer = await stage.connect();
  if (quick === undefined || producer === null) return { pace: 0, note: 'refused', isFault: true };
  acknowledgeAll(quick);
  // With a budget of 512 MiB, 40 slow workers empty the node's output pool, but only if the kernel takes little of
  // their output.
  const slowCount = hasFault ? Math.ceil(mebibytes / 8) : 0;
  await stage.produce(5 * slowCount, 4, () => send('/queue/slow', 2_000_000));
  const slow = await startSlowWorkers(stage, slowCount);
  const [job, endMs] = [send('/queue/quick', 200_000), performance.now() + quickRunMs];
  let sent = 0;
  for (; performance.now() < endMs; sent++) {
    producer.socket.say(job);
    await pause(quickPauseMs);
  }
  const closed = slow.filter(({ socket }) => !socket.isHeard).length;
  const note = `${quick.messages} of ${sent} jobs${hasFault ? `, ${closed} of ${slow.length} slow workers closed` : ''}`;
  return { pace: (1000 * quick.messages) / quickRunMs, note, isFault: closed > 0 };
};

const quietTopicCount = 40;
const quietMessages = 10_000;
/** See `quickPauseMs`. */
const quietPauseMs = 5;

/** Sends messages to the topic until the node has output that the socket of its subscriber does not take. */
async function fillSocket(stage: Stage, producer: StageClient, topic: string): Promise<void> {
  const messages = send(topic, 50_000).repeat(2);
  while (!(await stage.explain(topic)).includes('slow-socket')) if (!(await producer.request(messages))) return;
}

/**
 * Sixteen subscribers read a busy topic, and get 56 KB together between two messages of 100 bytes for quiet topics. The
 * fault: their 40 subscribers have stopped reading, and their sockets are full.
 */
const quietTopics: Pair = async (stage, hasFault) => {
  const readers = await stage.subscribe(16, subscribe('/topic/busy'));
  const producer = await stage.connect();
  if (readers.length < 16 || producer === null) return { pace: 0, note: 'refused', isFault: true };
  for (let i = 0; i < quietTopicCount; i++) {
    const [subscriber] = await stage.subscribe(1, subscribe(`/topic/quiet.${i}`));
    if (!hasFault || subscriber === undefined) continue;
    subscriber.socket.pause();
    await fillSocket(stage, producer, `/topic/quiet.${i}`);
  }
  const [busy, startMs] = [send('/topic/busy', 3400), performance.now()];
  let sent = 0;
  for (; sent < quietMessages; sent++) {
    const frames = busy + send(`/topic/quiet.${sent % quietTopicCount}`, 100);
    const [isConfirmed] = await Promise.all([producer.request(frames), pause(quietPauseMs)]);
    if (!isConfirmed) break;
  }
  const pace = (1000 * received(readers)) / (performance.now() - startMs);
  const note = `${sent} of ${quietMessages} quiet messages${producer.error === null ? '' : ` (${producer.error})`}`;
  return { pace, note, isFault: sent < quietMessages || readers.some(({ isClosed }) => isClosed) };
};

export const pairs: Readonly<Record<string, Pair>> = { 'quick-worker': quickWorker, 'quiet-topics': quietTopics };

/** Returns the result of the run with the fault, with the failed checks of both runs. */
export async function runPair(pair: Pair, trial: Omit<Trial, 'loads'>): Promise<TrialResult> {
  const runOnce = async (hasFault: boolean): Promise<TrialResult & { readonly pace: number }> => {
    let pace = 0;
    const run = async (stage: Stage): Promise<Outcome> => {
      const outcome = await pair(stage, hasFault, trial.mebibytes);
      pace = outcome.pace;
      return outcome;
    };
    const result = await runTrial({ ...trial, loads: [{ run }] });
    return { ...result, pace };
  };
  const calm = await runOnce(false);
  const faulty = await runOnce(true);
  const faults = [...calm.faults.map((fault) => `calm: ${fault}`), ...faulty.faults];
  if (faulty.pace < paceShareMin * calm.pace) faults.push('the neighbour has lost its pace');
  const paces = `${faulty.pace.toFixed(1)} messages a second, calm ${calm.pace.toFixed(1)}`;
  return { ...faulty, notes: [paces, ...faulty.notes], faults };
}
