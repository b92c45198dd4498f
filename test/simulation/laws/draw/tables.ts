/** What the generator draws from: the product's tables of headers, keys and routes, each with values that it accepts. */
import { configJsonSchema } from '@lockstep/config';
import { clientFrames, queueArguments } from '@lockstep/stomp-server';

import { adminRoutes } from '../admin-port.ts';
import type { Section } from '../run.ts';

export interface HeaderEntry {
  readonly names: readonly string[];
  readonly commands: readonly string[];
  /** `NAME` stands for one of the names of the run, and `DESTINATION` for any destination. */
  readonly values: readonly string[];
  /** `HEADER` or `HEADER:VALUE` for what its description mentions. It often has an effect only with these. */
  readonly mentions: readonly string[];
  /** The frame is refused unless a policy agrees, which is rare. */
  readonly needsPolicy?: boolean;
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
  'route POST /api/v1/import': 'it needs a backup',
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
  'reply-to': ['/temp-queue/replies', '/temp-topic/replies', 'DESTINATION'],
  'user-id': ['ann', 'bob'],
  'correlation-id': ['{mark}'],
  transaction: ['t'],
  selector: ['priority > 4', 'priority < 5'],
  transformation: ['jms-map-json'],
  AMQ_SCHEDULED_CRON: ['* * * * *'],
  scheduledJobId: ['{seen scheduledJobId 0}', '{seen message-id 0 0 1}'],
  'message-id': ['{own message-id 0}', '{seen message-id 0 0 1}'],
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

const ofFrames = clientFrames.flatMap(([frames, rules]) =>
  rules.map(({ names, type, meaning }): HeaderEntry => {
    const tried = type.parse('any text') === 'any text' ? ['NAME'] : [...anyValues, ...type.allowed.split(/,? /)];
    const isFlag = typeof type.parse('true') === 'boolean';
    const values = isFlag ? ['true', 'true', 'false'] : tried.filter((value) => type.parse(value) !== undefined);
    const commands = frames.match(/[A-Z]+/g)!;
    return { names, commands, values: textValues[names[0]!] ?? values, mentions: mentionsIn(meaning) };
  }),
);

const ofArguments = queueArguments.map(({ name, hint, demand }): HeaderEntry => {
  const tried = ['1', '2', '300', '1500', ...(hint.match(/[a-z]+-[a-z]+/g) ?? [])];
  const values = tried.filter((value) => demand?.(value, () => undefined) !== null);
  return { names: [name], commands: ['SEND', 'SUBSCRIBE'], values, mentions: mentionsIn(hint), needsPolicy: demand !== undefined };
});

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

/** The keys of an entry of that section of the settings, or those of a section of a node's file. */
export function keysOf(section: Section | 'limits' | 'duplicates'): ReadonlyMap<string, KeySchema> {
  const part = schema.properties![section]!;
  const keys = Object.entries((part.items ?? part).properties!);
  return new Map(keys.filter(([key]) => !(`${section}.${key}` in neverDrawn)));
}

export const routeTable: readonly string[] = adminRoutes.filter((route) => !(`route ${route}` in neverDrawn));
