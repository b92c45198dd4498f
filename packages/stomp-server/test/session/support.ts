import { encodeText, ExchangeNames, InputBudget } from '@lockstep/kernel';
import { encodeFrame, FrameParser, FrameWriter, StompError } from '../../src/codec/index.ts';
import { defaultStompLimits } from '../../src/session/limits.ts';
import { Session } from '../../src/session/session.ts';
import { defaultPolicy, fullAccess, noAttributes, Replica } from '@lockstep/core';
import type {
  Access,
  ConnectCredentials,
  DestinationPolicy,
  Effect,
  Message,
  MessageAttributes,
  Refusal,
  Request,
  StatisticsSource,
} from '@lockstep/core';
import type { LogPosition, SessionId } from '@lockstep/kernel';
import type { Command, StompVersion } from '../../src/codec/index.ts';
import type { StompLimits } from '../../src/session/limits.ts';

export type Headers = Readonly<Record<string, string>>;

/** A frame as text: the command, each header line decoded, and the body after a blank line. */
export function describe(command: string, headers: readonly (readonly [string, string])[], body: string): string {
  const lines = headers.map(([name, value]) => `${name}:${value}`);
  return [command, ...lines, ...(body === '' ? [] : ['', body])].join('\n');
}

/** All frames in the bytes, as text. */
export function readFrames(bytes: Uint8Array, version: StompVersion): string[] {
  const parser = new FrameParser({ headerBytesMax: 1e6, headersMax: 1000, bodyBytesMax: 1e8 });
  parser.version = version;
  parser.feed(bytes);
  const frames: string[] = [];
  for (let frame = parser.next(); frame !== null; frame = parser.next()) {
    frames.push(describe(frame.command, frame.headers(), Buffer.from(frame.body).toString('utf8')));
    if (frame.command === 'CONNECTED') parser.version = frame.header('version') as StompVersion;
  }
  return frames;
}

export interface DeliverySettings {
  readonly subscription?: number;
  readonly position?: number;
  readonly volatileId?: string;
  readonly tag?: number;
  readonly destination?: string;
  readonly queue?: string;
  readonly envelope?: number;
  readonly headerBlock?: string;
  readonly body?: string;
  readonly redelivered?: boolean;
  readonly deliveryCount?: number;
  readonly attributes?: Partial<MessageAttributes>;
  readonly deadLetter?: Message['deadLetter'];
  readonly topic?: string;
  readonly schedulePosition?: number;
}

export function delivery(session: SessionId, settings: DeliverySettings = {}): Effect {
  const position = (settings.position ?? 0) as LogPosition;
  return {
    type: 'deliver',
    session,
    subscription: settings.subscription ?? 1,
    tag: settings.tag ?? position,
    message: {
      position,
      volatileId: settings.volatileId ?? null,
      destination: settings.destination ?? '/queue/a',
      ...(settings.queue !== undefined && { queue: settings.queue }),
      timestampMs: 1_700_000_000_000,
      envelope: settings.envelope ?? 2,
      headerBlock: encodeText(settings.headerBlock ?? ''),
      body: encodeText(settings.body ?? 'hello'),
      attributes: settings.attributes === undefined ? null : { ...noAttributes, ...settings.attributes },
      deadLetter: settings.deadLetter ?? null,
      topic: settings.topic ?? null,
      schedulePosition: settings.schedulePosition ?? 0,
    },
    redelivered: settings.redelivered ?? false,
    deliveryCount: settings.deliveryCount ?? 1,
  };
}

/** A session between a scripted client and a scripted broker. */
export class SessionBench {
  readonly id: SessionId;
  readonly session: Session;
  readonly #writer = new FrameWriter();
  readonly #parser = new FrameParser({ headerBytesMax: 65536, headersMax: 1000, bodyBytesMax: 1e8 });
  opened = 0;
  /** The permissions that the client gets with its CONNECT. */
  access: Access = fullAccess;
  appliedPosition = 0;
  exchanges: ExchangeNames = ExchangeNames.none;
  statistics: StatisticsSource | null = null;
  policy: Partial<DestinationPolicy> = {};
  onClaim: (claim: ConnectCredentials) => void = () => {};
  /** Called during each request. */
  onRequest: () => void = () => {};
  /** More frames follow in the same chunk. The test calls `session.settlements.submitAcks` after the last one. */
  isFollowed = false;
  readonly #requests: Request[] = [];

  constructor(
    limits: Partial<StompLimits> = {},
    failover = 'failover:(tcp://h:1)',
    budget: InputBudget = new InputBudget(Infinity),
    id = 'a-1-1',
  ) {
    this.id = id as SessionId;
    const self = { broker: 'paris', server: 'lockstep/test', failover: () => failover };
    const options = {
      session: this.id,
      secrets: { below: () => 7 },
      self,
      limits: { ...defaultStompLimits, ...limits },
      budget,
    };
    const statistics = (): StatisticsSource => this.statistics!;
    this.session = new Session({ ...options, statistics, exchanges: () => this.exchanges }, this.#writer, this, {
      onConnected: () => this.opened++,
      onCompleted: (token, refusal) => this.session.complete(token, refusal),
      checkLogin: (claim) => {
        this.onClaim(claim);
        this.session.completeLogin({ outcome: 'admitted', access: this.access });
      },
    });
  }

  submit(request: Request): void {
    this.onRequest();
    this.#requests.push(request);
  }

  readonly policyOf = (): DestinationPolicy => ({ ...defaultPolicy, ...this.policy });
  durableChange = (): 'new' | 'none' => 'new';
  needsLiteralName = (): boolean => false;
  releaseCopies = (): boolean => false;
  isStream = (): boolean => false;
  scheduleDigestOf = (): null => null;
  readonly branches: Replica['branches'] = new Replica().branches;
  readonly recordsBranchParts = false;
  isAtMaster = false;
  separateDurablesOf = (): readonly string[] => [];
  findTemporary = (): undefined => undefined;
  readonly sendStatusOf = (): null => null;

  /** A session after CONNECT, without the CONNECTED frame in its output. */
  static connected(version: StompVersion, limits: Partial<StompLimits> = {}, budget?: InputBudget): SessionBench {
    const bench = new SessionBench(limits, undefined, budget);
    bench.client('CONNECT', { 'accept-version': version });
    bench.written();
    return bench;
  }

  client(command: Command, headers: Headers = {}, body = ''): this {
    const { version } = this.#writer;
    return this.bytes(encodeFrame({ command, headers: Object.entries(headers), body: encodeText(body), version }));
  }

  bytes(bytes: Uint8Array): this {
    this.#parser.feed(bytes);
    try {
      for (let frame = this.#parser.next(); frame !== null; frame = this.#parser.next()) {
        this.session.handleFrame(frame);
        if (!this.isFollowed) this.session.settlements.submitAcks();
        this.#parser.version = this.#writer.version;
      }
    } catch (error) {
      if (!(error instanceof StompError)) throw error;
      this.session.handleInvalidInput(error);
    }
    return this;
  }

  /** Frames written since the last call. */
  written(): string[] {
    const bytes = Buffer.concat(this.#writer.take());
    const written = this.session.context.deliveries.takeWritten();
    if (written.length > 0) this.session.handleSent(written);
    return readFrames(bytes, this.#writer.version);
  }

  /** Requests made since the last call. */
  requests(): Request[] {
    return this.#requests.splice(0);
  }

  deliver(settings: DeliverySettings): this {
    this.session.handleEffect(delivery(this.id, settings));
    return this;
  }

  /** Answers the requests since the last call that have a token, the last one with the refusal. */
  answer(refusal: Refusal | null = null): this {
    const tokens = this.requests().flatMap((request) => ('token' in request ? [request.token] : []));
    for (const token of tokens) {
      const last = token === tokens.at(-1);
      this.session.handleEffect({ type: 'reply', session: this.id, token, refusal: last ? refusal : null });
    }
    return this;
  }

  /** A line for each request since the last call. */
  asked(): string[] {
    return this.requests().map(summary);
  }
}

function text(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('utf8');
}

export function summary(request: Request): string {
  switch (request.type) {
    case 'send':
      return `send ${request.destination} ${JSON.stringify(text(request.message.headerBlock))} ${text(request.message.body)}`;
    case 'subscribe':
      return `subscribe ${request.subscription} ${request.destination} ${request.prefetchMessages} ${request.prefetchBytes}`;
    case 'unsubscribe':
      return `unsubscribe ${request.subscription}`;
    case 'drain':
      return `drain ${request.subscription}`;
    case 'pull':
      return `pull ${request.subscription} ${request.wait}`;
    case 'keep':
      return `keep ${request.subscription} ${request.tags.join(',')}`;
    case 'settle': {
      const { subscription, outcome, tags } = request.settlement;
      return `settle ${subscription} ${outcome} ${tags.join(',')}`;
    }
    case 'commit': {
      const sends = request.sends.map(({ destination, message }) => `${destination} ${text(message.body)}`);
      const settled = request.settlements.map(
        ({ subscription, outcome, tags }) => `${subscription} ${outcome} ${tags.join(',')}`,
      );
      return `commit [${sends.join('; ')}] [${settled.join('; ')}]`;
    }
    case 'declareStream':
      return `declareStream ${request.destination}`;
    case 'askKey':
      return `askKey ${request.destination} ${request.key}`;
    case 'claim':
      return `claim ${request.clientId}`;
    case 'expireQueue':
      return `expireQueue ${request.queue} ${request.unusedMs}${request.onlyIfNew ? ' if new' : ''}${request.isInTransaction === true ? ' in transaction' : ''}`;
    case 'cancelDelayed':
    case 'confirmClient':
    case 'expedite':
    case 'beginIndependent':
    case 'catchUp':
    case 'claimTemporary':
    case 'deleteTemporary':
    case 'listTemporaries':
      return request.type;
    case 'registerOwner':
      return `own ${request.owner}`;
    case 'endDurable':
      return `endDurable ${request.durableName}`;
    case 'endSession':
      return `endSession ${request.how}`;
  }
}

/** The message of the last frame, if that is an ERROR. */
export function errorOf(frames: readonly string[]): string | undefined {
  const error = frames.at(-1);
  if (error === undefined || !error.startsWith('ERROR\n')) return undefined;
  return /^message:(.*)$/m.exec(error)?.[1];
}
