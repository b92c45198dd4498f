import { ByteWriter } from './byte-writer.ts';
import { commandType, commandVersion } from './format.ts';

/** The third byte of a `streams` command. These numbers are stored in logs. */
export const streamChange = { begin: 0, time: 1, trim: 2, dropEmpty: 3 } as const;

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

/** The copies that follow enter their streams at this time. So did all earlier messages, if no time is known yet. */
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
