/** Jobs and workers that run within the JVM: see `Worker.java`. */
import { until } from '../harness/until.ts';
import type { JavaConsumer, JavaDestination, JavaProducer, JavaSession } from './jms-api.ts';
import type { JmsSession } from './jms-client.ts';

interface JavaWorker {
  allow(jobs: number): Promise<void>;
  seen(): Promise<string>;
  listen(consumer: JavaConsumer, failing: string, failures: number): Promise<void>;
  relay(session: JavaSession, consumer: JavaConsumer, producer: JavaProducer, to: JavaDestination): Promise<void>;
}

interface JavaWorkers {
  'new'(): Promise<JavaWorker>;
  fill(session: JavaSession, producer: JavaProducer, to: JavaDestination, count: number): Promise<void>;
}

function workersOf({ client }: JmsSession): JavaWorkers {
  return client.java.classNamed<JavaWorkers>('lockstep.jms.Worker');
}

/** Sends the jobs 0, 1, 2 and so on in one transaction, and resolves with their texts. */
export async function fillQueue({ client }: JmsSession, queue: string, count: number): Promise<readonly string[]> {
  const session = await client.session('transacted');
  await workersOf(session).fill(session.jms, session.producer, await session.destination(queue), count);
  await session.jms.commit();
  await session.jms.close();
  return Array.from({ length: count }, (_, i) => String(i));
}

/** Resolves when the client's buffer for that consumer has so many messages. */
export async function untilBuffered(consumer: JavaConsumer, count: number): Promise<void> {
  await until(`${count} messages in the buffer`, async () => (await consumer.getMessageSize()) >= count);
}

/** It begins a job at once, but finishes only as many as `allow` has permitted. */
export class Worker {
  readonly #java: JavaWorker;

  private constructor(java: JavaWorker) {
    this.#java = java;
  }

  /** A MessageListener, which throws at the first `failures` attempts of the job `failing`. */
  static async listening(session: JmsSession, consumer: JavaConsumer, failing = '', failures = 0): Promise<Worker> {
    const java = await workersOf(session).new();
    await java.listen(consumer, failing, failures);
    return new Worker(java);
  }

  /** Sends a result for each job in a transaction. */
  static async relaying(session: JmsSession, consumer: JavaConsumer, output: string): Promise<Worker> {
    const java = await workersOf(session).new();
    // It ends with an exception if the connection is closed during a job.
    java.relay(session.jms, consumer, session.producer, await session.destination(output)).catch(() => undefined);
    return new Worker(java);
  }

  async allow(jobs: number = 1_000_000): Promise<void> {
    await this.#java.allow(jobs);
  }

  /** The jobs that it has begun. A star follows those with `JMSRedelivered`. */
  async seen(): Promise<readonly string[]> {
    return (await this.#java.seen()).split(' ').filter(Boolean);
  }

  async untilBegun(jobs: number): Promise<void> {
    await until(`${jobs} jobs to begin`, async () => (await this.seen()).length >= jobs);
  }
}
