import { readFileSync } from 'node:fs';

/**
 * Returns how many files and sockets this process can open, or Infinity without a limit. Node.js raises the soft limit
 * to the hard limit when it starts.
 */
export function openFilesMax(): number {
  const limit = readLinuxLimit() ?? readReportedLimit();
  return typeof limit === 'number' ? limit : Infinity;
}

/** Returns undefined on systems other than Linux. */
function readLinuxLimit(): number | 'unlimited' | undefined {
  try {
    const soft = /^Max open files\s+(\w+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1];
    return soft === undefined || soft === 'unlimited' ? soft : Number(soft);
  } catch {
    return undefined;
  }
}

/** Takes a few milliseconds. Windows has no such limit. */
function readReportedLimit(): unknown {
  if (process.platform === 'win32') return undefined;
  const settings = process.report as typeof process.report & { excludeNetwork: boolean };
  const { excludeNetwork } = settings;
  // Otherwise the report looks up the name of every socket's address, and blocks the process meanwhile.
  settings.excludeNetwork = true;
  const report = settings.getReport() as { readonly userLimits?: { readonly open_files?: { soft?: unknown } } };
  settings.excludeNetwork = excludeNetwork;
  return report.userLimits?.open_files?.soft;
}
