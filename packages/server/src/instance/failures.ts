import type { NodeSettings } from '@lockstep/config';
import { ApplyError } from '@lockstep/core';
import { AssertionError, DiskError, formatAddress, isOutOfSpace, NetworkError } from '@lockstep/kernel';
import { DataLockLostError } from '@lockstep/platform';
import { CommandError, exitCodes, fileErrorText } from '@lockstep/platform/program';
import { DivergenceError, LogDamageError, NewerFormatError, OutdatedDataError } from '@lockstep/raft-log';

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
  if (error instanceof NetworkError && error.code === 'in-use')
    return 'another program has taken the port while the node was starting: end it or select another port, then restart the node';
  if (error instanceof LogDamageError) return error.advice;
  if (error instanceof DivergenceError) return error.advice(data);
  if (error instanceof OutdatedDataError)
    return `start the node again: it moves its data into a folder of its data directory, and catches up; \`lockstep restore ${data} --admin URL\` brings back what the broker lacks`;
  if (error instanceof NewerFormatError) return 'start the newer version of Lockstep with this data directory';
  if (error instanceof ApplyError) return adviceForFailedEntry(data);
  if (error instanceof AssertionError)
    return 'this is a bug in Lockstep: report it with this log, then restart the node';
  return 'restart the node; if this happens again, report it with this log';
}

/**
 * The remedy for an entry that cannot be applied. A restart does not help: all nodes apply that entry, and do so again
 * at each start.
 */
function adviceForFailedEntry(data: string): string {
  return (
    'this is a bug in Lockstep: report it with this log, and keep a copy of the data directory; ' +
    `if all nodes stop at this entry, run \`lockstep restore ${data} --partial\` for one of them: ` +
    'it discards the entry as damaged, and keeps the other messages'
  );
}

const FLAGS = {
  stomp: '--stomp',
  ws: '--ws',
  stomps: 'listeners: stomps',
  wss: 'listeners: wss',
  openwire: '--openwire',
  openwires: 'listeners: openwires',
} as const;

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
  if (error instanceof ApplyError) {
    const text = `the node did not start: ${message}; ${adviceForFailedEntry(settings.data)}`;
    return new CommandError(exitCodes.failed, text, error);
  }
  const setting = error instanceof NetworkError ? findPortSetting(message, settings, names) : null;
  const cause = setting === null ? null : explainPortError(error as NetworkError, setting, names);
  const address = /listen (\S+):/.exec(message)?.[1] ?? message;
  const text = cause === null ? `the node did not start: ${message}` : `${setting} ${address}: ${cause}`;
  return new CommandError(exitCodes.failed, text, error);
}

/** Returns cause and remedy of the usual errors when a port is opened; null for others. */
function explainPortError({ code, message }: NetworkError, setting: string, names: SettingNames): string | null {
  if (code === 'in-use') {
    const selector = names === 'flags' ? `${setting} (or the configuration)` : setting;
    return `the port is in use by another program: ${selector} selects another port; port 0 selects a free one`;
  }
  if (message.includes('EADDRNOTAVAIL'))
    return 'this machine does not have that address; 0.0.0.0 listens on all addresses';
  if (code === 'unresolved')
    return 'the lookup of the host name fails: check the name and the name servers; 0.0.0.0 listens on all addresses, and needs no lookup';
  if (code === 'denied')
    return 'this user may not open the port: ports below 1024 need special permission; choose a higher one';
  return null;
}
