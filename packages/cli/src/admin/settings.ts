import { createInterface } from 'node:readline';

import type { AdoptionResult, ChangeResult, SettingsHistoryItem, SettingsView } from '@lockstep/api';
import {
  checkDocument,
  effectLines,
  formatDifference,
  nameSecrets,
  pickDocument,
  readYamlFile,
} from '@lockstep/config';
import { escapeControls } from '@lockstep/kernel';
import { exceedsLoss, formatList, formatTimestamp } from '@lockstep/node';
import { CommandError, exitCodes, jsonText, printError, printText, textTable } from '@lockstep/platform/program';
import { Document, isSeq, visit } from 'yaml';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import type { AdminFlags } from '../admin-client.ts';

export interface SettingsFlags extends AdminFlags {
  readonly revision?: string;
  readonly baseRevision?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly allowOpen?: boolean;
  readonly force?: boolean;
  readonly withLinks?: boolean;
  readonly keepAliases?: boolean;
  readonly position?: string;
  readonly group?: readonly string[];
  readonly password?: string | false;
  readonly link?: boolean;
}

/** A change may wait for a new master, and then for each member. */
const changeMs = 40_000;
/**
 * How long a question waits for its answer if standard input is not a terminal. A script that has forgotten `--yes`
 * must not hang.
 */
const pipedAnswerMs = 10_000;
const conflictStatus = 409;

/** @throws CommandError */
export function readNumberFlag(flag: string, text: string, least = 0): number {
  if (/^\d{1,15}$/.test(text) && Number(text) >= least) return Number(text);
  throw new CommandError(exitCodes.usage, `${flag}: '${text}' must be a whole number of at least ${least}`);
}

export async function readSettings(flags: SettingsFlags): Promise<SettingsView> {
  const query = flags.revision === undefined ? '' : `?revision=${readNumberFlag('--revision', flags.revision)}`;
  const view = (await askAdmin(adminUrlOf(flags), 'GET', `/api/v1/settings${query}`)) as SettingsView;
  if (!view.confirmed) printError('warning: no master has answered, so these are the settings that this node has');
  return view;
}

export async function showSettings(flags: SettingsFlags): Promise<void> {
  const view = await readSettings(flags);
  if (flags.json === true) return printText(jsonText(view));
  const yaml = new Document(view.document);
  // One line for each entry.
  visit(yaml, { Map: (_key, map, path) => void (map.flow = isSeq(path.at(-1))) });
  const by = view.author === null ? '' : ` by ${view.author}`;
  const about = view.revision === 0 ? 'the broker has no settings' : `${formatTimestamp(view.atMs)}${by}`;
  printText(`# revision ${view.revision}: ${about}\n${yaml.toString({ lineWidth: 0, singleQuote: true }).trimEnd()}`);
}

export async function showHistory(flags: SettingsFlags): Promise<void> {
  const history = (await askAdmin(adminUrlOf(flags), 'GET', '/api/v1/settings/history')) as SettingsHistoryItem[];
  if (flags.json === true) return printText(jsonText(history));
  const rows = history.flatMap(({ revision, atMs, author, changes: [first = '', ...others] }) => [
    [String(revision), formatTimestamp(atMs), author ?? '-', first],
    ...others.map((change) => ['', '', '', change]),
  ]);
  printText(
    rows.length === 0 ? 'the broker has no settings' : textTable(['revision', 'time', 'user', 'changes'], rows),
  );
}

export async function applySettings(file: string | undefined, flags: SettingsFlags): Promise<void> {
  if ((file === undefined) === (flags.revision === undefined))
    throw new CommandError(exitCodes.usage, 'name either a file, or an earlier revision with --revision');
  const { isExport, checkExport } = await import('../offline/check-export.ts');
  const links = flags.withLinks === true && { withLinks: true };
  if (file !== undefined && (await isExport(file))) {
    const { settings: document } = await checkExport(file, { settings: true, json: true });
    await confirmChange('/api/v1/settings', { document, ...links }, flags);
    return;
  }
  const yaml = file === undefined ? null : (await readYamlFile(file, 'settings')).yaml;
  // The broker checks the document too, but only this check can name the positions of errors in the file.
  if (yaml !== null) checkDocument(yaml.values, yaml);
  const document = yaml?.values ?? (await readSettings(flags)).document;
  await confirmChange('/api/v1/settings', { document, ...links }, flags);
}

export async function adoptSettings(file: string | undefined, flags: SettingsFlags): Promise<void> {
  // Each secret in the file is replaced by `{ secret: NAME }`, so that its value is not sent to the broker.
  const named = file === undefined ? null : nameSecrets(pickDocument((await readYamlFile(file, 'adopt')).yaml.values));
  const hidden = named === null ? {} : { document: named.document };
  const result = (await confirmChange('/api/v1/settings/adopt', hidden, flags)) as AdoptionResult;
  if (flags.json === true || flags.dryRun === true) return;
  if (result.keys.length === 0)
    return printText('the file has no users, permissions, destinations, exchanges, links or hosts');
  const secrets = named?.secrets.map(({ name, path }) => ({ name, key: path.join('.') })) ?? result.secrets;
  const steps = [
    ...secrets.map(({ name, key }) => `move the value of ${key} to \`secrets: { ${name}: … }\``),
    `delete ${formatList(result.keys.map((key) => `\`${key}\``))}`,
    ...(result.keys.includes('users')
      ? ['keep one administrator in `users` for emergencies, with a name of its own']
      : []),
  ];
  printText(`in the file of each node:\n${steps.map((step) => `  ${step}\n`).join('')}then reload the node (SIGHUP)`);
}

/** Sends a change. `overrides` replace the options from the flags. @throws CommandError */
export async function requestChange(
  path: string,
  body: object,
  flags: SettingsFlags,
  overrides: object = {},
): Promise<ChangeResult> {
  const { dryRun = false, allowOpen = false, baseRevision } = flags;
  const base = baseRevision === undefined ? {} : { baseRevision: readNumberFlag('--base-revision', baseRevision) };
  const request = { ...body, dryRun, allowOpen, ...(flags.force === true && { force: true }), ...base, ...overrides };
  return (await askAdmin(adminUrlOf(flags), 'POST', path, request, changeMs)) as ChangeResult;
}

/**
 * Shows the change and asks, unless the flags say otherwise. The broker refuses the change if somebody else has changed
 * the settings between the preview and the answer, or if it would then remove more messages.
 */
export async function confirmChange(path: string, body: object, flags: SettingsFlags): Promise<ChangeResult> {
  if (flags.yes === true || flags.dryRun === true) return printChange(await requestChange(path, body, flags), flags);
  const plan = await requestChange(path, body, flags, { dryRun: true });
  // `--with-links` ends the hold on the links even if the settings stay the same.
  if (plan.differences.length === 0)
    return printChange(flags.withLinks === true ? await requestChange(path, body, flags) : plan, flags);
  return applyIfConfirmed(path, body, flags, plan);
}

/** Like `confirmChange`, but it asks only on a terminal, and only if the change takes something away. */
export async function confirmLosses(path: string, body: object, flags: SettingsFlags): Promise<ChangeResult> {
  if (!mayAsk(flags)) return printChange(await requestChange(path, body, flags), flags);
  let plan = await requestChange(path, body, flags, { dryRun: true });
  while (!needsConfirmation(plan, flags)) {
    const { revision, loss } = plan;
    try {
      return printChange(await requestChange(path, body, flags, { baseRevision: revision, acceptedLoss: loss }), flags);
    } catch (error) {
      if (!isConflict(error)) throw error;
      // After somebody else's change, or with new messages, the same command can take something away.
      plan = await requestChange(path, body, flags, { dryRun: true });
      if (plan.revision === revision && !hasGrown(plan, loss)) throw error;
    }
  }
  return applyIfConfirmed(path, body, flags, plan);
}

function isConflict(error: unknown): boolean {
  return error instanceof CommandError && error.cause === conflictStatus;
}

function hasGrown({ loss }: ChangeResult, earlier: ChangeResult['loss'] | undefined): boolean {
  return earlier !== undefined && exceedsLoss(loss, earlier);
}

/** Whether a person is there to answer questions, and has not turned them off. */
export function mayAsk({ yes, dryRun }: Pick<SettingsFlags, 'yes' | 'dryRun'>): boolean {
  return process.stdin.isTTY && yes !== true && dryRun !== true;
}

export function needsConfirmation({ effect }: ChangeResult, flags: SettingsFlags): boolean {
  const { takesAway, losses } = effect;
  // Without `--force`, the broker refuses this change, so there is nothing to confirm.
  if (flags.force !== true && losses.items.some(({ key }) => key === 'virtualHosts')) return false;
  // Nobody sees a question in a redirected standard error. Only destroyed messages are worth that wait.
  return effect.destroyed > 0 || (takesAway && process.stderr.isTTY);
}

/**
 * Shows the preview, and asks. Returns the loss that the user has accepted; undefined: any. `isRepeated`: the loss has
 * grown since the last question, so the user may accept further growth.
 * @throws CommandError unless the answer is yes
 */
export async function confirmPlan(
  plan: ChangeResult,
  flags: SettingsFlags,
  isRepeated = false,
): Promise<ChangeResult['loss'] | undefined> {
  const isOutputHidden = process.stdin.isTTY && !process.stdout.isTTY;
  printPlan(plan, flags.json === true || isOutputHidden ? printError : printText);
  const choices = isRepeated ? '[y/N, or a: also destroy what arrives meanwhile]' : '[y/N]';
  const answer = (await askOnTerminal(`apply these changes? ${choices} `))?.trim() ?? '';
  if (isRepeated && /^a$/i.test(answer)) return undefined;
  if (/^y(?:es)?$/i.test(answer)) return plan.loss;
  throw new CommandError(exitCodes.failed, 'nothing was changed: answer y, or add --yes');
}

async function applyIfConfirmed(
  path: string,
  body: object,
  flags: SettingsFlags,
  plan: ChangeResult,
  isRepeated = false,
): Promise<ChangeResult> {
  const acceptedLoss = await confirmPlan(plan, flags, isRepeated);
  const baseRevision = plan.revision;
  let result: ChangeResult;
  try {
    result = await requestChange(path, body, flags, { baseRevision, acceptedLoss });
  } catch (error) {
    if (!isConflict(error)) throw error;
    const fresh = await requestChange(path, body, flags, { baseRevision, dryRun: true });
    if (!hasGrown(fresh, acceptedLoss)) throw error;
    printError('nothing was changed, because the change now removes more messages');
    return applyIfConfirmed(path, body, flags, fresh, true);
  }
  // Some warnings arise only when the change is made.
  for (const warning of result.warnings) if (!plan.warnings.includes(warning)) printError(`warning: ${warning}`);
  printText(flags.json === true ? jsonText(result) : describeOutcome(result));
  return result;
}

/** Null: the input has ended, or the user has interrupted it. */
export async function askOnTerminal(question: string): Promise<string | null> {
  const { stdin: input, stderr: output } = process;
  const lines = createInterface({ input, output });
  const timer = input.isTTY ? undefined : setTimeout(() => lines.close(), pipedAnswerMs);
  const answer = await new Promise<string | null>((resolve) => {
    lines.once('close', () => resolve(null)).question(question, resolve);
  });
  clearTimeout(timer);
  lines.close();
  if (!input.isTTY) output.write('\n');
  return answer;
}

/** Quotes a value for a shell, unless it is a plain word. */
function quoteArgument(value: string): string {
  return /^\w[\w.:/-]*$/.test(value) ? value : `'${value.replaceAll("'", "'\\''")}'`;
}

function printPlan({ differences, effect, warnings }: ChangeResult, print: (text: string) => void): void {
  if (differences.length > 0)
    print([...differences.map(formatDifference), `effect: ${effect.text}`, ...effectLines(effect)].join('\n'));
  const { aliases } = effect;
  const command = escapeControls(`lockstep hosts aliases add ${aliases.map(quoteArgument).join(' ')}`);
  if (aliases.length > 0) printError(`warning: to let these clients enter the default host, run: ${command}`);
  for (const warning of warnings) printError(`warning: ${warning}`);
}

export function printChange(result: ChangeResult, flags: SettingsFlags): ChangeResult {
  if (flags.json !== true) printPlan(result, printText);
  printText(flags.json === true ? jsonText(result) : describeOutcome(result));
  return result;
}

function describeOutcome(result: ChangeResult): string {
  const { revision, changed, differences, pending, overrides } = result;
  if (differences.length === 0 && !changed) return `no differences: revision ${revision} stays in force`;
  if (!changed) return `nothing was changed: revision ${revision} stays in force`;
  const nodes = formatList(overrides.map(({ node }) => node));
  const files = overrides.length === 1 ? `the file of node ${nodes} overrides` : `the files of nodes ${nodes} override`;
  const but = overrides.length === 0 ? '' : `, but ${files} the change`;
  if (pending.length === 0) return `revision ${revision} is in force${but === '' ? ' on all nodes' : but}`;
  const others =
    pending.length === 1
      ? `node ${pending[0]} gets it when it has`
      : `nodes ${formatList(pending)} get it when they have`;
  return `revision ${revision} is in force${but}; ${others} caught up`;
}
