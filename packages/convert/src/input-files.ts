import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

import { readConfigOrExit } from '@lockstep/config';
import { decodeFile } from '@lockstep/node';
import { CommandError, exitCodes } from '@lockstep/platform/program';

const fileBytesMax = 16 * 1024 * 1024;

export interface InputFile {
  /** As the operator has named it. */
  readonly path: string;
  readonly name: string;
  /** With LF at the ends of lines. */
  readonly text: string;
}

/** Ends the command because of a mistake in the input. */
export function refuse(place: string, message: string): never {
  throw new CommandError(exitCodes.usage, `${place}: ${message}`);
}

/** Whether the value is filled in or decrypted when the old broker starts, so that the file does not tell it. */
export function isPlaceholder(value: string): boolean {
  return /[$#]\{|\{\{|<%|\$\(|^ENC\(|^encrypted:|^\$[A-Z_]+$|^(?:%|__|@@?)[A-Z_]+(?:%|__|@@?)$/.test(value);
}

function readInput(path: string): InputFile {
  // If the path is missing or a directory, `readConfigOrExit` ends the command with the usual error message.
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== false) readConfigOrExit(path, 'convert');
  // A pipe has no size, so the limit applies while reading.
  const buffer = Buffer.allocUnsafeSlow(fileBytesMax + 1);
  const file = openSync(path, 'r');
  let length = 0;
  try {
    for (let read = 1; read > 0; length += read) read = readSync(file, buffer, length, buffer.length - length, null);
  } finally {
    closeSync(file);
  }
  if (length > fileBytesMax) refuse(path, 'the file is larger than 16 MiB: name only files with settings');
  const bytes = buffer.subarray(0, length);
  const unicode = decodeFile(bytes);
  // Java's properties, and older XML, are in ISO 8859-1.
  const text = unicode.includes('\ufffd') ? bytes.toString('latin1') : unicode;
  return { path, name: basename(path), text: text.replace(/\r\n?/g, '\n') };
}

/** The files on the command line, and the files in the same directories that they refer to. */
export class InputFiles {
  readonly given: readonly InputFile[];
  readonly #used = new Set<InputFile>();

  /** @throws CommandError */
  constructor(paths: readonly string[]) {
    const distinct = new Map(paths.map((path) => [resolve(path), path]));
    this.given = [...distinct.values()].map(readInput);
  }

  get unused(): readonly InputFile[] {
    return this.given.filter((file) => !this.#used.has(file));
  }

  /** Returns the given files that fit and are not used yet, and marks them as used. */
  take(fits: (file: InputFile) => boolean): readonly InputFile[] {
    const files = this.unused.filter(fits);
    for (const file of files) this.#used.add(file);
    return files;
  }

  /**
   * Finds a file to which `from` refers: among the given ones, or next to `from`. Only the last part of the path counts,
   * because the rest belongs to the old broker's machine.
   */
  find(reference: string, from: InputFile): InputFile | undefined {
    const name = lastPartOf(reference);
    const path = join(dirname(from.path), name);
    const given = this.given.find((file) => file.name === name);
    if (given !== undefined) this.#used.add(given);
    return given ?? (isFile(path) ? readInput(path) : undefined);
  }
}

/** Returns the name of the file in a path or a URL. */
export function lastPartOf(reference: string): string {
  return reference
    .trim()
    .split(/[/\\:]/)
    .at(-1)!;
}

export function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
