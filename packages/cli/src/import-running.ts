import { defaultHost, plainName } from '@lockstep/kernel';
import { randomUUID } from 'node:crypto';

import type { ChangeResult, SettingsDocument } from '@lockstep/config';
import { ExportRewriter } from '@lockstep/node';
import { jsonText, printText } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from './admin-client.ts';
import type { AdminFlags, AdminUrl } from './admin-client.ts';
import { printChange, readSettings, requestChange } from './admin/settings.ts';
import { checkExport, readExportedSettings } from './offline/check-export.ts';
import type { CheckExportFlags } from './offline/check-export.ts';
import {
  eachExportLine,
  needsPolicy,
  readExportOrigin,
  readItemFilter,
  readTargetQueue,
} from './offline/export-lines.ts';
import type { ExportedItem } from './offline/export-lines.ts';
import { ProgressBar } from './offline/progress-bar.ts';
import { formatCount } from './offline/texts.ts';

export interface ImportRunningFlags extends AdminFlags, CheckExportFlags {}

/** As JSON, a block stays below the 1 MiB that nginx accepts by default, unless a message is larger. */
const blockCharacters = 256 * 1024;
/** Timeout of a request. The master waits for a majority's disks, and other nodes may first have to find it. */
const answerMs = 120_000;
/** A block with a large message gets time for a line this slow. */
const slowLineCharactersPerMs = 10;

/**
 * Imports all messages of an export into a running broker, in one transaction. `--partial` omits those that are damaged
 * in the file. @throws CommandError
 */
export async function importIntoRunning(file: string, flags: ImportRunningFlags): Promise<void> {
  const queue = readTargetQueue(flags);
  const isWanted = readItemFilter(flags);
  const url = adminUrlOf(flags);
  const quiet = flags.json === true;
  const damages = await checkExport(file, flags);
  const settings = flags.settings === true ? { document: await readExportedSettings(file, damages) } : null;
  // They are checked first and applied last, because they may remove the user who imports.
  if (settings !== null) await requestChange('/api/v1/settings', settings, flags, { dryRun: true });

  const blocks = new BlockSender(url);
  // The first block starts the import and is empty: see `ImportBlock.number`.
  await blocks.send('', false);
  const importing = new ProgressBar('importing', quiet);
  // The master may run an earlier version, which expects the lines of an intact export.
  const isWhole = queue === null && flags.only === undefined && flags.host === undefined && damages.length === 0;
  const rewritten = isWhole ? null : new ExportRewriter(queue);
  let text = rewritten?.begin((flags.host ?? defaultHost) !== defaultHost, await readExportOrigin(file)) ?? '';
  let streamItems = 0;
  const take = (line: string, one: ExportedItem): Promise<unknown> | null => {
    if (queue === null && needsPolicy(one) && isWanted(one)) streamItems++;
    text += rewritten?.rewrite(isWanted(one) ? one : null) ?? `${line}\n`;
    if (text.length < blockCharacters) return null;
    const block = text;
    text = '';
    return blocks.send(block, false);
  };
  await eachExportLine(file, importing, take, damages.length === 0 ? null : () => {}, queue !== null);
  importing.end();
  // Without its policy, the next SEND to a topic would delete the retained messages that the last block makes visible.
  const policies = settings === null || streamItems === 0 ? undefined : await applyPolicies(settings.document, flags);
  if (!quiet && policies?.changed === true) printChange(policies, flags);
  const messages = await blocks.send(text + (rewritten?.end() ?? ''), true);
  if (!quiet)
    printText(`${formatCount(messages, 'message')} imported into ${queue === null ? 'the broker' : plainName(queue)}`);
  const change = settings === null ? undefined : await requestChange('/api/v1/settings', settings, flags);
  if (quiet) printText(jsonText({ file, messages, damages, policies, settings: change }));
  else if (change !== undefined) printChange(change, flags);
}

/** Applies the policies of `document` and adds the virtual hosts that they can name. Logins and permissions stay. */
async function applyPolicies(document: SettingsDocument, flags: ImportRunningFlags): Promise<ChangeResult | undefined> {
  const { destinations, hosts } = document;
  if (destinations === undefined) return undefined;
  const { document: current, revision } = await readSettings(flags);
  const virtualHostsOf = (one: SettingsDocument) => (one['virtualHosts'] ?? []) as readonly { readonly name: string }[];
  const known = virtualHostsOf(current);
  const added = virtualHostsOf(document).filter(({ name }) => !known.some((host) => host.name === name));
  // `hosts` keeps the default host open to its clients when the first virtual host appears.
  const hostKeys = added.length === 0 ? {} : { hosts: hosts ?? current['hosts'], virtualHosts: [...known, ...added] };
  const next = { ...current, ...hostKeys, destinations };
  return requestChange('/api/v1/settings', { document: next }, flags, { baseRevision: revision });
}

class BlockSender {
  readonly #url: AdminUrl;
  readonly #id = randomUUID();
  #number = 0;

  constructor(url: AdminUrl) {
    this.#url = url;
  }

  /** Returns the number of messages received so far. */
  async send(text: string, last: boolean): Promise<number> {
    const block = { id: this.#id, number: this.#number++, text, last };
    const limitMs = answerMs + 1000 * Math.floor(text.length / slowLineCharactersPerMs / 1000);
    const answer = (await askAdmin(this.#url, 'POST', '/api/v1/import', block, limitMs)) as { messages: number };
    return answer.messages;
  }
}
