import type { AbandonedEntry, OfflineState } from './offline-state.ts';

/**
 * Formats a count with a noun: `1 message`, `1,200 messages`. Irregular plurals need both endings: `formatCount(2,
 * 'entr', 'y', 'ies')`.
 */
export function formatCount(count: number, noun: string, singularEnding = '', pluralEnding = 's'): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? singularEnding : pluralEnding}`;
}

/** Describes the loss of intact entries that have no effect without the damaged ones. Null: there are none. */
export function discardedText({ abandoned, unsubscribed }: OfflineState): string | null {
  const [first] = unsubscribed;
  const count = formatCount(unsubscribed.length, 'message');
  const unsubscribedText =
    first === undefined
      ? null
      : `${count} of lost durable subscriptions (the first is ${first.index} of ${first.topic})`;
  const texts = [abandonedText(abandoned), unsubscribedText].filter((text) => text !== null);
  return texts.length === 0 ? null : texts.join(', and ');
}

function abandonedText(entries: readonly AbandonedEntry[]): string | null {
  const messages = entries.filter(({ queue }) => queue !== null);
  const isSettling = entries.some((entry) => entry.isSettling);
  const [first] = messages;
  if (first === undefined) return isSettling ? 'the acknowledgements of incomplete transactions' : null;
  const count = formatCount(messages.length, 'more message');
  const text = `${count} of incomplete transactions (the first is ${first.index} of ${first.queue})`;
  return isSettling ? `${text}, and their acknowledgements` : text;
}

const units = ['bytes', 'kB', 'MB', 'GB', 'TB'];

/** Formats a size with about three digits: `1.2 MB`. */
export function formatBytes(bytes: number): string {
  let unit = 0;
  let value = bytes;
  while (value >= 1000 && unit < units.length - 1) {
    value /= 1000;
    unit++;
  }
  return `${unit === 0 || value >= 100 ? Math.round(value) : value.toFixed(1)} ${units[unit]}`;
}

export function describeFullHost(host: string, bytes: number, maxBytes: number): string {
  return `virtual host ${host} has ${formatBytes(bytes)}, more than its maxBytes of ${formatBytes(maxBytes)}, and refuses SENDs: consume its messages, or raise the limit with \`lockstep hosts set\``;
}

const namedBranchesMax = 20;

/** Names one or more XA branches by their positions. */
export function describeBranches(ids: readonly number[]): string {
  const more = ids.length > namedBranchesMax ? ` and ${ids.length - namedBranchesMax} more` : '';
  return `the prepared XA ${ids.length === 1 ? 'branch' : 'branches'} ${ids.slice(0, namedBranchesMax).join(', ')}${more}`;
}
