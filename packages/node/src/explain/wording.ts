import { hostOf, hostOption, plainName, quoteForShell } from '@lockstep/kernel';

/** Rounds to a useful precision, for example `12 s`. */
export function formatDuration(ms: number): string {
  if (ms < 10_000) return `${(Math.max(0, ms) / 1000).toFixed(1)} s`;
  if (ms < 120_000) return `${Math.round(ms / 1000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return `${Math.round(ms / 3_600_000)} h`;
}

export function formatByteCount(bytes: number): string {
  if (bytes < 10 * 1024) return formatQuantity(bytes, 'byte');
  if (bytes < 10 * 1024 * 1024) return `${Math.round(bytes / 1024)} KiB`;
  return `${Math.round(bytes / (1024 * 1024))} MiB`;
}

/** `1 message`, `2 messages`. */
export function formatQuantity(count: number, one: string, many: string = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** `a`, `a and b`, `a, b and c`. */
export function formatList(items: readonly string[]): string {
  if (items.length < 2) return items.join('');
  return `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
}

/** `2026-12-18 17:05:30 UTC`. */
export function formatTimestamp(ms: number): string {
  // oxlint-disable-next-line no-restricted-globals -- it formats a given time and reads no clock
  return `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

/**
 * Returns a command of `lockstep` for the virtual host of a destination, in backticks. By default, the command's
 * argument is the destination's plain name.
 */
export function formatCommand(command: string, destination: string, argument: string = plainName(destination)): string {
  return `\`lockstep ${command}${argument && ` ${quoteForShell(argument)}`}${hostOption(hostOf(destination))}\``;
}
