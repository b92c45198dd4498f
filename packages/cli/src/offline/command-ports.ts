import { createReadStream, statSync } from 'node:fs';

import type { Disk } from '@lockstep/kernel';
import { NodeDisk } from '@lockstep/platform';
import { printError, printText } from '@lockstep/platform/program';

import { surveyOfflineData } from './offline-data.ts';
import type { OfflineData } from './offline-data.ts';

/** The machine on which a command runs. The simulation has its own. Paths are absolute, or relative to the working directory. */
export interface MachinePorts {
  readonly diskOf: (directory: string) => Disk;
  /** Checks and loads the data directory of a stopped node. `fromEntry`: see `OfflineState.earlier`. @throws CommandError */
  readonly examine: (directory: string, quiet: boolean, fromEntry: number) => Promise<OfflineData>;
  /** @throws an error of the system if the file is missing */
  readonly read: (file: string) => { readonly bytes: number; readonly chunks: AsyncIterable<Uint8Array> };
  readonly print: (text: string) => void;
  readonly warn: (text: string) => void;
}

/** The same for a command that also talks to a running broker. */
export interface CommandPorts extends MachinePorts {
  /** Sends a request to the admin port. @throws CommandError */
  readonly post: (path: string, body: object, answerMs: number) => Promise<unknown>;
}

export const thisMachine: MachinePorts = {
  diskOf: (directory) => new NodeDisk(directory),
  examine: surveyOfflineData,
  // The size comes first: an unread stream of a missing file would end the process with its own error.
  read: (file) => ({ bytes: statSync(file).size, chunks: createReadStream(file) }),
  print: printText,
  warn: printError,
};
