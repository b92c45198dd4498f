/**
 * Measures how long a node keeps its event loop busy, in CPU time, which other processes do not lengthen. Nodes preload this module
 * (`node --import`). It prints a line for each long turn, which then is in the node's log.
 */
import { writeSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const checkMs = 20;
const reportedMs = 100;

/** Includes the other threads, so a turn never seems shorter than it was. */
function readCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return Math.round((user + system) / 1000);
}

let beforeMs = readCpuMs();

function check(): void {
  const nowMs = readCpuMs();
  if (nowMs - beforeMs >= reportedMs) writeSync(2, `a turn took ${nowMs - beforeMs} ms\n`);
  beforeMs = nowMs;
}

// oxlint-disable-next-line no-restricted-globals -- the turns between two timers are the subject
if (isMainThread) setInterval(check, checkMs).unref();
