import { createHash } from 'node:crypto';

import {
  DestinationPattern,
  hasWildcard,
  isOneTopic,
  parseSelector,
  Selector,
  splitComposite,
  isCron,
  endlessRepeat,
  noAttributes,
  priorityMax,
} from '@lockstep/core';
import type { Binding, DurableClaim, ImportedMessage, MessageAttributes, MessageSchedule } from '@lockstep/core';
import {
  decodeTextStrictly,
  hasBareName,
  isNamedDestination,
  isNamedQueue,
  isNamedTopic,
  isReadableLength,
  isText,
  isTopicBacklog,
  parseJsonOrNull,
  readableNameBytesMax,
} from '@lockstep/kernel';

import { messageBytesMax } from '../limits/node-limits.ts';
import { toCanonicalFields, toPlainFields } from './export-hosts.ts';
import { parseStream } from './export-streams.ts';
import type { ExportedStream } from './export-streams.ts';

/*
 * An export consists of lines of JSON: a header, a line for each binding and each message, and a closing line.
 *
 *   {"lockstep":"export","version":1,"broker":"paris","origin":"5f0c2b7e91d4a638"}
 *   {"lockstep":"binding","queue":"/dsub/c.n","topic":"/topic/t","selector":"","notFrom":""}
 *   {"lockstep":"stream","queue":"/queue/s","ageMs":0,"bytesMax":0,"isByPolicy":false}     from version 2
 *   {"queue":"/queue/a","timestamp":1790000000000,"envelope":2,"headers":"k:v\n","body":"text"}
 *   {"lockstep":"end","messages":1,"sha256":"…"}          of all bytes before this line
 *
 * An import ignores the lines `{"lockstep":"log",…}` of a backup (`saved-state.ts`), and those of the file of
 * `lockstep members rejoin`, which has version 3.
 *
 * Bindings are queues that receive messages from topics; they precede all messages. A message has these optional
 * fields:
 * - `topic` if its queue keeps it for a subscriber of that topic;
 * - `originalTopic` if it is a dead letter or in the queue of a virtual topic, and was sent to that topic;
 * - `forLinks` if `queue` is a topic, with the linked brokers that had not confirmed the message;
 * - `attributes` with those attributes that its sender set;
 * - `deliveries` with the number of unsuccessful deliveries;
 * - `redelivered` if a consumer may have had it, although no delivery was counted;
 * - `deadLetter` ({reason, originalDestination}) if it is a dead letter.
 * Messages and bindings of a virtual host have `host` and plain names. Such an export has version 2, so that earlier
 * programs do not import them into the default host.
 * `headersBase64` and `bodyBase64` replace `headers` and `body` if those are not UTF-8, or longer than 16 MiB.
 * `headers` are the sender's header lines as received; `envelope` describes their encoding in bits that the program
 * stores and restores.
 */
const exportVersion = 1;
/**
 * The version of an export with streams or virtual hosts. Earlier programs refuse this version; otherwise they would
 * import both as queues of the default host.
 */
const extendedVersion = 2;
/**
 * The version of a file that has the lines of a log. Earlier programs refuse this version; otherwise they would report
 * these lines as damage.
 */
const logVersion = 3;
const deliveriesMax = 0xffff;

function isExportedQueue(name: string): boolean {
  return (isNamedQueue(name) || isTopicBacklog(name)) && hasBareName(name);
}

export function isSingleTopic(name: unknown): name is string {
  return typeof name === 'string' && isOneTopic(name) && !hasWildcard(name);
}

/** Returns a test of whether a binding to these topics or patterns receives the messages of a topic. */
export function topicMatcher(bound: string): (topic: string) => boolean {
  const names = splitComposite(bound);
  const patterns = names.filter(hasWildcard).map((name) => DestinationPattern.parse(name));
  return (topic) => names.includes(topic) || patterns.some((pattern) => pattern?.covers(topic) === true);
}

/**
 * Returns the first line of an export. `settings` is the document of the broker's settings as JSON, and `origin` is the
 * origin of the offsets of its streams. `branches` are the prepared XA branches, whose messages are in no line. Earlier
 * versions ignore these fields.
 */
export function headLine(
  broker: string,
  settings?: string,
  isExtended = false,
  origin = '',
  branches: readonly number[] = [],
): string {
  const more = {
    ...(branches.length > 0 && { branches }),
    ...(origin !== '' && { origin }),
    ...(settings !== undefined && { settings: JSON.parse(settings) as unknown }),
  };
  return JSON.stringify({ lockstep: 'export', version: isExtended ? extendedVersion : exportVersion, broker, ...more });
}

/** The remedy for a file of a later version. `program`: that field of its first line. */
export function formatNeededVersion(program: unknown): string {
  return typeof program === 'string' && /^[\w.+-]{1,64}$/.test(program)
    ? `Lockstep ${program} wrote it, so use that version or a later one`
    : 'it needs a newer version of Lockstep';
}

/** Returns the first line with the version that marks a file of `members rejoin`. */
export function withLogVersion(head: string): string {
  return JSON.stringify({ ...(JSON.parse(head) as object), version: logVersion });
}

/** JSON writes control characters with six characters each, and the length of a string is limited. */
const textBytesMax = 16 * 1024 * 1024;

function textOrBase64(name: 'headers' | 'body', bytes: Uint8Array): Record<string, string> {
  const text = bytes.length > textBytesMax ? null : decodeTextStrictly(bytes);
  if (text !== null) return { [name]: text };
  return { [`${name}Base64`]: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64') };
}

/** A queue that receives messages from topics. */
export interface ExportedBinding extends Binding {
  /** See `Replica.durableOwnerOf`. */
  readonly owner: string | null;
  /** See `Replica.durableClaimsOf`. Absent or empty: only `owner` is known. */
  readonly claims?: readonly DurableClaim[];
}

export function bindingLine({ queue, topic, selector, notFrom, owner, claims = [] }: ExportedBinding): string {
  const hasGroups = claims.some(({ groups }) => groups !== undefined);
  const owned = owner === null ? {} : { owner, ...(hasGroups && { claims }) };
  return JSON.stringify(toPlainFields({ lockstep: 'binding', queue, topic, selector, notFrom, ...owned }));
}

export function messageLine(message: ImportedMessage): string {
  const { queue, topic, originalTopic, timestampMs, count, deadLetter } = message;
  const { envelope, headerBlock, body, attributes } = message;
  const fields = toPlainFields({
    queue,
    ...(topic === null ? {} : { topic }),
    ...(originalTopic === undefined ? {} : { originalTopic }),
    ...(message.forLinks && { forLinks: message.forLinks }),
    timestamp: timestampMs,
    ...(count === 0 ? {} : { deliveries: count }),
    ...(message.isRedelivered && { redelivered: true }),
    ...(deadLetter === null ? {} : { deadLetter }),
    envelope,
    ...(attributes === null ? {} : { attributes: exportAttributes(attributes) }),
    ...textOrBase64('headers', headerBlock),
    ...textOrBase64('body', body),
  });
  return JSON.stringify(fields);
}

export function endLine(messages: number, sha256: string): string {
  return JSON.stringify({ lockstep: 'end', messages, sha256 });
}

/** The file is not an export, or it is damaged; `message` names the line and the problem. */
export class ExportFileError extends Error {
  override readonly name = 'ExportFileError';
  /** Null if lines are missing at the end. */
  readonly line: number | null;
  readonly detail: string;
  /** Whether the rest of the file can be read without the damaged part. */
  readonly isSkippable: boolean;

  constructor(line: number | null, detail: string, isSkippable = true) {
    super(line === null ? detail : `line ${line}: ${detail}`);
    this.line = line;
    this.detail = detail;
    this.isSkippable = isSkippable;
  }
}

function isNatural(value: unknown, max = Number.MAX_SAFE_INTEGER): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) <= max;
}

type Fields = Readonly<Record<string, unknown>>;

function decodeField(fields: Fields, name: string): Uint8Array | null {
  const text = fields[name];
  // `encodeText` would allocate a buffer for each field.
  if (typeof text === 'string') return Buffer.from(text);
  const base64 = fields[`${name}Base64`];
  return typeof base64 === 'string' ? Buffer.from(base64, 'base64') : null;
}

/** Returns undefined if the value is invalid. */
function parseDeadLetter(value: unknown): ImportedMessage['deadLetter'] | undefined {
  if (value === undefined) return null;
  if (typeof value !== 'object' || value === null) return undefined;
  const { reason, originalDestination } = value as Fields;
  return typeof reason === 'string' && typeof originalDestination === 'string'
    ? { reason, originalDestination }
    : undefined;
}

/** Returns the binding, or a description of the problem. */
function parseBinding({ queue, topic, selector, notFrom, owner = null, claims }: Fields): ExportedBinding | string {
  if (typeof queue !== 'string' || !isExportedQueue(queue)) return '`queue` must be /queue/NAME or /dsub/NAME';
  if (typeof topic !== 'string' || !topic.split(',').every(isOneTopic)) {
    return '`topic` must be /topic/NAME';
  }
  const isWhole = typeof selector === 'string' && typeof notFrom === 'string';
  if (!isWhole) return '`selector` and `notFrom` must be strings';
  const condition = parseSelector(selector);
  if (!(condition instanceof Selector)) return `\`selector\` is invalid: ${condition.message}`;
  if (owner !== null && typeof owner !== 'string') return '`owner` must be a string';
  const binding = { queue, topic, selector, notFrom, owner };
  if (claims === undefined) return binding;
  if (!Array.isArray(claims) || !claims.every(isClaim) || claims[0]?.login !== owner)
    return '`claims` must list objects with `login` and `groups`, that of `owner` first';
  return { ...binding, claims: claims.map(({ login, groups }) => ({ login, ...(groups && { groups }) })) };
}

function isClaim(value: unknown): value is DurableClaim {
  const { login, groups = [] } = (value ?? {}) as Fields;
  return typeof login === 'string' && Array.isArray(groups) && groups.every((group) => typeof group === 'string');
}

/** Checks where a message was sent. Only a scheduled message, which is sent again, may have several destinations. */
function findDestinationProblem(sentTo: string, isScheduled: boolean): string | null {
  if (!isNamedDestination(sentTo)) return null;
  const parts = splitComposite(sentTo);
  // Queues of virtual topics, and those that came over a link, can have wildcards in their names.
  if (parts.some(hasWildcard) && (isScheduled || !isNamedQueue(sentTo))) {
    return '`topic` and the destination of a scheduled message cannot have wildcards';
  }
  if (parts.length > 1 && !isScheduled) return '`queue` must be one queue';
  return parts.every((part) => isNamedDestination(part) && hasBareName(part))
    ? null
    : '`queue` must be a list of /queue/NAME';
}

function isBrokerList(value: unknown): value is readonly string[] {
  const isName = (name: unknown): boolean => typeof name === 'string' && /^[^\s,/][^\s,]{0,254}$/.test(name);
  return Array.isArray(value) && value.length > 0 && value.every(isName);
}

/**
 * Returns the message, or a description of the problem. `soleTopics`: by queue, the topic of each durable subscription
 * that has only one topic.
 */
function parseMessage(fields: Fields, soleTopics: ReadonlyMap<string, string>): ImportedMessage | string {
  const { queue, topic = null, timestamp, deliveries = 0, envelope, forLinks } = fields;
  // A scheduled message may be sent to a topic.
  const isScheduled = typeof fields['attributes'] === 'object' && Object.hasOwn(fields['attributes'] ?? {}, 'schedule');
  const isForLinks = isBrokerList(forLinks) && isSingleTopic(queue) && !isScheduled;
  if (forLinks !== undefined && !isForLinks)
    return '`forLinks` must be a list of brokers, for a message of one topic without a schedule';
  const isQueue =
    typeof queue === 'string' && (isExportedQueue(queue) || ((isScheduled || isForLinks) && isOneTopic(queue)));
  if (!isQueue) return '`queue` must be /queue/NAME';
  const isOfTopic = typeof topic === 'string' && isOneTopic(topic);
  if (isOfTopic !== isTopicBacklog(queue)) {
    return '`topic` must be /topic/NAME if and only if the queue keeps messages of a topic';
  }
  const problem = findDestinationProblem(isOfTopic ? topic : queue, isScheduled);
  if (problem !== null) return problem;
  if (!isReadableLength(queue)) return `\`queue\` is longer than ${readableNameBytesMax} bytes`;
  if (!isNatural(timestamp)) return '`timestamp` must be milliseconds since 1970';
  if (!isNatural(deliveries, deliveriesMax)) return `\`deliveries\` must be a number from 0 to ${deliveriesMax}`;
  if (!isNatural(envelope, 0xff)) return '`envelope` must be a number from 0 to 255';
  const deadLetter = parseDeadLetter(fields['deadLetter']);
  if (deadLetter === undefined) return '`deadLetter` must have `reason` and `originalDestination`';
  const attributes = parseExportedAttributes(fields['attributes']);
  if (attributes === undefined) return '`attributes` contains an unknown name or an invalid value';
  const schedule = attributes?.schedule ?? null;
  if (isOfTopic && schedule !== null && (schedule.repeat > 0 || schedule.cron !== '')) {
    return '`attributes.schedule` cannot repeat a message that a subscriber has already received';
  }
  // Versions before 0.3.0 do not write `originalTopic`. For a dead letter from a subscription to a single topic, the
  // field defaults to that topic.
  const { originalTopic = soleTopics.get(deadLetter?.originalDestination ?? '') } = fields;
  if (originalTopic !== undefined && !isSingleTopic(originalTopic)) return '`originalTopic` must be /topic/NAME';
  const isScheduleMessage = schedule !== null && (schedule.repeat > 0 || schedule.cron !== '' || isNamedTopic(queue));
  const headerBlock = decodeField(fields, 'headers');
  const body = decodeField(fields, 'body');
  if (headerBlock === null) return '`headers` or `headersBase64` is missing';
  if (body === null) return '`body` or `bodyBase64` is missing';
  const bytes = headerBlock.length + body.length;
  if (bytes > messageBytesMax) return `the message has ${bytes} bytes, and the maximum is ${messageBytesMax}`;
  const sentTo = isOfTopic ? topic : null;
  return {
    queue,
    topic: sentTo,
    ...(isForLinks && { forLinks: [...new Set(forLinks)] }),
    ...(originalTopic === undefined || isScheduleMessage || isForLinks || queue.includes(',') ? {} : { originalTopic }),
    timestampMs: timestamp,
    count: deliveries,
    ...(fields['redelivered'] === true && { isRedelivered: true }),
    deadLetter,
    envelope,
    headerBlock,
    body,
    attributes,
  };
}

/**
 * Reads an export line by line and validates it as a whole at the end. Do not use the returned items before `finish`
 * has succeeded.
 */
export class ExportFileReader {
  /** See `headLine`. Empty until the first line is read, and if that line has no origin. */
  origin = '';
  readonly #hash = createHash('sha256');
  #lines = 0;
  #hasStarted = false;
  #messages = 0;
  #skipped = 0;
  /** For each queue that has been bound: whether it receives messages of a topic. */
  readonly #bindings = new Map<string, (topic: string) => boolean>();
  readonly #soleTopics = new Map<string, string>();
  #hasEnded = false;
  readonly #onDamage: ((damage: ExportFileError) => void) | null;
  readonly #isRedirected: boolean;

  /**
   * `onDamage`: receives damage, which is then skipped. Without it, damage is thrown. `isRedirected`: all messages go
   * to another queue, so their original queues need no binding.
   */
  constructor(onDamage: ((damage: ExportFileError) => void) | null = null, isRedirected = false) {
    this.#onDamage = onDamage;
    this.#isRedirected = isRedirected;
  }

  get messages(): number {
    return this.#messages;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Returns null for a line that is not a message, binding or stream. @throws ExportFileError */
  parseLine(text: string): ImportedMessage | ExportedBinding | ExportedStream | null {
    this.#lines++;
    // Editors add empty lines.
    if (text === '') return null;
    try {
      return this.#parseContent(text);
    } catch (error) {
      this.#skip(error);
      return null;
    }
  }

  /** In place of `parseLine`, for a line that is known to have a message. Only the checksum shows damage in it. */
  countMessage(text: string): void {
    this.#lines++;
    if (this.#hasEnded) this.#fail('there is content after the closing line');
    this.#messages++;
    this.#hash.update(text).update('\n');
  }

  #parseContent(text: string): ImportedMessage | ExportedBinding | ExportedStream | null {
    if (this.#hasEnded) this.#fail('there is content after the closing line');
    const isFirst = !this.#hasStarted;
    this.#hasStarted = true;
    const fields = toCanonicalFields(this.#parse(text)) ?? this.#fail('`host` must be the name of a virtual host');
    // A damaged export may have lost its first line, and begin with a message.
    const isHead = isFirst && (this.#onDamage === null || fields['lockstep'] !== undefined);
    if (isHead) this.#head(fields);
    else if (fields['lockstep'] === 'end') {
      this.#end(fields);
      return null;
    }
    this.#hash.update(`${text}\n`);
    if (isHead || fields['lockstep'] === 'log') return null;
    if (fields['lockstep'] === 'stream')
      return parseStream(fields) ?? this.#fail('this is not a valid declaration of a stream');
    if (fields['lockstep'] === 'binding') {
      const binding = parseBinding(fields);
      if (typeof binding === 'string') this.#fail(binding);
      const { queue, topic } = binding;
      this.#bindings.set(queue, topicMatcher(topic));
      if (isTopicBacklog(queue) && isSingleTopic(topic)) this.#soleTopics.set(queue, topic);
      return binding;
    }
    const message = parseMessage(fields, this.#soleTopics);
    if (typeof message === 'string') this.#fail(message);
    const { queue, topic } = message;
    // A message of a topic needs a binding of its queue to that topic. Otherwise the broker would drop the message.
    if (topic !== null && !this.#isRedirected && this.#bindings.get(queue)?.(topic) !== true) {
      this.#fail(`no line before it binds ${queue} to ${topic}`);
    }
    this.#messages++;
    return message;
  }

  /** Call it at the end of the file. @throws ExportFileError */
  finish(): void {
    if (this.#hasEnded) return;
    this.#skip(new ExportFileError(null, 'the closing line is missing: the file was cut short'));
  }

  #skip(error: unknown): void {
    if (this.#onDamage === null || !(error instanceof ExportFileError) || !error.isSkippable) throw error;
    this.#skipped++;
    this.#onDamage(error);
  }

  #parse(text: string): Fields {
    const value = parseJsonOrNull(text);
    if (typeof value === 'object' && value !== null) return value as Fields;
    return this.#fail('it is not a JSON object');
  }

  #head({ lockstep, version, origin, program }: Fields): void {
    if (typeof origin === 'string' && /^\w{1,64}$/.test(origin)) this.origin = origin;
    if (lockstep !== 'export') this.#fail('this is not an export made by `lockstep export`');
    if (version === exportVersion || version === extendedVersion || version === logVersion) return;
    const detail = `the export has version ${String(version)}, and this program supports versions up to ${logVersion}`;
    throw new ExportFileError(
      this.#lines,
      program === undefined ? detail : `${detail}: ${formatNeededVersion(program)}`,
      false,
    );
  }

  #end({ messages, sha256 }: Fields): void {
    this.#hasEnded = true;
    const isCountWrong =
      this.#skipped === 0 ? messages !== this.#messages : Number(messages) > this.#messages + this.#skipped;
    if (isCountWrong) {
      this.#fail(`the closing line announces ${String(messages)} messages, but the file has ${this.#messages}`);
    }
    if (this.#skipped === 0 && sha256 !== this.#hash.digest('hex')) {
      this.#fail('the checksum does not match: the file was changed, and nothing shows in which line');
    }
  }

  #fail(problem: string): never {
    throw new ExportFileError(this.#lines, problem);
  }
}

/** Returns the attributes that differ from the defaults, in the form of an export. */
function exportAttributes(attributes: MessageAttributes): Partial<MessageAttributes> {
  const names = Object.keys(validators) as (keyof MessageAttributes)[];
  const changedNames = names.filter((name) => attributes[name] !== noAttributes[name]);
  return Object.fromEntries(changedNames.map((name) => [name, attributes[name]]));
}

const validators: Readonly<Record<keyof MessageAttributes, (value: unknown) => boolean>> = {
  priority: (value) => isNatural(value, priorityMax),
  expiresAtMs: isNatural,
  ttlMs: (value) => value === 0,
  group: isText,
  groupSequence: (value) => Number.isSafeInteger(value) && Math.abs(value as number) <= 2 ** 31,
  duplicateId: isText,
  persistence: (value) => value === 'yes' || value === 'no',
  schedule: isSchedule,
  key: isKey,
};

function isKey(value: unknown): boolean {
  const { name, alias, action, ...others } = (value ?? {}) as Fields;
  const areNames = isShort(name) && isShort(alias) && name !== '' && name !== alias;
  const isStored = action === 'keep' || action === 'replace' || action === 'outdated';
  return areNames && isStored && Object.keys(others).length === 0;
}

function isShort(text: unknown): boolean {
  return typeof text === 'string' && text.length < 256;
}

function isSchedule(value: unknown): value is MessageSchedule {
  if (typeof value !== 'object' || value === null) return false;
  const { delayMs, periodMs, repeat, cron, named, ...others } = value as Fields;
  const numbers = [delayMs, periodMs, repeat];
  const isRepeatable = typeof cron === 'string' && (cron === '' || isCron(cron));
  // A named schedule repeats without end, by its crontab or else by its period.
  const isEndless = cron === '' ? periodMs !== 0 && repeat === endlessRepeat : periodMs === 0 && repeat === 0;
  if (named !== undefined && !(isScheduleName(named) && isEndless && delayMs === 0)) return false;
  return numbers.every((number) => isNatural(number)) && isRepeatable && Object.keys(others).length === 0;
}

function isScheduleName(value: unknown): boolean {
  const { name, zone, digest, ...others } = (value ?? {}) as Fields;
  return [name, zone, digest].every(isShort) && Object.keys(others).length === 0;
}

/** Parses the result of `exportAttributes`. Undefined if it is invalid. */
function parseExportedAttributes(value: unknown): MessageAttributes | null | undefined {
  if (value === undefined) return null;
  if (typeof value !== 'object' || value === null) return undefined;
  for (const [name, attribute] of Object.entries(value)) {
    if (!Object.hasOwn(validators, name) || !validators[name as keyof MessageAttributes](attribute)) return undefined;
  }
  return { ...noAttributes, ...(value as Partial<MessageAttributes>) };
}
