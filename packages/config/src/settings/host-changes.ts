import { formatQuantity } from '@lockstep/node';
import type { OperatorServices } from '@lockstep/node';
import type { SecuritySettings } from '@lockstep/security';

import { SettingsRefusal } from './edit-document.ts';

type Removals = OperatorServices['hostRemovals'];

/** The virtual hosts that a change adds and removes. */
export interface HostChanges {
  readonly addedHosts: readonly string[];
  readonly removedHosts: readonly string[];
}

/**
 * How long a command waits until a host is gone: a host that the command removes (`ownRemovalMs`), or an earlier host
 * with the name that the command adds (`earlierRemovalMs`).
 */
const ownRemovalMs = 20_000;
const earlierRemovalMs = 5000;

export function findHostChanges(before: SecuritySettings, after: SecuritySettings): HostChanges {
  const [old, fresh] = [before, after].map(({ virtualHosts = [] }) => new Set(virtualHosts.map(({ name }) => name)));
  return {
    addedHosts: [...fresh!].filter((name) => !old!.has(name)),
    removedHosts: [...old!].filter((name) => !fresh!.has(name)),
  };
}

/** Returns warnings. @throws SettingsRefusal if messages would be deleted without `force`, or a name is not free yet */
export async function checkHostChanges(
  removals: Removals,
  { addedHosts, removedHosts }: HostChanges,
  mayDelete: boolean,
): Promise<string[]> {
  const warnings: string[] = [];
  for (const host of addedHosts) {
    const isFree = await removals.waitFor(host, earlierRemovalMs);
    if (!isFree) throw new SettingsRefusal('busy', `${await describeRemoval(removals, host)}: try again later`);
    const messages = removals.mayHaveMessages(host) ? await removals.countMessages(host) : 0;
    if (messages > 0)
      warnings.push(
        `virtual host ${host} gets ${formatQuantity(messages, 'message')} that the broker has under its name`,
      );
  }
  for (const host of removedHosts) {
    const messages = await removals.countMessages(host);
    if (messages === 0) continue;
    const has = `virtual host ${host} has ${formatQuantity(messages, 'message')}`;
    if (!mayDelete) throw new SettingsRefusal('busy', `${has}: consume them first, or delete them with --force`);
    warnings.push(`${has}, which its removal deletes`);
  }
  return warnings;
}

/** Waits until the master has deleted the contents of removed virtual hosts, and returns warnings. */
export async function awaitRemovals(removals: Removals, hosts: readonly string[]): Promise<string[]> {
  const warnings = hosts.map(async (host) =>
    (await removals.waitFor(host, ownRemovalMs)) ? [] : [await describeRemoval(removals, host)],
  );
  return (await Promise.all(warnings)).flat();
}

async function describeRemoval(removals: Removals, host: string): Promise<string> {
  const left = formatQuantity(await removals.countMessages(host), 'message');
  return `the broker is still deleting virtual host ${host}, with ${left} left, and its name is free after that`;
}
