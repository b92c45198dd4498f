/*
 * The stored reason of a dead letter ends with its consumer's error, if it has one. Snapshots, backups and links thus
 * carry the error without a field of their own, and a broker of an earlier version shows it as part of the reason.
 */

const separator = '; error: ';

/**
 * The longest error text that a dead letter keeps, in UTF-8 with STOMP's escapes. It stays in the memory of each node,
 * and becomes a header line, of which stompit accepts no more than 1,024 bytes.
 */
export const deadLetterErrorBytesMax = 960;

export function joinDeadLetterReason(reason: string, error: string | undefined): string {
  return error === undefined ? reason : reason + separator + error;
}

export function splitDeadLetterReason(stored: string): { readonly reason: string; readonly error?: string } {
  const at = stored.indexOf(separator);
  return at === -1 ? { reason: stored } : { reason: stored.slice(0, at), error: stored.slice(at + separator.length) };
}

/** Approximate memory in bytes for a dead letter with this stored reason; 0: it shares its details with others. */
export function deadLetterBytesOf(stored: string): number {
  return stored.includes(separator) ? 96 + 2 * stored.length : 0;
}
