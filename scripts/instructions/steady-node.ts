/** Loaded into a node that runs under valgrind, so that it does the same work in each run. */

/**
 * The node's clocks and timers are this much slower than the real ones. Periodic work then counts for next to nothing, and
 * a disk always seems fast, however slow valgrind and the machine are.
 */
const slowdown = 200;
const delayMsMax = 0x7fffffff;

function slowed(now: () => number): () => number {
  const startMs = now();
  return () => startMs + (now() - startMs) / slowdown;
}

performance.now = slowed(performance.now.bind(performance));
const wallMs = slowed(Date.now);
Date.now = () => Math.floor(wallMs());

for (const name of ['setTimeout', 'setInterval'] as const) {
  const real = globalThis[name];
  const slow = (callback: (...args: unknown[]) => void, delayMs = 1, ...args: unknown[]): NodeJS.Timeout =>
    real(callback, Math.min(delayMs * slowdown, delayMsMax), ...args);
  Object.assign(globalThis, { [name]: slow });
}

// An orderly stop would wait for the slow timers.
process.stdin.resume().once('end', () => process.exit(1));
