import { StompClientError } from './connection/client-error.ts';
import type {
  ClientTlsOptions,
  ConnectOptions,
  MessageContent,
  NackOptions,
  SendAllOptions,
  SendOptions,
  SubscribeOptions,
} from './api.ts';

/** Programs in JavaScript have no compiler that checks these. */
interface OptionsOf {
  readonly connect: ConnectOptions;
  readonly tls: ClientTlsOptions;
  readonly send: SendOptions;
  readonly sendAll: SendAllOptions;
  readonly subscribe: SubscribeOptions;
  readonly nack: NackOptions;
}

type Names<T> = Readonly<Record<keyof T, true>>;

const OPTIONS: { readonly [Call in keyof OptionsOf]: Names<OptionsOf[Call]> } = {
  connect: {
    login: true,
    passcode: true,
    host: true,
    headers: true,
    tls: true,
    heartBeatMs: true,
    connectTimeoutMs: true,
    signal: true,
    onConnected: true,
    onDisconnected: true,
    onClosed: true,
  },
  tls: { ca: true, cert: true, key: true },
  send: { headers: true, duplicateId: true, signal: true, receipt: true },
  sendAll: { window: true, signal: true },
  subscribe: { ack: true, prefetch: true, from: true, headers: true, signal: true },
  nack: { requeue: true, headers: true },
};

/** @throws StompClientError `misuse` if `options` is no object or has an unknown name */
export function checkOptions(call: keyof OptionsOf, options: unknown): void {
  if (typeof options !== 'object' || options === null) {
    throw new StompClientError('misuse', `${call}: the options must be an object, not ${describe(options)}`);
  }
  const { signal } = options as { readonly signal?: Partial<AbortSignal> | null };
  if (signal !== undefined && signal !== null && typeof signal.addEventListener !== 'function') {
    throw new StompClientError('misuse', `${call}: signal must be an AbortSignal, such as controller.signal`);
  }
  const known = OPTIONS[call];
  for (const name of Object.keys(options)) {
    if (Object.hasOwn(known, name)) continue;
    const allowed = Object.keys(known).join(', ');
    throw new StompClientError('misuse', `${call}: there is no option '${name}'; the options are ${allowed}`);
  }
}

/** @throws StompClientError `misuse` for a value that would fail only later, when the client uses it */
export function checkConnectOptions(options: ConnectOptions): void {
  checkOptions('connect', options);
  if (options.tls !== undefined) checkOptions('tls', options.tls);
  for (const name of ['onConnected', 'onDisconnected', 'onClosed'] as const) {
    const callback: unknown = options[name] ?? null;
    if (callback === null || typeof callback === 'function') continue;
    throw new StompClientError('misuse', `connect: ${name} must be a function, not ${describe(callback)}`);
  }
  for (const name of ['heartBeatMs', 'connectTimeoutMs'] as const) {
    const ms = options[name] ?? 0;
    if (ms >= 0) continue;
    throw new StompClientError('misuse', `connect: ${name} must be a number of at least 0, or Infinity, not ${ms}`);
  }
}

/** @throws StompClientError `misuse` */
export function checkDestination(call: 'send' | 'subscribe', destination: unknown): asserts destination is string {
  if (typeof destination === 'string' && destination !== '') return;
  const message = `${call}: the destination must be a string such as /queue/orders, not ${describe(destination)}`;
  throw new StompClientError('misuse', message);
}

/** @throws StompClientError `misuse` */
export function checkBody(body: unknown): asserts body is MessageContent {
  // Test runners have several realms, each with its own class, so `instanceof` would refuse some arrays.
  if (typeof body === 'string' || Object.prototype.toString.call(body) === '[object Uint8Array]') return;
  const hint = typeof body === 'object' && body !== null ? ': convert it with JSON.stringify' : '';
  const message = `send: the body must be a string or a Uint8Array, not ${describe(body)}${hint}`;
  throw new StompClientError('misuse', message);
}

/** @throws StompClientError `misuse` for a value that would be sent as text like `undefined` */
export function checkHeader(name: string, value: unknown): void {
  if (['string', 'number', 'boolean'].includes(typeof value)) return;
  const message = `header '${name}': the value must be a string, a number or a boolean, not ${describe(value)}`;
  throw new StompClientError('misuse', message);
}

function describe(value: unknown): string {
  if (value === '') return 'an empty one';
  if (value === null || value === undefined) return String(value);
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}
