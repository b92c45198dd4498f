import { decodeText, encodeText } from '@lockstep/kernel';
import type { Address, Connection } from '@lockstep/kernel';
import { encodeFrame, FrameParser } from '@lockstep/stomp-server/codec';
import type { ClientCommand, Frame } from '@lockstep/stomp-server/codec';
import type { SimProcess } from '@lockstep/testkit';

const limits = { headerBytesMax: 64 * 1024, headersMax: 100, bodyBytesMax: 4 * 1024 * 1024 };
const connectTimeoutMs = 1000;
/** A client closes its connection after this time without data, as with heart-beats. */
const silenceMs = 5000;
const beatMs = 2000;
const retryMs: readonly [number, number] = [20, 200];
/** After this many failures in a row at one node, a client tries another. Chance alone may never get it there. */
const failuresMax = 20;

/** The behaviour of a simulated client. */
export interface ClientScript {
  /** Additional headers of CONNECT. */
  readonly connectHeaders?: readonly (readonly [string, string])[];
  /** The client received CONNECTED. */
  connected(client: SimClient): void;
  frame(client: SimClient, frame: Frame): void;
  /** The connection has ended; pending requests get no answer. The client connects again. */
  disconnected(): void;
}

/** A STOMP 1.2 client that connects to any node again whenever its connection ends. */
export class SimClient {
  readonly name: string;
  /** The node of its last connection. */
  node = '';
  readonly #process: SimProcess;
  readonly #addresses: readonly Address[];
  readonly #script: ClientScript;
  readonly #host: string;
  #connection: Connection | null = null;
  #lastReceivedMs = 0;
  #stopped = false;
  /** Additional delay before the next connection attempt. */
  #awayMs = 0;
  /** The node of the last attempt, and the attempts in a row that have got no CONNECTED from it. */
  #tried: { readonly address: Address; readonly times: number } | null = null;

  constructor(
    name: string,
    process: SimProcess,
    addresses: readonly Address[],
    script: ClientScript,
    host: string = 'sim',
  ) {
    this.#host = host;
    this.name = name;
    this.#process = process;
    this.#addresses = addresses;
    this.#script = script;
    this.#retry();
    this.#checkHeartBeat();
  }

  get open(): boolean {
    return this.#connection !== null;
  }

  send(command: ClientCommand, headers: readonly (readonly [string, string])[], body?: string): void {
    const bytes = body === undefined ? undefined : encodeText(body);
    this.#connection?.write(encodeFrame({ command, headers, body: bytes, version: '1.2' }));
  }

  /** Closes the connection without DISCONNECT, and connects again after the delay. */
  drop(awayMs: number = 0): void {
    this.#awayMs = awayMs;
    this.#connection?.destroy();
  }

  stop(): void {
    this.#stopped = true;
    this.#connection?.destroy();
  }

  #retry(): void {
    if (this.#stopped) return;
    const delay = this.#awayMs + this.#process.random.between(...retryMs);
    this.#awayMs = 0;
    this.#process.clock.setTimer(delay, () => void this.#connect());
  }

  async #connect(): Promise<void> {
    const failing = this.#tried !== null && this.#tried.times >= failuresMax ? this.#tried.address : null;
    const others = this.#addresses.filter((one) => one !== failing);
    const address = this.#process.random.pick(others.length > 0 ? others : [...this.#addresses]);
    this.#tried = { address, times: address === this.#tried?.address ? this.#tried.times + 1 : 1 };
    let connection: Connection;
    try {
      connection = await this.#process.network.connect(address, connectTimeoutMs);
    } catch {
      this.#retry();
      return;
    }
    this.node = address.host;
    this.#run(connection);
  }

  #run(connection: Connection): void {
    const parser = new FrameParser(limits);
    this.#connection = connection;
    this.#lastReceivedMs = this.#process.clock.monotonicMs();
    connection.start({
      data: (chunk) => {
        this.#lastReceivedMs = this.#process.clock.monotonicMs();
        parser.feed(chunk);
        for (let frame = parser.next(); frame !== null; frame = parser.next()) {
          if (frame.command === 'CONNECTED') {
            parser.version = '1.2';
            this.#tried = null;
            this.#script.connected(this);
          } else if (!isAboutHeartBeats(frame)) this.#script.frame(this, frame);
        }
      },
      drain() {},
      end: () => connection.destroy(),
      close: () => {
        if (this.#connection === connection) this.#connection = null;
        this.#script.disconnected();
        this.#retry();
      },
    });
    this.send('CONNECT', [
      ['accept-version', '1.2'],
      ['host', this.#host],
      ['heart-beat', `${beatMs},${beatMs}`],
      ...(this.#script.connectHeaders ?? []),
    ]);
  }

  /** Sends heart-beats, and closes a connection that is silent for too long. */
  #checkHeartBeat(): void {
    if (this.#stopped) return;
    this.#process.clock.setTimer(beatMs, () => {
      this.#connection?.write(encodeText('\n'));
      if (this.#process.clock.monotonicMs() - this.#lastReceivedMs > silenceMs) this.#connection?.destroy();
      this.#checkHeartBeat();
    });
  }
}

export function bodyText(frame: Frame): string {
  return decodeText(frame.body);
}

/**
 * Whether the broker may refuse a COMMIT with this message: a lease has expired, or another client has received and
 * settled a message of the transaction.
 */
export function isExpectedRefusal(message: string): boolean {
  return message.startsWith('COMMIT') && /no longer|not yours|gone|settled|given to/.test(message);
}

/** This ERROR refuses nothing, and the connection ends next. `SessionWatch` checks that the client was really silent. */
export function isAboutHeartBeats(frame: Frame): boolean {
  return frame.command === 'ERROR' && frame.header('message')?.startsWith('No heart-beat for ') === true;
}
