/** What the generator draws from: the product's tables of headers, keys and routes, each with values that it accepts. */
import { configJsonSchema } from '@lockstep/config';
import { clientFrames, headerMatrices } from '@lockstep/stomp-server';
import type { HeaderRow } from '@lockstep/stomp-server';

import { adminRoutes } from '../admin-port.ts';
import type { Section } from '../run.ts';

export interface HeaderEntry {
  readonly names: readonly string[];
  readonly commands: readonly string[];
  /** `NAME` stands for one of the names of the run, and `DESTINATION` for any destination. */
  readonly values: readonly string[];
  /**
   * The other headers that this header's description mentions, as `HEADER` or `HEADER:VALUE`. The header often has an
   * effect only together with them.
   */
  readonly mentions: readonly string[];
  /** The frame is refused unless a policy agrees, which is rare. */
  readonly needsPolicy: boolean;
}

/** Entries that no run has, each with the reason. */
export const neverDrawn: Readonly<Record<string, string>> = {
  'header login': 'every client logs in as its user',
  'header passcode': 'every client logs in as its user',
  'header heart-beat': 'the clients have no timers',
  'header content-length': 'the codec writes it',
  'header receipt': 'every frame has one',
  'links.peer': 'the other broker is a Lockstep',
  'links.drain': 'it needs a broker of another kind',
  'links.tls': 'the simulated network has no TLS',
  'route GET /api/v1/events': 'its answer does not end',
  'route GET /api/nodes': 'it reads the real process, so its duration differs from run to run',
  'route GET /api/nodes/:member': 'the same',
  'route GET /api/nodes/:member/memory': 'the same',
  'route GET /api/jolokia': 'its answers have the time of the real clock',
  'route GET /api/jolokia/*': 'the same',
  'route POST /api/jolokia': 'the same',
  'route POST /api/jolokia/*': 'the same',
  'route POST /api/v1/import': 'it needs a backup',
  'route POST /api/v1/import/comparison': 'it needs the logs of a lost site',
  'route POST /api/v1/settings': 'every run begins with it, and then changes single entries',
  'route POST /api/v1/settings/adopt': 'the files of the nodes have no entries',
  'route POST /api/v1/members': 'the simulation of clusters changes members',
  'route DELETE /api/v1/members/:id': 'the simulation of clusters changes members',
  'route POST /api/v1/takeover': 'there is no standby site',
};

/** Tried for each header. Small, so that limits are reached and timers fire within a run. */
const anyValues = ['true', 'false', '0', '1', '2', '-1', '300', '1500', '1s', 'offset=1', 'timestamp=1'];

/** For headers whose type accepts any text, and for which a name would mean nothing. */
const textValues: Readonly<Record<string, readonly string[]>> = {
  'accept-version': ['1.0', '1.1'],
  'client-id': ['one', 'two'],
  'on-refusal': ['continue'],
  'reply-to': ['/temp-queue/replies', '/temp-topic/replies', 'DESTINATION'],
  'user-id': ['ann', 'bob'],
  'correlation-id': ['{mark}'],
  transaction: ['t'],
  'x-expires': ['300', '1500', '60000'],
  selector: ['priority > 4', 'priority < 5'],
  transformation: ['jms-map-json'],
  AMQ_SCHEDULED_CRON: ['* * * * *'],
  scheduledJobId: ['{seen scheduledJobId 0}', '{seen message-id 0 0 1}'],
  'message-id': ['{own message-id 0}', '{seen message-id 0 0 1}'],
  'lockstep-last-seen': ['none', '{own message-id 0}'],
  subscription: ['{own subscription 0}'],
};

/** `HEADER:WORD` for each word of the headers that allow a few. */
const choices = clientFrames.flatMap(([, rules]) =>
  rules.flatMap(({ names: [name], type }) => {
    const words = type.allowed.split(/, | or /).filter((word) => type.parse(word) === word);
    return type.parse('any text') === undefined ? words.map((word) => [word, `${name}:${word}`] as const) : [];
  }),
);

function mentionsIn(text: string): readonly string[] {
  const words = text.split(/\W+/);
  const spans = Array.from(text.matchAll(/`([^`]+)`/g), ([, span]) => span!);
  return [...spans, ...choices.flatMap(([word, header]) => (words.includes(word) ? header : []))];
}

const rows = Object.entries(headerMatrices).flatMap(([command, matrix]) =>
  (matrix.rows as readonly HeaderRow<never>[]).map((row) => ({ ...row, command })),
);

function entryOf({ names, type, meaning }: HeaderRow<never>['rule'], commands: readonly string[]): HeaderEntry {
  const uses = rows.filter(({ rule, command }) => rule.names[0] === names[0] && commands.includes(command));
  const words = type.allowed.split(/,? /).filter((word) => type.parse(word) === word);
  const needsPolicy = uses.length > 0 && uses.every((use) => use.needsPolicy);
  const isText = type.parse('any text') === 'any text';
  const tried = typeof type.parse('true') === 'boolean' ? ['true', 'false'] : [...anyValues, ...words];
  const values = isText ? [needsPolicy ? '1' : 'NAME'] : tried.filter((value) => type.parse(value) !== undefined);
  const others = uses.flatMap(({ others = {} }) => Object.entries(others).map((header) => header.join(':')));
  return {
    names,
    commands,
    values: textValues[names[0]!] ?? [...values, ...uses.map(({ example }) => example)],
    mentions: [...new Set([...others, ...mentionsIn(meaning)])],
    needsPolicy,
  };
}

const ofFrames = clientFrames.flatMap(([frames, rules]) =>
  rules.map((rule) => entryOf(rule, frames.match(/[A-Z]+/g)!)),
);

/** RabbitMQ's queue arguments, which only the matrices list. */
const ofArguments = rows
  .filter(
    ({ rule, command }) => !ofFrames.some((one) => one.names[0] === rule.names[0] && one.commands.includes(command)),
  )
  .filter(({ rule }, i, all) => all.findIndex((one) => one.rule.names[0] === rule.names[0]) === i)
  .map(({ rule }) => entryOf(rule, ['SEND', 'SUBSCRIBE']));

/** Each frame gets its `destination`, `id` and `host` from the generator. */
export const headerTable: readonly HeaderEntry[] = [...ofFrames, ...ofArguments].filter(
  ({ names: [name] }) => !/^(?:destination|id|host)$/.test(name!) && !(`header ${name}` in neverDrawn),
);

export interface KeySchema {
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly allowed?: string;
  readonly description?: string;
  readonly items?: KeySchema;
  readonly properties?: Readonly<Record<string, KeySchema>>;
}

const schema = configJsonSchema() as KeySchema;

/** The keys of an entry of that section of the settings. */
export function keysOf(section: Section): ReadonlyMap<string, KeySchema> {
  const keys = Object.entries(schema.properties![section]!.items!.properties!);
  return new Map(keys.filter(([key]) => !(`${section}.${key}` in neverDrawn)));
}

export const routeTable: readonly string[] = adminRoutes.filter((route) => !(`route ${route}` in neverDrawn));
