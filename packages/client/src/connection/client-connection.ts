import { encodeUtf8, FrameWriter, HeartBeats, StompError } from '@lockstep/stomp-server/codec';
import type { ClientCommand, Command, ErrorCode, Frame, StompVersion } from '@lockstep/stomp-server/codec';

import { CLOSED_EARLY, StompClientError, WrongPortError } from './client-error.ts';
import { LookupError } from './host-lookups.ts';
import { describeEndpoint, setInputTimer } from './streams.ts';
import type { BrokerAddress } from './broker-uri.ts';
import type { FrameSource, ReceivedFrame } from './client-parser.ts';
import type { BrokerEndpoint, ClientClock, ClientStream, StreamHandlers } from './streams.ts';

/** The connection of a program. */
export type ProgramConnection = ClientConnection<ReceivedFrame>;

export type HeaderList = readonly (readonly [name: string, value: string])[];

export interface OutgoingFrame {
  readonly command: ClientCommand;
  /** The headers of a SEND begin with `destination`, unless the SEND is in a transaction. */
  readonly headers: HeaderList;
  readonly body?: Uint8Array | undefined;
}

/** Connects to a broker over the transport of its address. */
export type Dial = (broker: BrokerAddress, timeoutMs: number) => Promise<ClientStream>;

export interface ClientConnectionOptions {
  /** Connects over TCP. */
  readonly network: { connect(address: BrokerEndpoint, timeoutMs: number): Promise<ClientStream> };
  /** Connects over transports other than plain TCP. Absent: they are refused. */
  readonly dial?: Dial;
  readonly clock: ClientClock;
  readonly login: string | null;
  readonly passcode: string | (() => string | Promise<string>) | null;
  /** Heart-beat interval that the client offers and requests, milliseconds; 0: none. */
  readonly heartBeatMs: number;
  /** Timeout for connecting, and again for CONNECTED, milliseconds. */
  readonly connectTimeoutMs: number;
  /** The `host` header of CONNECT. Default: the host of the address. */
  readonly host?: string;
  /** Additional headers for CONNECT. */
  readonly headers?: HeaderList;
}

export interface ClientConnectionEvents<Parsed> {
  frame(frame: Parsed): void;
  /** The last call, made once. Not called after `destroy`. */
  closed(error: StompClientError): void;
}

const lineFeed = 0x0a;
const RECEIPT = encodeUtf8('receipt');

/** A client's connection to a broker, established by CONNECT, which sends and receives frames. */
export class ClientConnection<Parsed extends ReceivedFrame = Frame> {
  readonly broker: BrokerAddress;
  /** The passcode of the login, if a function has returned it. */
  token: string | null = null;
  readonly #options: ClientConnectionOptions;
  readonly #connection: ClientStream;
  #parser: FrameSource<Parsed>;
  readonly #writer: FrameWriter;
  #events: ClientConnectionEvents<Parsed>;
  #heartBeats: HeartBeats | null = null;
  #isFlushScheduled = false;
  #isCongested = false;
  #drainWaiters: (() => void)[] = [];
  #isClosed = false;
  /** Frames received between CONNECTED and `listen`. */
  readonly #earlyFrames: Parsed[] = [];
  #closeError: StompClientError | null = null;
  /** Receives all events after `release`. */
  #successor: StreamHandlers | null = null;
  #connected: readonly (readonly [string, string])[] = [];

  private constructor(
    broker: BrokerAddress,
    connection: ClientStream,
    options: ClientConnectionOptions,
    parser: FrameSource<Parsed>,
  ) {
    this.#parser = parser;
    this.broker = broker;
    this.#connection = connection;
    this.#writer = new FrameWriter({ frameEnd: connection.writeMessage === undefined ? 'nul-lf' : 'nul' });
    this.#options = options;
    this.#events = { frame() {}, closed() {} };
  }

  /**
   * Resolves when the broker has answered CONNECTED. @throws StompClientError (as rejection): `refused` or
   * `unreachable`
   */
  static async open<Parsed extends ReceivedFrame>(
    broker: BrokerAddress,
    options: ClientConnectionOptions,
    parser: FrameSource<Parsed>,
  ): Promise<ClientConnection<Parsed>> {
    const where = describeEndpoint(broker.address);
    let connection: ClientStream;
    const { network, dial, connectTimeoutMs } = options;
    if (broker.transport !== 'tcp' && dial === undefined) {
      throw new StompClientError('bad-uri', `this client does not support ${broker.transport}://`);
    }
    try {
      connection =
        broker.transport === 'tcp' || dial === undefined
          ? await network.connect(broker.address, connectTimeoutMs)
          : await dial(broker, connectTimeoutMs);
    } catch (error) {
      if (error instanceof StompClientError) throw error;
      if (error instanceof LookupError) {
        throw new StompClientError('unreachable', `${where} is not reachable: ${error.message}`, error.cause);
      }
      throw new StompClientError('unreachable', `${where} is not reachable`, error);
    }
    return new ClientConnection(broker, connection, options, parser).#handshake();
  }

  get version(): StompVersion {
    return this.#parser.version;
  }

  /** The value of that header in CONNECTED; empty if absent. */
  connectedHeader(name: string): string {
    return this.#connected.find((header) => header[0] === name)?.[1] ?? '';
  }

  /**
   * Bytes that the old parser holds are dropped, so call this after CONNECTED and before writing any frame to which the
   * broker responds.
   */
  replaceParser(parser: FrameSource<Parsed>): void {
    parser.version = this.#parser.version;
    this.#parser = parser;
  }

  /** Sets the event handlers, and delivers the frames that have arrived since CONNECTED. */
  listen(events: ClientConnectionEvents<Parsed>): void {
    this.#events = events;
    for (const frame of this.#earlyFrames.splice(0)) events.frame(frame);
    if (this.#closeError !== null) events.closed(this.#closeError);
  }

  /**
   * Writes a frame. All frames of one turn are sent together. `stored`: header lines that follow the others, escaped
   * for `version`. The body must not change until it has been sent.
   */
  write(command: Command, headers: HeaderList, body?: Uint8Array, stored?: Uint8Array): void {
    this.#writer.begin(command);
    this.#endFrame(headers, body, stored);
  }

  /** Like `write`, for a frame that asks for a receipt. */
  writeWithReceipt(command: Command, receipt: number, headers: HeaderList, body?: Uint8Array): void {
    this.#writer.begin(command);
    this.#writer.number(RECEIPT, receipt);
    this.#endFrame(headers, body, undefined);
  }

  /** Applies back-pressure: no more frames until `resume`, except those already received. */
  pause(): void {
    this.#heartBeats?.setReading(false);
    this.#connection.pause();
  }

  resume(): void {
    this.#heartBeats?.setReading(true);
    this.#connection.resume();
  }

  /** Resolves when the network has accepted the written frames, or the connection has closed. */
  waitForDrain(): Promise<void> {
    if (this.#isClosed || !(this.#isFlushScheduled || this.#isCongested)) return Promise.resolve();
    return new Promise((resolve) => this.#drainWaiters.push(resolve));
  }

  /**
   * Hands over the stream: `resume` wraps it, and the `transportHandlers` of the result get everything that it receives
   * from now on. The new owner handles the heart-beats.
   */
  release<T extends { readonly transportHandlers: StreamHandlers }>(resume: (stream: ClientStream) => T): T {
    this.#heartBeats?.stop();
    const owner = resume(this.#connection);
    this.#successor = owner.transportHandlers;
    return owner;
  }

  /** Sends pending output, then ends this side. The broker closes the connection. */
  end(): void {
    this.flush();
    this.#connection.end();
  }

  /** Closes immediately. No further event follows. */
  destroy(): void {
    this.#events = { frame() {}, closed() {} };
    this.#connection.destroy();
  }

  #endFrame(headers: HeaderList, body: Uint8Array | undefined, stored: Uint8Array | undefined): void {
    const writer = this.#writer;
    for (const header of headers) writer.header(header[0], header[1]);
    if (stored !== undefined) writer.headerBlock(stored);
    writer.end(body);
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#options.clock.atTurnEnd(() => this.flush());
  }

  #handshake(): Promise<ClientConnection<Parsed>> {
    const { clock, connectTimeoutMs, heartBeatMs } = this.#options;
    const where = describeEndpoint(this.broker.address);
    const passcode = this.broker.passcode ?? this.#options.passcode;
    return new Promise((resolve, reject) => {
      const fail = (error: StompClientError): void => {
        timer.cancel();
        this.destroy();
        reject(error);
      };
      const timer = setInputTimer(clock, connectTimeoutMs, () => {
        const lacksToken = typeof passcode === 'function' && this.token === null;
        const silent = lacksToken
          ? 'connect: the function in passcode did not return'
          : `${where} did not answer CONNECT`;
        const advice = lacksToken ? 'Check the source of the tokens, or raise connectTimeoutMs.' : undefined;
        fail(new StompClientError('unreachable', `${silent} within ${connectTimeoutMs} ms`, undefined, advice));
      });
      this.#events = {
        frame: (frame) => {
          if (frame.command !== 'CONNECTED') return fail(toClientError(frame));
          timer.cancel();
          this.#applyConnected(frame);
          this.#events = {
            frame: (early) => this.#earlyFrames.push(early),
            closed: (error) => {
              this.#closeError = error;
            },
          };
          resolve(this);
        },
        closed: (error) => {
          const { cause } = error;
          const found = cause instanceof StompError ? `sent invalid STOMP: ${cause.message}` : CLOSED_EARLY;
          fail(new WrongPortError('unreachable', `${where} ${found}`, error));
        },
      };
      this.#connection.start({
        data: (chunk) => this.#handleData(chunk),
        receiving: () => (this.#successor === null ? this.#heartBeats?.noteReceived() : this.#successor.receiving?.()),
        drain: () => this.#handleDrain(),
        end: () => (this.#successor === null ? this.#connection.end() : this.#successor.end()),
        close: (error) => {
          if (this.#successor !== null) return this.#successor.close(error);
          this.#handleClose(new StompClientError('lost', `connection with ${where} lost`, error ?? undefined));
        },
      });
      const headers: [string, string][] = [
        ['accept-version', '1.0,1.1,1.2'],
        ['host', this.#options.host ?? this.broker.address.host],
        ['heart-beat', `${heartBeatMs},${heartBeatMs}`],
      ];
      const login = this.broker.login ?? this.#options.login;
      if (login !== null) headers.push(['login', login]);
      const logIn = (secret: string | null): void => {
        if (secret !== null) headers.push(['passcode', secret]);
        this.write('CONNECT', [...headers, ...(this.#options.headers ?? [])]);
      };
      if (typeof passcode === 'function') this.#askForToken(passcode, logIn, fail);
      else logIn(passcode);
    });
  }

  #askForToken(
    getToken: () => string | Promise<string>,
    use: (token: string) => void,
    fail: (error: StompClientError) => void,
  ): void {
    const failed = 'connect: the function in passcode has failed';
    const check = (token: unknown): void => {
      if (typeof token !== 'string') return fail(new StompClientError('misuse', `${failed}: it returned no string`));
      this.token = token;
      use(token);
    };
    try {
      // A function that fetches a token fails while its server is down, so the client keeps trying.
      Promise.resolve(getToken()).then(check, (error: unknown) =>
        fail(new StompClientError('unreachable', failed, error, 'Check the source of the tokens.')),
      );
    } catch (error) {
      fail(new StompClientError('misuse', failed, error));
    }
  }

  #applyConnected(connected: Parsed): void {
    this.#connected = connected.headers();
    const version = connected.header('version');
    const agreed: StompVersion = version === '1.1' || version === '1.2' ? version : '1.0';
    this.#parser.version = agreed;
    this.#writer.version = agreed;
    const { heartBeatMs, clock } = this.#options;
    const [sends, wants] = (connected.header('heart-beat') ?? '0,0').split(',').map(Number);
    const negotiate = (ours: number, theirs: number | undefined): number =>
      ours && theirs ? Math.max(ours, theirs) : 0;
    const agreedBeats = { sendMs: negotiate(heartBeatMs, wants), receiveMs: negotiate(heartBeatMs, sends) };
    const timers = {
      monotonicMs: () => clock.monotonicMs(),
      setTimer: (delayMs: number, callback: () => void) => clock.setTimer(delayMs, callback),
      setInputTimer: (delayMs: number, callback: () => void) => setInputTimer(clock, delayMs, callback),
    };
    this.#heartBeats = new HeartBeats(agreedBeats, timers, {
      sendHeartBeat: () => {
        if (this.#isCongested) return;
        this.#writer.heartBeat();
        this.flush();
      },
      onSilent: () => {
        const what =
          this.#parser.isMidFrame === true
            ? 'stopped within a frame, whose content-length may be wrong'
            : 'stopped sending heart-beats';
        this.#fail(new StompClientError('lost', `${describeEndpoint(this.broker.address)} ${what}`));
      },
    });
  }

  #handleData(chunk: Uint8Array): void {
    if (this.#successor !== null) return this.#successor.data(chunk);
    // A single line feed in the middle of a frame is not a sign of life. If a frame's `content-length` is too large,
    // the broker's heart-beats become part of its body, and the client would wait hours for the end of that body.
    if (chunk.length > 1 || chunk[0] !== lineFeed || this.#parser.isMidFrame !== true) this.#heartBeats?.noteReceived();
    this.#parser.feed(chunk);
    try {
      for (let frame = this.#parser.next(); frame !== null; frame = this.#parser.next()) this.#events.frame(frame);
    } catch (error) {
      if (!(error instanceof StompError)) throw error;
      this.#fail(new StompClientError('lost', `the broker sent invalid STOMP: ${error.message}`, error));
    }
  }

  /** Sends the written frames now. */
  flush(): void {
    this.#isFlushScheduled = false;
    if (this.#isClosed || this.#writer.pendingBytes === 0) return;
    let hasCapacity = true;
    this.#connection.cork();
    const connection = this.#connection;
    if (connection.writeMessage === undefined) {
      for (const chunk of this.#writer.take()) hasCapacity = connection.write(chunk);
    } else for (const message of this.#writer.takeMessages()) hasCapacity = connection.writeMessage(message);
    connection.uncork();
    this.#heartBeats?.noteSent();
    this.#isCongested = !hasCapacity;
    if (hasCapacity) this.#resolveDrainWaiters();
  }

  #handleDrain(): void {
    this.#successor?.drain();
    this.#isCongested = false;
    if (this.#writer.pendingBytes === 0) this.#resolveDrainWaiters();
  }

  #resolveDrainWaiters(): void {
    if (this.#drainWaiters.length === 0) return;
    const waiting = this.#drainWaiters;
    this.#drainWaiters = [];
    for (const resolve of waiting) resolve();
  }

  #fail(error: StompClientError): void {
    const events = this.#events;
    this.destroy();
    events.closed(error);
  }

  #handleClose(error: StompClientError): void {
    this.#isClosed = true;
    this.#heartBeats?.stop();
    this.#resolveDrainWaiters();
    this.#events.closed(error);
  }
}

/** Converts an ERROR frame into an error. Any other frame is a protocol violation. */
export function toClientError(frame: ReceivedFrame): StompClientError {
  if (frame.command !== 'ERROR') return new StompClientError('refused', `unexpected frame ${frame.command}`);
  const [line = '', ...hint] = new TextDecoder().decode(frame.body).trim().split('\n');
  const message = refusalText(frame.header('message') ?? '', line);
  // ActiveMQ sends a Java stack trace, which is of no use to the reader.
  const isTrace = hint.some((text) => /^\s+at |^Caused by:/.test(text));
  const advice = isTrace ? '' : hint.join('\n').trim();
  const isTemporary = frame.header('refused') === 'temporary';
  return new StompClientError('refused', message, undefined, advice || undefined, isTemporary, causeOf(frame));
}

function causeOf(frame: ReceivedFrame): Pick<StompClientError, 'errorCode' | 'maxSubscriptions'> {
  const limit = frame.header('max-subscriptions');
  return {
    errorCode: frame.header('error-code') as ErrorCode | undefined,
    maxSubscriptions: limit === undefined ? undefined : Number(limit),
  };
}

/**
 * The reason in an ERROR frame, as one line. `line` is the first line of the body. RabbitMQ puts the reason into the
 * body only; other brokers repeat the `message` header there.
 */
function refusalText(message: string, line: string): string {
  if (message === '' || line === '') return message || line || 'the broker sent an ERROR';
  return line.includes(message) ? message : `${message}: ${line}`;
}
