import { lstatSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { credentials, link } from '@lockstep/config';
import { withoutCredentials } from '@lockstep/kernel';
import { printText } from '@lockstep/platform/program';

import { convertActiveMq } from './activemq/convert-activemq.ts';
import { convertArtemis, isArtemisFile } from './artemis/convert-artemis.ts';
import { hasBrokerProperties } from './artemis/property-files.ts';
import { ADMIN_USER, freeName, hasTls, isForJms, movesOf } from './converted-broker.ts';
import type { ConvertedBroker } from './converted-broker.ts';
import { InputFiles, refuse } from './input-files.ts';
import type { InputFile } from './input-files.ts';
import { ADMIN_PASSCODE_FILE, adminPortOf, fallbackListenerOf, formatFiles } from './output-files.ts';
import type { OldBroker } from './output-files.ts';
import { convertRabbitMq } from './rabbitmq/convert-rabbitmq.ts';
import { Report } from './report.ts';
import type { Verdict } from './report.ts';

export interface ConvertFlags {
  readonly to: string;
  readonly from?: string;
  readonly login?: string;
  readonly passcodeFile?: string;
  /** False with `--no-link`. */
  readonly link?: boolean;
  readonly force?: boolean;
  readonly oneBroker?: boolean;
}

const REPORT_FILE = 'report.md';

async function readBrokers(
  files: InputFiles,
  old: OldBroker,
  report: Report,
  isOneBroker: boolean,
): Promise<readonly ConvertedBroker[]> {
  const isXml = ({ name, text }: InputFile): boolean => /^\s*</.test(text) && !name.endsWith('.json');
  const hasBroker = ({ text }: InputFile): boolean => /<(?:[\w-]+:)?broker[\s>/]|BrokerService"/.test(text);
  const artemis = files.take((file) => isXml(file) && isArtemisFile(file));
  const properties = files.take((file) => artemis.length > 0 && hasBrokerProperties(file));
  const xml = files.take((file) => isXml(file) && (hasBroker(file) || files.given.length === 1));
  const json = files.take(({ name, text }) => /^\s*\{/.test(text) || /\.json$/i.test(name));
  const confs = files.take(
    ({ name, text }) =>
      /\.conf(?:ig)?\b|^enabled_plugins$/i.test(name) &&
      !name.startsWith('rabbitmq-env') &&
      !text.includes('LoginModule'),
  );
  const [rabbit] = [...json, ...confs];
  const [first, second] = [artemis[0], ...xml, rabbit].filter((file) => file !== undefined);
  if (first === undefined) {
    refuse(
      files.given.map(({ path }) => path).join(', '),
      "not a broker's configuration: name activemq.xml, Artemis' broker.xml, or definitions.json and rabbitmq.conf",
    );
  }
  if (second !== undefined)
    refuse(`${first.path}, ${second.path}`, 'the files belong to different brokers: convert one at a time');
  let brokers: readonly ConvertedBroker[];
  if (artemis.length > 0) brokers = [convertArtemis(artemis, properties, files, report)];
  else if (xml.length > 0) brokers = convertActiveMq({ xml: first, files, report }, old);
  else brokers = await convertRabbitMq({ json, confs, files, report }, { isOneBroker, login: old.login });
  if (old.hasLink === false && xml.length === 0)
    refuse('--no-link', "it is only for ActiveMQ's activemq.xml: delete the link from broker.yaml instead");
  if (isOneBroker && brokers.length > 1)
    refuse(
      '--one-broker',
      `${first.path} has several brokers, and only RabbitMQ's virtual hosts can be joined: leave the flag out`,
    );
  for (const { name } of files.unused)
    report.add(name, '', [
      'todo',
      'This file is not understood, and nothing of it is converted. Check whether the old broker loads it, and whether it restricts access.',
    ]);
  return brokers;
}

/** Returns what the operator has to know about the broker as a whole. */
function describeBroker(broker: ConvertedBroker, old: OldBroker): readonly Verdict[] {
  const { access, listeners, tls } = broker;
  const verdicts: Verdict[] = [];
  if (access === null)
    verdicts.push([
      'todo',
      'The old broker admits everybody, and so do the listeners here (`anonymous: true`). Add users: see docs/operate/security.md.',
    ]);
  else
    verdicts.push([
      'converted',
      `The new user ${ADMIN_USER} administers the broker, with the passcode in ${ADMIN_PASSCODE_FILE}. Until the settings are applied, no other client can connect.`,
    ]);
  if (access?.anonymous !== false && listeners.some(({ kind }) => kind.startsWith('ws'))) {
    verdicts.push([
      'todo',
      "As at the old broker, every web page can connect without a login (`origins: ['*']`). List the origins of your pages instead.",
    ]);
  }
  if (listeners.every((listener) => isForJms(listener) || (tls === undefined && hasTls(listener)))) {
    verdicts.push([
      'todo',
      `The files name no STOMP listener that can start, so the node listens at 127.0.0.1:${fallbackListenerOf(broker).port}. Change \`listeners\` for clients on other machines.`,
    ]);
  }
  return [...verdicts, ...movesOf(broker).map(({ name }) => describeMove(name, broker, old))];
}

function describeMove(name: string, { access }: ConvertedBroker, old: OldBroker): Verdict {
  const steps = [
    ...(old.uri === undefined ? [`Set its \`uri\` in broker.yaml to the old broker's STOMP listener.`] : []),
    ...(access !== null && old.login === undefined ? ['Set its `login` to a user who may read all queues there.'] : []),
    ...((access !== null || old.login !== undefined) && old.passcode === undefined
      ? ['Set `secrets.old` in lockstep.yaml to the passcode of its user.']
      : []),
  ];
  const text = `The link \`${name}\` fetches all messages of the queues in \`drain\` as soon as the settings are applied.`;
  return [steps.length > 0 ? 'todo' : 'converted', [text, ...steps].join(' ')];
}

function formatCommands(broker: ConvertedBroker, directory: string): readonly string[] {
  const quoted = (name: string): string =>
    join(directory, name).replace(/^.*[^\w./-].*$/s, (path) => `'${path.replaceAll("'", "'\\''")}'`);
  const admin = adminPortOf(broker) === 8161 ? '' : ` --admin http://127.0.0.1:${adminPortOf(broker)}`;
  const login = broker.access === null ? '' : ` --login ${ADMIN_USER} --passcode-file ${quoted(ADMIN_PASSCODE_FILE)}`;
  return [
    `lockstep start --config ${quoted('lockstep.yaml')}`,
    `lockstep settings apply ${quoted('broker.yaml')}${admin}${login}`,
  ];
}

function writeFiles(directory: string, contents: ReadonlyMap<string, string>, force: boolean): void {
  if (statSync(directory, { throwIfNoEntry: false })?.isDirectory() === false)
    refuse('--to', `${directory} is a file: name a directory`);
  const existing = [...contents.keys()].find(
    (name) => lstatSync(join(directory, name), { throwIfNoEntry: false }) !== undefined,
  );
  if (existing !== undefined && !force)
    refuse('--to', `${join(directory, existing)} exists: name another directory, or replace the files with --force`);
  for (const [name, text] of contents) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    // With `--force`, an existing file is removed first. If it were overwritten, it would keep its permissions, which
    // may be too wide for hashes and passcodes.
    rmSync(path, { force: true });
    writeFileSync(path, text, { mode: 0o600, flag: 'wx' });
  }
}

export interface Conversion {
  /** The text of each output file, by its path relative to the output directory. */
  readonly contents: ReadonlyMap<string, string>;
  readonly first: ConvertedBroker;
  readonly report: Report;
}

/**
 * Converts the files of ActiveMQ, Artemis or RabbitMQ. The first logical broker goes into the top directory, and each
 * further one into a directory below it. `isOneBroker`: RabbitMQ's virtual hosts become virtual hosts of one broker.
 * This function writes nothing, and connects to nothing.
 * @throws CommandError
 */
export async function convertFiles(
  paths: readonly string[],
  old: OldBroker = {},
  isOneBroker: boolean = false,
): Promise<Conversion> {
  const report = new Report();
  const brokers = await readBrokers(new InputFiles(paths), old, report, isOneBroker);
  const contents = new Map<string, string>();
  const taken = new Set(['data', REPORT_FILE, ADMIN_PASSCODE_FILE, 'lockstep.yaml', 'broker.yaml']);
  for (const [index, broker] of brokers.entries()) {
    broker.name = freeName(broker.name, (name) => taken.has(name.toLowerCase()));
    taken.add(broker.name.toLowerCase());
    const folder = index === 0 ? '' : `${broker.name}/`;
    for (const [name, text] of await formatFiles(broker, old)) contents.set(folder + name, text);
    const place = `${folder}lockstep.yaml, ${folder}broker.yaml`;
    if (index > 0)
      report.add(place, broker.hosts?.[0] ?? broker.name, [
        'todo',
        'This is another logical broker. Give it its own machine, or its own ports.',
      ]);
    for (const verdict of describeBroker(broker, old)) report.add(place, '', verdict);
  }
  const introduction = `# Conversion of ${paths.join(', ')}\n\nSettle the items under "To do". Then run, in this directory:\n\n\`\`\`\n${formatCommands(brokers[0]!, '.').join('\n')}\n\`\`\`\n`;
  contents.set(REPORT_FILE, `${introduction}\n${report.format()}`);
  return { contents, first: brokers[0]!, report };
}

/** The command `lockstep convert`. @throws CommandError */
export async function convert(paths: readonly string[], flags: ConvertFlags): Promise<void> {
  const { from: uri } = flags;
  if (uri !== undefined && (!link.safeParse({ name: 'old', uri }).success || withoutCredentials(uri) !== uri)) {
    refuse(
      '--from',
      'must be the address of a STOMP listener, such as tcp://HOST:61613; give the user with --login and --passcode-file',
    );
  }
  const old = { uri, ...credentials(flags, {}), hasLink: flags.link };
  if (flags.link === false && (uri ?? old.login) !== undefined)
    refuse('--no-link', '--from and --login describe the link: leave them out too');
  const { contents, first, report } = await convertFiles(paths, old, flags.oneBroker);
  writeFiles(flags.to, contents, flags.force === true);

  printText(`wrote ${[...contents.keys()].map((name) => join(flags.to, name)).join(', ')}`);
  printText(
    `${report.count('converted')} converted, ${report.count('unneeded')} not needed, ${report.count('todo')} to do: read ${join(flags.to, REPORT_FILE)}, then run`,
  );
  for (const command of formatCommands(first, flags.to)) printText(`  ${command}`);
}
