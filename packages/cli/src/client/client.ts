import { connect, StompClientError } from '@lockstep/client';
import type { ClientSubscription, ReceivedMessage, StompClient } from '@lockstep/client';
import { WrongPortError } from '@lockstep/client/connection';
import { credentials, readConfigOrExit, trustRemedy } from '@lockstep/config';
import type { LoginFlags } from '@lockstep/config';
import { toTlsError } from '@lockstep/platform';
import { CommandError, exitCodes, parseWholeNumber } from '@lockstep/platform/program';

/**
 * Reconnect attempts with growing delays, about ten seconds in total: longer than a failover, and short enough to
 * report a dead broker.
 */
const reconnectAttemptsMax = 10;

function limitReconnects(uri: string, patient: boolean): string {
  if (!uri.startsWith('failover:')) return uri;
  const options = [];
  if (!/\b(?:startupM|m)axReconnectAttempts=/.test(uri))
    // One more attempt at the start gives the same total time, because the very first attempt has no delay before it.
    options.push(`startupMaxReconnectAttempts=${reconnectAttemptsMax + 1}`);
  if (!patient && !/\bmaxReconnectAttempts=/.test(uri)) options.push(`maxReconnectAttempts=${reconnectAttemptsMax}`);
  if (options.length === 0) return uri;
  return `${uri}${uri.includes('?') ? '&' : '?'}${options.join('&')}`;
}

/** @throws CommandError */
function readTrust(file: string | undefined): { readonly tls?: { readonly ca: Buffer } } {
  return file === undefined ? {} : { tls: { ca: readConfigOrExit(file, '--ca') } };
}

/** Converts an error of the client into one with a remedy and an exit code. */
export function clientFailure(error: unknown, uri: string): CommandError {
  if (!(error instanceof StompClientError)) throw error;
  const { code, message, advice } = error;
  if (error instanceof WrongPortError) return new CommandError(exitCodes.unreachable, `${message}. ${advice}`, error);
  switch (code) {
    case 'bad-uri':
      return new CommandError(exitCodes.usage, message, error);
    case 'untrusted': {
      const why = toTlsError(error.cause as Error, addressesOf(uri)).message.replace(': ', ' is not trusted: ');
      return new CommandError(exitCodes.failed, `${why}; ${trustRemedy(error.cause)}`, error);
    }
    case 'unreachable':
      return new CommandError(exitCodes.unreachable, `cannot connect to ${addressesOf(uri)}: ${hint(error)}`, error);
    case 'refused':
      return new CommandError(exitCodes.failed, `the broker refused: ${message}\n${advice}`, error);
    case 'lost':
    case 'timeout':
      return new CommandError(
        exitCodes.unreachable,
        `the connection to ${addressesOf(uri)} was lost: ${message}`,
        error,
      );
    case 'aborted':
    case 'closed':
    case 'dropped':
    case 'invalid-data':
    case 'misuse':
      return new CommandError(exitCodes.failed, message, error);
  }
}

/** Returns the addresses of a URI, without users, passcodes and options. */
function addressesOf(uri: string): string {
  const addresses = [...uri.matchAll(/\/\/(?:[^@/,()]*@)?([^/,()?]+)/g)].map((match) => match[1] as string);
  return addresses.length === 0 ? uri : addresses.join(', ');
}

const UNRESOLVED = new Set(['ENOTFOUND', 'EAI_AGAIN']);

function hint(error: StompClientError): string {
  for (let cause: unknown = error; cause instanceof Error; cause = cause.cause) {
    if (UNRESOLVED.has((cause as NodeJS.ErrnoException).code ?? '')) return 'the host name cannot be resolved';
  }
  const { message } = error;
  const why = message.endsWith('is not reachable') ? '' : ` (${message})`;
  return `is the broker running?${why} \`lockstep start\` starts a node, \`lockstep cluster\` starts three`;
}

export interface ClientOptions {
  readonly uri: string;
  readonly login: LoginFlags;
  /** After the first successful connection, reconnects without a limit. */
  readonly patient: boolean;
  readonly onClosed?: (error: StompClientError | null) => void;
}

/** @throws CommandError */
export async function connectClient({ uri, login, patient, onClosed }: ClientOptions): Promise<StompClient> {
  const trust = readTrust(login.ca);
  try {
    return await connect(limitReconnects(uri, patient), {
      ...trust,
      ...credentials(login, process.env),
      ...(login.host === undefined ? {} : { host: login.host }),
      ...(onClosed === undefined ? {} : { onClosed }),
    });
  } catch (error) {
    throw clientFailure(error, uri);
  }
}

/** Ends when the client closes. Rejects if the broker ends the subscription. */
export async function forEachMessage(
  messages: ClientSubscription,
  onMessage: (message: ReceivedMessage) => void,
): Promise<void> {
  for await (const message of messages) onMessage(message);
}

/** Parses headers of the form `NAME:VALUE`; the value may contain colons. @throws CommandError */
export function parseHeaders(texts: readonly string[]): readonly (readonly [string, string])[] {
  return texts.map((text) => {
    const colon = text.indexOf(':');
    if (colon > 0) return [text.slice(0, colon), text.slice(colon + 1)] as const;
    throw new CommandError(exitCodes.usage, `--header: '${text}': must be NAME:VALUE`);
  });
}

/** @throws CommandError */
export function parseCount(text: string | undefined, fallback: number): number {
  return text === undefined ? fallback : parseWholeNumber('--count', text, 1);
}
