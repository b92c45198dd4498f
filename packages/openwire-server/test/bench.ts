import { chosenNameOf, InputBudget, silentLogger } from '@lockstep/kernel';
import type { Connection, ConnectionHandlers } from '@lockstep/kernel';
import { defaultStompLimits } from '@lockstep/stomp-server';
import type { StompLimits } from '@lockstep/stomp-server';
import { encodeFrame, FrameParser } from '@lockstep/stomp-server/codec';
import type { Command, Frame } from '@lockstep/stomp-server/codec';
import { SimWorld } from '@lockstep/testkit';

import { encodePrimitiveMap } from '../src/codec/primitive-map.ts';
import { decodeStructure } from '../src/codec/structures.ts';
import { wireMagic } from '../src/connection/handshake.ts';
import { OpenWireConnection } from '../src/index.ts';
import { clientConnectionId, wireBytesOf } from './commands.ts';
import type { AnyDraft, AnyStructure, Draft, Structure } from '../src/codec/layouts.ts';
import type { BranchStatus } from '@lockstep/core';

interface BenchOptions {
  readonly limits?: Partial<StompLimits>;
  readonly budgetBytes?: number;
  readonly windowBytes?: number;
  readonly isRestricted?: boolean;
  readonly greeting?: Draft<'WireFormatInfo'>;
  /** The one temporary destination that the user has. */
  readonly ownFullName?: string;
}

let sessions = 0;

export function clientGreeting(release = '5.19.1', version = 12): Draft<'WireFormatInfo'> {
  const options = encodePrimitiveMap(
    new Map([
      ['MaxInactivityDuration', { type: 'long', value: 30_000n }],
      ['ProviderVersion', { type: 'string', value: release }],
    ] as const),
  );
  return { kind: 'WireFormatInfo', magic: wireMagic, version, options };
}

export function clientLogin(fields: Partial<Draft<'ConnectionInfo'>> = {}): Draft<'ConnectionInfo'> {
  const connectionId = { kind: 'ConnectionId', value: clientConnectionId } as const;
  return { kind: 'ConnectionInfo', commandId: 1, responseRequired: true, connectionId, ...fields };
}

/** An `OpenWireConnection` whose two sides are played by the test: the JMS client, and the STOMP session. */
export class TranslationBench {
  readonly connection: OpenWireConnection;
  readonly budget: InputBudget;
  /** By xid, as the session would read them from the state. */
  readonly branchStatuses: Map<string, BranchStatus> = new Map();
  readonly warnings: string[] = [];
  /** What the client has been sent. */
  output: Buffer = Buffer.alloc(0);
  readonly transport = { isPaused: false, isEnded: false, isRead: true, sentBytes: 0, writtenBytes: 0 };
  /** Each chunk of `output`, as the transport has got it. */
  readonly chunks: Uint8Array[] = [];
  /** The frames of the latest `frames`, which `answer` can name. */
  latest: Frame[] = [];
  hasInputEnded = false;
  readonly #world = new SimWorld(1);
  readonly #parser = new FrameParser({ headerBytesMax: Infinity, headersMax: Infinity, bodyBytesMax: Infinity });
  #handlers!: ConnectionHandlers;

  constructor(options: BenchOptions = {}) {
    const { clock } = this.#world.host('node').start();
    const { isRestricted = false, windowBytes = 2 ** 24 } = options;
    this.budget = new InputBudget(options.budgetBytes ?? 2 ** 28);
    this.#parser.version = '1.1';
    this.connection = new OpenWireConnection(this.#createTransport(), {
      ...{
        broker: 'shop',
        resourceId: 'shop:a:1',
        sharedResourceId: () => null,
        version: '1.0.0',
        clock,
        heartBeatTimers: clock,
        budget: this.budget,
      },
      limits: { ...defaultStompLimits, ...options.limits },
      log: { ...silentLogger, warn: (message) => this.warnings.push(message) },
      serving: () => ({
        ...{ isRestricted, inputBytes: 0, windowBytesOf: () => windowBytes },
        branches: {
          ...{ owner: { host: '/', login: '' }, recordsParts: false, recoversOthers: false },
          statusOf: (xid) => this.branchStatuses.get(xid) ?? 'unknown',
          partsOf: () => ({ goal: null, hasOwn: false, hasOthers: false, isNext: false, failure: undefined }),
          findOtherOwner: () => undefined,
          listUnfinished: () => [],
        },
        ownChosenNameOf: (fullName) => (fullName === options.ownFullName ? chosenNameOf(fullName) : null),
      }),
      adviceFor: (protocol) => `advice for ${protocol}`,
    });
    this.startSession();
  }

  startSession(): void {
    this.connection.start({
      data() {},
      frames: (frames) => this.#parser.add(frames),
      drain() {},
      end: () => {
        this.hasInputEnded = true;
        this.connection.end();
      },
      close() {},
    });
  }

  /** A bench whose client has logged in. */
  static async loggedIn(
    login: Partial<Draft<'ConnectionInfo'>> = {},
    options?: BenchOptions,
  ): Promise<TranslationBench> {
    const bench = new TranslationBench(options);
    bench.client(options?.greeting ?? clientGreeting(), clientLogin(login));
    bench.session('CONNECTED', { session: `session-${++sessions}` });
    await bench.frames();
    bench.commands();
    return bench;
  }

  #createTransport(): Connection {
    const { transport } = this;
    const address = { host: '127.0.0.1', port: 61_616 };
    return {
      ...{ remote: address, local: address, bufferedBytes: 0, cork() {}, uncork() {}, destroy() {} },
      get sentBytes() {
        return transport.sentBytes;
      },
      start: (handlers) => void (this.#handlers = handlers),
      write: (chunk) => {
        this.output = Buffer.concat([this.output, chunk]);
        this.chunks.push(chunk);
        transport.writtenBytes += chunk.length;
        if (transport.isRead) transport.sentBytes = transport.writtenBytes;
        return true;
      },
      pause: () => void (transport.isPaused = true),
      resume: () => void (transport.isPaused = false),
      end: () => void (transport.isEnded = true),
    };
  }

  /** The client reads all that it has been sent. */
  read(): void {
    this.transport.sentBytes = this.transport.writtenBytes;
    this.#handlers.sent?.();
  }

  bytes(chunk: Uint8Array): void {
    this.#handlers.data(chunk);
  }

  client(...commands: readonly AnyDraft[]): void {
    this.bytes(wireBytesOf(...commands));
  }

  close(): void {
    this.#handlers.close(null);
  }

  session(command: Command, headers: Readonly<Record<string, string>> = {}, body: string = ''): void {
    this.connection.write(
      encodeFrame({ command, headers: Object.entries(headers), body: Buffer.from(body), version: '1.1' }),
    );
  }

  /**
   * Answers the last of the latest frames that has asked for a receipt: with a RECEIPT, or with an ERROR of that code.
   */
  answer(code?: string, refused: 'temporary' | 'permanent' | null = 'permanent'): void {
    const receipt = this.latest.findLast((frame) => frame.header('receipt') !== undefined)!.header('receipt')!;
    if (code === undefined) return this.session('RECEIPT', { 'receipt-id': receipt });
    this.session('ERROR', { 'receipt-id': receipt, 'error-code': code, ...(refused && { refused }) }, code);
  }

  async pass(ms: number): Promise<void> {
    // The test acts outside a turn, so its work for the end of the turn needs one.
    this.#world.simulation.schedule(0, 'turn', null, () => {});
    await this.#world.simulation.runUntil(this.#world.simulation.nowMs + ms);
  }

  /** The frames that the session has got since the last call, with the values of these headers: `ACK 7`. */
  async frames(...names: readonly string[]): Promise<string[]> {
    await this.pass(1);
    const frames: Frame[] = [];
    for (let frame = this.#parser.next(); frame !== null; frame = this.#parser.next()) frames.push(frame);
    if (frames.length > 0) this.latest = frames;
    return frames.map((frame) => [frame.command, ...names.flatMap((name) => frame.header(name) ?? [])].join(' '));
  }

  /** The commands that the client has got since the last call. */
  commands(): AnyStructure[] {
    const commands: AnyStructure[] = [];
    for (; this.output.length > 0; this.output = this.output.subarray(4 + this.output.readInt32BE()))
      commands.push(decodeStructure(this.output.subarray(4, 4 + this.output.readInt32BE())));
    return commands;
  }

  /** Like `commands`, as text: the kind, and the class of an exception. */
  answers(): string[] {
    // The decoder drops the names of classes.
    const classes = this.output.toString('latin1').match(/(?:javax|jakarta|java)\.[a-z]+\.\w*Exception/g) ?? [];
    return this.commands().map((command) =>
      'exception' in command ? `${command.kind} ${classes.shift()}` : command.kind,
    );
  }

  /** Delivers messages with these ids to the first consumer, and returns their ids on the wire. */
  deliver(ids: readonly string[], headers: Readonly<Record<string, string>> = {}, body = ''): Draft<'MessageId'>[] {
    for (const id of ids)
      this.session('MESSAGE', { 'message-id': id, subscription: '1', destination: '/queue/orders', ...headers }, body);
    return this.commands().map((command) => (command as Structure<'MessageDispatch'>).message!.messageId!);
  }
}
