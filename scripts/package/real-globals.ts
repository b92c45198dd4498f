/**
 * The globals of Node.js as they are without a test runner. This module is part of the published library, where its
 * exports take the place of the globals with these names (`isolation.ts`). Fake timers therefore affect the code under
 * test, and not the broker, the client or their libraries.
 */
import timers from 'node:timers';
import { types } from 'node:util';
import { runInNewContext, runInThisContext } from 'node:vm';

export { Buffer } from 'node:buffer';
export { performance } from 'node:perf_hooks';
export { TextDecoder, TextEncoder } from 'node:util';

/**
 * Jest runs each test file in a realm of its own, with copies of some globals. `main` is the global object of the realm
 * of Node.js itself.
 */
const main = runInThisContext('globalThis') as typeof globalThis;

/** The fake timers of Vitest and Sinon may be installed already. Their clock keeps the originals. */
function original<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  const { clock } = owner[name] as { readonly clock?: Readonly<Record<string, Owner[Name]>> };
  return clock?.[`_${name}`] ?? owner[name];
}

export const setTimeout: typeof timers.setTimeout = original(timers, 'setTimeout');
export const setInterval: typeof timers.setInterval = original(timers, 'setInterval');
export const setImmediate: typeof timers.setImmediate = original(timers, 'setImmediate');
export const clearTimeout: typeof timers.clearTimeout = original(timers, 'clearTimeout');
export const clearInterval: typeof timers.clearInterval = original(timers, 'clearInterval');
export const clearImmediate: typeof timers.clearImmediate = original(timers, 'clearImmediate');
export const queueMicrotask: typeof main.queueMicrotask = original(main, 'queueMicrotask');
export const nextTick: typeof process.nextTick = original(main.process, 'nextTick');
export const hrtime: typeof process.hrtime = original(main.process, 'hrtime');
export const structuredClone: typeof main.structuredClone = main.structuredClone;
/** Tests replace `Date` in many ways, and none of them reaches a new realm. */
export const dateNow = /* @__PURE__ */ runInNewContext('Date.now') as () => number;
/** The class that `Buffer` extends. jsdom brings another one. */
export const Uint8Array = Object.getPrototypeOf(main.Buffer) as Uint8ArrayConstructor;

/** For `instanceof`. In Jest, the errors of Node.js are not instances of the global `Error`. */
export const ErrorOfAnyRealm: object = {
  [Symbol.hasInstance]: (value: unknown): boolean => value instanceof Error || types.isNativeError(value),
};

interface WaitOptions {
  readonly signal?: AbortSignal;
  readonly ref?: boolean;
}

function wait(delayMs: number, value?: unknown, { signal, ref = true }: WaitOptions = {}): Promise<unknown> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      clearTimeout(timer);
      reject(signal?.reason as Error);
    };
    const timer = setTimeout(() => {
      signal?.removeEventListener('abort', abort);
      resolve(value);
    }, delayMs);
    if (!ref) timer.unref();
    signal?.addEventListener('abort', abort, { once: true });
  });
}

/** Takes the place of `node:timers/promises`, which fake timers change, too. */
export const timerPromises: object = {
  setTimeout: wait,
  setImmediate: (value?: unknown) => new Promise((resolve) => void setImmediate(resolve, value)),
};
