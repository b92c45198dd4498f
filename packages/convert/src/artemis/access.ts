import { isNamedQueue } from '@lockstep/kernel';
import { ANONYMOUS_GROUP } from '@lockstep/security';

import { renameGroup } from '../activemq/access.ts';
import type { Bean } from '../activemq/beans.ts';
import { convertRealms, findLoginConfig, splitList } from '../activemq/logins.ts';
import type { Logins, Sources } from '../activemq/logins.ts';
import { isConvertibleName, toGrant } from '../converted-broker.ts';
import type { ConvertedAccess, Grant } from '../converted-broker.ts';
import { toFirstMatch } from '../patterns.ts';
import type { Verdict } from '../report.ts';
import type { Addresses, MatchedSetting } from './addresses.ts';

export const CLOSED = 'Until then, nobody may read or write.';

export const PERMISSION_TYPES: readonly string[] = [
  ...['send', 'consume', 'browse', 'manage', 'view', 'edit'],
  ...['Address', 'DurableQueue', 'NonDurableQueue'].flatMap((what) => [`create${what}`, `delete${what}`]),
];

function convertLogins(core: Bean, bootstrap: Bean | null, sources: Sources): Logins {
  const none = { users: [], anonymousGroup: null };
  const [manager] = bootstrap?.find('security-manager') ?? [];
  if (manager !== undefined) {
    manager.reportAll(['todo', 'Its users are not in these files. Add them with `lockstep users add`.']);
    return none;
  }
  const config = findLoginConfig(sources);
  if (config === undefined) {
    const text = 'login.config is missing, so no user is converted. Convert again with it and the files that it names.';
    sources.report.add(core.place, '', ['todo', text]);
    return none;
  }
  const [jaas] = bootstrap?.find('jaas-security') ?? [];
  const domain = jaas?.get('domain') ?? 'activemq';
  const realms = [domain, ...splitList(jaas?.get('certificate-domain'))];
  const { verdict, ...logins } = convertRealms(config, realms, domain, sources);
  if (jaas === undefined) sources.report.add(core.place, '', verdict);
  else jaas.report(verdict);
  return logins;
}

/** Returns a function that lists the groups with a permission of Artemis. */
function groupLister(
  core: Bean,
  logins: Logins,
): (setting: MatchedSetting | undefined, type: string) => readonly string[] {
  const mappings = core.find('role-mapping');
  for (const bean of mappings) bean.report(['converted', 'The group `from` gets the permissions of the groups `to`.']);
  const withMapped = (role: string): readonly string[] => [
    role,
    ...mappings.filter((bean) => splitList(bean.get('to')).includes(role)).map((bean) => bean.get('from') ?? ''),
  ];
  const rolesWith = (setting: Bean, type: string): readonly string[] => {
    const permissions = setting.find('permission').filter((bean) => bean.get('type') === type);
    const roles = new Set(permissions.flatMap((bean) => splitList(bean.certain('roles')).flatMap(withMapped)));
    // The `role` elements come from broker properties, which Artemis applies after the mappings.
    for (const role of setting.find('role')) {
      if (role.flag(type) === true) roles.add(role.get('name') ?? '');
      else if (role.flag(type) === false) roles.delete(role.get('name') ?? '');
    }
    return [...roles];
  };
  return (setting, type) =>
    (setting === undefined ? [] : rolesWith(setting.bean, type))
      // For Artemis, `*` is an ordinary name of a role. For Lockstep, it would mean every user.
      .filter((role) => role !== '*')
      .flatMap((role) => [renameGroup(role, logins), ...(role === logins.anonymousGroup ? [ANONYMOUS_GROUP] : [])])
      .filter(isConvertibleName);
}

function describeSetting({ patterns }: MatchedSetting, groups: (type: string) => readonly string[]): Verdict {
  const differences: string[] = [];
  const note = (type: string, needed: string, text: string): void => {
    const lacking = groups(type).filter((group) => !groups(needed).includes(group));
    if (lacking.length > 0) differences.push(`${lacking.join(', ')}: ${text}`);
  };
  note('browse', 'consume', 'browsing needs `read`, which also consumes, so it is refused.');
  note('consume', 'browse', '`read` also allows browsing.');
  note(
    'consume',
    'createNonDurableQueue',
    'topics are refused, also durable subscriptions and declared queues. Add `read` if they are needed.',
  );
  note('consume', 'createDurableQueue', '`read` for a topic also allows durable subscriptions.');
  note('send', 'createAddress', 'every topic exists, so `write` applies to all that match.');
  const text = `\`permissions\` for ${patterns.join(', ')}.`;
  return differences.length === 0 ? ['converted', text] : ['todo', [text, ...differences].join('\n')];
}

/**
 * Converts users and security settings; null if the broker admits everybody.
 * - `creation.createsQueues`: whether the address settings let clients create the queues of a pattern.
 * - `creation.patterns`: the patterns of the address settings, between which that answer can differ.
 * - `isComplete`: false if a part of the configuration is unknown. That part may restrict access, or enable security.
 */
export function convertArtemisAccess(
  {
    core,
    bootstrap,
    isComplete,
  }: { readonly core: Bean; readonly bootstrap: Bean | null; readonly isComplete: boolean },
  addresses: Addresses,
  creation: { readonly patterns: readonly string[]; readonly createsQueues: (pattern: string) => boolean },
  sources: Sources,
): ConvertedAccess | null {
  const includes = core.find('include');
  // An included file cannot override `security-enabled`.
  const isOpen = core.flag('security-enabled') === false && isComplete;
  const risk = isOpen ? '' : ` It may restrict access. ${CLOSED}`;
  for (const bean of includes)
    bean.reportAll(['todo', `Convert again with this file, or copy its elements here.${risk}`]);
  if (isOpen) {
    for (const bean of [...core.find('security-settings'), ...(bootstrap?.find('jaas-security') ?? [])])
      bean.reportAll(['unneeded', 'Security is not enabled.']);
    return null;
  }
  const logins = convertLogins(core, bootstrap, sources);
  const groupsOf = groupLister(core, logins);
  const settings = addresses.settings(core, 'security-setting');
  // In Artemis, only the most specific setting applies. A setting that the converter does not know may therefore deny
  // what the other settings allow.
  const unknown = [
    ...settings.filter(({ patterns }) => patterns.length === 0).map(({ bean }) => bean),
    ...core.find('security-settings').flatMap((list) => list.find('security-setting-plugin')),
  ];
  for (const bean of unknown)
    bean.reportAll([
      'todo',
      `It cannot be converted, and may restrict access. Write all rules as \`permissions\`. ${CLOSED}`,
    ]);
  for (const setting of settings.filter(({ patterns }) => patterns.length > 0))
    setting.bean.reportAll(describeSetting(setting, (type) => groupsOf(setting, type)));

  const decide = (pattern: string): Grant => {
    const [setting] = addresses.matching(settings, pattern);
    const withAll = (first: string, ...others: readonly string[]): readonly string[] =>
      groupsOf(setting, first).filter((group) => others.every((type) => groupsOf(setting, type).includes(group)));
    if (!isNamedQueue(pattern)) return toGrant(withAll('consume', 'createNonDurableQueue'), withAll('send'), [], false);
    const creators = creation.createsQueues(pattern) ? withAll('createDurableQueue', 'createAddress') : [];
    const grant = toGrant(withAll('consume'), withAll('send'), creators, !addresses.isDeclared(pattern));
    return { ...grant, admin: withAll('manage', 'consume', 'send', 'deleteDurableQueue') };
  };
  const patterns = [...addresses.queues, ...settings.flatMap((one) => one.patterns), ...creation.patterns];
  return {
    users: logins.users.map((user) => {
      return { ...user, groups: user.groups.map((group) => renameGroup(group, logins)).filter(isConvertibleName) };
    }),
    permissions: unknown.length + includes.length > 0 || !isComplete ? [] : toFirstMatch(patterns, decide),
    anonymous: logins.anonymousGroup !== null,
  };
}
