import { existsSync, readFileSync } from 'node:fs';

/** Linux counts CPU time in hundredths of a second in /proc. */
const ticksPerSecond = 100;

/** The fields of /proc/PID/stat from `state` on, which follows the program's name. */
function statOf(pid: number | 'self'): readonly string[] {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

/** User and system time of one process so far. */
export function cpuSecondsOf(pid: number): number {
  const fields = statOf(pid);
  return (Number(fields[11]) + Number(fields[12])) / ticksPerSecond;
}

/** User and system time of all programs that this process has started, directly or not, and that have ended; null where there is no /proc. */
export function cpuSecondsOfChildren(): number | null {
  if (!existsSync('/proc/self/stat')) return null;
  const fields = statOf('self');
  return (Number(fields[13]) + Number(fields[14])) / ticksPerSecond;
}
