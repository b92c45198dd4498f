import { encodeUtf8, escapeText } from '@lockstep/stomp-server/codec';

import { StompClientError } from './connection/client-error.ts';
import type { OutgoingFrame, ProgramConnection } from './connection/client-connection.ts';

/** Room for the header `receipt`, the command and the blank line. */
const frameOverheadBytes = 40;

/** What a dead letter of Lockstep keeps of an error, in UTF-8. A colon or a backslash counts twice. */
export const storedErrorBytesMax = 960;

/** What a broker can do, according to its CONNECTED. */
export class BrokerAbilities {
  /**
   * The broker is Lockstep 0.10 or newer, and so knows workers, keys, pulls and named schedules. An older version counts
   * as another product, so that the client refuses the calls that it could misread.
   */
  readonly isLockstep: boolean;
  /** A SEND subscribes the connection to the temporary queue in its `reply-to`. */
  readonly subscribesToReplies: boolean;
  readonly hasStreams: boolean;
  /** With `ack:client`, an ACK also covers the earlier messages of the connection's other subscriptions. */
  readonly sharesCumulativeAcks: boolean;
  /** This connection may use keys: its user is not restricted. */
  readonly permitsKeys: boolean;
  /** A refused frame leaves the connection open, and frames pass a SEND that waits for a full queue. */
  readonly continuesAfterRefusal: boolean;
  /** An error of this length fits into the headers of a NACK. */
  readonly errorCharactersMax: number;
  readonly #server: string;
  readonly #bodyBytesMax: number;
  readonly #headerBytesMax: number;
  readonly #headersMax: number;

  constructor(connection: Pick<ProgramConnection, 'connectedHeader'>) {
    const limit = (name: string): number => Number(connection.connectedHeader(name)) || Infinity;
    const server = connection.connectedHeader('server');
    this.#server = server || 'this broker';
    this.isLockstep = /^lockstep\/(?!0\.\d\.)/.test(server);
    const isRabbitMq = server.startsWith('RabbitMQ/');
    this.subscribesToReplies = this.isLockstep || isRabbitMq;
    this.sharesCumulativeAcks = isRabbitMq;
    this.hasStreams = this.subscribesToReplies;
    this.permitsKeys = connection.connectedHeader('lockstep-keys') === 'true';
    this.continuesAfterRefusal = connection.connectedHeader('on-refusal') === 'continue';
    this.#bodyBytesMax = limit('max-body-bytes');
    this.#headerBytesMax = limit('max-header-bytes');
    this.#headersMax = limit('max-headers');
    this.errorCharactersMax = this.isLockstep && this.#headerBytesMax >= 4096 ? storedErrorBytesMax : 256;
  }

  /** The error for a call that this broker would not obey. */
  lacks(call: string, ability: string, advice: string): StompClientError {
    const message = `${call}: ${this.#server} cannot ${ability}`;
    return new StompClientError('refused', message, undefined, advice, false, { errorCode: 'unsupported' });
  }

  /** The broker closes the connection for a frame that exceeds its limits, so the client refuses such a frame itself. */
  findSizeRefusal({ command, headers, body }: OutgoingFrame): StompClientError | null {
    const bodyBytes = body?.length ?? 0;
    if (bodyBytes > this.#bodyBytesMax) return excess(command, bodyBytes, 'bytes of body', this.#bodyBytesMax);
    if (headers.length >= this.#headersMax) return excess(command, headers.length + 1, 'headers', this.#headersMax);
    let bytes = frameOverheadBytes;
    // A character takes at most three bytes.
    for (const header of headers) bytes += (header[0].length + header[1].length) * 3 + 2;
    if (bytes <= this.#headerBytesMax) return null;
    bytes = frameOverheadBytes;
    for (const text of headers.flat()) bytes += encodeUtf8(escapeText(text, '1.2', false)).length + 1;
    return bytes > this.#headerBytesMax ? excess(command, bytes, 'bytes of headers', this.#headerBytesMax) : null;
  }
}

function excess(command: string, count: number, unit: string, max: number): StompClientError {
  const advice = 'Send less, or raise the limit in the section `limits` of the configuration of the broker.';
  const message = `${command}: ${count} ${unit}, allowed are ${max}`;
  return new StompClientError('refused', message, undefined, advice, false, { errorCode: 'too-large' });
}
