import { patience } from './until.ts';

/**
 * Long timeouts for tests that check for lost messages and not for speed. On a machine with far more processes than cores, a node may
 * not respond for seconds.
 */
export const patientSettings: Readonly<Record<'cluster' | 'limits', Readonly<Record<string, string>>>> = {
  cluster: { electionMs: `${3 * patience}s`, masterWait: `${120 * patience}s` },
  limits: { connectMs: `${60 * patience}s`, sendWait: `${120 * patience}s` },
};

/** The configuration for tests that expect the master to stay. The end of its process still causes an election at once. */
export const stableMaster: string = JSON.stringify({ cluster: { electionMs: patientSettings.cluster['electionMs'] } });
