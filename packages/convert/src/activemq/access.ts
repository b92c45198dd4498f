import {
  advisoryTopicName,
  allVirtualTopics,
  isAdvisoryTopic,
  isNamedQueue,
  virtualTopicQueueName,
} from '@lockstep/kernel';
import { ANONYMOUS_GROUP } from '@lockstep/security';

import { ADMIN_GROUP, hasGroup, isConvertibleName, toGrant, WATCH_GROUP } from '../converted-broker.ts';
import type { ConvertedAccess, ConvertedBroker } from '../converted-broker.ts';
import { covers, toFirstMatch } from '../patterns.ts';
import type { Report } from '../report.ts';
import type { Bean } from './beans.ts';
import { ALL_DESTINATIONS, patternsOf } from './destinations.ts';
import { convertLogins, splitList } from './logins.ts';
import type { Logins, Sources } from './logins.ts';

const AUTHENTICATION = /^(?:simple|jaas|jaasDual|jaasCertificate)AuthenticationPlugin$/;
/** ActiveMQ's plugins that decide nothing about access. */
const HARMLESS =
  /^(?:\w+BrokerPlugin|redeliveryPlugin|runtimeConfigurationPlugin|\w+DotFilePlugin|\w+TraceBroker\w*|traceBrokerPathPlugin|destinationPathSeparatorBroker)$/;
const CLOSED = 'Until then, nobody may read or write.';

interface AuthorizationEntry {
  readonly patterns: readonly string[];
  readonly read: readonly string[];
  readonly write: readonly string[];
  readonly admin: readonly string[];
}

/** Renames a group whose name is reserved in Lockstep, so that its members do not gain the rights of that name. */
export function renameGroup(group: string, { anonymousGroup }: Logins): string {
  const isReserved =
    [ADMIN_GROUP, WATCH_GROUP].includes(group) || (group === ANONYMOUS_GROUP && anonymousGroup !== group);
  return isReserved ? `activemq-${group}` : group;
}

function readGroups(bean: Bean, attribute: string, map: Bean, logins: Logins): readonly string[] {
  const groupClass = bean.get('groupClass') ?? map.get('groupClass') ?? 'org.apache.activemq.jaas.GroupPrincipal';
  const namesUsers = groupClass === 'org.apache.activemq.jaas.UserPrincipal';
  return splitList(bean.get(attribute))
    .flatMap((group) => {
      if (namesUsers && group !== '*') return [`user:${group}`];
      return [renameGroup(group, logins), ...(group === logins.anonymousGroup ? [ANONYMOUS_GROUP] : [])];
    })
    .filter(isConvertibleName);
}

function readEntry(bean: Bean, map: Bean, logins: Logins): AuthorizationEntry {
  const patterns = bean.parent?.name === 'defaultEntry' ? ALL_DESTINATIONS : patternsOf(bean);
  const groupsOf = (attribute: string): readonly string[] => readGroups(bean, attribute, map, logins);
  const entry = { patterns, read: groupsOf('read'), write: groupsOf('write'), admin: groupsOf('admin') };
  if (patterns.length === 0)
    bean.reportAll(['todo', 'It names no valid queue or topic. Add an entry to `permissions` if it is needed.']);
  else if (bean.children.length > 0) bean.reportAll(['converted', `\`permissions\` for ${patterns.join(', ')}.`]);
  else bean.report(['converted', `\`permissions\` for ${patterns.join(', ')}.`]);
  return entry;
}

/** Names the cases in which Lockstep cannot decide as ActiveMQ does. */
function findDifferences(
  entries: readonly AuthorizationEntry[],
  permissions: ConvertedAccess['permissions'],
): readonly string[] {
  const differences: string[] = [];
  const limited = permissions.filter(({ create }) => create !== undefined).map(({ match }) => match);
  if (limited.length > 0) {
    differences.push(
      `Some groups may use queues but not create them: ${limited.join(', ')}. Lockstep removes a queue that is empty and unused for long, so remove \`create\` where no other client creates it again.`,
    );
  }
  const creatorsOf = (pattern: string): readonly string[] =>
    entries.filter(({ patterns }) => patterns.some((one) => covers(one, pattern))).flatMap(({ admin }) => admin);
  const uncreated = entries.flatMap(({ patterns, read, write }) =>
    patterns.filter(
      (one) => !isNamedQueue(one) && [...read, ...write].some((group) => !hasGroup(creatorsOf(one), group)),
    ),
  );
  if (uncreated.length > 0) {
    differences.push(
      `Some groups may use topics but not create them: ${[...new Set(uncreated)].join(', ')}. ActiveMQ refuses them until the topic exists. Here every topic exists: check that they may use all of them.`,
    );
  }
  if (entries.some(({ patterns }) => patterns.some((one) => !ALL_DESTINATIONS.includes(one)))) {
    differences.push(
      'A subscription with wildcards needs `read` for all that it matches. ActiveMQ accepts some wider ones, such as a.* with `read` for a.b: narrow them.',
    );
  }
  return differences;
}

/**
 * Lockstep treats every queue `Consumer.NAME.VirtualTopic.X` as the queue of a virtual topic. Adds a to-do if ActiveMQ
 * does not fill all of these queues in that way, for example because the file has its own `destinationInterceptors`.
 */
export function reportVirtualQueues(source: Bean, { destinations }: ConvertedBroker, report: Report): void {
  const all = virtualTopicQueueName('*', allVirtualTopics);
  if (destinations.find(({ match }) => covers(match, all))?.['collectVirtualTopic'] === true) return;
  report.add(source.place, '', [
    'todo',
    `Not all of ${allVirtualTopics} are plain virtual topics in this file. Here each queue ${all} collects its topic from its first consumer on. Without \`collectVirtualTopic\` in its policy, consumers also need \`read\` for the topic. Rename plain queues that have such a name.`,
  ]);
}

/**
 * At ActiveMQ, a reply to a temporary destination needs no other permission. Lockstep asks for `write` for at least one
 * destination. Returns an entry that gives this to the groups that lack it, for a topic to which no client can send.
 */
function permitReplies(
  map: Bean,
  logins: Logins,
  permissions: ConvertedAccess['permissions'],
): ConvertedAccess['permissions'] {
  const [temporary] = map.find('tempDestinationAuthorizationEntry').filter(({ attributes }) => attributes.size > 0);
  const repliers = temporary === undefined ? ['*'] : readGroups(temporary, 'write', map, logins);
  const writers = permissions.flatMap(({ write = [] }) => write);
  const readers = permissions.flatMap(({ match, read = [] }) => (isAdvisoryTopic(match) ? [] : read));
  const candidates = readers.includes('*') ? repliers : readers.filter((group) => hasGroup(repliers, group));
  const write = [...new Set(candidates)].filter((group) => !hasGroup(writers, group)).sort();
  if (write.length === 0) return [];
  const match = advisoryTopicName('Reply');
  map.report([
    'converted',
    `A reply to a temporary destination needs \`write\` for any destination. The entry for ${match} gives that to ${write.join(', ')}, and opens nothing else.`,
  ]);
  const read = permissions.find((entry) => covers(entry.match, match))?.read;
  return [{ match, ...(read && { read }), write }];
}

function convertAuthorization(
  plugin: Bean,
  logins: Logins,
  declared: readonly string[],
): ConvertedAccess['permissions'] {
  const [map] = plugin.find('authorizationMap');
  if (map === undefined) {
    plugin.reportAll(['todo', `These permissions are not in the file. Write them as \`permissions\`. ${CLOSED}`]);
    return [];
  }
  const entries = map.find('authorizationEntry').map((bean) => readEntry(bean, map, logins));
  // The entry stands in an element of the same name.
  const [temporary] = map.find('tempDestinationAuthorizationEntry');
  temporary?.reportAll([
    'todo',
    'Every user may create temporary destinations, and only their own connection reads them. Every user who may write somewhere may reply to one. Check that this is acceptable.',
  ]);
  const permissions = toFirstMatch([...declared, ...entries.flatMap(({ patterns }) => patterns)], (pattern) => {
    const matching = entries.filter(({ patterns }) => patterns.some((one) => covers(one, pattern)));
    const all = (key: 'read' | 'write' | 'admin'): readonly string[] => matching.flatMap((entry) => entry[key]);
    return toGrant(all('read'), all('write'), all('admin'), isNamedQueue(pattern) && !declared.includes(pattern));
  });
  const text =
    "ActiveMQ adds up all entries that match, and Lockstep takes the first. So each entry of `permissions` has the groups of all that match it, and overlaps have entries of their own. ActiveMQ's `admin` is `create` for queues, and also `admin` for groups that may read and write. Topics need no creation.";
  map.report(['converted', text]);
  for (const difference of findDifferences(entries, permissions)) plugin.report(['todo', difference]);
  return [...permitReplies(map, logins, permissions), ...permissions];
}

/**
 * Converts users and permissions; null if the broker admits everybody. What cannot be converted stays closed.
 * `declared`: the queues that exist from the start.
 */
export function convertActiveMqAccess(
  broker: Bean,
  declared: readonly string[],
  sources: Sources,
): ConvertedAccess | null {
  const plugins = broker.children.filter(({ name }) => name === 'plugins').flatMap(({ children }) => children);
  const authentications = plugins.filter(({ name }) => AUTHENTICATION.test(name));
  const authorizations = plugins.filter(({ name }) => name === 'authorizationPlugin');
  const unknown = plugins.filter(
    (plugin) => !HARMLESS.test(plugin.name) && ![...authentications, ...authorizations].includes(plugin),
  );
  const policies = broker.find('messageAuthorizationPolicy');
  const hasHiddenPlugins = broker.attributes.has('plugins') || broker.attributes.has('messageAuthorizationPolicy');
  if (authentications.length + authorizations.length + unknown.length + policies.length === 0 && !hasHiddenPlugins)
    return null;

  // If the file has several authentication plugins, ActiveMQ asks the last one first, and the others accept its result.
  const authentication = authentications.pop();
  for (const plugin of authentications) plugin.reportAll(['unneeded', 'A later plugin decides the logins.']);
  const logins =
    authentication === undefined ? { users: [], anonymousGroup: null } : convertLogins(authentication, sources);
  const [authorization, ...further] = authorizations;
  const converted =
    authorization === undefined
      ? ALL_DESTINATIONS.map((match) => ({ match, read: ['*'], write: ['*'] }))
      : convertAuthorization(authorization, logins, declared);

  const mayRestrict = (plugin: Bean): boolean =>
    /auth|secur|shiro|acl|access|permi|filter|^ref$/i.test(plugin.get('class')?.split('.').at(-1) ?? plugin.name);
  const restricting = [...further, ...policies, ...unknown.filter(mayRestrict)];
  for (const plugin of restricting)
    plugin.reportAll([
      'todo',
      `Lockstep runs no plugins, and this one may restrict access. Write its rules as \`users\` and \`permissions\`. ${CLOSED}`,
    ]);
  for (const plugin of unknown.filter((one) => !mayRestrict(one)))
    plugin.reportAll(['todo', 'Lockstep runs no plugins. Check what this one does, and whether it restricts access.']);
  if (hasHiddenPlugins)
    broker.report(
      [
        'todo',
        `It is not in this file, and may restrict access. Write its rules as \`users\` and \`permissions\`. ${CLOSED}`,
      ],
      'plugins',
      'messageAuthorizationPolicy',
    );
  if (authentication === undefined) {
    sources.report.add(broker.place, '', [
      'todo',
      'The file has plugins but names no users, so only the administrator can log in. Add users with `lockstep users add`, or `anonymous: true` to the listeners.',
    ]);
  }
  const permissions = restricting.length > 0 || hasHiddenPlugins ? [] : converted;
  const named = new Set(permissions.flatMap((entry) => Object.values(entry).flat()));
  const users = logins.users.map((user) => {
    const groups = user.groups.map((group) => renameGroup(group, logins)).filter(isConvertibleName);
    return { ...user, groups: named.has(`user:${user.name}`) ? [...groups, `user:${user.name}`] : groups };
  });
  return { users, permissions, anonymous: logins.anonymousGroup !== null };
}
