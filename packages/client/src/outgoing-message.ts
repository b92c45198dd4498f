import { encodeUtf8 } from '@lockstep/stomp-server/codec';

import { checkDestination, checkHeader, checkMs, describeValue } from './check-arguments.ts';
import { StompClientError } from './connection/client-error.ts';
import { keyOptionHeaders } from './message-keys.ts';
import type { HeaderValues, MessageContent, SendOptions } from './api/sending.ts';
import type { BrokerAbilities } from './broker-abilities.ts';
import type { HeaderList, OutgoingFrame } from './connection/client-connection.ts';

export const NO_HEADERS: HeaderList = [];
export const JSON_TYPE: HeaderList[number] = ['content-type', 'application/json'];
const PERSISTENT = ['persistent', 'true'] as const;

/** A body that is JSON already. */
export class JsonText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** The SEND for a call of `send`. `ownId` is its duplicate id, unless the options name one. @throws StompClientError */
export function messageFrame(
  destination: string,
  body: unknown,
  options: SendOptions,
  ownId: string,
  broker: BrokerAbilities,
): OutgoingFrame {
  checkDestination('send', destination);
  const given = toHeaderList(options.headers);
  const headers: HeaderList[number][] = [['destination', destination]];
  // ActiveMQ and RabbitMQ keep only messages with `persistent:true` when they restart.
  if (!hasHeader(given, 'persistent')) headers.push(PERSISTENT);
  const { duplicateId = ownId, delayMs = 0 } = options;
  if (duplicateId !== null && !hasHeader(given, 'duplicate-id')) headers.push(toHeader('duplicate-id', duplicateId));
  if (delayMs !== 0 && checkDelay('send', delayMs) > 0) {
    const advice = 'Send without delayMs. ActiveMQ with schedulerSupport obeys the header AMQ_SCHEDULED_DELAY.';
    headers.push(['AMQ_SCHEDULED_DELAY', formatDelay('send', delayMs, broker, advice)]);
  }
  if (options.key !== undefined || options.ifExists !== undefined)
    headers.push(...keyOptionHeaders('send', options, broker));
  return frameWithBody(headers, body, given);
}

/** A SEND with the headers `own`, which it extends, then those of the body and the `given` ones. @throws StompClientError */
export function frameWithBody(own: HeaderList[number][], body: unknown, given: HeaderList): OutgoingFrame {
  let content = body;
  if (!isContent(content)) {
    content = content instanceof JsonText ? content.text : toJson(content);
    if (!hasHeader(given, 'content-type')) own.push(JSON_TYPE);
  }
  const isText = typeof content === 'string';
  const bytes = isText ? encodeUtf8(content as string) : (content as Uint8Array);
  // ActiveMQ takes a message without `content-length` for text, so a string usually gets none. But if the program gives
  // that header, it may have copied it from another message, so the right length goes before it.
  if (!isText || (content as string).includes('\0') || hasHeader(given, 'content-length')) {
    own.push(['content-length', String(bytes.length)]);
  }
  for (const header of given) own.push(header);
  return { command: 'SEND', headers: own, body: bytes };
}

/** Returns the delay, or 0 for a negative one: `at - Date.now()` gives that for a time just past. @throws StompClientError */
export function checkDelay(call: string, delayMs: number): number {
  if (Number.isFinite(delayMs) && delayMs < 0) return 0;
  checkMs(call, 'delayMs', delayMs, 0);
  return delayMs;
}

/** @throws StompClientError */
export function formatDelay(call: string, delayMs: number, broker: BrokerAbilities, advice: string): string {
  const ms = checkDelay(call, delayMs);
  if (!broker.isLockstep) throw broker.lacks(call, 'delay a message', advice);
  return String(Math.ceil(ms));
}

/** The text of anything that a handler has thrown. */
export function messageOfError(error: unknown): string {
  const { message } = Object(error) as { readonly message?: unknown };
  if (typeof message === 'string' && message !== '') return message;
  try {
    return typeOf(error) === 'Object' ? JSON.stringify(error) : String(error);
  } catch {
    return 'an error without a message';
  }
}

/** What a caller or a handle learns of anything that a handler has thrown. */
export function describeError(error: unknown): { readonly message: string; readonly code?: string | number } {
  const { code } = Object(error) as { readonly code?: unknown };
  const message = messageOfError(error);
  return typeof code === 'string' || typeof code === 'number' ? { message, code } : { message };
}

/** The header of NACK with the reason. */
export function errorHeader(error: unknown, broker: BrokerAbilities): HeaderList[number] {
  return ['error', messageOfError(error).slice(0, broker.errorCharactersMax)];
}

/** @throws StompClientError `misuse` */
export function toHeaderList(headers: HeaderValues | undefined): HeaderList {
  if (headers === undefined || headers === null) return NO_HEADERS;
  const entries = Symbol.iterator in headers ? [...(headers as Iterable<[string, unknown]>)] : Object.entries(headers);
  return entries.map(([name, value]) => toHeader(String(name), value));
}

/** @throws StompClientError `misuse` */
function toHeader(name: string, value: unknown): HeaderList[number] {
  checkHeader(name, value);
  return [name, String(value)];
}

export function hasHeader(headers: HeaderList, name: string): boolean {
  for (const header of headers) if (header[0] === name) return true;
  return false;
}

export function isContent(body: unknown): body is MessageContent {
  return typeof body === 'string' || typeOf(body) === 'Uint8Array';
}

/** Test runners have several realms, each with its own classes, so `instanceof` would refuse some values. */
function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

/** Refuses objects such as a Map, an ArrayBuffer or a promise, which would arrive as `{}`. */
export function toJson(body: unknown): string {
  const type = typeOf(body);
  if (type !== 'Object' && type !== 'Array') {
    const found = typeof body === 'object' && body !== null ? `an object of the class ${type}` : describeValue(body);
    const message = `send: the body must be a string, a Uint8Array, a plain object or an array, not ${found}`;
    throw new StompClientError('misuse', message);
  }
  try {
    return JSON.stringify(body) ?? 'null';
  } catch (error) {
    throw new StompClientError('misuse', `send: the body cannot be written as JSON: ${messageOfError(error)}`, error);
  }
}
