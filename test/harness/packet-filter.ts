/** Loses, rejects and counts packets with nftables, on the loopback device of a network namespace that this process has for itself. */
import { execFileSync, spawnSync } from 'node:child_process';

import type { ProcessCluster, ProcessNode } from './process-cluster.ts';

const marker = 'TEST_HAS_OWN_NETWORK';

/**
 * Runs this program again in new namespaces, and returns only there. Call it before anything else. All processes that
 * the program starts end with it.
 */
export function enterOwnNetwork(): void {
  if (process.env[marker] !== undefined) {
    execFileSync('ip', ['link', 'set', 'lo', 'up']);
    return;
  }
  const namespaces = ['--user', '--map-root-user', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const { status } = spawnSync('setpriv', ['--pdeathsig', 'KILL', 'unshare', ...namespaces, ...program], {
    env: { ...process.env, [marker]: 'yes' },
    stdio: 'inherit',
  });
  process.exit(status ?? 1);
}

function nft(commands: string): string {
  if (process.env[marker] === undefined) throw new Error('call enterOwnNetwork before you filter packets');
  return execFileSync('nft', [commands], { encoding: 'utf8' });
}

let tables = 0;

/** Rules for arriving packets, which apply until `remove`. */
export class PacketFilter {
  readonly #table = `inet filter${++tables}`;

  private constructor(...rules: readonly string[]) {
    const chain = `add chain ${this.#table} arriving { type filter hook input priority 0; }`;
    const additions = rules.map((rule) => `add rule ${this.#table} arriving ${rule}`);
    nft([`add table ${this.#table}`, chain, ...additions].join('; '));
  }

  /** No packet to or from these ports arrives, not even TCP's acknowledgements. */
  static drop(ports: readonly number[]): PacketFilter {
    return new PacketFilter(`tcp dport { ${ports.join()} } drop`, `tcp sport { ${ports.join()} } drop`);
  }

  /** The packets from one port to another are lost, and those of the other direction arrive. */
  static mute(from: number, to: number): PacketFilter {
    return new PacketFilter(`tcp sport ${from} tcp dport ${to} drop`);
  }

  /** New connections to these ports are refused. */
  static refuse(ports: readonly number[]): PacketFilter {
    return new PacketFilter(`tcp dport { ${ports.join()} } tcp flags == syn reject with tcp reset`);
  }

  /** Counts the attempts to connect to these ports in `count`. */
  static countConnects(ports: readonly number[]): PacketFilter {
    return new PacketFilter(`tcp dport { ${ports.join()} } tcp flags == syn counter`);
  }

  get count(): number {
    return Number(/packets (\d+)/.exec(nft(`list table ${this.#table}`))![1]);
  }

  remove(): void {
    nft(`delete table ${this.#table}`);
  }
}

/** The ways in which a node falls silent. Each returns a function that brings the node back. */
export const silences: Readonly<Record<string, (cluster: ProcessCluster, node: ProcessNode) => () => Promise<void>>> = {
  'loses power': (cluster, node) => {
    const filter = PacketFilter.drop([node.stompPort, node.wsPort, node.peerPort]);
    // SIGKILL would close the connections that the node has opened itself.
    cluster.signal(node, 'SIGSTOP');
    return async () => {
      await cluster.kill(node);
      filter.remove();
      cluster.revive(node);
    };
  },
  hangs: (cluster, node) => {
    cluster.signal(node, 'SIGSTOP');
    return async () => cluster.signal(node, 'SIGCONT');
  },
};
