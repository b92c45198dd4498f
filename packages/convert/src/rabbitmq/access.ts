import { allQueues, bareName, isNamedQueue, queueNamed, topicExchange } from '@lockstep/kernel';
import {
  ANONYMOUS_GROUP,
  hasUserWithinLevel,
  levelOfUser,
  parsePasswordHash,
  USER_PLACEHOLDER,
} from '@lockstep/security';

import { ADMIN_GROUP, isConvertibleName, toGrant, WATCH_GROUP } from '../converted-broker.ts';
import type { ConvertedAccess, Grant, User } from '../converted-broker.ts';
import { isPlaceholder } from '../input-files.ts';
import { toFirstMatch } from '../patterns.ts';
import { formatKeys } from '../report.ts';
import type { Verdict } from '../report.ts';
import { isSubscriberQueue, SUBSCRIPTION_QUEUE, textOf, toQueue } from './definitions.ts';
import type { Definition, Definitions } from './definitions.ts';
import type { ConvertedExchange, Exchanges } from './exchanges.ts';
import { NameSet } from './name-set.ts';

/** Stands for every user's name in expressions and patterns, until it is replaced by `{user}`. */
const ANY_USER = 'userHd7Kq2vXw9LpZc4N';

/** RabbitMQ gives permissions to users, so each user gets a group of the same name. */
export function groupOf(user: string): string {
  return ['*', ANONYMOUS_GROUP, ADMIN_GROUP, WATCH_GROUP].includes(user) || user.startsWith('user:')
    ? `user:${user}`
    : user;
}

/** Returns the password's hash in the format of the configuration. Old exports do not name the algorithm. */
function hashOf(definition: Definition): string | undefined {
  const named = /sha256|sha512|md5/.exec(definition.text('hashing_algorithm').toLowerCase())?.[0];
  const digests =
    named !== undefined ? [named] : definition.text('hashing_algorithm') === '' ? ['sha256', 'sha512', 'md5'] : [];
  const hashes = digests.map(
    (digest) => `rabbit_password_hashing_${digest}$${definition.text('password_hash').trim()}`,
  );
  return hashes.find((hash) => parsePasswordHash(hash) !== undefined);
}

export interface RabbitMqUser extends User {
  /** The tag `monitoring` shows all virtual hosts, and `management` those in which the user has permissions. */
  readonly watches: 'all' | 'own' | 'none';
}

/**
 * Whether the user watches or administers all virtual hosts, and is therefore kept even where it has no permissions.
 */
export function seesAllHosts({ groups, watches }: RabbitMqUser): boolean {
  return watches === 'all' || groups.includes(ADMIN_GROUP);
}

/**
 * Returns the converted user, if it can be converted, and the verdicts for the report. `sharesBroker`: the new broker
 * has several virtual hosts.
 */
export function convertUser(
  definition: Definition,
  sharesBroker: boolean,
): {
  readonly user?: RabbitMqUser;
  readonly verdicts: readonly Verdict[];
} {
  const { name, fields } = definition;
  if (!isConvertibleName(name) || !isConvertibleName(groupOf(name)) || isPlaceholder(name))
    return {
      verdicts: [['todo', 'The name is a placeholder or not allowed. Add the user with `lockstep users add`.']],
    };
  const tags = [fields['tags']]
    .flat()
    .flatMap((tag) => textOf(tag).split(','))
    .map((tag) => tag.trim());
  const isAdmin = tags.includes('administrator') || fields['administrator'] === true;
  const manages = tags.includes('management') || tags.includes('policymaker');
  const watches = tags.includes('monitoring') ? 'all' : manages ? 'own' : 'none';
  const watchesBroker = watches === 'all' || (watches === 'own' && !sharesBroker);
  const groups = [groupOf(name), ...(isAdmin ? [ADMIN_GROUP] : watchesBroker ? [WATCH_GROUP] : [])];
  const password = definition.text('password');
  const plainPassword = password === '' || isPlaceholder(password) ? undefined : password;
  const hash = plainPassword === undefined ? hashOf(definition) : undefined;
  const text = `The user ${name} with ${formatKeys({ groups })}`;
  const kept =
    hash === undefined ? 'a hash of the password' : "RabbitMQ's hash, which is valid until the password is changed";
  const verdicts: Verdict[] = [
    (hash ?? plainPassword) === undefined
      ? [
          'todo',
          `${text} cannot log in yet, because the password is missing, a placeholder or has no valid hash. Set it with \`lockstep users passwd ${name}\`.`,
        ]
      : ['converted', `${text} and ${kept}.`],
  ];
  if (Object.keys(fields['limits'] ?? {}).length > 0)
    verdicts.push(['todo', '`limits.connections` counts the connections of all users together.']);
  if (tags.includes('impersonator')) verdicts.push(['todo', 'A client can send only its own name as `user-id`.']);
  if (!isAdmin && tags.includes('policymaker'))
    verdicts.push(['todo', `Only the group ${ADMIN_GROUP} can change policies.`]);
  return { user: { name, groups, hash, plainPassword, watches }, verdicts };
}

/** What one user may do in the virtual host. */
interface Rights {
  readonly groups: readonly string[];
  readonly configure: NameSet;
  readonly write: NameSet;
  readonly read: NameSet;
  /** Limits of the routing keys, by the name of a topic exchange. */
  readonly keys: Map<string, KeyLimits>;
}

interface KeyLimits {
  readonly write: NameSet;
  readonly read: NameSet;
}

function limitsOf(definition: Definition, { prefix }: ConvertedExchange, user: string): KeyLimits {
  const fill = (text: string): string =>
    text.replaceAll('{username}', () => user).replaceAll('{vhost}', () => definition.vhost);
  return {
    write: namesOf(definition, 'write', prefix, fill),
    read: namesOf(definition, 'read', prefix, fill).asBindingKeys(),
  };
}

function patternsOf({ read, write }: KeyLimits): readonly string[] {
  return [...read.patterns, ...write.patterns];
}

/**
 * Replaces the users' own limits of routing keys by one set of limits for all users, in which `ANY_USER` stands for the
 * user's name. This is done for each exchange where the shared limits grant the same as the users' own.
 */
function shareLimits(definitions: Definitions, byUser: ReadonlyMap<string, Rights>, exchanges: Exchanges): void {
  // Limits can be shared only if all names are plain: a client without a login has no name, and RabbitMQ puts a name
  // into the regular expression without escaping it.
  const hasPlainNames = [...byUser].every(([name, { groups }]) => {
    return !groups.includes(ANONYMOUS_GROUP) && levelOfUser(name) === name && !/[\\^$|?+()[\]{}]/.test(name);
  });
  for (const exchange of hasPlainNames ? exchanges.all : []) {
    const rules = definitions.topic_permissions.filter(
      (rule) => rule.text('exchange') === exchange.name && byUser.has(rule.text('user')),
    );
    const texts = new Set(rules.map((rule) => JSON.stringify([rule.text('write'), rule.text('read')])));
    if (texts.size !== 1 || [...byUser.values()].some(({ keys }) => !keys.has(exchange.name))) continue;
    const limits = limitsOf(rules[0]!, exchange, ANY_USER);
    const patterns = [...patternsOf(limits), ...exchanges.all.map(({ prefix }) => prefix)];
    // If a user's name is also a fixed level of a pattern, the destinations of that user would overlap with those of
    // another entry.
    const hasNameAsLevel = patterns.some((pattern) =>
      bareName(pattern)
        .split('.')
        .some((level) => byUser.has(level)),
    );
    const isExact =
      limits.read.isExact && limits.write.isExact && !patterns.map(withPlaceholder).some(hasUserWithinLevel);
    if (isExact && !hasNameAsLevel) for (const { keys } of byUser.values()) keys.set(exchange.name, limits);
  }
}

function withPlaceholder(pattern: string): string {
  return pattern.replaceAll(ANY_USER, USER_PLACEHOLDER);
}

function namesOf(definition: Definition, key: string, prefix: string, fill = (text: string): string => text): NameSet {
  // An empty expression matches nothing.
  return new NameSet(fill(definition.text(key)) || '^$', prefix);
}

function maySubscribe({ configure, write, read }: Rights): boolean {
  return [configure, write, read].every((names) => names.has(SUBSCRIPTION_QUEUE));
}

/** `bound`: the names of the queues that have bindings. */
function describeRights(rights: Rights, exchanges: Exchanges, bound: readonly string[]): readonly Verdict[] {
  const { groups, configure, write, read, keys } = rights;
  const verdicts: Verdict[] = [['converted', `\`permissions\` for the group ${groups[0]}.`]];
  if (!configure.isExact || !read.isExact) {
    verdicts.push([
      'todo',
      'The queues in the definitions have the same rights. Patterns have only whole levels as wildcards, so add entries for other queues that the expressions match.',
    ]);
  }
  if (!configure.isAll || !write.isAll) {
    verdicts.push([
      'todo',
      'RabbitMQ asks for `configure` whenever a frame declares a queue (/queue/NAME, `x-queue-name`), and for `write` to bind one. Here only a new queue needs more than the permission to read or send. Check that this is acceptable.',
    ]);
  }
  const limited = exchanges.all
    .map(({ name }) => name)
    .filter((name) => !read.has(name) || keys.get(name)?.read.isAll === false);
  const readable = limited.length > 0 ? bound.find((name) => read.has(name)) : undefined;
  if (readable !== undefined) {
    verdicts.push([
      'todo',
      `A subscription whose \`x-queue-name\` is a bound queue, such as ${readable}, needs only \`read\` for that queue, because it adds no binding. RabbitMQ also asks for \`read\` for the exchange and the key. Check that this is acceptable.`,
    ]);
  }
  const closed = limited.filter((name) => name !== topicExchange);
  if (maySubscribe(rights) && read.has(topicExchange) && closed.length > 0) {
    verdicts.push([
      'todo',
      `Subscriptions that begin with a wildcard, such as /topic/#, are refused if they also match the topics of ${closed.join(', ')}. Let them name the first level.`,
    ]);
  }
  if (!write.has('amq.default') && write.patterns.length > 0) {
    verdicts.push([
      'converted',
      'As at RabbitMQ, the user cannot send to /queue/NAME, because `write` does not match amq.default.',
    ]);
  }
  if (!maySubscribe(rights) && exchanges.all.some(({ name }) => read.has(name))) {
    verdicts.push([
      'todo',
      'The user may not subscribe to topics, because the expressions do not match the queues stomp-subscription-…. If its clients bind queues of their own, give it `read` for their topics.',
    ]);
  }
  return verdicts;
}

/**
 * RabbitMQ compares a topic permission's regular expression with the text of a subscription's key, whatever its
 * wildcards match. The verdicts name the cases in which Lockstep therefore decides differently, and limits that no
 * pattern describes exactly.
 */
function describeLimits({ write, read }: KeyLimits): readonly Verdict[] {
  const texts: string[] = [];
  if (!write.isExact || !read.isExact)
    texts.push(
      'Patterns have only whole levels as wildcards, so add entries for other keys that the expressions match.',
    );
  if (read.roots.length > 0) {
    texts.push(
      `The user may also subscribe to ${read.roots.join(', ')} alone, whose messages RabbitMQ delivers only for a key that ends with \`.#\`.`,
    );
  }
  const wider = read.findWiderKeys();
  if (wider.length > 0) {
    texts.push(
      `RabbitMQ accepts subscriptions with wildcards, such as ${wider.join(', ')}, that bring messages whose keys \`read\` does not match. Lockstep refuses them: narrow them, or widen the permission.`,
    );
  }
  return texts.map((text) => ['todo', text]);
}

function readRights(
  definitions: Definitions,
  users: ReadonlyMap<string, User>,
  anonymous: string | null,
  exchanges: Exchanges,
): ReadonlyMap<string, Rights> {
  const all = new Map<string, Rights>();
  const converted = new Map<Definition, Rights>();
  for (const definition of definitions.permissions) {
    const user = definition.text('user');
    const [configure, write, read] = ['configure', 'write', 'read'].map((key) =>
      namesOf(definition, key, queueNamed('')),
    ) as [NameSet, NameSet, NameSet];
    const rights = {
      groups: [groupOf(user), ...(user === anonymous ? [ANONYMOUS_GROUP] : [])],
      configure,
      write,
      read,
      keys: new Map(),
    };
    if (users.has(user)) {
      all.set(user, rights);
      converted.set(definition, rights);
    } else definition.report(['todo', 'Its user is not converted. Add `permissions` together with the user.']);
  }
  for (const definition of definitions.topic_permissions) {
    const [user, exchange] = [
      definition.text('user'),
      exchanges.all.find(({ name }) => name === definition.text('exchange')),
    ];
    if (exchange?.type !== 'topic' || !all.has(user)) {
      definition.report(['unneeded', 'It names no topic exchange, or no user with permissions here.']);
      continue;
    }
    const { write, read } = limitsOf(definition, exchange, user);
    all.get(user)!.keys.set(exchange.name, { write, read });
    const text = `\`permissions\` below ${exchange.prefix}> for the group ${groupOf(user)}.`;
    definition.report(['converted', text], ...describeLimits({ write, read }));
  }
  const bound = new Set(
    definitions.bindings
      .filter((binding) => binding.text('source') !== '' && binding.text('destination_type') !== 'exchange')
      .map((binding) => binding.text('destination')),
  );
  const named = [...bound].filter((name) => !isSubscriberQueue(name));
  // The permissions are reported last, because the limits of the routing keys are known only now.
  for (const [definition, rights] of converted) definition.report(...describeRights(rights, exchanges, named));
  return all;
}

/** Converts the permissions of a virtual host. `anonymous`: the user as whom clients without a login act. */
export function convertRabbitMqAccess(
  definitions: Definitions,
  users: ReadonlyMap<string, RabbitMqUser>,
  anonymous: string | null,
  exchanges: Exchanges,
): ConvertedAccess {
  const byUser = readRights(definitions, users, anonymous, exchanges);
  shareLimits(definitions, byUser, exchanges);
  const all = [...byUser.values()];
  const groupsThat = (may: (rights: Rights) => boolean): readonly string[] =>
    all.filter(may).flatMap(({ groups }) => groups);
  const declared = new Set(definitions.queues.flatMap(({ name }) => toQueue(name) ?? []));
  // A SEND to a queue goes through the default exchange, so its permission counts for all queues.
  const senders = groupsThat(({ write }) => write.has('amq.default'));
  const ofQueue = (pattern: string): Grant =>
    toGrant(
      groupsThat(({ read }) => read.covers(pattern)),
      senders,
      groupsThat(({ configure }) => configure.covers(pattern)),
      !declared.has(pattern),
    );
  const ofTopic = (pattern: string, { name, isInternal }: ConvertedExchange): Grant => {
    const may = (rights: Rights, action: 'read' | 'write'): boolean =>
      rights[action].has(name) && rights.keys.get(name)?.[action].covers(pattern) !== false;
    const writers = groupsThat((rights) => !isInternal && may(rights, 'write'));
    return toGrant(
      groupsThat((rights) => may(rights, 'read') && maySubscribe(rights)),
      writers,
      [],
      false,
    );
  };
  const sets = all.flatMap(({ configure, read, keys }) => [
    configure,
    read,
    ...[...keys.values()].flatMap((one) => [one.read, one.write]),
  ]);
  const isQueueName = (pattern: string): boolean => !pattern.startsWith(queueNamed('amq.')) || pattern.endsWith('>');
  const patterns = [
    ...declared,
    ...sets.flatMap((set) => set.patterns).filter(isQueueName),
    ...exchanges.all.map(({ prefix }) => `${prefix}>`),
    allQueues,
  ];
  const admitted = [...users.values()].filter((user) => byUser.has(user.name) || seesAllHosts(user));
  for (const user of definitions.users) {
    if (!byUser.has(user.name) && admitted.some(({ name }) => name === user.name))
      user.report([
        'todo',
        'Where it has no permissions, it is a user for the admin port. Unlike at RabbitMQ, it can also connect by STOMP, but neither send nor read.',
      ]);
  }
  return {
    users: admitted,
    permissions: toFirstMatch(patterns, (pattern) =>
      isNamedQueue(pattern) ? ofQueue(pattern) : ofTopic(pattern, exchanges.ofTopic(pattern)),
    ).map((entry) => ({ ...entry, match: withPlaceholder(entry.match) })),
    anonymous: anonymous !== null && byUser.has(anonymous),
  };
}
