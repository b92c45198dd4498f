import { Command, CommanderError } from 'commander';

import type { ConvertFlags } from '@lockstep/convert';
import { queueNamed } from '@lockstep/kernel';
import {
  CommandError,
  exitCodes,
  fileErrorText,
  printError,
  programVersion,
  watchStandardOutput,
} from '@lockstep/platform/program';
import type { StartNode } from '@lockstep/server';

import type { AdminFlags } from './admin-client.ts';
import { addJsonCommand, addWatchCommand } from './admin-options.ts';
import { addMemberCommands, addOperatingCommands, addQueueCommands } from './admin/commands.ts';
import { addSettingsCommands } from './admin/settings-commands.ts';
import type { StatusFlags } from './admin/status.ts';
import type { BenchFlags } from './client/bench.ts';
import type { BrowseFlags, ReceiveFlags } from './client/receive.ts';
import type { SendFlags } from './client/send.ts';
import type { ClusterFlags } from './cluster.ts';
import { defaultClusterDirectory, defaultNetworkDirectory } from './cluster/cluster-file.ts';
import { addOfflineCommands, addRestoreCommand } from './offline/commands.ts';
import { reloadSignal } from './reload-signal.ts';

interface StartFlags {
  readonly config?: string;
  readonly stomp?: string[];
  readonly ws?: string[];
  readonly anonymous?: boolean;
  readonly pretty?: boolean;
  readonly [name: string]: unknown;
}

const URI = 'tcp://HOST:PORT (or ssl://, ws://, wss://), or failover:(tcp://…,tcp://…)';

function collectValues(value: string, before: string[] | undefined): string[] {
  return [...(before ?? []), value];
}

function addStart(program: Command, startNode: StartNode | undefined): void {
  program
    .command('start')
    .description('run one node of a broker in the foreground')
    .option('--config <file>', 'configuration file (YAML); flags and LOCKSTEP_… variables override it')
    .option('--data <dir>', 'data directory (default: ./data)')
    .option('--node <id>', 'id of this node (default: a)')
    .option('--broker <id>', 'id of the logical broker (default: lockstep)')
    .option(
      '--stomp <[host:]port>',
      'listen for STOMP clients, may be repeated (default: 127.0.0.1:61613)',
      collectValues,
    )
    .option(
      '--ws <[host:]port>',
      'listen for STOMP over WebSocket, may be repeated (default: 127.0.0.1:61614)',
      collectValues,
    )
    .option(
      '--openwire <[host:]port>',
      'also listen for JMS clients of ActiveMQ, usually at port 61616; may be repeated',
      collectValues,
    )
    .option('--admin <[host:]port>', 'admin API and console (default: 127.0.0.1:8161, unless --stomp or --ws is given)')
    .option('--peer-listen <host:port>', 'listen for the other nodes (default: the address among --members)')
    .option(
      '--members <list>',
      'initial members, including this node: a=HOST:PORT,b=HOST:PORT,c=HOST:PORT; to join a broker: this node and one member',
    )
    .option('--witness', 'vote, but store no messages')
    .option('--secret-file <file>', 'file with the secret shared by all members; required beyond loopback')
    .option('--anonymous', 'accept every login on listeners beyond loopback')
    .option('--client-threads <count>', "threads for the clients' sockets: a number, or auto (default: auto)")
    .option('--log-level <level>', 'debug, info, warn or error (default: info)')
    .option('--pretty', 'write a human-readable log instead of JSON lines')
    .addHelpText(
      'after',
      '\nWhen all ports are open, the log has a line with "msg":"ready" and the addresses in "stomp", "ws", "admin" and "peers".' +
        '\nSIGHUP reloads users, permissions, certificates, destinations, links and the log level from the configuration file.' +
        '\nThe environment variables LOCKSTEP_USERS (NAME:PASSWORD …) and LOCKSTEP_SECRET replace users and secret file.' +
        '\nSIGTERM or SIGINT stops the node cleanly; a second signal stops it at once.',
    )
    .action(async (flags: StartFlags) => {
      reloadSignal.watch();
      await loadPackages();
      const { start } = await import('./start.ts');
      const config = flags.config ?? process.env['LOCKSTEP_CONFIG'];
      const anonymous = flags.anonymous ?? process.env['LOCKSTEP_ANONYMOUS'] === 'true';
      await start(config, flagTexts(flags), anonymous, startNode);
    });
}

/** Returns the flags as the configuration expects them: texts by their command-line names. */
function flagTexts(flags: StartFlags): Record<string, string> {
  const texts: Record<string, string> = {};
  for (const [name, value] of Object.entries(flags)) {
    const flag = name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    if (typeof value === 'string') texts[flag] = value;
    else if (Array.isArray(value)) texts[flag] = value.join(',');
    else if (value === true) texts[flag] = 'true';
  }
  return texts;
}

function addConfigCommands(program: Command): void {
  program
    .command('check-config <file>')
    .description('check the file of a node or the settings of a broker, and explain each error')
    .option('--node <id>', 'check it for this node, if several nodes share the file')
    .action(async (file: string, flags: { readonly node?: string }) =>
      (await import('./check-config.ts')).checkConfig(file, flags),
    );
  program
    .command('convert')
    .description(
      "write a node's configuration and the broker's settings from the files of ActiveMQ, Artemis or RabbitMQ",
    )
    .argument(
      '<file...>',
      'activemq.xml or broker.xml with its properties files and login.config, or definitions.json and rabbitmq.conf',
    )
    .requiredOption('--to <dir>', 'directory for lockstep.yaml, broker.yaml and report.md')
    .option('--from <uri>', "the old broker's STOMP listener, for the link that fetches its messages: tcp://HOST:PORT")
    .option('--login <name>', "the link's user at the old broker")
    .option('--passcode-file <file>', 'file with the passcode of this user')
    .option('--no-link', 'write no such link: for JMS clients of ActiveMQ, whose messages it would change')
    .option('--one-broker', "write RabbitMQ's virtual hosts as those of one broker (default: a broker for each)")
    .option('--force', 'replace the files of an earlier conversion')
    .action(async (files: string[], flags: ConvertFlags) => (await import('@lockstep/convert')).convert(files, flags));
  program
    .command('passwd <user>')
    .description('print the hash of a password for the configuration file')
    .option('--password <password>', 'the password (default: prompt for it, or read standard input)')
    .action(async (user: string, flags: { readonly password?: string }) =>
      (await import('./passwd.ts')).passwd(user, flags.password),
    );
  program
    .command('schema')
    .description('print the JSON Schema of the configuration, for editors')
    .action(async () => {
      const { configJsonSchema } = await import('@lockstep/config');
      process.stdout.write(`${JSON.stringify(configJsonSchema(), null, 2)}\n`);
    });
}

function withLogin(command: Command): Command {
  return command
    .option('--login <name>', 'user, if the URI names none (LOCKSTEP_LOGIN)')
    .option('--passcode-file <file>', 'file with the passcode (LOCKSTEP_PASSCODE contains the passcode itself)')
    .option('--host <name>', 'virtual host, for brokers such as RabbitMQ (default: the host of the URI)')
    .option(
      '--ca <file>',
      "PEM file with the trusted authorities of the broker's certificate (default: those of Node.js)",
    );
}

function addClientCommands(program: Command): void {
  const send = program
    .command('send')
    .description('send messages, and wait for the broker to acknowledge them')
    .argument('<uri>', URI)
    .argument('<destination>', '/queue/NAME or /topic/NAME')
    .argument('[body...]', 'one message for each body; without a body, one empty message')
    .option('--header <name:value>', 'a header of each message, may be repeated', collectValues, [])
    .option('--count <n>', 'how often to send each body (default: 1)')
    .option('--file <file>', 'read the body from this file; - is standard input')
    .option('--lines', 'send a message for each line of standard input or of --file, as the lines arrive')
    .action(async (uri: string, destination: string, bodies: string[], flags: SendFlags) =>
      (await import('./client/send.ts')).send(uri, destination, bodies, flags),
    );
  const receive = program
    .command('receive')
    .description('receive messages and print their bodies, each followed by a newline')
    .argument('<uri>', URI)
    .argument('<destination>', '/queue/NAME or /topic/NAME')
    .option('--count <n>', 'stop after this many messages (default: 1; with --follow: no limit)')
    .option('--follow', 'keep receiving until stopped, also after a failover')
    .option(
      '--from <start>',
      'read a stream from first, last, next, an offset, an age such as 10m, or a time such as 2026-12-24T18:00Z',
    )
    .option('--offsets', 'with --from: print the offset and a tab before each body')
    .option(
      '--ack <mode>',
      'auto, client or client-individual; each message is acknowledged after it is printed',
      'client',
    )
    .option('--header <name:value>', 'a header of the SUBSCRIBE frame, may be repeated', collectValues, [])
    .action(async (uri: string, destination: string, flags: ReceiveFlags) =>
      (await import('./client/receive.ts')).receive(uri, destination, flags),
    );
  const browse = program
    .command('browse')
    .description('print the bodies of the messages in a queue, each followed by a newline, without removing them')
    .argument('<uri>', URI)
    .argument('<destination>', '/queue/NAME, also with wildcards')
    .option('--count <n>', 'stop after this many messages (default: all)')
    .option(
      '--header <name:value>',
      'a header of the SUBSCRIBE frame (such as selector), may be repeated',
      collectValues,
      [],
    )
    .action(async (uri: string, destination: string, flags: BrowseFlags) =>
      (await import('./client/receive.ts')).browse(uri, destination, flags),
    );
  const bench = program
    .command('bench')
    .description('measure throughput and latency, at full speed or at a given rate')
    .argument('<uri>', URI)
    .option('--producers <n>', 'number of sending connections', '1')
    .option('--consumers <n>', 'number of receiving connections', '1')
    .option('--size <bytes>', 'size of each body', '256')
    .option('--rate <n>', 'messages per second in total; 0: as fast as receipts arrive', '0')
    .option('--duration <seconds>', 'length of the measurement', '10')
    .option('--warm-up <seconds>', 'time before the measurement starts', '1')
    .option('--window <n>', 'messages of each producer that wait for their receipts', '100')
    .option('--no-receipts', 'do not request receipts')
    .option('--no-persistent', 'send messages that are not persistent')
    .option('--destination <name>', '/queue/NAME or /topic/NAME', queueNamed('bench'))
    .option('--destinations <n>', 'number of destinations: NAME.1, NAME.2 and so on', '1')
    .option('--ack <mode>', 'acknowledgement mode of the consumers: auto, client or client-individual', 'auto')
    .option('--json', 'print one line of JSON')
    .action(async (uri: string, flags: BenchFlags) => (await import('./client/bench.ts')).bench(uri, flags));
  for (const command of [send, receive, browse, bench]) withLogin(command);
}

function addClusterCommands(program: Command): void {
  program
    .command('cluster')
    .description('run all nodes of a logical broker, or a network of brokers, on this machine, for trials and tests')
    .option('--nodes <n>', 'number of nodes of each broker (default: 3, or 1 with --brokers)')
    .option('--brokers <n>', 'start this many linked brokers')
    .option('--shape <shape>', 'how the brokers are linked: ring, chain or hub (default: ring)')
    .option('--openwire', 'also listen for JMS clients of ActiveMQ: node i at base+3+10i')
    .option(
      '--base-port <port>',
      'node i: STOMP at base+10i, WebSocket at base+1+10i, peers at base+6+10i, admin at 8161+i, or base+7+10i with another base (default: 61613)',
    )
    .option(
      '--data <dir>',
      `directory for the data and logs of the nodes, reused by later runs (default: ${defaultClusterDirectory}, or ${defaultNetworkDirectory} with --brokers)`,
    )
    .option('--fresh', 'delete the data of earlier runs first')
    .addHelpText(
      'after',
      '\nPrints `ready failover:(…)` when the broker has a master. In a terminal, the keys k, p, r, s and q kill the master,' +
        '\npause the master, revive nodes that are down, send a few messages, and quit.' +
        '\nWith --brokers, it prints `ready` and all addresses when the links are up, and the key a, b, c … stops or revives\nthat broker.',
    )
    .action(async (flags: ClusterFlags) => (await import('./cluster.ts')).cluster(flags));
  addWatchCommand(program, 'status', 'show the nodes of a broker, as seen by one of them').action(
    async (flags: StatusFlags) => (await import('./admin/status.ts')).showNodeStatus(flags),
  );
  addJsonCommand(program, 'explain', 'explain why a destination or a message is stuck')
    .argument('<destination|message-id>', '/queue/NAME, /topic/NAME, NAME (a queue), or the message-id of a MESSAGE')
    .action(async (subject: string, flags: AdminFlags) => (await import('./admin/status.ts')).explain(subject, flags));
}

/** Returns the parser of the command line, with all commands. */
export function makeProgram(startNode?: StartNode): Command {
  const program = new Command('lockstep')
    .description('Lockstep, a STOMP message broker whose master and slaves hold the same messages')
    .version(programVersion(), '-V, --version', 'print the version')
    .helpOption('-h, --help', 'print this help')
    .addHelpText('after', '\nExit codes: 0 success, 1 failure, 2 invalid usage or configuration, 3 broker unreachable.')
    .showHelpAfterError('(`lockstep --help` lists the commands, `lockstep COMMAND --help` their options)')
    // commander would repeat all arguments if there are too many, and one of them may be a password.
    .configureOutput({
      outputError: (text, write) => write(text.replace(/(?<=^error: too many .*? got \d+): .*/s, '.\n')),
    })
    .exitOverride();
  addStart(program, startNode);
  addClusterCommands(program);
  addClientCommands(program);
  addQueueCommands(program);
  addSettingsCommands(program);
  addMemberCommands(program);
  addRestoreCommand(program);
  addOfflineCommands(program);
  addOperatingCommands(program);
  addConfigCommands(program);
  program
    .command('help [topic...]')
    .description('print the help of a command, or a page of the manual')
    .action(async (words: readonly string[]) => (await import('./help.ts')).help(program, words));
  // commander passes inherited settings only to commands that are added later, so they are copied here.
  for (const command of program.commands) {
    command.copyInheritedSettings(program);
    for (const inner of command.commands) inner.copyInheritedSettings(program);
  }
  // Without positional options, the program would take an argument `-V…` of a command for its own option. This call
  // comes last, so that the commands do not inherit the setting.
  return program.enablePositionalOptions();
}

/**
 * Runs one command and resolves with its exit code; never rejects. `args` excludes `node` and the script. `startNode`
 * replaces the function that starts a real node.
 */
export async function runCommand(args: readonly string[], startNode?: StartNode): Promise<number> {
  try {
    await makeProgram(startNode).parseAsync(args, { from: 'user' });
    return exitCodes.fine;
  } catch (error) {
    return report(error);
  }
}

/** Runs the program like `runCommand`, and sets the exit code of the process. */
export async function run(args: readonly string[], startNode?: StartNode): Promise<void> {
  watchStandardOutput();
  const exitCode = await runCommand(args, startNode);
  if (exitCode === exitCodes.fine) return;
  process.exitCode = exitCode;
  // Resources that a failed command left open must not keep the process alive.
  process.exit();
}

function report(error: unknown): number {
  // commander has already printed the message.
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.fine : exitCodes.usage;
  // These errors are recognized by name and not with `instanceof`, because their modules are loaded only by the
  // commands that need them.
  if (error instanceof Error && error.name === 'ConfigError') {
    printError(error.message);
    return exitCodes.usage;
  }
  if (error instanceof CommandError) {
    printError(`lockstep: ${error.message}`);
    return error.exitCode;
  }
  if (error instanceof Error && (error.name === 'DataLockedError' || error.name === 'UnreadableLockError')) {
    printError(`lockstep: ${error.message}${error.name === 'DataLockedError' ? ': stop that node first' : ''}`);
    return exitCodes.usage;
  }
  const fileText = fileErrorText(error);
  if (fileText !== null) {
    printError(`lockstep: ${fileText}`);
    return exitCodes.failed;
  }
  console.error('lockstep: this is a bug, please report it:', error);
  return exitCodes.failed;
}

/**
 * Loads the packages one after another. Node.js opens all modules of an import at once, and some systems allow a
 * process only 256 open files.
 */
async function loadPackages(): Promise<void> {
  await import('@lockstep/core');
  await import('@lockstep/raft-log');
  await import('@lockstep/stomp-server');
  await import('@lockstep/node');
}
