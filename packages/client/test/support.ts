import type { Connection } from '@lockstep/kernel';
import { FrameParser, FrameWriter } from '@lockstep/stomp-server/codec';
import type { ClientCommand, Frame, ServerCommand } from '@lockstep/stomp-server/codec';
import { SimWorld } from '@lockstep/testkit';

import type { ConnectOptions } from '../src/api/connecting.ts';
import type { StompClientError } from '../src/connection/client-error.ts';
import { JobClient } from '../src/jobs/job-client.ts';

const LIMITS = { headerBytesMax: 1_000_000, headersMax: 1000, bodyBytesMax: 100_000_000 };

/** One connection of a client to a scripted broker. */
export class ScriptedSession {
  readonly #connection: Connection;
  readonly #writer = new FrameWriter();

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  say(command: ServerCommand, headers: Readonly<Record<string, string>> = {}, body: string = ''): void {
    this.#writer.version = '1.2';
    this.#writer.begin(command);
    for (const [name, value] of Object.entries(headers)) this.#writer.header(name, value);
    this.#writer.end(Buffer.from(body));
    for (const chunk of this.#writer.take()) this.#connection.write(chunk);
  }

  sayRaw(text: string): void {
    this.#connection.write(Buffer.from(text));
  }

  beat(): void {
    this.sayRaw('\n');
  }

  /** The bytes that the client has not read. */
  get bufferedBytes(): number {
    return this.#connection.bufferedBytes;
  }

  /** Sends an ERROR and closes the connection, like a broker. */
  refuse(headers: Readonly<Record<string, string>>, body?: string): void {
    this.say('ERROR', headers, body);
    this.#connection.end();
  }

  deliver(subscription: string, id: string, body: string = id, more: Readonly<Record<string, string>> = {}): void {
    this.say('MESSAGE', { subscription, 'message-id': id, ack: `ack-${id}`, destination: '/queue/a', ...more }, body);
  }
}

/** A scripted STOMP broker on one host of a simulated network. */
export class ScriptedBroker {
  readonly name: string;
  /** A summary of each frame from a client: the command, its most important header and the body. */
  readonly said: string[] = [];
  readonly frames: Frame[] = [];
  readonly sessions: ScriptedSession[] = [];
  connectedHeaders: Readonly<Record<string, string>> = {};
  sendsReceipts: boolean = true;
  /** Handles a frame in place of the script. Returns whether it did. */
  onFrame: (frame: Frame, session: ScriptedSession) => boolean = () => false;

  constructor(name: string) {
    this.name = name;
  }

  get session(): ScriptedSession {
    return this.sessions.at(-1)!;
  }

  /** Clears the recorded frames. */
  forget(): void {
    this.said.length = 0;
    this.frames.length = 0;
  }

  serve(connection: Connection): void {
    const session = new ScriptedSession(connection);
    const parser = new FrameParser(LIMITS);
    this.sessions.push(session);
    connection.start({
      data: (chunk) => {
        parser.feed(chunk);
        for (let frame = parser.next(); frame !== null; frame = parser.next()) {
          if (frame.command === 'CONNECT') parser.version = '1.2';
          this.#answer(frame.copy(), session);
        }
      },
      drain() {},
      end: () => connection.end(),
      close() {},
    });
  }

  #answer(frame: Frame, session: ScriptedSession): void {
    this.frames.push(frame);
    this.said.push(summary(frame));
    if (this.onFrame(frame, session)) return;
    if (frame.command === 'CONNECT') session.say('CONNECTED', { version: '1.2', ...this.connectedHeaders });
    const receipt = frame.header('receipt');
    if (receipt !== undefined && this.sendsReceipts) session.say('RECEIPT', { 'receipt-id': receipt });
  }
}

const SUMMARY_HEADERS: Partial<Record<ClientCommand, string>> = {
  SEND: 'destination',
  SUBSCRIBE: 'destination',
  ACK: 'id',
  NACK: 'id',
};

function summary(frame: Frame): string {
  const header = frame.header(SUMMARY_HEADERS[frame.command as ClientCommand] ?? '');
  const body = Buffer.from(frame.body).toString();
  return [frame.command, header, body].filter((part) => part !== undefined && part !== '').join(' ');
}

/** Scripted brokers, and clients on another host, in simulated time. */
export class ClientBench {
  readonly world: SimWorld = new SimWorld(7);
  readonly events: string[] = [];
  /** Raise it to imitate a freeze of the clients: their time jumps, and their timers fire late. */
  frozenMs: number = 0;
  /** See `ClientRuntime`. */
  limits: { readonly unreachableDelayMs?: number } = {};
  /** Sees what the clients write, at the moment when they write it. */
  onWrite: (chunk: Uint8Array) => void = () => {};
  readonly #client = this.world.host('client').start();

  async broker(name: string): Promise<ScriptedBroker> {
    const broker = new ScriptedBroker(name);
    const { network } = this.world.host(name).start();
    await this.run(async () => {
      await network.listen({ host: name, port: 61613 }, (connection) => broker.serve(connection));
    });
    return broker;
  }

  open(uri: string, options: ConnectOptions = {}): Promise<JobClient> {
    const { network, clock, random } = this.#client;
    const watchWrites = (connection: Connection): void => {
      const write = connection.write.bind(connection);
      connection.write = (chunk) => {
        this.onWrite(chunk);
        return write(chunk);
      };
    };
    const connect: typeof network.connect = (...given) => {
      const connecting = network.connect(...given);
      connecting.then(watchWrites, () => {});
      return connecting;
    };
    const runtime = {
      ...this.limits,
      network: { connect },
      clock: {
        monotonicMs: () => clock.monotonicMs() + this.frozenMs,
        setTimer: (delayMs: number, callback: () => void) => clock.setTimer(delayMs, callback),
        atTurnEnd: (callback: () => void) => clock.atTurnEnd(callback),
      },
      randomBelow: (bound: number) => random.below(bound),
      wallMs: () => this.nowMs,
      createId: () => 'client',
      close: async () => {},
    };
    return new JobClient(
      uri,
      {
        onConnected: (broker) => this.events.push(`connected ${broker.split(':')[0]}`),
        onDisconnected: (error) => this.events.push(`disconnected ${error.code}`),
        onClosed: (error) => this.events.push(`closed ${error === null ? 'clean' : error.code}`),
        ...options,
      },
      runtime,
    ).openFirst();
  }

  connect(uri: string, options: ConnectOptions = {}): Promise<JobClient> {
    return this.run(() => this.open(uri, options));
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    return this.world.simulation.run(work);
  }

  get nowMs(): number {
    return this.world.simulation.nowMs;
  }

  async pass(ms: number): Promise<void> {
    await this.world.simulation.runUntil(this.nowMs + ms);
  }

  async until(goal: () => boolean): Promise<void> {
    if (!(await this.world.simulation.runUntil(goal, 120_000))) throw new Error(`never: ${String(goal)}`);
  }
}

/** What Lockstep says in CONNECTED. */
export const LOCKSTEP: Readonly<Record<string, string>> = { server: 'lockstep/0.10.0', 'on-refusal': 'continue' };

export const FAILOVER: string = 'failover:(tcp://one:61613,tcp://two:61613)?randomize=false';

/** The code of the error, or `fine`. */
export async function codeOf(work: Promise<unknown>): Promise<string> {
  try {
    await work;
    return 'fine';
  } catch (error) {
    return (error as StompClientError).code;
  }
}
