import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';

import { readNodeIdentity } from '@lockstep/config';
import type { NodeIdentity } from '@lockstep/config';
import { isLoopback } from '@lockstep/kernel';
import { CommandError, exitCodes } from '@lockstep/platform/program';

import { resolveDataDirectory } from '../offline/offline-data.ts';

export interface TargetFlags {
  readonly data?: string;
  readonly config?: string;
  readonly node?: string;
  readonly broker?: string;
}

/** What flags, variables and configuration say about the restored node. Undefined: the sources decide. */
export interface RestoreTarget {
  readonly directory: string | undefined;
  /** Null if the file lists several members, and nothing tells which of them this machine is. */
  readonly node: string | null | undefined;
  readonly broker: string | undefined;
}

/** Reads the options as `lockstep start` does. @throws CommandError, ConfigError */
export async function readTarget({ config, data, node, broker }: TargetFlags): Promise<RestoreTarget> {
  const { env } = process;
  const file = config ?? env['LOCKSTEP_CONFIG'];
  if (data !== undefined) resolveDataDirectory(data);
  const identity = await readNodeIdentity(file, { data, node, broker }, env);
  if (identity.isWitness)
    throw new CommandError(
      exitCodes.usage,
      'this node is a witness, which stores no messages: restore into another one',
    );
  return {
    directory: (data ?? config) === undefined ? undefined : identity.data,
    node: file === undefined && !identity.isNodeNamed ? undefined : await findNode(identity),
    broker: (broker ?? file ?? env['LOCKSTEP_BROKER']) === undefined ? undefined : identity.broker,
  };
}

/**
 * Returns the id of the node on this machine, or null. Nodes that share a file get their ids from `--node` in their
 * services, which this command does not see. So it looks for the member whose address this machine has.
 */
async function findNode({ node, isNodeNamed, members }: NodeIdentity): Promise<string | null> {
  const ids = Object.keys(members);
  if (isNodeNamed || ids.length === 0) return node;
  if (ids.length === 1) return ids[0]!;
  const isHere = await Promise.all(Object.values(members).map(({ host }) => isThisMachine(host)));
  const local = ids.filter((_, i) => isHere[i]);
  if (local.length === 1) return local[0]!;
  return local.includes(node) ? node : null;
}

async function isThisMachine(host: string): Promise<boolean> {
  const own = Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
  // The lookup can fail, because the host name of a lost machine may have been removed from DNS.
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.some(({ address }) => isLoopback(address) || own.includes(address));
}
