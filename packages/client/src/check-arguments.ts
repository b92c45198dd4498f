import { StompClientError } from './connection/client-error.ts';
import type { ClientTlsOptions, ConnectOptions } from './api/connecting.ts';
import type { NackOptions, PullOptions, ReadOptions, SubscribeOptions } from './api/receiving.ts';
import type { RequestOptions, SendAllOptions, SendOptions } from './api/sending.ts';
import type { RespondOptions, WorkOptions } from './api/workers.ts';

/**
 * The type of the options of each call. The client checks options at run time, because programs in JavaScript have no
 * compiler that does.
 */
interface OptionsOf {
  readonly connect: ConnectOptions;
  readonly tls: ClientTlsOptions;
  readonly send: SendOptions;
  readonly sendAll: SendAllOptions;
  readonly subscribe: SubscribeOptions;
  readonly nack: NackOptions;
  readonly pull: PullOptions;
  readonly read: ReadOptions;
  readonly work: WorkOptions;
  readonly request: RequestOptions;
  readonly respond: RespondOptions;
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
    openTelemetry: true,
    signal: true,
    onConnected: true,
    onDisconnected: true,
    onClosed: true,
  },
  tls: { ca: true, cert: true, key: true },
  send: { headers: true, duplicateId: true, signal: true, receipt: true, delayMs: true, key: true, ifExists: true },
  sendAll: { window: true, signal: true },
  subscribe: { ack: true, prefetch: true, from: true, headers: true, signal: true },
  nack: { requeue: true, headers: true, delayMs: true, error: true },
  pull: { waitMs: true, headers: true, signal: true },
  read: { from: true, prefetch: true, headers: true, signal: true },
  work: {
    concurrency: true,
    attempts: true,
    retryDelayMs: true,
    timeoutMs: true,
    storedError: true,
    prefetch: true,
    headers: true,
    signal: true,
    onError: true,
  },
  request: { timeoutMs: true, headers: true, signal: true },
  respond: { concurrency: true, prefetch: true, headers: true, signal: true, onError: true },
};

/**
 * @throws StompClientError `misuse` if `options` is not an object, has an unknown name, or a callback that is not a
 * function
 */
export function checkOptions(call: keyof OptionsOf, options: unknown): void {
  checkKnownOptions(call, options, OPTIONS[call]);
}

/** Like `checkOptions`, with the allowed names as the keys of `known`. */
export function checkKnownOptions(call: string, options: unknown, known: object): void {
  if (typeof options !== 'object' || options === null) {
    throw new StompClientError('misuse', `${call}: the options must be an object, not ${describeValue(options)}`);
  }
  const { signal } = options as { readonly signal?: Partial<AbortSignal> | null };
  if (signal !== undefined && signal !== null && typeof signal.addEventListener !== 'function') {
    throw new StompClientError('misuse', `${call}: signal must be an AbortSignal, such as controller.signal`);
  }
  for (const name of Object.keys(options)) {
    if (!Object.hasOwn(known, name)) {
      const allowed = Object.keys(known).join(', ');
      throw new StompClientError('misuse', `${call}: there is no option '${name}'; the options are ${allowed}`);
    }
    const callback = name.startsWith('on') ? ((options as Readonly<Record<string, unknown>>)[name] ?? null) : null;
    if (callback === null || typeof callback === 'function') continue;
    throw new StompClientError('misuse', `${call}: ${name} must be a function, not ${describeValue(callback)}`);
  }
}

/** @throws StompClientError `misuse` for a value that would fail only later, when the client uses it */
export function checkConnectOptions(options: ConnectOptions): void {
  checkOptions('connect', options);
  if (options.tls !== undefined) checkOptions('tls', options.tls);
  for (const name of ['heartBeatMs', 'connectTimeoutMs'] as const) {
    const ms = options[name] ?? 0;
    if (ms >= 0) continue;
    throw new StompClientError('misuse', `connect: ${name} must be a number of at least 0, or Infinity, not ${ms}`);
  }
}

/** @throws StompClientError `misuse` */
export function checkDestination(call: string, destination: unknown): asserts destination is string {
  if (typeof destination === 'string' && destination !== '') return;
  const message = `${call}: the destination must be a string such as /queue/orders, not ${describeValue(destination)}`;
  throw new StompClientError('misuse', message);
}

/** @throws StompClientError `misuse` */
export function checkCount(call: string, name: string, count: number): void {
  if (Number.isSafeInteger(count) && count >= 1) return;
  throw new StompClientError('misuse', `${call}: ${name} must be a whole number of at least 1, not ${String(count)}`);
}

/** @throws StompClientError `misuse` */
export function checkMs(call: string, name: string, ms: number, min: number): void {
  if (Number.isFinite(ms) && ms >= min && ms <= Number.MAX_SAFE_INTEGER) return;
  const message = `${call}: ${name} must be a number of milliseconds of at least ${min}, not ${String(ms)}`;
  throw new StompClientError('misuse', message);
}

/** @throws StompClientError `misuse` for a value that would be sent as text like `undefined` */
export function checkHeader(name: string, value: unknown): void {
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean') return;
  const message = `header '${name}': the value must be a string, a number or a boolean, not ${describeValue(value)}`;
  throw new StompClientError('misuse', message);
}

export function describeValue(value: unknown): string {
  if (value === '') return 'an empty one';
  if (value === null || value === undefined) return String(value);
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}
