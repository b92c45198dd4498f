import { pauseBetween, pickNode } from './nemesis.ts';
import type { Nemesis } from './nemesis.ts';

/** What can happen to the processes of any broker. */
export const processNemeses: Readonly<Record<string, Nemesis>> = {
  kill: async (arena) => {
    const node = await pickNode(arena);
    await node.kill('SIGKILL');
    await pauseBetween(arena.random, 0, 4000);
    await node.start();
    return `SIGKILL of ${node.id}`;
  },
  stop: async (arena) => {
    const node = await pickNode(arena);
    node.signal('SIGSTOP');
    // Sometimes for longer than the lease of a node.
    await pauseBetween(arena.random, 200, arena.random.chance(0.3) ? 14_000 : 4000);
    node.signal('SIGCONT');
    return `SIGSTOP of ${node.id}`;
  },
  restart: async (arena) => {
    const node = await pickNode(arena);
    await node.kill('SIGTERM');
    await node.start();
    return `restart of ${node.id}`;
  },
  all: async ({ system, random }) => {
    await Promise.all(system.nodes.map(async (node) => node.kill('SIGKILL')));
    await pauseBetween(random, 0, 1000);
    for (const node of system.nodes) await node.start();
    return 'SIGKILL of all nodes';
  },
};
