import { AssertionError, DiskError, formatAddress, isOutOfSpace, NetworkError } from '@lockstep/kernel';

import { DivergenceError, LogDamageError, NewerFormatError } from '@lockstep/raft-log';

import type { NodeSettings } from '../../config/load-config.ts';
import { DataLockLostError } from '../../ports/data-lock.ts';
import { CommandError, exitCodes } from '../exit-codes.ts';
import { fileErrorText } from '../file-errors.ts';

const DESCRIPTOR_ERRORS: ReadonlySet<string> = new Set(['EMFILE', 'ENFILE']);

/** Returns the remedy for an error that ended a running node. `data` is its data directory. */
export function adviceFor(error: unknown, data: string): string {
  if (error instanceof DataLockLostError)
    return 'only one node may use a data directory: do not restart this one while the other process runs';
  if (error instanceof DiskError) {
    if (isOutOfSpace(error)) {
      return 'free space for the data directory (disk, quota, process limits), then restart the node';
    }
    if (DESCRIPTOR_ERRORS.has(error.code)) {
      return 'allow the process to open more files (`ulimit -n`, or `LimitNOFILE=` of the systemd unit), then restart the node';
    }
    return 'check the disk (see the kernel log), then restart the node; a failed write is never retried';
  }
  if (error instanceof LogDamageError) return error.advice;
  if (error instanceof DivergenceError) return error.advice(data);
  if (error instanceof NewerFormatError) return 'start the newer version of Lockstep with this data directory';
  if (error instanceof AssertionError)
    return 'this is a bug in Lockstep: report it with this log, then restart the node';
  return 'restart the node; if this happens again, report it with this log';
}

const FLAGS = { stomp: '--stomp', ws: '--ws', stomps: 'listeners: stomps', wss: 'listeners: wss' } as const;

/** How messages name a setting: by its flag of the command line, or by its key of the configuration. */
export type SettingNames = 'flags' | 'keys';

/** Returns the name of the setting with the port that the error is about. */
function findPortSetting(message: string, settings: NodeSettings, names: SettingNames): string | null {
  const index = settings.listeners.findIndex(({ listen }) => message.includes(formatAddress(listen)));
  const listener = settings.listeners[index];
  if (listener !== undefined) return names === 'flags' ? FLAGS[listener.kind] : `listeners.${index}.${listener.kind}`;
  if (settings.cluster.listen !== null && message.includes(formatAddress(settings.cluster.listen)))
    return names === 'flags' ? '--peer-listen' : 'cluster.listen';
  if (settings.admin !== null && message.includes(formatAddress(settings.admin)))
    return names === 'flags' ? '--admin' : 'admin';
  return null;
}

/** Explains why the node did not start. */
export function startFailure(error: unknown, settings: NodeSettings, names: SettingNames = 'flags'): CommandError {
  if (error instanceof CommandError) return error;
  const message = fileErrorText(error, settings.data) ?? (error as Error).message;
  if (error instanceof NetworkError) {
    const setting = findPortSetting(message, settings, names);
    const address = /listen (\S+):/.exec(message)?.[1] ?? message;
    if (error.code === 'in-use' && setting !== null) {
      const selector = names === 'flags' ? `${setting} (or the configuration)` : setting;
      const hint = `${selector} selects another port; port 0 selects a free one`;
      return new CommandError(
        exitCodes.failed,
        `${setting} ${address}: the port is in use by another program: ${hint}`,
        error,
      );
    }
    if (setting !== null && message.includes('EADDRNOTAVAIL')) {
      const hint = 'this machine does not have that address; 0.0.0.0 listens on all addresses';
      return new CommandError(exitCodes.failed, `${setting} ${address}: ${hint}`, error);
    }
    if (error.code === 'unresolved' && setting !== null) {
      const hint = 'check the name and the name servers; 0.0.0.0 listens on all addresses, and needs no lookup';
      return new CommandError(
        exitCodes.failed,
        `${setting} ${address}: the lookup of the host name fails: ${hint}`,
        error,
      );
    }
    if (error.code === 'denied' && setting !== null) {
      const hint = 'ports below 1024 need special permission; choose a higher one';
      return new CommandError(
        exitCodes.failed,
        `${setting} ${address}: this user may not open the port: ${hint}`,
        error,
      );
    }
  }
  return new CommandError(exitCodes.failed, `the node did not start: ${message}`, error);
}
