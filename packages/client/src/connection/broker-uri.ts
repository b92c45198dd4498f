import { StompClientError } from './client-error.ts';
import type { BrokerEndpoint } from './streams.ts';

/**
 * The brokers of a `tcp://` (or `ssl://`, `ws://`, `wss://`) or `failover:(…)?…` URI in ActiveMQ's syntax, with its
 * reconnect policy.
 */
export interface BrokerUri {
  readonly brokers: readonly BrokerAddress[];
  /** Try the addresses in random order, to spread clients over the brokers. */
  readonly randomize: boolean;
  /** Delay before the first reconnect attempt. */
  readonly initialReconnectDelayMs: number;
  /** Each further delay is the previous one times this factor; 1: all are equal. */
  readonly backOffMultiplier: number;
  /** Null: the URI does not choose it. */
  readonly maxReconnectDelayMs: number | null;
  /**
   * The number of failed attempts, each of which tries all addresses, after which the client gives up; -1: no limit; 0:
   * the client reconnects only after an ERROR.
   */
  readonly maxReconnectAttempts: number;
  /** The same limit until the first connection. Default: `maxReconnectAttempts`. */
  readonly startupMaxReconnectAttempts: number;
  /** How long a request may wait for a connection; -1: no limit. */
  readonly timeoutMs: number;
  /** Use the addresses that the broker tells in CONNECTED, too. */
  readonly updateURIsSupported: boolean;
}

/** One address, with its own credentials if the URI contains them. */
export interface BrokerAddress {
  /** The transport below STOMP: TCP, TLS, WebSocket, or WebSocket over TLS. */
  readonly transport: 'tcp' | 'ssl' | 'ws' | 'wss';
  readonly address: BrokerEndpoint;
  /** The WebSocket path, from `/` on, with the query. Default `/`. */
  readonly path: string;
  readonly login: string | null;
  readonly passcode: string | null;
}

const DEFAULT_PORTS = { tcp: 61_613, ssl: 61_612, ws: 61_614, wss: 61_615 } as const;

/** Schemes, including the aliases of other clients. */
const TRANSPORTS: ReadonlyMap<string, BrokerAddress['transport']> = new Map([
  ['tcp', 'tcp'],
  ['stomp', 'tcp'],
  ['ssl', 'ssl'],
  ['tls', 'ssl'],
  ['stomps', 'ssl'],
  ['stomp+ssl', 'ssl'],
  ['ws', 'ws'],
  ['wss', 'wss'],
]);

/** @throws StompClientError `bad-uri` */
export function parseBrokerUri(text: string): BrokerUri {
  if (typeof text !== 'string')
    throw new StompClientError('bad-uri', `the broker URI must be a string, not ${typeof text}`);
  const failover = /^failover:(?:\/\/)?(.*)$/s.exec(text.trim());
  if (failover === null) {
    const brokers = [parseAddress(text.trim(), text)];
    const noReconnects = { maxReconnectAttempts: 0, startupMaxReconnectAttempts: 0, updateURIsSupported: false };
    return { ...readOptions('', text), ...noReconnects, brokers };
  }
  const match = /^\(([^()]*)\)(?:\?(.*))?$/s.exec(failover[1]!) ?? /^([^()?]*)(?:\?(.*))?$/s.exec(failover[1]!);
  if (match === null) throw invalidUri(text, 'expected failover:(tcp://host:port,…)?option=value');
  const brokers = match[1]!.split(',').map((part) => parseAddress(part.trim(), text));
  return { brokers, ...readOptions(match[2] ?? '', text) };
}

function parseAddress(part: string, whole: string): BrokerAddress {
  const match =
    /^([a-z+]+):\/\/(?:([^:@/]*)(?::([^@/]*))?@)?(\[[0-9a-fA-F:.]+\]|[^:/?[\]@]+)(?::(\d{1,5}))?(\/[^?\s]*)?(\?\S*)?$/.exec(
      part,
    );
  if (match === null)
    throw invalidUri(whole, `${part === '' ? 'an address' : withoutLogin(part)} is not of the form tcp://host:port`);
  const [, scheme, login, passcode, host, port, path, query] = match;
  // In `tcp://61613`, the system would take the port for an IPv4 address. If a port follows, as in `tcp://0:61613`, the
  // number really is an address.
  if (port === undefined && /^\d+$/.test(host!))
    throw invalidUri(whole, `it has no host: write ${scheme}://127.0.0.1:${host} for this machine`);
  const transport = TRANSPORTS.get(scheme!);
  if (transport === undefined)
    throw invalidUri(whole, `unsupported scheme ${scheme}://; use tcp://, ssl://, ws:// or wss://`);
  const isWebSocket = transport === 'ws' || transport === 'wss';
  if (!isWebSocket && path !== undefined && path !== '/')
    throw invalidUri(whole, `${scheme}:// does not support a path`);
  const number = port === undefined ? DEFAULT_PORTS[transport] : Number(port);
  if (number < 1 || number > 65_535) throw invalidUri(whole, `port ${number} is not between 1 and 65535`);
  return {
    transport,
    path: isWebSocket ? `${path ?? '/'}${query ?? ''}` : '/',
    address: { host: host!.replace(/^\[|\]$/g, ''), port: number },
    login: login === undefined ? null : decode(login, whole),
    passcode: passcode === undefined ? null : decode(passcode, whole),
  };
}

function decode(text: string, whole: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalidUri(whole, 'its user or passcode has an undefined escape: write % as %25');
  }
}

type Options = Omit<BrokerUri, 'brokers'>;

/** Ignores options that this client does not have, so that URIs written for other clients work. */
function readOptions(query: string, whole: string): Options {
  const options = new Map<string, string>();
  for (const pair of query.split('&')) {
    const equals = pair.indexOf('=');
    if (equals > 0) options.set(pair.slice(0, equals), pair.slice(equals + 1));
  }
  const number = (name: string, fallback: number): number => {
    const value = options.get(name);
    if (value === undefined) return fallback;
    if (!/^(-1|\d{1,15})$/.test(value)) throw invalidUri(whole, `${name}=${value} is not a number`);
    return Number(value);
  };
  const maxReconnectAttempts = number('maxReconnectAttempts', -1);
  return {
    randomize: options.get('randomize') !== 'false',
    initialReconnectDelayMs: Math.max(0, number('initialReconnectDelay', 10)),
    backOffMultiplier: options.get('useExponentialBackOff') === 'false' ? 1 : readMultiplier(options, whole),
    maxReconnectDelayMs: options.has('maxReconnectDelay') ? Math.max(1, number('maxReconnectDelay', 0)) : null,
    maxReconnectAttempts,
    startupMaxReconnectAttempts: number('startupMaxReconnectAttempts', maxReconnectAttempts),
    timeoutMs: number('timeout', -1),
    updateURIsSupported: options.get('updateURIsSupported') !== 'false',
  };
}

/**
 * ActiveMQ calls the option `reconnectDelayExponent`; in older versions and other clients it is `backOffMultiplier`.
 */
function readMultiplier(options: ReadonlyMap<string, string>, whole: string): number {
  const name = options.has('backOffMultiplier') ? 'backOffMultiplier' : 'reconnectDelayExponent';
  const value = options.get(name) ?? '2';
  if (/^\d{1,3}(\.\d{1,9})?$/.test(value) && Number(value) >= 1) return Number(value);
  throw invalidUri(whole, `${name}=${value} is not a number of at least 1`);
}

function invalidUri(whole: string, why: string): StompClientError {
  return new StompClientError('bad-uri', `bad broker URI ${withoutLogin(whole)}: ${why}`);
}

/** Hides user and passcode of each address. */
function withoutLogin(uri: string): string {
  if (!uri.includes('//')) return uri.replace(/^\S*@/, '…@');
  return uri.replace(/\/\/(?:(?!,[a-z+]+:\/\/)\S)*@/g, '//…@');
}
