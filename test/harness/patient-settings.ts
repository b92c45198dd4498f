import { parse } from 'yaml';

import { patience } from './until.ts';

type Settings = Readonly<Record<'cluster' | 'limits', Readonly<Record<string, string>>>>;

/**
 * Long timeouts for tests that check for lost messages and not for speed. On a machine with far more processes than cores, a node may
 * not respond for seconds. The master stays through a stall of 3 s, with time to spare for catching up.
 */
export const patientSettings: Settings = {
  cluster: { electionMs: `${5 * patience}s`, masterWait: `${120 * patience}s` },
  limits: { connectMs: `${60 * patience}s`, sendWait: `${120 * patience}s` },
};

/** The election timeout for tests that silence a master and wait for the next one. */
export const failOverElection: string = `${3 * patience}s`;

/** Like `patientSettings`, for tests that silence a master and wait for the next one. */
export const failOverSettings: Settings = {
  ...patientSettings,
  cluster: { ...patientSettings.cluster, electionMs: failOverElection },
};

/**
 * Adds the long election timeout to a configuration (YAML) that sets none, and returns the configuration as JSON. The
 * end of the master's process still causes an election at once, because the others notice the broken connection.
 */
export function withLongElection(config: string, electionMs: string = patientSettings.cluster['electionMs']!): string {
  const given = (parse(config) ?? {}) as { readonly cluster?: object };
  return JSON.stringify({ ...given, cluster: { electionMs, ...given.cluster } });
}
