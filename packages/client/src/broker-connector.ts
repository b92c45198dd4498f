import { parseBrokerUri } from './connection/broker-uri.ts';
import { ClientConnection } from './connection/client-connection.ts';
import { StompClientError, UNREACHABLE } from './connection/client-error.ts';
import { ClientParser } from './connection/client-parser.ts';
import { describeEndpoint } from './connection/streams.ts';
import type { BrokerAddress, BrokerUri } from './connection/broker-uri.ts';
import type { ClientConnectionOptions, ProgramConnection } from './connection/client-connection.ts';

/** A connection that breaks sooner counts as a failed attempt, so that the delays go on growing. */
const shortConnectionMs = 1000;
/** A broker may refuse a reconnect while it still has the old connection, for instance with the same `client-id`. */
const refusedReconnectsMax = 10;
const defaultDelayMsMax = 30_000;

export interface BrokerConnectorPorts {
  readonly connection: ClientConnectionOptions;
  /** A uniform integer in [0, bound). */
  readonly randomBelow: (bound: number) => number;
  /** The delay stops growing at about this value while no broker can be reached, unless the URI has its own limits. */
  readonly unreachableDelayMs: number | undefined;
  /** An attempt has failed at all addresses, and another one follows. */
  readonly onFailedAttempt: (error: StompClientError) => void;
}

/** Connects to one of the brokers of a URI, with the delays and limits that the URI sets. */
export class BrokerConnector {
  readonly #uri: BrokerUri;
  readonly #ports: BrokerConnectorPorts;
  /** Addresses that the broker told in CONNECTED. */
  #learned: readonly BrokerAddress[] = [];
  /** The broker of the last connection, which is tried last. */
  #last: BrokerAddress | null = null;
  #connectedAtMs = 0;
  #failedAttempts = 0;
  #refusals = 0;
  #delayMs: number;
  #lastFailure: StompClientError | null = null;
  #isStopped = false;
  /** Ends the current delay. */
  #wake: (() => void) | null = null;

  constructor(uri: BrokerUri, ports: BrokerConnectorPorts) {
    this.#uri = uri;
    this.#ports = ports;
    this.#delayMs = uri.initialReconnectDelayMs;
  }

  get reconnects(): boolean {
    return this.#uri.maxReconnectAttempts !== 0;
  }

  /** Ends all attempts. */
  stop(): void {
    this.#isStopped = true;
    this.#wake?.();
  }

  /** Ends all attempts, and returns an error with the last failure. */
  abort(reason: unknown): StompClientError {
    this.stop();
    const addresses = this.#uri.brokers.map(({ address }) => describeEndpoint(address)).join(', ');
    const failure = this.#lastFailure === null ? '' : `: ${describeFailure(this.#lastFailure)}`;
    const message = `no connection to ${addresses} before the call was aborted${failure}`;
    return new StompClientError('aborted', message, reason, this.#lastFailure?.advice ?? UNREACHABLE);
  }

  /**
   * Resolves to a new connection. @throws StompClientError (as rejection) after the last attempt, or with `closed`
   * after `stop`
   */
  async connect(): Promise<ProgramConnection> {
    const isFirst = this.#last === null;
    if (!isFirst) {
      this.#startReconnecting();
      await this.#delay();
    }
    const attemptsMax = isFirst ? this.#uri.startupMaxReconnectAttempts : this.#uri.maxReconnectAttempts;
    for (;;) {
      const result = await this.#tryAll();
      if (result instanceof ClientConnection) return result;
      this.#failedAttempts++;
      // When all nodes are full, a client that has been connected before keeps trying until a place is free. A client
      // that connects for the first time reports the error.
      const mayPass = isUncheckedLogin(result) || (!isFirst && isFullNode(result));
      const isPassing = result.code === 'unreachable' || (attemptsMax !== 0 && mayPass);
      if (!isPassing) this.#refusals++;
      const isRefused = this.#refusals >= (isFirst ? 1 : refusedReconnectsMax);
      // A limit of 0 attempts means no fail-over: the client reconnects only if an ERROR has ended its connection. If
      // the broker refuses that reconnect, the client tries again, up to `refusedReconnectsMax` times. After any other
      // failure it gives up at once.
      const isLast = attemptsMax >= 0 && this.#failedAttempts >= attemptsMax;
      if (isRefused || (isLast && (attemptsMax > 0 || result.code !== 'refused'))) throw result;
      this.#ports.onFailedAttempt(result);
      // With a limit of attempts, shorter delays would make the client give up sooner.
      if (result.code === 'unreachable' && attemptsMax < 0) this.#shortenDelay();
      await this.#delay();
    }
  }

  #startReconnecting(): void {
    const lastedMs = this.#ports.connection.clock.monotonicMs() - this.#connectedAtMs;
    if (lastedMs < shortConnectionMs) return;
    this.#failedAttempts = 0;
    this.#delayMs = this.#uri.initialReconnectDelayMs;
  }

  /** Returns the last failure if no broker accepts. That is the refusal of a full node only if all nodes are full. */
  async #tryAll(): Promise<ProgramConnection | StompClientError> {
    let failure: StompClientError | null = null;
    for (const broker of this.#orderedBrokers()) {
      this.#checkStopped();
      try {
        const connection = await ClientConnection.open(broker, this.#ports.connection, new ClientParser());
        if (this.#isStopped) connection.destroy();
        this.#checkStopped();
        this.#remember(connection);
        return connection;
      } catch (error) {
        if (!(error instanceof StompClientError) || this.#isStopped) throw error;
        this.#lastFailure = error;
        if (isFullNode(error)) {
          failure ??= error;
          continue;
        }
        failure = error;
        // The broker has refused the login. The other addresses have the same users, so trying them is pointless.
        if (error.code === 'refused' && !isUncheckedLogin(error)) break;
      }
    }
    return failure ?? new StompClientError('unreachable', 'no address');
  }

  #checkStopped(): void {
    if (this.#isStopped) throw new StompClientError('closed', 'the client has been closed');
  }

  #remember(connection: ProgramConnection): void {
    this.#last = connection.broker;
    this.#connectedAtMs = this.#ports.connection.clock.monotonicMs();
    this.#refusals = 0;
    if (this.#uri.updateURIsSupported) this.#learned = brokersTold(connection);
  }

  #orderedBrokers(): readonly BrokerAddress[] {
    const known = [...this.#uri.brokers];
    const names = new Set(known.map(({ address }) => describeEndpoint(address)));
    known.push(...this.#learned.filter(({ address }) => !names.has(describeEndpoint(address))));
    if (this.#uri.randomize) shuffle(known, this.#ports.randomBelow);
    const last = this.#last === null ? '' : describeEndpoint(this.#last.address);
    const isLast = ({ address }: BrokerAddress): boolean => describeEndpoint(address) === last;
    return [...known.filter((broker) => !isLast(broker)), ...known.filter(isLast)];
  }

  /** The jitter keeps the clients of a broker from returning all at once. */
  #shortenDelay(): void {
    const { unreachableDelayMs: usualMs, randomBelow } = this.#ports;
    const { maxReconnectDelayMs, initialReconnectDelayMs } = this.#uri;
    if (usualMs === undefined || maxReconnectDelayMs !== null || initialReconnectDelayMs >= usualMs) return;
    this.#delayMs = Math.min(this.#delayMs, usualMs * 0.75 + randomBelow(usualMs / 2));
  }

  #delay(): Promise<void> {
    const delayMs = this.#delayMs;
    this.#delayMs = Math.min(
      Math.max(1, delayMs) * this.#uri.backOffMultiplier,
      this.#uri.maxReconnectDelayMs ?? defaultDelayMsMax,
    );
    return new Promise((resolve) => {
      const timer = this.#ports.connection.clock.setTimer(delayMs, resolve);
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
      if (this.#isStopped) this.#wake();
    });
  }
}

/** Whether the node could not check the login, because it cannot reach its directory or the issuer of tokens. */
function isUncheckedLogin({ errorCode }: StompClientError): boolean {
  return errorCode === 'unavailable';
}

/** Whether the virtual host or the restricted user has reached its `maxConnections`, which each node counts for itself. */
function isFullNode({ errorCode }: StompClientError): boolean {
  return errorCode === 'limit-reached';
}

/** Returns the error's message, followed by the message of the network error that caused it. */
function describeFailure({ message, cause }: StompClientError): string {
  if (cause === undefined) return message;
  const { message: reason, code } = cause as { readonly message: string; readonly code?: unknown };
  // An error about several addresses of one host has only a code.
  return `${message}: ${reason || String(code)}`;
}

/**
 * The addresses in the `failover` header of Lockstep's CONNECTED that have the transport, path and login of this
 * connection.
 */
function brokersTold(connection: ProgramConnection): readonly BrokerAddress[] {
  const told = connection.connectedHeader('failover');
  if (told === '') return [];
  const { transport, path, login, passcode } = connection.broker;
  try {
    const { brokers } = parseBrokerUri(told);
    return brokers
      .filter((broker) => broker.transport === transport)
      .map(({ address }) => ({ transport, path, login, passcode, address }));
  } catch (error) {
    if (error instanceof StompClientError) return [];
    throw error;
  }
}

function shuffle(list: BrokerAddress[], randomBelow: (bound: number) => number): void {
  for (let i = list.length - 1; i > 0; i--) {
    const other = randomBelow(i + 1);
    [list[i], list[other]] = [list[other]!, list[i]!];
  }
}
