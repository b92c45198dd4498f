import { createReadStream, statSync } from 'node:fs';

import type { Disk } from '@lockstep/kernel';
import { CommandError, exitCodes, printError, printText } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import type { AdminFlags } from '../admin-client.ts';
import { requireKnownFormats, requireStoppedNode, surveyFiles } from './offline-data.ts';
import type { OfflineData } from './offline-data.ts';
import { InputDisk, readOpenInput } from './open-inputs.ts';

/** The machine on which a command runs. The simulation has its own. Paths are absolute, or relative to the working directory. */
export interface MachinePorts {
  readonly diskOf: (directory: string) => Disk;
  /** @throws CommandError if there is nothing of that name */
  readonly isDirectory: (path: string) => boolean;
  /** Checks the data directory of a stopped node. @throws CommandError, DiskError */
  readonly survey: (directory: string, quiet: boolean) => Promise<Pick<OfflineData, 'disk' | 'survey'>>;
  /** @throws an error of the system if the file is missing */
  readonly read: (file: string) => { readonly bytes: number; readonly chunks: AsyncIterable<Uint8Array> };
  readonly print: (text: string) => void;
  readonly warn: (text: string) => void;
}

/** The machine of a command that also talks to a running broker. */
export interface CommandPorts extends MachinePorts {
  /** Sends a request to the admin port. @throws CommandError */
  readonly post: (path: string, body: object, answerMs: number) => Promise<unknown>;
}

export const thisMachine: MachinePorts = {
  diskOf: (directory) => new InputDisk(directory),
  isDirectory: (path) => {
    const found = statSync(path, { throwIfNoEntry: false });
    if (found === undefined) throw new CommandError(exitCodes.usage, `${path} does not exist`);
    return found.isDirectory();
  },
  survey: async (directory, quiet) => {
    await requireKnownFormats(await requireStoppedNode(directory));
    return surveyFiles(new InputDisk(directory), quiet);
  },
  // `statSync` comes first, so that it throws for a missing file. A stream of that file would emit an error that nobody
  // handles, and end the process.
  read: (file) => readOpenInput(file) ?? { bytes: statSync(file).size, chunks: createReadStream(file) },
  print: printText,
  warn: printError,
};

/** @throws CommandError */
export function commandPorts(flags: AdminFlags): CommandPorts {
  const url = adminUrlOf(flags);
  return { ...thisMachine, post: (path, body, answerMs) => askAdmin(url, 'POST', path, body, answerMs) };
}
