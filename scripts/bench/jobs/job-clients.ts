/** A work queue with each system's own client, as an application would write it. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

/** Sends that are open at a time, and jobs that the worker holds. */
export const openJobs = 100;
const body = 'x'.repeat(256);
const attemptsMax = 40;
const retryMs = 500;

export type JobClient =
  /** `library`: the URL of the client's module. */
  | { readonly kind: 'lockstep'; readonly library: string; readonly hasIds: boolean }
  /** The producer waits for the result of each job. */
  | { readonly kind: 'handles'; readonly library: string }
  /** `folder`: where the client is installed. */
  | { readonly kind: 'bullmq' | 'bullmq-results' | 'nats'; readonly folder: string };

export interface JobQueue {
  readonly client: JobClient;
  /** The producer connects to the first port, and the worker to the last. */
  readonly ports: readonly number[];
  readonly name: string;
}

/** Sends a job, and resolves when the server has confirmed it. */
type SendJob = () => Promise<unknown>;

/** Starts the worker. `onDone` is called when the server has confirmed the end of a job, or the producer has its result. */
export async function openJobQueue(queue: JobQueue, onDone: () => void): Promise<SendJob> {
  const { client } = queue;
  if (client.kind === 'lockstep') return openLockstep(queue, client, onDone);
  if (client.kind === 'handles') return openHandles(queue, client.library, onDone);
  const load = createRequire(join(client.folder, 'package.json'));
  return (client.kind === 'nats' ? openNats : openBullMq)(queue, load, onDone);
}

// The clients are found at run time, so these types name what the load uses of them.

interface LockstepJob {
  text(): string;
  ack(): Promise<void>;
}

interface LockstepClient {
  send(destination: string, body: string, options?: { duplicateId: null }): Promise<void>;
  subscribe(destination: string, options: { prefetch: number }): Promise<AsyncIterable<LockstepJob>>;
  /** From version 0.5.0 on. */
  work?(destination: string, handler: (job: LockstepJob) => void, options: { concurrency: number }): Promise<unknown>;
}

async function openLockstep(
  { ports, name }: JobQueue,
  { library, hasIds }: Extract<JobClient, { kind: 'lockstep' }>,
  onDone: () => void,
): Promise<SendJob> {
  const { connect } = (await import(library)) as { connect: (uri: string) => Promise<LockstepClient> };
  const producer = await connect(`tcp://127.0.0.1:${ports[0]}`);
  const worker = await connect(`tcp://127.0.0.1:${ports.at(-1)}`);
  const destination = `/queue/${name}`;
  const handle = (job: LockstepJob): void => {
    job.text();
    void job.ack().then(onDone);
  };
  if (worker.work === undefined) void forEach(await worker.subscribe(destination, { prefetch: openJobs }), handle);
  else await worker.work(destination, handle, { concurrency: openJobs });
  const options = hasIds ? undefined : { duplicateId: null };
  return () => producer.send(destination, body, options);
}

interface HandlesClient {
  submit(queue: string, body: string): Promise<{ result(): Promise<unknown> }>;
  work(queue: string, handler: (job: LockstepJob) => number, options: { concurrency: number }): Promise<unknown>;
}

async function openHandles({ ports, name }: JobQueue, library: string, onDone: () => void): Promise<SendJob> {
  const { connect } = (await import(library)) as { connect: (uri: string) => Promise<HandlesClient> };
  const producer = await connect(`tcp://127.0.0.1:${ports[0]}`);
  const worker = await connect(`tcp://127.0.0.1:${ports.at(-1)}`);
  await worker.work(`/queue/${name}`, (job) => job.text().length, { concurrency: openJobs });
  return async () => void (await producer.submit(`/queue/${name}`, body)).result().then(onDone);
}

interface BullMqEvents {
  waitUntilReady(): Promise<unknown>;
  setMaxListeners(count: number): void;
}

interface BullMqQueue extends BullMqEvents {
  add(name: string, data: string): Promise<{ waitUntilFinished(events: BullMqEvents): Promise<unknown> }>;
}

interface BullMq {
  readonly Queue: new (name: string, options: object) => BullMqQueue;
  readonly QueueEvents: new (name: string, options: object) => BullMqEvents;
  readonly Worker: new (
    name: string,
    handler: (job: { readonly data: string }) => Promise<unknown>,
    options: object,
  ) => { on(event: 'completed', listener: () => void): void; waitUntilReady(): Promise<unknown> };
}

async function openBullMq(
  { client, ports, name }: JobQueue,
  load: NodeJS.Require,
  onDone: () => void,
): Promise<SendJob> {
  const { Queue, QueueEvents, Worker } = load('bullmq') as BullMq;
  const connection = { host: '127.0.0.1', port: ports[0] };
  const hasResults = client.kind === 'bullmq-results';
  const options = { connection, concurrency: openJobs, ...(hasResults ? {} : { removeOnComplete: { count: 0 } }) };
  const worker = new Worker(name, async ({ data }) => (hasResults ? data.length : undefined), options);
  await worker.waitUntilReady();
  const queue = new Queue(name, { connection });
  if (!hasResults) {
    worker.on('completed', onDone);
    return () => queue.add('job', body);
  }
  const events = new QueueEvents(name, { connection });
  await events.waitUntilReady();
  queue.setMaxListeners(Infinity);
  return async () => void (await queue.add('job', body)).waitUntilFinished(events).then(onDone);
}

interface NatsJob {
  string(): string;
  ackAck(): Promise<boolean>;
}

interface JetStream {
  readonly jetstreamManager: (connection: unknown) => Promise<{
    readonly streams: { add(settings: object): Promise<unknown> };
    readonly consumers: { add(stream: string, settings: object): Promise<unknown> };
  }>;
  readonly jetstream: (connection: unknown) => {
    publish(subject: string, body: string, options: { msgID: string }): Promise<unknown>;
    readonly consumers: {
      get(stream: string, name: string): Promise<{ consume(options: object): Promise<AsyncIterable<NatsJob>> }>;
    };
  };
}

async function openNats({ ports, name }: JobQueue, load: NodeJS.Require, onDone: () => void): Promise<SendJob> {
  const { connect } = load('@nats-io/transport-node') as { connect: (options: object) => Promise<unknown> };
  const { jetstream, jetstreamManager } = load('@nats-io/jetstream') as JetStream;
  const producer = await connect({ servers: `127.0.0.1:${ports[0]}` });
  const worker = await connect({ servers: `127.0.0.1:${ports.at(-1)}` });
  // New nodes refuse this until they have a leader that knows all of them.
  await retry(async () => {
    const { streams, consumers } = await jetstreamManager(producer);
    await streams.add({ name, subjects: [name], retention: 'workqueue', storage: 'file', num_replicas: ports.length });
    await consumers.add(name, { durable_name: name, ack_policy: 'explicit' });
  });
  const consumer = await jetstream(worker).consumers.get(name, name);
  void forEach(await consumer.consume({ max_messages: openJobs }), (job) => {
    job.string();
    void job.ackAck().then(onDone);
  });
  const stream = jetstream(producer);
  let lastId = 0;
  return () => stream.publish(name, body, { msgID: String(++lastId) });
}

async function retry(work: () => Promise<void>): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      if (attempt === attemptsMax) throw error;
      await pause(retryMs);
    }
  }
}

async function forEach<Job>(jobs: AsyncIterable<Job>, handle: (job: Job) => void): Promise<void> {
  for await (const job of jobs) handle(job);
}
