import { deepStrictEqual, rejects, strictEqual } from 'node:assert';
import { once } from 'node:events';

import { connect } from '@lockstep/client';
import type { Job, JobHandle, StompClient } from '@lockstep/client';

import { patience, until } from '../../harness/index.ts';
import type { Place } from '../systems/system.ts';

const queue = '/queue/trial-jobs';
/** The stream in which the client keeps the states of these jobs. */
export const jobStatesStream: string = `${queue}.job-states`;

/** A job with this delay does not start during a run. */
const dayMs = 24 * 3_600_000;
/** Turns a trial that hangs into a violation. */
const trialMsMax = 300_000 * patience;
/** `fillStates` counts the removed states after this many jobs. */
const jobsPerCount = 20;

/** `isHeld`: the handler reports progress, and then waits until it is released or cancelled. */
interface Task {
  readonly name: string;
  readonly isHeld?: boolean;
}

/**
 * A producer and a worker of Lockstep's client, which use handles and keys, and check each outcome. They leave no
 * message in their queues. Mastership may move meanwhile, but no node may fail.
 */
export class JobTrials {
  readonly #producer: StompClient;
  readonly #worker: StompClient;
  /** Makes the keys and the names of jobs unique. */
  readonly #prefix: string;
  /** The names of the jobs whose handlers have started. */
  readonly #started: string[] = [];
  /** By the job's name, a function that lets a held handler return. */
  readonly #releases = new Map<string, () => void>();
  readonly #aborted = new Set<string>();
  #names = 0;

  private constructor(producer: StompClient, worker: StompClient, prefix: string) {
    this.#producer = producer;
    this.#worker = worker;
    this.#prefix = prefix;
  }

  /** `round` selects the nodes of the two clients, and must differ from that of all other instances. */
  static async start(places: readonly Place[], round: number): Promise<JobTrials> {
    const connectTo = (index: number): Promise<StompClient> =>
      connect(`tcp://127.0.0.1:${places[index % places.length]!.port}`);
    const trials = new JobTrials(await connectTo(round), await connectTo(round + 1), `round-${round}`);
    await trials.#worker.work<Task>(queue, (job) => trials.#handle(job));
    return trials;
  }

  /** Runs each trial once, and returns the descriptions of those that have failed. */
  async play(): Promise<readonly string[]> {
    const trials: Readonly<Record<string, (signal: AbortSignal) => Promise<void>>> = {
      'progress and result': (signal) => this.#followJob(signal),
      'cancellation of a waiting job': (signal) => this.#cancelWaiting(signal),
      'cancellation of a running job': (signal) => this.#cancelRunning(signal),
      'keys of messages': (signal) => this.#useKeys(signal),
      'keys of jobs': (signal) => this.#useKeysOfJobs(signal),
    };
    const failures: string[] = [];
    for (const [name, trial] of Object.entries(trials))
      await trial(AbortSignal.timeout(trialMsMax)).catch((error: Error) => failures.push(`${name}: ${error.message}`));
    return failures;
  }

  /**
   * Runs jobs until the broker removes old states to make room. The jobs run one after the other, because the client
   * would join the states of simultaneous jobs into one message.
   */
  async fillStates(): Promise<void> {
    await until('the stream of job states to be full', async () => {
      for (let job = 0; job < jobsPerCount; job++) await this.#runPlainJob();
      return (await this.#producer.counts(jobStatesStream)).left > 0;
    });
  }

  async close(): Promise<void> {
    for (const release of this.#releases.values()) release();
    await Promise.all([this.#producer.close(), this.#worker.close()]);
  }

  async #handle(job: Job<Task>): Promise<string> {
    const { name, isHeld = false } = job.json();
    this.#started.push(name);
    if (isHeld) {
      const released = new Promise<void>((resolve) => void this.#releases.set(name, resolve));
      job.progress(`half of ${name}`);
      await Promise.race([released, once(job.signal, 'abort')]);
      if (job.signal.aborted) this.#aborted.add(name);
    }
    return `result of ${name}`;
  }

  async #runPlainJob(): Promise<void> {
    const name = this.#newName();
    const handle = await this.#producer.submit(queue, { name });
    strictEqual(await handle.result(), `result of ${name}`);
  }

  /** Resolves when the handle shows the progress of the running job. */
  async #startHeldJob(name: string, signal: AbortSignal): Promise<JobHandle> {
    const handle = await this.#producer.submit(queue, { name, isHeld: true }, { signal });
    for await (const { state, progress } of handle.watch({ signal }))
      if (state === 'running' && progress === `half of ${name}`) return handle;
    throw new Error(`the handle of ${name} has shown no progress`);
  }

  async #followJob(signal: AbortSignal): Promise<void> {
    const name = this.#newName();
    const handle = await this.#startHeldJob(name, signal);
    this.#releases.get(name)!();
    strictEqual(await handle.result({ signal }), `result of ${name}`);
    strictEqual((await this.#worker.job(queue, handle.id).status()).state, 'done');
    strictEqual(this.#countStarts(name), 1);
  }

  async #cancelWaiting(signal: AbortSignal): Promise<void> {
    const name = this.#newName();
    const handle = await this.#producer.submit(queue, { name }, { delayMs: dayMs, signal });
    strictEqual((await handle.status()).state, 'waiting');
    strictEqual(await handle.cancel(), true);
    await rejects(handle.result({ signal }), { code: 'cancelled' });
    strictEqual(this.#countStarts(name), 0);
  }

  async #cancelRunning(signal: AbortSignal): Promise<void> {
    const name = this.#newName();
    const handle = await this.#startHeldJob(name, signal);
    strictEqual(await handle.cancel(), true);
    await rejects(handle.result({ signal }), { code: 'cancelled' });
    await until(`the signal of ${name}`, () => this.#aborted.has(name));
    strictEqual(this.#countStarts(name), 1);
  }

  /** The queue has no consumer until all keys are settled. */
  async #useKeys(signal: AbortSignal): Promise<void> {
    const producer = this.#producer;
    const keyed = `/queue/trial-keys-${this.#prefix}`;
    const [kept, replaced, removed] = [this.#newName(), this.#newName(), this.#newName()];
    for (const key of [removed, replaced, kept])
      strictEqual(await producer.send(keyed, `first ${key}`, { key, signal }), 'stored');
    strictEqual(await producer.send(keyed, `second ${kept}`, { key: kept, signal }), 'kept');
    const replacement = { key: replaced, ifExists: 'replace', signal } as const;
    strictEqual(await producer.send(keyed, `second ${replaced}`, replacement), 'stored');
    strictEqual(await producer.removeKey(keyed, removed, { signal }), true);
    strictEqual(await producer.hasKey(keyed, removed, { signal }), false);
    strictEqual(await producer.hasKey(keyed, kept, { signal }), true);
    await producer.send(keyed, 'end', { signal });

    const bodies: string[] = [];
    const consumer = await this.#worker.work(keyed, (job) => void bodies.push(job.text()));
    await until(`the last message of ${keyed}`, () => bodies.includes('end'));
    await consumer.stop();
    deepStrictEqual(bodies, [`first ${kept}`, `second ${replaced}`, 'end']);
    strictEqual(await producer.hasKey(keyed, kept, { signal }), false);
  }

  async #useKeysOfJobs(signal: AbortSignal): Promise<void> {
    const producer = this.#producer;
    const [key, name] = [this.#newName(), this.#newName()];
    const first = await producer.submit(queue, { name: key }, { key, delayMs: dayMs, signal });
    strictEqual((await producer.submit(queue, { name: key }, { key, signal })).id, first.id);
    const replacement = await producer.submit(queue, { name }, { key, ifExists: 'replace', signal });
    strictEqual(await replacement.result({ signal }), `result of ${name}`);
    await rejects(first.result({ signal }), { code: 'unknown' });
    strictEqual(this.#countStarts(key), 0);
  }

  #countStarts(name: string): number {
    return this.#started.filter((started) => started === name).length;
  }

  #newName(): string {
    return `${this.#prefix}-${++this.#names}`;
  }
}
