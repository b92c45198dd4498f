import { BlockedProducers, defaultPolicy, Replica } from '@lockstep/core';
import { encodeText, InputBudget, InputScheduler, silentLogger } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import { defaultFlowOptions } from '../../src/connection/stomp-connection-options.ts';
import { StompConnection } from '../../src/connection/stomp-connection.ts';
import { ConnectionCount, StompListener, SessionIds } from '../../src/connection/stomp-listener.ts';
import { RestrictedUsers } from '../../src/restricted/restricted-users.ts';
import { defaultStompLimits } from '../../src/session/limits.ts';
import { readFrames, summary } from '../session/support.ts';
import type {
  AccessControl,
  BrokerPort,
  DestinationSendStatus,
  DurableChange,
  DurableRequest,
  Effect,
  Request,
  SessionEndpoint,
} from '@lockstep/core';
import type { Address, Connection, Logger, NetworkError, NodeId, SessionId } from '@lockstep/kernel';
import type { FlowOptions } from '../../src/connection/stomp-connection-options.ts';
import type { StompLimits } from '../../src/session/limits.ts';

/** A broker that does what the test says. */
export class ScriptedBroker implements BrokerPort {
  isAccepting: boolean = true;
  isStarting: boolean = false;
  blockedReason: string = 'the test says so';
  /** Answers each request at once, inside `submit`. */
  answersAtOnce: boolean = true;
  readonly requests: Request[] = [];
  readonly endpoints: Map<SessionId, SessionEndpoint> = new Map();
  /** Sessions whose unsent output has drained. */
  readonly drainedSessions: SessionId[] = [];

  readonly #waiting = new Set<SessionEndpoint>();

  /** By destination: why its producers are blocked, or only throttled (`isFull` false). */
  readonly intakes: Map<string, DestinationSendStatus> = new Map();
  readonly #waitingForRoom = new Map<SessionEndpoint, string>();

  appliedPosition = 0;
  /** The effect of each SUBSCRIBE on the durable subscription that it names. */
  change: DurableChange = 'new';

  readonly releaseCopies = (): boolean => false;
  readonly checkMemory = (): null => null;
  readonly callWhenMemoryFree = (): void => {};
  readonly isStream = (): boolean => false;
  readonly scheduleDigestOf = (): null => null;
  readonly branches: Replica['branches'] = new Replica().branches;
  readonly recordsBranchParts = false;
  readonly isAtMaster = false;
  readonly separateDurablesOf = (): readonly string[] => [];
  readonly findTemporary = (): undefined => undefined;

  policyOf(): typeof defaultPolicy {
    return defaultPolicy;
  }

  needsLiteralName(): boolean {
    return false;
  }

  /** No user has a subscription with a private name. */
  durableChange({ options }: DurableRequest): DurableChange {
    return options?.durableName?.includes('~') === true ? 'new' : this.change;
  }

  get hasQueueLimits(): boolean {
    return this.intakes.size > 0;
  }

  sendStatusOf(destination: string): DestinationSendStatus | null {
    return this.intakes.get(destination) ?? null;
  }

  callWhenNotFull(endpoint: SessionEndpoint, destination: string): void {
    this.#waitingForRoom.set(endpoint, destination);
  }

  /** Removes the limit of the destination, and resumes its blocked producers. */
  makeRoom(destination: string): void {
    this.intakes.delete(destination);
    for (const [endpoint, waited] of [...this.#waitingForRoom]) {
      if (waited !== destination) continue;
      this.#waitingForRoom.delete(endpoint);
      endpoint.resume();
    }
  }

  callWhenAccepting(endpoint: SessionEndpoint): void {
    this.#waiting.add(endpoint);
  }

  /** Accepts requests again, and resumes the waiting sessions. */
  acceptAgain(): void {
    this.isAccepting = true;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const endpoint of waiting) endpoint.resume();
  }

  attach(session: SessionId, endpoint: SessionEndpoint): void {
    this.endpoints.set(session, endpoint);
  }

  submit(request: Request): void {
    this.requests.push(request);
    if (request.type === 'endSession') this.endpoints.delete(request.session);
    else if (this.answersAtOnce) this.answer(request);
  }

  notifyOutputDrained(session: SessionId): void {
    this.drainedSessions.push(session);
  }

  /** Confirms the request. */
  answer(request: Request): void {
    if (!('token' in request)) return;
    this.give({ type: 'reply', session: request.session, token: request.token, refusal: null });
  }

  give(...effects: Effect[]): void {
    const endpoints = new Set<SessionEndpoint>();
    for (const effect of effects) {
      const endpoint = this.endpoints.get(effect.session);
      if (endpoint === undefined) continue;
      endpoint.handleEffect(effect);
      endpoints.add(endpoint);
    }
    for (const endpoint of endpoints) endpoint.flush();
  }

  get asked(): string[] {
    return this.requests.map(summary);
  }

  /** The first session. */
  get session(): SessionId {
    return [...this.endpoints.keys()][0]!;
  }
}

/** A client on a simulated connection, which sends raw bytes and records what it receives. */
export class SimRawClient {
  readonly connection: Connection;
  readonly chunks: Uint8Array[] = [];
  ended = false;
  closed = false;
  error: NetworkError | null = null;

  constructor(connection: Connection) {
    this.connection = connection;
    connection.start({
      data: (chunk) => this.chunks.push(chunk),
      drain() {},
      end: () => {
        this.ended = true;
      },
      close: (error) => {
        this.closed = true;
        this.error = error;
      },
    });
  }

  send(text: string | Uint8Array): void {
    this.connection.write(typeof text === 'string' ? encodeText(text) : text);
  }

  get received(): Buffer {
    return Buffer.concat(this.chunks);
  }

  get frames(): string[] {
    return readFrames(this.received, '1.2');
  }
}

export interface ServerSettings {
  readonly limits?: Partial<StompLimits>;
  readonly flow?: Partial<FlowOptions>;
  readonly connectionsMax?: number;
  /** In bytes; unlimited by default. */
  readonly budgetMax?: number;
  readonly access?: AccessControl;
  readonly log?: Logger;
  /** Wraps each accepted connection. */
  readonly wrap?: (connection: Connection) => Connection;
}

/** A listener on a simulated host, a scripted broker behind it, and clients on another host. */
export class ConnectionBench {
  readonly world: SimWorld;
  readonly broker: ScriptedBroker = new ScriptedBroker();
  readonly count: ConnectionCount;
  readonly budget: InputBudget;
  readonly producers: BlockedProducers;
  readonly #server;
  readonly #client;
  #address: Address = { host: 'server', port: 0 };
  readonly #settings: ServerSettings;

  private constructor(seed: number, settings: ServerSettings) {
    this.world = new SimWorld(seed);
    this.#server = this.world.host('server').start();
    this.#client = this.world.host('client').start();
    this.#settings = settings;
    this.budget = new InputBudget(settings.budgetMax ?? Infinity);
    this.producers = new BlockedProducers(this.#server.clock, silentLogger);
    this.count = new ConnectionCount(settings.connectionsMax ?? 100);
  }

  static async start(settings: ServerSettings = {}, seed = 1): Promise<ConnectionBench> {
    const bench = new ConnectionBench(seed, settings);
    await bench.world.simulation.run(() => bench.#listen());
    return bench;
  }

  async #listen(): Promise<void> {
    const { clock, network, random } = this.#server;
    const ids = new SessionIds('a' as NodeId, random);
    const turns = new InputScheduler(clock);
    const restrictedUsers = new RestrictedUsers(clock, this.#settings.log ?? silentLogger);
    const listener = await StompListener.open({
      network,
      clock,
      address: { host: 'server', port: 0 },
      count: this.count,
      excessWaitMs: 1500,
      accept: (taken, release) => {
        const connection = this.#settings.wrap?.(taken) ?? taken;
        new StompConnection(connection, this.broker, {
          session: ids.next(),
          secrets: random,
          self: { broker: 'paris', server: 'lockstep/test', failover: () => '' },
          limits: { ...defaultStompLimits, ...this.#settings.limits },
          budget: this.budget,
          turns,
          restrictedUsers,
          flow: { ...defaultFlowOptions, ...this.#settings.flow },
          producers: this.producers,
          clock,
          log: this.#settings.log ?? silentLogger,
          ...(this.#settings.access === undefined ? {} : { access: this.#settings.access }),
          onClosed: release,
        });
      },
    });
    this.#address = listener.address;
  }

  async connect(): Promise<SimRawClient> {
    return this.world.simulation.run(async () => {
      return new SimRawClient(await this.#client.network.connect(this.#address, 1000));
    });
  }

  /** Connects a client, and waits for CONNECTED. */
  async connected(headers = ''): Promise<SimRawClient> {
    const client = await this.connect();
    client.send(`CONNECT\naccept-version:1.2\nhost:h\n${headers}\n\0`);
    await this.until(() => client.chunks.length > 0);
    return client;
  }

  /** Advances the simulated time. */
  async pass(ms: number): Promise<void> {
    await this.world.simulation.runUntil(this.world.simulation.nowMs + ms);
  }

  async until(goal: () => boolean): Promise<boolean> {
    return this.world.simulation.runUntil(goal, 60_000);
  }
}
