import { setTimeout as pause } from 'node:timers/promises';

import type { SimRandom } from '../../harness/index.ts';
import type { History } from '../../history/history.ts';
import { JavaException } from '../../jms/java.ts';
import { JmsClient } from '../../jms/jms-client.ts';
import type { JmsConnectOptions } from '../../jms/jms-client.ts';
import type { ClientContext } from '../clients/connection.ts';
import type { JmsAccess } from '../systems/system.ts';
import { monotonicMs } from '../timed-history.ts';

/** The broker answers a send or a commit within about this time, so a drop can come before or after its effect. */
const dropWithinMs = 8;

export interface JmsPlan extends Pick<JmsConnectOptions, 'options' | 'clientId' | 'isXa'> {
  readonly name: string;
  /** Runs until the application leaves. */
  readonly work: (application: JmsApplication, client: JmsClient) => Promise<void>;
  /** The application closes its socket at this interval, in the middle of a call. Null: never. */
  readonly drops: { readonly everyMs: number; readonly random: SimRandom } | null;
}

interface JavaSocket {
  getLocalPort(): Promise<number>;
  close(): Promise<void>;
}

/**
 * One connection of ActiveMQ's Java client, with the work that an application does on it. `failover:` hides the
 * reconnects, so the application has one name in the history for the whole run.
 */
export class JmsApplication {
  readonly name: string;
  readonly history: History;
  /** The times at which it has completed a step of its work. */
  readonly stepsMs: number[] = [];
  isReady = false;
  /** False while a step runs that sends new messages. */
  isDone = true;
  readonly #context: ClientContext;
  readonly #plan: JmsPlan;
  readonly #access: JmsAccess;
  /** The first is the one that it drops. */
  readonly #clients: JmsClient[] = [];
  #state: 'working' | 'stopped' | 'left' = 'working';
  #lastDropMs = monotonicMs();

  constructor(context: ClientContext, access: JmsAccess, plan: JmsPlan) {
    [this.#context, this.#plan, this.name, this.history] = [context, plan, plan.name, context.history];
    this.#access = access;
    this.#run().catch((error: unknown) => this.fail(error));
  }

  get disturbsItself(): boolean {
    return this.#plan.drops !== null;
  }

  /** Repeats a step that sends new messages, until `stop` is called. */
  async produce(paceMs: number, step: (number: number) => Promise<void>): Promise<void> {
    this.isReady = true;
    for (let number = 0; this.#state === 'working'; number++) {
      this.isDone = false;
      await step(number).catch((error: unknown) => this.noteRefusal(error));
      this.isDone = true;
      await pause(paceMs);
    }
  }

  /** Repeats a step that receives messages, until `leave` is called. */
  async consume(step: () => Promise<void>): Promise<void> {
    this.isReady = true;
    while (this.#state !== 'left') await step().catch((error: unknown) => this.noteRefusal(error));
  }

  noteStep(): void {
    this.stepsMs.push(monotonicMs());
  }

  /** Records an exception of Java that a correct application must not get. Throws any other error. */
  noteRefusal(error: unknown): void {
    if (!(error instanceof JavaException)) throw error;
    if (!this.#context.dialect.isExpectedError(error.message)) this.noteWrongAnswer(String(error));
  }

  /** Any call can fail after `leave`, which closes the connection. */
  noteWrongAnswer(reason: string): void {
    if (this.#state !== 'left') this.history.add({ type: 'refused', consumer: this.name, reason });
  }

  fail(error: unknown): void {
    [this.isReady, this.isDone] = [true, true];
    if (this.#state === 'left') return;
    this.history.add({ type: 'unavailable', reason: `${this.name} has ended: ${String(error)}` });
  }

  /** Makes a call. If a drop is due, the connection breaks at about the same time. */
  async risk(call: () => Promise<unknown>): Promise<void> {
    const { drops } = this.#plan;
    const isDue = drops !== null && this.#state === 'working' && monotonicMs() > this.#lastDropMs + drops.everyMs;
    const socket = isDue ? await this.#findSocket() : null;
    if (socket === null) {
      await call();
      return;
    }
    this.#lastDropMs = monotonicMs();
    await Promise.all([call(), pause(drops!.random.below(dropWithinMs)).then(async () => socket.close())]);
  }

  /** Identifies the present connection. Null: there is none. */
  async localPort(): Promise<number | null> {
    return (await this.#findSocket())?.getLocalPort() ?? null;
  }

  stop(): void {
    if (this.#state === 'working') this.#state = 'stopped';
  }

  leave(): void {
    this.#state = 'left';
    for (const client of this.#clients) client.close().catch(() => undefined);
  }

  /** Opens a further connection, to any node. */
  async connect(): Promise<JmsClient> {
    const { java, uri, login } = this.#access;
    const client = await JmsClient.connect(java, uri, { ...this.#plan, login });
    this.#clients.push(client);
    await client.connection.setExceptionListener((exception) => this.noteRefusal(exception));
    return client;
  }

  async #run(): Promise<void> {
    await this.#plan.work(this, await this.connect());
  }

  async #findSocket(): Promise<JavaSocket | null> {
    const { java, connection } = this.#clients[0]!;
    const transport = (await connection.getTransport()) as unknown as {
      narrow(to: object): Promise<JavaSocket | null>;
    };
    return transport.narrow(java.classNamed('java.net.Socket'));
  }
}
