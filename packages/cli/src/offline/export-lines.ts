import { defaultHost, hostOf, inHost, isRetainedQueue } from '@lockstep/kernel';

import { parseQueueName, parseTargetQueue } from '@lockstep/admin';
import type { ImportedMessage } from '@lockstep/core';
import { ExportFileError, ExportFileReader, readLines, selectForQueue } from '@lockstep/node';
import type { ExportedBinding, ExportedStream } from '@lockstep/node';
import { CommandError, exitCodes } from '@lockstep/platform/program';

import { thisMachine } from './command-ports.ts';
import type { MachinePorts } from './command-ports.ts';
import type { ProgressBar } from './progress-bar.ts';

interface ItemFlags {
  readonly queue?: string;
  readonly only?: string;
  readonly host?: string;
}

/** Returns the queue that `--queue` names, or null without this option. @throws CommandError */
export function readTargetQueue({ queue, host = defaultHost }: ItemFlags): string | null {
  if (queue === undefined) return null;
  const name = parseTargetQueue(queue);
  if (name !== null) return inHost(host, name);
  throw new CommandError(
    exitCodes.usage,
    `--queue: '${queue}': must be one queue, such as orders or /queue/orders, with a name of at most 255 bytes, without options, wildcards or a blank at the end`,
  );
}

/** An item of an export; null: the line has none. */
export type ExportedItem = ImportedMessage | ExportedBinding | ExportedStream | null;

/** True for the streams that exist only while a policy says so, and for the retained messages of topics. */
export function needsPolicy(item: ExportedItem): boolean {
  return item !== null && ('isByPolicy' in item ? item.isByPolicy : isRetainedQueue(item.queue));
}

/**
 * Returns a function that selects the items of the queue that `--only` names, and of the virtual host of `--host`, and
 * returns null for others. `--only` and `--queue` imply the default host. Without these options, all items pass.
 * @throws CommandError
 */
export function readItemSelector(flags: ItemFlags): (item: ExportedItem) => ExportedItem {
  const { only, host = defaultHost } = flags;
  if ((only ?? flags.queue ?? flags.host) === undefined) return (item) => item;
  const queue = readOnlyQueue(flags);
  return (item) => {
    if (item === null) return null;
    if (queue === null) return hostOf(item.queue) === host ? item : null;
    if ('body' in item) return selectForQueue(queue, item.queue, item);
    return item.queue === queue ? item : null;
  };
}

/** Returns the queue that `--only` names, or null without this option. @throws CommandError */
export function readOnlyQueue({ only, host = defaultHost }: ItemFlags): string | null {
  if (only === undefined) return null;
  const name = parseQueueName(only);
  if (name !== null) return inHost(host, name);
  throw new CommandError(exitCodes.usage, `--only: '${only}': must be one queue, such as orders`);
}

/**
 * Reads an export. Passes each line with its parsed content (if any) to `take`, and waits for the returned promise
 * before the next line. The content is valid only if this function resolves. `onDamage` receives damage, which is then
 * skipped. `isRedirected`: see `ExportFileReader`. @throws CommandError
 */
export async function eachExportLine(
  file: string,
  bar: ProgressBar,
  take: (line: string, one: ExportedItem) => Promise<unknown> | null,
  onDamage: ((damage: ExportFileError) => void) | null = null,
  isRedirected = false,
  machine: MachinePorts = thisMachine,
): Promise<void> {
  const reader = new ExportFileReader(onDamage, isRedirected);
  try {
    const { bytes, chunks } = machine.read(file);
    let done = 0;
    for await (const line of readLines(chunks)) {
      const taken = take(line, reader.parseLine(line));
      if (taken !== null) await taken;
      bar.update((done += line.length + 1), bytes);
    }
    reader.finish();
  } catch (error) {
    if (error instanceof ExportFileError) {
      // `--partial` is not suggested if the first line is damaged, because such a file is probably not an export.
      const isDamaged = error.isSkippable && error.line !== 1;
      const remedy = isDamaged ? '; `--partial` imports the intact messages' : '';
      throw new CommandError(exitCodes.failed, `${file}, ${error.message}: nothing was imported${remedy}`, error);
    }
    if (error instanceof Error && 'syscall' in error) {
      throw new CommandError(exitCodes.usage, `${file} cannot be read: ${error.message}`, error);
    }
    throw error;
  }
}
