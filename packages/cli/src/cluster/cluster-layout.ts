import { mkdirSync, rmSync } from 'node:fs';
import { BoundSocket } from 'node:net';
import { join } from 'node:path';

import { becomeOwnerOf, lockDataDirectory } from '@lockstep/platform';
import type { DataLock } from '@lockstep/platform';

import { readNodeIds, readShape, writeClusterFile } from './cluster-file.ts';

const defaultBasePort = 61_613;
const firstDefaultAdmin = 8161;
const HOST = '127.0.0.1';
const nodesMax = 9;
const LETTERS = 'abcdefghi';

/** Listen addresses of a node of the local cluster, as `host:port`. */
export interface NodeLayout {
  readonly id: string;
  readonly stomp: string;
  readonly ws: string;
  /** Absent: the node has no listener for JMS clients. */
  readonly openwire?: string;
  readonly peers: string;
  readonly admin: string;
  /** Its logical broker, if there are several. */
  readonly broker?: string;
}

/**
 * Assigns the ports of a local cluster: node i has STOMP at base+10i, WebSocket at base+1+10i, peers at base+6+10i, and
 * its admin port at 8161+i. With another base, the admin port is base+7+10i, so that two clusters can run side by side.
 * With several `brokers`, each has that many nodes, and i counts through all of them. OpenWire is at base+3+10i.
 * @throws RangeError that names the allowed values
 */
export function clusterLayout(
  nodes: number,
  basePort: number = defaultBasePort,
  brokers: number = 1,
  hasOpenWire: boolean = false,
): readonly NodeLayout[] {
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > nodesMax) {
    throw new RangeError(`--nodes: '${nodes}': must be a whole number from 1 to ${nodesMax}`);
  }
  const total = nodes * brokers;
  const highest = 65_535 - 10 * (total - 1) - 7;
  if (!Number.isInteger(basePort) || basePort < 1 || basePort > highest) {
    throw new RangeError(`--base-port: '${basePort}': must be a whole number from 1 to ${highest} for ${total} nodes`);
  }
  return Array.from({ length: total }, (_, index) => {
    const admin = basePort === defaultBasePort ? firstDefaultAdmin + index : basePort + 7 + 10 * index;
    const broker = LETTERS[Math.floor(index / nodes)]!;
    return {
      ...(brokers === 1 ? { id: LETTERS[index]! } : { id: `${broker}${(index % nodes) + 1}`, broker }),
      stomp: `${HOST}:${basePort + 10 * index}`,
      ws: `${HOST}:${basePort + 1 + 10 * index}`,
      ...(hasOpenWire && { openwire: `${HOST}:${basePort + 3 + 10 * index}` }),
      peers: `${HOST}:${basePort + 6 + 10 * index}`,
      admin: `${HOST}:${admin}`,
    };
  });
}

export function clusterUri(layout: readonly NodeLayout[]): string {
  return `failover:(${layout.map(({ stomp }) => `tcp://${stomp}`).join(',')})`;
}

/** The URI for JMS clients; null: the nodes have no listeners for them. */
export function openWireUri(layout: readonly NodeLayout[]): string | null {
  const uris = layout.flatMap(({ openwire }) => (openwire === undefined ? [] : [`tcp://${openwire}`]));
  return uris.length === 0 ? null : `failover:(${uris.join(',')})`;
}

/** Returns the arguments of a node for `lockstep`. */
export function nodeArguments(node: NodeLayout, layout: readonly NodeLayout[], data: string): readonly string[] {
  const members = layout.map(({ id, peers }) => `${id}=${peers}`).join(',');
  const nodeFlags = ['--node', node.id, '--data', data, '--stomp', node.stomp, '--ws', node.ws, '--admin', node.admin];
  if (node.openwire !== undefined) nodeFlags.push('--openwire', node.openwire);
  return ['start', ...nodeFlags, '--peer-listen', node.peers, '--members', members];
}

function isFree(address: string): boolean {
  const [host, port] = address.split(':');
  try {
    new BoundSocket({ host: host!, port: Number(port) }).close();
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false;
    throw error;
  }
}

/** Describes the first port that another program uses; null when all are free. */
export function findTakenPort(layout: readonly NodeLayout[]): string | null {
  for (const { id, stomp, ws, openwire, peers, admin } of layout) {
    const uses = [
      { address: stomp, what: 'STOMP', flag: '--stomp' },
      { address: ws, what: 'WebSocket', flag: '--ws' },
      ...(openwire === undefined ? [] : [{ address: openwire, what: 'OpenWire', flag: '--openwire' }]),
      { address: peers, what: 'peer', flag: '--peer-listen' },
      { address: admin, what: 'admin', flag: '--admin' },
    ];
    for (const { address, what: use, flag } of uses) {
      if (!isFree(address)) {
        const port = address.split(':')[1];
        return `port ${port}, the ${use} port of node ${id} (${flag} ${address}), is in use by another program; select other ports with --base-port`;
      }
    }
  }
  return null;
}

/**
 * Locks the directory for one local cluster. With `fresh`, removes the data of the nodes of an earlier cluster, and
 * nothing else.
 * @throws DataLockedError when another cluster uses the directory
 * @throws RangeError when its data belongs to a different number of nodes, or to a network of another `shape`
 */
export async function claimClusterDirectory(
  directory: string,
  layout: readonly NodeLayout[],
  fresh: boolean,
  shape?: string,
): Promise<DataLock> {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  becomeOwnerOf(directory);
  const lock = await lockDataDirectory(directory);
  const ids = layout.map(({ id }) => id);
  const previousIds = readNodeIds(directory);
  const previousShape = readShape(directory);
  const hasOtherNodes = previousIds !== null && previousIds.join() !== ids.join();
  if (fresh) {
    for (const id of previousIds ?? []) rmSync(join(directory, id), { recursive: true, force: true });
  } else if (
    previousIds !== null &&
    (shape ?? previousShape) !== undefined &&
    (hasOtherNodes || shape !== previousShape)
  ) {
    await lock.release();
    throw new RangeError(
      `${directory} holds the data of a ${previousShape ?? 'single broker'} with the nodes ${previousIds.join(', ')}: use the same --brokers, --nodes and --shape, another --data, or --fresh to delete that data`,
    );
  } else if (hasOtherNodes) {
    await lock.release();
    throw new RangeError(
      `--nodes: '${ids.length}': ${directory} holds the data of ${previousIds.length} nodes: use the same number, another --data, or --fresh to delete that data`,
    );
  }
  for (const id of new Set([...ids, ...(previousIds ?? [])])) rmSync(join(directory, `${id}.log`), { force: true });
  writeClusterFile(directory, layout, shape);
  return lock;
}
