import type { NodeSettings } from '@lockstep/config';
import { formatAddress } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';
import type { ProcessDetails } from '@lockstep/node';
import { readProcessUsage } from '@lockstep/platform';

import { hostNameOf } from './open-admin.ts';

/**
 * How long a result is reused. Counting thousands of descriptors takes milliseconds, and every open console asks each
 * second.
 */
const keptMs = 2000;

/** Returns `BrokerNodeOptions.describeProcess`. `adminPort`: the port that was bound, if any. */
export function createProcessReader(
  settings: NodeSettings,
  adminPort: number | undefined,
  clock: Clock,
): () => Promise<ProcessDetails> {
  const link = adminPort === undefined ? {} : { consoleUrl: consoleUrlOf(settings, adminPort) };
  const read = async (): Promise<ProcessDetails> => {
    const { memory, heap, files, uptimeMs } = await readProcessUsage();
    return { usage: { memory, heap, files, uptimeMs }, ...link };
  };
  let last: { readonly atMs: number; readonly details: Promise<ProcessDetails> } | null = null;
  return () => {
    const atMs = clock.monotonicMs();
    if (last === null || atMs - last.atMs >= keptMs) last = { atMs, details: read() };
    return last.details;
  };
}

/** Browsers can't connect to a wildcard address, so the node's host name replaces it. */
function consoleUrlOf(settings: NodeSettings, port: number): string {
  const bound = settings.admin!.host;
  const host = bound === '0.0.0.0' || bound === '::' ? hostNameOf(settings) : bound;
  return `${settings.adminIsSecure ? 'https' : 'http'}://${formatAddress({ host, port })}/`;
}
