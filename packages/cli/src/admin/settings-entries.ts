import type { ListedHost, UserView } from '@lockstep/api';
import { appliesToHost, defaultHost, escapeControls } from '@lockstep/kernel';
import { configJsonSchema, entriesOf, entryKeys, formatValue, getIn, passwordOf } from '@lockstep/config';
import type { EntryEdit, EntrySection } from '@lockstep/config';
import { formatList } from '@lockstep/node';
import { CommandError, exitCodes, jsonText, printError, printText, textTable } from '@lockstep/platform/program';
import { hashUnlessSame } from '@lockstep/security';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import { readPassword } from '../passwd.ts';
import { askOnTerminal, confirmLosses, mayAsk, readNumberFlag, readSettings, requestChange } from './settings.ts';
import type { SettingsFlags } from './settings.ts';

const entriesPath = '/api/v1/settings/entries';

type Edit = Omit<EntryEdit, 'section'> & {
  readonly section: EntrySection | 'hosts';
  readonly aliases?: readonly string[];
};

/**
 * Sends the change of one entry. On a terminal, it first asks the user if the change would take something away, or
 * refuse values of `host` that clients have sent. In a script, it asks nothing.
 */
async function edit(change: Edit, flags: SettingsFlags): Promise<void> {
  const addsNames = change.action === 'add' && (change.section === 'virtualHosts' || change.section === 'hosts');
  let aliases = change.aliases ?? [];
  if (flags.keepAliases === true || (addsNames && mayAsk(flags))) {
    const { effect } = await requestChange(entriesPath, change, flags, { dryRun: true });
    const sent = effect.aliases;
    if (sent.length > 0 && (flags.keepAliases === true || (await offerAliases(sent)))) aliases = [...aliases, ...sent];
  }
  await confirmLosses(entriesPath, { ...change, aliases: aliases.length > 0 ? aliases : undefined }, flags);
}

async function offerAliases(sent: readonly string[]): Promise<boolean> {
  const values = escapeControls(formatList(sent.map((value) => `host:${value}`)));
  printError(`clients have connected with ${values}, and would be refused`);
  const answer = await askOnTerminal('keep these values as aliases of the default host? [Y/n] ');
  if (answer === null) throw new CommandError(exitCodes.failed, 'nothing was changed');
  return !/^no?$/i.test(answer.trim());
}

export async function listAliases(flags: SettingsFlags): Promise<void> {
  const { document, localKeys } = await readSettings(flags);
  const aliases = ((document['hosts'] ?? []) as readonly unknown[]).map(String);
  const hint = localKeys.includes('hosts')
    ? "; those in the node's file apply, and `lockstep settings adopt` copies them"
    : '';
  if (flags.json === true) return printText(jsonText(aliases));
  printText(
    aliases.length > 0 ? aliases.map(escapeControls).join('\n') : `the settings of the broker have no aliases${hint}`,
  );
}

export function changeAliases(
  action: 'add' | 'remove',
  [name, ...aliases]: readonly string[],
  flags: SettingsFlags,
): Promise<void> {
  return edit({ section: 'hosts', name: name!, action, values: {}, aliases }, flags);
}

export async function listUsers(flags: SettingsFlags): Promise<void> {
  const { localUsers } = await readSettings(flags);
  const users = (await askAdmin(adminUrlOf(flags), 'GET', '/api/v1/users')) as readonly UserView[];
  const listed = users.map((user) => ({ ...user, isLocal: localUsers.includes(user.name) }));
  if (flags.json === true) return printText(jsonText(listed));
  const showsLevel = users.some(
    ({ name, level, permissions }) => level !== name && permissions.some(({ match }) => match.includes(level)),
  );
  const rows = listed.map(({ name, level, groups, hasPassword, link, isLocal }) => {
    return [
      name,
      groups.join(', '),
      hasPassword ? 'password' : 'certificate',
      link ? 'yes' : '',
      isLocal ? 'this node' : 'broker',
      ...(showsLevel ? [level] : []),
    ];
  });
  const table = textTable(['user', 'groups', 'login', 'link', 'defined by', ...(showsLevel ? ['{user}'] : [])], rows);
  printText(rows.length === 0 ? 'no users: every login is accepted' : table);
}

export async function changeUser(command: 'add' | 'passwd' | 'set', name: string, flags: SettingsFlags): Promise<void> {
  const { group, link, password } = flags;
  if (command === 'set' && group === undefined && link === undefined)
    throw new CommandError(exitCodes.usage, 'name what to change: --group, --link or --no-link');
  // Only the hash is sent to the broker, so the password stays on this machine.
  const readHash = async (): Promise<string> => {
    const given = await readPassword(password === false ? undefined : password);
    return hashUnlessSame(given, command === 'add' ? null : passwordOf((await readSettings(flags)).document, name));
  };
  const values = {
    ...(command === 'set' || password === false ? {} : { password: await readHash() }),
    ...(group === undefined ? {} : { groups: group }),
    ...(link === undefined ? {} : { link: link || null }),
  };
  await edit({ section: 'users', name, action: command === 'add' ? 'add' : 'change', values }, flags);
}

export async function listEntries(section: EntrySection, flags: SettingsFlags): Promise<void> {
  const { document, localKeys } = await readSettings(flags);
  const { host } = flags;
  const all = entriesOf(document, section);
  const entries = all.filter(
    (entry) => host === undefined || appliesToHost({ host: formatValue(entry['host'] ?? defaultHost) }, host),
  );
  if (flags.json === true) return printText(jsonText(entries));
  const rows = entries.map((entry) => {
    const { [entryKeys[section]]: name, ...values } = entry;
    const pairs = Object.entries(values).map(([key, value]) => {
      return `${key}=${Array.isArray(value) ? value.join(',') : formatValue(value)}`;
    });
    return [String(all.indexOf(entry) + 1), String(name), pairs.join(' ')];
  });
  if (rows.length > 0) return printText(textTable(['position', entryKeys[section], 'values'], rows));
  const isLocal = localKeys.includes(section) && !Object.hasOwn(document, section);
  const hint = isLocal ? "; those in the node's file apply, and `lockstep settings adopt` copies them" : '';
  printText(`the settings of the broker have no ${section === 'destinations' ? 'policies' : section}${hint}`);
}

export async function listHosts(flags: SettingsFlags): Promise<void> {
  const hosts = (await askAdmin(adminUrlOf(flags), 'GET', '/api/v1/hosts')) as readonly ListedHost[];
  if (flags.json === true) return printText(jsonText(hosts));
  const withLimit = (used: number, max: number): string => (max === 0 ? String(used) : `${used} of ${max}`);
  const rows = hosts.map(({ name, messages, bytes, maxBytes, connections, maxConnections }) => {
    return [name, String(messages), withLimit(bytes, maxBytes), withLimit(connections, maxConnections)];
  });
  printText(textTable(['host', 'messages', 'bytes', 'connections at this node'], rows));
}

export async function setEntry(
  section: EntrySection,
  name: string,
  pairs: readonly string[],
  flags: SettingsFlags,
  action: 'add' | 'change' | 'set' = 'set',
): Promise<void> {
  const keys = getIn(configJsonSchema(), ['properties', section, 'items', 'properties']);
  const values = pairs.map((pair): [string, unknown] => {
    const [, key, text] = /^([^=]+)=(.*)$/s.exec(pair) ?? [];
    if (key === undefined || text === undefined)
      throw new CommandError(exitCodes.usage, `'${pair}' must be KEY=VALUE; put a pattern with > or * in quotes`);
    return [key, parseValue(text, getIn(keys, [key, 'type']))];
  });
  const position = flags.position === undefined ? undefined : readNumberFlag('--position', flags.position, 1) - 1;
  await edit({ section, name, action, values: Object.fromEntries(values), position }, flags);
}

/** Returns the value that a file would have for the text. `type`: that of the key in the JSON Schema. */
function parseValue(text: string, type: unknown): unknown {
  if (type === 'string') return text;
  if (type === 'array') {
    const items = text.replace(/^\[(.*)\]$/s, '$1').split(',');
    return items.map((item) => item.trim()).filter((item) => item !== '');
  }
  if (text === 'true' || text === 'false') return text === 'true';
  return /^\d/.test(text) && String(Number(text)) === text ? Number(text) : text;
}

export function unsetKeys(
  section: EntrySection,
  name: string,
  keys: readonly string[],
  flags: SettingsFlags,
): Promise<void> {
  return edit({ section, name, action: 'change', values: Object.fromEntries(keys.map((key) => [key, null])) }, flags);
}

export function removeEntry(section: EntrySection, name: string, flags: SettingsFlags): Promise<void> {
  return edit({ section, name, action: 'remove', values: {} }, flags);
}
