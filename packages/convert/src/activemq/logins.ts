import { parseLines } from 'dot-properties';
import type { Pair } from 'dot-properties';

import { ARTEMIS_HASH_PREFIX, parsePasswordHash } from '@lockstep/security';

import { isConvertibleName } from '../converted-broker.ts';
import type { User } from '../converted-broker.ts';
import { isPlaceholder } from '../input-files.ts';
import type { InputFile, InputFiles } from '../input-files.ts';
import { formatKeys, HIDDEN, SECRET_NAME } from '../report.ts';
import type { Report, Verdict } from '../report.ts';
import type { Bean } from './beans.ts';

/** The result of an authentication plugin, with ActiveMQ's names of groups. */
export interface Logins {
  readonly users: readonly User[];
  /** The group of clients without a login; null if they are refused. */
  readonly anonymousGroup: string | null;
}

export interface Sources {
  readonly xml: InputFile;
  readonly files: InputFiles;
  readonly report: Report;
}

export interface Property {
  readonly place: string;
  readonly key: string;
  readonly value: string;
}

/** Returns the properties of a file. Of those with the same key, the last one counts. */
export function readProperties({ name, text }: InputFile): readonly Property[] {
  const pairs = parseLines(text, true).filter((node): node is Required<Pair> => node.type === 'PAIR');
  let [line, counted] = [1, 0];
  const placed = pairs.map(({ key, value, range: [start] }) => {
    for (; counted < start; counted++) if (text[counted] === '\n') line++;
    return [key, { place: `${name}:${line}`, key, value }] as const;
  });
  return [...new Map(placed).values()];
}

export function splitList(text: string | undefined): readonly string[] {
  return (text ?? '')
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/** Adds a user. `password`: undefined if the files do not tell it. */
function addUser(
  users: Map<string, User>,
  name: string,
  password: string | undefined,
  groups: readonly string[],
): Verdict {
  if (!isConvertibleName(name) || isPlaceholder(name))
    return ['todo', 'The name is unknown or not allowed. Add the user with `lockstep users add`.'];
  const hash = password?.trim().replace(/^ENC\((.*)\)$/, (_all, inner: string) => ARTEMIS_HASH_PREFIX + inner);
  if (hash?.startsWith(ARTEMIS_HASH_PREFIX) === true && parsePasswordHash(hash) !== undefined) {
    users.set(name, { name, groups, hash });
    return [
      'converted',
      `The user ${name} with ${formatKeys({ groups })} and Artemis' hash, which is valid until the password is changed.`,
    ];
  }
  const isKnown = password !== undefined && password !== '' && !isPlaceholder(password);
  users.set(name, { name, groups, plainPassword: isKnown ? password : undefined });
  const text = `The user ${name} with ${formatKeys({ groups })}`;
  if (isKnown) return ['converted', `${text} and a hash of the password.`];
  return [
    'todo',
    `${text} cannot log in yet, because the password is empty, encrypted or a placeholder. Set it with \`lockstep users passwd ${name}\`.`,
  ];
}

function convertSimple(plugin: Bean): Logins {
  const users = new Map<string, User>();
  for (const bean of plugin.find('authenticationUser')) {
    bean.reportAll(
      addUser(users, bean.get('username') ?? '', bean.certain('password'), splitList(bean.certain('groups'))),
    );
  }
  const isAnonymous = plugin.flag('anonymousAccessAllowed') === true;
  const text = isAnonymous
    ? '`anonymous: true` of the listeners. Clients without a login are in the group `anonymous`.'
    : 'Clients need a login.';
  plugin.report(['converted', text]);
  return {
    users: [...users.values()],
    anonymousGroup: isAnonymous ? (plugin.get('anonymousGroup') ?? 'anonymous') : null,
  };
}

interface LoginModule {
  readonly place: string;
  readonly realm: string;
  /** The class without its package. */
  readonly name: string;
  readonly flag: string;
  /** The module's options. Each key is the last two parts of the option's name, such as `properties.user`. */
  readonly options: ReadonlyMap<string, string>;
  /** As it is written, without secrets. */
  readonly setting: string;
}

/** Reads JAAS's `login.config`: `REALM { CLASS FLAG NAME=VALUE …; … };` */
function readLoginConfig({ name: fileName, text }: InputFile): readonly LoginModule[] {
  const modules: LoginModule[] = [];
  let [realm, line, firstLine] = ['', 1, 1];
  let words: string[] = [];
  for (const [token] of text.matchAll(
    /\/\*.*?(?:\*\/|$)|\/\/[^\n]*|"(?:[^"\\\n]|\\.)*"|\n|[{};]|(?:\$\{[^}\s]*\}|[^\s{};="])+/gs,
  )) {
    line += token.split('\n').length - 1;
    if (/^(?:\n|\/[*/])/.test(token)) continue;
    if (!/^[{};]$/.test(token)) {
      if (words.length === 0) firstLine = line;
      words.push(token.replace(/^"|"$/g, ''));
      continue;
    }
    const [className, flag, ...rest] = words;
    if (token === '{') realm = words.at(-1) ?? '';
    else if (className !== undefined && flag !== undefined) {
      const pairs = rest.flatMap((key, i) => (i % 2 === 0 ? [[key, rest[i + 1] ?? ''] as const] : []));
      const shown = pairs.map(([key, value]) => ` ${key}=${SECRET_NAME.test(key) ? HIDDEN : value}`).join('');
      const options = new Map(pairs.map(([key, value]) => [key.split('.').slice(-2).join('.'), value]));
      const name = className.replace(/^org\.apache\.activemq\.(?:artemis\.spi\.core\.security\.)?jaas\./, '');
      modules.push({
        place: `${fileName}:${firstLine}`,
        realm,
        name,
        flag: flag.toLowerCase(),
        options,
        setting: `${realm}: ${className} ${flag}${shown}`,
      });
    }
    words = [];
  }
  return modules;
}

/** Whether a client that this module accepts is admitted, whatever the others say. */
function admitsAlone(module: LoginModule, realm: readonly LoginModule[]): boolean {
  const asked = module.flag === 'sufficient' ? realm.slice(0, realm.indexOf(module)) : realm;
  return !asked.some(
    (other) => other !== module && other.flag.startsWith('requi') && !other.name.endsWith('AuditLoginModule'),
  );
}

/** Converts the files of a `PropertiesLoginModule`, or of a `TextFileCertificateLoginModule`. */
function convertUserFiles(
  { options, name }: Pick<LoginModule, 'options' | 'name'>,
  users: Map<string, User>,
  { xml, files, report }: Sources,
): Verdict {
  const kind = name === 'PropertiesLoginModule' ? 'properties' : 'textfiledn';
  const names = [
    options.get(`${kind}.user`) ?? 'users.properties',
    options.get(`${kind}.group`) ?? options.get(`${kind}.role`) ?? 'groups.properties',
  ];
  const [userFile, groupFile] = names.map((one) => files.find(one, xml));
  const groups = (groupFile === undefined ? [] : readProperties(groupFile)).map((one) => ({
    ...one,
    members: splitList(one.value),
  }));
  for (const { place, key, value } of groups)
    report.add(place, `${key}=${value}`, ['converted', `The group ${key} in \`groups\` of these users.`]);
  for (const { place, key, value } of userFile === undefined ? [] : readProperties(userFile)) {
    const userGroups = groups.filter(({ members }) => members.includes(key)).map((group) => group.key);
    if (kind === 'properties') {
      const isRepeated = users.has(key);
      report.add(
        place,
        `${key}=${HIDDEN}`,
        isRepeated
          ? ['todo', 'An earlier login module has this user. Merge the two by hand.']
          : addUser(users, key, value, userGroups),
      );
      continue;
    }
    const commonName = /(?:^|,)\s*CN=([^,\\]+)(?:,|$)/i.exec(value)?.[1]?.trim() ?? 'COMMON-NAME';
    const entry = `{ name: ${commonName}, groups: [${userGroups.join(', ')}] }`;
    const text = `Lockstep compares only the common name of a certificate. If \`tls.ca\` signs no other with this one, add \`${entry}\` to \`users\`.`;
    // The value is shown only if it looks like the subject of a certificate, because the file may contain passwords
    // instead.
    report.add(place, `${key}=${/\b(?:CN|OU?)=/i.test(value) ? value : HIDDEN}`, ['todo', text]);
  }
  const missing = names.filter((_, i) => [userFile, groupFile][i] === undefined);
  if (missing.length > 0)
    return ['todo', `Convert again with ${missing.join(' and ')}. Until then, its users or groups are missing.`];
  return ['converted', `See the lines of ${names.join(' and ')}.`];
}

export function findLoginConfig({ xml, files }: Sources): InputFile | undefined {
  const [given] = files.take(({ text, name }) => /\.conf(?:ig)?$/.test(name) && text.includes('LoginModule'));
  return given ?? files.find('login.config', xml);
}

function convertJaas(plugin: Bean, sources: Sources): Logins {
  const { files } = sources;
  const users = new Map<string, User>();
  const config = findLoginConfig(sources);
  if (config === undefined) {
    // users.properties is used only if it is named on the command line. A file of that name that merely lies next to
    // activemq.xml may be ActiveMQ's unused example, with the password `admin`.
    const isGiven =
      plugin.name !== 'jaasCertificateAuthenticationPlugin' &&
      files.given.some(({ name }) => name === 'users.properties');
    if (isGiven) convertUserFiles({ name: 'PropertiesLoginModule', options: new Map() }, users, sources);
    const result = isGiven
      ? 'The users come from users.properties: check that ActiveMQ uses this file.'
      : 'No user is converted. Convert again with it and the files that it names.';
    plugin.report(['todo', `login.config is missing. ${result}`]);
    return { users: [...users.values()], anonymousGroup: null };
  }
  const realms = [plugin.get('configuration') ?? 'activemq-domain'];
  if (plugin.name === 'jaasDualAuthenticationPlugin')
    realms.push(plugin.get('sslConfiguration') ?? 'activemq-ssl-domain');
  const ofPasswords = plugin.name === 'jaasCertificateAuthenticationPlugin' ? null : realms[0]!;
  const { verdict, ...logins } = convertRealms(config, realms, ofPasswords, sources);
  plugin.report(verdict);
  return logins;
}

/** Converts the modules of these realms. `ofPasswords`: the realm for clients without a certificate. */
export function convertRealms(
  config: InputFile,
  realms: readonly string[],
  ofPasswords: string | null,
  sources: Sources,
): Logins & { readonly verdict: Verdict } {
  const users = new Map<string, User>();
  const modules = readLoginConfig(config);
  let anonymousGroup: string | null = null;
  const convert = (module: LoginModule): Verdict => {
    if (!realms.includes(module.realm)) return ['unneeded', 'The broker does not use this realm.'];
    if (module.name.endsWith('AuditLoginModule')) return ['unneeded', 'The audit trail records refused logins.'];
    if (/ldap/i.test(module.name))
      return [
        'todo',
        'The users of the directory cannot log in yet. Configure LDAP: see docs/operate/company-logins.md.',
      ];
    if (!/^(?:Properties|TextFileCertificate|Guest)LoginModule$/.test(module.name))
      return ['todo', 'Lockstep runs no login modules. Add these users with `lockstep users add`.'];
    if (
      !admitsAlone(
        module,
        modules.filter(({ realm }) => realm === module.realm),
      )
    )
      return [
        'todo',
        'Another module must accept its users, too, so they are not converted. Add those who may log in.',
      ];
    if (module.name === 'TextFileCertificateLoginModule') return convertUserFiles(module, users, sources);
    if (module.realm !== ofPasswords)
      return ['todo', 'It applies only to clients with a certificate. Add them as users.'];
    if (module.name === 'PropertiesLoginModule') return convertUserFiles(module, users, sources);
    anonymousGroup = module.options.get('guest.group') ?? module.options.get('guest.role') ?? 'guests';
    const text = '`anonymous: true` of the listeners. Clients without a login are in the group `anonymous`.';
    return module.options.get('credentialsInvalidate') === 'true'
      ? ['converted', text]
      : [
          'todo',
          `${text} The old broker also admits a wrong login as a guest, and Lockstep refuses it: remove such logins from the clients.`,
        ];
  };
  for (const module of modules) sources.report.add(module.place, module.setting, convert(module));
  const missing = realms.filter((realm) => !modules.some((module) => module.realm === realm));
  const verdict: Verdict =
    missing.length === 0
      ? ['converted', `See the lines of ${config.name}.`]
      : [
          'todo',
          `${config.name} has no realm ${missing.join(' or ')}, so its users are missing. Convert again with the right file.`,
        ];
  return { users: [...users.values()], anonymousGroup, verdict };
}

/** Converts an authentication plugin. */
export function convertLogins(plugin: Bean, sources: Sources): Logins {
  return plugin.name === 'simpleAuthenticationPlugin' ? convertSimple(plugin) : convertJaas(plugin, sources);
}
