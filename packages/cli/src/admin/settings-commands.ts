import type { Command } from 'commander';

import { addJsonCommand } from '../admin-options.ts';
import type * as entryCommands from './settings-entries.ts';
import type * as documentCommands from './settings.ts';

type Commands = typeof documentCommands & typeof entryCommands;
type SettingsFlags = documentCommands.SettingsFlags;

/** Sets the action of a command. `run` gets the arguments, and the options of the command and its parents. */
function act(command: Command, run: (commands: Commands, flags: SettingsFlags, args: string[]) => Promise<void>): void {
  command.action(async () => {
    const commands = { ...(await import('./settings.ts')), ...(await import('./settings-entries.ts')) };
    await run(commands, command.optsWithGlobals<SettingsFlags>(), command.args);
  });
}

function addChange(group: Command, usage: string, description: string): Command {
  return group
    .command(usage)
    .description(description)
    .option('--base-revision <n>', 'refuse the change unless this is still the latest revision')
    .option('--dry-run', 'show the differences and their effect, and change nothing')
    .option('--yes', 'do not ask');
}

const allowOpen = [
  '--allow-open',
  'allow a change that removes the last user, all permissions or all settings',
] as const;
const force = ['--force', 'allow a change that removes a virtual host with its messages'] as const;
const keepAliases = [
  '--keep-aliases',
  'keep the values of `host` that clients have sent as aliases of the default host',
] as const;

function addDocumentCommands(program: Command): void {
  const settings = addJsonCommand(
    program,
    'settings',
    'show or change the users, permissions, policies, exchanges, links and hosts of the whole broker',
  );
  act(settings, (commands, flags) => commands.showSettings(flags));
  act(
    settings.command('show').description('print the settings as YAML').option('--revision <n>', 'an earlier revision'),
    (commands, flags) => commands.showSettings(flags),
  );
  act(
    addChange(settings, 'apply [file]', 'replace the settings with those in a file, on all nodes at once')
      .option('--revision <n>', 'apply this earlier revision instead of a file')
      .option('--with-links', 'also change the links of a broker that was restored under another id')
      .option(...force)
      .option(...allowOpen),
    (commands, flags, [file]) => commands.applySettings(file, flags),
  );
  act(
    settings
      .command('diff [file]')
      .description('show what `apply` would change')
      .option('--revision <n>', 'compare with this earlier revision instead of a file'),
    (commands, flags, [file]) => commands.applySettings(file, { ...flags, dryRun: true, allowOpen: true }),
  );
  act(settings.command('history').description('show who changed what, and when'), (commands, flags) =>
    commands.showHistory(flags),
  );
  act(
    addChange(
      settings,
      'adopt [file]',
      "copy the entries of a node's configuration file into the settings (default: the file of the node at --admin)",
    ).option(...allowOpen),
    (commands, flags, [file]) => commands.adoptSettings(file, flags),
  );
}

function addUserCommands(program: Command): void {
  const users = addJsonCommand(program, 'users', 'list the users, or change those of the whole broker');
  const collect = (value: string, before: string[] = []): string[] => [...before, ...value.split(',').filter(Boolean)];
  const group = ['--group <name>', 'a group of the user, may be repeated', collect] as const;
  const link = ['--link', 'let other brokers log in as this user'] as const;
  const password = ['--password <password>', 'the password (default: prompt for it, or read standard input)'] as const;
  act(users, (commands, flags) => commands.listUsers(flags));
  act(users.command('list').description('list the users'), (commands, flags) => commands.listUsers(flags));
  act(
    addChange(users, 'add <name>', 'add a user')
      .option(...group)
      .option(...password)
      .option('--no-password', 'the user logs in with a certificate only')
      .option(...link),
    (commands, flags, [name]) => commands.changeUser('add', name!, flags),
  );
  act(
    addChange(users, 'passwd <name>', 'change the password of a user').option(...password),
    (commands, flags, [name]) => commands.changeUser('passwd', name!, flags),
  );
  act(
    addChange(users, 'set <name>', 'replace the groups of a user, or change whether it can be a link')
      .option(...group)
      .option(...link)
      .option('--no-link', 'do not let other brokers log in as this user'),
    (commands, flags, [name]) => commands.changeUser('set', name!, flags),
  );
  act(
    addChange(users, 'remove <name>', 'remove a user, and disconnect its clients').option(...allowOpen),
    (commands, flags, [name]) => commands.removeEntry('users', name!, flags),
  );
  act(
    users
      .command('test [name]')
      .description('try a password, or a token without a name, at a node, and show each step and the permissions')
      .option('--password <password>', 'the password or token (default: prompt for it, or read standard input)'),
    async (_commands, flags, [name = '']) => (await import('./login-test.ts')).testLogin(name, flags),
  );
}

function addHostCommands(program: Command): void {
  const hosts = addJsonCommand(program, 'hosts', 'list, add or remove virtual hosts');
  const group = [
    '--group <name>',
    'a group whose users can use it, may be repeated',
    (value: string, before: string[] = []) => [...before, value],
  ] as const;
  const withGroups = (pairs: readonly string[], { group: groups }: SettingsFlags): readonly string[] =>
    groups === undefined ? pairs : [...pairs, `groups=${groups.join(',')}`];
  act(hosts, (commands, flags) => commands.listHosts(flags));
  act(hosts.command('list').description('list the virtual hosts'), (commands, flags) => commands.listHosts(flags));
  act(
    addChange(hosts, 'add <name> [key=value...]', 'add a virtual host')
      .option(...group)
      .option(...keepAliases)
      .addHelpText('after', '\nExample: lockstep hosts add shop groups=shop,ops maxConnections=500 maxBytes=10GiB'),
    (commands, flags, [name, ...pairs]) =>
      commands.setEntry('virtualHosts', name!, withGroups(pairs, flags), flags, 'add'),
  );
  act(
    addChange(hosts, 'set <name> [key=value...]', 'change the groups or limits of a virtual host').option(...group),
    (commands, flags, [name, ...pairs]) =>
      commands.setEntry('virtualHosts', name!, withGroups(pairs, flags), flags, 'change'),
  );
  act(
    addChange(
      hosts,
      'remove <name>',
      'remove a virtual host with its permissions, policies, exchanges and links, and close its connections',
    )
      .option(...force)
      .option(...allowOpen),
    (commands, flags, [name]) => commands.removeEntry('virtualHosts', name!, flags),
  );
  const aliases = hosts
    .command('aliases')
    .description('list the values of `host` in CONNECT that lead to the default host');
  act(aliases, (commands, flags) => commands.listAliases(flags));
  act(
    addChange(aliases, 'add <alias...>', 'add aliases of the default host').option(...keepAliases),
    (commands, flags, names) => commands.changeAliases('add', names, flags),
  );
  act(addChange(aliases, 'remove <alias>', 'remove an alias of the default host'), (commands, flags, names) =>
    commands.changeAliases('remove', names, flags),
  );
}

/** `noun`: an entry, with its article. `example`: the arguments of `set`. */
function addPatternCommands(
  program: Command,
  name: 'policies' | 'permissions' | 'exchanges',
  noun: string,
  example: string,
): void {
  const entry = name === 'exchanges' ? '<name>' : '<match>';
  const section = name === 'policies' ? 'destinations' : name;
  const group = addJsonCommand(program, name, `list or change the ${name} of the whole broker`);
  if (name === 'policies') {
    group.addHelpText(
      'after',
      '\nThe first entry that matches applies. `lockstep queues NAME` shows the policy of a queue.',
    );
  }
  act(group, (commands, flags) => commands.listEntries(section, flags));
  act(group.command('list').description(`list the ${name}; the first match applies`), (commands, flags) =>
    commands.listEntries(section, flags),
  );
  act(
    addChange(group, `set ${entry} [key=value...]`, `add ${noun}, or change some of its keys`)
      .option('--position <n>', 'its place in the list, from 1 (default: before the first entry that covers it)')
      .addHelpText('after', `\nExample: lockstep ${name} set ${example}`),
    (commands, flags, [match, ...pairs]) => commands.setEntry(section, match!, pairs, flags),
  );
  act(addChange(group, `unset ${entry} <key...>`, `remove keys from ${noun}`), (commands, flags, [match, ...keys]) =>
    commands.unsetKeys(section, match!, keys, flags),
  );
  const remove = addChange(group, `remove ${entry}`, `remove ${noun}`);
  act(name === 'permissions' ? remove.option(...allowOpen) : remove, (commands, flags, [match]) =>
    commands.removeEntry(section, match!, flags),
  );
}

/** Adds the commands for the settings of a running broker. */
export function addSettingsCommands(program: Command): void {
  addDocumentCommands(program);
  addUserCommands(program);
  addHostCommands(program);
  addPatternCommands(program, 'permissions', 'a permission', "'/queue/orders.>' read=shop,ops write=shop admin=ops");
  addPatternCommands(program, 'policies', 'a policy', "'/queue/orders.>' maxMessages=100000 whenFull=reject");
  addPatternCommands(program, 'exchanges', 'an exchange', 'chat type=topic');
}
