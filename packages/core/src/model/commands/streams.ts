import { encodeText } from '@lockstep/kernel';

import { ByteWriter } from './byte-writer.ts';
import { commandType, commandVersion } from './format.ts';

/** The third byte of a `streams` command. These numbers are stored in logs. */
export const streamChange = { begin: 0, time: 1, trim: 2, dropEmpty: 3 } as const;

/** The third byte of a `streamRecords` command. These numbers are stored in logs. */
export const recordChange = { begin: 0, retention: 1, jump: 2, loss: 3, holes: 4, join: 5 } as const;

/**
 * Converts a time to an unused offset. No broker writes this many entries per millisecond for long, so the offsets of
 * an earlier broker are all below the present time multiplied by this.
 */
const offsetsPerMs = 250;
/** `lockstep receive` takes offsets of up to 15 digits. Only a wrong clock gets this far before the year 2084. */
const firstOffsetMax = 9e14;

/**
 * Values of `OffsetJump.from` that are not origins. `fromCopy`: the broker continues a copy of its own data, as after
 * `recover`. `fromRepair`: it was repaired, with unknown effects.
 */
export const fromCopy = '(copy)';
export const fromRepair = '(repair)';

/** Returns an offset that no broker has handed out until that time. */
export function unusedOffsetAt(timeMs: number): number {
  return Math.min(firstOffsetMax, Math.floor(timeMs) * offsetsPerMs);
}

function recordCommand(change: number, fields: readonly (string | number)[]): Uint8Array {
  const out = new ByteWriter(0);
  for (const byte of [commandVersion, commandType.streamRecords, change]) out.byte(byte);
  for (const field of fields) {
    if (typeof field === 'number') out.number(field);
    else out.prefixed(encodeText(field));
  }
  return out.view(0, out.length);
}

/** Names the broker's `StreamOffsets.origin`. It also does the work of `beginAccounts`. */
export function beginRecordsCommand(origin: string): Uint8Array {
  return recordCommand(recordChange.begin, [origin]);
}

/** Returns the origin that a process with this random id gives to offsets. */
export function originOfRun(run: string): string {
  return run.slice(0, 16);
}

/** See `StreamOffsets.joinHistoriesAfter`. */
export function joinHistoriesCommand(position: number): Uint8Array {
  return recordCommand(recordChange.join, [position]);
}

/** Replaces the rules of a virtual host (`encodeRetention`), and adds a hole for each name or pattern of topics. */
export function retentionCommand(host: string, rules: string, holes: readonly string[]): Uint8Array {
  return recordCommand(recordChange.retention, [host, rules, ...holes]);
}

/** Continues the offsets above those that the broker with that origin can have handed out until that time. */
export function offsetJumpCommand(origin: string, timeMs: number): Uint8Array {
  return recordCommand(recordChange.jump, [origin, unusedOffsetAt(timeMs)]);
}

/** Adds a hole at each of these places: see `StreamHole`. */
export function streamHolesCommand(places: Iterable<string>): Uint8Array {
  return recordCommand(recordChange.holes, [...places]);
}

/** Adds a hole in all streams. */
export function streamLossCommand(): Uint8Array {
  return recordCommand(recordChange.loss, []);
}

function writeHead(out: ByteWriter, change: number): ByteWriter {
  out.byte(commandVersion);
  out.byte(commandType.streams);
  out.byte(change);
  return out;
}

/** Returns the command that enables streams in a log that no master has continued yet. */
export function beginStreamsCommand(): Uint8Array {
  const out = writeHead(new ByteWriter(0), streamChange.begin);
  return out.view(0, out.length);
}

/**
 * Sets the time at which the messages of the following `copy` commands enter their streams. If the streams know no time
 * yet, as when they have just been enabled, it also applies to all earlier messages.
 */
export function writeStreamTime(out: ByteWriter, timeMs: number): void {
  writeHead(out, streamChange.time).number(Math.floor(timeMs));
}

/** Removes the messages of a stream up to that position. */
export function writeTrim(out: ByteWriter, queue: Uint8Array, through: number, reason: 'expired' | 'displaced'): void {
  writeHead(out, streamChange.trim).prefixed(queue);
  out.number(through);
  out.byte(reason === 'expired' ? 1 : 0);
}

/** Deletes the stream of a topic, unless it has got a message in the meantime. */
export function writeDropEmpty(out: ByteWriter, queue: Uint8Array): void {
  writeHead(out, streamChange.dropEmpty).prefixed(queue);
}
