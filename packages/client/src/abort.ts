import { StompClientError } from './connection/client-error.ts';
import type { ClientClock } from './connection/streams.ts';

/** @throws StompClientError `aborted` */
export function checkNotAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted !== true) return;
  throw new StompClientError('aborted', 'the call was aborted before it started', signal.reason);
}

/** Node.js warns of a leak when a signal has more than ten listeners, so all calls with one signal share a listener. */
const callbacksBySignal = new WeakMap<AbortSignal, Set<() => void>>();

function runCallbacks(this: AbortSignal): void {
  for (const callback of callbacksBySignal.get(this) ?? []) callback();
}

/** Calls back when the signal fires. Returns a function that stops listening. */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (!signal) return () => {};
  const callbacks = callbacksBySignal.get(signal) ?? new Set();
  callbacksBySignal.set(signal, callbacks);
  if (callbacks.size === 0) signal.addEventListener('abort', runCallbacks, { once: true });
  callbacks.add(callback);
  return () => {
    callbacks.delete(callback);
    if (callbacks.size === 0) signal.removeEventListener('abort', runCallbacks);
  };
}

/** Resolves after that time, or as soon as the signal fires. */
export function pauseUnlessAborted(clock: ClientClock, ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const wake = (): void => {
      timer.cancel();
      stopListening();
      resolve();
    };
    const timer = clock.setTimer(ms, wake);
    const stopListening = onAbort(signal, wake);
  });
}

/** Settles like `work`, or rejects as soon as the signal fires. `abort` then ends the work and returns the error. */
export function abortable<T>(
  work: Promise<T>,
  signal: AbortSignal | undefined,
  abort: (reason: unknown) => StompClientError,
): Promise<T> {
  if (!signal) return work;
  return new Promise((resolve, reject) => {
    const stopListening = onAbort(signal, () => reject(abort(signal.reason)));
    work.then(
      (value) => {
        stopListening();
        resolve(value);
      },
      (error: unknown) => {
        stopListening();
        reject(error as Error);
      },
    );
  });
}
