import type { BlockedProducer } from '@lockstep/core';
import { hostOption, messageFragmentsMax, quoteForError } from '@lockstep/kernel';
import type { ErrorCode, Frame, StompError, StompErrorCode } from '../codec/index.ts';
import type { PendingBrokerRequest } from './pending-broker-request.ts';

interface FrameErrorFields {
  readonly code: ErrorCode;
  /** One line that names the frame, the error and its location. Truncated to 200 bytes on the wire. */
  readonly message: string;
  /** Plain text for the body: how to correct the error. */
  readonly hint?: string | undefined;
  /** Further headers of the ERROR. */
  readonly headers?: readonly (readonly [name: string, value: string])[];
  /** The same frame may pass later. */
  readonly isTemporary?: boolean;
  /** The client may not create this queue, and the frame is valid if the master has it. */
  readonly unknownQueue?: string | undefined;
  /** A position that this node has not applied yet. The frame is valid if the master has applied it. */
  readonly unknownPosition?: number | undefined;
  /** This node cannot decide about the frame until it has caught up with the master: see `ParkedFrame`. */
  readonly needsCatchUp?: boolean;
}

/**
 * Why a client's frame is refused: the content of its ERROR frame.
 *
 * A refusal is returned, never thrown. A function that can refuse returns `Result | FrameError`, and its caller passes
 * the refusal on until it reaches the `Session`:
 *
 *     const request = readConnect(frame);
 *     if (request instanceof FrameError) return request;
 *
 * The private field makes the type nominal, so the compiler accepts no other object with a `message` as a refusal. The
 * class does not extend `Error`, because a client can cause refusals as fast as it sends, and nobody needs their stacks.
 */
export class FrameError {
  readonly #fields: FrameErrorFields;

  constructor(fields: FrameErrorFields) {
    this.#fields = fields;
  }

  get code(): ErrorCode {
    return this.#fields.code;
  }

  get message(): string {
    return this.#fields.message;
  }

  get hint(): string | undefined {
    return this.#fields.hint;
  }

  get headers(): NonNullable<FrameErrorFields['headers']> {
    return this.#fields.headers ?? [];
  }

  get isTemporary(): boolean {
    return this.#fields.isTemporary ?? false;
  }

  get unknownQueue(): string | undefined {
    return this.#fields.unknownQueue;
  }

  get unknownPosition(): number | undefined {
    return this.#fields.unknownPosition;
  }

  get needsCatchUp(): boolean {
    return this.#fields.needsCatchUp ?? false;
  }

  /** Returns a copy in which these fields are replaced. */
  with(changes: Partial<FrameErrorFields>): FrameError {
    return new FrameError({ ...this.#fields, ...changes });
  }
}

/** Makes the command that a hint suggests work in the client's virtual host. */
export function hintInHost(host: string, hint: string): string {
  return hint.replace(
    /lockstep (?:(?:policies|exchanges|permissions) set|jobs)/,
    (command) => command + hostOption(host),
  );
}

export function missingHeader(command: string, name: string, version: string): FrameError {
  return new FrameError({
    code: 'invalid-frame',
    message: `${command}: missing header ${name}`,
    hint: `STOMP ${version} requires it.`,
  });
}

/**
 * A feature that this version does not support. The frame is refused, since ignoring the feature would change the
 * frame's meaning.
 */
export function unsupportedFeature(command: string, what: string, hint?: string): FrameError {
  const message = `${command}: ${what} is not supported in this version`;
  return new FrameError({ code: 'unsupported', message, hint });
}

/** Why a producer waits. `code` is that of its ERROR if it waits too long. */
export interface SendObstacle extends BlockedProducer {
  readonly code: 'queue-full' | 'broker-full' | 'unavailable';
}

/**
 * The ERROR for a client that has waited too long: for the frame that was not accepted, or otherwise for the oldest
 * request without an answer.
 */
export function blockedTooLong(
  frame: Frame | null,
  oldest: PendingBrokerRequest | undefined,
  waitMs: number,
  { code, reason }: SendObstacle,
): FrameError {
  const command = frame?.command ?? oldest?.command ?? 'The frame';
  const destination = frame === null ? (oldest?.destination ?? '') : (frame.header('destination') ?? '');
  const where = destination === '' ? '' : ` ${quoteForError(destination)}`;
  const isUnanswered = frame === null && oldest !== undefined;
  return new FrameError({
    code: isUnanswered ? 'outcome-unknown' : code,
    message: `${command}${where}: ${isUnanswered ? 'no answer' : 'not taken'} within ${waitMs} ms: ${reason}`,
    isTemporary: true,
  });
}

/** The configuration key of each limit that a frame can exceed. */
const limitConfigKeys: Readonly<Partial<Record<StompErrorCode, string>>> = {
  'headers-too-large': 'limits.headerBytes',
  'too-many-headers': 'limits.headers',
  'body-too-large': 'limits.bodyBytes',
};

/** The ERROR for input that is not a valid frame, or exceeds a limit. */
export function invalidFrame({ code, message }: Pick<StompError, 'code' | 'message'>): FrameError {
  const limit = limitConfigKeys[code];
  if (limit === undefined)
    return new FrameError({ code: code === 'input-budget' ? 'broker-full' : 'invalid-frame', message });
  return new FrameError({
    code: 'too-large',
    message,
    hint: `The limit is ${limit} in the configuration of this node.`,
  });
}

/** The ERROR for a WebSocket message with too many bytes or fragments. */
export function messageTooLong(unit: 'bytes' | 'fragments', bodyBytes: number): FrameError {
  if (unit === 'bytes')
    return invalidFrame({
      code: 'body-too-large',
      message: `The message is too long: a body may have ${bodyBytes} bytes`,
    });
  return new FrameError({
    code: 'too-large',
    message: `The WebSocket message has more than ${messageFragmentsMax} fragments`,
    hint: 'Send larger fragments, or split the frame into several WebSocket messages.',
  });
}

/** The ERROR for a client whose heart-beats have stopped. Its message also fits into a WebSocket's Close frame. */
export function missedHeartBeats(promisedMs: number): FrameError {
  return new FrameError({
    code: 'timed-out',
    message: `No heart-beat for ${promisedMs * 2} ms: the client has promised one every ${promisedMs} ms`,
    hint: "Send heart-beats also while the program is busy, or promise a longer interval in CONNECT. Browsers slow down the timers of hidden tabs: with stompjs, set heartbeatStrategy to 'worker'.",
    // With exactly `text/plain`, stompit 1.0 throws an exception that ends the program, which should only reconnect.
    headers: [['content-type', 'text/plain;charset=utf-8']],
  });
}

/** The ERROR for a client that has left a transaction open. */
export function idleTransaction(id: string, ageMs: number): FrameError {
  return new FrameError({
    code: 'rolled-back',
    message: `Transaction ${quoteForError(id)}: open for ${ageMs} ms without a further frame (limits.transactionAge)`,
    hint: 'The transaction had no effect. Messages acknowledged in it return to their queues.',
  });
}
