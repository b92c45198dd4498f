import { hasWildcard } from '@lockstep/core';
import { isObject, queueNamed } from '@lockstep/kernel';

import { refuse } from '../input-files.ts';
import type { InputFile } from '../input-files.ts';
import { isPattern } from '../patterns.ts';
import { HIDDEN, SECRET_NAME } from '../report.ts';
import type { Report, Verdict } from '../report.ts';

const SECTIONS = [
  'users',
  'vhosts',
  'permissions',
  'topic_permissions',
  'parameters',
  'global_parameters',
  'policies',
  'queues',
  'exchanges',
  'bindings',
] as const;
type Section = (typeof SECTIONS)[number];

export type DefinitionFields = Readonly<Record<string, unknown>>;

/** Returns the fields of a map, and no fields for any other value. RabbitMQ writes an empty map as `[]`. */
export function fieldsOf(value: unknown): DefinitionFields {
  return isObject(value) ? value : {};
}

export function textOf(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' ? String(value) : '';
}

/** Returns the queue's destination; null if Lockstep allows no such name. */
export function toQueue(name: string): string | null {
  const queue = queueNamed(name);
  return isPattern(queue) &&
    !hasWildcard(queue) &&
    !name.split('.').includes('#') &&
    name === name.trim() &&
    name.length < 250
    ? queue
    : null;
}

/** The STOMP plugin makes a queue with such a name for each subscriber of a topic. */
export const SUBSCRIPTION_QUEUE = 'stomp-subscription-Zq3xW0bT7kPe1LmYc9VdAg';

/** Whether RabbitMQ has made the queue for one subscriber. Nobody would consume a copy of it. */
export function isSubscriberQueue(name: string): boolean {
  return /^(?:amq\.gen-|amq_|(?:stomp|mqtt)-subscription-|spring\.gen-|federation: )/.test(name);
}

function quote(value: unknown, depth = 0): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (depth > 8) return '…';
  if (Array.isArray(value)) return `[${value.map((item) => quote(item, depth + 1)).join(', ')}]`;
  const fields = Object.entries(value).map(
    ([key, inner]) => `${key}: ${SECRET_NAME.test(key) ? HIDDEN : quote(inner, depth + 1)}`,
  );
  return depth === 0 ? fields.join(', ') : `{${fields.join(', ')}}`;
}

/** An item of a list in `definitions.json`. */
export class Definition {
  readonly fields: DefinitionFields;
  readonly #place: string;
  readonly #report: Report;
  isReported = false;

  constructor(fields: DefinitionFields, place: string, report: Report) {
    this.fields = fields;
    this.#place = place;
    this.#report = report;
  }

  /** Defaults to `/`, because the items in an export of a single virtual host have no field `vhost`. */
  get vhost(): string {
    return this.text('vhost') || '/';
  }

  get name(): string {
    return this.text('name');
  }

  text(key: string): string {
    return textOf(this.fields[key]);
  }

  /** Reports the item as one setting. The most urgent outcome counts. */
  report(...verdicts: readonly Verdict[]): void {
    this.isReported = true;
    const outcome =
      (['todo', 'converted'] as const).find((wanted) => verdicts.some(([one]) => one === wanted)) ?? 'unneeded';
    this.#report.add(this.#place, quote(this.fields), [
      outcome,
      [...new Set(verdicts.map(([, text]) => text))].join(' '),
    ]);
  }
}

export type Definitions = Readonly<Record<Section, readonly Definition[]>>;

function parseJson({ path, text }: InputFile): DefinitionFields {
  try {
    return fieldsOf(JSON.parse(text));
  } catch (error) {
    // Only the position is taken from the parser's message, because the message can quote a password.
    const position = /at position (\d+)/.exec((error as Error).message)?.[1];
    const line = position === undefined ? '' : `:${text.slice(0, Number(position)).split('\n').length}`;
    return refuse(
      path + line,
      'not valid JSON: fill in templates, remove comments, or run `rabbitmqctl export_definitions FILE`',
    );
  }
}

/** Reads the files as if they were one. `version`: RabbitMQ's major version, if they tell it. @throws CommandError */
export function readDefinitions(
  files: readonly InputFile[],
  report: Report,
): { readonly definitions: Definitions; readonly version: number | null } {
  let version: number | null = null;
  const definitions = Object.fromEntries(SECTIONS.map((section) => [section, [] as Definition[]]));
  for (const file of files) {
    const values = parseJson(file);
    if (!Object.keys(values).some((key) => Object.hasOwn(definitions, key) || /^rabbit(?:mq)?_version$/.test(key))) {
      refuse(
        file.path,
        "the file has none of RabbitMQ's definitions, such as `users` or `queues`: run `rabbitmqctl export_definitions FILE`",
      );
    }
    version ??= Number.parseInt(textOf(values['rabbitmq_version'] ?? values['rabbit_version']), 10) || null;
    for (const [key, value] of Object.entries(values)) {
      const list = Object.hasOwn(definitions, key) ? definitions[key] : undefined;
      if (list === undefined) report.add(file.name, quote({ [key]: value }), ['unneeded', 'It describes the export.']);
      else if (!Array.isArray(value) && value !== null) refuse(file.path, `\`${key}\` must be a list`);
      else
        for (const [i, item] of (value ?? []).entries())
          list.push(new Definition(fieldsOf(item), `${file.name} ${key}[${i}]`, report));
    }
  }
  return { definitions: definitions as Record<Section, Definition[]>, version };
}

/** Returns the definitions of one virtual host, with those that belong to none. */
export function ofVhost(all: Definitions, vhost: string): Definitions {
  const isShared = (section: Section): boolean => ['users', 'vhosts', 'global_parameters'].includes(section);
  const lists = SECTIONS.map((section) => [
    section,
    all[section].filter((one) => isShared(section) || one.vhost === vhost),
  ]);
  return Object.fromEntries(lists) as Definitions;
}
