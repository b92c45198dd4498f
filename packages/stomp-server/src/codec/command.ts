import { matchesAscii } from './bytes.ts';

/** All client and server commands of STOMP 1.0 to 1.2. */
export type Command = ClientCommand | ServerCommand;

export type ClientCommand =
  | 'CONNECT'
  | 'STOMP'
  | 'SEND'
  | 'SUBSCRIBE'
  | 'UNSUBSCRIBE'
  | 'ACK'
  | 'NACK'
  | 'BEGIN'
  | 'COMMIT'
  | 'ABORT'
  | 'DISCONNECT';

export type ServerCommand = 'CONNECTED' | 'MESSAGE' | 'RECEIPT' | 'ERROR';

/** Bytes read of a first line before it is rejected as an unknown command. */
export const commandBytesMax = 24;

const byLength = /* @__PURE__ */ groupByLength([
  'SEND',
  'NACK',
  'ACK',
  'MESSAGE',
  'RECEIPT',
  'CONNECT',
  'SUBSCRIBE',
  'CONNECTED',
  'UNSUBSCRIBE',
  'BEGIN',
  'ABORT',
  'STOMP',
  'ERROR',
  'COMMIT',
  'DISCONNECT',
]);

function groupByLength(commands: readonly Command[]): readonly (readonly Command[])[] {
  return Array.from({ length: commandBytesMax + 1 }, (_, bytes) => commands.filter(({ length }) => length === bytes));
}

/**
 * The interned command in `[start, end)`, of at most commandBytesMax bytes; null if unknown. Case-sensitive (STOMP
 * 1.2, STOMP Frames).
 */
export function findCommand(bytes: Uint8Array, start: number, end: number): Command | null {
  for (const command of byLength[end - start]!) if (matchesAscii(bytes, start, command)) return command;
  return null;
}

/** STOMP 1.2, Body: only these frames may have one. */
export function mayHaveBody(command: Command): boolean {
  return command === 'SEND' || command === 'MESSAGE' || command === 'ERROR';
}

/** Frames whose headers are never escaped, in any version (STOMP 1.2, Value Encoding; STOMP is handled as CONNECT). */
export function isConnectFrame(command: Command): boolean {
  return command === 'CONNECT' || command === 'CONNECTED' || command === 'STOMP';
}
