import type { Command } from 'commander';

import type { AdminFlags } from '../admin-client.ts';
import { withAdmin } from '../admin-options.ts';
import type { RestoreFlags } from '../restore/restore.ts';
import type { ExportFlags } from './export.ts';
import type { ImportFlags } from './import.ts';
import type { RepairFlags } from './repair.ts';
import type { VerifyFlags } from './verify.ts';

export function addRestoreCommand(program: Command): void {
  withAdmin(program.command('restore'))
    .description(
      'after a disaster, bring back what is left: into an empty node, or into a running broker that lacks it',
    )
    .argument('<source...>', 'backups, data directories, or files of `lockstep members rejoin`; - for standard input')
    .option('--yes', 'restore; without this option, only describe what would be restored and what would be lost')
    .option('--data <dir>', 'restore into this data directory, which is empty or one of the sources')
    .option('--config <file>', 'restore into the node of this configuration file')
    .option(
      '--node <id>',
      'id of the restored node (LOCKSTEP_NODE; default: the configured member on this machine, or a single node)',
    )
    .option('--broker <id>', 'id of the restored broker (default: that of the sources)')
    .option('--only <queue>', 'add the messages of this queue that the running broker lacks now, as after a purge')
    .option('--partial', 'give up what is damaged or cannot be restored, instead of refusing')
    .option('--from-entry <number>', 'first entry that the running broker lacks, if the sources do not show it')
    .option('--json', 'print one line of JSON')
    .addHelpText(
      'after',
      '\nWithout --admin, --data and --config, a data directory among the sources becomes the broker, unless its node knows of' +
        '\na takeover. Other sources are compared with the broker at http://127.0.0.1:8161.',
    )
    .action(async (sources: string[], flags: RestoreFlags) => {
      const { restore } = await import('../restore/restore.ts');
      await restore(sources, flags);
    });
}

function addImportCommand(program: Command): void {
  withAdmin(program.command('import'))
    .description(
      'import the messages of a backup or export into a running broker, or into the data directory of a stopped broker with a single member; imports all of them or none',
    )
    .usage('[options] [data] <file>')
    .argument(
      '<data>',
      'the data directory, created if it is missing (default: import into the running broker at --admin)',
    )
    .argument('[file]', 'a file written by `lockstep backup` or `lockstep export`')
    .option(
      '--queue <name>',
      'import all messages of the file into this queue, instead of the queues that they came from',
    )
    .option('--only <queue>', 'import only the messages of this queue')
    .option('--partial', 'omit messages that are damaged in the file instead of refusing the import')
    .option(
      '--settings',
      'also replace the settings of the broker (users, permissions, policies, exchanges, links) with those in the file',
    )
    .option('--allow-open', 'with --settings: allow settings that remove the last user, all permissions or everything')
    .option('--yes', 'with --settings: do not ask before the settings of a running broker take something away')
    .option('--broker <id>', 'for a new directory: id of the logical broker (default: lockstep)')
    .option('--node <id>', 'for a new directory: id of the node (default: a)')
    .option('--json', 'print one line of JSON')
    .action(async (data: string, file: string | undefined, flags: ImportFlags & AdminFlags) => {
      if (file === undefined) {
        const { importIntoRunning, warnOfFullHosts } = await import('../import-running.ts');
        await importIntoRunning(data, flags);
        return warnOfFullHosts(flags);
      }
      const { importMessages } = await import('./import.ts');
      await importMessages(data, file, flags);
    });
}

/** Adds commands that work on the data directory of a stopped node. */
export function addOfflineCommands(program: Command): void {
  program
    .command('verify')
    .description('check every file of a stopped node’s data directory; changes nothing')
    .argument('<data>', 'the data directory')
    .option('--json', 'print one line of JSON')
    .addHelpText(
      'after',
      '\nExit code 1: the data is damaged. A write that a crash interrupted does not count as damage.',
    )
    .action(async (data: string, flags: VerifyFlags) => {
      const { verify } = await import('./verify.ts');
      await verify(data, flags);
    });
  program
    .command('export')
    .description('write all messages of a stopped node’s data directory to a file, as lines of JSON')
    .argument('<data>', 'the data directory')
    .argument('<file>', 'the new file; - for standard output')
    .option('--partial', 'omit damaged data and prepared XA branches instead of refusing the export')
    .option('--from-entry <number>', 'only the messages that were stored from this entry of the log on')
    .option('--json', 'print one line of JSON')
    .action(async (data: string, file: string, flags: ExportFlags) => {
      const { exportMessages } = await import('./export.ts');
      await exportMessages(data, file, flags);
    });
  addImportCommand(program);
  program
    .command('repair')
    .description('discard damaged data of a broker with a single member, so that it can start')
    .argument('<data>', 'the data directory')
    .option('--yes', 'repair the data; without this option, only show what would be lost')
    .option('--json', 'print one line of JSON')
    .action(async (data: string, flags: RepairFlags) => {
      const { repair } = await import('./repair.ts');
      await repair(data, flags);
    });
}
