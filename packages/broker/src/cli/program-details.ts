import { Session } from 'node:inspector/promises';
import { setTimeout as pause } from 'node:timers/promises';
import type { ProgramDetails } from '../admin/diagnosis-routes.ts';
import type { NodeSettings } from '../config/load-config.ts';
import { withoutSecrets } from '../config/without-secrets.ts';
import type { RecentLogLines } from '../logging/recent-log-lines.ts';

/** Diagnostic data of the process. `settings` returns the settings that were loaded last. */
export function programDetails(settings: () => NodeSettings, lines: RecentLogLines): ProgramDetails {
  return {
    configuration: () => withoutSecrets(settings()),
    log: () => lines.text,
    process: processDetails,
    profile: cpuProfile,
  };
}

function processDetails(): object {
  const { version, versions, platform, arch, pid } = process;
  return {
    version,
    versions,
    platform,
    arch,
    pid,
    flags: process.execArgv,
    uptimeSeconds: process.uptime(),
    memory: process.memoryUsage(),
    resources: process.resourceUsage(),
  };
}

/**
 * Records a CPU profile of this process in the format of browser developer tools (`.cpuprofile`). Only one can run at a
 * time.
 */
async function cpuProfile(durationMs: number): Promise<object> {
  const session = new Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.start');
    await pause(durationMs);
    return (await session.post('Profiler.stop')).profile;
  } finally {
    session.disconnect();
  }
}
