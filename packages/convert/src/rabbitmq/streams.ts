import { isPolicy } from '../converted-broker.ts';
import type { ConvertedPolicy } from '../converted-broker.ts';
import type { Verdict } from '../report.ts';
import { textOf } from './definitions.ts';
import type { DefinitionFields } from './definitions.ts';

const dayMs = 86_400_000;
/** The units of `max-age`. RabbitMQ's month has 30 days, and its year 365. */
const UNITS_MS: Readonly<Record<string, number>> = {
  Y: 365 * dayMs,
  M: 30 * dayMs,
  D: dayMs,
  h: 3_600_000,
  m: 60_000,
  s: 1000,
};

export const STREAM_MOVE: Verdict = [
  'todo',
  'The link does not fetch a stream, and `drain` must not list one: the stream starts empty, and gets nothing that producers send to RabbitMQ. To copy its messages, read them there with `x-stream-offset:first` and send them here. Offsets change, so readers must drop those that they have stored, and start from `first` or from a time.',
];

function ageMsOf(text: string): number {
  const [, count, unit = ''] = /^(\d+)([YMDhms])$/.exec(text) ?? [];
  return Number(count) * (UNITS_MS[unit] ?? NaN);
}

/** Returns the keys for the arguments of a stream or the definition of its policy. */
export function translateStream(settings: DefinitionFields): {
  readonly policy: ConvertedPolicy;
  readonly remarks: readonly Verdict[];
} {
  const policy: Record<string, number | boolean> = { stream: true };
  const remarks: Verdict[] = [];
  for (const [key, value] of Object.entries(settings)) {
    if (key === 'max-age' || key === 'max-length-bytes') {
      const text = textOf(value);
      const [target, limit] = key === 'max-age' ? ['retainFor', ageMsOf(text)] : ['retainBytes', Number(text)];
      const isValid = limit > 0 && isPolicy({ [target]: limit });
      if (isValid) policy[target] = limit;
      remarks.push([
        'todo',
        isValid
          ? 'RabbitMQ removes only whole segments, so it keeps messages beyond the limits of a stream, and Lockstep does not: check that they suffice.'
          : `\`${target}\` cannot express ${key} ${text}. Choose another value.`,
      ]);
    } else if (/^(?:stream-|initial-cluster-size$|queue-leader-locator$)/.test(key))
      remarks.push(['unneeded', 'Every node has every stream, in the segments of the journal.']);
    else if (key !== 'queue-type') remarks.push(['todo', `A stream has no equivalent of ${key}.`]);
  }
  return { policy, remarks };
}
