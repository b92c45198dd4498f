// oxlint-disable-next-line import/no-nodejs-modules -- polls
import { setTimeout as pause } from 'node:timers/promises';

/** `TEST_PATIENCE=10` makes the bounds ten times as long, for a machine with far more processes than cores. */
export const patience: number = Number(process.env['TEST_PATIENCE'] ?? 1);

/** What `until` waited for did not happen in time. */
export class WaitTimeoutError extends Error {}

/**
 * Calls `ask` until it returns neither null nor false. For conditions of other processes, which cannot notify a test. The bound only
 * turns a hang into a failure with a description.
 */
export async function until<T>(
  what: string,
  ask: () => Promise<T | null | false> | T | null | false,
  boundMs = 300_000,
): Promise<T> {
  const started = performance.now();
  for (;;) {
    const answer = await ask();
    if (answer !== null && answer !== false) return answer;
    const waitedMs = performance.now() - started;
    if (waitedMs > boundMs * patience)
      throw new WaitTimeoutError(`timed out after ${boundMs * patience} ms, waiting for ${what}`);
    // Polls less often over time, because each question costs the other process CPU time.
    await pause(Math.min(10 + waitedMs / 20, 250));
  }
}
