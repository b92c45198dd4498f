import { parse } from 'yaml';

import { patience } from './until.ts';

/**
 * Long timeouts for tests that check for lost messages and not for speed. On a machine with far more processes than cores, a node may
 * not respond for seconds.
 */
export const patientSettings: Readonly<Record<'cluster' | 'limits', Readonly<Record<string, string>>>> = {
  cluster: { electionMs: `${3 * patience}s`, masterWait: `${120 * patience}s` },
  limits: { connectMs: `${60 * patience}s`, sendWait: `${120 * patience}s` },
};

/**
 * Adds the long election timeout to a configuration (YAML) that sets none, and returns the configuration as JSON. The
 * end of the master's process still causes an election at once, because the others notice the broken connection.
 */
export function withLongElection(config: string): string {
  const given = (parse(config) ?? {}) as { readonly cluster?: object };
  return JSON.stringify({ ...given, cluster: { electionMs: patientSettings.cluster['electionMs'], ...given.cluster } });
}
