import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The default of `lockstep cluster --data`. */
export const defaultClusterDirectory = '.lockstep/cluster';

/** The default of `lockstep cluster --data` if `--brokers` is given. */
export const defaultNetworkDirectory = '.lockstep/network';

const fileName = 'cluster.json';

/** A node of a local cluster, with its admin port as `host:port`. */
export interface LocalNode {
  readonly id: string;
  readonly admin: string;
  /** Its logical broker, if there are several. */
  readonly broker?: string;
}

/** Records the nodes that this process runs in the directory. `shape`: that of a network. */
export function writeClusterFile(directory: string, nodes: readonly LocalNode[], shape?: string): void {
  // Commands try these admin ports one after the other, so only the nodes of the first broker are listed. A node of
  // another broker must not answer in their place.
  const ports = nodes.filter(({ broker }) => broker === nodes[0]!.broker).map(({ admin }) => admin);
  const content = { nodes: nodes.map(({ id }) => id), admin: ports, pid: process.pid, shape };
  writeFileSync(join(directory, fileName), `${JSON.stringify(content)}\n`);
}

function readClusterFile(directory: string): Readonly<Partial<Record<'nodes' | 'admin' | 'pid' | 'shape', unknown>>> {
  const path = join(directory, fileName);
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as object) : {};
}

/** Returns the nodes whose data the directory holds; null if it has no cluster. */
export function readNodeIds(directory: string): readonly string[] | null {
  const { nodes } = readClusterFile(directory);
  return Array.isArray(nodes) ? nodes.map(String) : null;
}

/** Returns the shape of the network whose data the directory holds; undefined if it has none. */
export function readShape(directory: string): string | undefined {
  const { shape } = readClusterFile(directory);
  return typeof shape === 'string' ? shape : undefined;
}

/**
 * Returns the nodes of the cluster that runs in the directory, if one of them has this admin port. Commands send their
 * login to these nodes, so only addresses on this machine count.
 */
export function findRunningNodes(directory: string, admin: string): readonly LocalNode[] {
  try {
    const { nodes, admin: ports, pid } = readClusterFile(directory);
    if (!Array.isArray(nodes) || !Array.isArray(ports) || !ports.includes(admin) || typeof pid !== 'number') return [];
    // Throws if the process has ended.
    process.kill(pid, 0);
    const found = ports.map((port, i) => ({ id: String(nodes[i]), admin: String(port) }));
    return found.filter((node) => /^127\.0\.0\.1:\d+$/.test(node.admin));
  } catch {
    return [];
  }
}
