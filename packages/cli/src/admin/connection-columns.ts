import type { ConnectionView } from '@lockstep/api';
import { formatByteCount, formatDuration } from '@lockstep/node';
import { CommandError, exitCodes } from '@lockstep/platform/program';

interface Column {
  readonly title: string;
  /** Value to sort by. Undefined: the connection has none. */
  readonly value: (connection: ConnectionView) => string | number | undefined;
  readonly format?: (value: number) => string;
}

function transportText({ transport, tls }: ConnectionView): string | undefined {
  if (transport === undefined) return undefined;
  if (transport === 'websocket') return tls === true ? 'wss' : 'ws';
  return tls === true ? 'tls' : 'tcp';
}

const columns: readonly Column[] = [
  { title: 'connection', value: ({ id }) => id },
  { title: 'node', value: ({ node }) => node },
  { title: 'client', value: ({ client }) => client },
  { title: 'user', value: ({ user }) => user ?? undefined },
  { title: 'subscriptions', value: ({ subscriptions }) => subscriptions },
  { title: 'unsettled', value: ({ unsettled }) => unsettled },
  { title: 'unsent', value: ({ unsentBytes }) => unsentBytes, format: formatByteCount },
  { title: 'in/s', value: ({ inPerSecond }) => inPerSecond },
  { title: 'out/s', value: ({ outPerSecond }) => outPerSecond },
  { title: 'transport', value: transportText },
  { title: 'stomp', value: ({ stompVersion }) => stompVersion },
  { title: 'age', value: ({ ageMs }) => ageMs, format: formatDuration },
  { title: 'sends-to', value: ({ sendsTo, waitsFor }) => waitsFor?.[0] ?? sendsTo?.[0]?.destination },
  { title: 'protocol', value: ({ protocol }) => protocol },
];

export const connectionTitles: readonly string[] = columns.map(({ title }) => title);

export function connectionRow(connection: ConnectionView): readonly string[] {
  return columns.map(({ value: valueOf, format = String }) => {
    const value = valueOf(connection) ?? '–';
    return typeof value === 'number' ? format(value) : value;
  });
}

/**
 * Returns the order of a column: numbers begin with the largest, and unknown values come last.
 * @throws CommandError if there is no such column
 */
export function connectionOrder(title: string): (one: ConnectionView, other: ConnectionView) => number {
  const column = columns.find((one) => one.title === title || one.title === `${title}/s`);
  if (column === undefined)
    throw new CommandError(exitCodes.usage, `--sort: '${title}': must be one of ${connectionTitles.join(', ')}`);
  return (one, other) => {
    const [first, second] = [column.value(one), column.value(other)];
    if (first === second) return 0;
    if (first === undefined || second === undefined) return first === undefined ? 1 : -1;
    return first < second === (typeof first === 'number') ? 1 : -1;
  };
}
