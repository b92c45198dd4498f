/**
 * Loaded into a broker's process by `--import`: appends each long turn of its event loop to `<data directory>.turns`,
 * as a line with the CPU time that the main thread spent in it, milliseconds. CPU time does not depend on other work on
 * the machine. Linux.
 */
import { appendFileSync, openSync, readSync } from 'node:fs';

const toldMs = 8;
const nanosecondsInMs = 1e6;

const file = `${process.argv[process.argv.indexOf('--data') + 1]!}.turns`;
const schedule = openSync(`/proc/self/task/${process.pid}/schedstat`, 'r');
const text = Buffer.alloc(64);

/** CPU time of the main thread, milliseconds. */
function cpuMs(): number {
  const length = readSync(schedule, text, 0, text.length, 0);
  return Number.parseInt(text.toString('latin1', 0, length), 10) / nanosecondsInMs;
}

let before = cpuMs();
// A timer that is always due runs once in each turn.
setInterval(() => {
  const now = cpuMs();
  if (now - before >= toldMs) appendFileSync(file, `${(now - before).toFixed(1)}\n`);
  before = cpuMs();
}, 1).unref();
