import { freePorts } from '../../harness/free-ports.ts';
import { startActiveMq } from '../../compatibility/servers/activemq.ts';
import { destinationSequences } from './destination-sequences.ts';
import { edgeSequences } from './edge-sequences.ts';
import { messageSequences } from './message-sequences.ts';
import { sessionSequences } from './session-sequences.ts';
import { toolSequences } from './tool-sequences.ts';
import type { JmsSequence, Observation } from './trial.ts';

export const jmsSequences: Readonly<Record<string, JmsSequence>> = {
  ...messageSequences,
  ...sessionSequences,
  ...destinationSequences,
  ...toolSequences,
  ...edgeSequences,
};

/** These make ActiveMQ keep the order that Lockstep always keeps. */
const orderPolicies = `<policyEntry queue="prioritised.>" prioritizedMessages="true"/>
  <policyEntry queue="*" strictOrderDispatch="true"/>`;

export async function startOracle(): Promise<{ readonly uri: string; readonly stop: () => Promise<void> }> {
  const [openWirePort] = (await freePorts(1)) as [number];
  const { stop } = await startActiveMq({ openWirePort, policies: orderPolicies });
  return { uri: `tcp://127.0.0.1:${openWirePort}`, stop };
}

/** A value in which two runs differ. `field`: its path in the observation, such as `headers.JMSType`. */
export interface Mismatch {
  readonly step: string;
  readonly field: string;
  readonly expected: unknown;
  readonly actual: unknown;
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function compareValues(step: string, path: readonly string[], expected: unknown, actual: unknown): readonly Mismatch[] {
  if (isRecord(expected) && isRecord(actual)) {
    const keys = Object.keys({ ...expected, ...actual });
    return keys.flatMap((key) => compareValues(step, [...path, key], expected[key], actual[key]));
  }
  return JSON.stringify(expected) === JSON.stringify(actual) ? [] : [{ step, field: path.join('.'), expected, actual }];
}

/** The comparison ends where the runs take different steps. The last step of all runs is the same. */
export function findMismatches(expected: readonly Observation[], actual: readonly Observation[]): readonly Mismatch[] {
  const mismatches: Mismatch[] = [];
  for (const [i, { step, seen }] of expected.entries()) {
    const other = actual[i]!;
    if (other.step !== step) return [...mismatches, { step, field: 'step', expected: step, actual: other.step }];
    mismatches.push(...compareValues(step, [], seen, other.seen));
  }
  return mismatches;
}
