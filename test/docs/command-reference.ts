import { readFileSync } from 'node:fs';

import { allCommands } from '@lockstep/cli/testing';

type Command = ReturnType<typeof allCommands>[number];

/** The heading of each table, and the first words of its commands. */
const groups: Readonly<Record<string, readonly string[]>> = {
  '[Run a broker](../operate/running.md)': ['start', 'cluster', 'check-config', 'schema', 'passwd'],
  'Send and receive messages': ['send', 'receive', 'browse', 'bench'],
  '[See the state of a broker](../operate/troubleshooting.md)': [
    'status',
    'alarms',
    'explain',
    'queues',
    'topics',
    'consumers',
    'connections',
    'collect',
  ],
  '[Manage queues](../operate/queue-admin.md) and [schedules](../clients/schedules.md)': [
    'purge',
    'move',
    'retry',
    'pause',
    'resume',
    'delete',
    'jobs',
  ],
  '[Decide XA branches](../clients/xa.md#branches-in-doubt)': ['xa'],
  '[Change the settings](../operate/settings.md)': [
    'settings',
    'users',
    'permissions',
    'policies',
    'exchanges',
    'hosts',
  ],
  'Manage [members](../operate/membership.md), [links](../operate/link-failures.md) and [clocks](../operate/clocks.md)':
    ['members', 'transfer', 'links', 'clocks'],
  '[Save, check and restore data](../operate/backup.md)': [
    'backup',
    'restore',
    'takeover',
    'export',
    'import',
    'verify',
    'repair',
    'reconcile',
    'recover',
  ],
};

function wordsOf(command: Command): readonly string[] {
  return command.parent === null ? [] : [...wordsOf(command.parent), command.name()];
}

function rowOf(command: Command): string {
  const usage = [...wordsOf(command), command.usage()].join(' ').replaceAll(/ \[(?:options|command)\]/g, '');
  const mark = command.options.some(({ long }) => long === '--watch') ? ' ↻' : '';
  return `| \`${usage.replaceAll('|', '\\|')}\`${mark} | ${command.description()} |`;
}

function tableOf(heading: string, commands: readonly Command[]): string {
  return [`### ${heading}`, '', '| command | use it to |', '| --- | --- |', ...commands.map(rowOf)].join('\n');
}

/** Returns docs/reference/commands.md with the program's present commands in its section "Commands". */
export function commandReference(): string {
  // `users list` and the like do what their parent does alone.
  const commands = allCommands().filter((command) => command.name() !== 'list');
  const named = (name: string): readonly Command[] => commands.filter((command) => wordsOf(command)[0] === name);
  const grouped = new Set(Object.values(groups).flat().flatMap(named));
  const others = commands.filter((command) => !grouped.has(command));
  const section = [
    '## Commands',
    '`pnpm run docs` generates this section; do not edit it by hand.',
    ...Object.entries(groups).map(([heading, names]) => tableOf(heading, names.flatMap(named))),
    tableOf('Other commands', others),
  ].join('\n\n');
  const page = readFileSync(new URL('../../docs/reference/commands.md', import.meta.url), 'utf8');
  return page.replace(/^## Commands$.*?(?=^## )/ms, () => `${section}\n\n`);
}
